/**
 * Runs the program of a job. It is an ordinary process in the sandbox of the lead, and finds Ray through
 * RAY_ADDRESS.
 */
import { statSync } from 'node:fs'
import { LOG_LIMIT_TEXT } from '../../../protocol/limits.ts'
import { lastWords } from '../../core/text/last-words.ts'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { Inside, serviceVariables } from '../sandbox/spec.ts'
import { watchFile } from '../../core/disk/watch-file.ts'
import { withoutMarks } from '../../files/transfer/log-marks.ts'
import type { ImageSettings } from '../image/settings.ts'
import { hostPort } from './ray/arguments.ts'
import { RayPort } from './ray/ports.ts'
import { shutDown, type StartHelper } from './shutdown.ts'
import { copyStderr } from './stderr-copy.ts'
import { lastLines } from './tail.ts'

/** How to start a program. */
export interface DriverOptions {
  /**
   * The program and its arguments, as the user typed them. The program is looked up on the sandbox's PATH, which begins
   * with the job's packages and the managed environment.
   */
  argv: string[]
  /** The job's own variables, including secrets. They reach the program and every actor, and are in no command line. */
  env: Record<string, string>
  /** The head's address in the job's network, such as `100.64.255.1`. */
  headAddress: string
  /** Host file for stdout and stderr. It is append-only, and the job cannot reach it. */
  logFile: string
  /** Host file through which stderr goes, to be marked in the log. Default: it goes straight to `logFile`. */
  stderrFile?: string
  /** The working directory below the sandbox's root, by default `/work`. */
  cwd?: string
  /** Metadata for Ray's own list of jobs. It costs nothing. */
  metadata?: Record<string, string>
  /** Variables for this process and not for its actors, such as its rank. The job's own variables override them. */
  own?: Record<string, string>
  /** The largest size of the log. If it grows beyond, the program is killed. Default 64 MiB. */
  maxLogBytes?: number
  /**
   * Starts the program before its time, even before Ray has started. `argv` has to name a Python script of the job's
   * environment. It does its imports and then waits for `begin`. Only allowed with variables that are `areHarmless`.
   * Default false.
   */
  held?: boolean
  /** What the job's image says of its programs. Absent for a program of the sandbox itself. */
  image?: ImageSettings
  /** Makes `ray.init` and Ray's own commands wait until Ray is up. Default false. */
  waitsForRay?: boolean
  /** Makes them start Ray first. Default false. */
  demandsRay?: boolean
  /** Set if the job has no cluster. `ray.init` then starts one, as it does on any machine. Default false. */
  withoutCluster?: boolean
}

/** How a program ended. */
export interface DriverExit {
  /** Its exit code, or null if a signal ended it. */
  code: number | null
  signal: NodeJS.Signals | null
  /**
   * Whether the kernel killed a process of the lease for lack of memory while the program ran, or Ray did just before.
   * It may have been one of the program's actors.
   */
  oomKilled: boolean
  /** The address of the member whose memory ran out, if it was Ray that noticed. */
  starvedAddress?: string
  /** Whether it has handled a stop. A `signal` of SIGTERM is then that of its script, or the exit code 143. */
  hasHandledStop?: boolean
  /** Whether it was killed because its log grew beyond `maxLogBytes`. */
  logLimitHit: boolean
  /** What explains its end: the last lines of its log, and an error further up if they only point to it. At most 20. */
  lastLines: string[]
  /** How it ended in a few words, such as `exit code 3` or `out of memory: limit 800 MiB`. */
  summary: string
}

/** A running program. */
export interface Driver {
  /** Pid on the host of the process that runs it. */
  readonly pid: number
  readonly exited: Promise<DriverExit>
  /** Lets a program go on that was started with `held`. */
  begin(): void
  /**
   * Sends SIGTERM, and SIGKILL after `graceMs` (default 1500). Resolves when the program has ended. A further call can
   * only shorten the time.
   * @param isSignaled whether it has had its SIGTERM. A second one would interrupt the handler that saves its work
   */
  stop(graceMs?: number, isSignaled?: boolean): Promise<DriverExit>
}

