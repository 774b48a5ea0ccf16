/** A job's own cost limit (`--max-cost`), and the advance payment that an attempt gets from it. */
import { billedGraceMs } from '../../fit/paid-grace.ts'
import type { Bid } from '../../messages/messages.ts'
import { takesAdvance } from '../../fit/advance.ts'
import { MAX_UNPAID_MS } from '../../payment/channel.ts'
import { endKey, type Job, formerEndKey, type GangMember, type EndedLease } from '../job.ts'
import { costOfMs, isPaid, type PaidLease, renewedMicro, reserveMicro } from './accounts.ts'
import { costMicro } from '../../payment/money.ts'

export type Priced = Pick<Bid, 'units' | 'priceMicroPerGpuHour' | 'payment' | 'versions'>

const HOUR_MS = 3_600_000

/** The rest of the job's cost limit, after the past and possible future cost of its leases in all attempts. */
export function remainingCostMicro(job: Job): number {
  const { maxCostMicro } = job.spec
  if (maxCostMicro === undefined) return Infinity
  return Object.values(job.gangs)
    .flatMap((gang) => [
      ...gang.members.filter(isPaid).map((member) => maxLeaseCostMicro({ job, gang, member })),
      ...(gang.former ?? [])
        .filter(({ member }) => isPaid(member))
        .map(({ member, unitMs }) => settledMicro(member, unitMs, job.ends[formerEndKey(gang.attempt, member)]))
    ])
    .reduce((remaining, micro) => remaining - micro, maxCostMicro)
}

function maxLeaseCostMicro(lease: PaidLease): number {
  const { job, gang, member } = lease
  const ended = job.ends[endKey(gang.attempt, member.peer)]
  if (ended?.pending !== false) return renewedMicro(lease) + reserveMicro([lease])
  return settledMicro(member, gang.unitMs[member.peer] ?? 0, ended)
}

function settledMicro(member: GangMember, signedUnitMs: number, ended: EndedLease | undefined): number {
  const signedMicro = costMicro(member.priceMicroPerGpuHour, signedUnitMs)
  const billedMicro = ended?.signature?.body.receipt.body.amountMicro ?? signedMicro
  return member.channel === undefined ? billedMicro : Math.max(billedMicro, signedMicro)
}

/**
 * The advance payment for a new attempt with these members. One unpaid lease ends an attempt, so all paid members must
 * accept an advance.
 */
export function advanceFor(job: Job, members: readonly Priced[]): { advanceMs?: number } {
  const { maxCostMicro, needs, times } = job.spec
  const paid = members.filter(isPaid)
  if (maxCostMicro === undefined || paid.length === 0 || !paid.every(takesAdvance)) return {}
  // An advance would reserve the money with which a range grows, and an added worker could not use it.
  if (needs.maxNodes !== undefined) return {}
  // A lost provider may still bill its whole advance, so a restartable job keeps half for the next one.
  const share = needs.minNodes > 0 ? 0.5 : 1
  const roundingMicro = paid.length
  const affordedMs = Math.floor(((remainingCostMicro(job) * share - roundingMicro) / costOfMs(paid, HOUR_MS)) * HOUR_MS)
  const endingMs = MAX_UNPAID_MS + billedGraceMs(times?.graceMs)
  return affordedMs > endingMs ? { advanceMs: Math.min(affordedMs, needs.termMs + endingMs) } : {}
}
