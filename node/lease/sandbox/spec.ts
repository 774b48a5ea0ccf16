/** Decides what the sandbox of a lease contains. `node/machine/privileged` makes the sandbox. */
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { PythonEnvironment } from '../environment/python.ts'
import { sitePackages } from '../environment/layer-names.ts'
import { hasSshPackage, sshPackageFolder } from '../environment/ssh-package.ts'
import { MANAGED_ONLY } from '../environment/startup-files.ts'
import { has } from '../../machine/privileged/abilities.ts'
import { type JobName, TUNNEL_LINK } from '../../machine/privileged/names.ts'
import type { GpuDevice, Limits, Privileged, SandboxSpec } from '../../machine/privileged/verbs.ts'

/**
 * What comes before each path of `Inside` in this sandbox: nothing if it has a mount namespace, and otherwise a folder that
 * differs for each member. Programs have it as `$SWARM_ROOT`, and Swarm's Python modules in `_swarm_root.py`.
 */
export function rootOf({ privileged, name }: { privileged: Pick<Privileged, 'level'>; name: JobName }): string {
  return has(privileged, 'copies') ? privileged.sandboxRoot(name) : ''
}

/** Where a job's files are, below the root of its sandbox. */
export const Inside = {
  /**
   * The job's own folder, which begins with the files of the working directory. Every process of the lease can change,
   * rename and delete all of them. Other members have folders of their own.
   */
  work: '/work',
  /** The working directory as it was sent, read-only. */
  sent: '/sent',
  /**
   * What the job has made or changed in `/work`, read-only: the upper folder of an overlay. A deleted file is a character
   * device 0,0 here. Where the host has no overlays, `/work` is a plain copy, and this folder is empty and no mount point
   * (`os.path.ismount`). What changed is then found by comparing `/work` with `/sent`.
   */
  changes: '/changes',
  /** The lease's own folder, with the home folder, Ray's session and its token. */
  ray: '/ray',
  /** `$SWARM_OUTPUT`. What a member writes here goes back to the requester. */
  output: '/ray/output',
  /** The token of the Ray cluster, which the launcher writes with mode 0600. */
  token: '/ray/token',
  /** A link to the job's writable venv. That is mounted over the managed environment, whose path scripts contain. */
  environment: '/env',
  /** The shared wheels of the job's requirements, read-only. The venv has them too. */
  layer: '/layer',
  /**
   * What the job has changed in its venv, read-only, in the format of `changes`. Where the host has no overlays, it is
   * empty and no mount point, and the unchanged files of the venv are links to `layer` and `runtime`.
   */
  environmentChanges: '/env-changes',
  /** The managed environment, read-only, for Swarm's own programs. Nothing that the job installs changes it. */
  runtime: '/runtime',
  /** `$SWARM_DATA`: the job's data sets, read-only. Opening a file waits until it has arrived. Empty for a job without any. */
  data: '/data',
  /** The Python package `swarm`, read-only. */
  swarm: '/swarm',
  /** The package of the SSH server, read-only. Absent on machines without it. */
  ssh: '/ssh',
  /**
   * Ray's temporary folder. The path is short because Ray puts unix sockets there, whose paths have at most 107 bytes.
   */
  temp: '/ray/t'
} as const

/** Runs Swarm's own programs in a sandbox, whatever the job does to its venv. */
export const RUNTIME_PYTHON = `${Inside.runtime}/bin/python`

/** The folder with the Python package `swarm`. */
export const SWARM_PACKAGE = fileURLToPath(new URL('../../python', import.meta.url))

/** Where the node listens for the job's processes, inside the job's own namespace (see `node/files/job-api`). */
export const JOB_API_URL = 'http://127.0.0.1:20080'

/** Variables by which all programs of a job find what Swarm offers them. */
export function serviceVariables(
  root: string
): Record<`SWARM_${'API' | 'DATA' | 'DATA_URL' | 'OUTPUT' | 'STORAGE'}`, string> {
  return {
    SWARM_API: JOB_API_URL,
    // Below a root it can be a link, in which `find` and `cp -r` see no files. Its target has the same name.
    SWARM_DATA: root === '' ? Inside.data : `${root}${Inside.data}/..${Inside.data}`,
    SWARM_DATA_URL: `${JOB_API_URL}/data`,
    SWARM_OUTPUT: root + Inside.output,
    SWARM_STORAGE: `${JOB_API_URL}/storage`
  }
}

