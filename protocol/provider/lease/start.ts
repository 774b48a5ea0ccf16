/**
 * Takes a member from a connected mesh to Started: starts Ray, sends Ready to the lead (`commit.driver`), waits for the
 * others, and sends Withdraw on a timeout. The head is the member that runs Ray's head node.
 */
import { WITHDRAW_MS } from '../../limits.ts'
import type { MessageOf, Signed } from '../../messages/messages.ts'
import { EndCause, type Lease } from '../../messages/messages.ts'
import { leaseOf } from './commit.ts'
import { endLease } from './ending.ts'
import { unitIds } from '../units.ts'
import { startRenewalTimers } from './renewal.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { isLive, isRunning, LeasePhase } from '../lease-phases.ts'
import { timerKey, type Transition } from '../transition.ts'
import { isMeshed, isOpen } from './mesh.ts'
import { rankField, startRank } from './ranks.ts'
import { isReplacement } from '../../messages/roster.ts'
import { isFunded } from './deposit.ts'
import { startTermTimer } from './term.ts'

/**
 * Starts Ray: on the head once it has joined the mesh, and on a worker once its tunnel to the head is open and it has
 * the token. Workers need not wait for a packet, because Ray waits for the head itself and runs its imports meanwhile.
 */
export function settleWork(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  const { joinedMono, work, token, tunnels } = transition.member(lease)
  if (row?.phase !== LeasePhase.leased || !row.commit || joinedMono === undefined || work !== 'none' || !token) return
  const { head } = row.commit
  const isHead = head === transition.options.self
  const headTunnel = tunnels[head]
  if (!isHead && (headTunnel === undefined || !isOpen(headTunnel.phase))) return
  transition.effects.push({ type: 'startWork', lease, epoch: row.epoch, role: isHead ? 'head' : 'worker', token })
  transition.updateMember(lease, { work: 'starting', workMono: transition.at.monoMs })
  transition.emit('work:started', row, { units: unitIds(row), role: isHead ? 'head' : 'worker' })
}

/** Ray is now running on this member. */
export function onWorkReady(transition: Transition, row: LeaseRow): void {
  const { work, workMono } = transition.member(row.lease)
  if (work !== 'starting' || !isLive(row.phase)) return
  transition.updateMember(row.lease, { work: 'ready' })
  transition.span(row, row.commit?.head === transition.options.self ? 'head' : 'workers', workMono)
}

/** Once Ray runs and a packet has come from every other member: sends Ready to the lead, repeated until Started or the end. */
export function settleReady(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  const state = transition.member(lease)
  if (row?.phase !== LeasePhase.leased || !row.commit || state.readySent || state.work !== 'ready' || !isMeshed(state))
    return
  if (!isFunded(transition, row)) return
  transition.updateMember(lease, { readySent: true })
  if (row.commit.driver === transition.options.self) return recordOwnReady(transition, row)
  sendReady(transition, row)
}

function recordOwnReady(transition: Transition, row: LeaseRow): void {
  const { lease, epoch } = row
  transition.record({
    type: 'provider/gangReady',
    lease,
    epoch,
    peer: transition.options.self,
    ready: transition.signed(leaseOf(row))
  })
}

/** Sends Ready and schedules its retransmission. */
export function sendReady(transition: Transition, row: LeaseRow): void {
  if (row.phase !== LeasePhase.leased || row.commit === undefined) return
  const { lease, job, attempt, epoch } = row
  transition.send(row.commit.driver, { type: 'ready', job, attempt, epoch, lease: transition.signed(leaseOf(row)) })
  transition.scheduleRepeat(timerKey('ready', lease))
}

/** Handles the lead's Started, which must contain every member's lease under the same Commit. Billing begins here. */
export function onStarted(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'started'>): void {
  const { commit } = row
  if (commit === undefined || from !== commit.driver || from === transition.options.self) return
  if (isRunning(row.phase)) return confirmStarted(transition, row)
  // A lead can get this member's Lease from the requester, and start without its Ready. So check the deposit here too.
  if (!isLive(row.phase) || !isFunded(transition, row)) return
  // The others started under an earlier Commit, and did not wait for a replacement.
  const isJoining = isReplacement(commit, transition.options.self)
  if (isJoining && !transition.member(row.lease).readySent) return
  const missing = isJoining
    ? undefined
    : commit.members.find(({ peer }) => !body.leases.some((lease) => isLeaseOf(row, peer, lease)))
  if (missing !== undefined)
    return transition.emitDropped('started', 'lacks a lease', { peer: missing.peer, job: row.job })
  const { lease, epoch } = row
  transition.record({
    type: 'provider/leaseStarted',
    lease,
    epoch,
    mono: transition.at.monoMs,
    wall: transition.at.wallMs
  })
  transition.clearTimers(lease, 'ready', 'withdraw')
  if (commit.perNode) {
    startRank(transition, row, commit)
    transition.emit('program:started', row, { members: commit.members.length, ...rankField(transition, commit) })
  } else if (isJoining) transition.effects.push({ type: 'joinCluster', lease, epoch })
  startRunningTimers(transition, row)
  const running = transition.row(lease)
  if (running !== undefined) confirmStarted(transition, running)
}

/** Sends a heartbeat that tells the lead that its Started has arrived. */
function confirmStarted(transition: Transition, row: LeaseRow): void {
  if (row.commit === undefined) return
  const count = Math.max(1, transition.member(row.lease).beats)
  transition.send(row.commit.driver, { type: 'heartbeat', job: row.job, attempt: row.attempt, epoch: row.epoch, count })
}

/** After Started: starts the timers for the term, the lapse and a late renewal. */
export function startRunningTimers(transition: Transition, row: LeaseRow): void {
  startTermTimer(transition, row.lease)
  startRenewalTimers(transition, row)
}

/** Whether this is the peer's own lease in the same attempt, with the epoch of its grant and the same Commit. */
export function isLeaseOf(local: LeaseRow | Gang, peer: string, { from, body }: Signed<Lease>): boolean {
  const member = local.commit?.members.find((each) => each.peer === peer)
  if (member === undefined || from !== peer || body.commit !== local.digest) return false
  return body.job === local.job && body.attempt === local.attempt && body.epoch === member.grant.body.epoch
}

/** Started did not arrive within `phaseTimeoutMs`. Asks the lead to cancel this member's Ready. */
export function withdraw(transition: Transition, row: LeaseRow): void {
  if (row.phase !== LeasePhase.leased || row.commit === undefined) return
  const { lease, epoch } = row
  transition.record({ type: 'provider/leaseWithdrawing', lease, epoch, mono: transition.at.monoMs })
  transition.clearTimers(lease, 'ready')
  transition.setTimer(timerKey('phase', lease), WITHDRAW_MS)
  sendWithdraw(transition, lease)
}

/** Sends Withdraw and schedules its retransmission. */
export function sendWithdraw(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  if (row?.phase !== LeasePhase.withdrawing || row.commit === undefined) return
  const { job, attempt, epoch } = row
  transition.send(row.commit.driver, { type: 'withdraw', job, attempt, epoch })
  transition.scheduleRepeat(timerKey('withdraw', lease))
}

/** The lead has accepted the Withdraw: nothing was started, and nothing is billed. */
export function onWithdrawn(transition: Transition, row: LeaseRow, from: string): void {
  if (row.phase !== LeasePhase.withdrawing || from !== row.commit?.driver) return
  endLease(transition, row, EndCause.withdrawn, 'not started within the phase timeout')
}
