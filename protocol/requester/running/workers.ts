/** Decides whether a running Ray job needs another worker, and who may be it (README, section 9.7). */
import type { PeerId, Heartbeat, Signed, Bid } from '../../messages/messages.ts'
import { endKey, type Gang, hasJoined, type Job, memberOf, termOf } from '../job.ts'
import { isPaid, costOfMs } from '../payment/accounts.ts'
import type { Transition } from '../transition.ts'
import type { Amendable } from './amendment.ts'
import { remainingTrustMicro } from '../payment/allowance.ts'
import { MAX_UNPAID_MS } from '../../payment/channel.ts'
import { billedGraceMs } from '../../fit/paid-grace.ts'
import { LOST_MS } from '../../limits.ts'
import { lostPeers } from '../losses.ts'

/** A provider that has failed to join this often in a row is not asked again. */
const MAX_FAILED_JOINS = 3

export function noteDemand(transition: Transition, job: Job, gang: Gang, { from, body }: Signed<Heartbeat>): void {
  if (from === gang.driver && job.spec.needs.maxNodes !== undefined)
    transition.updateLive(job.job, { nodesWanted: body.nodesWanted ?? 0, leadEndsInMs: body.endsInMs })
}

export function missingWorkers(transition: Transition, job: Job, gang: Amendable): number {
  const {
    nodesWanted = 0,
    maxMembers = Infinity,
    unreachableSinceAt,
    unreachableMembers = {}
  } = transition.live(job.job)
  // A newcomer needs a tunnel to every member.
  if (unreachableSinceAt !== undefined || Object.keys(unreachableMembers).length > 0) return 0
  const target = Math.min(Math.max(job.spec.needs.nodes, Math.min(nodesWanted, maxMembers)), gang.commit.maxNodes ?? 0)
  // A member counts until the lead has given it up, even if its lease has ended.
  return Math.max(0, target - gang.members.length + lostPeers(gang).length)
}

/** Whether a member that has left may join again. Its earlier lease must be settled first. */
export function mayRejoin(job: Job, gang: Gang, peer: PeerId): boolean {
  const member = memberOf(gang, peer)
  if (gang.commit?.maxNodes === undefined || member === undefined || gang.lost?.[peer] === undefined) return false
  const isSettled = !isPaid(member) || job.ends[endKey(gang.attempt, peer)]?.pending === false
  const stays = [...(gang.former ?? []).map((stay) => stay.member).filter((each) => each.peer === peer), member]
  return isSettled && (stays.length < MAX_FAILED_JOINS || stays.slice(-MAX_FAILED_JOINS).some(hasJoined))
}

/** How much longer the attempt can run. The margin admits a provider whose hours end with the lead's. */
export function remainingTermMs(transition: Transition, job: Job, { elapsedMs }: Gang): number {
  const { leadEndsInMs = Infinity } = transition.live(job.job)
  return Math.max(1, Math.min(termOf(job) - Math.max(1, elapsedMs), leadEndsInMs - LOST_MS))
}

/** Tells the user, once, that the job does not add a provider that it could not keep to the end. */
export function notePassedOver(transition: Transition, job: Job, peer: PeerId, limit: 'time' | 'allowance'): void {
  if (job.spec.needs.minNodes > 0 || transition.live(job.job).hasPassedOver === true) return
  transition.updateLive(job.job, { hasPassedOver: true })
  transition.emit(job, 'job:member-passed-over', { peer, limit })
}

/** Whether this node may pay the bidder to the end, if the job could not continue without it. */
export function canKeep(transition: Transition, job: Job, gang: Gang, peer: PeerId, bid: Bid): boolean {
  if (job.spec.needs.minNodes > 0 || !isPaid(bid)) return true
  const reservedMs = MAX_UNPAID_MS + billedGraceMs(gang.terms.graceMs)
  return (
    costOfMs([bid], remainingTermMs(transition, job, gang) + reservedMs) <=
    remainingTrustMicro(transition, peer, bid.payment)
  )
}
