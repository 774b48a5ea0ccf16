/** Totals a node's earnings, spending and usage hours by month. */
import type * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { costMicro, type Money, TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import type { Parties, Party } from '../people/parties.ts'
import type { EarningsSchema } from './schema.ts'
import {
  type Charge,
  isForStatement,
  statementSectionOf,
  monthOfReceipt,
  type OwnReceipt,
  otherSide,
  totalsOf
} from './statement.ts'

export type Earnings = z.infer<typeof EarningsSchema>
export type EarningsMonth = Earnings['months'][number]

export interface EarningsSources {
  self: PeerId
  /** The spending that counts against the monthly limit. Receipts would miss the leases of providers that vanished. */
  spending: () => Array<Money & { month: string }>
  /** The amounts claimed from payment channels. */
  claims: () => Array<{ month: string; currency: string; claimedMicro: number }>
}

const ZERO_AMOUNTS = { earnedMicro: 0, spentMicro: 0, receivableMicro: 0, payableMicro: 0, claimedMicro: 0 }

export async function earningsOf(
  receipts: AsyncIterable<OwnReceipt>,
  { self, spending, claims }: EarningsSources,
  parties: Parties
): Promise<Earnings> {
  const months = new Months()
  const charges: Array<Charge & { month: string; party: Party }> = []
  for await (const receipt of receipts) {
    const { role, provider, payment, amountMicro } = receipt
    const peer = otherSide(receipt, self)
    if (peer === undefined || peer === self) continue
    const isProvider = role === 'provider'
    // A receipt that this node has not signed is only the provider's claim.
    if (!isProvider && receipt.signed !== 'both') continue
    const month = monthOfReceipt(receipt)
    months.get(month)[isProvider ? 'providedMs' : 'usedMs'] += receipt.unitMs
    if (payment === undefined) continue
    const { currency } = payment
    if (isProvider) months.add(month, currency, 'earnedMicro', earnedMicro(receipt))
    if (!isForStatement(receipt) || statementSectionOf(receipt) !== 'receipts') continue
    months.add(month, currency, isProvider ? 'receivableMicro' : 'payableMicro', amountMicro)
    charges.push({ month, party: parties.of(peer), provider, currency, amountMicro })
  }
  for (const { month, currency, micro } of spending()) months.add(month, currency, 'spentMicro', micro)
  for (const { month, currency, claimedMicro } of claims()) months.add(month, currency, 'claimedMicro', claimedMicro)
  const unpaid = [...Map.groupBy(charges, ({ month }) => month)].flatMap(([month, monthCharges]) =>
    [...Map.groupBy(monthCharges, ({ party }) => party.name)].map(([name, partyCharges]) => ({
      month,
      name,
      peers: partyCharges[0]?.party.peers ?? [],
      totals: totalsOf(partyCharges, (provider) => provider === self)
    }))
  )
  return { months: months.sorted(), unpaid, hasTestTokens: months.hasTestTokens }
}

/**
 * The amount earned with a receipt. If the requester did not countersign it, a lease that was paid through a payment
 * channel still earns for the renewed time, which vouchers cover. A lease that is billed by statement earns nothing.
 */
function earnedMicro(receipt: OwnReceipt): number {
  if (receipt.signed === 'both' || receipt.paidWith !== undefined) return receipt.amountMicro
  return isForStatement(receipt) ? 0 : costMicro(receipt.priceMicroPerGpuHour, receipt.signedUnitMs)
}

class Months {
  hasTestTokens = false
  readonly #rows = new Map<string, EarningsMonth>()

  get(month: string): EarningsMonth {
    const row = this.#rows.get(month) ?? { month, providedMs: 0, usedMs: 0, money: [] }
    this.#rows.set(month, row)
    return row
  }

  add(month: string, currency: string, field: keyof typeof ZERO_AMOUNTS, micro: number): void {
    this.hasTestTokens ||= currency === TEST_CURRENCY
    if (currency === TEST_CURRENCY || micro === 0) return
    const { money } = this.get(month)
    const row = money.find((each) => each.currency === currency)
    if (row === undefined) money.push({ currency, ...ZERO_AMOUNTS, [field]: micro })
    else row[field] += micro
  }

  sorted(): EarningsMonth[] {
    return [...this.#rows.values()].sort((a, b) => a.month.localeCompare(b.month))
  }
}
