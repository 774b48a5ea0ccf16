/** Finds out whether a name or an ID means work of this machine's node, or of the user's deputy. */
import type { RowOf, Section, SectionName } from '../../deputies/list.ts'
import type { ListedJob } from '../../jobs/job.ts'
import type { Parent } from '../../jobs/parent.ts'
import { UsageError } from '../command/errors.ts'
import { isJobId } from '../connection/resolve-job.ts'
import { plain } from '../format/text.ts'
import { ago } from '../format/units.ts'
import { type ApiClient, responseJson } from '../http/client.ts'
import { type Sink, warn } from '../terminal/output.ts'
import type { DeputyWork } from './deputy-work.ts'

export type WorkKind = 'job' | Parent['kind']
export type Place = 'here' | 'deputy'

export interface Work {
  kind: WorkKind
  /** A job's ID, or a workload's name. */
  id: string
  submittedAt: number
  isDryRun?: boolean
  /** Set for workloads. */
  isRunning?: boolean
}

/** Reads one of the deputy's lists, of which only the rows that fit `query` are needed. */
type ReadSection = <Name extends SectionName>(
  name: Name,
  query: Record<string, string>
) => Promise<Section<RowOf<Name>>>

const SECTIONS = { service: 'services', map: 'maps', study: 'studies', pipeline: 'steps' } as const
const ID_PREFIX = /^j-[0-9a-f]{2,16}$/
const MAX_NAME_CHARS = 64
/** Enough to see past the dry runs of a name. */
const MAX_JOBS = '100'

export interface Named {
  name: string
  here: Work | undefined
  atDeputy: Work | undefined
  /** Undefined if neither is known to have it. */
  place: Place | undefined
  /** False if the deputy may have work of this name that is later than what was found. */
  isSure: boolean
}

/**
 * A name that exists in both places means the latest.
 * @throws UsageError if the start of an ID fits a job in each place
 */
export async function findNamed(deputy: DeputyWork, kinds: readonly WorkKind[], name: string): Promise<Named> {
  const here = await findHere(deputy.client, kinds, name)
  const isEnough = ({ work, knownSinceAt }: { work: Work | undefined; knownSinceAt: number }): boolean =>
    Math.max(here?.submittedAt ?? 0, work?.submittedAt ?? 0) >= knownSinceAt
  const ask: ReadSection = async (section, query) =>
    (await deputy.ask(section, query)) ?? { ...deputy.reported(section), lacks: 'any' }
  const reported = await findAtDeputy(async (section) => deputy.reported(section), kinds, name)
  // If this machine has no such name, the deputy's work is meant, and the command asks it anyway.
  const isSettled =
    (here === undefined && reported.work !== undefined) || (deputy.isReportCurrent && isEnough(reported))
  const found = isSettled ? reported : await findAtDeputy(ask, kinds, name)
  const atDeputy = found.work
  if (here !== undefined && atDeputy !== undefined && isIdPrefix(name))
    throw new UsageError(`several job IDs start with '${name}': ${here.id}, ${atDeputy.id}`)
  return { name, here, atDeputy, place: placeOfLatest(here, atDeputy), isSure: isSettled || isEnough(found) }
}

/** Says what a name means that exists in both places, or may. */
export function printMeaning(err: Sink, { host }: DeputyWork, { name, here, atDeputy, place, isSure }: Named): void {
  if (place === 'here' && !isSure)
    warn(
      err,
      `'${plain(name)}' means the ${here?.kind} on this machine, but your deputy on ${host} may have a later one`
    )
  if (here === undefined || atDeputy === undefined) return
  const { kind, id, submittedAt } = place === 'here' ? here : atDeputy
  const work = `the ${kind}${kind === 'job' ? ` ${id}` : ''} on ${place === 'here' ? 'this machine' : host}`
  err.line(plain(`'${name}' means ${work}, submitted ${ago(submittedAt, Date.now())}`))
}

function placeOfLatest(here: Work | undefined, atDeputy: Work | undefined): Place | undefined {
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
async function findAtDeputy(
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
    } else if (!isJobId(text)) {
      const section = await read(SECTIONS[kind], {})
      found.push(...matchingWorkloads(kind, section.rows, text))
      noteGap(section, section.rows.at(-1)?.openedAt)
    }
  }
  return { work: latestOf(found), knownSinceAt }
}

function isIdPrefix(text: string): boolean {
  return ID_PREFIX.test(text)
}

function jobQuery(text: string): Record<string, string> {
  return { limit: MAX_JOBS, ...(isIdPrefix(text) ? { id: text } : { name: text.normalize().slice(0, MAX_NAME_CHARS) }) }
}

function matchingJobs(jobs: readonly ListedJob[], text: string): Work[] {
  return jobs
    .filter(({ job, name }) => name === text.normalize() || (isIdPrefix(text) && job.startsWith(text)))
    .map((view) => ({ kind: 'job', id: view.job, submittedAt: view.submittedAt, isDryRun: view.dryRun === true }))
}

function matchingWorkloads(
  kind: WorkKind,
  views: ReadonlyArray<{ name: string; openedAt: number; state?: string }>,
  text: string
): Work[] {
  return views
    .filter(({ name }) => name === text.normalize())
    .map(({ name, openedAt, state }) => ({ kind, id: name, submittedAt: openedAt, isRunning: state === 'running' }))
}

/** As on one node, real work comes before a later dry run. */
function latestOf(all: readonly Work[]): Work | undefined {
  const rank = ({ isDryRun = false }: Work): number => Number(isDryRun)
  return all.toSorted((a, b) => rank(a) - rank(b) || b.submittedAt - a.submittedAt)[0]
}
