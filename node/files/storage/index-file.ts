/**
 * The journal of a job's storage (the file store for its checkpoints), `index.ndjson`: one line with all entries, then
 * one line for each change. It is compacted when most of its lines are outdated, so that its size stays proportional to
 * the number of entries.
 */
import { readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { appendLines } from '../../core/disk/append.ts'
import { syncToDisk } from '../../core/disk/sync.ts'
import { isEntry, isOp, isVersion, keysOf, type StorageEntry, type StorageOp, type StorageVersion } from './entry.ts'

const JOURNAL_FILE = 'index.ndjson'
/** A shorter journal is never compacted. */
const MIN_CHANGES = 64

/** The state after replaying the journal. */
export interface IndexContent {
  version: StorageVersion
  entries: Map<string, StorageEntry>
}

/** The caller must serialize all calls. */
export class IndexFile {
  readonly #dir: string
  #changeCount = 0

  /** @param dir the storage's folder, which must contain a `tmp/` on the same file system */
  constructor(dir: string) {
    this.#dir = dir
  }

  /**
   * Reads the journal; empty if there is none. A half-written last line is dropped. Rejects if the file cannot be read.
   */
  async read(): Promise<IndexContent> {
    const text = await readFile(join(this.#dir, JOURNAL_FILE), 'utf8').catch((error: NodeJS.ErrnoException) => {
      // An unreadable file must not be treated as an empty storage: all its objects would be deleted.
      if (error.code !== 'ENOENT') throw error
      return ''
    })
    const content: IndexContent = { version: { attempt: 0, seq: 0 }, entries: new Map() }
    const lines = text.slice(0, text.lastIndexOf('\n') + 1).split('\n')
    for (const line of lines) if (line !== '') replay(JSON.parse(line) as unknown, content)
    return content
  }

  /** Appends a change, which is durable once this resolves. */
  async append(version: StorageVersion, op: StorageOp): Promise<void> {
    await appendLines(join(this.#dir, JOURNAL_FILE), [JSON.stringify({ ...version, ...op })])
    this.#changeCount += 1
  }

  /** Whether most lines are outdated. */
  needsCompaction(entryCount: number): boolean {
    return this.#changeCount > Math.max(MIN_CHANGES, 2 * entryCount)
  }

  /** Replaces the journal by one line with all entries. The old file stays until the new one is on the disk. */
  async rewrite(version: StorageVersion, entries: readonly StorageEntry[]): Promise<void> {
    const file = join(this.#dir, 'tmp', 'index')
    await rm(file, { force: true })
    await writeFile(file, `${JSON.stringify({ ...version, entries })}\n`, { flag: 'wx', mode: 0o600, flush: true })
    await rename(file, join(this.#dir, JOURNAL_FILE))
    this.#changeCount = 0
    await syncToDisk(this.#dir)
  }
}

function replay(line: unknown, content: IndexContent): void {
  if (!isVersion(line)) return
  const entriesByKey = content.entries
  const { entries } = line as { entries?: unknown }
  if (Array.isArray(entries)) for (const entry of entries.filter(isEntry)) entriesByKey.set(entry.key, entry)
  else if (isOp(line) && line.op === 'put') entriesByKey.set(line.entry.key, line.entry)
  else if (isOp(line) && line.op === 'delete')
    for (const key of keysOf(line, entriesByKey.keys())) entriesByKey.delete(key)
  content.version = { attempt: line.attempt, seq: line.seq }
}
