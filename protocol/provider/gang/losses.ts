/**
 * With `minNodes` an attempt continues after the loss of a member if enough others are left (README, section 9.1). The
 * lead (`commit.driver`) journals the loss, closes its tunnel to that member and sends the new member list. The others
 * close their tunnels too. A lost member that comes back finds itself in the list and ends its lease. A `Gang` is the
 * lead's state for the attempt.
 */
import { briefReason } from '../../messages/make.ts'
import { BACKOFF_END_CAP_MS, MAX_LOSS_CHARS } from '../../limits.ts'
import { EndCause, type Loss, type MessageOf, type PeerId, type Reason, ReasonCode } from '../../messages/messages.ts'
import { endLease } from '../lease/ending.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { isLive } from '../lease-phases.ts'
import { distinct, timerKey, type Transition } from '../transition.ts'
import { epochOf } from '../lease/mesh.ts'
import { GangPhase } from '../gang-phases.ts'
import { signedUsage } from '../units.ts'
import { canSpare, isReplacement, isLossOf, isReturned, withMembers } from '../../messages/roster.ts'
import { presentMembers } from '../lease/drop-out.ts'
import type { Report } from '../../inputs.ts'
import { syncOf } from '../lease/sync.ts'

/**
 * Causes that end the whole attempt rather than one member: the end of its term, the requester's decision, or a broken
 * environment or dataset.
 */
const ATTEMPT_ENDING_CAUSES: ReadonlySet<EndCause> = new Set([
  EndCause.termOver,
  EndCause.unpaid,
  EndCause.driverLost,
  EndCause.released,
  EndCause.dataFailed,
  EndCause.environmentFailed
])

/** Members lost while the program ran, in order. Their count is the version of the member list. */
export function lossesOf(gang: Gang): readonly Loss[] {
  return gang.lost ?? []
}

/** Whether the lead counts this member as lost. */
export function isLost(gang: Gang, peer: PeerId): boolean {
  return lossOf(gang, peer) !== undefined
}

export function lossOf(gang: Gang, peer: PeerId): Loss | undefined {
  return lossesOf(gang).find((loss) => loss.peer === peer && isLossOf(loss, epochOf(gang.commit, peer)))
}

/** Whether this is an added Ray worker that has not reported its raylet yet. */
export function isJoining(transition: Transition, { lease, commit }: Gang, peer: PeerId): boolean {
  return commit.maxNodes !== undefined && isReplacement(commit, peer) && !syncOf(transition, lease, peer).started
}

/** Returns an idle worker that Ray has drained. */
export function onMemberDrained(
  transition: Transition,
  row: LeaseRow,
  { peer, index }: Report & { type: 'memberDrained' }
): void {
  const gang = transition.gang(row.lease)
  if (gang?.phase !== GangPhase.running || peer === transition.options.self || isLost(gang, peer)) return
  if (gang.commit.members.some((member) => member.peer === peer && member.index === index))
    recordLoss(transition, gang, peer, EndCause.released, { detail: 'it was idle', reasonCode: ReasonCode.idle })
}

/** Members that are neither lost nor ended, including the lead. */
function remainingMembers(gang: Gang): PeerId[] {
  const { members } = gang.commit
  return members.map(({ peer }) => peer).filter((peer) => gang.ends[peer] === undefined && !isLost(gang, peer))
}

/** Whether this member knows that another one is lost: as the lead, or from the latest list. */
export function isKnownLost(transition: Transition, { lease }: LeaseRow, peer: PeerId): boolean {
  const gang = transition.gang(lease)
  return gang === undefined ? transition.member(lease).lost.includes(peer) : isLost(gang, peer)
}

/**
 * Whether the attempt can continue without this member. With `perNode` every process is needed, unless the training is
 * fault-tolerant (`resilient`). Debugging a failed program in its kept sandbox (`gang.held`) needs only the lead and
 * the member on which it failed.
 */
export function canContinueWithout(transition: Transition, gang: Gang, peer: PeerId, cause: EndCause): boolean {
  const { minNodes, perNode, head } = gang.commit
  if (gang.held !== undefined)
    return peer !== transition.options.self && peer !== gang.held.outcome.peer && !ATTEMPT_ENDING_CAUSES.has(cause)
  const row = transition.row(gang.lease)
  if (row?.resilient === true && gang.phase === GangPhase.running) {
    const affectsOnlyMember =
      cause === EndCause.released || !ATTEMPT_ENDING_CAUSES.has(cause) || isReplacement(gang.commit, peer)
    return affectsOnlyMember && canSpare(presentMembers(transition, row), peer, minNodes)
  }
  const endsAttempt = ATTEMPT_ENDING_CAUSES.has(cause) && !isReplacement(gang.commit, peer)
  if (minNodes < 1 || perNode || gang.phase !== GangPhase.running || endsAttempt) return false
  if (peer === head || peer === transition.options.self) return false
  return (
    remainingMembers(gang).filter((other) => other !== peer && !isJoining(transition, gang, other)).length >= minNodes
  )
}

