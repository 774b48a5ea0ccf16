/** Computes each queued job's position, and notifies its requester when that changes (README, section 5.1). */
import { MAX_BUSY_MS } from '../../limits.ts'
import { refusal } from '../../messages/make.ts'
import { type QueuePlace, type Refusal, RefusalCode } from '../../messages/messages.ts'
import type { Waiting } from '../queue-state.ts'
import type { ProviderLive } from '../state.ts'
import type { Transition } from '../transition.ts'
import { countWaiting, queueOf, updateQueue, isClaimFresh, isFresh, isSameJob, type QueueView } from '../waiting.ts'
import { inServingOrder, isTrusted } from './fair-share.ts'
import { awaitedLimit } from './gpu-limit.ts'
import { outlookOf } from './backfill.ts'
import { isSameKind, isSamePlace } from '../../market/turn.ts'
import { countsField, needsByCount } from './total.ts'

export const QUEUE_POSITIONS_TIMER = 'provider/places'

/** Updates are debounced for this long, so that a burst of jobs causes only one message per job. */
const UPDATE_MS = 2_000
/** Only the front of a long queue gets updates. The other jobs learn their positions when they resend their offers. */
const MAX_UPDATED = 32

/**
 * The queue in service order, followed by the jobs whose position is unknown, oldest first. Jobs with and without GPUs
 * do not compete for units, and are counted separately. Jobs that wait for their user's limit come last, and count for nobody.
 */
export function queuePositionsOf(view: QueueView): Map<Waiting, QueuePlace> {
  const queued = queuedJobs(view)
  const limited = new Map<Waiting, QueuePlace>()
  for (const entry of queued) {
    const gpuLimit = awaitedLimit(view, entry)
    if (gpuLimit !== undefined) limited.set(entry, { jobs: 1, gpuLimit })
  }
  const waiting = queued.filter((entry) => !limited.has(entry))
  const gpuJobs = waiting.filter(wantsGpus).length
  const gpuQueue = { jobs: gpuJobs, place: 0 }
  const cpuQueue = { jobs: waiting.length - gpuJobs, place: 0 }
  const positions = new Map<Waiting, QueuePlace>()
  for (const entry of inServingOrder(view, waiting)) {
    const queue = wantsGpus(entry) ? gpuQueue : cpuQueue
    queue.place++
    positions.set(entry, { ...queue })
  }
  for (const entry of waiting.filter((each) => !positions.has(each)).sort((a, b) => a.sinceMono - b.sinceMono))
    positions.set(entry, { jobs: (wantsGpus(entry) ? gpuQueue : cpuQueue).jobs })
  return new Map([...positions, ...limited])
}

function queuedJobs(view: QueueView): Waiting[] {
  const { waiting, claims } = queueOf(view)
  const entries = waiting.filter((entry) => isFresh(view, entry))
  // A job has only its claim while it has a bid, or while its requester is away.
  const onlyClaims = claims.filter((claim) => !entries.some((entry) => isSameJob(entry, claim)))
  return [...entries, ...onlyClaims.filter((claim) => isClaimFresh(view, claim))]
}

function wantsGpus({ needs }: Waiting): boolean {
  return needs.gpus !== undefined
}

/** A sentinel that differs from every real position, so that the next update is sent. */
const NOT_REPORTED: QueuePlace = Object.freeze({ jobs: 0 })

/**
 * Returns the queue position for the Refusal of a newly queued job, and records it in `told`. A gossiped offer gets no
 * Refusal, so its position is sent with the next update: a requester can leave only the queues that it knows about.
 */
export function reportQueuePosition(
  transition: Transition,
  entry: Waiting,
  via: 'gossip' | 'direct'
): Pick<Refusal, 'queue'> {
  // A stranger has no place. It learns the queue's length with each direct offer, and gets no updates.
  if (!isTrusted(transition, entry))
    return via === 'gossip'
      ? {}
      : { queue: { jobs: queuedJobs(transition).filter(({ needs }) => isSameKind(needs, entry.needs)).length } }
  const queue = via === 'direct' ? queuePositionsOf(transition).get(entry) : undefined
  const told = queue ?? entry.told ?? NOT_REPORTED
  updateQueue(transition, {
    waiting: queueOf(transition).waiting.map((each) => (each === entry ? { ...each, told } : each))
  })
  return queue === undefined ? {} : { queue }
}

/** Schedules an update if this transition may have changed a position. */
export function watchQueuePositions(transition: Transition, previous: ProviderLive): void {
  const { queue, gpusInUse, settings } = transition.state.live
  if (queue === undefined || queue.isUpdateDue === true) return
  const hasSameLimits = gpusInUse === previous.gpusInUse && settings?.limits === previous.settings?.limits
  if (hasSameLimits && queue.waiting === previous.queue?.waiting) return
  if (!queue.waiting.some(({ told }) => told !== undefined)) return
  updateQueue(transition, { isUpdateDue: true })
  transition.setTimer(QUEUE_POSITIONS_TIMER, UPDATE_MS)
}

/** Resends the Refusal to requesters whose position has changed. */
export function sendQueuePositions(transition: Transition): void {
  const { waiting } = queueOf(transition)
  const positions = [...queuePositionsOf(transition)]
  const moved = new Map(
    positions
      .slice(0, MAX_UPDATED)
      .filter(([entry]) => waiting.includes(entry))
      .filter(([{ told }, current]) => told !== undefined && !isSamePlace(told, current))
  )
  const line = countWaiting(transition)
  for (const [entry, queue] of moved) {
    const entries = needsByCount(transition.state.live.settings, entry.needs).map((needs) => ({ ...entry, needs }))
    const busy = {
      code: RefusalCode.busy,
      retryAfterMs: MAX_BUSY_MS,
      final: false,
      line,
      queue,
      ...outlookOf(transition, entry),
      ...countsField(transition, entries)
    }
    transition.send(entry.requester, refusal('jobOffer', entry, busy))
  }
  const updated = waiting.map((entry) => {
    const told = moved.get(entry)
    return told === undefined ? entry : { ...entry, told }
  })
  updateQueue(transition, { isUpdateDue: false, ...(moved.size > 0 && { waiting: updated }) })
}
