/** Distinguishes a missing file from an unreadable one, for callers that must not mistake an error for absence. */
import { statSync } from 'node:fs'

/** A `catch` handler that ignores ENOENT and rethrows all other errors. */
export function unlessMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  return undefined
}

/** Unlike `existsSync`, this throws on errors such as EACCES. */
export function isPresent(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined
}
