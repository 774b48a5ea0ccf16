/** The requester changes the members or the lead of a running attempt with a later Commit (README, section 9.6). */
import { type Commit, EndCause, type MessageOf } from '../../messages/messages.ts'
import { revisionOf, survivesLosses } from '../../messages/roster.ts'
import { isLive, isRunning } from '../lease-phases.ts'
import { commitProblem, leaseOf } from '../lease/commit.ts'
import { endLease } from '../lease/ending.ts'
import { addTunnels, meshMember } from '../lease/mesh.ts'
import { sendSyncStatus } from '../lease/sync.ts'
import type { LeaseRow } from '../state.ts'
import type { Turn } from '../turn.ts'
import { recordExit, sendExited } from './exits.ts'
import { isLost, noteLosses, repeatMemberList } from './losses.ts'

export function onAmendment(turn: Turn, row: LeaseRow, message: MessageOf<'commit'>): void {
  const { from, body } = message
  const { lease, epoch, commit: before } = row
  const { members, head, driver, delegates, amendment } = body
  if (before === undefined || amendment === undefined || !isLive(row.phase)) return
  if (amendment.revision <= revisionOf(before)) return sendSyncStatus(turn, row)
  if (amendment.lost.some(({ peer }) => peer === turn.options.self))
    return endLease(turn, row, EndCause.released, 'the job continues without this provider')
  // Terms and content stay as they were agreed.
  const commit = { ...before, members, head, driver, delegates, amendment }
  if (!isAllowed(turn, row, before, commit)) return turn.drop(from, body, 'not a valid amendment')
  turn.record({ type: 'provider/leaseAmended', lease, epoch, commit })
  noteLosses(turn, lease, amendment.lost)
  changeMesh(turn, row, before, message)
  if (driver === turn.options.self) lead(turn, row, commit)
  else if (driver !== before.driver) sendExited(turn, lease)
  sendSyncStatus(turn, { ...row, commit })
}

function isAllowed(turn: Turn, row: LeaseRow, before: Commit, commit: Commit): boolean {
  const keepsMembers = before.members.every(({ peer, index, replaces }, at) => {
    const now = commit.members[at]
    return now?.peer === peer && now.index === index && now.replaces === replaces
  })
  const fitsRole = commit.driver === turn.options.self ? isRunning(row.phase) : turn.gang(row.lease) === undefined
  return survivesLosses(row.needs) && keepsMembers && fitsRole && commitProblem(turn, row, commit) === undefined
}

function changeMesh(turn: Turn, { lease, epoch }: LeaseRow, before: Commit, message: MessageOf<'commit'>): void {
  const { members, head, driver, relayCommit } = message.body
  const { heard, joinedMono } = turn.member(lease)
  const added = members.slice(before.members.length)
  // Heartbeats only pass between the lead and the others, so under a new lead all silence counts from now.
  const fresh = (driver === before.driver ? added : members).map(({ peer }) => [peer, turn.at.monoMs] as const)
  turn.updateMember(lease, { heard: { ...heard, ...Object.fromEntries(fresh) } })
  if (joinedMono === undefined) return
  const { bytes: commit } = relayCommit ?? message
  turn.effects.push({
    type: 'changeMembers',
    lease,
    epoch,
    members: members.map(meshMember),
    head,
    ...(commit && { commit })
  })
  addTunnels(turn, lease, added)
}

/** Takes over as lead if necessary, and records the losses reported by the requester or a previous lead. */
function lead(turn: Turn, row: LeaseRow, { amendment }: Commit): void {
  const { lease, epoch, exited } = row
  if (turn.gang(lease) === undefined) {
    turn.record({ type: 'provider/gangTakenOver', lease, epoch, own: turn.signed(leaseOf(row)), mono: turn.at.monoMs })
    turn.clearTimers(lease, 'exited')
    turn.emit('gang:taken-over', row)
  }
  const gang = turn.gang(lease)
  if (gang === undefined) return
  if (exited !== undefined) recordExit(turn, gang, turn.options.self, exited)
  for (const peer of turn.member(lease).lost.filter((each) => !isLost(gang, each))) {
    const { cause = EndCause.providerLost, detail = '' } = amendment?.lost.find((loss) => loss.peer === peer) ?? {}
    turn.record({ type: 'provider/gangMemberLost', lease, epoch, peer, cause, detail })
  }
  repeatMemberList(turn, lease)
}
