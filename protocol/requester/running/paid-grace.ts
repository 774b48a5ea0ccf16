/** Pays for the grace period of a stopping lease, the time that the program gets to save its state and exit. */
import { costMicro } from '../../payment/money.ts'
import { endKey } from '../job.ts'
import { accountOf, hasPaidGrace, type PaidLease, reservedUnitMs } from '../payment/accounts.ts'
import { pay } from '../payment/vouchers.ts'
import type { Transition } from '../transition.ts'
import { memberTimeMs, sinceCommitMs, steadyWallMs } from './receipts.ts'

/**
 * Signs a renewal for a grace period. This works in any state of the job, since a member that is leaving already counts
 * as lost. The money was reserved for the lease in advance, so it is available even if a spending limit has stopped the
 * job.
 */
export function renewGrace(transition: Transition, lease: PaidLease, askedUnitMs: number): void {
  const { job, gang, member } = lease
  const { peer, epoch } = member
  if (!hasPaidGrace(lease) || gang.startedAt === undefined || endKey(gang.attempt, peer) in job.ends) return
  const passedMs = memberTimeMs(member, sinceCommitMs(gang, steadyWallMs(transition, job, gang)))
  if (askedUnitMs > member.units.length * passedMs) return
  const signedUnitMs = gang.unitMs[peer] ?? 0
  const unitMs = Math.max(signedUnitMs, Math.min(askedUnitMs, signedUnitMs + reservedUnitMs(lease)))
  const isRepeat = unitMs === signedUnitMs && gang.unitMsBeforeGrace?.[peer] !== undefined
  const renewal = { job: job.job, attempt: gang.attempt, number: gang.renewNumber + (isRepeat ? 0 : 1) }
  if (!isRepeat) {
    if (pay(transition, lease, costMicro(member.priceMicroPerGpuHour, unitMs)) === undefined) return
    transition.record({
      type: 'requester/renewed',
      ...renewal,
      elapsedMs: gang.elapsedMs,
      unitMs: { [peer]: unitMs },
      unitMsBeforeGrace: { [peer]: signedUnitMs, ...gang.unitMsBeforeGrace }
    })
  }
  const { voucher } = accountOf(transition.state, member.channel) ?? {}
  transition.send(peer, { type: 'leaseRenew', ...renewal, epoch, unitMs, ...(voucher && { voucher }) })
}
