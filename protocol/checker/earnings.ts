/** Checks that providers get their money. */
import { amountMicro, asPaymentLine, type PaidLease, sum } from './payments.ts'
import { type Report, type Rule, valueAt } from './rule.ts'

const UNPAID_MS = 60_000
/** Timers are rounded to a drifting clock. */
const ROUNDING_MS = 2

/** I18: whenever a provider claims, it still has the highest voucher that it received, and gets paid for its receipts. */
export function createVoucherRule(report: Report): Rule {
  const newChannel = () => ({ totalMicro: 0, coveredMicro: 0, at: 0, receipts: new Map<string, number>() })
  const channels = new Map<string, ReturnType<typeof newChannel>>()
  return {
    see({ line: logged, at }) {
      const line = asPaymentLine(logged)
      if (line.event === 'sim:usage-received' && line.isReceipt && line.channel !== undefined)
        valueAt(channels, line.channel, newChannel).receipts.set(line.lease, amountMicro(line, line.unitMs))
      if (line.event !== 'sim:voucher-received' && line.event !== 'sim:claimed') return
      const known = valueAt(channels, line.channel, newChannel)
      const { node, channel, totalMicro } = line
      if (line.event === 'sim:voucher-received') {
        if (totalMicro <= line.balanceMicro) known.coveredMicro = Math.max(known.coveredMicro, totalMicro)
        if (totalMicro > known.totalMicro) Object.assign(known, { totalMicro, at })
        return
      }
      if (totalMicro < known.totalMicro)
        report('I18', `${node} has ${totalMicro} of a voucher for ${known.totalMicro} in ${channel}`, known.at, at)
      const due = sum(known.receipts.values())
      if (due <= known.coveredMicro && line.claimedMicro < due)
        report('I18', `${node} got ${line.claimedMicro} for paid receipts of ${due} in ${channel}`, at)
    }
  }
}

interface Work {
  lease: PaidLease
  sinceMono: number
  /** Includes the grace period. Undefined while the work runs. */
  untilMono?: number
  signedMs: number
  hasCrashed?: true
}

/**
 * I19: a lease never runs more than 60 s beyond its requester's signature or advance. In a channel, a voucher with a
 * deposit behind it also covers all work but the last 60 s of each lease.
 */
export function createUnpaidWorkRule(report: Report): Rule {
  const providers = new Map<string, Map<string, Work>>()
  /** A simulated slow disk delays the timer that ends a lease by the time of one write. */
  const stalls = new Map<string, number>()
  const covered = new Map<string, number>()
  return {
    see({ line: logged, at }) {
      const line = asPaymentLine(logged)
      if (line.event === 'sim:write-delayed') stalls.set(line.node, Math.max(stalls.get(line.node) ?? 0, line.forMs))
      if (line.event === 'node:restarted') endAtSignature(providers.get(line.node)?.values() ?? [])
      if (line.event === 'sim:voucher-received')
        covered.set(
          line.channel,
          Math.max(covered.get(line.channel) ?? 0, Math.min(line.totalMicro, line.balanceMicro))
        )
      if (line.event === 'sim:work-began')
        valueAt(providers, line.node, () => new Map<string, Work>()).set(line.lease, {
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
      const allowedMs = UNPAID_MS + ROUNDING_MS + (stalls.get(line.node) ?? 0)
      if (unsignedMs > allowedMs) report('I19', `${line.lease} ran ${unsignedMs} ms unpaid`, at)
      if (line.event === 'sim:usage-received') work.signedMs = Math.max(work.signedMs, line.unitMs / line.units)
      if (line.channel === undefined) return
      const inChannel = [...works.values()].filter(({ lease }) => lease.channel === line.channel)
      const due = sum(inChannel.map((each) => dueMicro(each, line.mono, allowedMs)))
      const paid = covered.get(line.channel) ?? 0
      if (due > paid) report('I19', `${line.channel} covers ${paid} of ${due} for work that is older than 60 s`, at)
    }
  }
}

/** The monotonic clock starts again after a crash, so work that was running then counts as far as it was signed. */
function endAtSignature(works: Iterable<Work>): void {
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
