/**
 * Starts a program as a job's user, in such a way that no other process sees its environment, and watches it until it
 * ends.
 */
import type { ChildProcess } from 'node:child_process'
import { closeSync, constants as files, fstatSync, openSync } from 'node:fs'
import { constants } from 'node:os'
import { basename } from 'node:path'
import { type Duplex, PassThrough } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { parseSignal } from '../arguments/schema.ts'
import { AwakeTimer, HELPER_MS } from '../host/awake.ts'
import type { ProcessGroups } from '../cgroup.ts'
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { childrenOf, type ProcessId, signalProcess } from '../host/process-table.ts'
import { asRoot, type Names } from '../names.ts'
import { seccompProgram } from './seccomp.ts'
import { spawnClosed } from './spawn-closed.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'

const ENTER = fileURLToPath(new URL('./enter.py', import.meta.url))

/** The descriptor over which a program receives its environment, and confirms that it has it. */
const ENV_FD = 3

/**
 * The first step, which `sh` runs as root outside of the sandbox. It exits if the node is gone already; from here on
 * the node's death kills it (see `joinCgroups`). It joins the cgroups named before `--`, turns core dumps off, allows
 * as many open files as the host does, and makes the job the first choice of the host's OOM killer. Then it becomes the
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
 * An argv that joins the cgroups of `procsFiles` and then becomes `argv`, with an empty environment. The kernel kills
 * it together with this process from its first instruction on, long before bwrap's own `--die-with-parent` holds: the
 * steps replace each other by exec and never fork.
 */
function joinCgroups(procsFiles: string[], argv: string[]): [string, ...string[]] {
  const join = ['/bin/sh', '-c', JOIN_SCRIPT, 'sh', String(process.pid), ...procsFiles, '--', ...argv]
  return [tool('setpriv'), '--pdeathsig=KILL', '--', ...join]
}

/** A program to run in a sandbox, as the job's user. */
export interface Program
  extends Pick<ExecSpec, 'argv' | 'env' | 'cwd' | 'task' | 'stdin'>,
    Pick<Start, 'stdout' | 'stderr'> {
  uid: number
  /** Groups of the user besides its own. */
  groups?: readonly number[]
  /** The folder of the sandbox that is the program's root folder. */
  root?: string
}

/**
 * Starts a program in the sandbox whose first process is `init`. `enter.py` becomes the program, and nothing of the sandbox
 * runs before it has given up root: nsenter only selects the PID namespace, which `enter.py` forks into. The
 * environment comes over a descriptor, so that neither a command line nor a privileged process ever has it: with
 * LD_PRELOAD, a job could run its code as root.
 */
export function enter(cgroups: ProcessGroups, names: Names, init: ProcessId, program: Program): Promise<Started> {
  const { argv, env, cwd, task = 'run', uid, groups = [], root = '/', stdin, stdout, stderr } = program
  const [python = '', ...words] = task === 'serve' ? argv : [tool('python3'), ...argv]
  const place = [task, String(init.pid), init.startTime, root, String(uid), groups.join(), cwd]
  // Only modules of Swarm need further packages, without which Python starts in half the time.
  const flags = task === 'serve' ? ['-I'] : ['-I', '-S']
  const nsenter = [tool('nsenter'), ...asRoot(names), '-t', String(init.pid), '-p', '--no-fork', '--']
  const inner = names.userNamespaces?.innerFd
  return start(cgroups, names.cgroup, {
    argv: [
      ...nsenter,
      ...(inner === undefined ? [] : [tool('unshare'), '--mount', '--']),
      python,
      ...flags,
      ENTER,
      inner === undefined ? 'root' : 'userns',
      ...place,
      ...words
    ],
    env: variableBlock(env),
    stdin,
    stdout,
    stderr,
    more: [seccompProgram() ?? ''],
    last: inner === undefined ? [] : [inner]
  })
}