/** The largest size of a program's log. A program that writes more is killed, and the rest of its log is ignored. */
export const MAX_LOG_BYTES = 64 * 1024 * 1024
/** The reported end of a program whose log grew too large. */
const KILLED = { code: null, signal: 'SIGKILL' } as const
/** The grace period of a program that has nothing to save. Only its first process gets SIGTERM. */
export const SHORT_GRACE_MS = 1500
/** Workers of an engine can print hundreds of lines after the error that ended it. */
const LOOKED_AT_BYTES = 256 * 1024
const RAY_MESSAGE_LINES = 20
/** The end of a program that did not handle Ray's OutOfMemoryError. Its message has more lines than are kept. */
const RAY_OUT_OF_MEMORY = /\bray\.exceptions\.OutOfMemoryError\b|`RAY_memory_usage_threshold`/
/** Ray names the member whose memory ran out in a hint at the end of that message. */
const RAY_STARVED_MEMBER = /`ray logs raylet\.out -ip ([0-9a-f.:]+)`/
const IN_SANDBOX = /^\/(work|data|ray|env|swarm)(\/|$)/
const HELD_SCRIPT = `${Inside.swarm}/swarm/_held.py`

/**
 * Variables of the program alone. With Ray's defaults, `ray.init` would try a wrong address such as `127.0.0.1:6379` for
 * 13 minutes, and now does for 20 s. The right one answers at once, because Ray is up before `ray.init` looks for it.
 */
const IMPATIENCE: Readonly<Record<string, string>> = {
  RAY_NUM_REDIS_GET_RETRIES: '1',
  RAY_py_gcs_connect_timeout_s: '10'
}

/** A client without Swarm's hooks starts Ray by connecting, and may then find a GCS that has no session yet. */
const PATIENCE_ON_DEMAND: Readonly<Record<string, string>> = { RAY_NUM_REDIS_GET_RETRIES: '4' }

/**
 * How to start the program in its sandbox. If some of its variables are missing in Ray's own processes, its actors get
 * them through the job config, which Ray reads from RAY_JOB_CONFIG_JSON_ENV_VAR. That has a price: workers that were
 * started ahead cannot be used, and the runtime-env agent has to answer first. With Ray 2.60.0 the first actor then
 * answers 0.85 s later.
 * @param base environment of the sandbox
 * @param ambient the variables that Ray was started with, see `ambientVariables`
 */
export function driverSpec(
  options: DriverOptions,
  base: Record<string, string>,
  ambient: Record<string, string>,
  root = ''
): ExecSpec {
  const own = withPythonPath(options.env, base, root)
  const missing = Object.fromEntries(Object.entries(own).filter(([key, value]) => ambient[key] !== value))
  const argv = options.argv.map((word) => placed(word, root))
  const { metadata = {} } = options
  // A job may set SWARM_DATA and SWARM_DATA_URL itself.
  const { SWARM_API, SWARM_OUTPUT, SWARM_STORAGE } = serviceVariables(root)
  // Ray's workers run in the Python of the job's conda environment too.
  const python = own['SWARM_PYTHON'] === undefined ? {} : { py_executable: own['SWARM_PYTHON'] }
  const config = {
    ...(Object.keys(missing).length === 0 ? {} : { runtime_env: { env_vars: missing, ...python } }),
    ...(Object.keys(metadata).length === 0 ? {} : { metadata })
  }
  const hasCluster = options.withoutCluster !== true
  const cluster = {
    ...(Object.keys(config).length === 0 ? {} : { RAY_JOB_CONFIG_JSON_ENV_VAR: JSON.stringify(config) }),
    RAY_ADDRESS: hostPort(options.headAddress, RayPort.gcs),
    RAY_AUTH_MODE: 'token',
    RAY_AUTH_TOKEN_PATH: root + Inside.token
  }
  return {
    argv: options.held === true ? ['python', root + HELD_SCRIPT, ...argv] : argv,
    cwd: root + (options.cwd ?? Inside.work),
    stdout: options.logFile,
    ...(options.stderrFile === undefined ? {} : { stderr: options.stderrFile }),
    env: {
      ...(hasCluster ? IMPATIENCE : {}),
      ...base,
      ...(options.waitsForRay === true ? { SWARM_WAITS_FOR_RAY: '1' } : {}),
      ...(options.demandsRay === true ? { SWARM_WAITS_FOR_RAY: 'on-demand', ...PATIENCE_ON_DEMAND } : {}),
      ...options.own,
      ...own,
      ...(hasCluster ? cluster : {}),
      // Turns on the hooks of `_swarm_hooks/program.py`.
      SWARM_IN_PROGRAM: '1',
      SWARM_API,
      SWARM_OUTPUT,
      SWARM_STORAGE
    }
  }
}

