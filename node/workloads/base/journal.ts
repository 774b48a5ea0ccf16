/** Lines that are on the disk before anything is done because of them. */
import {
  appendFileSync,
  closeSync,
  existsSync,
  fdatasyncSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readFileSync
} from 'node:fs'
import { dirname } from 'node:path'
import { WorkloadError, type WorkloadKind } from './errors.ts'
import { syncToDiskSync } from '../../core/disk/sync.ts'

export class Journal {
  readonly file: string

  constructor(file: string) {
    this.file = file
  }

  /** Reads all lines. An incomplete last one, which a crash has left, is removed, because nothing was done for it yet. */
  lines(): string[] {
    const text = existsSync(this.file) ? readFileSync(this.file, 'utf8') : ''
    const whole = text.slice(0, text.lastIndexOf('\n') + 1)
    if (whole.length < text.length) this.#change((open) => ftruncateSync(open, Buffer.byteLength(whole)))
    return whole.split('\n').filter((line) => line !== '')
  }

  /** Does all that the lines say once more. @throws EntryError DAMAGED, which names the line that `take` does not understand */
  replay(kind: WorkloadKind, take: (line: string) => void): void {
    for (const [at, line] of this.lines().entries())
      try {
        take(line)
      } catch (cause) {
        const message = `${this.file}:${at + 1} cannot be read: ${(cause as Error).message}`
        throw new WorkloadError(kind, 'DAMAGED', message, { cause })
      }
  }

  /** Returns when the line is on the disk. Throws if there is no space, and then leaves nothing of the line in the file. */
  append(line: string): void {
    this.#change((open) => {
      const { size } = fstatSync(open)
      try {
        appendFileSync(open, `${line}\n`)
        fdatasyncSync(open)
        if (size === 0) syncToDiskSync(dirname(this.file))
      } catch (error) {
        // An incomplete line would make the next one unreadable.
        ftruncateSync(open, size)
        throw error
      }
    })
  }

  #change(change: (open: number) => void): void {
    const open = openSync(this.file, 'a', 0o600)
    try {
      change(open)
    } finally {
      closeSync(open)
    }
  }
}