/** Writes an environment as `enter.py` reads it. Throws `bad-argument` for what `execve` cannot pass on. */
export function variableBlock(env: Record<string, string>): string {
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

/** Opens a host file for a program's output. It is append-only with mode 0600, and must be no link of either kind. */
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
export interface Start {
  argv: string[]
  /** The environment, as the last step before the program reads it. */
  env: string
  stdin?: 'ignore' | undefined
  /** Path of a host file, a descriptor that stays the caller's, 'pipe' (for stdout only) or 'ignore'. */
  stdout: string | number
  stderr: string | number
  /** Descriptors 4 and up: the content that bwrap reads, or undefined for a pipe that this process reads. */
  more?: (string | Buffer | undefined)[]
  /** Descriptors that stay the caller's, and come after those of `more`. */
  last?: number[]
}

/** The exit code of a program, or the signal that ended it. */
interface Ending {
  code: number | null
  signal: NodeJS.Signals | null
}

/** A program that has its environment and is about to run. */
export interface Started {
  child: ChildProcess
  /** Watched from the start, because a short program ends before its caller looks. */
  ended: SandboxProcess['exited']
  /** The pipes of `Start.more`, in order. */
  pipes: Duplex[]
  /** Finds the program itself, the child of `child`. Undefined if it is gone. */
  program: () => ProcessId | undefined
}

/**
 * Spawns a program, and resolves once it has its environment. Rejects with `sandbox-failed` if it ends before that. The
 * program runs in a session of its own: it has no controlling terminal to type into, and Ctrl+C at the node does not
 * reach it.
 */
export async function start(cgroups: ProcessGroups, path: string, what: Start): Promise<Started> {
  const opened: number[] = []
  const open = (output: string | number): number | 'pipe' | 'ignore' => {
    if (typeof output === 'number' || output === 'pipe' || output === 'ignore') return output
    opened.push(openLog(output))
    return opened.at(-1) as number
  }
  const kills = cgroups.oomKills(path)
  try {
    const more = what.more ?? []
    const outputs = [open(what.stdout), open(what.stderr)]
    const [file, ...rest] = joinCgroups(cgroups.procsFiles(path), what.argv)
    const child = spawnClosed(file, rest, [
      what.stdin ?? 'pipe',
      ...outputs,
      'pipe',
      ...more.map(() => 'pipe' as const),
      ...(what.last ?? [])
    ])
    child.stdin?.on('error', () => {})
    const ended = new Promise<Ending>((resolve) => {
      child.once('exit', (code, signal) => resolve(signal === null ? endingOf(code) : { code, signal }))
    })
    const pipes = more.map((text, index) => feed(child.stdio[ENV_FD + 1 + index] as Duplex, text))
    const enter = feed(child.stdio[ENV_FD] as Duplex, what.env)
    await hasStarted(child, enter)
    return {
      child,
      // The victim can be another process: when a Ray actor is killed, its program ends with an exit code of its own.
      ended: ended.then((end) => ({ ...end, oomKilled: cgroups.oomKills(path) > kills })),
      pipes,
      program: () => childrenOf(child.pid ?? -1, cgroups.pids(path))[0]
    }
  } finally {
    opened.forEach(closeSync)
  }
}

function feed(pipe: Duplex, text: string | Buffer | undefined): Duplex {
  pipe.on('error', () => {})
  if (text !== undefined) pipe.end(text)
  return pipe
}

function hasStarted(child: ChildProcess, enter: Duplex): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = new AwakeTimer(() => {
      child.kill('SIGKILL')
      fail(`did not start within ${HELPER_MS} ms`)
    }, HELPER_MS)
    const fail = (why: string, cause?: unknown): void => {
      timer.clear()
      reject(new PrivilegedError('sandbox-failed', `the program in the sandbox ${why}`, cause))
    }
    child.once('error', (cause) => fail(`cannot be started: ${cause.message}`, cause))
    // `close` comes after all data. A program that started and ended at once has confirmed its environment by then.
    enter.once('close', () => {
      const failEarly = (ending: string): void => fail(`exited before it started (${ending}); see its log file`)
      if (child.signalCode !== null || child.exitCode !== null) failEarly(child.signalCode ?? `exit ${child.exitCode}`)
      else child.once('exit', (code, signal) => failEarly(signal ?? `exit ${code}`))
    })
    enter.once('data', () => {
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
  { child, ended: exited }: Started,
  program: ProcessId | undefined,
  killTarget = program
): SandboxProcess {
  return {
    pid: child.pid ?? -1,
    stdin: child.stdin ?? new PassThrough().resume(),
    ...(child.stdout === null ? {} : { stdout: child.stdout }),
    exited,
    kill(given) {
      const signal = parseSignal(given, 'the argument of kill')
      const target = signal === 'SIGKILL' ? killTarget : program
      if (target === undefined || !signalProcess(target, signal)) child.kill(signal)
      // The parent may have been stopped with its program, and would not notice the end.
      if (signal === 'SIGKILL') child.kill('SIGCONT')
    }
  }
}

/** Signals that end a program by default. */
const ENDS = /^SIG(HUP|INT|QUIT|ILL|ABRT|BUS|FPE|KILL|SEGV|PIPE|ALRM|TERM)$/

/**
 * Reads an exit code. That of a shell is 128 and the number of the signal if one ended its program. A program that itself
 * exits with such a code looks the same.
 */
export function endingOf(code: number | null): Ending {
  const [signal] = Object.entries(constants.signals).find(([name, at]) => ENDS.test(name) && code === 128 + at) ?? []
  return signal === undefined ? { code, signal: null } : { code: null, signal: signal as NodeJS.Signals }
}
