/** Tells a missing file from one that cannot be read, for callers that must not take an error for absence. */
import { statSync } from 'node:fs'

/** A `catch` handler that rethrows all other errors. */
export function unlessMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  return undefined
}

/** Unlike `existsSync`, it throws if it cannot tell. */
export function isPresent(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined
}
