/** Dumps the whole database as text, for backups: one `["KEY","BASE64"]` line per entry, across all sections. */
import type { Database } from './database.ts'
import type { Entry } from './slices.ts'
import { CHECKSUM_PREFIX } from './checksums.ts'

/** The last line. A dump without it is truncated. */
export const DUMP_END = '"end"'

const SLICE_ENTRIES = 1000
const SLICE_BYTES = 256 * 1024
/** The iterator is closed if its reader stalls this long, because an open iterator keeps deleted entries on disk. */
const STALL_TIMEOUT_MS = 60_000

/** An iterator reads from a snapshot, so the dump is consistent even while the node writes. */
export async function* dumpDatabase(db: Database): AsyncGenerator<Buffer> {
  const options = { keyEncoding: 'utf8', highWaterMarkBytes: SLICE_BYTES }
  await using iterator = db.iterator(options)
  using stall = setTimeout(() => void iterator.close().catch(() => {}), STALL_TIMEOUT_MS).unref()
  for (;;) {
    const entries = await iterator.nextv(SLICE_ENTRIES)
    if (entries.length === 0) break
    stall.refresh()
    // A restore may rewrite paths, and computes the checksums again.
    const lines = entries.filter(([key]) => !key.startsWith(CHECKSUM_PREFIX)).map(lineOf)
    if (lines.length > 0) yield Buffer.from(`${lines.join('\n')}\n`)
  }
  yield Buffer.from(`${DUMP_END}\n`)
}

export function lineOf([key, value]: Entry): string {
  return JSON.stringify([key, Buffer.from(value).toString('base64')])
}

/** The key begins with its section, as `!NAME!`. */
export function entryOfLine(line: string): [key: string, value: Buffer] {
  const [key, value] = JSON.parse(line) as [string, string]
  return [key, Buffer.from(value, 'base64')]
}