/** Threads for the messages of one worker. As many as gRPC starts on a machine of this many cores. */
const MAX_GRPC_THREADS = 4

/** What `sandboxSpec` needs. */
export interface SandboxParts {
  name: JobName
  environment: PythonEnvironment
  limits: Limits
  /** The leased GPUs that have device nodes. Claimed units have none. */
  gpus: GpuDevice[]
  /** The number of all leased GPU units, including claimed ones. */
  gpuCount: number
  /** Host folder of the working directory. It has to exist, and may be filled until `attachWork` is called. */
  workDir: string
  /** Host folder of the data sets. It is filled while the job runs. */
  dataDir?: string | undefined
  /** Host file for the output of the launcher and of Ray. */
  logFile: string
  /** Source text of the first program, a Python script. */
  source: string
  /** Whether it imports only the standard library, and so starts without `site`. Default false. */
  isBare?: boolean
}

/**
 * The sandbox of a lease. Its first program is passed as `python -I -c SOURCE`, so there is no file of it that a job
 * could replace, and `-I` keeps the job's files out of its module path.
 */
export function sandboxSpec(parts: SandboxParts, root = ''): SandboxSpec {
  const { name, environment, limits, gpus, gpuCount, workDir, dataDir, logFile, source } = parts
  return {
    name,
    limits,
    gpus,
    readOnly: readOnlyPaths(environment),
    venv: environment.path,
    binds: [
      { hostDir: SWARM_PACKAGE, inside: Inside.swarm },
      ...(dataDir === undefined ? [] : [{ hostDir: dataDir, inside: Inside.data }]),
      ...(hasSshPackage(environment) ? [{ hostDir: sshPackageFolder(environment), inside: Inside.ssh }] : [])
    ],
    workDir,
    argv: parts.isBare === true ? [root + RUNTIME_PYTHON, '-I', '-S', '-c', source] : managedCommand(source, root),
    env: {
      ...sandboxEnvironment(environment, root),
      ...launcherEnvironment(limits),
      ...gpuEnvironment(gpus, gpuCount, root)
    },
    logFile
  }
}

/** Runs the source of one of Swarm's own programs in the managed environment. */
export function managedCommand(source: string, root: string): string[] {
  return [root + RUNTIME_PYTHON, ...MANAGED_ONLY, '-c', source]
}

/** Further variables of the launcher and of the processes that Ray starts. */
export function launcherEnvironment({ cpus }: Limits): Record<string, string> {
  return {
    // The launcher makes Ray sleep for only 0.05 s between tries, so 1,200 tries are a minute.
    RAY_NUM_REDIS_GET_RETRIES: '1200',
    // gRPC starts threads by the cores of the host. With 128 cores each worker would have 50 threads.
    RAY_worker_num_grpc_internal_threads: String(Math.min(Math.max(Math.ceil(cpus), 2), MAX_GRPC_THREADS))
  }
}

/** The managed environment and the Python that it uses. A sandbox sees a Python below /usr anyway. */
export function readOnlyPaths(environment: PythonEnvironment): string[] {
  const base = environment.basePrefix
  return base === '/usr' || base.startsWith('/usr/') ? [environment.path] : [base, environment.path]
}

/** GKE mounts `nvidia-smi` in a folder of its own. */
const SYSTEM_PATH = ['/usr/local/bin:/usr/bin:/bin', ...['/usr/local/nvidia/bin'].filter(existsSync)].join(':')

