/**
 * An append-only JSONL file of batch results. Only complete lines count, so a crash loses only those that were being
 * written.
 */
import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { makeFolder } from '../../core/disk/folder.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { linesOf } from './lines.ts'
import { appendLines } from '../../core/disk/append.ts'
import { explainWriteError } from '../base/state-file.ts'

/** The retry interval when the disk is full. */
const RETRY_MS = 1000

/** Lines that are written together. */
interface Group {
  lines: string[]
  written: PromiseWithResolvers<boolean>
}

export class ResultFile {
  readonly path: string
  /** Why results cannot be written at the moment. Empty if they can. */
  trouble = ''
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
      let isWritten = await this.#append(group.lines)
      while (!isWritten && !this.#closed.signal.aborted) {
        await delay(RETRY_MS, undefined, { signal: this.#closed.signal }).catch(() => {})
        isWritten = await this.#append(group.lines)
      }
      group.written.resolve(isWritten)
    }
  }

  async #append(lines: readonly string[]): Promise<boolean> {
    try {
      await makeFolder(dirname(this.path), 0o700)
      this.#size = await appendLines(this.path, lines, this.#size)
      this.trouble = ''
      return true
    } catch (error) {
      this.trouble = explainWriteError(this.path, error as Error).message
      return false
    }
  }
}
