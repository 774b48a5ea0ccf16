/**
 * Starts a program as a job's user, without exposing its environment to other processes, and watches it until it exits.
 */
import type { ChildProcess } from 'node:child_process'
import { closeSync, constants as files, fstatSync, openSync } from 'node:fs'
import { constants } from 'node:os'
import { basename } from 'node:path'
import { type Duplex, PassThrough } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { parseSignal } from '../arguments/schema.ts'
import { AwakeTimer, HELPER_TIMEOUT_MS } from '../host/awake.ts'
import type { ProcessGroups } from '../cgroup.ts'
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { childrenOf, type ProcessId, signalProcess } from '../host/process-table.ts'
import { nsenterRootArgs, type Names } from '../names.ts'
import { seccompProgram } from './seccomp.ts'
import { spawnClosed } from './spawn-closed.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'

const ENTER_SCRIPT = fileURLToPath(new URL('./enter.py', import.meta.url))

/** The descriptor over which a program receives its environment, and confirms that it has it. */
const ENV_FD = 3

/**
 * The first step, which `sh` runs as root outside the sandbox. It exits if the node has already died; from here on the
 * node's death kills it (see `joinCgroups`). It joins the cgroups named before `--`, turns core dumps off, raises the
 * open file limit to the host's maximum, and makes the job the first choice of the host's OOM killer. Then it execs the
 * program after `--`, with an empty environment. It ignores SIGTERM, which Slurm sends to every process.
 */
const JOIN_SCRIPT = `[ "$PPID" = "$1" ] || exit 125
shift
trap '' TERM
ulimit -c 0
ulimit -S -n "$(ulimit -H -n)"
echo 500 >/proc/self/oom_score_adj
while [ "$1" != -- ]; do
  echo $$ >"$1" || exit 125
  shift
done
shift
exec /usr/bin/env -i "$@"`

/**
 * An argv that joins the cgroups of `procsFiles` and then execs `argv`, with an empty environment. The steps only exec
 * and never fork, so the parent-death signal applies from the start, long before bwrap's own `--die-with-parent`.
 */
function joinCgroups(procsFiles: string[], argv: string[]): [string, ...string[]] {
  const joinArgv = ['/bin/sh', '-c', JOIN_SCRIPT, 'sh', String(process.pid), ...procsFiles, '--', ...argv]
  return [tool('setpriv'), '--pdeathsig=KILL', '--', ...joinArgv]
}

/** A program to run in a sandbox, as the job's user. */
export interface Program
  extends Pick<ExecSpec, 'argv' | 'env' | 'cwd' | 'stdin'>,
    Pick<StartSpec, 'stdout' | 'stderr'> {
  task?: ExecSpec['task'] | 'first'
  uid: number
  /** The user's supplementary groups. */
  groups?: readonly number[]
  /** The sandbox folder to use as the program's root directory. */
  root?: string
}

/**
 * Starts a program in the sandbox whose first process is `init`. `enter.py` drops root before it runs anything from the
 * sandbox, and then execs the program. nsenter only selects the PID namespace, which `enter.py` forks into. The
 * environment is passed over a descriptor, so that it never appears in a command line or a privileged process: with
 * LD_PRELOAD, a job could run its code as root.
 */
export function enter(
  cgroups: ProcessGroups,
  names: Names,
  init: ProcessId,
  program: Program
): Promise<StartedProgram> {
  const { argv, env, cwd, task = 'run', uid, groups = [], root = '/', stdin, stdout, stderr } = program
  const [python = '', ...args] = task === 'serve' ? argv : [tool('python3'), ...argv]
  const enterTask = stdin === 'pipe' ? 'feed' : task
  const enterArgs = [enterTask, String(init.pid), init.startTime, root, String(uid), groups.join(), cwd]
  // Only the task 'serve', which runs Swarm's own shell or SSH server, needs site packages. Without them, Python starts
  // in half the time.
  const flags = task === 'serve' ? ['-I'] : ['-I', '-S']
  const nsenter = [tool('nsenter'), ...nsenterRootArgs(names), '-t', String(init.pid), '-p', '--no-fork', '--']
  const innerFd = names.userNamespaces?.innerFd
  return start(cgroups, names.cgroup, {
    argv: [
      ...nsenter,
      ...(innerFd === undefined ? [] : [tool('unshare'), '--mount', '--']),
      python,
      ...flags,
      ENTER_SCRIPT,
      innerFd === undefined ? 'root' : 'userns',
      ...enterArgs,
      ...args
    ],
    env: encodeEnvironment(env),
    stdin,
    stdout,
    stderr,
    more: [seccompProgram() ?? ''],
    last: innerFd === undefined ? [] : [innerFd]
  })
}

