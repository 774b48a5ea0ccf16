/**
 * Graceful shutdown of a program. A helper, `node/python/_swarm_shutdown`, signals its processes from inside the
 * sandbox, which needs no privileges and works the same in every kind of sandbox.
 */
import {
  hasYoungerProcess,
  namespacePids,
  parentOf,
  type ProcessId,
  sessionOf
} from '../../machine/privileged/host/process-table.ts'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { SandboxPaths, RUNTIME_PYTHON } from '../sandbox/spec.ts'

/** How long the helper gets to kill the program. It runs as the job's user, so the job can obstruct it. */
const KILL_TIMEOUT_MS = 2000
/** The helper's exit codes; see its `main.py`. */
const EXIT_HANDLED = 10
const EXIT_UNFINISHED = 11

/** A program's processes, by their pids inside the sandbox. */
export interface ProgramPids {
  /** The PID of the program's main process. Empty if all processes have already received SIGTERM. */
  first: number[]
  /** All processes in the program's session. */
  session: number[]
}

/** Asks the helper to wait for what a program has left running. `mark` is a variable of the program, as NAME=VALUE. */
interface BackgroundRequest extends Pick<ProgramPids, 'session'> {
  mark: string
}

type HelperRequest = ProgramPids | BackgroundRequest

export type StartHelper = (request: HelperRequest) => Promise<SandboxProcess>

/** How a program's background processes ended. */
export interface BackgroundEnd {
  /** Whether one was stopped that may have had work left. */
  isUnfinished: boolean
  /** See `DriverExit.hasHandledStop`. */
  hasHandledStop: boolean
}

export function shutdownSpec(request: HelperRequest, logFile: string, root: string): ExecSpec {
  const script = `${root}${SandboxPaths.swarm}/_swarm_shutdown/main.py`
  return {
    argv: [root + RUNTIME_PYTHON, '-I', '-S', script, JSON.stringify(request)],
    env: { LANG: 'C.UTF-8' },
    cwd: '/',
    stdout: logFile
  }
}

/**
 * Resolves when all of the program's processes have exited, or were killed at the deadline. If the helper fails, as in
 * a sandbox that is out of PIDs, only the main process gets SIGTERM.
 * @param isSignaled whether all processes have already received SIGTERM. A second one would interrupt their handlers.
 * @returns whether the program handled the signal, and no write was interrupted
 */
export async function shutDown(
  program: SandboxProcess,
  startHelper: StartHelper | undefined,
  deadline: Promise<void>,
  isSignaled: boolean
): Promise<boolean> {
  const helper = startHelper && (await tryToStart(startHelper, program.pid, isSignaled))
  const code = helper && (await followHelper(helper, deadline))
  const isDone = code === 0 || code === EXIT_HANDLED
  if (!isDone && !isSignaled) program.kill('SIGTERM')
  const hasExited = await Promise.race([program.exited.then(() => true), deadline.then(() => false)])
  if (!hasExited) program.kill('SIGKILL')
  return code === EXIT_HANDLED
}

/**
 * Resolves when the processes that a program has left running have exited, or were stopped because all were idle.
 * @param program has exited
 * @param stop shuts them down once `requested` resolves, and kills them at the `deadline`
 */
export async function awaitBackground(
  program: ProcessId,
  mark: string,
  startHelper: StartHelper,
  stop: { requested: Promise<void>; deadline: Promise<void> }
): Promise<BackgroundEnd> {
  // Most programs leave nothing, and the helper would delay their end.
  if (!hasYoungerProcess(program)) return { isUnfinished: false, hasHandledStop: false }
  const { session } = programPids(program.pid)
  const helper = await startHelper({ session, mark }).catch(() => undefined)
  void stop.requested.then(() => helper?.stdin.write('\n'))
  const code = helper && (await followHelper(helper, stop.deadline))
  const hasFailed = code !== 0 && code !== EXIT_HANDLED
  const isUnfinished = code === EXIT_UNFINISHED || (hasFailed && sessionOf(program.pid).length > 0)
  return { isUnfinished, hasHandledStop: code === EXIT_HANDLED }
}

async function tryToStart(
  start: StartHelper,
  leader: number,
  isSignaled: boolean
): Promise<SandboxProcess | undefined> {
  const { first, session } = programPids(leader)
  if (session.length === 0) return undefined
  return await start({ first: isSignaled ? [] : first, session }).catch(() => undefined)
}

/** The session leader is either the program's main process, or its parent outside the sandbox's PID namespace. */
function programPids(leader: number): ProgramPids {
  const processes = sessionOf(leader).map(({ pid }) => ({ pid, pids: namespacePids(pid) }))
  const depth = Math.max(...processes.map(({ pids }) => pids.length))
  const sandboxProcesses = processes.filter(({ pids }) => pids.length === depth)
  const first = sandboxProcesses.find(({ pid }) => pid === leader || parentOf(pid) === leader)
  return { first: first?.pids.slice(-1) ?? [], session: sandboxProcesses.flatMap(({ pids }) => pids.slice(-1)) }
}

/** Resolves with the helper's exit code. */
async function followHelper(helper: SandboxProcess, deadline: Promise<void>): Promise<number | null> {
  helper.stdin.on('error', () => {})
  await Promise.race([helper.exited, deadline])
  helper.stdin.end()
  using _ = setTimeout(() => helper.kill('SIGKILL'), KILL_TIMEOUT_MS)
  return (await helper.exited).code
}