/** The environment of every program that Swarm starts in a sandbox. It has no secrets: Ray's token is in a file. */
export function sandboxEnvironment(environment: PythonEnvironment, root = ''): Record<string, string> {
  // Only a mount can put the job's venv at the path of the managed environment.
  const mounted = root === '' ? `${environment.path}/bin:` : ''
  const venv = `${mounted}${root}${Inside.environment}/bin`
  return {
    HOME: root + Inside.ray,
    USER: 'job',
    LOGNAME: 'job',
    LANG: 'C.UTF-8',
    TMPDIR: `${root}/tmp`,
    PATH: `${root}${Inside.swarm}/_swarm_bin:${venv}:${root}${Inside.ray}/.local/bin:${SYSTEM_PATH}`,
    PYTHONUNBUFFERED: '1',
    // uv's cache and the venv are different mounts, so it would warn that it cannot link.
    UV_LINK_MODE: 'copy',
    // Always set, because its default differs between Ray 2.58 and 2.61.
    RAY_AUTH_MODE: 'token',
    // A file, because a variable would show up in every job's environment.
    RAY_AUTH_TOKEN_PATH: root + Inside.token,
    // Ray makes no call to the outside.
    RAY_USAGE_STATS_ENABLED: '0',
    // Members may differ in the patch version of Python.
    RAY_DEFAULT_PYTHON_VERSION_MATCH_LEVEL: 'minor',
    RAY_gcs_rpc_server_reconnect_timeout_s: '300',
    // Ray's default is 0.1 s.
    RAY_raylet_report_resources_period_milliseconds: '1000',
    // Slow links need more time to connect.
    RAY_gcs_grpc_min_reconnect_backoff_ms: '4000',
    // Otherwise Ray goes on for up to 30 s after SIGTERM.
    RAY_GRACEFUL_SHUTDOWN_DRAIN_TIMEOUT_S: '0',
    // Beyond its default of 95 % no object could be made on a disk of 4 TB with 200 GB free. The node itself watches how
    // much a job writes.
    RAY_local_fs_capacity_threshold: '1',
    // On a busy machine the raylet's helpers need more than the default of 30 s to start.
    RAY_agent_register_timeout_ms: '120000',
    // The agent for runtime environments may start on demand. The raylet would try it only once a second.
    RAY_agent_manager_retry_interval_ms: '100',
    // After its default of 60 s Ray kills a worker that is still starting, and `ray.init()` then waits for it forever.
    // A worker that crashes at its start is noticed only after this time too.
    RAY_worker_register_timeout_seconds: '600',
    // A raylet can look for the socket of its own store before it exists. It tries again after 10 ms and not after 1 s,
    // and for 10 s in all, as by default.
    RAY_raylet_client_connect_timeout_milliseconds: '10',
    RAY_raylet_client_num_connect_attempts: '1000',
    RAY_DEDUP_LOGS: '0',
    RAY_COLOR_PREFIX: '0',
    RAY_ENABLE_UV_RUN_RUNTIME_ENV: '0',
    // Ray Train's own `print` writes each line twice if stdout is wrapped, as it is in Ray's workers.
    RAY_TRAIN_ENABLE_PRINT_PATCH: '0',
    // Lets Ray Data start to read before it has counted the cluster (see `node/python`).
    RAY_DATA_EXECUTION_CALLBACKS: '_swarm_ray.data.Budget',
    // Ray's own logs are on the host's disk, so their size is limited.
    RAY_ROTATION_MAX_BYTES: String(16 * 1024 * 1024),
    RAY_ROTATION_BACKUP_COUNT: '1',
    GLOO_SOCKET_IFNAME: TUNNEL_LINK,
    NCCL_SOCKET_IFNAME: TUNNEL_LINK,
    // NCCL would try the host's plugins and InfiniBand first, or obey its /etc/nccl.conf. Only sockets reach all members.
    NCCL_NET: 'Socket',
    // For the job's other Pythons. Its venv needs neither folder here, see `_swarm_site.py`.
    // `_swarm_startup` keeps the packages out of the job's own venvs.
    PYTHONPATH: [`${Inside.swarm}/_swarm_startup`, `${Inside.layer}/${sitePackages(environment)}`, Inside.swarm]
      .map((path) => root + path)
      .join(':'),
    ...serviceVariables(root)
  }
}

/**
 * Names the leased MIG slices to CUDA, which otherwise uses only the first one. Ray then assigns these names in place
 * of numbers. Whole GPUs need no names: those that are not leased have no device node.
 * @param gpuCount the number of all leased GPU units. If claimed ones are among them, nothing is named, since Ray has
 * to count them too.
 */
