/** A file to which the results of lines are added. Whole lines count, so a crash costs only those that were being written. */
import { type FileHandle, open, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { makeFolder } from '../../core/disk/folder.ts'
import { fieldsIn } from '../../core/text/json.ts'
import { linesOf } from './lines.ts'
import { syncToDisk } from '../../core/disk/sync.ts'

/** How soon it is tried again on a full disk. */
const RETRY_MS = 1000

/** Lines that are written together. */
interface Group {
  lines: string[]
  written: PromiseWithResolvers<boolean>
}

export class ResultFile {
  readonly path: string
  /** Bytes on the disk. */
  #size = 0
  #next: Group | undefined
  #writing: Promise<void> | undefined
  readonly #closed = new AbortController()

  constructor(path: string) {
    this.path = path
  }

  get size(): number {
    return this.#size
  }

  /** Reads the results of earlier, and goes on behind the last whole one. */
  async open(onResult: (fields: Record<string, unknown>) => void): Promise<void> {
    if ((await stat(this.path).catch(() => undefined)) === undefined) return
    for await (const { bytes, end, isWhole } of linesOf(this.path, Number.MAX_SAFE_INTEGER)) {
      const fields = isWhole && bytes !== undefined ? fieldsIn(bytes) : undefined
      // After a power failure, a part of the end can be missing.
      if (fields === undefined) break
      onResult(fields)
      this.#size = end
    }
  }

  /** Resolves when the line is on the disk. @returns false if the file was closed before */
  async add(line: string): Promise<boolean> {
    const group = (this.#next ??= { lines: [], written: Promise.withResolvers() })
    group.lines.push(line)
    this.#writing ??= this.#write().finally(() => (this.#writing = undefined))
    return await group.written.promise
  }

  /** Resolves when nothing is being written any more. */
  async close(): Promise<void> {
    this.#closed.abort()
    await this.#writing
  }

  async #write(): Promise<void> {
    for (let group = this.#next; group !== undefined; group = this.#next) {
      // Lines that come meanwhile go together.
      this.#next = undefined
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
      // What a crash or a full disk has left of earlier lines goes.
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
