/**
 * Builds a job's event history from this node's log, and from the spans and download progress that its members report.
 */
import type { JobId, PeerId } from '../../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { EventLog, LogEvent } from '../../../core/events/events.ts'
import type { JobMember, JobNetwork, JobEventHistory, JobView, Span } from '../../job.ts'
import type { JobData } from '../../../files/data/own-sets.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import { checkPairs } from '../../../files/transfer/pair-feed.ts'
import type { StepSpan } from '../../../files/transfer/wire.ts'
import type { PairView } from '../../../network/paths/view.ts'
import type { NodeParts } from '../parts.ts'
import type { JobDataView } from '../../../files/data/schema.ts'

/** The timeout for requests to members. */
const MEMBERS_TIMEOUT_MS = 2_000

type HistoryParts = Pick<NodeParts, 'events' | 'client' | 'config' | 'receipts' | 'paths' | 'usage'>

/** A job's view and stored record. `isPast` is set if it has left the state and exists only in the history. */
export interface FoundJob {
  view: JobView
  record: JobRecord | undefined
  isPast: boolean
}

/** Members that time out are omitted. Members of a past job are not queried, since they no longer have its data. */
export async function jobEventHistory(
  { view, record, isPast }: FoundJob,
  parts: HistoryParts
): Promise<JobEventHistory> {
  const { events, receipts, paths } = parts
  const history = await events.history(view.job)
  const queriedMembers = isPast ? [] : committedMembers(view)
  const [spans, data, jobReceipts] = await Promise.all([
    allSpans(view, queriedMembers, history, parts),
    dataProgress(view, queriedMembers, record?.data ?? [], parts),
    Array.fromAsync(receipts.list({ job: view.job }))
  ])
  const { job, attempt } = view
  const latest = paths.latest(job, attempt).map((path) => ({ attempt, ...path }))
  const network = jobNetwork(history, latest)
  const usage = parts.usage.latest(job, attempt) ?? record?.usage
  const idle = parts.usage.idle(job, attempt)
  return { view, events: history, spans, receipts: jobReceipts, data, network, ...omitUndefined({ usage, idle }) }
}

/** Returns this node's spans for an attempt. Serves the requester's query. */
export async function ownSpans(events: EventLog, job: JobId, attempt: number): Promise<StepSpan[]> {
  const recent = spansIn(events.recent({ job }), attempt)
  return recent.length > 0 ? recent : spansIn(await events.history(job), attempt)
}

/**
 * The spans of this node and of the last attempt's members, sorted by start time. `startMs` is relative to the job's
 * submission.
 */
async function allSpans(
  view: JobView,
  queriedMembers: readonly JobMember[],
  history: LogEvent[],
  { client, config }: HistoryParts
): Promise<Span[]> {
  const responses = await queryMembers(queriedMembers, async (...from) => await client.fetchSpans(...from), view)
  const memberSpans = responses.flatMap(({ name, reported }) => reported.map((span) => ({ ...span, node: name })))
  return [...spansIn(history).map((span) => ({ ...span, node: config.name })), ...memberSpans]
    .sort((a, b) => a.startAt - b.startAt)
    .map(({ step, node, startAt, ms }) => ({ step, node, startMs: startAt - view.submittedAt, ms }))
}

/** Queries all members. One that fails or times out yields an empty list. */
async function queryMembers<T>(
  members: readonly JobMember[],
  fetch: (peer: PeerId, job: JobId, attempt: number, signal: AbortSignal) => Promise<T[]>,
  { job, attempt }: JobView
): Promise<Array<{ peer: PeerId; name: string; reported: T[] }>> {
  const signal = AbortSignal.timeout(MEMBERS_TIMEOUT_MS)
  return await Promise.all(
    members.map(async ({ peer, name }) => ({
      peer,
      name,
      reported: await fetch(peer, job, attempt, signal).catch(() => [])
    }))
  )
}

/** Extracts the spans from events, with wall-clock start times. */
function spansIn(events: LogEvent[], attempt?: number): StepSpan[] {
  return events.flatMap(({ event, step, ms, t, mono, startMono, ...rest }) => {
    if (event !== 'span' || typeof step !== 'string' || typeof ms !== 'number') return []
    if (attempt !== undefined && rest.attempt !== attempt) return []
    const startAt = typeof startMono === 'number' ? t - (mono - startMono) : t - ms
    return [{ step, startAt, ms }]
  })
}

/** Each member's download progress for each dataset. Empty for a job without datasets. */
async function dataProgress(
  view: JobView,
  queriedMembers: readonly JobMember[],
  data: readonly JobData[],
  { client }: HistoryParts
): Promise<JobDataView[]> {
  if (data.length === 0) return []
  const responses = await queryMembers(queriedMembers, async (...from) => await client.fetchData(...from), view)
  return data.map(({ name, root, sizeBytes }) => ({
    name,
    path: root,
    sizeBytes,
    members: responses.map(({ reported, ...member }) => {
      const progress = reported.find((set) => set.name === name)
      return { ...member, ...omitUndefined({ progress }) }
    })
  }))
}

/** Members that hold a lease. Planned ones, whose epoch is 0, know nothing of the job yet. */
function committedMembers({ members }: JobView): JobMember[] {
  return members.filter(({ epoch }) => epoch > 0)
}

/**
 * Reconstructs from the event log the network paths between the members of each attempt. `untold` lists the members
 * for which a stored log says that they reported none.
 * @param latest the current paths of the running attempt
 */
export function jobNetwork(events: readonly LogEvent[], latest: JobNetwork['paths'] = []): JobNetwork {
  const paths = new Map<string, JobNetwork['paths'][number]>()
  const add = (path: JobNetwork['paths'][number]): void =>
    void paths.set(`${path.attempt} ${path.peer} ${path.pair.peer}`, path)
  const untold: JobNetwork['untold'] = []
  for (const { event, attempt = 0, peer = '', other, reason, ...fields } of events) {
    if (event === 'network:untold') untold.push({ attempt, peer, reason: String(reason) })
    if (event !== 'network:path') continue
    const [pair] = checkPairs([{ ...fields, peer: other } as unknown as PairView])
    if (pair !== undefined) add({ attempt, peer, pair })
  }
  for (const path of latest) add(path)
  return { paths: [...paths.values()], untold }
}
