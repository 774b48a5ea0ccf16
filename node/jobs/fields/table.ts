/**
 * The table of all fields of a job. From it follow the flags of `swarm run` and their completion, job files, the jobs in study
 * and service files, what the API takes, and the table in docs/job-files.md. A new field is one more entry here, and one line
 * that uses it; `npm run gen` updates the documents.
 */
import { DEFAULT_TERM_MS, MAX_GRACE_MS, TERMS_BOUNDS } from '../../../protocol/limits.ts'
import { FAMILY_PATTERN } from '../../../protocol/messages/shape.ts'
import { TARGETS } from '../../core/notify/target.ts'
import { formatDuration, HOUR_MS } from '../../core/text/duration.ts'
import * as kinds from './kinds.ts'
import { credits, type Described, text, time, whole, yes } from './kinds.ts'

/** What is said of a field beside its kind and meaning. */
interface More {
  short?: string
  /** Its name in files, if it differs from that of its flag. */
  inFiles?: string
  /**
   * Where the node gets it: in what the job needs of providers or of their GPUs, in the times of its phases, in the job itself,
   * or in its service. Absent if code of its own reads the field.
   */
  to?: `${'needs' | 'gpus' | 'times' | 'job' | 'service'}.${string}`
  /** What the node gets if it is not given. Default: nothing. */
  unset?: string | number | boolean
  /** What has no such field, because it sets it itself or has no use for it. */
  not?: ReadonlyArray<'study' | 'service' | 'notebook'>
  /** Set if study and service files take the field without using it, as a release did. Says so, and what to do. */
  ignored?: string
  /** The place in the manual that says more. */
  page?: string
}

export interface Field extends Described, More {}

function field<K, const M extends More>(kind: K, meaning: string, more: M = {} as M): { kind: K; meaning: string } & M {
  return { kind, meaning, ...more }
}

/**
 * The phases of a job, with the least and the most time for each. `bids` has to end within the 60 s for which an offer is valid,
 * the others within what providers accept (`protocol/limits.ts`). The phases for awards and commits depend on how long a
 * hold lasts, and cannot be set.
 */
export const PHASES = {
  bids: field(time('100ms', '50s'), 'longest time for collecting bids (default: 3s)'),
  prepare: field(time('1s', '29m'), 'least time for environments and transfers (default: what providers estimate)'),
  start: field(time('1s', '29m'), "longest time from the leases to the program's start, after that (default: 60s)"),
  orphan: field(
    time('1s', formatDuration(TERMS_BOUNDS.orphanMs[1])),
    'how long providers go on while nobody can sign for their use (default: 10m)'
  )
}

/** What a job needs of each provider. `swarm providers` and `swarm serve` have these flags too. */
export const MACHINE_FIELDS = {
  gpus: field(
    kinds.gpus,
    'GPUs per node: A100, A100,H100, A100:40GB, 24GB.., A100:40GB..80GB:2 (default: none, only the CPU)',
    { page: 'gpus.md' }
  ),
  cpus: field(kinds.amount(4096), 'CPU cores per node (default: 1)', { to: 'needs.cpus', unset: 1 }),
  // Enough for Ray and a program: Ray's head takes about 320 MB without its dashboard, and each worker process about 100.
  memory: field(kinds.memory, 'memory per node, like 4GB (default: 1GB)', { to: 'needs.memoryMib', unset: 954 }),
  region: field(kinds.region, 'region of the providers, like eu (default: any)', { to: 'needs.region', unset: '' }),
  maxPrice: field(credits('credits per GPU hour', 0), 'highest price of a GPU hour (default: no limit)', {
    to: 'needs.maxPriceMicroPerGpuHour',
    unset: 0
  }),
  minDriver: field(kinds.version, 'oldest NVIDIA driver, like 580; 0: any (default: what the requirements need)', {
    to: 'gpus.minDriver',
    page: 'gpus.md#drivers-and-cuda'
  }),
  minCuda: field(kinds.version, 'CUDA version that the driver has to support, like 13.0 (default: any)', {
    to: 'gpus.minCuda'
  }),
  minCompute: field(
    kinds.version,
    'least compute capability of the GPUs, like 8.0; 0: any (default: what the requirements need)',
    { to: 'gpus.minCompute' }
  ),
  acceptClaimed: field(yes, 'also accept GPUs that providers only claim to have, for tests', {
    to: 'needs.acceptClaimed',
    unset: false
  })
}

