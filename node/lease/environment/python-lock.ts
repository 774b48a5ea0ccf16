/**
 * The lock file of the managed Python environment. All providers use the same versions, so a job's requirements resolve
 * the same way whenever the provider was set up. `scripts/lock-python.ts` generates the file.
 */
import { fileURLToPath } from 'node:url'

/** A requirements file for pip and uv, with hashes for every supported platform. */
export const LOCK_FILE: string = fileURLToPath(new URL('python-lock.txt', import.meta.url))

/**
 * The Python versions for which the lock has wheels. Other machines get the newest packages that are compatible with
 * Ray.
 */
export const LOCKED_PYTHONS: readonly string[] = ['3.11', '3.12', '3.13', '3.14']
export const LOCKED_ARCHITECTURES: readonly string[] = ['x86_64', 'aarch64']

/** Whether the lock has wheels for a machine. */
export function isLocked(pythonMinor: string, arch: string): boolean {
  return LOCKED_PYTHONS.includes(pythonMinor) && LOCKED_ARCHITECTURES.includes(arch)
}
