/** Removes deleted and overwritten values from LevelDB's files, where they otherwise stay indefinitely. */
import { type Database, type SectionName, writeSynced } from './database.ts'

/** In Node.js, `level` is `classic-level`, whose method its types omit. */
interface Compactable {
  compactRange(start: string, end: string): Promise<void>
}

/** Writes the memtable to a file, and deletes the write-ahead log and all files that nobody reads any more. */
export async function flush(db: Database): Promise<void> {
  await (db as unknown as Compactable).compactRange('~', '~')
}

export async function compact(db: Database, names: readonly SectionName[]): Promise<void> {
  // Compaction keeps whatever an open iterator can still see.
  await db.readersClosed()
  await flush(db)
  for (const name of names) {
    // A file in the deepest level is rewritten only if a newer one overlaps it. These keys enclose the section.
    const bounds = [`!${name}`, `!${name}#`] as const
    await writeSynced(
      db,
      bounds.map((key) => ({ type: 'put', key, value: new Uint8Array(1) }))
    )
    await (db as unknown as Compactable).compactRange(...bounds)
    // `compactRange` reports no errors, but the next write fails after one.
    await writeSynced(
      db,
      bounds.map((key) => ({ type: 'del', key }))
    )
  }
  await db.readersClosed()
  await flush(db)
}
