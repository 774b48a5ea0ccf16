/** Pairs of providers that could not connect to each other. Later attempts of the job use at most one of each pair. */
import type { FailedToConnect } from '../market/joinable.ts'
import { EndCause, type LeaseEnd, type Outcome, type PeerId } from '../messages/messages.ts'
import { type Job, memberOf, type Pair } from './job.ts'

/**
 * The pair of members whose failed connection caused an outcome, or the end of `peer`'s lease. `apart` is the member
 * that `peer` could not reach. Undefined if there is no such pair, or if the two are not members of the attempt.
 */
export function pairOf(
  { gangs }: Job,
  attempt: number,
  { peer, cause, apart = '' }: Pick<Outcome, 'peer'> & Pick<LeaseEnd, 'cause' | 'apart'>
): Pair | undefined {
  const gang = gangs[attempt]
  if (gang === undefined || cause !== EndCause.notStarted || peer === apart) return undefined
  if (memberOf(gang, peer) === undefined || memberOf(gang, apart) === undefined) return undefined
  return peer < apart ? [peer, apart] : [apart, peer]
}

export function withPair({ apart = [] }: Job, pair: Pair | undefined): Pick<Job, 'apart'> {
  if (pair === undefined || apart.some(([a, b]) => a === pair[0] && b === pair[1])) return {}
  return { apart: [...apart, pair] }
}

/** Returns a predicate for whether two providers failed to connect in this job. */
export function failedToConnectIn({ apart = [] }: Job): FailedToConnect {
  const pairs = new Set(apart.map((pair) => pair.join()))
  return (a, b) => pairs.size > 0 && pairs.has((a < b ? [a, b] : [b, a]).join())
}

/** Whether a peer counts as failed in this job. One that could not connect to two others is probably at fault. */
export function hasFailed({ excluded, apart = [] }: Job, peer: PeerId): boolean {
  return excluded[peer] !== undefined || apart.filter((pair) => pair.includes(peer)).length > 1
}
