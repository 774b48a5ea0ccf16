/** Checks what requesters pay. */
import { monthOf } from '../payment/money.ts'
import { amountMicro, asPaymentLine, type SignedUsage, sum } from './payments.ts'
import { type Report, type Rule, valueAt } from './rule.ts'

/** An amount, split by the month against whose limit each part counts. */
type Parts = Map<string, number>

/** I17: nobody pays more than the usage that it signed for, its monthly limit, or its ceiling for the provider. */
export function createSpendingRule(report: Report): Rule {
  const usages = new Map<string, SignedUsage>()
  /** For each requester, what can be demanded of it for each channel, and for each lease that is billed in a statement. */
  const debts = new Map<string, Map<string, Parts>>()
  const vouchers = new Map<string, number>()
  const claims = new Map<string, { micro: number; at: number }>()
  const atMost = (what: string, micro: number, bound: string, boundMicro: number, at: number): void => {
    if (micro > boundMicro) report('I17', `${what} is ${micro}, above ${bound} of ${boundMicro}`, at)
  }
  const debtsOf = (node: string): Map<string, Parts> => valueAt(debts, node, () => new Map<string, Parts>())
  const checkLimit = (line: { node: string; limitMicro: number }, month: string, at: number): void => {
    const spent = sum([...debtsOf(line.node).values()].map((parts) => parts.get(month) ?? 0))
    atMost(`the spending of ${line.node} in ${month}`, spent, 'its limit', line.limitMicro, at)
  }
  return {
    see({ line: logged, at }) {
      const line = asPaymentLine(logged)
      if (line.event === 'sim:claimed') claims.set(line.channel, { micro: line.claimedMicro, at })
      if (line.event === 'sim:usage-signed' && line.node !== line.requester)
        return report('I17', `the delegate ${line.node} signed for ${line.lease}`, at)
      if (line.event === 'sim:usage-signed' && supersedes(line, usages.get(line.lease))) {
        usages.set(line.lease, line)
        if (line.channel !== undefined) return
        // A statement bills all of a lease in the month of its end, which is no earlier than a renewal.
        const month = monthOf(line.endedAt ?? line.t)
        debtsOf(line.node).set(line.lease, new Map([[month, amountMicro(line, line.unitMs)]]))
        checkLimit(line, month, at)
      }
      if (line.event !== 'sim:voucher-signed' || line.totalMicro <= (vouchers.get(line.channel) ?? 0)) return
      const { channel, totalMicro } = line
      vouchers.set(channel, totalMicro)
      const used = [...usages.values()].filter((usage) => usage.channel === channel)
      const usedMicro = sum(used.map((usage) => amountMicro(usage, usage.unitMs)))
      atMost(`a voucher of ${channel}`, totalMicro, 'the signed usage', usedMicro, at)
      atMost(`a voucher of ${channel}`, totalMicro, 'the ceiling', line.ceilingMicro, at)
      const own = debtsOf(line.node)
      own.set(channel, withTotal(own.get(channel), totalMicro, monthOf(line.t)))
      checkLimit(line, monthOf(line.t), at)
    },
    end() {
      for (const [channel, { micro, at }] of claims)
        atMost(`the claim on ${channel}`, micro, 'the highest voucher', vouchers.get(channel) ?? 0, at)
    }
  }
}

function supersedes(usage: SignedUsage, earlier: SignedUsage | undefined): boolean {
  return earlier === undefined || (!earlier.isReceipt && (usage.isReceipt || usage.unitMs > earlier.unitMs))
}

/** A voucher's increase counts in the month in which it is signed. */
function withTotal(before: Parts | undefined, totalMicro: number, month: string): Parts {
  const parts: Parts = new Map(before)
  return parts.set(month, (parts.get(month) ?? 0) + totalMicro - sum(parts.values()))
}