/** Programs that start several processes, and set the number of threads of each themselves. */
const LAUNCHERS = /(^|\/)(torchrun|accelerate|deepspeed|mpirun)$|^torch\.distributed\.(run|launch)$/

/**
 * Numpy, torch and others start a thread for each core of the host, although the lease may have fewer. This tells them
 * how many it has.
 * @param ofImage the variables of the job's image, which come before this default
 */
export function threadVariables(
  argv: readonly string[],
  cpus: number,
  ofImage: ImageSettings['variables'] = {}
): Record<string, string> {
  const isSettled = 'OMP_NUM_THREADS' in ofImage || argv.some((word) => LAUNCHERS.test(word))
  return isSettled ? {} : { OMP_NUM_THREADS: String(Math.max(1, Math.floor(cpus))) }
}

/** Puts the job's own PYTHONPATH before the one that Swarm sets. */
function withPythonPath(
  env: Record<string, string>,
  base: Record<string, string>,
  root: string
): Record<string, string> {
  const { PYTHONPATH: own } = env
  const { PYTHONPATH: ours } = base
  if (own === undefined || ours === undefined) return env
  return { ...env, PYTHONPATH: [...own.split(':').map((path) => placed(path, root)), ours].join(':') }
}

/** The requester writes paths such as `/work/src` and `/data/model` without knowing the root. */
function placed(word: string, root: string): string {
  return IN_SANDBOX.test(word) && !word.startsWith(`${root}/`) ? root + word : word
}

/**
 * Variables that must not reach Ray's own processes, because they could break them or run the job's code in them before
 * the job has started. The program and its actors still get them, through a job config that Ray also writes to its logs
 * on the members' disks. So a secret must not have such a name, as the documentation says.
 */
const NOT_FOR_RAY =
  /^(PYTHON|LD_|RAY_|GRPC_|OPENSSL|SSL_|GCONV|GLIBC|MALLOC|LC_|CUDA_|NVIDIA_(VISIBLE|DRIVER|REQUIRE)_|(SWARM_API|SWARM_OUTPUT|SWARM_STORAGE|HOME|PATH|TMPDIR|LANG|ENV|BASH_ENV|LOCPATH|NLSPATH|USER|LOGNAME)$)/

/**
 * The variables of a job with which Ray's own processes can be started, so that every worker has them from the start.
 */
export function ambientVariables(env: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !NOT_FOR_RAY.test(name)))
}

/** Whether none of a job's variables can make Python run code of the job when it starts. */
export function areHarmless(env: Record<string, string>): boolean {
  return !Object.keys(env).some((name) => NOT_FOR_RAY.test(name))
}

