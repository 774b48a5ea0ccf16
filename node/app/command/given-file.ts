/** Reads files that are named on the command line. */
import { readFileSync } from 'node:fs'
import { decodeText } from '../../core/disk/text-file.ts'
import { UsageError } from './errors.ts'

/** Caches the contents of `isDescriptor` paths, because a pipe can be read only once. */
const descriptorCache = new Map<string, Buffer>()

/** Whether a path refers to a file descriptor of this process, such as the pipe of `<(command)`. */
export function isDescriptor(file: string): boolean {
  return /^\/(?:dev\/stdin|(?:dev|proc\/self)\/fd\/\d+)$/.test(file)
}

/**
 * The bytes of a file.
 * @param name its label in error messages, for example with the flag that named it
 * @throws UsageError if the file cannot be read
 */
export function readGivenBytes(file: string, name: string = file): Buffer {
  try {
    const bytes = descriptorCache.get(file) ?? readFileSync(file)
    if (isDescriptor(file)) descriptorCache.set(file, bytes)
    return bytes
  } catch (cause) {
    throw new UsageError(`${name}: cannot be read (${(cause as NodeJS.ErrnoException).code})`, '', { cause })
  }
}

/**
 * The text of a file.
 * @throws UsageError, or TextFileError for an unsupported encoding
 */
export function readGivenText(file: string, name: string = file): string {
  return decodeText(readGivenBytes(file, name), name)
}
