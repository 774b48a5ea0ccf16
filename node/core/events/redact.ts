/** Removes a job's text from log files. What happened when, and with whom, stays. */
import { closeSync, fsyncSync, openSync, readFileSync, statSync, writeSync } from 'node:fs'
import { fieldsIn } from '../text/json.ts'

/** Fields that hold only ids and Swarm's own words. Of all other fields, only numbers and booleans stay. */
const KEPT: ReadonlySet<string> = new Set([
  ...['event', 'node', 'time', 'job', 'trace', 'lease', 'id', 'records', 'units', 'step'],
  ...['peer', 'from', 'to', 'type', 'cause', 'code']
])
const NEWLINE = 10

export function redacted<T extends object>(event: T): T {
  const isKept = ([field, value]: [string, unknown]): boolean =>
    KEPT.has(field) || typeof value === 'number' || typeof value === 'boolean'
  return Object.fromEntries(Object.entries(event).filter(isKept)) as T
}

/**
 * Overwrites each line that mentions the job, padded to its old length. This works while others have the file open to
 * append, and needs no free space. It is synchronous so that no rotation comes in between.
 */
export function redactFile(file: string, job: string): void {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return
  const fd = openSync(file, 'r+')
  try {
    const bytes = readFileSync(fd)
    for (let at = bytes.indexOf(job); at !== -1; ) {
      const start = bytes.lastIndexOf(NEWLINE, at) + 1
      const newline = bytes.indexOf(NEWLINE, at)
      const line = bytes.subarray(start, newline === -1 ? bytes.length : newline)
      const fields = fieldsIn(line)
      const padded = Buffer.alloc(line.length, ' ')
      padded.write(fields === undefined ? job : JSON.stringify(redacted(fields)))
      if (!padded.equals(line) && writeSync(fd, padded, 0, padded.length, start) < padded.length)
        throw new Error(`${file} could not be overwritten`)
      at = bytes.indexOf(job, start + line.length)
    }
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
}
