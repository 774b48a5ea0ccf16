/**
 * An append-only JSONL file of batch results. Only complete lines count, so a crash loses only those that were being
 * written.
 */
import { type FileHandle, open, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { makeFolder } from '../../core/disk/folder.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { linesOf } from './lines.ts'
import { syncToDisk } from '../../core/disk/sync.ts'

/** The retry interval when the disk is full. */
const RETRY_MS = 1000

/** Lines that are written together. */
interface Group {
  lines: string[]
  written: PromiseWithResolvers<boolean>
}

export class ResultFile {
  readonly path: string
  /** The number of bytes of complete lines on disk. */
  #size = 0
  #pendingGroup: Group | undefined
  #writing: Promise<void> | undefined
  readonly #closed = new AbortController()

  constructor(path: string) {
    this.path = path
  }

  get size(): number {
    return this.#size
  }

  /** Reads the existing results. Appending continues after the last complete line. */
  async open(onResult: (fields: Record<string, unknown>) => void): Promise<void> {
    if ((await stat(this.path).catch(() => undefined)) === undefined) return
    for await (const { bytes, end, isWhole } of linesOf(this.path, Number.MAX_SAFE_INTEGER)) {
      const fields = isWhole && bytes !== undefined ? tryParseJsonObject(bytes) : undefined
      // After a power failure, part of the file's tail can be missing.
      if (fields === undefined) break
      onResult(fields)
      this.#size = end
    }
  }

  /**
   * Appends a line, and resolves once it is synced to disk.
   * @returns false if the file was closed first
   */
  async add(line: string): Promise<boolean> {
    const group = (this.#pendingGroup ??= { lines: [], written: Promise.withResolvers() })
    group.lines.push(line)
    this.#writing ??= this.#write().finally(() => (this.#writing = undefined))
    return await group.written.promise
  }

  /** Resolves once no write is in progress. */
  async close(): Promise<void> {
    this.#closed.abort()
    await this.#writing
  }

  async #write(): Promise<void> {
    for (let group = this.#pendingGroup; group !== undefined; group = this.#pendingGroup) {
      // Lines that arrive during this write form the next group.
      this.#pendingGroup = undefined
      const bytes = Buffer.from(`${group.lines.join('\n')}\n`)
      let isWritten = await this.#append(bytes)
      while (!isWritten && !this.#closed.signal.aborted) {
        await delay(RETRY_MS, undefined, { signal: this.#closed.signal }).catch(() => {})
        isWritten = await this.#append(bytes)
      }
      group.written.resolve(isWritten)
    }
  }

  async #append(bytes: Buffer): Promise<boolean> {
    let file: FileHandle | undefined
    try {
      await makeFolder(dirname(this.path), 0o700)
      file = await open(this.path, 'a', 0o600)
      // Remove any partial write left by a crash or a full disk.
      if ((await file.stat()).size > this.#size) await file.truncate(this.#size)
      await file.writeFile(bytes)
      await file.datasync()
      if (this.#size === 0) await syncToDisk(dirname(this.path))
      this.#size += bytes.length
      return true
    } catch {
      return false
    } finally {
      await file?.close().catch(() => {})
    }
  }
}
