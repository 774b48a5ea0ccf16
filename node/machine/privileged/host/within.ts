import { join } from 'node:path'

/**
 * Whether a path is this directory or lies below it. Both are absolute, or both lie below the directory that they
 * are relative to, which rules out `.`. Links are not resolved.
 */
export function isWithin(path: string, directory: string): boolean {
  return join(path, '/').startsWith(join(directory, '/'))
}

/** Whether one path is, or contains, the other. */
export function pathsOverlap(one: string, other: string): boolean {
  return isWithin(one, other) || isWithin(other, one)
}
