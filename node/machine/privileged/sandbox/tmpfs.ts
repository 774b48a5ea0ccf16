/** bwrap arguments for a sandbox's tmpfs mounts. */
import { runUnchecked } from '../host/command.ts'

/**
 * Whether bubblewrap supports `--size`, which 0.7 added. Ubuntu 22.04 has 0.6.1.
 * @param text the output of `bwrap --version`
 */
export function versionSupportsSize(text: string): boolean {
  const [, major = 0, minor = 0] = (/ (\d+)\.(\d+)/.exec(text) ?? []).map(Number)
  return major > 0 || minor >= 7
}

let cachedSizeSupport: Promise<boolean> | undefined

/** Whether this host's bubblewrap supports `--size`. The result is cached. */
export function bwrapSupportsSize(): Promise<boolean> {
  cachedSizeSupport ??= runUnchecked(['bwrap', '--version']).then(({ stdout }) => versionSupportsSize(stdout))
  return cachedSizeSupport
}

/**
 * A world-writable tmpfs. Its files count as the job's memory, so the memory limit applies even if no size can be set.
 * Too much data is then reported as "out of memory" and not as "no space left".
 */
export function tmpfs(folder: string, mib: number, supportsSize: boolean): string[] {
  const size = supportsSize ? ['--size', String(Math.max(1, Math.floor(mib)) * 2 ** 20)] : []
  return [...size, '--perms', '1777', '--tmpfs', folder]
}
