/** Where each queued job stands, and telling its requester when that changes (README, section 5.1). */
import { MAX_BUSY_MS, WAITING_MS } from '../../limits.ts'
import { refusal } from '../../messages/make.ts'
import { type PeerId, type QueuePlace, type Refusal, RefusalCode } from '../../messages/messages.ts'
import type { Waiting } from '../queue-state.ts'
import type { ProviderLive } from '../state.ts'
import type { Transition } from '../transition.ts'
import { countWaiting, queueOf, updateQueue } from '../waiting.ts'
import { inServingOrder } from './round-robin.ts'

export const PLACES_TIMER = 'provider/places'

/** Changes are collected for this long, so that a burst of jobs causes one message for each. */
const UPDATE_MS = 2_000
/** Only the front of a long queue gets updates. The others learn their places when they repeat their offers. */
const MAX_UPDATED = 32

/**
 * The queue in the order of service, followed by the jobs without a known place, oldest first. Jobs with and without
 * GPUs do not compete for units, and are counted apart.
 */
export function placesOf(live: ProviderLive, self: PeerId, monoMs: number): Map<Waiting, QueuePlace> {
  const waiting = (live.queue?.waiting ?? []).filter(({ askedMono }) => monoMs - askedMono < WAITING_MS)
  const ordered = new Set(inServingOrder(live, self, waiting))
  const others = waiting.filter((entry) => !ordered.has(entry)).sort((a, b) => a.sinceMono - b.sinceMono)
  const all = [...ordered, ...others]
  const byKind = Map.groupBy(all, wantsGpus)
  return new Map(
    all.map((entry) => {
      const rivals = byKind.get(wantsGpus(entry)) ?? []
      return [entry, { jobs: rivals.length, ...(ordered.has(entry) && { place: rivals.indexOf(entry) + 1 }) }]
    })
  )
}

function wantsGpus({ needs }: Waiting): boolean {
  return needs.gpus !== undefined
}

/** Differs from every real place, so that the next update is sent. */
const NOT_TOLD: QueuePlace = Object.freeze({ jobs: 0 })

/**
 * The place for the Refusal of a job that was just queued. A requester leaves only the queues that it knows of, so an
 * offer by gossip, which gets no Refusal, gets its place with the next update.
 */
export function tellPlace(transition: Transition, entry: Waiting, via: 'gossip' | 'direct'): Pick<Refusal, 'queue'> {
  const { live } = transition.state
  if (live.settings?.tellsPlaces !== true) return {}
  const queue = placesOf(live, transition.options.self, transition.at.monoMs).get(entry)
  if (queue === undefined) return {}
  // An update would postpone the next poll.
  if (entry.againMono !== undefined) return { queue }
  // In a large network, a stranger's offer would get an answer from every busy provider.
  if (via === 'gossip' && queue.place === undefined) return { queue }
  const told = via === 'direct' ? queue : (entry.told ?? NOT_TOLD)
  updateQueue(transition, {
    waiting: queueOf(transition).waiting.map((each) => (each === entry ? { ...each, told } : each))
  })
  return { queue }
}

/** Schedules updates if this transition may have changed a place. */
export function watchPlaces(transition: Transition, before: ProviderLive): void {
  const { queue, served } = transition.state.live
  if (queue === undefined || queue.isUpdateDue === true) return
  if (queue.waiting === before.queue?.waiting && served === before.served) return
  if (!queue.waiting.some(({ told }) => told !== undefined)) return
  updateQueue(transition, { isUpdateDue: true })
  transition.setTimer(PLACES_TIMER, UPDATE_MS)
}

/** Repeats the Refusal to those whose place has changed. Older versions ignore it. */
export function updatePlaces(transition: Transition): void {
  const { waiting } = queueOf(transition)
  const places = [...placesOf(transition.state.live, transition.options.self, transition.at.monoMs)]
  const moved = new Map(
    places
      .slice(0, MAX_UPDATED)
      .filter(([{ told }, now]) => told !== undefined && (told.jobs !== now.jobs || told.place !== now.place))
  )
  const line = countWaiting(transition)
  for (const [entry, queue] of moved) {
    const busy = { code: RefusalCode.busy, retryAfterMs: MAX_BUSY_MS, final: false, line, queue }
    transition.send(entry.requester, refusal('jobOffer', entry, busy))
  }
  const updated = waiting.map((entry) => {
    const told = moved.get(entry)
    return told === undefined ? entry : { ...entry, told }
  })
  updateQueue(transition, { isUpdateDue: false, ...(moved.size > 0 && { waiting: updated }) })
}