/** What the program finds there. `swarm serve` has these flags too. */
export const PROGRAM_FIELDS = {
  egress: field(
    kinds.words({ none: '', internet: 'internet' }),
    'what the program can reach: none or internet (default: none)',
    { to: 'needs.egress', unset: '', page: 'egress.md' }
  ),
  image: field(
    kinds.image,
    "container image in which the program runs: a name like python:3.12, a file of `docker save`, or . to build the folder's Dockerfile (default: the provider's own system)",
    { to: 'job.image', page: 'images.md' }
  ),
  apt: field(
    kinds.apt,
    'packages of Debian 12 with the programs and libraries that providers lack, like ffmpeg,git (default: none)',
    { to: 'job.apt', page: 'environments.md#system-packages-apt' }
  ),
  requirements: field(
    kinds.requirements,
    'file with the packages that the program needs beyond Ray and numpy; none: install nothing (default: the lock, requirements.txt, … of the working directory)',
    { page: 'environments.md' }
  ),
  extra: field(
    kinds.packageSets,
    'extra of the project to install, as for `uv sync --extra` (default: the smallest one that the program imports from)',
    { page: 'environments.md#extras-and-groups' }
  ),
  group: field(
    kinds.packageSets,
    'dependency group of the project to install, like dev (default: the smallest one that the program imports from)',
    { page: 'environments.md#extras-and-groups' }
  ),
  data: field(
    kinds.dataSets,
    'data set that the program finds in $SWARM_DATA/NAME: a file or folder, a model as hf:OWNER/MODEL, or the result of an earlier job as job:NAME; a NAME alone is one from `swarm data list`',
    { page: 'data-sets.md' }
  ),
  workingDir: field(
    kinds.folder,
    'folder to send to the providers, without what .gitignore and .swarmignore name (default: the current folder, or that of the file)',
    { short: '-C' }
  ),
  env: field(kinds.variables, 'variable for the program; one without a value takes it from this shell', {
    short: '-e'
  }),
  envFile: field(kinds.files, 'file with variables as K=V lines'),
  ray: field(
    kinds.release('2.60.0, or none'),
    'version of Ray, or none for a program without Ray, which starts sooner (default: any)',
    { to: 'needs.ray', unset: '' }
  ),
  python: field(kinds.release('3.12'), 'version of Python, like 3.12 (default: any)', { to: 'needs.python', unset: '' })
}

/** How long a job may run if nobody says, as people write it. */
export const DEFAULT_TERM = `${DEFAULT_TERM_MS / HOUR_MS}h`

