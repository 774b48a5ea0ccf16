/** Detects what a host offers for process sandboxes: Python, Landlock, spare uids and a scratch directory. */
import { execFile } from 'node:child_process'
import { accessSync, constants, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { PrivilegedError } from '../error.ts'
import { HELPER_TIMEOUT_MS } from '../host/awake.ts'
import { readText } from '../host/read.ts'
import { isWithin } from '../host/within.ts'
import type { PrivilegedOptions } from '../jobs.ts'
import { type UidRange, uidRange } from './users.ts'

/** Python arguments that run the supervisor, the program that starts and monitors a sandbox's processes. */
export const SUPERVISOR_ARGS = ['-I', '-S', '-B', '-X', 'utf8', fileURLToPath(new URL('./supervisor', import.meta.url))]

/**
 * A scratch path must be short and plain: Ray's sockets are below it, a socket path has at most 107 bytes, and scripts
 * use it unquoted.
 */
const SHORT_PATH = /^[\w/.-]{2,13}$/

export interface ProcessOptions extends PrivilegedOptions {
  /** A Python to try after the system's. */
  python?: string
  /** Caps the Landlock ABI version; 0 disables Landlock. For tests. */
  maxLandlock?: number
}

export interface ProcessHost {
  python: string
  /** The version of Landlock's ABI. 0 without Landlock. */
  landlock: number
  /** What a supervisor can access in a job: its intercepted system calls, its memory and its descriptors. */
  broker: Array<'listener' | 'memory' | 'descriptors'>
  /** Undefined if jobs run as the node's user. */
  uids: UidRange | undefined
}

export async function probeProcessHost({ python, maxLandlock = Infinity }: ProcessOptions): Promise<ProcessHost> {
  const versions = [14, 13, 12, 11, 10, 9].map((minor) => `python3.${minor}`)
  for (const command of ['/usr/bin/python3', ...(python === undefined ? [] : [python]), 'python3', ...versions]) {
    const probe = promisify(execFile)(command, [...SUPERVISOR_ARGS, 'probe'], { timeout: HELPER_TIMEOUT_MS })
    const host = await probe.then(({ stdout }) => JSON.parse(stdout) as ProcessHost).catch(() => undefined)
    if (host !== undefined) return { ...host, landlock: Math.min(host.landlock, maxLandlock), uids: uidRange() }
  }
  throw new PrivilegedError('missing-tool', 'Python 3.9 or newer with ctypes is missing: apt-get install python3')
}

/** Whether every user can traverse all directories on a path. */
export function isWorldTraversable(path: string): boolean {
  const isTraversable = (current: string): boolean => {
    const stats = statSync(current)
    return (!stats.isDirectory() || (stats.mode & 0o001) !== 0) && (current === '/' || isTraversable(dirname(current)))
  }
  return isTraversable(path) && isTraversable(realpathSync(path))
}

/** Finds the directory for sandbox folders. /var/tmp is preferred to /tmp, which is often in memory. */
export function findScratch(): string | undefined {
  return [process.env.TMPDIR ?? '', '/var/tmp', '/tmp'].flatMap((candidate) => {
    try {
      const path = realpathSync(candidate)
      accessSync(path, constants.W_OK)
      const { mode } = statSync(path)
      // Without the sticky bit, a job's user could swap the folders in which the node works.
      const isSafeForJobUsers = uidRange() === undefined || (isWorldTraversable(path) && (mode & 0o1002) !== 0o002)
      const isUsable = candidate.startsWith('/') && SHORT_PATH.test(path) && !isWithin(path, '/dev') && !isNoexec(path)
      return isUsable && isSafeForJobUsers ? [path] : []
    } catch {
      return []
    }
  })[0]
}

function isNoexec(path: string): boolean {
  const mounts = [...readText('/proc/self/mounts').matchAll(/^\S+ (\S+) \S+ (\S+)/gm)]
  return /\bnoexec\b/.test(mounts.findLast(([, mountPoint = '']) => isWithin(path, mountPoint))?.[2] ?? '')
}
