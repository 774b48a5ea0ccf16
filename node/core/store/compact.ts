/** Removes deleted and overwritten values from LevelDB's files, where they otherwise stay indefinitely. */
import { type Database, type SectionName, writeSynced } from './database.ts'

/** In Node.js, `level` is `classic-level`, which has this method although `level`'s types omit it. */
interface Compactable {
  compactRange(start: string, end: string): Promise<void>
}

/** Flushes the memtable to a file, and deletes the write-ahead log and all obsolete files. */
export async function flush(db: Database): Promise<void> {
  await (db as unknown as Compactable).compactRange('~', '~')
}

export async function compact(db: Database, names: readonly SectionName[]): Promise<void> {
  // Compaction keeps whatever an open iterator can still see.
  await db.readersClosed()
  await flush(db)
  for (const name of names) {
    // A file in the deepest level is rewritten only if a newer one overlaps it, so write dummy keys at both ends of the
    // section.
    const bounds = [`!${name}`, `!${name}#`] as const
    await writeSynced(
      db,
      bounds.map((key) => ({ type: 'put', key, value: new Uint8Array(1) }))
    )
    await (db as unknown as Compactable).compactRange(...bounds)
    // `compactRange` does not report errors, but after one this write fails.
    await writeSynced(
      db,
      bounds.map((key) => ({ type: 'del', key }))
    )
  }
  await db.readersClosed()
  await flush(db)
}
