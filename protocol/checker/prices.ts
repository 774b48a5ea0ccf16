/** I20: a job with a price ceiling pays no more than the first ceiling that its user was shown. */
import type { PriceRange } from '../payment/prices.ts'
import { asPaymentLine } from './payments.ts'
import type { Report, Rule } from './rule.ts'

export function createCeilingRule(report: Report): Rule {
  const ceilings = new Map<string, { micro: number; at: number }>()
  return {
    see({ line, at }) {
      const { job = '' } = line
      if (line['isPriceCeiling'] === true && !ceilings.has(job)) {
        const moneyRange = (line['prices'] as PriceRange[]).find(({ currency }) => currency !== undefined)
        ceilings.set(job, { micro: moneyRange?.highestMicro ?? 0, at })
      }
      const signed = asPaymentLine(line)
      if (signed.event !== 'sim:usage-signed') return
      const { lease, priceMicroPerGpuHour: price } = signed
      const ceiling = ceilings.get(lease.split('/')[0] ?? '')
      if (ceiling !== undefined && price > ceiling.micro)
        report('I20', `${lease} is paid at ${price}, above the ceiling of ${ceiling.micro}`, ceiling.at, at)
    }
  }
}