export function gpuEnvironment(gpus: readonly GpuDevice[], gpuCount: number, root = ''): Record<string, string> {
  // Without a mount namespace, the machine's devices may be within reach.
  if (root !== '' && gpuCount === 0) return { CUDA_VISIBLE_DEVICES: '' }
  if (gpus.length !== gpuCount || !gpus.some(({ uuid }) => uuid.startsWith('MIG-'))) return {}
  return { CUDA_VISIBLE_DEVICES: gpus.map(({ uuid }) => uuid).join(',') }
}

/**
 * Further variables of a head. With them Ray counts a member as dead about 10 s after its processes were killed, and
 * about 35 s after its connection was lost. Ray's defaults are 14 and 63 s. With shorter times a brief outage would
 * cost a member.
 */
export const HEAD_ENVIRONMENT: Readonly<Record<string, string>> = {
  RAY_health_check_period_ms: '2000',
  RAY_health_check_timeout_ms: '5000',
  RAY_health_check_failure_threshold: '5'
}

/**
 * Replaces `HEAD_ENVIRONMENT` for an elastic job. Such a job can go on with fewer members, so it is better to give up a
 * lost one early. Ray counts a member as dead 2-3 s after its processes were killed, and a silent one after 8-11 s.
 */
export const ELASTIC_HEAD_ENVIRONMENT: Readonly<Record<string, string>> = {
  RAY_health_check_period_ms: '1000',
  RAY_health_check_timeout_ms: '2000',
  RAY_health_check_failure_threshold: '3'
}

/**
 * Further variables of all processes of an elastic job, for Ray Train. It waits 5 s instead of 60 for a node that is
 * gone, and checks its workers twice a second, which also speeds up reports. `Recovery` (see `node/python`)
 * lets it go on sooner after a loss. Ray Train also starts a process with each group of workers that watches
 * for nodes being drained. Nobody drains nodes here, and this process would take seconds of a core for which the first
 * step waits, so it is turned off.
 */
export const ELASTIC_ENVIRONMENT: Readonly<Record<string, string>> = {
  RAY_TRAIN_WORKER_GROUP_START_TIMEOUT_S: '5',
  RAY_TRAIN_HEALTH_CHECK_INTERVAL_S: '0.5',
  RAY_TRAIN_CALLBACKS: '_swarm_ray.train.Recovery',
  RAY_TRAIN_ENABLE_PREEMPTION_WATCHER: '0'
}

/** Removes the speed-ups for Ray Data and Ray Train, which use internals of the managed version of Ray. */
export function forAnyRay(env: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(env).filter(([, value]) => !value.startsWith('_swarm_ray.')))
}

/** Keeps Ray from starting a worker process before there is work for it. */
export const NO_WORKER_AHEAD: Readonly<Record<string, string>> = { RAY_enable_worker_prestart: '0' }

/**
 * Further variables of Ray's own processes if every member runs the job's command (`--per-node`). No worker is started
 * ahead: it would take half a second of a core just when the command starts, and the command is seldom a Ray driver. If
 * it is one, a worker starts when it connects. Ray's processes also check on themselves less often, because ranks wait
 * for each other at every step, so whatever takes a core from one of them delays all. In return the output of new
 * workers comes up to half a second later, and the dashboard updates a member's metrics only every 10 s.
 */
export const RANKS_ENVIRONMENT: Readonly<Record<string, string>> = {
  ...NO_WORKER_AHEAD,
  RAY_LOG_MONITOR_MANY_FILES_THRESHOLD: '0',
  REPORTER_UPDATE_INTERVAL_MS: '10000',
  RAY_object_manager_timer_freq_ms: '1000',
  RAY_gcs_pull_resource_loads_period_milliseconds: '10000',
  RAY_event_stats: '0'
}

/**
 * Further variables of Ray's own processes in a job with data sets, except on the lead. The worker that Ray
 * starts ahead then imports Ray Data while it waits (see `node/python`). Otherwise the first batch would wait for
 * this import, which takes 1.5 s of a core.
 */
export const DATA_ENVIRONMENT: Readonly<Record<string, string>> = { RAY_preload_python_modules: '_swarm_ray.ahead' }
