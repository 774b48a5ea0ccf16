/**
 * The table of all job fields. These are derived from it: the flags of `swarm run` and their completion, job files, the
 * jobs in study and service files, the API schema, and the table in docs/reference/job-files.md. To add a field, add an
 * entry here and the code that uses it; `npm run gen` updates the docs.
 */
import { DEFAULT_TERM_MS, MAX_GRACE_MS, TERMS_BOUNDS } from '../../../protocol/limits.ts'
import { FAMILY_PATTERN } from '../../../protocol/messages/shape.ts'
import { TARGETS } from '../../core/notify/target.ts'
import { formatDuration, HOUR_MS } from '../../core/text/duration.ts'
import * as kinds from './kinds.ts'
import { cost, type DescribedField, text, time, integer, booleanFlag } from './kinds.ts'
import { SYNC_MODES } from '../../../protocol/messages/common.ts'

/** The headings under which `--help` lists the flags, in order. */
export const FIELD_HEADINGS = {
  common: 'Common options:',
  scaling: 'Autoscaling and cost:',
  server: 'Health checks and request limits:',
  packages: 'Python and packages:',
  environment: 'Environment and data:',
  selection: 'Provider selection:',
  multiNode: 'Multi-node and fault tolerance:',
  time: 'Queueing and timeouts:',
  results: 'Results and notifications:'
} as const

/** A field's metadata, apart from its kind and description. */
interface FieldOptions {
  /** Its heading in `--help`. */
  topic?: keyof typeof FIELD_HEADINGS
  /** Its short flag, like `-e`. */
  short?: string
  /** Its name in files, if it differs from that of its flag. */
  inFiles?: string
  /**
   * The field's path in the API request: under the job's provider or GPU requirements, its phase timeouts, the job
   * itself, or its service. Absent if dedicated code parses the field.
   */
  to?: `${'needs' | 'gpus' | 'times' | 'job' | 'service'}.${string}`
  /** The value sent to the node if the field is omitted. Default: none. */
  unset?: string | number | boolean
  /** The workloads that lack this field, because they set it themselves or have no use for it. */
  not?: ReadonlyArray<'study' | 'service' | 'notebook'>
  /** Set if it sends more of this machine, which neither a project's file nor an agent may ask for. */
  isFlagOnly?: true
  /** The manual page with details. */
  page?: string
}

export interface Field extends DescribedField, FieldOptions {}

function field<K, const M extends FieldOptions>(
  kind: K,
  meaning: string,
  options: M = {} as M
): { kind: K; meaning: string } & M {
  return { kind, meaning, ...options }
}

/**
 * The phases of a job, with the minimum and maximum timeout of each. `bids` must end within the 60 s for which an offer
 * is valid, the others within what providers accept (`protocol/limits.ts`). The timeouts for the protocol's Award and
 * Commit steps cannot be set: they depend on how long a provider keeps units reserved before a lease starts.
 */
export const PHASES = {
  bids: field(time('100ms', '50s'), 'timeout for collecting bids (default: 3s)'),
  prepare: field(
    time('1s', '29m'),
    "minimum time allowed for building environments and transferring files (default: the providers' estimate)"
  ),
  start: field(
    time('1s', '29m'),
    'timeout from lease to program start, in addition to the preparation time (default: 60s)'
  ),
  orphan: field(
    time('1s', formatDuration(TERMS_BOUNDS.orphanMs[1])),
    'how long the job survives while your node and its providers cannot reach each other (default: 10m; 2m for a replica; with friends, the time limit of a job that cannot restart)'
  )
}

