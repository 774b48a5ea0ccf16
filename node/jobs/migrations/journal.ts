/**
 * Replaces the protocol's journal and snapshots by one snapshot of today's shape. The entries are hash-chained, so they
 * cannot be converted in place.
 */
import { initialPeer, type PeerRecord, type PeerState, withoutVolatile } from '../../../protocol/peer.ts'
import { Receipts } from '../receipts/receipts.ts'
import type { Migration } from './migration.ts'
import { currentState, replayOld } from './protocol.ts'
import { bookedReceipts, bookPastReceipts, hasLedger } from './reputation.ts'

export async function convertJournal(migration: Migration): Promise<void> {
  const { store } = migration
  /** The receipts that the journal has booked, if its snapshot lacks the earlier ones. */
  let booked: Set<string> | undefined
  const applyAll = (state: PeerState, records: readonly unknown[]): PeerState => {
    if (!hasLedger(state)) booked ??= new Set()
    if (booked !== undefined) for (const id of bookedReceipts(records as PeerRecord[])) booked.add(id)
    return replayOld(state, records)
  }
  const recovered = await store.recover({
    initial: initialPeer,
    apply: (previous, record) => applyAll(previous, [record]),
    applyAll
  })
  if (store.journal.seq === 0) return
  let state = currentState(recovered.state)
  if (booked !== undefined) {
    const receipts = new Receipts({ ...migration, section: store.receipts, times: store.receiptTimes })
    await receipts.collect(state)
    state = { ...state, standing: await bookPastReceipts(state.standing, receipts.list(), booked, migration) }
  }
  await store.replaceHistory(withoutVolatile(state))
}