/** Journals the loss of a member, and retransmits the new member list until all peers have echoed it. */
export function recordLoss(transition: Transition, gang: Gang, peer: PeerId, cause: EndCause, why: Reason): void {
  const { lease, epoch, commit } = gang
  const loss = { peer, cause, ...briefReason(why), detail: why.detail.slice(0, MAX_LOSS_CHARS) }
  transition.record({ type: 'provider/gangMemberLost', lease, epoch, ...loss })
  closeTunnelTo(transition, lease, peer)
  const updatedGang = transition.gang(lease) ?? gang
  const left = remainingMembers(updatedGang).length
  const nodes = commit.members.length
  const fewest = commit.minNodes
  transition.emit('member:lost', gang, { ...loss, ...lossOf(updatedGang, peer), left, nodes, fewest })
  transition.clearTimers(lease, 'members')
  sendMemberList(transition, updatedGang, peer)
  repeatMemberList(transition, lease)
}

/**
 * Sends the list to the requester and remaining members that have not echoed it. Lost members get it only in reply to
 * their messages.
 */
export function repeatMemberList(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  if (gang?.phase !== GangPhase.running || lossesOf(gang).length === 0) return
  const { listed } = transition.member(lease)
  const others = remainingMembers(gang).filter((peer) => peer !== transition.options.self)
  const waiting = distinct([...others, gang.requester]).filter((peer) => (listed[peer] ?? 0) < lossesOf(gang).length)
  for (const peer of waiting) sendMemberList(transition, gang, peer)
  if (waiting.length > 0) transition.scheduleRepeat(timerKey('members', lease), BACKOFF_END_CAP_MS)
}

/** Sends the current member list. */
export function sendMemberList(transition: Transition, gang: Gang, to: PeerId): void {
  const { job, attempt } = gang
  // A provider that has left several times is listed once, so that the message stays small.
  const lost = withMembers([], lossesOf(gang))
  transition.send(to, { type: 'members', job, attempt, number: lossesOf(gang).length, lost })
}

/** At the lead, Members is an acknowledgement. At other members, it is a new list from the lead. */
export function onMembers(transition: Transition, row: LeaseRow, message: MessageOf<'members'>): void {
  const gang = transition.gang(row.lease)
  if (gang === undefined) return applyMemberList(transition, row, message)
  const { from, body } = message
  if (from !== gang.requester && epochOf(gang.commit, from) === undefined)
    return transition.drop(from, body, 'not of this attempt')
  const { listed } = transition.member(row.lease)
  if ((listed[from] ?? 0) < body.number)
    transition.updateMember(row.lease, { listed: { ...listed, [from]: body.number } })
}

/**
 * Closes the tunnels to members that are newly lost. If this member itself is lost, it ends its lease and bills only
 * what was signed.
 */
function applyMemberList(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'members'>): void {
  const { lease, commit } = row
  if (from !== commit?.driver) return transition.drop(from, body, 'not from the lead')
  if (!isLive(row.phase)) return
  const ownLoss = body.lost.find((loss) => loss.peer === transition.options.self && isLossOf(loss, row.epoch))
  if (ownLoss !== undefined) {
    if (isReturned(ownLoss)) return endLease(transition, row, EndCause.released, ownLoss)
    const used = signedUsage(transition, row)
    return endLease(transition, row, EndCause.released, 'the driver’s member counts this provider as lost', { used })
  }
  // The list may have overtaken the amendment that adds one of its members. The lead must then repeat it.
  if (body.lost.every(({ peer, lostEpoch = 0 }) => lostEpoch <= (epochOf(commit, peer) ?? 0)))
    transition.send(from, body)
  noteLosses(transition, lease, body.lost)
}

/** Records newly lost members, and closes this member's tunnels to them. */
export function noteLosses(transition: Transition, lease: string, losses: readonly Loss[]): void {
  const current = losses.filter((loss) => isLossOf(loss, epochOf(transition.row(lease)?.commit, loss.peer)))
  const lost = distinct([...transition.member(lease).lost, ...current.map(({ peer }) => peer)])
  if (lost.length <= transition.member(lease).lost.length) return
  transition.updateMember(lease, { lost })
  for (const peer of lost) closeTunnelTo(transition, lease, peer)
}

export function closeTunnelTo(transition: Transition, lease: string, peer: PeerId): void {
  const row = transition.row(lease)
  const { [peer]: tunnel, ...tunnels } = transition.member(lease).tunnels
  if (row === undefined || tunnel === undefined) return
  transition.updateMember(lease, { tunnels })
  transition.clearTimer(timerKey('offer', lease, peer))
  transition.effects.push({ type: 'closeTunnel', lease, epoch: row.epoch, peer })
  transition.emit('tunnel:closed', row, { peer })
}
