/** Redacts a job's free text from log files. Event types, times and peers are kept. */
import { closeSync, fsyncSync, openSync, readFileSync, statSync, writeSync } from 'node:fs'
import { tryParseJsonObject } from '../text/json.ts'

/** Fields that hold only IDs and Swarm's fixed strings. Other fields are kept only if they are numbers or booleans. */
const SAFE_FIELDS: ReadonlySet<string> = new Set([
  ...['event', 'node', 'time', 'job', 'trace', 'lease', 'id', 'records', 'units', 'step'],
  ...['peer', 'from', 'to', 'type', 'cause', 'code']
])
const NEWLINE = 10

export function redacted<T extends object>(event: T): T {
  const isKept = ([field, value]: [string, unknown]): boolean =>
    SAFE_FIELDS.has(field) || typeof value === 'number' || typeof value === 'boolean'
  return Object.fromEntries(Object.entries(event).filter(isKept)) as T
}

/**
 * Overwrites each line that mentions the job in place, padded to its old length. This works while other processes are
 * appending, and needs no free space. It is synchronous, so that the log cannot rotate midway.
 */
export function redactFile(file: string, job: string): void {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return
  const fd = openSync(file, 'r+')
  try {
    const bytes = readFileSync(fd)
    for (let matchIndex = bytes.indexOf(job); matchIndex !== -1; ) {
      const start = bytes.lastIndexOf(NEWLINE, matchIndex) + 1
      const newline = bytes.indexOf(NEWLINE, matchIndex)
      const line = bytes.subarray(start, newline === -1 ? bytes.length : newline)
      const fields = tryParseJsonObject(line)
      const padded = Buffer.alloc(line.length, ' ')
      padded.write(fields === undefined ? job : JSON.stringify(redacted(fields)))
      if (!padded.equals(line) && writeSync(fd, padded, 0, padded.length, start) < padded.length)
        throw new Error(`${file} could not be overwritten`)
      matchIndex = bytes.indexOf(job, start + line.length)
    }
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
}
