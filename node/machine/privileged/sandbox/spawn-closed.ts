/** Spawns programs that inherit none of this process's open files. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync, readdirSync, readlinkSync } from 'node:fs'
import { PrivilegedError } from '../error.ts'
import { parentOf } from '../host/process-table.ts'

/**
 * Descriptors of this process that a child would inherit. LevelDB opens its files without O_CLOEXEC, and a shell may
 * leave pipes open.
 */
const inherited = new Set<number>()
const MAX_SPAWNS = 20

/** The pids of the spawned programs that still run. */
const running = new Set<number>()

/** Whether a process belongs to a job of this node. Orphans count too, since every sandbox adopts its own. */
export function isSandboxed(pid: number): boolean {
  for (let at: number | undefined = pid; at !== undefined; at = parentOf(at)) if (running.has(at)) return true
  return false
}

/** For a program that the monitor has spawned for this node. */
export function trackSandboxed(pid: number, exited: Promise<unknown>): void {
  running.add(pid)
  void exited.then(() => running.delete(pid))
}

function track(child: ChildProcess): ChildProcess {
  const { pid } = child
  if (pid === undefined) return child
  running.add(pid)
  return child.once('exit', () => running.delete(pid))
}

/**
 * Spawns a program that has the descriptors of `stdio` and no others. Through an inherited one a job could read and
 * write the node's own store. Node closes none of them, so /dev/null takes their places. The list of inherited
 * descriptors can be out of date. So the child is checked while it still waits for its environment, and if it has
 * inherited one, it is killed and spawned again.
 */
export function spawnClosed(file: string, args: string[], stdio: Array<'pipe' | 'ignore' | number>): ChildProcess {
  const nothing = openSync('/dev/null', 'r')
  try {
    for (let spawns = 1; spawns <= MAX_SPAWNS; spawns++) {
      const length = Math.max(stdio.length, ...[...inherited].map((fd) => fd + 1))
      const all = Array.from({ length }, (_, fd) => stdio[fd] ?? (inherited.has(fd) ? nothing : 'ignore'))
      const child = spawn(file, args, { cwd: '/', env: {}, detached: true, stdio: all })
      const found = child.pid === undefined ? [] : inheritedBy(child.pid, stdio.length)
      if (found.length === 0) return track(child)
      for (const fd of found) inherited.add(fd)
      child.kill('SIGKILL')
      for (const stream of child.stdio) stream?.destroy()
    }
  } finally {
    closeSync(nothing)
  }
  throw new PrivilegedError('sandbox-failed', 'descriptors of this node would stay open in a job')
}

/**
 * Descriptors of a child, from `first` on, that are the same file in this process. A file that the child opened itself
 * is another one, or has another number.
 */
function inheritedBy(pid: number, first: number): number[] {
  const target = (of: number | 'self', fd: number): string | undefined => {
    try {
      return readlinkSync(`/proc/${of}/fd/${fd}`)
    } catch {
      return undefined
    }
  }
  const numbers = readdirSync(`/proc/${pid}/fd`).map(Number)
  return numbers.filter((fd) => {
    const theirs = fd < first ? undefined : target(pid, fd)
    return theirs !== undefined && theirs !== '/dev/null' && theirs === target('self', fd)
  })
}
