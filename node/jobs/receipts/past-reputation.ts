/**
 * Backfills the reputation ledger (`standing` in the protocol's state) from receipts that predate it. A booking is one
 * ledger entry. Its `tookMs` and `gaveMs` are the compute that the peer used and provided.
 */
import type { UnitOffer } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { book, type Booking, isComplete, type Ledger, unreadLedger } from '../../../protocol/reputation/ledger.ts'
import { speedOfGpu, speedOfCores } from '../../../protocol/reputation/worth.ts'
import type { ReceiptView } from '../job.ts'
import type { Receipts } from './receipts.ts'

/** Receipts are booked in batches, because each booking call copies the ledger's accounts. */
const BATCH_SIZE = 512

export interface PastReputationOptions {
  receipts: Pick<Receipts, 'collect' | 'list'>
  stateOf: () => PeerState
  /** This machine's units, to look up the GPU models that receipts omit. */
  units: readonly UnitOffer[]
  wallMs: () => number
}

/**
 * Computes each peer's account from the stored receipts. Returns undefined if the ledger already includes them. This
 * reads all receipts, one slice per event loop iteration.
 */
export async function pastReputation(options: PastReputationOptions): Promise<Ledger['accounts'] | undefined> {
  const { receipts, stateOf } = options
  if (isComplete(stateOf().standing)) return undefined
  await receipts.collect(stateOf())
  let pastLedger = unreadLedger()
  let batch: Booking[] = []
  for await (const receipt of receipts.list()) {
    // Skip receipts that were signed while this backfill runs. The ledger already has them, and lists them in `unread`.
    if (stateOf().standing.unread?.includes(receipt.id) === true) continue
    batch.push(...bookingOf(receipt, options))
    if (batch.length < BATCH_SIZE) continue
    pastLedger = book(pastLedger, batch)
    batch = []
  }
  return book(pastLedger, batch).accounts
}

function bookingOf(receipt: ReceiptView, { units, wallMs }: PastReputationOptions): Booking[] {
  const { role, signed, provider, requester, endedAt, unitMs } = receipt
  if (role === 'both' || signed !== 'both' || receipt.payment !== undefined) return []
  const worthMs = Math.round(unitMs * speedOf(receipt, units))
  // Cap the time, since another provider can write any timestamp.
  const at = Math.min(endedAt, wallMs())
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
