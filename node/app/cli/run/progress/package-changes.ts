/** Reads how a job's packages differ from those of its project, from its downloaded log. */
import { closeSync, openSync, readSync } from 'node:fs'
import { packageChangesIn } from '../../../../jobs/entries/package-changes.ts'
import { plain } from '../../format/text.ts'

const HEAD_BYTES = 64 * 1024

/** One line for each package. Empty if nothing differs, or the log is not on this machine. */
export function packageChanges(log: string): string {
  return packageChangesIn(headOf(log)).map(plain).join('\n')
}

function headOf(file: string): string {
  let descriptor: number | undefined
  try {
    descriptor = openSync(file, 'r')
    const head = Buffer.alloc(HEAD_BYTES)
    return head.toString('utf8', 0, readSync(descriptor, head))
  } catch {
    return ''
  } finally {
    if (descriptor !== undefined) closeSync(descriptor)
  }
}
