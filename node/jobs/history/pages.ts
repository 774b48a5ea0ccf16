/** A paginated list of the jobs in the protocol's state and in the history, newest first. */
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { type JobPage, JobPhase, type JobQuery, type JobView, type ListedJob } from '../job.ts'
import { ENTRIES_PER_SLICE, type History, toListedJob } from './history.ts'
import { type Parent, parentOfOrigin } from '../parent.ts'
import { groupKey, type ParentTotal } from './parent-index.ts'
import { matchesQuery, newestFirst, type Position } from './query.ts'

/** The page size if the query has no limit. */
const DEFAULT_LIMIT = 1000

/** Extra filters for the job list that is grouped by workload, beyond those of the API. */
export interface HistoryQuery extends JobQuery {
  /** Only the jobs of these workloads, identified by `groupKey`. */
  within?: readonly string[] | undefined
  /** Only the jobs older than this position in the list. Unlike `before`, it need not identify an existing job. */
  olderThan?: Position | undefined
  /** Return `totals` instead of jobs. */
  totals?: true
}

export interface HistoryPage extends JobPage {
  totals?: ParentTotal[]
}

/** @param live the jobs in the protocol's state, which are more up to date than their history entries */
export async function listJobs(live: readonly JobView[], history: History, query: HistoryQuery): Promise<HistoryPage> {
  if (query.totals === true) {
    const index = await history.index()
    return { jobs: [], totals: index.totals(await withParents(live, history)) }
  }
  const before = query.before === undefined ? startOf(query) : await positionOf(query.before, live, history)
  const jobs: ListedJob[] = []
  for await (const view of mergeJobs(live, history, query, before)) {
    const last = jobs.at(-1)
    if (last !== undefined && jobs.length >= (query.limit ?? DEFAULT_LIMIT)) return { jobs, next: last.job }
    jobs.push(view)
  }
  return { jobs }
}

function startOf({ untilAt, olderThan }: HistoryQuery): Position | undefined {
  if (olderThan !== undefined) return olderThan
  return untilAt === undefined ? undefined : { submittedAt: untilAt + 1, job: '' }
}

async function positionOf(job: string, live: readonly JobView[], history: History): Promise<Position> {
  const found = live.find((view) => view.job === job) ?? (await history.get(job))?.view
  if (found === undefined)
    throw new NodeError(
      NodeErrorCode.jobUnknown,
      `before: this node has no job ${job}; \`swarm job list\` shows its jobs`
    )
  return found
}

async function* mergeJobs(
  live: readonly JobView[],
  history: History,
  query: HistoryQuery,
  before: Position | undefined
): AsyncGenerator<ListedJob> {
  const liveIds = new Set(live.map(({ job }) => job))
  const candidates = live.filter(
    (view) =>
      matchesQuery(view, { ...query, parent: undefined }) && (before === undefined || newestFirst(before, view) < 0)
  )
  // Each job's parent costs a database read, so only those of one page are read, unless the query is about parents.
  const isAboutParents = query.parent !== undefined || query.within !== undefined
  const count = isAboutParents ? Infinity : (query.limit ?? DEFAULT_LIMIT) + 1
  const pendingLive = (await withParents(candidates.sort(newestFirst).slice(0, count), history)).filter(
    (view) => matchesQuery(view, query) && query.within?.includes(groupKey(view)) !== false
  )
  for await (const view of historyJobs(history, query, before)) {
    if (liveIds.has(view.job)) continue
    while (pendingLive[0] !== undefined && newestFirst(pendingLive[0], view) < 0) yield pendingLive.shift() as ListedJob
    yield view
  }
  yield* pendingLive
}

async function withParents(live: readonly JobView[], history: History): Promise<ListedJob[]> {
  const recordedParents = await history.notedParents(live.map(({ job }) => job))
  const parentFromHistory = async ({ job, phase }: JobView): Promise<Parent | undefined> =>
    phase === JobPhase.ended ? parentOfOrigin((await history.get(job))?.record?.origin) : undefined
  return await Promise.all(
    live.map(async (view, index) => withParent(view, recordedParents[index] ?? (await parentFromHistory(view))))
  )
}

function withParent(view: JobView, parent: Parent | undefined): ListedJob {
  return parent === undefined ? view : { ...view, parent }
}

/** Matching jobs from the history, newest first. */
async function* historyJobs(
  history: History,
  query: HistoryQuery,
  before: Position | undefined
): AsyncGenerator<ListedJob> {
  // The history has only ended jobs, and the dashboard asks for the active ones every few seconds.
  if (query.states?.every((state) => state === 'active') === true) return
  if (query.parent !== undefined || query.within !== undefined) return yield* indexedJobs(history, query, before)
  const { id, sinceAt = 0 } = query
  const ids = id === undefined ? [] : await history.idsWithPrefix(id, ENTRIES_PER_SLICE)
  // Look up the IDs directly, unless the prefix is so short that too many match.
  if (id !== undefined && ids.length < ENTRIES_PER_SLICE) {
    const found = await Promise.all(ids.map(async (job) => await history.get(job)))
    const views = found
      .flatMap((entry) => (entry ? toListedJob(entry) : []))
      .filter((view) => matchesQuery(view, query))
    yield* views.filter((view) => before === undefined || newestFirst(before, view) < 0).toSorted(newestFirst)
    return
  }
  for await (const slice of history.newestFirst(before)) {
    for (const view of slice.map(toListedJob)) {
      if (view.submittedAt < sinceAt) return
      if (matchesQuery(view, query)) yield view
    }
  }
}

async function* indexedJobs(
  history: History,
  query: HistoryQuery,
  from: Position | undefined
): AsyncGenerator<ListedJob> {
  const index = await history.index()
  // Fetch one more than the limit, to detect a next page.
  const count = Math.min((query.limit ?? Infinity) + 1, ENTRIES_PER_SLICE)
  let before = from
  do {
    const found = index.find(query, query.within, before, count)
    const entries = await Promise.all(found.map(async ({ job }) => await history.get(job)))
    yield* entries.flatMap((entry) => (entry ? toListedJob(entry) : []))
    before = found[count - 1]
  } while (before !== undefined)
}
