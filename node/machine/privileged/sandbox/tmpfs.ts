/** Arguments of bwrap for a sandbox's folders in memory. */
import { runAny } from '../host/command.ts'

/**
 * Whether bubblewrap knows the option `--size`. It does from 0.7 on. Ubuntu 22.04 has 0.6.1.
 * @param text the output of `bwrap --version`
 */
export function takesSize(text: string): boolean {
  const [, major = 0, minor = 0] = (/ (\d+)\.(\d+)/.exec(text) ?? []).map(Number)
  return major > 0 || minor >= 7
}

let isSizeKnown: Promise<boolean> | undefined

/** Whether the bubblewrap of this host knows the option `--size`. It is asked only once. */
export function bwrapTakesSize(): Promise<boolean> {
  isSizeKnown ??= runAny(['bwrap', '--version']).then(({ stdout }) => takesSize(stdout))
  return isSizeKnown
}

/**
 * A folder in memory that everybody may write to. Its files count as the job's memory, so the job's memory limit holds
 * even if no size can be set. Too much data is then reported as "out of memory" and not as "no space left".
 */
export function tmpfs(folder: string, mib: number, isSized: boolean): string[] {
  const size = isSized ? ['--size', String(Math.max(1, Math.floor(mib)) * 2 ** 20)] : []
  return [...size, '--perms', '1777', '--tmpfs', folder]
}
