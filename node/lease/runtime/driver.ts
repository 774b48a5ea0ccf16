/**
 * Runs a job's program, called the driver as in Ray. It is an ordinary process in the lead's sandbox, and finds Ray
 * through RAY_ADDRESS.
 */
import type { Writable } from 'node:stream'
import type { InputKind } from '../../files/transfer/job-input.ts'
import { failureExcerpt } from '../../core/text/last-words.ts'
import { identifyProcess } from '../../machine/privileged/host/process-table.ts'
import type { ExecSpec, SandboxProcess } from '../../machine/privileged/verbs.ts'
import { SandboxPaths, serviceVariables } from '../sandbox/spec.ts'
import { withoutMarks } from '../../files/logs/log-marks.ts'
import type { ImageSettings } from '../image/settings.ts'
import { hostPort } from './ray/arguments.ts'
import { RayPort } from './ray/ports.ts'
import { awaitBackground, shutDown, type StartHelper } from './shutdown.ts'
import { copyStderr } from './stderr-copy.ts'
import { lastLines } from './tail.ts'
import { keepTrimmed } from './log-trim.ts'
import { PROJECT_VARIABLE, startDir } from '../sandbox/start-dir.ts'

/** How to start a program. */
export interface DriverOptions {
  /**
   * The program and its arguments, as the user typed them. The program is looked up on the sandbox's PATH, which begins
   * with the job's packages and the managed environment.
   */
  argv: string[]
  /**
   * The job's environment variables, including secrets. They reach the program and every actor, but never appear on a
   * command line.
   */
  env: Record<string, string>
  /** The address of the Ray head in the job's network, such as `100.64.255.1`. */
  headAddress: string
  /** Host file for stdout and stderr. It is append-only, and the job cannot reach it. */
  logFile: string
  /**
   * A host file that collects stderr, so that it can be marked as stderr in the log. By default, stderr goes straight
   * to `logFile`.
   */
  stderrFile?: string
  /** The working directory below the sandbox's root, by default the job's. */
  cwd?: string
  /** Metadata shown in Ray's job list. It adds no startup time. */
  metadata?: Record<string, string>
  /** Variables for this process only, not for its actors, such as its rank. `env` overrides them. */
  own?: Record<string, string>
  /**
   * Prestarts the program, possibly before Ray is up. It runs its imports and then waits for `begin`. `argv` must name
   * a Python script in the job's environment, and `env` must pass `isStartupSafeEnv`. Default false.
   */
  held?: boolean
  /** Whether it reads `Driver.input`. By default it reads /dev/null. */
  input?: InputKind | undefined
  /** The settings of the job's image. Absent if the program runs directly in the sandbox. */
  image?: ImageSettings
  /** Makes `ray.init` and Ray's own commands wait until Ray is up. Default false. */
  waitsForRay?: boolean
  /** Makes `ray.init` and Ray's commands start Ray on demand. Default false. */
  demandsRay?: boolean
  /** Set if the job has no cluster. `ray.init` then starts one, as it does on any machine. Default false. */
  withoutCluster?: boolean
  /**
   * If set, a program that succeeds ends with its last working process, and not with its first. They are recognized by
   * this unique value, which the program gets in a variable.
   */
  backgroundMark?: string | undefined
}

/** How a program ended. */
export interface DriverExit {
  /** Its exit code, or null if a signal ended it. */
  code: number | null
  signal: NodeJS.Signals | null
  /**
   * Whether a process of the lease was OOM-killed while the program ran, by the kernel or preemptively by Ray. It may
   * have been one of the program's actors.
   */
  oomKilled: boolean
  /** The address of the member that ran out of memory, if Ray detected it. */
  starvedAddress?: string
  /**
   * Whether the program handled the stop signal. If so, a `signal` of SIGTERM comes from its wrapper script, or from
   * exit code 143.
   */
  hasHandledStop?: boolean
  /** Whether a background process was stopped that may have had work left. */
  hasUnfinishedBackground?: boolean
  /** Up to 20 log lines that explain the exit: the last ones, plus an earlier error if they only refer to it. */
  lastLines: string[]
  /** How it ended in a few words, such as `exit code 3` or `out of memory: limit 800 MiB`. */
  summary: string
}

