/**
 * A member's duties as a delegate: it signs renewals for other members while the requester is offline, and responds to
 * status requests.
 */
import { type MessageOf, RefusalCode } from '../../messages/messages.ts'
import { leaseOf } from '../lease/commit.ts'
import { USAGE_TOLERANCE_MS } from '../../limits.ts'
import type { LeaseRow } from '../state.ts'
import { isLive, isRunning } from '../lease-phases.ts'
import type { Transition } from '../transition.ts'
import { refusal } from '../../messages/make.ts'
import { sendLatest } from './gang.ts'
import { isKnownLost } from './losses.ts'
import { epochOf } from '../lease/mesh.ts'
import { elapsedUnitMs } from '../units.ts'

/** Signs a renewal for another member, for at most the time since Started by this member's own clock. */
export function onRenewAsk(
  transition: Transition,
  row: LeaseRow | undefined,
  { from, body }: MessageOf<'renewAsk'>
): void {
  const { self } = transition.options
  if (row?.requester === self || from === self) return
  const attemptRef = { job: body.job, attempt: body.attempt }
  if (row === undefined || !isRunning(row.phase)) {
    return transition.send(from, refusal('renewAsk', attemptRef, { code: RefusalCode.unknown, field: 'job' }))
  }
  const member = row.commit?.members.find(({ peer }) => peer === from)
  const isNotMember = member === undefined || isKnownLost(transition, row, from)
  const isPaid = member?.grant.body.payment !== undefined
  if (isNotMember || isPaid || !row.commit?.delegates.includes(self) || epochOf(row.commit, from) !== body.epoch) {
    return transition.send(from, refusal('renewAsk', attemptRef, { code: RefusalCode.notMember, field: 'delegates' }))
  }
  const units = member.grant.body.units.length
  const elapsedMs = elapsedUnitMs(transition, row) / row.grant.units.length
  const unitMs = Math.min(body.unitMs, Math.round(elapsedMs * units) + USAGE_TOLERANCE_MS * units)
  const { signed } = transition.member(row.lease)
  const number = (signed[from] ?? 0) + 1
  transition.updateMember(row.lease, { signed: { ...signed, [from]: number } })
  transition.send(from, { type: 'leaseRenew', ...attemptRef, epoch: body.epoch, number, unitMs })
  transition.emit('lease:signed', row, { peer: from, unitMs })
}

/** Replies with the most advanced state known here: Result, Finish, Started, LeaseEnd or Lease. */
export function onStatusAsk(
  transition: Transition,
  row: LeaseRow | undefined,
  { from, body }: MessageOf<'statusAsk'>
): void {
  const { table } = transition.state
  const lease = `${body.job}/${body.attempt}`
  const gang = transition.gang(lease)
  const copy = table.copies[lease]
  const requester = gang?.requester ?? copy?.requester ?? row?.requester
  if (requester !== from)
    return transition.send(from, refusal('commit', body, { code: RefusalCode.unknown, field: 'job' }))
  const result = gang?.result ?? copy?.result
  if (result !== undefined) return transition.send(from, result)
  if (gang !== undefined && (gang.outcome ?? gang.started) !== undefined) return sendLatest(transition, gang, from)
  if (row === undefined) return
  if (row.end !== undefined) return transition.send(from, row.end)
  if (row.commit !== undefined && isLive(row.phase)) return transition.send(from, leaseOf(row))
  transition.send(from, row.refusal ?? row.grant)
}
