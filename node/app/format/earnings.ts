/** Earnings and balances, for the terminal and the dashboard. */
import { formatTotal } from '../../core/text/money.ts'
import type { EarningsMonth } from '../../jobs/bills/earnings.ts'
import type { Statement, Total } from '../../jobs/bills/statement.ts'
import type { ReputationView } from '../../jobs/receipts/reputation-view.ts'
import { count, hours } from './units.ts'

const AMOUNTS = ['earnedMicro', 'spentMicro', 'receivableMicro', 'payableMicro', 'claimedMicro'] as const

export const EARNINGS_HEADERS: string[] = [
  'Month',
  'Provided',
  'Used',
  'Earned',
  'Spent',
  'Owed to you',
  'You owe',
  'Claimed'
]

export const TEST_TOKENS_NOTE = 'test tokens have no value and are not counted'

/** Returns one table row per currency. Only the first row shows the month's hours. */
export function earningsRows({ month, providedMs, usedMs, money }: EarningsMonth): string[][] {
  return (money.length === 0 ? [undefined] : money).map((row, at) => [
    month,
    ...[providedMs, usedMs].map((ms) => (at === 0 ? hours(ms) : '')),
    ...AMOUNTS.map((field) => (row === undefined || row[field] === 0 ? '–' : formatTotal(row[field], row.currency)))
  ])
}

/** `anna owes you 1.20 USD` */
export function balanceText(name: string, totals: readonly Total[]): string {
  const debts = totals
    .filter(({ netMicro }) => netMicro !== 0)
    .map(
      ({ netMicro, currency }) =>
        `${netMicro > 0 ? `${name} owes you` : `you owe ${name}`} ${formatTotal(Math.abs(netMicro), currency)}`
    )
  return debts.join('; ') || `you and ${name} owe each other nothing`
}

/** The file name includes the ID, so that a later statement never overwrites the one that is being paid. */
export function statementFileName({ name, month, id }: Statement): string {
  const words = name.match(/[\p{L}\p{M}\p{N}]+/gu) ?? []
  return `statement-${words.join('-')}-${month}-${id}.json`
}

/** The compute time (`roomMs`) for which this node's reputation gives it priority in providers' queues. */
export function priorityText({ roomMs, providers }: ReputationView): string {
  return `priority allowance: ${providers === 0 ? 'none' : `${hours(roomMs)} at ${count(providers, 'provider')}`}`
}
