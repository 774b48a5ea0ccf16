/** `swarm job list`: prints the jobs and workloads of this node and of the user's deputy, newest first. */
import { commaList } from '../../../core/text/comma-list.ts'
import { othersWaitingText } from '../../../core/text/others-waiting.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { JOB_STATES } from '../../../jobs/history/query.ts'
import type { JobQuery, JobView, ListedJob } from '../../../jobs/job.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { printGiveUpWarnings } from '../../connection/give-up.ts'
import { isJobId } from '../../connection/resolve-job.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { type ColumnOf, printTable } from '../../format/table.ts'
import { plain, shellWord } from '../../format/text.ts'
import { roughlyAgo } from '../../format/units.ts'
import { type Output, printJson, type Sink } from '../../terminal/output.ts'
import { ifGiven, time, readInteger } from '../../submit/job/values.ts'
import { poolWaitText } from '../../../core/text/waiting-for-busy.ts'
import { costColumn, costText } from '../../format/cost.ts'
import { causeText } from '../../../core/text/end-cause.ts'
import { type GroupedPage, isWorkload, positionOf, type Row, rowsOf } from '../../../workloads/list/page.ts'
import { hasFailed, isActive, type WorkloadRow } from '../../../workloads/list/rows.ts'
import {
  commandOf,
  commandPlaceholder,
  progressText,
  providersOf,
  queuedText,
  elapsedText,
  workerEndText
} from '../../format/job-rows.ts'
import { nodesText, outageText } from '../../format/members.ts'
import { omitUndefined } from '../../../core/given.ts'
import { DeputyErrorCode } from '../../../deputies/errors.ts'
import { type DeputyMark, placeColumn, placeText } from '../../format/place.ts'
import type { DeputyWork } from '../../remote/deputy-work.ts'
import { findDeputy } from '../places/find-deputy.ts'

const DEFAULT_ROW_LIMIT = 20
/** The number of jobs per API request. */
const PAGE_SIZE = 500
/** As many as a node lists if no limit is given. */
const DEFAULT_PAGE_ROWS = 1000
/** A map can have hundreds of providers. */
const MAX_SHOWN_PROVIDERS = 2
/** The states suggested in the error hint. `--state` also accepts every other phase and end cause. */
const SUGGESTED_STATES = ['active', 'waiting', 'running', 'ended', 'succeeded', 'failed', 'stopped']

type ListQuery = JobQuery & { isGrouped?: boolean }

interface Page extends GroupedPage {
  /** Set with a deputy, whose workloads may have the same names as this node's. */
  rows?: Row[]
  isIncomplete?: boolean
}

export interface ListFlags {
  all?: true
  flat?: true
  limit?: string
  state?: string
  since?: string
  name?: string
  grep?: string
}

/**
 * With `--json`, jobs are not grouped by workload. With no other flag, the output is the node's default response.
 */
export async function listJobs(invocation: Invocation<ListFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const [parent] = args
  const query = queryOf(flags)
  const limit = limitOf(flags) ?? (output.json ? undefined : DEFAULT_ROW_LIMIT)
  using deputy = await findDeputy(invocation)
  const client = await connect(invocation)
  const parentWorkloads = parent === undefined ? [] : await findWorkloads(client, parent, deputy)
  const isGrouped = !output.json && flags.flat !== true && parent === undefined
  const request = { ...query, parent, isGrouped }
  const ownPage = limit === undefined ? await fetchPage(client, request) : await fetchRows(client, request, limit)
  const page: Page = deputy === undefined ? ownPage : await withDeputyPage(deputy, ownPage, request, limit)
  const { out, err } = output
  if (output.json) printJson(output, { jobs: page.jobs, next: page.next })
  else {
    for (const workload of parentWorkloads) out.line(headline(out, workload))
    if (page.jobs.length + (page.workloads ?? []).length === 0) err.line(emptyText(query, parent, isGrouped))
    else printPage(output, page, deputy !== undefined)
    await printGiveUpWarnings(client, err, page.jobs)
  }
  deputy?.printNotes(err, page.isIncomplete !== true)
}

async function withDeputyPage(deputy: DeputyWork, own: GroupedPage, query: ListQuery, limit?: number): Promise<Page> {
  const { withDeputyRows } = await import('../places/job-rows.ts')
  const ownRows = rowsOf([own])
  const { rows, hasMore, isComplete } = await withDeputyRows(deputy, ownRows, {
    query,
    isGrouped: query.isGrouped === true,
    limit: limit ?? ownRows.length + DEFAULT_PAGE_ROWS,
    search: omitUndefined(searchOf(query)) as Record<string, string>
  })
  const last = rows.at(-1)
  return {
    jobs: rows.filter((row): row is ListedJob => !isWorkload(row)),
    workloads: rows.filter(isWorkload),
    next: hasMore && last !== undefined ? positionOf(last).job : own.next,
    rows,
    isIncomplete: !isComplete
  }
}

