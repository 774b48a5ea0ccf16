/** The compute that this node provided to others (`gave`) and used from others (`took`), in total and by day. */
import type * as z from 'zod'
import type { ReceiptView } from '../job.ts'
import type { ExchangedSchema, GivenTakenSchema } from './schema.ts'

/** Usage in one direction. A GPU and a CPU-only machine count the same. */
export type UsageTotals = z.infer<typeof ExchangedSchema>

export type GivenTaken = z.infer<typeof GivenTakenSchema>

/** Receipts of this node's own jobs on its own machine count for neither side. */
export async function givenTaken(receipts: AsyncIterable<ReceiptView>): Promise<GivenTaken> {
  const sums = { gave: { leases: 0, unitMs: 0, amountMicro: 0 }, took: { leases: 0, unitMs: 0, amountMicro: 0 } }
  const days = new Map<number, GivenTaken['days'][number]>()
  for await (const { role, unitMs, amountMicro, endedAt, payment } of receipts) {
    if (role === 'both') continue
    const sum = role === 'provider' ? sums.gave : sums.took
    sum.leases += 1
    sum.unitMs += unitMs
    if (payment === undefined) sum.amountMicro += amountMicro
    const at = new Date(endedAt).setHours(0, 0, 0, 0)
    const day = days.get(at) ?? { at, gaveMs: 0, tookMs: 0 }
    days.set(at, day)
    day[role === 'provider' ? 'gaveMs' : 'tookMs'] += unitMs
  }
  return { ...sums, days: [...days.values()].sort((a, b) => a.at - b.at) }
}