/** What a job needs of each provider. `swarm providers` and `swarm serve` have these flags too. */
export const MACHINE_FIELDS = {
  gpus: field(
    kinds.gpus,
    'GPUs per node, like A100, A100:40GB, 24GB.. (at least 24 GB), A100:2 (two GPUs) or A100,H100 (either model); 0 or none for CPU only (default: none)',
    { topic: 'common', page: '../providers/gpus.md' }
  ),
  cpus: field(kinds.amount(4096), 'CPU cores per node (default: 1)', { topic: 'common', to: 'needs.cpus', unset: 1 }),
  // Enough for Ray and a program: Ray's head takes about 320 MB without its dashboard, and each worker process about 100.
  memory: field(kinds.memory, 'memory per node, like 4GB (default: 1GB)', {
    topic: 'common',
    to: 'needs.memoryMib',
    unset: 954
  }),
  region: field(kinds.region, 'provider region, like eu (default: any)', {
    topic: 'selection',
    to: 'needs.region',
    unset: ''
  }),
  maxPrice: field(
    cost('credits per GPU hour', 0),
    'maximum price per GPU hour, in credits or like 0.50USD (default: no limit)',
    {
      topic: 'selection',
      to: 'needs.maxPriceMicroPerGpuHour',
      unset: 0
    }
  ),
  minDriver: field(
    kinds.version,
    'minimum NVIDIA driver version, like 580; 0 accepts any (default: derived from the requirements)',
    { topic: 'selection', to: 'gpus.minDriver', page: '../providers/gpus.md#drivers-and-cuda' }
  ),
  minCuda: field(kinds.version, 'CUDA version that the driver must support, like 13.0 (default: any)', {
    topic: 'selection',
    to: 'gpus.minCuda'
  }),
  minCompute: field(
    kinds.version,
    'minimum GPU compute capability, like 8.0; 0 accepts any (default: derived from the requirements)',
    { topic: 'selection', to: 'gpus.minCompute' }
  ),
  acceptClaimed: field(booleanFlag, 'also accept fake GPUs that providers advertise for testing', {
    topic: 'selection',
    to: 'needs.acceptClaimed',
    unset: false
  })
}

/** The program's runtime environment. `swarm serve` has these flags too. */
export const PROGRAM_FIELDS = {
  only: field(
    kinds.only,
    'providers that may see the job: mine, friends, names of friends or members like anna,ben, attested, or anyone, which shows strangers your paths (default: see `swarm only`)',
    { topic: 'selection', to: 'job.only', page: '../guides/privacy.md' }
  ),
  withinSetting: field(booleanFlag, 'apply your `swarm only` rule as well; by default, --only replaces it', {
    topic: 'selection',
    to: 'job.withinSetting',
    isFlagOnly: true,
    page: '../guides/privacy.md'
  }),
  forget: field(
    booleanFlag,
    'have providers delete the data, image, results, command and log after the job, and sign that they did',
    {
      topic: 'selection',
      to: 'needs.forget',
      page: '../guides/privacy.md'
    }
  ),
  isolation: field(
    kinds.isolation,
    "what a provider's sandbox must guarantee: full, or some of network,memory,paths,user,files (default: any)",
    { topic: 'selection', to: 'needs.isolation', page: '../providers/without-root.md#require-isolation' }
  ),
  egress: field(
    kinds.words({ none: '', internet: 'internet' }),
    'outbound network access for the program: none or internet (default: none, except on providers that cannot block it)',
    { topic: 'environment', to: 'needs.egress', unset: '', page: '../guides/egress.md' }
  ),
  image: field(
    kinds.image,
    "container image to run in: a name like python:3.12, an archive from `docker save`, or . to build the directory's Dockerfile (default: the provider's own system)",
    { topic: 'environment', to: 'job.image', page: '../guides/images.md' }
  ),
  apt: field(kinds.apt, 'Debian 12 packages to install, like ffmpeg,git (default: none)', {
    topic: 'environment',
    to: 'job.apt',
    page: '../guides/environments.md#system-packages-apt'
  }),
  requirements: field(
    kinds.requirements,
    'file that lists the packages to install in addition to Ray and numpy; local takes those of your virtualenv or conda environment, and none installs nothing (default: the lock file, requirements.txt, … in the working directory)',
    { topic: 'packages', page: '../guides/environments.md' }
  ),
  ignoreLocal: field(booleanFlag, 'take no packages or versions from your virtualenv or conda environment', {
    topic: 'packages',
    page: '../guides/environments.md#your-local-environment'
  }),
  with: field(kinds.packages, "package to install in addition to the project's, like tqdm or numpy==2.1.0", {
    topic: 'packages',
    page: '../guides/environments.md#add-a-package'
  }),
  extra: field(
    kinds.packageSets,
    'extra of pyproject.toml to install (default: the smallest one that covers the imports)',
    { topic: 'packages', page: '../guides/environments.md#extras-and-groups' }
  ),
  group: field(
    kinds.packageSets,
    'project dependency group to install, like dev (default: the smallest one that covers the imports)',
    { topic: 'packages', page: '../guides/environments.md#extras-and-groups' }
  ),
  strict: field(
    booleanFlag,
    'stop or fail on every known difference from the local run (default: the strict setting, which is on)',
    { topic: 'packages', to: 'job.strict', page: '../reference/package-sources.md#differences-from-the-project' }
  ),
  setup: field(kinds.script, "bash script that runs once on each provider before the program, like 'make'", {
    topic: 'environment',
    to: 'job.setup',
    page: '../guides/setup.md'
  }),
  setupInputs: field(
    kinds.innerPaths,
    'file, directory or pattern that --setup depends on; its result is reused when only other files change (default: all uploaded files)',
    { topic: 'environment', to: 'job.setupInputs', page: '../guides/setup.md#reuse' }
  ),
  data: field(
    kinds.dataSets,
    'dataset to provide at $SWARM_DATA/NAME: a file or directory, a URL (s3://BUCKET/PREFIX, https://…), a model (hf:OWNER/MODEL), or the result of an earlier job (job:NAME); NAME alone selects one from `swarm data list`',
    { topic: 'environment', page: '../guides/datasets.md' }
  ),
  volume: field(
    kinds.volumes,
    "directory that the provider caches for your later jobs; none turns off the default (default: ~/.cache on your own and friends' machines, except in maps and pipelines)",
    { topic: 'environment', to: 'job.volume', page: '../guides/volumes.md' }
  ),
  workingDir: field(
    kinds.folderOrNone,
    'directory to upload to the providers, excluding files matched by .gitignore and .swarmignore; none uploads nothing (default: the current directory, or the one that contains the YAML file)',
    { topic: 'environment', short: '-C' }
  ),
  repository: field(booleanFlag, 'upload the whole git repository, and start in the working directory', {
    topic: 'environment',
    isFlagOnly: true
  }),
  gitHistory: field(
    booleanFlag,
    'with --repository: also send all commits, branches and tags, the old content of changed files, and your git name and email',
    { topic: 'environment', isFlagOnly: true }
  ),
  include: field(kinds.includedPaths, 'file, directory or pattern to upload although git ignores it', {
    topic: 'environment',
    to: 'job.include',
    isFlagOnly: true
  }),
  shellEnv: field(kinds.variableNames, 'variable to copy from this shell, with its paths into the upload translated', {
    topic: 'environment',
    to: 'job.shellEnv',
    isFlagOnly: true
  }),
  env: field(
    kinds.variables,
    'environment variable for the program; a name without a value copies it from this shell',
    { topic: 'common', short: '-e' }
  ),
  envFile: field(kinds.files, 'file of environment variables, one K=V per line', { topic: 'environment' }),
  ray: field(
    kinds.release('2.60.0, or none'),
    "Ray version, 2.52 or later, or none to run without a cluster, which starts faster (default: the project's, or the provider's)",
    { topic: 'packages', to: 'needs.ray', unset: '' }
  ),
  python: field(
    kinds.release('3.12'),
    "Python version, like 3.12 (default: the project's, or else the providers' own, usually 3.11)",
    {
      topic: 'packages',
      to: 'needs.python',
      unset: ''
    }
  )
}

