/**
 * Round robin among friends, and among the members of a private network (README, section 5.1). The user who was served
 * least recently goes next, so one user's many jobs delay another's first job by at most one job.
 */
import type { PeerId } from '../../messages/messages.ts'
import { ownValue } from '../../own-value.ts'
import type { Waiting } from '../queue-state.ts'
import type { ProviderLive } from '../state.ts'
import type { Transition } from '../transition.ts'
import { hasRevision, Revision } from '../../revision.ts'

/** How many recently served users are remembered. A forgotten user counts as never served. */
const MAX_SERVED = 1_024

/** The trust tiers that have a deterministic queue order, highest priority first. */
const TRUST_TIERS = ['own', 'friend', 'member'] as const

export type TrustTier = (typeof TRUST_TIERS)[number]

type QueueEntry = Pick<Waiting, 'requester' | 'sinceMono'>

/**
 * Undefined for a peer of an open network, which is served by its allowance (priority usage earned in the reputation
 * ledger) or by lottery.
 */
export function trustTierOf(
  { settings, isPrivate }: ProviderLive,
  self: PeerId,
  requester: PeerId
): TrustTier | undefined {
  if (requester === self) return 'own'
  if (settings?.friends?.includes(requester) === true || settings?.allow.includes(requester) === true) return 'friend'
  return isPrivate === true ? 'member' : undefined
}

/** The user that a requester belongs to. All machines of a friend share one position in the round robin. */
function userOf({ settings }: ProviderLive, requester: PeerId): string {
  const name = ownValue(settings?.friendNames, requester)
  return name === undefined ? requester : `friend ${name}`
}

/**
 * Moves a requester to the back of its tier. A reservation counts even if it is not claimed, or a job that cannot start
 * would be first forever.
 */
export function markServed(transition: Transition, requester: PeerId): void {
  const { live } = transition.state
  const tier = trustTierOf(live, transition.options.self, requester)
  if (!hasRevision(transition.options, Revision.queues) || tier === undefined || tier === 'own') return
  const { served = [] } = live
  const user = userOf(live, requester)
  if (served.at(-1) === user) return
  transition.updateLive({ served: [...served.filter((each) => each !== user), user].slice(-MAX_SERVED) })
}

/** Negative if `a` is served before `b`. Both must be in the same tier. */
export function compareRoundRobin(live: ProviderLive, a: QueueEntry, b: QueueEntry): number {
  const { served = [] } = live
  const lastServed = ({ requester }: QueueEntry): number => served.indexOf(userOf(live, requester))
  return lastServed(a) - lastServed(b) || a.sinceMono - b.sinceMono
}

/** The jobs of the owner, friends and members, in the order in which they are served if no other job arrives. */
export function inServingOrder(live: ProviderLive, self: PeerId, waiting: readonly Waiting[]): Waiting[] {
  const byTier = Map.groupBy(waiting, ({ requester }) => trustTierOf(live, self, requester))
  return TRUST_TIERS.flatMap((tier) => roundRobin(live, byTier.get(tier) ?? []))
}

function roundRobin(live: ProviderLive, waiting: readonly Waiting[]): Waiting[] {
  const oldestFirst = waiting.toSorted((a, b) => a.sinceMono - b.sinceMono)
  const jobsByUser = [...Map.groupBy(oldestFirst, ({ requester }) => userOf(live, requester)).values()]
  return jobsByUser
    .sort(([a], [b]) => compareRoundRobin(live, a as Waiting, b as Waiting))
    .flatMap((jobs) => jobs.map((entry, round) => ({ entry, round })))
    .sort((a, b) => a.round - b.round)
    .map(({ entry }) => entry)
}
