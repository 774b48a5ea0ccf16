/**
 * Keeps a job from learning whose machine it runs on. The kernel tells every process how this computer was started and when, by
 * which two jobs would know the same machine again. What cannot be hidden: how busy it is, which the call
 * `sysinfo` and the counters of the kernel say, and the names of its disks, which stand in the list of mounts.
 */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { randomUUID } from 'node:crypto'
import { uptime } from 'node:os'
import { join } from 'node:path'
import { tool } from '../host/command.ts'
import { readText } from '../host/read.ts'
import type { Names } from '../names.ts'

/** What a sandbox reads in the place of the host's files. */
const FILES: Readonly<Record<string, () => string>> = {
  '/proc/sys/kernel/random/boot_id': () => `${randomUUID()}\n`,
  '/proc/cmdline': () => '\n'
}
/** Administrators leave settings here. Python and CUDA in `/usr/local` need none of them. */
const EMPTY_FOLDERS = ['/usr/local/etc']

/** Arguments of bwrap that put those files over the host's. They have to come after /proc and /usr. */
export function unnamedArguments({ folder }: Names): string[] {
  const own = join(folder, 'unnamed')
  const empty = join(own, 'empty')
  mkdirSync(empty, { recursive: true, mode: 0o755 })
  const args = Object.entries(FILES).flatMap(([path, text], number) => {
    if (!existsSync(path)) return []
    const file = join(own, String(number))
    writeFileSync(file, text(), { mode: 0o644 })
    return ['--ro-bind', file, path]
  })
  return [...args, ...EMPTY_FOLDERS.filter((path) => existsSync(path)).flatMap((path) => ['--ro-bind', empty, path])]
}

/** A command whose children count the time since now, and not since the host's start. Empty if the kernel cannot do that. */
export function newClocks(): string[] {
  if (!existsSync('/proc/self/ns/time') || readText('/proc/sys/user/max_time_namespaces') === '0\n') return []
  // The monotonic clock stands still while a laptop sleeps.
  const monotonic = process.hrtime.bigint() / 1_000_000_000n
  return [tool('unshare'), '--time', `--monotonic=-${monotonic}`, `--boottime=-${Math.floor(uptime())}`, '--']
}
