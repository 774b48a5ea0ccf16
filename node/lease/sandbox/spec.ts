/**
 * Defines the contents and environment variables of a lease's sandbox. `node/machine/privileged` creates the sandbox.
 * The "managed environment" is the provider's own venv with Ray, and the "launcher" is the script that starts Ray in
 * the sandbox.
 */
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { PythonEnvironment } from '../environment/python.ts'
import { sitePackages } from '../environment/layer-names.ts'
import { hasSshPackage, sshPackageFolder } from '../environment/ssh-package.ts'
import { MANAGED_ONLY_FLAGS } from '../environment/startup-files.ts'
import { hasAbility } from '../../machine/privileged/abilities.ts'
import { type JobName, TEMPORARY_FOLDER, TUNNEL_LINK } from '../../machine/privileged/names.ts'
import type { GpuDevice, Limits, Privileged, SandboxSpec } from '../../machine/privileged/verbs.ts'

/**
 * Returns the prefix of every `SandboxPaths` path in this sandbox: '' if it has a mount namespace, otherwise a per-member
 * directory. Programs read it from `$SWARM_ROOT`, and Swarm's Python modules from `_swarm_root.py`.
 */
export function sandboxRootOf({ privileged, name }: { privileged: Pick<Privileged, 'level'>; name: JobName }): string {
  return hasAbility(privileged, 'copies') ? privileged.sandboxRoot(name) : ''
}

