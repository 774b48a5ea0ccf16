/** Spawns programs that inherit none of this process's open files. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync, readdirSync, readlinkSync } from 'node:fs'
import { PrivilegedError } from '../error.ts'
import { parentOf } from '../host/process-table.ts'

/**
 * Descriptors of this process that a child would inherit. LevelDB opens its files without O_CLOEXEC, and a shell may
 * leave pipes open.
 */
const inheritedFds = new Set<number>()
const MAX_SPAWNS = 20

/** The pids of the spawned programs that still run. */
const runningPids = new Set<number>()

/**
 * Whether a process belongs to a job of this node. Orphans count too, since they are reparented within their sandbox.
 */
export function isSandboxed(pid: number): boolean {
  for (let ancestor: number | undefined = pid; ancestor !== undefined; ancestor = parentOf(ancestor))
    if (runningPids.has(ancestor)) return true
  return false
}

/** Registers a program that the monitor has spawned for this node. */
export function trackSandboxed(pid: number, exited: Promise<unknown>): void {
  runningPids.add(pid)
  void exited.then(() => runningPids.delete(pid))
}

function track(child: ChildProcess): ChildProcess {
  const { pid } = child
  if (pid === undefined) return child
  runningPids.add(pid)
  return child.once('exit', () => runningPids.delete(pid))
}

/**
 * Spawns a program with only the descriptors in `stdio`. Through an inherited one, a job could read and write the
 * node's database. Node cannot close them, so they are replaced with /dev/null. The list of inherited descriptors can
 * be stale, so the child is checked while it still waits for its environment. If it has inherited one, it is killed and
 * spawned again.
 */
export function spawnClosed(file: string, args: string[], stdio: Array<'pipe' | 'ignore' | number>): ChildProcess {
  const devNull = openSync('/dev/null', 'r')
  try {
    for (let spawns = 1; spawns <= MAX_SPAWNS; spawns++) {
      const length = Math.max(stdio.length, ...[...inheritedFds].map((fd) => fd + 1))
      const childStdio = Array.from({ length }, (_, fd) => stdio[fd] ?? (inheritedFds.has(fd) ? devNull : 'ignore'))
      const child = spawn(file, args, { cwd: '/', env: {}, detached: true, stdio: childStdio })
      const leakedFds = child.pid === undefined ? [] : inheritedBy(child.pid, stdio.length)
      if (leakedFds.length === 0) return track(child)
      for (const fd of leakedFds) inheritedFds.add(fd)
      child.kill('SIGKILL')
      for (const stream of child.stdio) stream?.destroy()
    }
  } finally {
    closeSync(devNull)
  }
  throw new PrivilegedError('sandbox-failed', 'descriptors of this node would stay open in a job')
}

/**
 * The child's descriptors, from `firstFd` on, that refer to the same file in this process. A file that the child opened
 * itself has a different path or descriptor number.
 */
function inheritedBy(pid: number, firstFd: number): number[] {
  const target = (owner: number | 'self', fd: number): string | undefined => {
    try {
      return readlinkSync(`/proc/${owner}/fd/${fd}`)
    } catch {
      return undefined
    }
  }
  const numbers = readdirSync(`/proc/${pid}/fd`).map(Number)
  return numbers.filter((fd) => {
    const childTarget = fd < firstFd ? undefined : target(pid, fd)
    return childTarget !== undefined && childTarget !== '/dev/null' && childTarget === target('self', fd)
  })
}
