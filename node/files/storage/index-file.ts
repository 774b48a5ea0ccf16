/**
 * The journal of a storage, `index.ndjson`: one line with all entries, then one line for each change. It is rewritten
 * when most of its lines are outdated, so that its size follows the number of entries.
 */
import { type FileHandle, open, readFile, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { syncToDisk } from '../../core/disk/sync.ts'
import { isEntry, isOp, isVersion, keysOf, type StorageEntry, type StorageOp, type StorageVersion } from './entry.ts'

const NAME = 'index.ndjson'
/** A shorter journal is never rewritten. */
const MIN_CHANGES = 64

/** What a journal amounts to. */
export interface IndexContent {
  version: StorageVersion
  entries: Map<string, StorageEntry>
}

/** The caller runs the calls one after the other. */
export class IndexFile {
  readonly #dir: string
  #handle: FileHandle | undefined
  #changes = 0

  /** @param dir folder of the storage; has a `tmp/` on the same file system */
  constructor(dir: string) {
    this.#dir = dir
  }

  /**
   * Reads the journal; empty if there is none. A half-written last line is dropped. Rejects if the file cannot be read.
   */
  async read(): Promise<IndexContent> {
    const text = await readFile(join(this.#dir, NAME), 'utf8').catch((error: NodeJS.ErrnoException) => {
      // A file that cannot be read must not pass for an empty storage: all its objects would be deleted.
      if (error.code !== 'ENOENT') throw error
      return ''
    })
    const content: IndexContent = { version: { attempt: 0, seq: 0 }, entries: new Map() }
    const lines = text.slice(0, text.lastIndexOf('\n') + 1).split('\n')
    for (const line of lines) if (line !== '') replay(JSON.parse(line) as unknown, content)
    return content
  }

  /** Adds a change, which counts once this resolves. */
  async append(version: StorageVersion, op: StorageOp): Promise<void> {
    this.#handle ??= await open(join(this.#dir, NAME), 'a', 0o600)
    const { size } = await this.#handle.stat()
    try {
      await this.#handle.appendFile(`${JSON.stringify({ ...version, ...op })}\n`)
      await this.#handle.datasync()
    } catch (error) {
      // Half a line, written to a full disk, would spoil the next one.
      await this.#handle.truncate(size).catch(() => {})
      throw error
    }
    this.#changes += 1
  }

  /** Whether most lines are outdated. */
  isWasteful(entries: number): boolean {
    return this.#changes > Math.max(MIN_CHANGES, 2 * entries)
  }

  /** Replaces the journal by one line with all entries. The old file stays until the new one is on the disk. */
  async rewrite(version: StorageVersion, entries: readonly StorageEntry[]): Promise<void> {
    const file = join(this.#dir, 'tmp', 'index')
    await rm(file, { force: true })
    const handle = await open(file, 'ax', 0o600)
    try {
      await handle.appendFile(`${JSON.stringify({ ...version, entries })}\n`)
      await handle.datasync()
      await rename(file, join(this.#dir, NAME))
    } catch (error) {
      await handle.close()
      throw error
    }
    await this.#handle?.close()
    this.#handle = handle
    this.#changes = 0
    await syncToDisk(this.#dir)
  }

  async close(): Promise<void> {
    await this.#handle?.close()
    this.#handle = undefined
  }
}

function replay(line: unknown, content: IndexContent): void {
  if (!isVersion(line)) return
  const all = content.entries
  const { entries } = line as { entries?: unknown }
  if (Array.isArray(entries)) for (const entry of entries.filter(isEntry)) all.set(entry.key, entry)
  else if (isOp(line) && line.op === 'put') all.set(line.entry.key, line.entry)
  else if (isOp(line) && line.op === 'delete') for (const key of keysOf(line, all.keys())) all.delete(key)
  content.version = { attempt: line.attempt, seq: line.seq }
}