function printPage({ out, err }: Output, page: Page, hasDeputy: boolean): void {
  const { rows = rowsOf([page]) } = page
  printTable(out, rows, columnsOf(out, rows, hasDeputy))
  const jobsByWaitReason = Map.groupBy(page.jobs, ({ waiting }) =>
    poolWaitText(waiting) === '' && waiting?.queue?.gpuLimit === undefined ? undefined : waiting?.why
  )
  for (const [why, jobs] of jobsByWaitReason)
    if (why !== undefined)
      err.line(`${jobs.length === 1 ? jobs[0]?.job : `each of ${jobs.length} jobs`}: ${plain(why)}`)
  for (const { name, othersWaiting } of page.jobs)
    if (othersWaiting !== undefined) err.line(`${plain(name)}: ${othersWaitingText(othersWaiting)}`)
  const workloads = rows.filter(isWorkload)
  // A workload's jobs are hidden, so its note is the only explanation of why it makes no progress.
  for (const { name, note } of workloads.filter(isActive)) if (note !== '') err.line(`${plain(name)}: ${oneLine(note)}`)
  const [example] = workloads
  if (example !== undefined) err.line(err.colors.dim(`the jobs of a ${example.kind}: swarm ps ${plain(example.name)}`))
  if (page.next !== undefined) err.line(err.colors.dim('older jobs: --limit 100, --since 7d or --all'))
}

/** @throws UsageError if no workload has this name */
async function findWorkloads(
  client: ApiClient,
  parent: string,
  deputy: DeputyWork | undefined
): Promise<WorkloadRow[]> {
  const query = { parent: parent.slice(0, 64), group: 'true', limit: '1' } as const
  const { workloads = [] } = (await responseJson(client.jobs.$get({ query }))) as GroupedPage
  const others =
    deputy === undefined ? [] : await (await import('../places/job-rows.ts')).deputyWorkloads(deputy, parent)
  const all = [...workloads, ...(others ?? [])]
  if (all.length > 0) return all
  if (others === undefined)
    throw internalError(
      DeputyErrorCode.unreachable,
      `'${plain(parent)}' is not on this machine, and ${deputy?.problem}`,
      'try again later'
    )
  const quotedName = shellWord(plain(parent))
  throw new UsageError(
    `${deputy === undefined ? 'this node has' : 'this node and your deputy have'} no service, map, study or pipeline '${plain(parent)}'`,
    `\`swarm ps\` lists them; for a single job, use \`swarm job show ${quotedName}\``
  )
}

function headline(out: Sink, workload: WorkloadRow & DeputyMark): string {
  const { kind, name, note } = workload
  const facts = [workloadState(out, workload), costText(workload)].filter((fact) => fact !== '')
  const place = workload.deputy === undefined ? '' : ` on ${placeText(workload)}`
  return `${kind} ${out.colors.bold(plain(name))}${place}: ${facts.join(', ')}${note === '' ? '' : ` (${oneLine(note)})`}`
}

function emptyText(query: JobQuery, parent: string | undefined, isGrouped: boolean): string {
  if (isGrouped && query.states !== undefined)
    return 'no jobs match; add --flat to search the jobs of services, maps, studies and pipelines too'
  if (Object.values(query).some((value) => value !== undefined)) return 'no jobs match; `swarm job list` shows all jobs'
  if (parent !== undefined) return 'it has no jobs yet'
  return 'no jobs yet; run one: swarm run --nodes 2 -- python train.py\njobs that this node runs for others: swarm status'
}

export function columnsOf(out: Sink, rows: readonly Row[], hasDeputy: boolean): Array<ColumnOf<Row>> {
  return [
    { head: 'JOB', cell: (row) => (isWorkload(row) ? row.kind : row.job) },
    // A workload has no ID, so the name column may be dropped for lack of space (`leaveOut`) only if there are no
    // workloads.
    { head: 'NAME', ...(rows.some(isWorkload) ? {} : { leaveOut: 4 }), least: 8, cell: ({ name }) => plain(name) },
    ...placeColumn(hasDeputy),
    { head: 'STATE', cell: (row) => (isWorkload(row) ? workloadState(out, row) : jobState(out, row)) },
    { head: 'NODES', right: true, leaveOut: 2, cell: (row) => (isWorkload(row) ? '' : nodesText(row)) },
    { head: 'PROVIDERS', leaveOut: 1, least: 12, cell: providersCell },
    {
      head: 'SUBMITTED',
      ...(hasDeputy && { leaveOut: 5 }),
      cell: ({ submittedAt }) => roughlyAgo(submittedAt, Date.now())
    },
    { head: 'RAN', right: true, leaveOut: 3, cell: elapsedText },
    ...costColumn(rows),
    // The WHERE column takes its space from this one.
    { head: 'COMMAND', ...(hasDeputy ? { least: 8, leaveOut: 6 } : { least: 12 }), cell: commandCell }
  ]
}

