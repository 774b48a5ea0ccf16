/** Tracks a job's position (`place`) in the queues of busy providers (README, section 5.1). */
import { MAX_WAITING, MAX_QUEUES } from '../limits.ts'
import { isSamePlace } from '../market/turn.ts'
import { refusal } from '../messages/make.ts'
import {
  type JobId,
  LEAVES_QUEUE_FIELD,
  type PeerId,
  type Refusal,
  RefusalCode,
  type Signed
} from '../messages/messages.ts'
import { type Job, memberOf } from './job.ts'
import { JobState } from './job-states.ts'
import type { JobQueue, RequesterState } from './state.ts'
import type { Transition } from './transition.ts'

/** Caps the `job:queue-moved` events that providers can cause between two offers. */
const MAX_MOVES = 64
/** The states in which a job has no leases yet, and keeps its queue positions. */
export const PLACING_STATES: readonly JobState[] = [
  JobState.waiting,
  JobState.offered,
  JobState.planned,
  JobState.awarding,
  JobState.committing
]

/** The queue in which the job has its best position, among those of these busy providers. */
export function bestQueue(job: Job, busy: ReadonlyArray<[PeerId, Refusal]>): JobQueue | undefined {
  const resource = job.spec.needs.gpus === undefined ? 'cpu' : 'gpu'
  let best: JobQueue | undefined
  for (const [peer, { queue, closure }] of busy) {
    // A position at a closed provider says little about when the job starts.
    if (queue === undefined || closure !== undefined) continue
    const { jobs, place = 0, gpuLimit } = queue
    // Without this, the user would wonder why her job waits while GPUs are idle.
    if (gpuLimit !== undefined) return { peer, resource, jobs: 1, gpuLimit }
    if (jobs < 1 || jobs > MAX_WAITING || place > jobs) continue
    const candidate: JobQueue = place > 0 ? { peer, resource, jobs, place } : { peer, resource, jobs }
    if (best === undefined || compareQueues(candidate, best) < 0) best = candidate
  }
  const backfillMs = busy.map(([, each]) => each.backfillMs ?? 0).sort((a, b) => b - a)[job.spec.needs.nodes - 1]
  if (job.spec.needs.totalGpus !== undefined) return best
  return best && { ...best, ...(backfillMs && { backfillMs }) }
}

/** The open providers in whose queues a waiting job is next. A stranger has no position, and is next if it is alone. */
export function nextAt(state: RequesterState, id: JobId): PeerId[] {
  const live = state.live[id]
  if (live === undefined || state.jobs[id]?.state !== JobState.waiting) return []
  return (live.awaited ?? []).filter((peer) => {
    const { queue, closure } = live.refused[peer] ?? {}
    return closure === undefined && queue?.gpuLimit === undefined && (queue?.place || queue?.jobs) === 1
  })
}

function compareQueues(a: JobQueue, b: JobQueue): number {
  return (a.place ?? a.jobs) - (b.place ?? b.jobs) || a.jobs - b.jobs
}

/**
 * Records that a provider has queued the job. A repeated Refusal while the job waits means that its position has
 * changed.
 */
export function onQueued(transition: Transition, job: Job, { from, body }: Signed<Refusal>): void {
  if (body.queue === undefined) return
  if (!PLACING_STATES.includes(job.state) && body.attempt <= job.attempt) {
    // The Refusal arrived after the job had left its known queues, so leave this one too.
    if (job.state === JobState.ended || memberOf(job.gangs[job.attempt], from) === undefined)
      leaveQueue(transition, job, from)
    return
  }
  const { queuedAt = [], waits, refused, awaited = [], moves = 0, parked } = transition.live(job.job)
  if (!queuedAt.includes(from)) transition.updateLive(job.job, { queuedAt: [...queuedAt, from].slice(-MAX_QUEUES) })
  if (body.attempt !== job.attempt) return
  // A provider that allows this requester by name answers its gossip, but only after the bidding.
  if (parked !== undefined && !parked.peers.includes(from) && parked.peers.length < MAX_QUEUES)
    transition.updateLive(job.job, { parked: { ...parked, peers: [...parked.peers, from] } })
  const previousRefusal = refused[from]
  if (job.state !== JobState.waiting || waits === undefined || previousRefusal === undefined || !awaited.includes(from))
    return
  transition.note(job.job, 'refused', from, { ...previousRefusal, queue: body.queue, backfillMs: body.backfillMs ?? 0 })
  if (moves >= MAX_MOVES) return
  const busy = Object.entries(transition.live(job.job).refused).filter(([peer]) => awaited.includes(peer))
  const queue = bestQueue(job, busy)
  if (queue === undefined || isSameQueue(queue, waits.queue)) return
  transition.updateLive(job.job, { waits: { ...waits, queue }, moves: moves + 1 })
  transition.emit(job, 'job:queue-moved', { ...waits, queue })
}

function isSameQueue(a: JobQueue, b: JobQueue | undefined): boolean {
  return a.peer === b?.peer && isSamePlace(a, b)
}

/** Notifies providers that the job is no longer waiting, so that they dequeue it. Those in `except` know already. */
export function leaveQueues(transition: Transition, job: Job, except: readonly PeerId[] = []): void {
  const { queuedAt } = transition.live(job.job)
  if (queuedAt === undefined) return
  for (const peer of queuedAt) if (!except.includes(peer)) leaveQueue(transition, job, peer)
  transition.updateLive(job.job, { queuedAt: undefined, claimedAt: undefined })
}

/** A job leaves a queue by sending a refusal of Free, the message with which a provider announces available units. */
function leaveQueue(transition: Transition, job: Job, peer: PeerId): void {
  if (transition.allows(job, peer))
    transition.send(peer, refusal('free', job, { code: RefusalCode.superseded, field: LEAVES_QUEUE_FIELD }))
}
