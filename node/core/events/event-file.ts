/** The files of an event log: `events.ndjson`, and older ones as `events.ndjson.1` and so on. */
import {
  closeSync,
  createReadStream,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { dirname } from 'node:path'
import { createInterface } from 'node:readline'
import { makeFolderSync } from '../disk/folder.ts'
import { redactFile } from './redact.ts'

export interface EventFileOptions {
  file: string
  maxBytes: number
  /** The number of files to keep, including the current one. */
  keep: number
  onFailure: (message: string) => void
}

/** An upper bound on the size of one event. */
const MAX_LINE_BYTES = 64 * 1024

/** The size of a file, excluding an incomplete last line. */
function completeLinesSize(fd: number): number {
  const { size } = fstatSync(fd)
  if (size === 0) return 0
  const from = Math.max(0, size - MAX_LINE_BYTES)
  const tail = Buffer.alloc(size - from)
  readSync(fd, tail, 0, tail.length, from)
  const newline = tail.lastIndexOf('\n')
  return newline === -1 && from > 0 ? size : from + newline + 1
}

/** Appends lines to a file and rotates it by size. */
export class EventFile {
  #options: EventFileOptions
  #fd: number | undefined
  #size = 0
  #failed = false

  constructor(options: EventFileOptions) {
    this.#options = options
    this.#attempt(() => {
      makeFolderSync(dirname(options.file), 0o700)
      this.#open()
    })
  }

  #path(age: number): string {
    return age === 0 ? this.#options.file : `${this.#options.file}.${age}`
  }

  #open(): void {
    this.#fd = openSync(this.#path(0), 'a+', 0o600)
    this.#size = completeLinesSize(this.#fd)
    this.#truncatePartialLine()
  }

  /** Removes an incomplete line left by a crash or a full disk, so that the next line is not appended to it. */
  #truncatePartialLine(): void {
    if (this.#fd !== undefined && fstatSync(this.#fd).size > this.#size) ftruncateSync(this.#fd, this.#size)
  }

  /** Runs `action` and returns whether it succeeded. Only the first of consecutive failures is reported. */
  #attempt(action: () => void): boolean {
    try {
      action()
      this.#failed = false
      return true
    } catch (error) {
      if (!this.#failed)
        this.#options.onFailure(`the event log ${this.#options.file} cannot be written: ${(error as Error).message}`)
      this.#failed = true
      return false
    }
  }

  /** Appends complete lines in one write. Returns false if that failed, in which case none was written. */
  append(text: string): boolean {
    return this.#attempt(() => {
      if (this.#size > this.#options.maxBytes) this.#rotate()
      if (this.#fd === undefined) this.#open()
      try {
        writeFileSync(this.#fd!, text)
      } catch (error) {
        this.#truncatePartialLine()
        throw error
      }
      this.#size += Buffer.byteLength(text)
    })
  }

  #rotate(): void {
    this.close()
    rmSync(this.#path(this.#options.keep - 1), { force: true })
    for (let age = this.#options.keep - 2; age >= 0; age--) {
      if (existsSync(this.#path(age))) renameSync(this.#path(age), this.#path(age + 1))
    }
    // Reset the size first: if the new file cannot be created, the next attempt must not rotate the old ones again.
    this.#size = 0
    this.#open()
  }

  /** Lines of all files that contain `substring`, oldest first. */
  async *lines(substring: string): AsyncGenerator<string> {
    for (let age = this.#options.keep - 1; age >= 0; age--) {
      const path = this.#path(age)
      if (!existsSync(path)) continue
      for await (const line of createInterface({ input: createReadStream(path), crlfDelay: Infinity })) {
        if (line.includes(substring)) yield line
      }
    }
  }

  redact(job: string): void {
    for (let age = 0; age < this.#options.keep; age++) redactFile(this.#path(age), job)
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd)
    this.#fd = undefined
  }
}
