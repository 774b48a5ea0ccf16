/**
 * Checks what requesters pay. A lease is either billed in a monthly statement, or paid through a payment channel with
 * vouchers (signed running totals).
 */
import { monthOf } from '../payment/money.ts'
import { amountMicro, asPaymentLine, type SignedUsage, sum } from './payments.ts'
import { type Report, type Rule, getOrCreate } from './rule.ts'

/** An amount split by month, since each part counts against that month's limit. */
type AmountByMonth = Map<string, number>

/** I17: nobody pays more than the usage that it signed for, its monthly limit, or its ceiling for the provider. */
export function createSpendingRule(report: Report): Rule {
  const usages = new Map<string, SignedUsage>()
  /** For each requester, what it owes per channel, and per lease that is billed in a statement. */
  const debts = new Map<string, Map<string, AmountByMonth>>()
  const vouchers = new Map<string, number>()
  const claims = new Map<string, { micro: number; at: number }>()
  const checkAtMost = (what: string, micro: number, bound: string, boundMicro: number, at: number): void => {
    if (micro > boundMicro) report('I17', `${what} is ${micro}, above ${bound} of ${boundMicro}`, at)
  }
  const debtsOf = (node: string): Map<string, AmountByMonth> =>
    getOrCreate(debts, node, () => new Map<string, AmountByMonth>())
  const checkLimit = (line: { node: string; limitMicro: number }, month: string, at: number): void => {
    const spent = sum([...debtsOf(line.node).values()].map((byMonth) => byMonth.get(month) ?? 0))
    checkAtMost(`the spending of ${line.node} in ${month}`, spent, 'its limit', line.limitMicro, at)
  }
  return {
    see({ line: rawLine, at }) {
      const line = asPaymentLine(rawLine)
      if (line.event === 'sim:claimed') claims.set(line.channel, { micro: line.claimedMicro, at })
      if (line.event === 'sim:usage-signed' && line.node !== line.requester)
        return report('I17', `the delegate ${line.node} signed for ${line.lease}`, at)
      if (line.event === 'sim:usage-signed' && supersedes(line, usages.get(line.lease))) {
        usages.set(line.lease, line)
        if (line.channel !== undefined) return
        // A statement bills a whole lease in the month in which it ends, which is no earlier than the month of any
        // renewal.
        const month = monthOf(line.endedAt ?? line.t)
        debtsOf(line.node).set(line.lease, new Map([[month, amountMicro(line, line.unitMs)]]))
        checkLimit(line, month, at)
      }
      if (line.event !== 'sim:voucher-signed' || line.totalMicro <= (vouchers.get(line.channel) ?? 0)) return
      const { channel, totalMicro } = line
      vouchers.set(channel, totalMicro)
      const used = [...usages.values()].filter((usage) => usage.channel === channel)
      const usedMicro = sum(used.map((usage) => amountMicro(usage, usage.unitMs)))
      checkAtMost(`a voucher of ${channel}`, totalMicro, 'the signed usage', usedMicro, at)
      checkAtMost(`a voucher of ${channel}`, totalMicro, 'the ceiling', line.ceilingMicro, at)
      const nodeDebts = debtsOf(line.node)
      nodeDebts.set(channel, withTotal(nodeDebts.get(channel), totalMicro, monthOf(line.t)))
      checkLimit(line, monthOf(line.t), at)
    },
    end() {
      for (const [channel, { micro, at }] of claims)
        checkAtMost(`the claim on ${channel}`, micro, 'the highest voucher', vouchers.get(channel) ?? 0, at)
    }
  }
}

function supersedes(usage: SignedUsage, earlier: SignedUsage | undefined): boolean {
  return earlier === undefined || (!earlier.isReceipt && (usage.isReceipt || usage.unitMs > earlier.unitMs))
}

/** A voucher's increase counts in the month in which it is signed. */
function withTotal(previous: AmountByMonth | undefined, totalMicro: number, month: string): AmountByMonth {
  const byMonth: AmountByMonth = new Map(previous)
  return byMonth.set(month, (byMonth.get(month) ?? 0) + totalMicro - sum(byMonth.values()))
}
