/** Completes the index of receipts by time. 0.1.0 had none, and later releases indexed one network at a time. */
import { entrySlices } from '../../core/store/slices.ts'
import type { StoredReceipt } from '../receipts/receipts.ts'
import { ReceiptTimeIndex } from '../receipts/times.ts'
import { networkOf, verifyReceipt } from '../receipts/verify.ts'
import { convertRecord, type Migration, RECORDS_PER_SLICE } from './migration.ts'

/** Up to 0.8.0, this held the journal position up to which the index was complete. */
const COMPLETE_TO_KEY = '!complete'

export async function indexReceipts({ store, self }: Pick<Migration, 'store' | 'self'>): Promise<void> {
  const index = new ReceiptTimeIndex(store.receiptTimes)
  for await (const slice of entrySlices(store.receipts, RECORDS_PER_SLICE, {})) {
    const receipts = slice.flatMap(([, value]) => {
      const bytes = convertRecord(value, (stored: StoredReceipt) => Buffer.from(stored.bytes, 'base64'))
      if (bytes === undefined) return []
      // Signatures are slow to check, so that is left to the first listing.
      return verifyReceipt(bytes, { self, network: networkOf(bytes) ?? '', verify: () => true }).receipt ?? []
    })
    const checked = await index.checked(receipts)
    await index.add(
      receipts.filter((_, at) => checked[at] === undefined),
      { checked: false }
    )
  }
  await store.receiptTimes.del(COMPLETE_TO_KEY)
}