/** Encodes an environment for `enter.py`. Throws `bad-argument` for variables that `execve` cannot pass. */
export function encodeEnvironment(env: Record<string, string>): string {
  const variables = Object.entries(env)
  for (const [name, value] of variables) {
    if (!/^[^=]+$/.test(name) || name.includes('\0')) {
      throw new PrivilegedError(
        'bad-argument',
        `environment variable ${JSON.stringify(name)}: a name is not empty, and has no = or NUL`
      )
    }
    if (value.includes('\0')) throw new PrivilegedError('bad-argument', `environment variable ${name} has a NUL in it`)
  }
  return variables.map(([name, value]) => `${name}=${value}\0`).join('')
}

/** Opens a host file for a program's output, append-only with mode 0600. Rejects symlinks and hard links. */
export function openLog(path: string): number {
  const { O_WRONLY, O_APPEND, O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_NOCTTY } = files
  try {
    // Without O_NONBLOCK, a FIFO would hold up this process.
    const log = openSync(path, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0o600)
    const stats = fstatSync(log)
    if (stats.isFile() && stats.nlink === 1) return log
    closeSync(log)
  } catch (error) {
    if (!['ELOOP', 'ENXIO', 'EISDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
  throw new PrivilegedError('bad-argument', `the log ${JSON.stringify(basename(path))} is a link or no regular file`)
}

/** A program to start in the cgroups of a job. */
export interface StartSpec {
  argv: string[]
  /** The encoded environment (see `encodeEnvironment`), which is sent over `ENV_FD`. */
  env: string
  stdin?: ExecSpec['stdin'] | undefined
  /** Path of a host file, a descriptor that the caller still owns, 'pipe' (for stdout only) or 'ignore'. */
  stdout: string | number
  stderr: string | number
  /**
   * Extra pipes, from descriptor 4 up: the content to write to each, or undefined for a pipe that this process reads.
   */
  more?: (string | Buffer | undefined)[]
  /** Descriptors to pass after those of `more`. The caller still owns them. */
  last?: number[]
}

/** The exit code of a program, or the signal that ended it. */
interface ExitStatus {
  code: number | null
  signal: NodeJS.Signals | null
}

/** A program that has its environment and is about to run. */
export interface StartedProgram {
  child: ChildProcess
  /**
   * Resolves on exit. It is set up at spawn, because a short program can exit before its caller attaches a listener.
   */
  ended: SandboxProcess['exited']
  /** The pipes of `StartSpec.more`, in order. */
  pipes: Duplex[]
  /** Finds the program itself, the child of `child`. Undefined if it is gone. */
  program: () => ProcessId | undefined
}

/**
 * Spawns a program, and resolves once it has read its environment. Rejects with `sandbox-failed` if it exits before
 * that. The program runs in its own session: it has no controlling terminal to type into, and Ctrl+C at the node does
 * not reach it.
 */
export async function start(cgroups: ProcessGroups, cgroupPath: string, spec: StartSpec): Promise<StartedProgram> {
  const openedFds: number[] = []
  const open = (output: string | number): number | 'pipe' | 'ignore' => {
    if (typeof output === 'number' || output === 'pipe' || output === 'ignore') return output
    openedFds.push(openLog(output))
    return openedFds.at(-1) as number
  }
  const oomKillsAtStart = cgroups.oomKills(cgroupPath)
  try {
    const extraPipes = spec.more ?? []
    const outputs = [open(spec.stdout), open(spec.stderr)]
    const [file, ...rest] = joinCgroups(cgroups.procsFiles(cgroupPath), spec.argv)
    const child = spawnClosed(file, rest, [
      spec.stdin ?? 'pipe',
      ...outputs,
      'pipe',
      ...extraPipes.map(() => 'pipe' as const),
      ...(spec.last ?? [])
    ])
    child.stdin?.on('error', () => {})
    const ended = new Promise<ExitStatus>((resolve) => {
      child.once('exit', (code, signal) => resolve(signal === null ? decodeExitCode(code) : { code, signal }))
    })
    const pipes = extraPipes.map((text, index) => writeToPipe(child.stdio[ENV_FD + 1 + index] as Duplex, text))
    const envPipe = writeToPipe(child.stdio[ENV_FD] as Duplex, spec.env)
    await waitForStart(child, envPipe)
    return {
      child,
      // The OOM victim can be another process: when a Ray actor is killed, the program exits with a code of its own.
      ended: ended.then((end) => ({ ...end, oomKilled: cgroups.oomKills(cgroupPath) > oomKillsAtStart })),
      pipes,
      program: () => childrenOf(child.pid ?? -1, cgroups.pids(cgroupPath))[0]
    }
  } finally {
    openedFds.forEach(closeSync)
  }
}

function writeToPipe(pipe: Duplex, text: string | Buffer | undefined): Duplex {
  pipe.on('error', () => {})
  if (text !== undefined) pipe.end(text)
  return pipe
}

function waitForStart(child: ChildProcess, envPipe: Duplex): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = new AwakeTimer(() => {
      child.kill('SIGKILL')
      fail(`did not start within ${HELPER_TIMEOUT_MS} ms`)
    }, HELPER_TIMEOUT_MS)
    const fail = (reason: string, cause?: unknown): void => {
      timer.clear()
      reject(new PrivilegedError('sandbox-failed', `the program in the sandbox ${reason}`, cause))
    }
    child.once('error', (cause) => fail(`cannot be started: ${cause.message}`, cause))
    // `close` comes after all data. A program that started and ended at once has confirmed its environment by then.
    envPipe.once('close', () => {
      const failEarly = (status: string): void => fail(`exited before it started (${status}); see its log file`)
      if (child.signalCode !== null || child.exitCode !== null) failEarly(child.signalCode ?? `exit ${child.exitCode}`)
      else child.once('exit', (code, signal) => failEarly(signal ?? `exit ${code}`))
    })
    envPipe.once('data', () => {
      timer.clear()
      resolve()
    })
  })
}