/** Every field by the name of its flag (`maxPrice`: `--max-price`). */
export const JOB_FIELDS = {
  name: field(kinds.jobName, "name of the job (default: the program's)", { not: ['study', 'service'] }),
  command: field(kinds.command, 'the program and its arguments; words are split at spaces, except within quotes', {
    page: '#command-syntax'
  }),
  nodes: field(whole(1, 256), 'number of providers (default: 1)', { to: 'needs.nodes', unset: 1, not: ['study'] }),
  minNodes: field(whole(1, 256), 'if providers are lost, continue with this many (default: all are needed)', {
    to: 'needs.minNodes',
    unset: 0,
    not: ['study', 'service', 'notebook']
  }),
  perNode: field(
    yes,
    'run the program once on every provider, as torchrun and other launchers need it (default: once in all)',
    { to: 'needs.perNode', unset: false, not: ['study', 'notebook'], page: 'torchrun.md' }
  ),
  ...MACHINE_FIELDS,
  ...PROGRAM_FIELDS,
  maxTime: field(time(), `stop the job after this time (default: ${DEFAULT_TERM})`, {
    to: 'needs.termMs',
    unset: DEFAULT_TERM_MS
  }),
  duration: field(time(), 'expected running time, which helps to choose providers', {
    to: 'needs.durationMs',
    unset: 0,
    not: ['notebook']
  }),
  prefer: field(
    kinds.oneOf(['fast', 'cheap']),
    'fast: done as soon as possible; cheap: for the least credits (default: fast)',
    { to: 'job.prefer', page: 'scheduling.md#how-providers-are-selected' }
  ),
  by: field(
    kinds.moment(),
    'when the job should be done, like 18:00 or 3h: the cheapest provider that manages it is taken',
    {
      to: 'job.doneBy',
      ignored: 'has no effect in studies and services; remove it, and choose providers with prefer: fast or cheap'
    }
  ),
  family: field(
    text(FAMILY_PATTERN, '1 to 64 characters without spaces', 'NAME'),
    'name for runs whose speed can be compared (default: program and requirements)',
    { to: 'job.family' }
  ),
  after: field(kinds.jobs, 'start only once this job has ended, and only if it ended well', {
    not: ['study', 'service', 'notebook'],
    page: 'steps.md'
  }),
  wait: field(time(), 'if all suitable providers are busy, keep asking for this long', {
    to: 'job.waitMs',
    unset: 0,
    not: ['study', 'service']
  }),
  timeout: field(
    kinds.times(PHASES),
    'limit of a phase: bids (3s), prepare (as providers estimate), start (60s) or orphan (10m)',
    { inFiles: 'timeouts', page: '#timeouts' }
  ),
  grace: field(
    time('1s', formatDuration(MAX_GRACE_MS)),
    'how long the program may save its work when it is stopped (default: 30s)',
    {
      to: 'times.graceMs'
    }
  ),
  hold: field(time('1s', '24h'), 'if the program fails, keep its sandbox for this long, so that you can look into it', {
    to: 'times.holdMs',
    not: ['service', 'notebook'],
    page: 'running-jobs.md#debug-a-failed-job'
  }),
  restarts: field(
    whole(0, 10_000),
    'with --min-nodes: give up after this many restarts in a row that got no further (default: 10)',
    { to: 'job.maxRestarts', not: ['study', 'service', 'notebook'] }
  ),
  replaceSlow: field(yes, 'with --min-nodes: let another provider take the place of one that holds up the others', {
    to: 'job.replaceSlow',
    not: ['study', 'service', 'notebook'],
    page: 'fault-tolerance.md#replace-a-slow-provider-stragglers'
  }),
  retention: field(
    time('1s', formatDuration(TERMS_BOUNDS.retentionMs[1])),
    'how long providers keep a result that is not fetched (default: 7d)',
    {
      to: 'times.retentionMs',
      not: ['notebook']
    }
  ),
  result: field(
    kinds.oneOf(['here', 'provider', 'both']),
    'where the result goes: here; provider: it stays there for later jobs, which read it with --data NAME=job:JOB; or both (default: here)',
    { to: 'job.result', not: ['study', 'service', 'notebook'], page: 'steps.md' }
  ),
  output: field(kinds.folder, 'folder for the results (default: swarm-results/NAME-TIME)', {
    short: '-o',
    not: ['study', 'service']
  }),
  note: field(
    text(/^[^\0-\x1f\x7f-\x9f]{1,200}$/, 'up to 200 characters in one line', 'TEXT'),
    'what is special about this run: `swarm job show` shows it, and the program has it in $SWARM_NOTE',
    { to: 'job.note' }
  ),
  notify: field(kinds.targets, `who is told when the job has ended: ${TARGETS} (default: the setting notify)`, {
    not: ['study', 'service'],
    page: 'monitoring.md#notifications-and-webhooks'
  })
}

/** More than anybody can lease, and a typing error of a digit too many stays affordable. */
export const MAX_REPLICAS = 1000

/** The fields that a service has beside its job. `replicas` is read by code of its own. */
export const SERVICE_FIELDS = {
  // Lower ones need root, which programs in jobs are not.
  port: field(whole(1024, 65_535), 'port at which the program answers; it is also in $PORT (default: 8000)', {
    to: 'service.port',
    unset: 8000
  }),
  health: field(
    text(/^\/\S{0,1023}$/, 'a path, like /health', 'PATH'),
    'path that answers with 2xx once the program takes requests (default: any answer counts)',
    { to: 'service.health' }
  ),
  targetRequests: field(
    whole(1, 100_000),
    'with a range: another replica starts if each has more requests than this at one time (default: 10)',
    { to: 'service.targetRequests' }
  ),
  idle: field(time('1s', '7d'), 'with a range: a replica that is not needed ends after this time (default: 10m)', {
    to: 'service.idleMs'
  }),
  budget: field(
    credits('credits an hour', 1),
    'most that all replicas together may cost in an hour (default: no limit)',
    { to: 'service.budgetMicroPerHour' }
  ),
  until: field(kinds.moment(), 'when it ends by itself, like 18:00 or 3h (default: when you stop it)', {
    to: 'service.endsAt'
  }),
  maxRequests: field(
    whole(1, 100_000),
    'most requests at one time for a replica; others get 429 (default: 100; providers allow about 120)',
    {
      to: 'service.maxRequests',
      unset: 100
    }
  ),
  parallelRequests: field(
    whole(1, 100_000),
    'how many of them it answers at one time; the others wait, and keys take turns (default: all)',
    { to: 'service.parallelRequests', page: 'service-scaling.md#concurrency-limits-and-queueing' }
  ),
  loadTime: field(time('1s', '7d'), 'how long the program may take until it answers (default: 30m)', {
    to: 'service.loadMs',
    unset: 30 * 60_000
  })
}
