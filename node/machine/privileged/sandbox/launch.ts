/**
 * Starts bubblewrap and the first program of its sandbox. bwrap itself runs only a shell that keeps the sandbox open and
 * has no capabilities. It cannot start the program: under Ubuntu's AppArmor profile, what bwrap starts may not even
 * change its user. So the first program enters from outside, like all later ones.
 */
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { ProcessGroups } from '../cgroup.ts'
import { enter, type Program, sandboxProcess, start, type StartedProgram } from './child.ts'
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { identifyProcess, type ProcessId } from '../host/process-table.ts'
import type { Names } from '../names.ts'
import { seccompProgram } from './seccomp.ts'
import type { SandboxProcess } from '../verbs.ts'

/**
 * bwrap's descriptors. It reads its arguments from the first, so that they are not in its command line, and the seccomp
 * filter from the second. It writes the pid of the sandbox's first process to the third.
 */
const ARGS_FD = 4
const SECCOMP_FD = 5
const INFO_FD = 6

/**
 * The shell script that holds the sandbox open. It confirms that the mounts are ready, and exits when its stdin closes.
 */
const KEEP_OPEN_SCRIPT = 'echo started >&3; read _'

/** A sandbox whose first program runs. */
export interface Launched {
  /** PID 1 of its PID namespace, as the host sees it. */
  init: ProcessId
  /** The first program. The sandbox ends when it exits. Undefined if it exited before it could be looked up. */
  program: ProcessId | undefined
  process: SandboxProcess
}

/** How to run bwrap. */
export interface Bubblewrap {
  /** Wrappers that set up namespaces, then exec bwrap. */
  before: string[]
  args: string[]
  /** Host file for its errors. */
  logFile: string
  /** The descriptors that `args` mount, which follow `INFO_FD`. bwrap closes each once it is mounted. */
  bound: number[]
}

/** Creates a sandbox in the job's cgroup, and resolves once the first program has read its environment. */
export async function launch(
  cgroups: ProcessGroups,
  names: Names,
  bwrap: Bubblewrap,
  firstProgram: Program
): Promise<Launched> {
  const bwrapProcess = await startBwrap(cgroups, names, bwrap)
  const close = async (): Promise<void> => {
    bwrapProcess.child.stdin?.end()
    await bwrapProcess.ended
  }
  try {
    const init = await readInit(bwrapProcess.pipes[INFO_FD - ARGS_FD] as Duplex)
    const started = await enter(cgroups, names, init, { ...firstProgram, task: 'first' })
    const program = started.program()
    const running = sandboxProcess(started, program, init)
    const exited = Promise.allSettled([running.exited])
      .then(close)
      .then(() => running.exited)
    return { init, program, process: { ...running, pid: bwrapProcess.child.pid ?? -1, exited } }
  } catch (error) {
    await close()
    throw error
  }
}

function startBwrap(
  cgroups: ProcessGroups,
  names: Names,
  { before, args, logFile, bound }: Bubblewrap
): Promise<StartedProgram> {
  const filter = seccompProgram()
  const allArgs = [...args, '--cap-drop', 'ALL', '--info-fd', String(INFO_FD)]
  // Without root there is only one uid, so the job would own the directories that bwrap creates.
  if (names.userNamespaces !== undefined) allArgs.push('--remount-ro', '/dev', '--remount-ro', '/')
  if (filter !== undefined) allArgs.push('--seccomp', String(SECCOMP_FD))
  return start(cgroups, names.cgroup, {
    argv: [...before, tool('bwrap'), '--args', String(ARGS_FD), '--', '/bin/sh', '-c', KEEP_OPEN_SCRIPT],
    env: '',
    stdout: 'ignore',
    stderr: logFile,
    more: [allArgs.map((arg) => `${arg}\0`).join(''), filter ?? '', undefined],
    last: bound
  })
}

/** Finds the sandbox's first process. bwrap writes `{"child-pid": N, …}`. */
async function readInit(pipe: Duplex): Promise<ProcessId> {
  const match = /"child-pid"\s*:\s*([0-9]+)\s*[,}]/.exec(await text(pipe))
  const init = match === null ? undefined : identifyProcess(Number(match[1]))
  if (init === undefined) throw new PrivilegedError('sandbox-failed', 'bubblewrap has no first process')
  return init
}