/**
 * Wraps a started program as a `SandboxProcess`.
 * @param killTarget gets SIGKILL in place of the program: PID 1 of a sandbox, so that all of the sandbox dies
 */
export function sandboxProcess(
  { child, ended: exited }: StartedProgram,
  program: ProcessId | undefined,
  killTarget = program
): SandboxProcess {
  return {
    pid: child.pid ?? -1,
    stdin: child.stdin ?? new PassThrough().resume(),
    ...(child.stdout === null ? {} : { stdout: child.stdout }),
    exited,
    kill(requestedSignal) {
      const signal = parseSignal(requestedSignal, 'the argument of kill')
      const target = signal === 'SIGKILL' ? killTarget : program
      if (target === undefined || !signalProcess(target, signal)) child.kill(signal)
      // The parent may have been stopped with its program, and would not notice its exit.
      if (signal === 'SIGKILL') child.kill('SIGCONT')
    }
  }
}

/** Signals that terminate a program by default. */
const FATAL_SIGNALS = /^SIG(HUP|INT|QUIT|ILL|ABRT|BUS|FPE|KILL|SEGV|PIPE|ALRM|TERM)$/

/**
 * Decodes an exit code. A shell exits with 128 + N if signal N killed its program. A program that exits with such a
 * code itself looks the same.
 */
export function decodeExitCode(code: number | null): ExitStatus {
  const [signal] =
    Object.entries(constants.signals).find(
      ([name, signalNumber]) => FATAL_SIGNALS.test(name) && code === 128 + signalNumber
    ) ?? []
  return signal === undefined ? { code, signal: null } : { code: null, signal: signal as NodeJS.Signals }
}