/** A running program. */
export interface Driver {
  /** The host PID of the process that runs the program. */
  readonly pid: number
  readonly exited: Promise<DriverExit>
  /** See `DriverOptions.input`. A `held` program must have begun. */
  readonly input: Writable
  /** Releases a program that was started with `held`. */
  begin(): void
  /**
   * Sends SIGTERM, then SIGKILL after `graceMs` (default 1500). Resolves when the program has exited. Later calls can
   * only shorten the grace period.
   * @param isSignaled whether it has already received SIGTERM. A second one would interrupt the handler that saves its
   * work.
   */
  stop(graceMs?: number, isSignaled?: boolean): Promise<DriverExit>
}

/** The grace period of a program that has nothing to save. Only its first process gets SIGTERM. */
export const SHORT_GRACE_MS = 1500
/**
 * How much of the log's tail is searched for errors. An inference engine's workers can print hundreds of lines after
 * the fatal error.
 */
const LOG_TAIL_BYTES = 256 * 1024
const RAY_MESSAGE_LINES = 20
/**
 * Detects an unhandled Ray OutOfMemoryError. Also matches the end of its message, which is longer than the lines that
 * are kept.
 */
const RAY_OUT_OF_MEMORY = /\bray\.exceptions\.OutOfMemoryError\b|`RAY_memory_usage_threshold`/
/** Ray names the member whose memory ran out in a hint at the end of that message. */
const RAY_OOM_MEMBER_ADDRESS = /`ray logs raylet\.out -ip ([0-9a-f.:]+)`/
const SANDBOX_PATH = /^\/(work|data|ray|env|swarm)(\/|$)/
/** See `DriverOptions.backgroundMark`. */
export const MARK_VARIABLE = 'SWARM_PROGRAM_MARK'
/** The wrapper that prestarts a program; see `DriverOptions.held`. */
const HELD_SCRIPT = `${SandboxPaths.swarm}/swarm/_held.py`

/**
 * Shorter Ray connection timeouts, for the program only. With a wrong address such as `127.0.0.1:6379`, `ray.init` then
 * fails after 20 s instead of 13 minutes. The right address responds immediately, because Ray is up before `ray.init`
 * connects.
 */
const FAST_FAIL_RAY_ENV: Readonly<Record<string, string>> = {
  RAY_NUM_REDIS_GET_RETRIES: '1',
  RAY_py_gcs_connect_timeout_s: '10'
}

/**
 * More retries if Ray starts on demand. A client without Swarm's hooks triggers the start by connecting, and may reach
 * a GCS that has no session yet.
 */
const ON_DEMAND_RAY_ENV: Readonly<Record<string, string>> = { RAY_NUM_REDIS_GET_RETRIES: '4' }

/**
 * Builds the spec that starts the program in its sandbox. Job variables that Ray's own processes lack reach the actors
 * through the job config in RAY_JOB_CONFIG_JSON_ENV_VAR. That is slower: prestarted workers cannot be used, and the
 * runtime-env agent must respond first. With Ray 2.60.0 it delays the first actor by 0.85 s.
 * @param base the sandbox's environment variables
 * @param inheritedEnv the job variables that Ray was started with; see `rayInheritableVariables`
 */
