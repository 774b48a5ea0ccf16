import { join } from 'node:path'

/** Whether an absolute path is this directory or lies below it. Links are not resolved. */
export function isWithin(path: string, directory: string): boolean {
  return join(path, '/').startsWith(join(directory, '/'))
}
