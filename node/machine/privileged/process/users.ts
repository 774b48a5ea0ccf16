/** Allocates uids for jobs, on hosts where the node can switch users. */
import { randomInt } from 'node:crypto'
import { lstatSync } from 'node:fs'
import { join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { allPids } from '../host/process-table.ts'
import { namesIn, readText } from '../host/read.ts'
import { FIRST_UID, UID_COUNT } from '../names.ts'

export interface UidRange {
  first: number
  count: number
}

/** Shared folders in which a job with its own uid can leave files. */
export const SHARED_FOLDERS = ['/tmp', '/var/tmp', '/dev/shm']

/** CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID and SETUID, all of which a default container has. */
const NEEDED_CAPABILITIES = 0b1110_1011

/** The second range is for containers with only 65,536 uids. systemd leaves both unused. */
const RANGES: UidRange[] = [
  { first: FIRST_UID, count: UID_COUNT },
  { first: 60_706, count: 478 }
]

export function uidRange(): UidRange | undefined {
  const capabilities = Number.parseInt(/^CapEff:\s+\w+(\w\w)$/m.exec(readText('/proc/self/status'))?.[1] ?? '0', 16)
  if ((capabilities & NEEDED_CAPABILITIES) !== NEEDED_CAPABILITIES) return undefined
  if (readText('/proc/self/setgroups').startsWith('deny')) return undefined
  return RANGES.find((range) => isMapped(range, 'uid_map') && isMapped(range, 'gid_map'))
}

function isMapped({ first, count }: UidRange, file: string): boolean {
  const lines = [...readText(`/proc/self/${file}`).matchAll(/(\d+) +\d+ +(\d+)/g)]
  return (
    lines.length === 0 ||
    lines.some(([, from, n]) => Number(from) <= first && first + count <= Number(from) + Number(n))
  )
}

export function userOf(pid: number): number {
  return Number(/^Uid:\s+(\d+)/m.exec(readText(`/proc/${pid}/status`))?.[1])
}

/**
 * Picks a uid that has no account, process or temporary file. A sandbox of any node reserves its uid by making it the
 * group of its folder.
 */
export function freeUid({ first, count }: UidRange, scratch: string): number {
  const taken = new Set([
    ...allPids().map(userOf),
    ...[...readText('/etc/passwd').matchAll(/^[^:]*:[^:]*:(\d+)/gm)].map(([, uid]) => Number(uid)),
    ...entriesOf([scratch, ...SHARED_FOLDERS]).flatMap(({ uid, gid }) => [uid, gid])
  ])
  const start = randomInt(count)
  for (let step = 0; step < count; step++) {
    const uid = first + ((start + step) % count)
    if (!taken.has(uid)) return uid
  }
  throw new PrivilegedError('sandbox-failed', `all ${count} users for jobs are in use`)
}

function entriesOf(folders: string[]): Array<{ uid: number; gid: number }> {
  const paths = [...new Set(folders)].flatMap((folder) => namesIn(folder).map((name) => join(folder, name)))
  return paths.flatMap((path) => {
    try {
      return [lstatSync(path)]
    } catch {
      return []
    }
  })
}

/**
 * The start of a `find` command for a user's files in the shared folders. It uses `find` because their names may not be
 * UTF-8.
 */
export function findFilesOf(uid: number): [string, ...string[]] {
  return ['find', '-H', ...SHARED_FOLDERS, '-mindepth', '1', '-maxdepth', '1', '-uid', String(uid)]
}
