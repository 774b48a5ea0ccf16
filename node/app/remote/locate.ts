/** Finds out whether a name or an ID means work of this machine's node, or of the user's deputy. */
import { type RowOf, type Section, type SectionName, sectionOf } from '../../deputies/list.ts'
import type { DeputyView } from '../../deputies/own/schema.ts'
import { isDryRun } from '../../jobs/history/query.ts'
import type { ListedJob } from '../../jobs/job.ts'
import type { Parent } from '../../jobs/parent.ts'
import { isJobId } from '../connection/resolve-job.ts'
import { plain } from '../format/text.ts'
import { ago } from '../format/units.ts'
import { type ApiClient, responseJson } from '../http/client.ts'

export type WorkKind = 'job' | Parent['kind']
export type Place = 'here' | 'deputy'

export interface Work {
  kind: WorkKind
  /** A job's ID, or a workload's name. */
  id: string
  submittedAt: number
  isDryRun?: boolean
}

/** Reads one of the deputy's lists, of which only the rows that fit `query` are needed. */
export type ReadSection = <Name extends SectionName>(
  name: Name,
  query: Record<string, string>
) => Promise<Section<RowOf<Name>>>

export const SECTIONS = { map: 'maps', study: 'studies', pipeline: 'steps' } as const
const ID_PREFIX = /^j-[0-9a-f]{2,16}$/
const MAX_NAME_CHARS = 64
/** Enough to see past the dry runs of a name. */
const MAX_JOBS = '100'

/**
 * A name that exists in both places means the latest. The deputy is not asked, so undefined means only that neither
 * this node nor the report has it.
 * @param note is told which was chosen
 */
export async function locate(
  client: ApiClient,
  deputy: DeputyView,
  kind: 'job' | 'map' | 'study' | 'pipeline',
  idOrName: string,
  note: (text: string) => void = () => {}
): Promise<Place | undefined> {
  const { work } = await findAtDeputy(async (name) => sectionOf(deputy.report, name), [kind], idOrName)
  const here = await findHere(client, [kind], idOrName)
  if (here !== undefined && work !== undefined) note(choiceText(idOrName, here, work, deputy.host.name))
  return placeOfLatest(here, work)
}

/** Says what a name means that exists in both places. */
export function choiceText(name: string, here: Work, atDeputy: Work, host: string): string {
  const isHere = placeOfLatest(here, atDeputy) === 'here'
  const { kind, id, submittedAt } = isHere ? here : atDeputy
  const work = `the ${kind}${kind === 'job' ? ` ${id}` : ''} on ${isHere ? 'this machine' : host}`
  return plain(`'${name}' means ${work}, submitted ${ago(submittedAt, Date.now())}`)
}

export function placeOfLatest(here: Work | undefined, atDeputy: Work | undefined): Place | undefined {
  const latest = latestOf([here ?? [], atDeputy ?? []].flat())
  return latest && (latest === here ? 'here' : 'deputy')
}

/** The latest work of these kinds on this machine's node. */
export async function findHere(client: ApiClient, kinds: readonly WorkKind[], text: string): Promise<Work | undefined> {
  const find = async (kind: WorkKind): Promise<Work[]> => {
    if (kind === 'job') {
      const { jobs } = await responseJson(client.jobs.$get({ query: jobQuery(text) }))
      return matchingJobs(jobs as ListedJob[], text)
    }
    if (isJobId(text)) return []
    if (kind === 'map') return matchingWorkloads(kind, (await responseJson(client.maps.$get())).maps, text)
    if (kind === 'study') return matchingWorkloads(kind, (await responseJson(client.studies.$get())).studies, text)
    if (kind === 'pipeline') return matchingWorkloads(kind, (await responseJson(client.steps.$get())).steps, text)
    return matchingWorkloads(kind, (await responseJson(client.services.$get())).services, text)
  }
  return latestOf((await Promise.all(kinds.map(find))).flat())
}

/** The deputy's latest work of these kinds. What it submitted before `knownSinceAt` may have been missed. */
export async function findAtDeputy(
  read: ReadSection,
  kinds: readonly WorkKind[],
  text: string
): Promise<{ work: Work | undefined; knownSinceAt: number }> {
  const found: Work[] = []
  let knownSinceAt = 0
  const noteGap = ({ lacks }: Section<unknown>, oldestAt = Infinity): void => {
    if (lacks !== 'none') knownSinceAt = Math.max(knownSinceAt, lacks === 'older' ? oldestAt : Infinity)
  }
  for (const kind of kinds) {
    if (kind === 'job') {
      const section = await read('jobs', jobQuery(text))
      found.push(...matchingJobs(section.rows, text))
      noteGap(section, section.rows.at(-1)?.submittedAt)
    } else if (kind !== 'service' && !isJobId(text)) {
      const section = await read(SECTIONS[kind], {})
      found.push(...matchingWorkloads(kind, section.rows, text))
      noteGap(section, section.rows.at(-1)?.openedAt)
    }
  }
  return { work: latestOf(found), knownSinceAt }
}

export function isIdPrefix(text: string): boolean {
  return ID_PREFIX.test(text)
}

function jobQuery(text: string): Record<string, string> {
  return { limit: MAX_JOBS, ...(isIdPrefix(text) ? { id: text } : { name: text.normalize().slice(0, MAX_NAME_CHARS) }) }
}

function matchingJobs(jobs: readonly ListedJob[], text: string): Work[] {
  return jobs
    .filter(({ job, name }) => name === text.normalize() || (isIdPrefix(text) && job.startsWith(text)))
    .map((view) => ({ kind: 'job', id: view.job, submittedAt: view.submittedAt, isDryRun: isDryRun(view) }))
}

function matchingWorkloads(
  kind: WorkKind,
  views: ReadonlyArray<{ name: string; openedAt: number }>,
  text: string
): Work[] {
  return views
    .filter(({ name }) => name === text.normalize())
    .map(({ name, openedAt }) => ({ kind, id: name, submittedAt: openedAt }))
}

/** As on one node, real work comes before a later dry run. */
function latestOf(all: readonly Work[]): Work | undefined {
  const rank = ({ isDryRun = false }: Work): number => Number(isDryRun)
  return all.toSorted((a, b) => rank(a) - rank(b) || b.submittedAt - a.submittedAt)[0]
}