/** The default time limit of a job, as the user would write it. */
export const DEFAULT_MAX_TIME = `${DEFAULT_TERM_MS / HOUR_MS}h`

/** Every field, keyed by flag name (`maxPrice`: `--max-price`). */
export const JOB_FIELDS = {
  name: field(kinds.jobName, "job name (default: the program's name)", { topic: 'common', not: ['study', 'service'] }),
  command: field(kinds.command, 'program and arguments; a string is split on spaces, except inside quotes', {
    page: '#command-syntax'
  }),
  nodes: field(integer(1, 256), 'number of providers (default: 1)', {
    topic: 'common',
    to: 'needs.nodes',
    unset: 1,
    not: ['study']
  }),
  maxNodes: field(
    integer(1, 256),
    'autoscale a Ray job up to this many providers; --nodes 1..8 sets both numbers (default: no autoscaling)',
    {
      topic: 'multiNode',
      to: 'needs.maxNodes',
      not: ['study', 'service'],
      page: '../guides/ray-programs.md#autoscaling'
    }
  ),
  totalGpus: field(
    integer(1, 256),
    'number of GPUs in all, on as few providers as possible, instead of --nodes; --gpus selects their model and memory',
    {
      topic: 'multiNode',
      to: 'needs.totalGpus',
      not: ['study', 'service', 'notebook'],
      page: '../guides/torchrun.md#use-unequal-machines'
    }
  ),
  minNodes: field(
    integer(1, 256),
    'keep running after losing providers, as long as this many remain (default: all are required)',
    { topic: 'multiNode', to: 'needs.minNodes', unset: 0, not: ['study', 'service', 'notebook'] }
  ),
  perNode: field(
    booleanFlag,
    'run the program on every provider, as torchrun and similar launchers require (default: run it once)',
    { topic: 'multiNode', to: 'needs.perNode', unset: false, not: ['study', 'notebook'], page: '../guides/torchrun.md' }
  ),
  sync: field(
    kinds.oneOf(SYNC_MODES),
    'for PyTorch DDP over slow links: compressed sends 4-bit gradients, local takes local steps and sends updates in the background; both change the result, and imply --per-node (default: plain DDP)',
    { topic: 'multiNode', to: 'needs.sync', not: ['study', 'service', 'notebook'], page: '../guides/slow-links.md' }
  ),
  shared: field(
    kinds.innerDirs,
    'the only directory that the providers of the job share; none gives each its own copy, and . refuses providers that cannot share (default: the project and the home)',
    { topic: 'multiNode', to: 'job.shared', not: ['study'], page: '../guides/shared-files.md' }
  ),
  ...MACHINE_FIELDS,
  ...PROGRAM_FIELDS,
  maxTime: field(time(), `stop the job after this time (default: ${DEFAULT_MAX_TIME})`, {
    topic: 'common',
    to: 'needs.termMs',
    unset: DEFAULT_TERM_MS
  }),
  maxCost: field(
    kinds.MAX_COST,
    'stop the job before it costs more than this, like 5USD; a job that is billed by statement then runs on while your node is offline (default: no limit)',
    {
      topic: 'selection',
      to: 'job.maxCostMicro',
      not: ['study', 'service', 'notebook'],
      page: '../guides/paying.md#close-your-laptop'
    }
  ),
  duration: field(time(), 'expected run time, used to choose providers', {
    topic: 'selection',
    to: 'needs.durationMs',
    unset: 0,
    not: ['notebook']
  }),
  prefer: field(
    kinds.oneOf(['fast', 'cheap']),
    'fast optimizes for the earliest finish, cheap for the lowest cost (default: fast)',
    { topic: 'selection', to: 'job.prefer', page: '../guides/scheduling.md#how-providers-are-selected' }
  ),
  by: field(kinds.pointInTime(), 'deadline, like 18:00 or 3h; selects the cheapest provider that can meet it', {
    topic: 'selection',
    to: 'job.doneBy',
    not: ['study', 'service']
  }),
  family: field(
    text(FAMILY_PATTERN, '1 to 64 characters without spaces', 'NAME'),
    'label that groups similar jobs for run time estimates (default: derived from the program and requirements)',
    { topic: 'selection', to: 'job.family' }
  ),
  after: field(kinds.jobs, 'start only after this job has succeeded', {
    topic: 'time',
    not: ['study', 'service', 'notebook'],
    page: '../guides/pipelines.md'
  }),
  wait: field(
    time(),
    'if all matching providers are busy, paused or outside their hours, stay queued for up to this long',
    {
      topic: 'time',
      to: 'job.waitMs',
      unset: 0,
      not: ['study', 'service']
    }
  ),
  timeout: field(
    kinds.times(PHASES),
    'timeout for collecting bids (bids=3s), installing packages and transferring files (prepare, estimated by the providers), starting the program (start=60s), or running while your node is offline (orphan=10m, longer with friends); the values shown are the defaults',
    { topic: 'time', inFiles: 'timeouts', page: '#timeouts' }
  ),
  grace: field(
    time('1s', formatDuration(MAX_GRACE_MS)),
    'grace period for the program to save its work when it is stopped (default: 30s)',
    { topic: 'time', to: 'times.graceMs' }
  ),
  hold: field(time('1s', '24h'), 'if the program fails, keep its sandbox for this long for debugging', {
    topic: 'time',
    to: 'times.holdMs',
    not: ['service', 'notebook'],
    page: '../guides/debugging.md#debug-a-failed-job'
  }),
  restarts: field(
    integer(0, 10_000),
    'with --min-nodes: fail after this many consecutive restarts without progress (default: 10)',
    { topic: 'multiNode', to: 'job.maxRestarts', not: ['study', 'service', 'notebook'] }
  ),
  inPlace: field(
    booleanFlag,
    "run at the project's local path with your $HOME (default: the in-place setting, which is on)",
    { topic: 'results', to: 'job.inPlace', page: '../guides/in-place.md' }
  ),
  acceptLoss: field(booleanFlag, 'succeed even if files are known to be missing from the result', {
    topic: 'results',
    to: 'job.acceptLoss',
    not: ['service', 'notebook'],
    page: '../guides/fault-tolerance.md#lost-files'
  }),
  replaceSlow: field(
    booleanFlag,
    'with --min-nodes: automatically replace a provider that slows down the others (a straggler)',
    {
      topic: 'multiNode',
      to: 'job.replaceSlow',
      not: ['study', 'service', 'notebook'],
      page: '../guides/fault-tolerance.md#replace-a-slow-provider-stragglers'
    }
  ),
  retention: field(
    time('1s', formatDuration(TERMS_BOUNDS.retentionMs[1])),
    'how long providers keep a result that has not been downloaded (default: 7d)',
    { topic: 'results', to: 'times.retentionMs', not: ['notebook'] }
  ),
  result: field(
    kinds.oneOf(['here', 'provider', 'both']),
    'where to store the result: here (download it), provider (keep it there for later jobs to read with --data NAME=job:JOB), or both (default: here)',
    { topic: 'results', to: 'job.result', not: ['study', 'service', 'notebook'], page: '../guides/pipelines.md' }
  ),
  output: field(
    kinds.folder,
    'directory for the results, or s3://BUCKET/PREFIX for a single job (default: swarm-results/NAME-TIME)',
    {
      topic: 'results',
      short: '-o',
      not: ['study', 'service']
    }
  ),
  note: field(
    text(/^[^\0-\x1f\x7f-\x9f]{1,200}$/, 'up to 200 characters in one line', 'TEXT'),
    'free-text note, shown by `swarm job show` and available to the program as $SWARM_NOTE',
    { topic: 'results', to: 'job.note' }
  ),
  notify: field(
    kinds.targets,
    `where to send a notification when the job finishes: ${TARGETS} (default: the notify setting)`,
    { topic: 'results', not: ['study', 'service'], page: '../guides/monitoring.md#notifications-and-webhooks' }
  )
}

