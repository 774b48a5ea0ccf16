/** A write-ahead log: each line is synced to disk before the action that it records is taken. */
import { existsSync, readFileSync, truncateSync } from 'node:fs'
import { WorkloadError, type WorkloadKind } from './errors.ts'
import { appendLineSync } from '../../core/disk/append.ts'

export class Journal {
  readonly file: string

  constructor(file: string) {
    this.file = file
  }

  /** Reads all lines. An incomplete last line, left by a crash, is removed, because its action was never taken. */
  lines(): string[] {
    const text = existsSync(this.file) ? readFileSync(this.file, 'utf8') : ''
    const completeLines = text.slice(0, text.lastIndexOf('\n') + 1)
    if (completeLines.length < text.length) truncateSync(this.file, Buffer.byteLength(completeLines))
    return completeLines.split('\n').filter((line) => line !== '')
  }

  /**
   * Passes each line to `applyLine`, in order.
   * @throws WorkloadError DAMAGED, with the line number, if `applyLine` throws
   */
  replay(kind: WorkloadKind, applyLine: (line: string) => void): void {
    for (const [index, line] of this.lines().entries())
      try {
        applyLine(line)
      } catch (cause) {
        const message = `${this.file}:${index + 1} cannot be read: ${(cause as Error).message}`
        throw new WorkloadError(kind, 'DAMAGED', message, { cause })
      }
  }

  /** Returns once the line is synced to disk. If the disk is full, it removes the partial line and throws. */
  append(line: string): void {
    appendLineSync(this.file, line)
  }
}
