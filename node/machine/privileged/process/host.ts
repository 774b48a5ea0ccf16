/** What a host gives to process sandboxes: a Python, Landlock, other users and a place for their files. */
import { execFile } from 'node:child_process'
import { accessSync, constants, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { PrivilegedError } from '../error.ts'
import { HELPER_MS } from '../host/awake.ts'
import { readText } from '../host/read.ts'
import type { PrivilegedOptions } from '../jobs.ts'
import { type UidRange, uidRange } from './users.ts'

/** Arguments of Python that run the supervisor. */
export const SUPERVISOR = ['-I', '-S', '-B', '-X', 'utf8', fileURLToPath(new URL('./supervisor', import.meta.url))]

/** Ray's sockets lie below, and the path of a socket has at most 107 bytes. Scripts take it unquoted. */
const SHORT_PATH = /^[\w/.-]{2,13}$/

export interface ProcessOptions extends PrivilegedOptions {
  /** A Python to try after that of the system. */
  python?: string
  /** Uses no newer Landlock ABI than this, and none with 0; for tests. */
  maxLandlock?: number
}

export interface ProcessHost {
  python: string
  /** The version of Landlock's ABI. 0 without Landlock. */
  landlock: number
  /** What a supervisor can get of a job: its held system calls, its memory and its descriptors. */
  broker: Array<'listener' | 'memory' | 'descriptors'>
  /** Undefined if jobs run as the node's user. */
  uids: UidRange | undefined
}

export async function probeProcessHost({ python, maxLandlock = Infinity }: ProcessOptions): Promise<ProcessHost> {
  const versions = [14, 13, 12, 11, 10, 9].map((minor) => `python3.${minor}`)
  for (const command of ['/usr/bin/python3', ...(python === undefined ? [] : [python]), 'python3', ...versions]) {
    const asked = promisify(execFile)(command, [...SUPERVISOR, 'probe'], { timeout: HELPER_MS })
    const found = await asked.then(({ stdout }) => JSON.parse(stdout) as ProcessHost).catch(() => undefined)
    if (found !== undefined) return { ...found, landlock: Math.min(found.landlock, maxLandlock), uids: uidRange() }
  }
  throw new PrivilegedError('missing-tool', 'Python 3.9 or newer with ctypes is missing: apt-get install python3')
}

export function isBelow(path: string, folder: string): boolean {
  return `${path}/`.startsWith(folder.endsWith('/') ? folder : `${folder}/`)
}

/** Whether every user can get to a path. */
export function isPublic(path: string): boolean {
  const isOpen = (at: string): boolean => {
    const stats = statSync(at)
    return (!stats.isDirectory() || (stats.mode & 0o001) !== 0) && (at === '/' || isOpen(dirname(at)))
  }
  return isOpen(path) && isOpen(realpathSync(path))
}

/** Where sandboxes have their folders. /var/tmp comes before /tmp, which is often in memory. */
export function findScratch(): string | undefined {
  return [process.env.TMPDIR ?? '', '/var/tmp', '/tmp'].flatMap((candidate) => {
    try {
      const path = realpathSync(candidate)
      accessSync(path, constants.W_OK)
      const { mode } = statSync(path)
      // Without the sticky bit, a job's user could swap the folders in which the node works.
      const suitsUsers = uidRange() === undefined || (isPublic(path) && (mode & 0o1002) !== 0o002)
      const isFit = candidate.startsWith('/') && SHORT_PATH.test(path) && !isBelow(path, '/dev') && !isNoexec(path)
      return isFit && suitsUsers ? [path] : []
    } catch {
      return []
    }
  })[0]
}

function isNoexec(path: string): boolean {
  const mounts = [...readText('/proc/self/mounts').matchAll(/^\S+ (\S+) \S+ (\S+)/gm)]
  return /\bnoexec\b/.test(mounts.findLast(([, place = '']) => isBelow(path, place))?.[2] ?? '')
}
