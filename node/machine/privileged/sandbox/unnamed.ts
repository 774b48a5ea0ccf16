/**
 * Keeps a job from fingerprinting its host. The kernel exposes the boot id, command line and boot time to every
 * process, which would let two jobs recognise the same machine. Two things cannot be hidden: its load (from `sysinfo`
 * and kernel counters) and its disk names (in the mount table).
 */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { randomUUID } from 'node:crypto'
import { uptime } from 'node:os'
import { join } from 'node:path'
import { tool } from '../host/command.ts'
import { readText } from '../host/read.ts'
import type { Names } from '../names.ts'

/** Replacement contents for host files, keyed by path. */
const REPLACED_FILES: Readonly<Record<string, () => string>> = {
  '/proc/sys/kernel/random/boot_id': () => `${randomUUID()}\n`,
  '/proc/cmdline': () => '\n'
}
/** Folders to hide, because administrators put settings there. Python and CUDA in `/usr/local` need none of them. */
const EMPTY_FOLDERS = ['/usr/local/etc']

/** bwrap arguments that mount the replacements over the host's files. They must come after /proc and /usr. */
export function antiFingerprintArguments({ folder }: Names): string[] {
  const replacementDir = join(folder, 'unnamed')
  const empty = join(replacementDir, 'empty')
  mkdirSync(empty, { recursive: true, mode: 0o755 })
  const args = Object.entries(REPLACED_FILES).flatMap(([path, text], index) => {
    if (!existsSync(path)) return []
    const file = join(replacementDir, String(index))
    writeFileSync(file, text(), { mode: 0o644 })
    return ['--ro-bind', file, path]
  })
  return [...args, ...EMPTY_FOLDERS.filter((path) => existsSync(path)).flatMap((path) => ['--ro-bind', empty, path])]
}

/**
 * A wrapper command that creates a time namespace whose clocks start now instead of at the host's boot. Empty if the
 * kernel cannot do that.
 */
export function timeNamespaceWrapper(): string[] {
  if (!existsSync('/proc/self/ns/time') || readText('/proc/sys/user/max_time_namespaces') === '0\n') return []
  // The monotonic clock needs its own offset, because it stops while a laptop sleeps.
  const monotonic = process.hrtime.bigint() / 1_000_000_000n
  return [tool('unshare'), '--time', `--monotonic=-${monotonic}`, `--boottime=-${Math.floor(uptime())}`, '--']
}
