/** `swarm job list`: prints this node's jobs, the newest first. */
import { commaList } from '../../../core/text/comma-list.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import { JOB_STATES, matchesQuery, isDryRun } from '../../../jobs/history/query.ts'
import type { JobPage, JobQuery, JobView } from '../../../jobs/job.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { isJobId } from '../../connection/resolve-job.ts'
import { UsageError } from '../../command/errors.ts'
import { printTable } from '../../format/table.ts'
import { plain, shellWord } from '../../format/text.ts'
import { ago, duration } from '../../format/units.ts'
import { printJson, type Sink } from '../../terminal/output.ts'
import { ifGiven, time, whole } from '../../submit/job/values.ts'
import { poolWaitText } from '../../../core/text/waiting-for-busy.ts'
import { unreachableText } from '../../../core/text/unreachable.ts'
import { costColumn } from '../../format/cost.ts'
import { causeText } from '../../../core/text/end-cause.ts'

/** How many jobs are shown unless the user says otherwise. */
const SHOWN = 20
/** How many jobs are requested at once. */
const PAGE = 500

export interface ListFlags {
  all?: true
  limit?: string
  state?: string
  since?: string
  name?: string
  grep?: string
}

/** With `--json` and no other flag, prints what the node answers by itself, as all versions did. */
export async function listJobs(invocation: Invocation<ListFlags>): Promise<void> {
  const { flags, output } = invocation
  const query = queryOf(flags)
  const limit = limitOf(flags) ?? (output.json ? undefined : SHOWN)
  const client = await connect(invocation)
  const page = limit === undefined ? await askOnce(client, query) : await askFor(client, query, limit)
  if (output.json) return printJson(output, page)
  const { out, err } = output
  const isFiltered = Object.values(query).some((value) => value !== undefined)
  if (page.jobs.length === 0)
    return err.line(
      isFiltered
        ? 'no jobs match; `swarm job list` shows all jobs'
        : 'no jobs yet; run one: swarm run --nodes 2 -- python train.py'
    )
  printTable(out, page.jobs, [
    { head: 'JOB', cell: ({ job }) => job },
    { head: 'NAME', leaveOut: 4, least: 8, cell: ({ name }) => plain(name) },
    { head: 'STATE', cell: (job) => stateOf(out, job) },
    { head: 'NODES', right: true, leaveOut: 2, cell: ({ nodes }) => nodes },
    {
      head: 'PROVIDERS',
      leaveOut: 1,
      least: 12,
      cell: ({ members }) => members.map(({ name }) => plain(name)).join(', ')
    },
    // The largest unit says enough in a list: `2 d ago`.
    {
      head: 'SUBMITTED',
      cell: ({ submittedAt }) => ago(submittedAt, Date.now()).replace(/^(\d+ \w+) \d+ \w+ ago$/, '$1 ago')
    },
    {
      head: 'RAN',
      right: true,
      leaveOut: 3,
      cell: ({ startedAt, endedAt = Date.now() }) => (startedAt === undefined ? '' : duration(endedAt - startedAt))
    },
    ...costColumn(page.jobs),
    {
      head: 'COMMAND',
      least: 12,
      cell: (job) =>
        (job.typedCommand ?? job.command).map((word) => shellWord(plain(word.replaceAll('\n', ' ')))).join(' ')
    }
  ])
  const waits = Map.groupBy(page.jobs, ({ waiting }) => (poolWaitText(waiting) === '' ? undefined : waiting?.why))
  for (const [why, jobs] of waits)
    if (why !== undefined)
      err.line(`${jobs.length === 1 ? jobs[0]?.job : `each of ${jobs.length} jobs`}: ${plain(why)}`)
  if (page.next !== undefined) err.line(err.colors.dim('older jobs: --limit 100, --since 7d or --all'))
}

function queryOf({ state, since, name, grep }: ListFlags): JobQuery {
  const states = state === undefined ? undefined : commaList(state)
  const unknown = states?.length === 0 ? state : states?.find((word) => !JOB_STATES.includes(word))
  if (unknown !== undefined)
    throw new UsageError(`--state: unknown state '${unknown}'`, `use one or more of ${JOB_STATES.join(', ')}`)
  return { states, sinceAt: ifGiven(since, (term) => Date.now() - time('--since', term)), name, text: grep }
}

function limitOf({ all, limit }: ListFlags): number | undefined {
  return all === true ? Infinity : ifGiven(limit, (value) => whole('--limit', value, 1, 999_999_999))
}

async function askOnce(client: ApiClient, query: JobQuery, page: { limit?: string; before?: string } = {}) {
  const { states, sinceAt, name, text } = query
  const asked = { ...page, state: states?.join(','), sinceAt: sinceAt?.toString(), name, text }
  const { jobs, next } = await answer(client.jobs.$get({ query: asked }))
  // Nodes of version 0.1.0 answer with all jobs, whatever is asked for.
  const fitting = (jobs as JobView[]).filter((job) => matchesQuery(job, query))
  return { jobs: fitting, next }
}

/** The jobs that have not ended, the newest first. */
export async function activeJobs(client: ApiClient): Promise<JobView[]> {
  const { jobs } = await askFor(client, { states: ['active'] }, Infinity)
  return jobs.filter(({ job }) => isJobId(job))
}

/** Asks for pages until there are enough jobs. */
async function askFor(client: ApiClient, query: JobQuery, limit: number): Promise<JobPage> {
  const found: JobView[] = []
  let next: string | undefined
  do {
    const size = String(Math.min(PAGE, limit - found.length))
    const page = await askOnce(client, query, { limit: size, before: next })
    found.push(...page.jobs)
    next = page.next
  } while (next !== undefined && found.length < limit)
  const jobs = found.slice(0, limit)
  const last = jobs.length < found.length ? jobs.at(-1)?.job : next
  return { jobs, next: last }
}

/** A job's phase or, after its end, the cause of the end. */
export function stateOf({ colors }: Pick<Sink, 'colors'>, view: JobView): string {
  const { phase, outcome, held, unreachableSinceAt, waitsFor } = view
  if (isDryRun(view)) return 'dry run'
  if (unreachableSinceAt !== undefined) return colors.yellow(unreachableText(unreachableSinceAt))
  if (waitsFor !== undefined) return colors.cyan(`waiting for ${waitsFor.map(({ name }) => plain(name)).join(', ')}`)
  if (phase === 'planned' && view.needsConfirmation === true) return colors.yellow('to confirm with job wait')
  if (held !== undefined) return colors.red('failed, sandbox kept')
  if (phase !== 'ended' || outcome === undefined) return colors.cyan(phase)
  const { cause, exitCode } = outcome
  if (cause === 'succeeded') return colors.green(cause)
  return colors.red(
    cause === 'failed' ? `failed (${outcome.signal === '' ? exitCode : outcome.signal})` : causeText(outcome)
  )
}
