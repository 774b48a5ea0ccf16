/** Reads files that are named on the command line. */
import { readFileSync } from 'node:fs'
import { decodeText } from '../../core/disk/text-file.ts'
import { UsageError } from './errors.ts'

/**
 * The bytes of a file.
 * @param name its label in error messages, for example with the flag that named it
 * @throws UsageError if the file cannot be read
 */
export function readGivenBytes(file: string, name: string = file): Buffer {
  try {
    return readFileSync(file)
  } catch (cause) {
    throw new UsageError(`${name}: cannot be read (${(cause as NodeJS.ErrnoException).code})`, '', { cause })
  }
}

/** The text of a file. @throws UsageError, or TextFileError for another encoding */
export function readGivenText(file: string, name: string = file): string {
  return decodeText(readGivenBytes(file, name), name)
}
