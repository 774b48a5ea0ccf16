/**
 * The requester changes the members or the lead of a running attempt with a later Commit message (README, 9.6 and 9.7).
 * In a Commit, `driver` is the lead, `head` runs Ray's head node, and `delegates` may sign renewals for the requester.
 * A gang is the lead's state for an attempt.
 */
import { briefReason } from '../../messages/make.ts'
import { type Commit, EndCause, type MessageOf, type PeerId } from '../../messages/messages.ts'
import { revisionOf, survivesLosses, addedMembers } from '../../messages/roster.ts'
import { isLive, isRunning } from '../lease-phases.ts'
import { commitProblem, leaseOf } from '../lease/commit.ts'
import { endLease } from '../lease/ending.ts'
import { addTunnels, meshMember, epochOf } from '../lease/mesh.ts'
import { sendSyncStatus } from '../lease/sync.ts'
import type { LeaseRow } from '../state.ts'
import type { Transition } from '../transition.ts'
import { recordExit, sendExited } from './exits.ts'
import { isLost, noteLosses, repeatMemberList, closeTunnelTo } from './losses.ts'
import { without } from '../apply.ts'

export function onAmendment(transition: Transition, row: LeaseRow, message: MessageOf<'commit'>): void {
  const { from, body } = message
  const { lease, epoch, commit: previous } = row
  const { members, head, driver, delegates, amendment } = body
  if (previous === undefined || amendment === undefined || !isLive(row.phase)) return
  if (amendment.revision <= revisionOf(previous)) return sendSyncStatus(transition, row)
  if (amendment.lost.some(({ peer }) => peer === transition.options.self))
    return endLease(transition, row, EndCause.released, 'the job continues without this provider')
  // Only membership changes. The terms and the job's content stay as originally agreed.
  const commit = { ...previous, members, head, driver, delegates, amendment }
  if (!isValidAmendment(transition, row, previous, commit)) return transition.drop(from, body, 'not a valid amendment')
  transition.record({ type: 'provider/leaseAmended', lease, epoch, commit })
  for (const { peer } of addedMembers(previous, commit))
    if (epochOf(previous, peer) !== undefined) forgetMember(transition, lease, peer)
  noteLosses(transition, lease, amendment.lost)
  changeMesh(transition, row, previous, message)
  if (driver === transition.options.self) actAsLead(transition, row, commit)
  else if (driver !== previous.driver) sendExited(transition, lease)
  sendSyncStatus(transition, { ...row, commit })
}

function isValidAmendment(transition: Transition, row: LeaseRow, previous: Commit, commit: Commit): boolean {
  const hasWorkers = previous.maxNodes !== undefined
  const keepsMembers = previous.members.every(({ peer, index, replaces, grant }, at) => {
    const member = commit.members[at]
    if (member?.peer !== peer) return false
    const isBack = hasWorkers && member.grant.body.epoch > grant.body.epoch && member.index > index
    return isBack || (member.index === index && member.replaces === replaces)
  })
  const fitsRole =
    commit.driver === transition.options.self ? isRunning(row.phase) : transition.gang(row.lease) === undefined
  const mayChange = hasWorkers
    ? commit.driver === previous.driver && commit.head === previous.head
    : survivesLosses(row.needs)
  return mayChange && keepsMembers && fitsRole && commitProblem(transition, row, commit) === undefined
}

/** Drops what is known about the earlier lease of a member that joins again. */
function forgetMember(transition: Transition, lease: string, peer: PeerId): void {
  closeTunnelTo(transition, lease, peer)
  const { lost, confirmed, listed, syncs = {} } = transition.member(lease)
  transition.updateMember(lease, {
    lost: lost.filter((each) => each !== peer),
    confirmed: confirmed.filter((each) => each !== peer),
    listed: without(listed, peer),
    syncs: without(syncs, peer)
  })
}

function changeMesh(
  transition: Transition,
  { lease, epoch }: LeaseRow,
  previous: Commit,
  message: MessageOf<'commit'>
): void {
  const { members, head, driver, relayCommit } = message.body
  const { heard, joinedMono } = transition.member(lease)
  const added = addedMembers(previous, message.body)
  // Heartbeats pass only between the lead and the other members, so a new lead restarts all heartbeat timeouts.
  const resetTimes = (driver === previous.driver ? added : members).map(
    ({ peer }) => [peer, transition.at.monoMs] as const
  )
  transition.updateMember(lease, { heard: { ...heard, ...Object.fromEntries(resetTimes) } })
  const commit = relayCommit?.bytes
  if (joinedMono === undefined) return commit && transition.updateMember(lease, { commitBytes: commit })
  transition.effects.push({
    type: 'changeMembers',
    lease,
    epoch,
    members: members.map(meshMember),
    head,
    ...(commit && { commit })
  })
  addTunnels(transition, lease, added)
}

/** Takes over as lead if necessary, and records the losses reported by the requester or a previous lead. */
function actAsLead(transition: Transition, row: LeaseRow, { amendment }: Commit): void {
  const { lease, epoch, exited } = row
  if (transition.gang(lease) === undefined) {
    transition.record({
      type: 'provider/gangTakenOver',
      lease,
      epoch,
      own: transition.signed(leaseOf(row)),
      mono: transition.at.monoMs
    })
    transition.clearTimers(lease, 'exited')
    transition.emit('gang:taken-over', row)
  }
  const gang = transition.gang(lease)
  if (gang === undefined) return
  if (exited !== undefined) recordExit(transition, gang, transition.options.self, exited)
  for (const peer of transition.member(lease).lost.filter((each) => !isLost(gang, each))) {
    const loss = amendment?.lost.find((loss) => loss.peer === peer) ?? { cause: EndCause.providerLost, detail: '' }
    transition.record({ type: 'provider/gangMemberLost', lease, epoch, peer, cause: loss.cause, ...briefReason(loss) })
  }
  repeatMemberList(transition, lease)
}
