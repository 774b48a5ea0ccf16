/**
 * Checks that providers get paid (invariants I18 and I19). In a payment channel, the requester signs vouchers for a
 * running total, and the provider claims the highest one on the blockchain.
 */
import { amountMicro, asPaymentLine, type PaidLease, sum } from './payments.ts'
import { type Report, type Rule, getOrCreate } from './rule.ts'

const MAX_UNPAID_MS = 60_000
/** Tolerance for timers, which are rounded on a drifting clock. */
const ROUNDING_MS = 2

/** I18: whenever a provider claims, it still has the highest voucher that it received, and gets paid for its receipts. */
export function createVoucherRule(report: Report): Rule {
  const newChannel = () => ({ totalMicro: 0, coveredMicro: 0, at: 0, receipts: new Map<string, number>() })
  const channels = new Map<string, ReturnType<typeof newChannel>>()
  return {
    see({ line: rawLine, at }) {
      const line = asPaymentLine(rawLine)
      if (line.event === 'sim:usage-received' && line.isReceipt && line.channel !== undefined)
        getOrCreate(channels, line.channel, newChannel).receipts.set(line.lease, amountMicro(line, line.unitMs))
      if (line.event !== 'sim:voucher-received' && line.event !== 'sim:claimed') return
      const channelState = getOrCreate(channels, line.channel, newChannel)
      const { node, channel, totalMicro } = line
      if (line.event === 'sim:voucher-received') {
        if (totalMicro <= line.balanceMicro) channelState.coveredMicro = Math.max(channelState.coveredMicro, totalMicro)
        if (totalMicro > channelState.totalMicro) Object.assign(channelState, { totalMicro, at })
        return
      }
      if (totalMicro < channelState.totalMicro)
        report(
          'I18',
          `${node} has ${totalMicro} of a voucher for ${channelState.totalMicro} in ${channel}`,
          channelState.at,
          at
        )
      const due = sum(channelState.receipts.values())
      if (due <= channelState.coveredMicro && line.claimedMicro < due)
        report('I18', `${node} got ${line.claimedMicro} for paid receipts of ${due} in ${channel}`, at)
    }
  }
}

interface Work {
  lease: PaidLease
  /** When the work began, on the provider's monotonic clock. */
  sinceMono: number
  /** Includes the grace period. Undefined while the work runs. */
  untilMono?: number
  signedMs: number
  hasCrashed?: true
}

/**
 * I19: a lease never runs more than 60 s beyond the usage that its requester has signed, or beyond its advance (time
 * that the requester agreed up front to pay for). In a payment channel, a voucher backed by a deposit must also cover
 * all work except the last 60 s of each lease.
 */
export function createUnpaidWorkRule(report: Report): Rule {
  const providers = new Map<string, Map<string, Work>>()
  /** A simulated slow disk delays the timer that ends a lease by the time of one write. */
  const maxWriteDelays = new Map<string, number>()
  const coveredByChannel = new Map<string, number>()
  return {
    see({ line: rawLine, at }) {
      const line = asPaymentLine(rawLine)
      if (line.event === 'sim:write-delayed')
        maxWriteDelays.set(line.node, Math.max(maxWriteDelays.get(line.node) ?? 0, line.forMs))
      if (line.event === 'node:restarted') truncateToSignedUsage(providers.get(line.node)?.values() ?? [])
      if (line.event === 'sim:voucher-received')
        coveredByChannel.set(
          line.channel,
          Math.max(coveredByChannel.get(line.channel) ?? 0, Math.min(line.totalMicro, line.balanceMicro))
        )
      if (line.event === 'sim:work-began')
        getOrCreate(providers, line.node, () => new Map<string, Work>()).set(line.lease, {
          lease: line,
          sinceMono: line.mono,
          signedMs: 0
        })
      // Unpaid work peaks just before a payment, and at the end.
      if (line.event !== 'sim:usage-received' && line.event !== 'sim:work-ended') return
      const works = providers.get(line.node)
      const work = works?.get(line.lease)
      if (works === undefined || work === undefined || work.hasCrashed) return
      if (line.mono >= (work.untilMono ?? Infinity)) return
      if (line.event === 'sim:usage-received' && work.untilMono !== undefined) {
        // The deadline was checked when it was set. This payment counts for the next one.
        work.signedMs = Math.max(work.signedMs, line.unitMs / line.units)
        return
      }
      if (line.event === 'sim:work-ended') work.untilMono = line.mono + line.graceMs
      const unsignedMs = workedMs(work, line.mono) - Math.max(work.signedMs, work.lease.advanceMs ?? 0)
      const allowedMs = MAX_UNPAID_MS + ROUNDING_MS + (maxWriteDelays.get(line.node) ?? 0)
      if (unsignedMs > allowedMs) report('I19', `${line.lease} ran ${unsignedMs} ms unpaid`, at)
      if (line.event === 'sim:usage-received') work.signedMs = Math.max(work.signedMs, line.unitMs / line.units)
      if (line.channel === undefined) return
      const inChannel = [...works.values()].filter(({ lease }) => lease.channel === line.channel)
      const due = sum(inChannel.map((each) => dueMicro(each, line.mono, allowedMs)))
      const paid = coveredByChannel.get(line.channel) ?? 0
      if (due > paid) report('I19', `${line.channel} covers ${paid} of ${due} for work that is older than 60 s`, at)
    }
  }
}

/** The monotonic clock restarts after a crash, so work that was running then counts only up to its signed usage. */
function truncateToSignedUsage(works: Iterable<Work>): void {
  for (const work of works) {
    work.untilMono ??= work.sinceMono + work.signedMs
    work.hasCrashed = true
  }
}

function workedMs({ sinceMono, untilMono }: Work, mono: number): number {
  return (untilMono ?? mono) - sinceMono
}

function dueMicro(work: Work, mono: number, allowedMs: number): number {
  return amountMicro(work.lease, work.lease.units * Math.max(0, workedMs(work, mono) - allowedMs))
}