/** Watches a started program until it ends, and kills it if its log grows too large. */
export function followDriver(
  running: SandboxProcess,
  options: DriverOptions,
  memoryMib: number,
  startShutdownHelper?: StartHelper
): Driver {
  const deadline = Promise.withResolvers<void>()
  let shutdown: Promise<boolean> | undefined
  let firstExit: Pick<DriverExit, 'signal'> | undefined
  let logLimitHit = false
  const maxBytes = options.maxLogBytes ?? MAX_LOG_BYTES
  const { stderrFile } = options
  // A flood on stderr outruns its copy.
  const stderrBytes = (): number => (stderrFile === undefined ? 0 : sizeOf(stderrFile))
  const stopWatching = watchFile(options.logFile, () => {
    if (logLimitHit || Math.max(sizeOf(options.logFile), stderrBytes()) <= maxBytes) return
    logLimitHit = true
    running.kill('SIGKILL')
    deadline.resolve()
  })
  const endCopy = stderrFile === undefined ? undefined : copyStderr(stderrFile, options.logFile, maxBytes)
  const exited = running.exited.then(async (exit) => {
    firstExit = exit
    // The processes below the first one may still be saving, and printing.
    const hasHandledStop = await shutdown
    stopWatching()
    await endCopy?.()
    // The program can end by itself before its long log is noticed. The rest of the log is lost all the same.
    logLimitHit ||= sizeOf(options.logFile) > maxBytes
    const marked = await lastLines(options.logFile, Infinity, LOOKED_AT_BYTES)
    const log = marked.map(withoutMarks).filter((line) => line !== '')
    const lines = log.slice(-RAY_MESSAGE_LINES)
    const rayKilled = !exit.oomKilled && exit.code !== 0 && lines.some((line) => RAY_OUT_OF_MEMORY.test(line))
    const [, starvedAddress] = (rayKilled && RAY_STARVED_MEMBER.exec(lines.join('\n'))) || []
    const oomKilled = exit.oomKilled || rayKilled
    const ended = {
      ...exit,
      ...(logLimitHit ? KILLED : {}),
      logLimitHit,
      oomKilled,
      starvedAddress,
      ...(hasHandledStop && { hasHandledStop })
    }
    return { ...ended, lastLines: lastWords(log), summary: summarise(ended, memoryMib, maxBytes) }
  })
  return {
    pid: running.pid,
    exited,
    begin: () => void running.stdin.end('\n'),
    async stop(graceMs = SHORT_GRACE_MS, isSignaled = false) {
      using _ = setTimeout(deadline.resolve, graceMs)
      // Slurm signals every process. A script then exits before this call, while its program is saving.
      const maySave =
        graceMs > SHORT_GRACE_MS && (isSignaled || firstExit === undefined || firstExit.signal === 'SIGTERM')
      const startHelper = maySave ? startShutdownHelper : undefined
      shutdown ??= shutDown(running, startHelper, deadline.promise, isSignaled || firstExit !== undefined)
      await shutdown
      return await exited
    }
  }
}

/**
 * The size of a file, or 0 if it cannot be read. Synchronous, because it is called for every line, and a call through
 * libuv's threads would cost more than the work itself.
 */
function sizeOf(file: string): number {
  try {
    return statSync(file).size
  } catch {
    return 0
  }
}

/** The message for a lease in which the kernel killed a process for lack of memory. */
export function outOfMemoryText(memoryMib: number): string {
  return `out of memory: limit ${memoryMib} MiB`
}

/** Says in a few words how a program ended. Limits that Swarm enforced come before the exit code. */
export function summarise(
  exit: Pick<DriverExit, 'code' | 'signal' | 'oomKilled' | 'logLimitHit'>,
  memoryMib: number,
  maxLogBytes: number
): string {
  if (exit.logLimitHit) return `its log ${LOG_LIMIT_TEXT} ${Math.floor(maxLogBytes / 1024 / 1024)} MiB`
  if (exit.oomKilled && exit.code !== 0) return outOfMemoryText(memoryMib)
  if (exit.signal !== null) return `ended by ${exit.signal}`
  return `exit code ${exit.code}`
}