/** A service's fields in addition to those of its job. `replicas` is parsed by dedicated code. */
export const SERVICE_FIELDS = {
  // Lower ports need root, and jobs do not run as root.
  port: field(integer(1024, 65_535), 'port that the program listens on, also set as $PORT (default: 8000)', {
    topic: 'server',
    to: 'service.port',
    unset: 8000
  }),
  health: field(
    text(/^\/\S{0,1023}$/, 'a path, like /health', 'PATH'),
    'health check path that returns 2xx once the program is ready (default: any response counts as ready)',
    { topic: 'server', to: 'service.health' }
  ),
  targetRequests: field(
    integer(1, 100_000),
    'with a replica range: scale up when each replica has more than this many concurrent requests (default: 10)',
    { topic: 'scaling', to: 'service.targetRequests' }
  ),
  idle: field(
    time('1s', '7d'),
    'with a replica range: scale down after a replica has not been needed for this long (default: 10m)',
    { topic: 'scaling', to: 'service.idleMs' }
  ),
  warm: field(
    kinds.warmHours,
    "with --replicas 0..N: keep a replica ready in these hours, like 'mon-fri 8-24'; auto uses the hours that had requests in the last week (default: no warm hours)",
    { topic: 'scaling', to: 'service.warm' }
  ),
  budget: field(
    cost('credits an hour', 1),
    'maximum hourly cost of all replicas, in credits or like 2USD (default: no limit)',
    {
      topic: 'scaling',
      to: 'service.budgetMicroPerHour'
    }
  ),
  until: field(
    kinds.pointInTime(),
    'scale the service to zero at this time, like 18:00 or 3h; `swarm serve scale` resumes it (default: never)',
    {
      topic: 'scaling',
      to: 'service.endsAt'
    }
  ),
  maxRequests: field(
    integer(1, 100_000),
    'maximum concurrent requests per replica; further requests get HTTP 429 (default: 100; providers allow about 120)',
    { topic: 'server', to: 'service.maxRequests', unset: 100 }
  ),
  parallelRequests: field(
    integer(1, 100_000),
    'how many of those requests a replica processes in parallel; the rest are queued, and API keys take turns (default: all)',
    {
      topic: 'server',
      to: 'service.parallelRequests',
      page: '../guides/service-scaling.md#concurrency-limits-and-queueing'
    }
  ),
  loadTime: field(
    time('1s', '7d'),
    'startup timeout: how long the program may take to become ready (default: 30m, plus 7m per GB of a model that may be split)',
    {
      topic: 'server',
      to: 'service.loadMs',
      unset: 30 * 60_000
    }
  )
}
