/** Extracts speed notes, the requesters' signed statements about this provider's speed, from its receipts. */
import { openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { Signed, SpeedNote } from '../../../protocol/messages/messages.ts'
import type { Receipts } from './receipts.ts'

/** The number of recent receipts to read. A bid includes only a few notes, and the newest are the most relevant. */
const MAX_RECEIPTS_TO_READ = 200

/** The notes in the newest receipts of this provider. */
export async function speedNotes(
  receipts: Pick<Receipts, 'list'>,
  options: { network: string; verify: Verify }
): Promise<Array<Signed<SpeedNote>>> {
  const notes: Array<Signed<SpeedNote>> = []
  for await (const { role, speed, bytes } of receipts.list({ limit: MAX_RECEIPTS_TO_READ })) {
    if (role !== 'provider' || speed === undefined) continue
    // NaN disables the expiry check, since every comparison with it is false.
    const opened = openEnvelope(bytes, { ...options, wallMs: Number.NaN })
    if (opened.ok && opened.message.body.type === 'receiptSignature' && opened.message.body.speed !== undefined)
      notes.push(opened.message.body.speed)
  }
  return notes
}
