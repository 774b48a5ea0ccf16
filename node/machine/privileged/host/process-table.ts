/** Reads start times, parents and command lines of processes from /proc. Zombies count as gone. */
import { readdirSync, readFileSync } from 'node:fs'

/**
 * Identifies a process by pid and start time (in clock ticks since boot), so that another one with the same pid is
 * never mistaken for it.
 */
export interface ProcessId {
  pid: number
  startTime: string
}

/** The fields of /proc/PID/stat that are used here. */
interface Stat {
  state: string
  parent: number
  session: number
  flags: number
  startTime: string
}

/** The kernel's PF_EXITING (include/linux/sched.h). The kernel sets it first when a process exits. */
const EXITING = 0x4
/** PF_KTHREAD. */
const KERNEL_THREAD = 0x200000

/** Reads /proc/PID/stat. Undefined if there is no such process, or only its zombie. */
function statOf(pid: number): Stat | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1')
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
    const state = fields[0] ?? 'Z'
    if (state === 'Z' || state === 'X') return undefined
    return {
      state,
      parent: Number(fields[1]),
      session: Number(fields[3]),
      flags: Number(fields[6]),
      startTime: fields[19] ?? ''
    }
  } catch {
    return undefined
  }
}

/** Identifies a running process. Undefined if it is gone. */
export function identifyProcess(pid: number): ProcessId | undefined {
  const stat = statOf(pid)
  return stat === undefined ? undefined : { pid, startTime: stat.startTime }
}

/** Whether the process with this pid and start time is running. */
export function isAlive(id: ProcessId): boolean {
  return statOf(id.pid)?.startTime === id.startTime
}

/** Whether this process is exiting or gone. A PID namespace's init starts to exit before all other processes in it. */
export function isEnding(id: ProcessId): boolean {
  const stat = statOf(id.pid)
  return stat?.startTime !== id.startTime || (stat.flags & EXITING) !== 0
}

/** Whether a process of this host has started after this one, which has exited. */
export function hasYoungerProcess({ startTime }: ProcessId): boolean {
  const isYounger = (pid: number): boolean => {
    const stat = statOf(pid)
    return stat !== undefined && Number(stat.startTime) >= Number(startTime) && (stat.flags & KERNEL_THREAD) === 0
  }
  const pids = new Set(allPids())
  // A listed process may have started another one, and exited before it was read.
  return [...pids].some(isYounger) || allPids().some((pid) => !pids.has(pid))
}

/** Whether this process is stopped by SIGSTOP or a debugger. */
export function isStopped(id: ProcessId): boolean {
  const stat = statOf(id.pid)
  return stat?.startTime === id.startTime && /^[Tt]$/.test(stat.state)
}

/** Sends a signal, unless the pid has been reused. Returns false if the process is gone. */
export function signalProcess(id: ProcessId, signal: NodeJS.Signals): boolean {
  if (!isAlive(id)) return false
  try {
    return process.kill(id.pid, signal)
  } catch {
    return false
  }
}

/** The parent pid. Undefined if the process is gone. */
export function parentOf(pid: number): number | undefined {
  return statOf(pid)?.parent
}

/** The pids of all processes of this host. */
export function allPids(): number[] {
  return readdirSync('/proc')
    .filter((entry) => /^[0-9]+$/.test(entry))
    .map(Number)
}

/** Identifies the pids that are running, oldest first. The order holds even after pids have wrapped around. */
export function identifyProcesses(pids: readonly number[]): ProcessId[] {
  const running = pids.flatMap((pid) => identifyProcess(pid) ?? [])
  return running.sort((a, b) => Number(a.startTime) - Number(b.startTime) || a.pid - b.pid)
}

/** The children of a process among `candidates` (by default all processes), oldest first. */
export function childrenOf(pid: number, candidates: readonly number[] = allPids()): ProcessId[] {
  return identifyProcesses(candidates.filter((candidate) => statOf(candidate)?.parent === pid))
}

/** The processes in a leader's session, and its children that have left it, oldest first. */
export function sessionOf(leader: number): ProcessId[] {
  const isMember = (stat: Stat | undefined): boolean => stat?.session === leader || stat?.parent === leader
  return identifyProcesses(allPids().filter((pid) => isMember(statOf(pid))))
}

/** The pids of a process in its PID namespaces, the innermost last. Empty if it is gone. */
export function namespacePids(pid: number): number[] {
  try {
    const [, pids] = /^NSpid:\t(.+)$/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1')) ?? []
    return pids?.split('\t').map(Number) ?? [pid]
  } catch {
    return []
  }
}

/** The command line of a process as a list. Empty if it is gone. */
export function commandLine(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1)
  } catch {
    return []
  }
}
