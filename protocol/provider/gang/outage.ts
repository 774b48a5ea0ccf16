/**
 * With `Terms.outageMs`, silence alone does not end an attempt for minutes. Evidence that the attempt cannot continue
 * restores the usual timeouts (README, section 9).
 */
import { toleratedOutageMs } from '../../fit/outage.ts'
import { EndCause, type Heartbeat, type PeerId } from '../../messages/messages.ts'
import { isOriginal } from '../../messages/roster.ts'
import { epochOf } from '../lease/mesh.ts'
import type { Gang, LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'
import { firstFailure } from './exits.ts'
import { isJoining } from './losses.ts'

/** Records that a member's node has died, or is back without the attempt. */
export function noteGone(transition: Transition, { lease, commit }: LeaseRow, peer: PeerId): void {
  if (commit?.terms.outageMs === undefined || epochOf(commit, peer) === undefined) return
  transition.updateMember(lease, { goneMono: { ...transition.member(lease).goneMono, [peer]: transition.at.monoMs } })
}

function isGone(transition: Transition, lease: string, peer: PeerId): boolean {
  const { goneMono, heard } = transition.member(lease)
  return (goneMono?.[peer] ?? -Infinity) >= (heard[peer] ?? 0)
}

/** How long the lead waits for this member's link to return, or 0 if the usual timeouts apply. */
export function outageLimitMs(transition: Transition, gang: Gang, peer: PeerId): number {
  const { terms, members } = gang.commit
  if (terms.outageMs === undefined || gang.started === undefined || firstFailure(gang) !== undefined) return 0
  const member = members.find((each) => each.peer === peer)
  // Once a new worker has confirmed its start, its raylet may get tasks before the lead hears of it.
  const isUnused = isJoining(transition, gang, peer) && !transition.member(gang.lease).confirmed.includes(peer)
  if (member === undefined || isUnused || isGone(transition, gang.lease, peer)) return 0
  const hasAdvance = terms.advanceMs !== undefined && isOriginal(member)
  return toleratedOutageMs(terms, member.grant.body.payment !== undefined && !hasAdvance)
}

/** Tells the requester if waiting for a silent lead is useless. */
export function givesUpField(transition: Transition, { lease, commit, exited }: LeaseRow): Pick<Heartbeat, 'givesUp'> {
  if (commit?.terms.outageMs === undefined) return {}
  const hasFailed = exited !== undefined && exited.cause !== EndCause.succeeded
  return hasFailed || isGone(transition, lease, commit.driver) ? { givesUp: true } : {}
}