/** Well-known paths inside a sandbox, relative to its root. */
export const SandboxPaths = {
  /**
   * The job's writable copy of the uploaded working directory. Every process of the lease can change, rename and delete
   * its files. Each member has its own copy. In place, this is a link to the project's own path.
   */
  work: '/work',
  /** The working directory as it was uploaded, read-only. */
  sent: '/sent',
  /**
   * The files that the job created or changed in `/work`, read-only: the upper directory of an overlay. A deleted file
   * appears as a character device 0,0. On a host without overlayfs, `/work` is a plain copy, and this directory is
   * empty and not a mount point (`os.path.ismount`). Changes are then found by comparing `/work` with `/sent`.
   */
  changes: '/changes',
  /** The job's home directory, which also holds Ray's session and token. */
  ray: '/ray',
  /** `$SWARM_OUTPUT`. The requester downloads the files that a member writes here. */
  output: '/ray/output',
  /** The token of the Ray cluster, which the launcher writes with mode 0600. */
  token: '/ray/token',
  /**
   * A symlink to the job's writable venv. The venv is mounted over the managed environment, because scripts have that
   * path hard-coded.
   */
  environment: '/env',
  /** The shared wheels of the job's requirements, read-only. The venv has them too. */
  layer: '/layer',
  /**
   * The job's changes to its venv, read-only, in the format of `changes`. On a host without overlayfs, it is empty and
   * not a mount point, and the venv's unchanged files are links into `layer` and `runtime`.
   */
  environmentChanges: '/env-changes',
  /** The managed environment, read-only, for Swarm's own programs. Nothing that the job installs changes it. */
  runtime: '/runtime',
  /**
   * `$SWARM_DATA`: the job's datasets, read-only. Opening a file blocks until it has been downloaded. Empty for a job
   * without datasets.
   */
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
export const RUNTIME_PYTHON = `${SandboxPaths.runtime}/bin/python`

/** The folder with the Python package `swarm`. */
export const SWARM_PACKAGE = fileURLToPath(new URL('../../python', import.meta.url))

/** Where the node listens for the job's processes, inside the job's own namespace (see `node/files/job-api`). */
export const JOB_API_URL = 'http://127.0.0.1:20080'

/** The variables through which a job's programs find the job API, datasets, output directory and storage. */
export function serviceVariables(
  root: string
): Record<`SWARM_${'API' | 'DATA' | 'DATA_URL' | 'OUTPUT' | 'STORAGE'}`, string> {
  return {
    SWARM_API: JOB_API_URL,
    // Under a root prefix, `data` can be a symlink, which `find` and `cp -r` do not enter. Its target has the same
    // name, so `data/../data` reaches it.
    SWARM_DATA: root === '' ? SandboxPaths.data : `${root}${SandboxPaths.data}/..${SandboxPaths.data}`,
    SWARM_DATA_URL: `${JOB_API_URL}/data`,
    SWARM_OUTPUT: root + SandboxPaths.output,
    SWARM_STORAGE: `${JOB_API_URL}/storage`
  }
}

/** The maximum number of gRPC threads per Ray worker. It equals gRPC's default on a machine with this many cores. */
const MAX_GRPC_THREADS = 4

/** What `sandboxSpec` needs. */
export interface SandboxParts {
  name: JobName
  environment: PythonEnvironment
  limits: Limits
  /** The leased GPUs that have device nodes. Fake GPUs, which a provider claims to have for tests, have none. */
  gpus: GpuDevice[]
  /** The number of all leased GPU units, including fake ones. */
  gpuCount: number
  /** The host path of the working directory. It must exist, and may be filled until `attachWork` is called. */
  workDir: string
  /** Host folder of the data sets. It is filled while the job runs. */
  dataDir?: string | undefined
  /** Host file for the output of the launcher and of Ray. */
  logFile: string
  /** The source code of the sandbox's main process, a Python script. */
  source: string
  /** Whether that script imports only the standard library, and so starts without `site`. Default false. */
  isBare?: boolean
  /** Whether the job's files outlive a crash of the node. Default false. */
  keepsFiles?: boolean
}

/**
 * Builds the spec of a lease's sandbox. Its main process runs as `python -I -c SOURCE`, so there is no script file that
 * a job could replace, and `-I` keeps the job's files off its module path.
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
      { hostDir: SWARM_PACKAGE, inside: SandboxPaths.swarm },
      ...(dataDir === undefined ? [] : [{ hostDir: dataDir, inside: SandboxPaths.data }]),
      ...(hasSshPackage(environment) ? [{ hostDir: sshPackageFolder(environment), inside: SandboxPaths.ssh }] : [])
    ],
    workDir,
    ...(parts.keepsFiles === true && { keepsFiles: true }),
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
  return [root + RUNTIME_PYTHON, ...MANAGED_ONLY_FLAGS, '-c', source]
}

/** Further variables of the launcher and of the processes that Ray starts. */
export function launcherEnvironment({ cpus }: Limits): Record<string, string> {
  return {
    // The launcher shortens Ray's retry delay to 0.05 s, so 1,200 retries take a minute.
    RAY_NUM_REDIS_GET_RETRIES: '1200',
    // gRPC sizes its thread pool by the host's cores. With 128 cores each worker would have 50 threads.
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
export function sandboxEnvironment(
  environment: PythonEnvironment,
  root = '',
  home: string = SandboxPaths.ray
): Record<string, string> {
  // Only a mount can put the job's venv at the path of the managed environment.
  const managedBinPrefix = root === '' ? `${environment.path}/bin:` : ''
  const venv = `${managedBinPrefix}${root}${SandboxPaths.environment}/bin`
  return {
    HOME: root + home,
    USER: 'job',
    LOGNAME: 'job',
    LANG: 'C.UTF-8',
    TMPDIR: root + TEMPORARY_FOLDER,
    PATH: `${root}${SandboxPaths.swarm}/_swarm_bin:${venv}:${root}${home}/.local/bin:${SYSTEM_PATH}`,
    PYTHONUNBUFFERED: '1',
    // uv's cache and the venv are different mounts, so it would warn that it cannot link.
    UV_LINK_MODE: 'copy',
    // Always set, because its default differs between Ray 2.58 and 2.61.
    RAY_AUTH_MODE: 'token',
    // A file, because a variable would show up in every job's environment.
    RAY_AUTH_TOKEN_PATH: root + SandboxPaths.token,
    // Keeps Ray from sending usage statistics.
    RAY_USAGE_STATS_ENABLED: '0',
    // Members may differ in the patch version of Python.
    RAY_DEFAULT_PYTHON_VERSION_MATCH_LEVEL: 'minor',
    RAY_gcs_rpc_server_reconnect_timeout_s: '300',
    // Ray's default is 0.1 s.
    RAY_raylet_report_resources_period_milliseconds: '1000',
    // Slow links need more time to connect.
    RAY_gcs_grpc_min_reconnect_backoff_ms: '4000',
    // Otherwise Ray keeps running for up to 30 s after SIGTERM.
    RAY_GRACEFUL_SHUTDOWN_DRAIN_TIMEOUT_S: '0',
    // With the default of 95 %, Ray could not create objects on a 4 TB disk with 200 GB free. The node monitors a job's
    // disk use itself.
    RAY_local_fs_capacity_threshold: '1',
    // On a busy machine the raylet's helpers need more than the default of 30 s to start.
    RAY_agent_register_timeout_ms: '120000',
    // The runtime environment agent may start on demand. By default the raylet would retry only once a second.
    RAY_agent_manager_retry_interval_ms: '100',
    // With the default of 60 s, Ray kills a worker that is still starting, and `ray.init()` then hangs forever. The
    // cost is that a worker that crashes at startup is noticed only after this timeout.
    RAY_worker_register_timeout_seconds: '600',
    // A raylet may try to connect to its object store's socket before it exists. Retry every 10 ms instead of every 1
    // s, for the default total of 10 s.
    RAY_raylet_client_connect_timeout_milliseconds: '10',
    RAY_raylet_client_num_connect_attempts: '1000',
    RAY_DEDUP_LOGS: '0',
    RAY_COLOR_PREFIX: '0',
    RAY_ENABLE_UV_RUN_RUNTIME_ENV: '0',
    // Ray Train's own `print` writes each line twice if stdout is wrapped, as it is in Ray's workers.
    RAY_TRAIN_ENABLE_PRINT_PATCH: '0',
    // Lets Ray Data start reading before it has determined the cluster's resources (see `node/python`).
    RAY_DATA_EXECUTION_CALLBACKS: '_swarm_ray.data.Budget',
    // Ray's own logs are on the host's disk, so their size is limited.
    RAY_ROTATION_MAX_BYTES: String(16 * 1024 * 1024),
    RAY_ROTATION_BACKUP_COUNT: '1',
    GLOO_SOCKET_IFNAME: TUNNEL_LINK,
    NCCL_SOCKET_IFNAME: TUNNEL_LINK,
    // NCCL would try the host's plugins and InfiniBand first, or obey its /etc/nccl.conf. Only sockets reach all members.
    NCCL_NET: 'Socket',
    // For Python interpreters other than the job's venv, which sets up its own path in `_swarm_site.py`.
    // `_swarm_startup` keeps these packages out of venvs that the job creates.
    PYTHONPATH: [
      `${SandboxPaths.swarm}/_swarm_startup`,
      `${SandboxPaths.layer}/${sitePackages(environment)}`,
      SandboxPaths.swarm
    ]
      .map((path) => root + path)
      .join(':'),
    ...serviceVariables(root)
  }
}

/**
 * Lists the leased MIG slices in `CUDA_VISIBLE_DEVICES`, since CUDA otherwise uses only the first one. Ray then assigns
 * these UUIDs instead of indexes. Whole GPUs need no list: unleased ones have no device node in the sandbox.
 * @param gpuCount the number of leased GPU units. If it includes fake GPUs for tests, no list is set, since Ray must
 * count those too.
 */
export function gpuEnvironment(gpus: readonly GpuDevice[], gpuCount: number, root = ''): Record<string, string> {
  // Without a mount namespace, the job may be able to access the host's GPUs.
  if (root !== '' && gpuCount === 0) return { CUDA_VISIBLE_DEVICES: '' }
  if (gpus.length !== gpuCount || !gpus.some(({ uuid }) => uuid.startsWith('MIG-'))) return {}
  return { CUDA_VISIBLE_DEVICES: gpus.map(({ uuid }) => uuid).join(',') }
}

/**
 * Health check settings for a head. Ray marks a member dead about 10 s after its processes are killed, and about 35 s
 * after its connection is lost. Ray's defaults are 14 and 63 s. With shorter timeouts, a brief outage would drop a
 * member.
 */
export const HEAD_ENVIRONMENT: Readonly<Record<string, string>> = {
  RAY_health_check_period_ms: '2000',
  RAY_health_check_timeout_ms: '5000',
  RAY_health_check_failure_threshold: '5'
}

/**
 * Replaces `HEAD_ENVIRONMENT` for an elastic job, which can continue with fewer members and so should drop a lost one
 * early. Ray marks a member dead 2-3 s after its processes are killed, and an unresponsive one after 8-11 s.
 */
export const ELASTIC_HEAD_ENVIRONMENT: Readonly<Record<string, string>> = {
  RAY_health_check_period_ms: '1000',
  RAY_health_check_timeout_ms: '2000',
  RAY_health_check_failure_threshold: '3'
}

/**
 * Ray Train settings for all processes of an elastic job. It waits 5 s instead of 60 for a lost node, and checks its
 * workers twice a second, which also speeds up reports. `Recovery` (see `node/python`) lets it resume sooner after a
 * loss. The preemption watcher is off: Swarm drains only idle nodes, and that process would delay the first
 * training step by seconds of CPU time.
 */
export const ELASTIC_ENVIRONMENT: Readonly<Record<string, string>> = {
  RAY_TRAIN_WORKER_GROUP_START_TIMEOUT_S: '5',
  RAY_TRAIN_HEALTH_CHECK_INTERVAL_S: '0.5',
  RAY_TRAIN_CALLBACKS: '_swarm_ray.train.Recovery',
  RAY_TRAIN_ENABLE_PREEMPTION_WATCHER: '0'
}

/**
 * For a job that can add workers. Ray Data fails after 30 minutes without progress, but in a busy network the worker
 * that it needs may take longer to join.
 */
export const ADDS_WORKERS_ENVIRONMENT: Readonly<Record<string, string>> = {
  RAY_DATA_EXECUTION_NO_PROGRESS_TIMEOUT_S: '-1'
}

/** Removes the speed-ups for Ray Data and Ray Train, which use internals of the managed version of Ray. */
export function withoutManagedRayHooks(env: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(env).filter(([, value]) => !value.startsWith('_swarm_ray.')))
}

/** Keeps Ray from starting a worker process before there is work for it. */
export const NO_WORKER_PRESTART: Readonly<Record<string, string>> = { RAY_enable_worker_prestart: '0' }

/**
 * Settings for Ray's own processes with `--per-node`. No worker is prestarted: it would cost half a second of CPU time
 * just as the command starts, and the command is rarely a Ray driver. If it is one, a worker starts when it connects.
 * Ray's periodic monitoring also runs less often, because ranks synchronize at every step, so delaying one delays all.
 * In exchange, the output of new workers arrives up to half a second later, and the dashboard updates a member's
 * metrics only every 10 s.
 */
export const PER_NODE_ENVIRONMENT: Readonly<Record<string, string>> = {
  ...NO_WORKER_PRESTART,
  RAY_LOG_MONITOR_MANY_FILES_THRESHOLD: '0',
  REPORTER_UPDATE_INTERVAL_MS: '10000',
  RAY_object_manager_timer_freq_ms: '1000',
  RAY_gcs_pull_resource_loads_period_milliseconds: '10000',
  RAY_event_stats: '0'
}

/**
 * Settings for Ray's own processes in a job with datasets, except on the lead. The prestarted worker imports Ray Data
 * while idle (see `node/python`). Otherwise the first batch would wait for this import, which takes 1.5 s of CPU time.
 */
export const DATA_ENVIRONMENT: Readonly<Record<string, string>> = { RAY_preload_python_modules: '_swarm_ray.ahead' }
