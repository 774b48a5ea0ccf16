/** Finds processes of jobs by their cgroup, for tests that signal or kill them. */
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import {
  allPids,
  commandLine,
  identifyProcesses,
  isAlive,
  type ProcessId,
  signalProcess
} from '../../node/machine/privileged/host/process-table.ts'
import { jobName, ownerName } from '../../node/lease/work/names.ts'
import { TIMEOUT_MS } from './_running.ts'
import { until } from './process.ts'

/**
 * Processes in the cgroups of a node's leases, oldest first.
 * @param fits chooses by command line.
 * @param name cgroup of one lease; by default all
 */
export function processesOf(peer: string, fits: (argv: string[]) => boolean, name = ''): ProcessId[] {
  const cgroup = `/swarm-${ownerName(peer)}/`
  const isInside = (pid: number): boolean => inCgroup(pid, cgroup + name) || inCgroup(pid, `${cgroup}packed/${name}`)
  return identifyProcesses(allPids().filter((pid) => isInside(pid) && fits(commandLine(pid))))
}

/** The process `python main.py` of an attempt, without the tools that start it. */
export function programOf(peer: string, job: string, attempt: number): ProcessId | undefined {
  const isProgram = (argv: string[]): boolean =>
    basename(argv[0] ?? '').startsWith('python') &&
    argv.at(-1) === 'main.py' &&
    !argv.some((word) => word.endsWith('/enter.py'))
  return processesOf(peer, isProgram, jobName(peer, job, attempt))[0]
}

/** Sends SIGUSR1, for which the programs of `_programs.ts` wait before they end. */
export function signalProgram(program: ProcessId): void {
  signalProcess(program, 'SIGUSR1')
}

/** Resolves when the process has ended. */
export async function waitForExit(id: ProcessId): Promise<void> {
  await until(`pid ${id.pid} to be gone`, () => !isAlive(id) || undefined, TIMEOUT_MS)
}

function inCgroup(pid: number, part: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(part)
  } catch {
    return false
  }
}
