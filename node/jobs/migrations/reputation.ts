/**
 * Books the receipts from before 0.2.0 in the reputation ledger (`standing` in the protocol's state). A booking's
 * `tookMs` and `gaveMs` are the compute that the peer used and provided.
 */
import type { UnitOffer } from '../../../protocol/messages/messages.ts'
import type { PeerRecord } from '../../../protocol/peer.ts'
import { book, type Booking, type Ledger } from '../../../protocol/reputation/ledger.ts'
import { receiptId, receiptOf } from '../../../protocol/reputation/receipts.ts'
import { speedOfGpu, speedOfCores } from '../../../protocol/reputation/worth.ts'
import type { ReceiptView } from '../job.ts'
import type { Migration } from './migration.ts'

/** Receipts are booked in batches, because each booking call copies the ledger's accounts. */
const BATCH_SIZE = 512

type Machine = Pick<Migration, 'units' | 'wallMs'>

/** Whether a snapshot's ledger has all receipts. Releases marked one that was still being filled with `unread`. */
export function hasLedger({ standing }: { standing?: Ledger }): boolean {
  return standing !== undefined && !('unread' in standing)
}

/** The IDs of the countersigned receipts in these records, which applying them books. */
export function bookedReceipts(records: readonly PeerRecord[]): string[] {
  return records.flatMap((record) => {
    if (record.type !== 'provider/leaseAcked' && record.type !== 'requester/leaseEnded') return []
    const { signature } = record.type === 'provider/leaseAcked' ? record : record.ended
    return signature === undefined ? [] : receiptId(receiptOf(signature))
  })
}

/** @param booked the IDs of the receipts that the ledger has */
export async function bookPastReceipts(
  ledger: Ledger,
  receipts: AsyncIterable<ReceiptView> | Iterable<ReceiptView>,
  booked: ReadonlySet<string>,
  machine: Machine
): Promise<Ledger> {
  let next: Ledger = { accounts: ledger.accounts }
  let batch: Booking[] = []
  for await (const receipt of receipts) {
    if (!booked.has(receipt.id)) batch.push(...bookingOf(receipt, machine))
    if (batch.length < BATCH_SIZE) continue
    next = book(next, batch)
    batch = []
  }
  return book(next, batch)
}

function bookingOf(receipt: ReceiptView, { units, wallMs }: Machine): Booking[] {
  const { role, signed, provider, requester, endedAt, unitMs } = receipt
  if (role === 'both' || signed !== 'both' || receipt.payment !== undefined) return []
  const worthMs = Math.round(unitMs * speedOf(receipt, units))
  // Cap the time, since another provider can write any timestamp.
  const at = Math.min(endedAt, wallMs)
  if (role === 'provider') return [{ peer: requester, tookMs: worthMs, wallMs: at }]
  return [{ peer: provider, gaveMs: worthMs, wallMs: at }]
}

/**
 * The speed of a receipt's units, relative to the reference GPU in which reputation is measured. Receipts name units,
 * not models, so an unknown unit counts as the reference GPU, or as one core.
 */
function speedOf({ units: ids, speed }: ReceiptView, ownUnits: readonly UnitOffer[]): number {
  if (ids.every((id) => id.startsWith('cpu:'))) return speedOfCores(1)
  const gpu = ownUnits.find(({ unit }) => ids.includes(unit))
  // Another machine's claimed GPU model is unverified, so it counts as at most the reference GPU.
  return gpu === undefined ? Math.min(1, speedOfGpu({ model: speed?.gpu ?? '', memoryGb: 0 })) : speedOfGpu(gpu)
}
