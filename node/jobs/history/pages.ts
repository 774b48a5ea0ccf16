/** Lists jobs of the state and of the history together, the newest first. */
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { type JobPage, JobPhase, type JobQuery, type JobView, type ListedJob } from '../job.ts'
import { ENTRIES_PER_SLICE, type History, listed } from './history.ts'
import { type Parent, parentOfOrigin } from '../parent.ts'
import { groupKey, type ParentTotal } from './parent-index.ts'
import { matchesQuery, newestFirst, type Position } from './query.ts'

/** How many jobs a list has at least, if nobody says how many. Those of the last days are always among them. */
const USUAL_LIMIT = 1000
/** So long remembered release 0.1.0 its jobs, and it always listed all of them. */
const RELEASED_MS = 7 * 86_400_000

/** What the grouped list asks for, beyond the filters of the API. */
export interface HistoryQuery extends JobQuery {
  /** Only the jobs with these `groupKey`s. */
  within?: readonly string[] | undefined
  /** Like `before`, for a place where no job has to be. */
  olderThan?: Position | undefined
  /** Asks for `totals` in place of jobs. */
  totals?: true
}

export interface HistoryPage extends JobPage {
  totals?: ParentTotal[]
}

/** @param live the jobs in the state, which know more than the history does */
export async function listJobs(
  live: readonly JobView[],
  history: History,
  query: HistoryQuery,
  wallMs: number
): Promise<HistoryPage> {
  if (query.totals === true) {
    const index = await history.index()
    return { jobs: [], totals: index.totals(await withParents(live, history)) }
  }
  const before = query.before === undefined ? startOf(query) : await positionOf(query.before, live, history)
  const isWanted = (count: number, { submittedAt }: JobView): boolean =>
    query.limit === undefined ? count < USUAL_LIMIT || submittedAt >= wallMs - RELEASED_MS : count < query.limit
  const jobs: ListedJob[] = []
  for await (const view of merged(live, history, query, before)) {
    const last = jobs.at(-1)
    if (last !== undefined && !isWanted(jobs.length, view)) return { jobs, next: last.job }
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

async function* merged(
  live: readonly JobView[],
  history: History,
  query: HistoryQuery,
  before: Position | undefined
): AsyncGenerator<ListedJob> {
  const known = new Set(live.map(({ job }) => job))
  const candidates = live.filter(
    (view) =>
      matchesQuery(view, { ...query, parent: undefined }) && (before === undefined || newestFirst(before, view) < 0)
  )
  const waiting = (await withParents(candidates, history))
    .filter((view) => matchesQuery(view, query) && query.within?.includes(groupKey(view)) !== false)
    .toSorted(newestFirst)
  for await (const view of past(history, query, before)) {
    if (known.has(view.job)) continue
    while (waiting[0] !== undefined && newestFirst(waiting[0], view) < 0) yield waiting.shift() as ListedJob
    yield view
  }
  yield* waiting
}

async function withParents(live: readonly JobView[], history: History): Promise<ListedJob[]> {
  const noted = await history.notedParents(live.map(({ job }) => job))
  const stored = async ({ job, phase }: JobView): Promise<Parent | undefined> =>
    phase === JobPhase.ended ? parentOfOrigin((await history.get(job))?.record?.origin) : undefined
  return await Promise.all(live.map(async (view, at) => withParent(view, noted[at] ?? (await stored(view)))))
}

function withParent(view: JobView, parent: Parent | undefined): ListedJob {
  return parent === undefined ? view : { ...view, parent }
}

/** Jobs of the history that fit, the newest first. */
async function* past(history: History, query: HistoryQuery, before: Position | undefined): AsyncGenerator<ListedJob> {
  // The history has only ended jobs, and the dashboard asks for the active ones every few seconds.
  if (query.states?.every((state) => state === 'active') === true) return
  if (query.parent !== undefined || query.within !== undefined) return yield* indexed(history, query, before)
  const { id, sinceAt = 0 } = query
  const ids = id === undefined ? [] : await history.idsFrom(id, ENTRIES_PER_SLICE)
  // So many ids begin alike only if very few characters were given.
  if (id !== undefined && ids.length < ENTRIES_PER_SLICE) {
    const found = await Promise.all(ids.map(async (job) => await history.get(job)))
    const views = found.flatMap((entry) => (entry ? listed(entry) : [])).filter((view) => matchesQuery(view, query))
    yield* views.filter((view) => before === undefined || newestFirst(before, view) < 0).toSorted(newestFirst)
    return
  }
  for await (const slice of history.newestFirst(before)) {
    for (const view of slice.map(listed)) {
      if (view.submittedAt < sinceAt) return
      if (matchesQuery(view, query)) yield view
    }
  }
}

async function* indexed(history: History, query: HistoryQuery, from: Position | undefined): AsyncGenerator<ListedJob> {
  const index = await history.index()
  // One more than the limit tells whether there is a next page.
  const count = Math.min((query.limit ?? Infinity) + 1, ENTRIES_PER_SLICE)
  let before = from
  do {
    const found = index.find(query, query.within, before, count)
    const entries = await Promise.all(found.map(async ({ job }) => await history.get(job)))
    yield* entries.flatMap((entry) => (entry ? listed(entry) : []))
    before = found[count - 1]
  } while (before !== undefined)
}
