/** A job's own cost limit, and the advance that an attempt gets out of it. */
import { billedGraceMs } from '../../fit/paid-grace.ts'
import type { Bid } from '../../messages/messages.ts'
import { takesAdvance } from '../../fit/advance.ts'
import { MAX_UNPAID_MS } from '../../payment/channel.ts'
import { endKey, type Job } from '../job.ts'
import { costOfMs, isPaid, type PaidLease, renewedMicro, reserveMicro } from './accounts.ts'

export type Priced = Pick<Bid, 'units' | 'priceMicroPerGpuHour' | 'payment' | 'versions'>

const HOUR_MS = 3_600_000

/** What is left of the job's limit after all that its leases, of any attempt, have cost or may still cost. */
export function costRoom(job: Job): number {
  const { maxCostMicro } = job.spec
  if (maxCostMicro === undefined) return Infinity
  return Object.values(job.gangs)
    .flatMap((gang) => gang.members.filter(isPaid).map((member) => mostMicro({ job, gang, member })))
    .reduce((room, micro) => room - micro, maxCostMicro)
}

function mostMicro(lease: PaidLease): number {
  const { job, gang, member } = lease
  const ended = job.ends[endKey(gang.attempt, member.peer)]
  if (ended?.pending !== false) return renewedMicro(lease) + reserveMicro([lease])
  const billedMicro = ended.signature?.body.receipt.body.amountMicro ?? renewedMicro(lease)
  return member.channel === undefined ? billedMicro : Math.max(billedMicro, renewedMicro(lease))
}

/** The advance for a new attempt with these members. One unpaid lease ends an attempt, so all must take it. */
export function advanceFor(job: Job, members: readonly Priced[]): { advanceMs?: number } {
  const { maxCostMicro, needs, times } = job.spec
  const paid = members.filter(isPaid)
  if (maxCostMicro === undefined || paid.length === 0 || !paid.every(takesAdvance)) return {}
  // A lost provider may still bill its whole advance, so a restartable job keeps half for the next one.
  const share = needs.minNodes > 0 ? 0.5 : 1
  const roundingMicro = paid.length
  const affordedMs = Math.floor(((costRoom(job) * share - roundingMicro) / costOfMs(paid, HOUR_MS)) * HOUR_MS)
  const endingMs = MAX_UNPAID_MS + billedGraceMs(times?.graceMs)
  return affordedMs > endingMs ? { advanceMs: Math.min(affordedMs, needs.termMs + endingMs) } : {}
}
