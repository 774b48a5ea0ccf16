/** Fills the reputation ledger of a node that has receipts from before there was one. */
import type { UnitOffer } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { book, type Booking, isComplete, type Ledger, unreadLedger } from '../../../protocol/reputation/ledger.ts'
import { speedOfGpu, speedOfCores } from '../../../protocol/reputation/worth.ts'
import type { ReceiptView } from '../job.ts'
import type { Receipts } from './receipts.ts'

/** The ledger's accounts are copied once for so many receipts. */
const PER_BATCH = 512

export interface PastOptions {
  receipts: Pick<Receipts, 'collect' | 'list'>
  stateOf: () => PeerState
  /** The units of this machine, whose models its receipts do not name. */
  units: readonly UnitOffer[]
  wallMs: () => number
}

/**
 * What passed with each peer by the receipts in the store, or undefined if the ledger has them. This reads all receipts,
 * a slice in each iteration of the event loop.
 */
export async function pastReputation(options: PastOptions): Promise<Ledger['accounts'] | undefined> {
  const { receipts, stateOf } = options
  if (isComplete(stateOf().standing)) return undefined
  await receipts.collect(stateOf())
  let past = unreadLedger()
  let batch: Booking[] = []
  for await (const receipt of receipts.list()) {
    // Receipts that are signed meanwhile are in the ledger before they are in the store.
    if (stateOf().standing.unread?.includes(receipt.id) === true) continue
    batch.push(...bookingOf(receipt, options))
    if (batch.length < PER_BATCH) continue
    past = book(past, batch)
    batch = []
  }
  return book(past, batch).accounts
}

function bookingOf(receipt: ReceiptView, { units, wallMs }: PastOptions): Booking[] {
  const { role, signed, provider, requester, endedAt, unitMs } = receipt
  if (role === 'both' || signed !== 'both' || receipt.payment !== undefined) return []
  const worthMs = Math.round(unitMs * speedOf(receipt, units))
  // Another provider may have written any time.
  const at = Math.min(endedAt, wallMs())
  if (role === 'provider') return [{ peer: requester, tookMs: worthMs, wallMs: at }]
  return [{ peer: provider, gaveMs: worthMs, wallMs: at }]
}

/** Receipts name units and not models. What is not known counts as the reference GPU, or as one core. */
function speedOf({ units: ids, speed }: ReceiptView, own: readonly UnitOffer[]): number {
  if (ids.every((id) => id.startsWith('cpu:'))) return speedOfCores(1)
  const gpu = own.find(({ unit }) => ids.includes(unit))
  // What another machine was said to have is not proven.
  return gpu === undefined ? Math.min(1, speedOfGpu({ model: speed?.gpu ?? '', memoryGb: 0 })) : speedOfGpu(gpu)
}
