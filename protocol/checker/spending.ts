/** Checks what requesters pay. */
import { amountMicro, asPaymentLine, type SignedUsage, sum } from './payments.ts'
import { type Report, type Rule, valueAt } from './rule.ts'

interface Debt {
  channel: string | undefined
  isFinal: boolean
  /** By the month in which each part was signed. */
  months: Map<string, number>
}

const newPayer = () => ({ debts: new Map<string, Debt>(), vouchersByMonth: new Map<string, number>() })
const newChannel = () => ({ signedMicro: 0, claimedMicro: 0, claimedAt: 0 })

/** I17: nobody pays more than the usage that it signed for, its monthly limit, or its ceiling for the provider. */
export function createSpendingRule(report: Report): Rule {
  const payers = new Map<string, ReturnType<typeof newPayer>>()
  const channels = new Map<string, ReturnType<typeof newChannel>>()
  const atMost = (what: string, micro: number, bound: string, boundMicro: number, at: number): void => {
    if (micro > boundMicro) report('I17', `${what} is ${micro}, above ${bound} of ${boundMicro}`, at)
  }
  return {
    see({ line: logged, at }) {
      const line = asPaymentLine(logged)
      if (line.event === 'sim:claimed')
        Object.assign(valueAt(channels, line.channel, newChannel), { claimedMicro: line.claimedMicro, claimedAt: at })
      if (line.event !== 'sim:usage-signed' && line.event !== 'sim:voucher-signed') return
      const { debts, vouchersByMonth } = valueAt(payers, line.node, newPayer)
      const month = new Date(line.t).toISOString().slice(0, 7)
      if (line.event === 'sim:usage-signed') {
        if (line.node !== line.requester) return report('I17', `the delegate ${line.node} signed for ${line.lease}`, at)
        if (book(debts, line, month) <= 0) return
        const spent = sum([...debts.values()].map(({ months }) => months.get(month) ?? 0))
        return atMost(`the spending of ${line.node} in ${month}`, spent, 'its limit', line.limitMicro, at)
      }
      const channel = valueAt(channels, line.channel, newChannel)
      if (line.totalMicro <= channel.signedMicro) return
      const inMonth = (vouchersByMonth.get(month) ?? 0) + line.totalMicro - channel.signedMicro
      vouchersByMonth.set(month, inMonth)
      channel.signedMicro = line.totalMicro
      const owed = [...debts.values()].flatMap((debt) =>
        debt.channel === line.channel ? [...debt.months.values()] : []
      )
      atMost(`a voucher of ${line.channel}`, line.totalMicro, 'the signed usage', sum(owed), at)
      atMost(`a voucher of ${line.channel}`, line.totalMicro, 'the ceiling', line.ceilingMicro, at)
      atMost(`the worth of the vouchers of ${line.node} in ${month}`, inMonth, 'its limit', line.limitMicro, at)
    },
    end() {
      for (const [key, { claimedMicro, signedMicro, claimedAt }] of channels)
        atMost(`the claim on ${key}`, claimedMicro, 'the highest voucher', signedMicro, claimedAt)
    }
  }
}

/** Returns by how much the debt has grown. A receipt for less than the renewals takes back the latest parts. */
function book(debts: Map<string, Debt>, usage: SignedUsage, month: string): number {
  const debt = valueAt(debts, usage.lease, (): Debt => ({ channel: usage.channel, isFinal: false, months: new Map() }))
  if (debt.isFinal) return 0
  debt.isFinal = usage.isReceipt
  let left = amountMicro(usage, usage.unitMs)
  for (const [earlier, micro] of debt.months) {
    const kept = Math.min(micro, left)
    if (usage.isReceipt) debt.months.set(earlier, kept)
    left -= kept
  }
  debt.months.set(month, (debt.months.get(month) ?? 0) + left)
  return left
}
