/**
 * The exact packages of the managed environment. They are the same on all providers, so that what a job's requirements
 * lead to does not depend on the day on which a provider was set up. `scripts/lock-python.ts` writes the file.
 */
import { fileURLToPath } from 'node:url'

/** Lines that pip and uv can install, with a hash for each kind of machine. */
export const LOCK_FILE: string = fileURLToPath(new URL('python-lock.txt', import.meta.url))

/** For these the lock has wheels. Other machines get the newest packages with which Ray runs. */
export const LOCKED_PYTHONS: readonly string[] = ['3.11', '3.12', '3.13', '3.14']
export const LOCKED_ARCHITECTURES: readonly string[] = ['x86_64', 'aarch64']

/** Whether the lock has wheels for a machine. */
export function isLocked(pythonMinor: string, arch: string): boolean {
  return LOCKED_PYTHONS.includes(pythonMinor) && LOCKED_ARCHITECTURES.includes(arch)
}
