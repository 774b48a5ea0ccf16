/**
 * Round robin among friends, and among the members of a private network (README, section 5.1). Whoever was served
 * least recently goes next, so one person's many jobs delay another's first job by one job at most.
 */
import type { PeerId } from '../../messages/messages.ts'
import { ownValue } from '../../own-value.ts'
import type { Waiting } from '../queue-state.ts'
import type { ProviderLive } from '../state.ts'
import type { Transition } from '../transition.ts'

/** How many of the people who were served are remembered. One who is forgotten counts as never served. */
const MAX_SERVED = 1_024

/** The classes whose order is known in advance, in the order in which they are served. */
const CIRCLES = ['own', 'friend', 'member'] as const

export type Circle = (typeof CIRCLES)[number]

type Queued = Pick<Waiting, 'requester' | 'sinceMono'>

/** Undefined for a peer of an open network, which is served by its allowance or by lottery. */
export function circleOf({ settings, isPrivate }: ProviderLive, self: PeerId, requester: PeerId): Circle | undefined {
  if (requester === self) return 'own'
  if (settings?.friends?.includes(requester) === true || settings?.allow.includes(requester) === true) return 'friend'
  return isPrivate === true ? 'member' : undefined
}

/** All machines of a friend share one place in the round robin. */
function personOf({ settings }: ProviderLive, requester: PeerId): string {
  const name = ownValue(settings?.friendNames, requester)
  return name === undefined ? requester : `friend ${name}`
}

/**
 * Sends a requester to the back of its circle. A reservation counts even if it is not claimed, or a job that cannot
 * start would be first forever.
 */
export function markServed(transition: Transition, requester: PeerId): void {
  const { live } = transition.state
  const circle = circleOf(live, transition.options.self, requester)
  if (transition.options.edition !== 2 || circle === undefined || circle === 'own') return
  const { served = [] } = live
  const person = personOf(live, requester)
  if (served.at(-1) === person) return
  transition.updateLive({ served: [...served.filter((each) => each !== person), person].slice(-MAX_SERVED) })
}

/** Negative if `a` is served before `b`, which is in the same circle. */
export function compareRoundRobin(live: ProviderLive, a: Queued, b: Queued): number {
  const { served = [] } = live
  const lastServed = ({ requester }: Queued): number => served.indexOf(personOf(live, requester))
  return lastServed(a) - lastServed(b) || a.sinceMono - b.sinceMono
}

/** The jobs of the owner, friends and members, in the order in which they are served if no other job arrives. */
export function inServingOrder(live: ProviderLive, self: PeerId, waiting: readonly Waiting[]): Waiting[] {
  const byCircle = Map.groupBy(waiting, ({ requester }) => circleOf(live, self, requester))
  return CIRCLES.flatMap((circle) => roundRobin(live, byCircle.get(circle) ?? []))
}

function roundRobin(live: ProviderLive, waiting: readonly Waiting[]): Waiting[] {
  const oldestFirst = waiting.toSorted((a, b) => a.sinceMono - b.sinceMono)
  const people = [...Map.groupBy(oldestFirst, ({ requester }) => personOf(live, requester)).values()]
  return people
    .sort(([a], [b]) => compareRoundRobin(live, a as Waiting, b as Waiting))
    .flatMap((jobs) => jobs.map((entry, round) => ({ entry, round })))
    .sort((a, b) => a.round - b.round)
    .map(({ entry }) => entry)
}