function providersCell(row: Row): string {
  const names = providersOf(row).map((name) => plain(name))
  if (!isWorkload(row) || names.length <= MAX_SHOWN_PROVIDERS) return names.join(', ')
  return `${names.slice(0, MAX_SHOWN_PROVIDERS).join(', ')} and ${names.length - MAX_SHOWN_PROVIDERS} more`
}

function commandCell(row: Row): string {
  return (
    commandPlaceholder(row) ??
    commandOf(row)
      .map((word) => shellWord(oneLine(word)))
      .join(' ')
  )
}

function oneLine(text: string): string {
  return plain(text.replaceAll('\n', ' '))
}

function jobState(out: Sink, job: JobView): string {
  const queued = queuedText(job)
  return queued === undefined ? (workerEndText(job) ?? coloredJobState(out, job)) : out.colors.cyan(queued)
}

function workloadState({ colors }: Sink, row: WorkloadRow): string {
  const text = [plain(row.state), progressText(row)].filter((part) => part !== '').join(', ')
  if (hasFailed(row)) return colors.red(text)
  if (row.state === 'completed') return colors.green(text)
  return isActive(row) ? colors.cyan(text) : text
}

function queryOf({ state, since, name, grep }: ListFlags): JobQuery {
  const states = state === undefined ? undefined : commaList(state)
  const invalidState = states?.length === 0 ? state : states?.find((word) => !JOB_STATES.includes(word))
  if (invalidState !== undefined)
    throw new UsageError(
      `--state: unknown state '${invalidState}'`,
      `use one or more of ${SUGGESTED_STATES.join(', ')}`
    )
  return { states, sinceAt: ifGiven(since, (term) => Date.now() - time('--since', term)), name, text: grep }
}

function limitOf({ all, limit }: ListFlags): number | undefined {
  return all === true ? Infinity : ifGiven(limit, (value) => readInteger('--limit', value, 1, 999_999_999))
}

function searchOf({ states, sinceAt, name, text, parent, isGrouped }: ListQuery) {
  const group = isGrouped === true ? ('true' as const) : undefined
  return { state: states?.join(','), sinceAt: sinceAt?.toString(), name, text, parent, group }
}

async function fetchPage(
  client: ApiClient,
  query: ListQuery,
  page: { limit?: string; before?: string } = {}
): Promise<GroupedPage> {
  return (await responseJson(client.jobs.$get({ query: { ...page, ...searchOf(query) } }))) as GroupedPage
}

/** Returns the jobs that have not ended, newest first. */
export async function activeJobs(client: ApiClient): Promise<JobView[]> {
  const { jobs } = await fetchRows(client, { states: ['active'] }, Infinity)
  return jobs.filter(({ job }) => isJobId(job))
}

/** Fetches pages until there are `limit` rows. */
async function fetchRows(client: ApiClient, query: ListQuery, limit: number): Promise<GroupedPage> {
  const found: ListedJob[] = []
  const workloads: WorkloadRow[] = []
  const remainingRows = (): number => limit - found.length - workloads.length
  let next: string | undefined
  do {
    const page = await fetchPage(client, query, { limit: String(Math.min(PAGE_SIZE, remainingRows())), before: next })
    found.push(...page.jobs)
    workloads.push(...(page.workloads ?? []))
    next = page.next
  } while (next !== undefined && remainingRows() > 0)
  const jobs = found.slice(0, limit)
  const nextCursor = jobs.length < found.length ? jobs.at(-1)?.job : next
  return { jobs, workloads, next: nextCursor }
}

/** A job's phase or, once it has ended, the cause. */
export function coloredJobState({ colors }: Pick<Sink, 'colors'>, view: JobView): string {
  const { phase, outcome, held, waitsFor } = view
  if (view.dryRun === true) return 'dry run'
  const outage = outageText(view)
  if (outage !== '') return colors.yellow(outage)
  if (waitsFor !== undefined) return colors.cyan(`waiting for ${waitsFor.map(({ name }) => plain(name)).join(', ')}`)
  if (phase === 'planned' && view.needsConfirmation === true) return colors.yellow('to confirm with job wait')
  if (held !== undefined) return colors.red('failed, sandbox kept')
  if (phase !== 'ended' || outcome === undefined) return colors.cyan(phase)
  const { cause, exitCode } = outcome
  if (cause === 'succeeded') return colors.green(cause)
  return colors.red(
    cause === 'failed' ? `failed (${outcome.signal === '' ? exitCode : plain(outcome.signal)})` : causeText(outcome)
  )
}