export function driverSpec(
  options: DriverOptions,
  base: Record<string, string>,
  inheritedEnv: Record<string, string>,
  root = ''
): ExecSpec {
  const jobEnv = withPythonPath(options.env, base, root)
  const notInherited = Object.fromEntries(Object.entries(jobEnv).filter(([key, value]) => inheritedEnv[key] !== value))
  const argv = options.argv.map((arg) => withRootPrefix(arg, root))
  const { metadata = {} } = options
  // A job may set SWARM_DATA and SWARM_DATA_URL itself.
  const { SWARM_API, SWARM_OUTPUT, SWARM_STORAGE } = serviceVariables(root)
  // Ray's workers run in the Python of the job's conda environment too.
  const python = jobEnv['SWARM_PYTHON'] === undefined ? {} : { py_executable: jobEnv['SWARM_PYTHON'] }
  const config = {
    ...(Object.keys(notInherited).length === 0 ? {} : { runtime_env: { env_vars: notInherited, ...python } }),
    ...(Object.keys(metadata).length === 0 ? {} : { metadata })
  }
  const hasCluster = options.withoutCluster !== true
  const cluster = {
    ...(Object.keys(config).length === 0 ? {} : { RAY_JOB_CONFIG_JSON_ENV_VAR: JSON.stringify(config) }),
    // Otherwise `ray.init` refuses a `runtime_env` that sets one of the job's variables.
    ...('runtime_env' in config ? { RAY_OVERRIDE_JOB_RUNTIME_ENV: '1' } : {}),
    RAY_ADDRESS: hostPort(options.headAddress, RayPort.gcs),
    RAY_AUTH_MODE: 'token',
    RAY_AUTH_TOKEN_PATH: root + SandboxPaths.token
  }
  return {
    argv: options.held === true ? ['python', root + HELD_SCRIPT, ...argv] : argv,
    cwd: root + (options.cwd ?? startDir(options.env)),
    stdout: options.logFile,
    ...(options.stderrFile === undefined ? {} : { stderr: options.stderrFile }),
    env: {
      ...(hasCluster ? FAST_FAIL_RAY_ENV : {}),
      ...base,
      ...(options.waitsForRay === true ? { SWARM_WAITS_FOR_RAY: '1' } : {}),
      ...(options.demandsRay === true ? { SWARM_WAITS_FOR_RAY: 'on-demand', ...ON_DEMAND_RAY_ENV } : {}),
      ...options.own,
      ...jobEnv,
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
 * Sets the thread count to the lease's CPUs. NumPy, torch and others would otherwise start a thread for each core of
 * the host.
 * @param imageEnv the variables of the job's image, which take precedence over this default
 */
export function threadVariables(
  argv: readonly string[],
  cpus: number,
  imageEnv: ImageSettings['variables'] = {}
): Record<string, string> {
  const isSetElsewhere = 'OMP_NUM_THREADS' in imageEnv || argv.some((arg) => LAUNCHERS.test(arg))
  return isSetElsewhere ? {} : { OMP_NUM_THREADS: String(Math.max(1, Math.floor(cpus))) }
}

/** Puts the job's own PYTHONPATH before the one that Swarm sets. */
function withPythonPath(
  env: Record<string, string>,
  base: Record<string, string>,
  root: string
): Record<string, string> {
  const { PYTHONPATH: jobPath } = env
  const { PYTHONPATH: swarmPath } = base
  if (jobPath === undefined || swarmPath === undefined) return env
  return { ...env, PYTHONPATH: [...jobPath.split(':').map((path) => withRootPrefix(path, root)), swarmPath].join(':') }
}

/**
 * Prefixes a sandbox path with `root`. The requester writes paths such as `/work/src` and `/data/model` without knowing
 * the root.
 */
function withRootPrefix(arg: string, root: string): string {
  return SANDBOX_PATH.test(arg) && !arg.startsWith(`${root}/`) ? root + arg : arg
}

/**
 * Variables that must not reach Ray's own processes, because they could break them or make them run the job's code
 * before the job starts. The program and its actors still get them through the job config, which Ray also writes to its
 * logs on the members' disks.
 */
const UNSAFE_FOR_RAY_VARIABLES =
  /^(PYTHON|LD_|RAY_|GRPC_|OPENSSL|SSL_|GCONV|GLIBC|MALLOC|LC_|CUDA_|NVIDIA_(VISIBLE|DRIVER|REQUIRE)_|(SWARM_API|SWARM_OUTPUT|SWARM_STORAGE|HOME|PATH|TMPDIR|LANG|ENV|BASH_ENV|LOCPATH|NLSPATH|USER|LOGNAME)$)/

/** Names such as `SSL_KEY_PASSWORD` and `LD_SDK_KEY` configure none of Ray's libraries, and must stay out of its logs. */
const SECRET_VARIABLES = /^(?!RAY_).*_(KEY|TOKEN|SECRET|PASS|PASSWORD|PASSPHRASE)$/

function isSafeForRay(name: string): boolean {
  return SECRET_VARIABLES.test(name) || !UNSAFE_FOR_RAY_VARIABLES.test(name)
}

/** Returns the job variables that are safe to start Ray's own processes with, so that every worker inherits them. */
export function rayInheritableVariables(env: Record<string, string>): Record<string, string> {
  // What `ray job submit` starts has no job config, and in place its files are results only in the user's home.
  const isSafe = (name: string): boolean =>
    /^(HOME|USER|LOGNAME)$/.test(name) ? PROJECT_VARIABLE in env : isSafeForRay(name)
  return Object.fromEntries(Object.entries(env).filter(([name]) => isSafe(name)))
}

/** Whether none of a job's variables can make Python run the job's code at startup. */
export function isStartupSafeEnv(env: Record<string, string>): boolean {
  return Object.keys(env).every(isSafeForRay)
}

/** Watches a started program until it ends, and bounds the disk space of its log. */
export function followDriver(
  running: SandboxProcess,
  options: DriverOptions,
  memoryMib: number,
  startShutdownHelper?: StartHelper
): Driver {
  const deadline = Promise.withResolvers<void>()
  const stopRequested = Promise.withResolvers<void>()
  const first = identifyProcess(running.pid) ?? { pid: running.pid, startTime: '0' }
  let shutdown: Promise<boolean> | undefined
  let firstExit: Pick<DriverExit, 'signal'> | undefined
  const { stderrFile, backgroundMark } = options
  const stopTrimming = keepTrimmed(options.logFile)
  const endCopy = stderrFile === undefined ? undefined : copyStderr(stderrFile, options.logFile)
  const exited = running.exited.then(async (exit) => {
    firstExit = exit
    const isWaitedFor = exit.code === 0 && shutdown === undefined && backgroundMark !== undefined
    const stop = { requested: stopRequested.promise, deadline: deadline.promise }
    const background =
      isWaitedFor && startShutdownHelper !== undefined
        ? await awaitBackground(first, `${MARK_VARIABLE}=${backgroundMark}`, startShutdownHelper, stop)
        : undefined
    // Child processes may still be saving and printing.
    const hasHandledStop = (await shutdown) || background?.hasHandledStop
    running.stdin.destroy()
    await endCopy?.()
    stopTrimming()
    const markedLines = await lastLines(options.logFile, Infinity, LOG_TAIL_BYTES)
    const log = markedLines.map(withoutMarks).filter((line) => line !== '')
    const lines = log.slice(-RAY_MESSAGE_LINES)
    const isOomKilledByRay = !exit.oomKilled && exit.code !== 0 && lines.some((line) => RAY_OUT_OF_MEMORY.test(line))
    const [, starvedAddress] = (isOomKilledByRay && RAY_OOM_MEMBER_ADDRESS.exec(lines.join('\n'))) || []
    const oomKilled = exit.oomKilled || isOomKilledByRay
    const exitStatus = {
      ...exit,
      oomKilled,
      starvedAddress,
      ...(hasHandledStop && { hasHandledStop }),
      ...(background?.isUnfinished && { hasUnfinishedBackground: true })
    }
    return { ...exitStatus, lastLines: failureExcerpt(log), summary: summariseExit(exitStatus, memoryMib) }
  })
  return {
    pid: running.pid,
    exited,
    input: running.stdin,
    begin: () => void (options.input === undefined ? running.stdin.end('\n') : running.stdin.write('+')),
    async stop(graceMs = SHORT_GRACE_MS, isSignaled = false) {
      using _ = setTimeout(deadline.resolve, graceMs)
      if (!isSignaled) stopRequested.resolve()
      // Slurm signals every process, so a wrapper script can exit before this call while its child is still saving.
      const maySave =
        graceMs > SHORT_GRACE_MS && (isSignaled || firstExit === undefined || firstExit.signal === 'SIGTERM')
      const startHelper = maySave ? startShutdownHelper : undefined
      shutdown ??= shutDown(running, startHelper, deadline.promise, isSignaled || firstExit !== undefined)
      await shutdown
      return await exited
    }
  }
}

/** The message for a lease in which the kernel killed a process for lack of memory. */
export function outOfMemoryText(memoryMib: number): string {
  return `out of memory: limit ${memoryMib} MiB`
}

/** Summarises how a program exited. A limit that Swarm enforced takes precedence over the exit code. */
export function summariseExit(exit: Pick<DriverExit, 'code' | 'signal' | 'oomKilled'>, memoryMib: number): string {
  if (exit.oomKilled && exit.code !== 0) return outOfMemoryText(memoryMib)
  if (exit.signal !== null) return `ended by ${exit.signal}`
  return `exit code ${exit.code}`
}
