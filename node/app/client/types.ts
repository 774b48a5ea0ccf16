/** Types of the API. `npm run gen` writes them from the schemas with which the node checks requests. */

/** A program and its requirements: the fields of a job file. */
export interface JobFields {
  /** job name (default: the program's name) */
  name?: string | undefined
  /** program and arguments; a string is split on spaces, except inside quotes */
  command?: string | Array<string | number | boolean> | undefined
  /** number of providers (default: 1) */
  nodes?: number | undefined
  /** keep running after losing providers, as long as this many remain (default: all are required) */
  minNodes?: number | undefined
  /** run the program on every provider, as torchrun and similar launchers require (default: run it once) */
  perNode?: boolean | undefined
  /** for PyTorch DDP over slow links: compressed sends 4-bit gradients, local takes local steps and sends updates in the background; both change the result, and imply --per-node (default: plain DDP) */
  sync?: 'compressed' | 'local' | undefined
  /** GPUs per node, like A100, A100:40GB, 24GB.. (at least 24 GB), A100:2 (two GPUs) or A100,H100 (either model); 0 or none for CPU only (default: none) */
  gpus?: string | number | undefined
  /** CPU cores per node (default: 1) */
  cpus?: number | undefined
  /** memory per node, like 4GB (default: 1GB) */
  memory?: string | undefined
  /** provider region, like eu (default: any) */
  region?: string | undefined
  /** maximum price per GPU hour (default: no limit) */
  maxPrice?: number | undefined
  /** minimum NVIDIA driver version, like 580; 0 accepts any (default: derived from the requirements) */
  minDriver?: string | number | boolean | undefined
  /** CUDA version that the driver must support, like 13.0 (default: any) */
  minCuda?: string | number | boolean | undefined
  /** minimum GPU compute capability, like 8.0; 0 accepts any (default: derived from the requirements) */
  minCompute?: string | number | boolean | undefined
  /** also accept fake GPUs that providers advertise for testing */
  acceptClaimed?: boolean | undefined
  /** providers that may see the job: mine, friends, friends' names like anna,ben, or anyone (default: the only setting, or else anyone) */
  only?: string | undefined
  /** have providers delete the data, image, results, command and log after the job, and sign that they did */
  forget?: boolean | undefined
  /** what a provider's sandbox must guarantee: full, or some of network,memory,paths,user,files (default: any) */
  isolation?: string | undefined
  /** outbound network access for the program: none or internet (default: none, except on providers that cannot block it) */
  egress?: 'none' | 'internet' | undefined
  /** container image to run in: a name like python:3.12, an archive from `docker save`, or . to build the directory's Dockerfile (default: the provider's own system) */
  image?: string | undefined
  /** Debian 12 packages to install, like ffmpeg,git (default: none) */
  apt?: string | undefined
  /** file that lists the packages to install in addition to Ray and numpy; none installs nothing (default: the lock file, requirements.txt, … in the working directory) */
  requirements?: string | undefined
  /** package to install in addition to the project's, like tqdm or numpy==2.1.0 */
  with?: string | Array<string> | undefined
  /** extra of pyproject.toml to install (default: the smallest one that covers the imports) */
  extra?: string | Array<string> | undefined
  /** project dependency group to install, like dev (default: the smallest one that covers the imports) */
  group?: string | Array<string> | undefined
  /** bash script that runs once on each provider before the program, like 'make' */
  setup?: string | undefined
  /** file, directory or pattern that --setup depends on; its result is reused when only other files change (default: all uploaded files) */
  setupInputs?: string | Array<string> | undefined
  /** dataset to provide at $SWARM_DATA/NAME: a file or directory, a URL (s3://BUCKET/PREFIX, https://…), a model (hf:OWNER/MODEL), or the result of an earlier job (job:NAME); NAME alone selects one from `swarm data list` */
  data?: Record<string, string | null> | undefined
  /** directory that the provider caches for your later jobs; none turns off the default (default: ~/.cache on your own and friends' machines, except in maps and pipelines) */
  volume?: string | Array<string> | undefined
  /** directory to upload to the providers, excluding files matched by .gitignore and .swarmignore; none uploads nothing (default: the current directory, or the one that contains the YAML file) */
  workingDir?: string | undefined
  /** environment variable for the program; a name without a value copies it from this shell */
  env?: Record<string, string | number | boolean | null> | undefined
  /** file of environment variables, one K=V per line */
  envFile?: string | Array<string> | undefined
  /** Ray version, or none to run without Ray, which starts faster (default: any) */
  ray?: string | number | boolean | undefined
  /** Python version, like 3.12 (default: the project's, or else the providers' own, usually 3.11) */
  python?: string | number | boolean | undefined
  /** stop the job after this time (default: 24h) */
  maxTime?: string | undefined
  /** expected run time, used to choose providers */
  duration?: string | undefined
  /** fast optimizes for the earliest finish, cheap for the lowest cost (default: fast) */
  prefer?: 'fast' | 'cheap' | undefined
  /** deadline, like 18:00 or 3h; selects the cheapest provider that can meet it */
  by?: string | undefined
  /** label that groups similar jobs for run time estimates (default: derived from the program and requirements) */
  family?: string | undefined
  /** start only after this job has succeeded */
  after?: string | Array<string> | undefined
  /** if all matching providers are busy, stay queued for up to this long */
  wait?: string | undefined
  /** timeout for collecting bids (bids=3s), installing packages and transferring files (prepare, estimated by the providers), starting the program (start=60s), or running while your node is offline (orphan=10m); the values shown are the defaults */
  timeouts?:
    | {
        /** timeout for collecting bids (default: 3s) */
        bids?: string | undefined
        /** minimum time allowed for building environments and transferring files (default: the providers' estimate) */
        prepare?: string | undefined
        /** timeout from lease to program start, in addition to the preparation time (default: 60s) */
        start?: string | undefined
        /** how long providers keep the job running while your node is offline (default: 10m) */
        orphan?: string | undefined
      }
    | undefined
  /** grace period for the program to save its work when it is stopped (default: 30s) */
  grace?: string | undefined
  /** if the program fails, keep its sandbox for this long for debugging */
  hold?: string | undefined
  /** with --min-nodes: fail after this many consecutive restarts without progress (default: 10) */
  restarts?: number | undefined
  /** with --min-nodes: automatically replace a provider that slows down the others (a straggler) */
  replaceSlow?: boolean | undefined
  /** how long providers keep a result that has not been downloaded (default: 7d) */
  retention?: string | undefined
  /** where to store the result: here (download it), provider (keep it there for later jobs to read with --data NAME=job:JOB), or both (default: here) */
  result?: 'here' | 'provider' | 'both' | undefined
  /** directory for the results, or s3://BUCKET/PREFIX for a single job (default: swarm-results/NAME-TIME) */
  output?: string | undefined
  /** free-text note, shown by `swarm job show` and available to the program as $SWARM_NOTE */
  note?: string | undefined
  /** where to send a notification when the job finishes: desktop, a webhook URL like https://ntfy.sh/my-topic, a program with its arguments, or none (default: the notify setting) */
  notify?: string | Array<string> | undefined
}

/** The program and requirements of a study's trial. */
export interface TrialJob {
  /** program and arguments; a string is split on spaces, except inside quotes */
  command?: string | Array<string | number | boolean> | undefined
  /** GPUs per node, like A100, A100:40GB, 24GB.. (at least 24 GB), A100:2 (two GPUs) or A100,H100 (either model); 0 or none for CPU only (default: none) */
  gpus?: string | number | undefined
  /** CPU cores per node (default: 1) */
  cpus?: number | undefined
  /** memory per node, like 4GB (default: 1GB) */
  memory?: string | undefined
  /** provider region, like eu (default: any) */
  region?: string | undefined
  /** maximum price per GPU hour (default: no limit) */
  maxPrice?: number | undefined
  /** minimum NVIDIA driver version, like 580; 0 accepts any (default: derived from the requirements) */
  minDriver?: string | number | boolean | undefined
  /** CUDA version that the driver must support, like 13.0 (default: any) */
  minCuda?: string | number | boolean | undefined
  /** minimum GPU compute capability, like 8.0; 0 accepts any (default: derived from the requirements) */
  minCompute?: string | number | boolean | undefined
  /** also accept fake GPUs that providers advertise for testing */
  acceptClaimed?: boolean | undefined
  /** providers that may see the job: mine, friends, friends' names like anna,ben, or anyone (default: the only setting, or else anyone) */
  only?: string | undefined
  /** have providers delete the data, image, results, command and log after the job, and sign that they did */
  forget?: boolean | undefined
  /** what a provider's sandbox must guarantee: full, or some of network,memory,paths,user,files (default: any) */
  isolation?: string | undefined
  /** outbound network access for the program: none or internet (default: none, except on providers that cannot block it) */
  egress?: 'none' | 'internet' | undefined
  /** container image to run in: a name like python:3.12, an archive from `docker save`, or . to build the directory's Dockerfile (default: the provider's own system) */
  image?: string | undefined
  /** Debian 12 packages to install, like ffmpeg,git (default: none) */
  apt?: string | undefined
  /** file that lists the packages to install in addition to Ray and numpy; none installs nothing (default: the lock file, requirements.txt, … in the working directory) */
  requirements?: string | undefined
  /** package to install in addition to the project's, like tqdm or numpy==2.1.0 */
  with?: string | Array<string> | undefined
  /** extra of pyproject.toml to install (default: the smallest one that covers the imports) */
  extra?: string | Array<string> | undefined
  /** project dependency group to install, like dev (default: the smallest one that covers the imports) */
  group?: string | Array<string> | undefined
  /** bash script that runs once on each provider before the program, like 'make' */
  setup?: string | undefined
  /** file, directory or pattern that --setup depends on; its result is reused when only other files change (default: all uploaded files) */
  setupInputs?: string | Array<string> | undefined
  /** dataset to provide at $SWARM_DATA/NAME: a file or directory, a URL (s3://BUCKET/PREFIX, https://…), a model (hf:OWNER/MODEL), or the result of an earlier job (job:NAME); NAME alone selects one from `swarm data list` */
  data?: Record<string, string | null> | undefined
  /** directory that the provider caches for your later jobs; none turns off the default (default: ~/.cache on your own and friends' machines, except in maps and pipelines) */
  volume?: string | Array<string> | undefined
  /** directory to upload to the providers, excluding files matched by .gitignore and .swarmignore; none uploads nothing (default: the current directory, or the one that contains the YAML file) */
  workingDir?: string | undefined
  /** environment variable for the program; a name without a value copies it from this shell */
  env?: Record<string, string | number | boolean | null> | undefined
  /** file of environment variables, one K=V per line */
  envFile?: string | Array<string> | undefined
  /** Ray version, or none to run without Ray, which starts faster (default: any) */
  ray?: string | number | boolean | undefined
  /** Python version, like 3.12 (default: the project's, or else the providers' own, usually 3.11) */
  python?: string | number | boolean | undefined
  /** stop the job after this time (default: 24h) */
  maxTime?: string | undefined
  /** expected run time, used to choose providers */
  duration?: string | undefined
  /** fast optimizes for the earliest finish, cheap for the lowest cost (default: fast) */
  prefer?: 'fast' | 'cheap' | undefined
  /** has no effect in studies and services; remove it, and choose providers with prefer: fast or cheap */
  by?: string | undefined
  /** label that groups similar jobs for run time estimates (default: derived from the program and requirements) */
  family?: string | undefined
  /** timeout for collecting bids (bids=3s), installing packages and transferring files (prepare, estimated by the providers), starting the program (start=60s), or running while your node is offline (orphan=10m); the values shown are the defaults */
  timeouts?:
    | {
        /** timeout for collecting bids (default: 3s) */
        bids?: string | undefined
        /** minimum time allowed for building environments and transferring files (default: the providers' estimate) */
        prepare?: string | undefined
        /** timeout from lease to program start, in addition to the preparation time (default: 60s) */
        start?: string | undefined
        /** how long providers keep the job running while your node is offline (default: 10m) */
        orphan?: string | undefined
      }
    | undefined
  /** grace period for the program to save its work when it is stopped (default: 30s) */
  grace?: string | undefined
  /** if the program fails, keep its sandbox for this long for debugging */
  hold?: string | undefined
  /** how long providers keep a result that has not been downloaded (default: 7d) */
  retention?: string | undefined
  /** free-text note, shown by `swarm job show` and available to the program as $SWARM_NOTE */
  note?: string | undefined
}

/** The program and requirements of a service's replica. */
export interface ReplicaJob {
  /** program and arguments; a string is split on spaces, except inside quotes */
  command?: string | Array<string | number | boolean> | undefined
  /** number of providers (default: 1) */
  nodes?: number | undefined
  /** run the program on every provider, as torchrun and similar launchers require (default: run it once) */
  perNode?: boolean | undefined
  /** GPUs per node, like A100, A100:40GB, 24GB.. (at least 24 GB), A100:2 (two GPUs) or A100,H100 (either model); 0 or none for CPU only (default: none) */
  gpus?: string | number | undefined
  /** CPU cores per node (default: 1) */
  cpus?: number | undefined
  /** memory per node, like 4GB (default: 1GB) */
  memory?: string | undefined
  /** provider region, like eu (default: any) */
  region?: string | undefined
  /** maximum price per GPU hour (default: no limit) */
  maxPrice?: number | undefined
  /** minimum NVIDIA driver version, like 580; 0 accepts any (default: derived from the requirements) */
  minDriver?: string | number | boolean | undefined
  /** CUDA version that the driver must support, like 13.0 (default: any) */
  minCuda?: string | number | boolean | undefined
  /** minimum GPU compute capability, like 8.0; 0 accepts any (default: derived from the requirements) */
  minCompute?: string | number | boolean | undefined
  /** also accept fake GPUs that providers advertise for testing */
  acceptClaimed?: boolean | undefined
  /** providers that may see the job: mine, friends, friends' names like anna,ben, or anyone (default: the only setting, or else anyone) */
  only?: string | undefined
  /** have providers delete the data, image, results, command and log after the job, and sign that they did */
  forget?: boolean | undefined
  /** what a provider's sandbox must guarantee: full, or some of network,memory,paths,user,files (default: any) */
  isolation?: string | undefined
  /** outbound network access for the program: none or internet (default: none, except on providers that cannot block it) */
  egress?: 'none' | 'internet' | undefined
  /** container image to run in: a name like python:3.12, an archive from `docker save`, or . to build the directory's Dockerfile (default: the provider's own system) */
  image?: string | undefined
  /** Debian 12 packages to install, like ffmpeg,git (default: none) */
  apt?: string | undefined
  /** file that lists the packages to install in addition to Ray and numpy; none installs nothing (default: the lock file, requirements.txt, … in the working directory) */
  requirements?: string | undefined
  /** package to install in addition to the project's, like tqdm or numpy==2.1.0 */
  with?: string | Array<string> | undefined
  /** extra of pyproject.toml to install (default: the smallest one that covers the imports) */
  extra?: string | Array<string> | undefined
  /** project dependency group to install, like dev (default: the smallest one that covers the imports) */
  group?: string | Array<string> | undefined
  /** bash script that runs once on each provider before the program, like 'make' */
  setup?: string | undefined
  /** file, directory or pattern that --setup depends on; its result is reused when only other files change (default: all uploaded files) */
  setupInputs?: string | Array<string> | undefined
  /** dataset to provide at $SWARM_DATA/NAME: a file or directory, a URL (s3://BUCKET/PREFIX, https://…), a model (hf:OWNER/MODEL), or the result of an earlier job (job:NAME); NAME alone selects one from `swarm data list` */
  data?: Record<string, string | null> | undefined
  /** directory that the provider caches for your later jobs; none turns off the default (default: ~/.cache on your own and friends' machines, except in maps and pipelines) */
  volume?: string | Array<string> | undefined
  /** directory to upload to the providers, excluding files matched by .gitignore and .swarmignore; none uploads nothing (default: the current directory, or the one that contains the YAML file) */
  workingDir?: string | undefined
  /** environment variable for the program; a name without a value copies it from this shell */
  env?: Record<string, string | number | boolean | null> | undefined
  /** file of environment variables, one K=V per line */
  envFile?: string | Array<string> | undefined
  /** Ray version, or none to run without Ray, which starts faster (default: any) */
  ray?: string | number | boolean | undefined
  /** Python version, like 3.12 (default: the project's, or else the providers' own, usually 3.11) */
  python?: string | number | boolean | undefined
  /** stop the job after this time (default: 24h) */
  maxTime?: string | undefined
  /** expected run time, used to choose providers */
  duration?: string | undefined
  /** fast optimizes for the earliest finish, cheap for the lowest cost (default: fast) */
  prefer?: 'fast' | 'cheap' | undefined
  /** has no effect in studies and services; remove it, and choose providers with prefer: fast or cheap */
  by?: string | undefined
  /** label that groups similar jobs for run time estimates (default: derived from the program and requirements) */
  family?: string | undefined
  /** timeout for collecting bids (bids=3s), installing packages and transferring files (prepare, estimated by the providers), starting the program (start=60s), or running while your node is offline (orphan=10m); the values shown are the defaults */
  timeouts?:
    | {
        /** timeout for collecting bids (default: 3s) */
        bids?: string | undefined
        /** minimum time allowed for building environments and transferring files (default: the providers' estimate) */
        prepare?: string | undefined
        /** timeout from lease to program start, in addition to the preparation time (default: 60s) */
        start?: string | undefined
        /** how long providers keep the job running while your node is offline (default: 10m) */
        orphan?: string | undefined
      }
    | undefined
  /** grace period for the program to save its work when it is stopped (default: 30s) */
  grace?: string | undefined
  /** how long providers keep a result that has not been downloaded (default: 7d) */
  retention?: string | undefined
  /** free-text note, shown by `swarm job show` and available to the program as $SWARM_NOTE */
  note?: string | undefined
}

/** The settings shared by the jobs of a map, a study or a service, in the form that the node accepts. */
export interface ProgramJob {
  only?: string | undefined
  image?: string | undefined
  apt?: string | undefined
  setup?: string | undefined
  setupInputs?: string | Array<string> | undefined
  volume?: string | Array<string> | undefined
  prefer?: 'fast' | 'cheap' | undefined
  doneBy?: number | undefined
  family?: string | undefined
  maxRestarts?: number | undefined
  note?: string | undefined
  needs: {
    nodes: number
    sync?: 'compressed' | 'local' | undefined
    cpus: number
    memoryMib: number
    region: string
    maxPriceMicroPerGpuHour: number
    acceptClaimed: boolean
    forget?: boolean | undefined
    isolation?: string | undefined
    ray: string
    python: string
    termMs: number
    durationMs: number
    gpus?:
      | {
          models: Array<string>
          minMemoryGb: number
          maxMemoryGb: number
          count: number
          minDriver?: string | undefined
          minCuda?: string | undefined
          minCompute?: string | undefined
        }
      | undefined
    /** whether a job without GPUs may share a machine with other jobs */
    packed?: boolean | undefined
    perNode?: boolean | undefined
    egress?: '' | 'internet' | undefined
    minNodes?: number | undefined
  }
  command: Array<string>
  requirements?: string | undefined
  packages?:
    | {
        text: string
        python?: string | undefined
        conda?:
          | {
              name?: string | undefined
              lock?:
                | {
                    path: string
                    python?: string | undefined
                  }
                | undefined
              specs: Array<string>
              pip: Array<string>
              variables: Record<string, string>
              replaced: Array<string>
              usesRay: boolean
              isRequired: boolean
            }
          | undefined
        lostConda?: boolean | undefined
        raylessImports?: Array<string> | undefined
        isOptional?: boolean | undefined
        changes?: Array<string> | undefined
        otherPythons?: Array<string> | undefined
      }
    | undefined
  project?:
    | {
        version?: string | undefined
      }
    | undefined
  modulesIn?: Array<string> | undefined
  data?:
    | Array<{
        name: string
        path?: string | undefined
        hub?: string | undefined
      }>
    | undefined
  times?:
    | {
        bidsMs?: number | undefined
        prepareMs?: number | undefined
        startMs?: number | undefined
        orphanMs?: number | undefined
        graceMs?: number | undefined
        holdMs?: number | undefined
        retentionMs?: number | undefined
      }
    | undefined
}

/** Why a job ended. */
export type EndCause =
  | 'succeeded'
  | 'failed'
  | 'stopped'
  | 'out-of-memory'
  | 'provider-lost'
  | 'driver-lost'
  | 'runtime-failed'
  | 'withdrawn'
  | 'term-over'
  | 'lapsed'
  | 'restarted'
  | 'released'
  | 'not-started'
  | 'no-provider'
  | 'preparing-failed'
  | 'environment-failed'
  | 'data-failed'

/** How a job ended. */
export interface Outcome {
  cause: EndCause
  exitCode: number
  signal: string
  peer: string
  detail: string
  lastLines: Array<string>
  apart?: string | undefined
}

/** A GPU, or the share of a CPU-only machine that a job gets. */
export interface Unit {
  unit: string
  model: string
  vramMib: number
  memoryGb: number
  claimed: boolean
  cpus: number
  memoryMib: number
  compute?: string | undefined
}

/** The state of a job. */
export interface JobState {
  job: string
  name: string
  trace: string
  output: string
  attempt: number
  submittedAt: number
  nodes: number
  phase: 'offered' | 'planned' | 'awarding' | 'committing' | 'forming' | 'running' | 'finishing' | 'waiting' | 'ended'
  startedAt?: number | undefined
  endedAt?: number | undefined
  command: Array<string>
  image?: string | undefined
  apt?: string | undefined
  preparing?: string | undefined
  typedCommand?: Array<string> | undefined
  packageChanges?: Array<string> | undefined
  restrictedBy?: Array<string> | undefined
  noLongerAllowed?: Array<string> | undefined
  sync?:
    | {
        mode: 'compressed' | 'local'
        started: boolean
        notes: Array<string>
      }
    | undefined
  requested?:
    | {
        gpus?: string | undefined
        cpus: number
        memoryMib: number
      }
    | undefined
  dryRun?: true | undefined
  members: Array<{
    peer: string
    name: string
    region: string
    index: number
    priceMicroPerGpuHour: number
    epoch: number
    relation?: 'mine' | 'friend' | 'stranger' | undefined
    roles: Array<'head' | 'driver'>
    units: Array<Unit>
    lost?:
      | {
          at: number
          cause: EndCause
          detail: string
        }
      | undefined
    leavesAt?: number | undefined
    unkept?: string | undefined
    replaces?: number | undefined
    replaceableInPlace?: true | undefined
  }>
  logParts?:
    | Array<{
        offset: number
        members: Array<{
          name: string
          index: number
          roles: Array<'head' | 'driver'>
        }>
      }>
    | undefined
  funnel: {
    seen: number
    matched: number
    asked: number
    answered: number
    bids: number
    couldShare?: boolean | undefined
    pools?:
      | Array<{
          peer: string
          room: number
          problem?: string | undefined
        }>
      | undefined
    refusals: Array<{
      code: string
      count: number
      example: string
    }>
  }
  outcome?: Outcome | undefined
  progress?:
    | {
        peer: string
        step: number
        metrics: Record<string, number | null>
        at: number
      }
    | undefined
  scalars?:
    | Array<{
        run: string
        tag: string
        step: number
        value: number | null
      }>
    | undefined
  held?:
    | {
        outcome: Outcome
        untilAt: number
      }
    | undefined
  waiting?:
    | {
        busy: number
        calls: number
        why: string
        untilAt?: number | undefined
        pools?:
          | Array<{
              peer: string
              starting: number
              expectedMs: number
              pending?: string | undefined
              problem?: string | undefined
            }>
          | undefined
      }
    | undefined
}

/** The usage record of a lease, signed by both sides. */
export interface Receipt {
  id: string
  job: string
  provider: string
  requester: string
  dispute: string
  envelope: string
  role: 'requester' | 'provider' | 'both'
  attempt: number
  epoch: number
  startedAt: number
  endedAt: number
  unitMs: number
  signedUnitMs: number
  priceMicroPerGpuHour: number
  amountMicro: number
  units: Array<string>
  cause: EndCause
  signed: 'both' | 'provider'
  speed?:
    | {
        family: string
        gpu: string
        gpus: number
        stepsPerSecond: number
      }
    | undefined
}

/** An event. Most events have additional fields. */
export interface NodeEvent {
  event: string
  t: number
  mono: number
  node: string
  trace?: string | undefined
  job?: string | undefined
  peer?: string | undefined
  attempt?: number | undefined
  epoch?: number | undefined
  [field: string]: unknown
}

/** The state of a map. */
export interface MapState {
  name: string
  reason: string
  note: string
  output: string
  state: 'running' | 'completed' | 'stopped' | 'failed'
  pieces: number
  done: number
  failed: number
  openedAt: number
  spentMicro: number
  checked: number
  redone: number
  version: number
  workers: Array<{
    job: string
    provider: string
    state: string
    done: number
  }>
  endedAt?: number | undefined
  leftMs?: number | undefined
  leftMicro?: number | undefined
  wrongProviders: Array<string>
  failures: Array<{
    piece: number
    input: string
    reason: string
  }>
  warnings?: Array<string> | undefined
  restrictedBy?: Array<string> | undefined
  uploadWarnings?: Array<string> | undefined
  leftOut?: Array<string> | undefined
}

/** The state of a pipeline. */
export interface StepsState {
  name: string
  state: 'running' | 'completed' | 'stopped' | 'failed'
  steps: Array<{
    name: string
    reason: string
    doing: string
    after: Array<string>
    phase: 'waiting' | 'running' | 'done' | 'failed' | 'skipped' | 'stopped'
    job?: string | undefined
    map?: string | undefined
    provider?: string | undefined
    output?: string | undefined
    pieces?:
      | {
          pieces: number
          done: number
          failed: number
        }
      | undefined
    startedAt?: number | undefined
    endedAt?: number | undefined
  }>
  output: string
  openedAt: number
  endedAt?: number | undefined
  note?: string | undefined
  warnings?: Array<string> | undefined
  restrictedBy?: Array<string> | undefined
  uploadWarnings?: Array<string> | undefined
  leftOut?: Array<string> | undefined
  version: number
}

/** The state of a study. */
export interface StudyState {
  name: string
  reason: string
  note: string
  metric: string
  searcher: string
  output: string
  state: 'running' | 'interrupted' | 'completed' | 'stopped' | 'failed'
  mode: 'min' | 'max'
  seed: number
  wanted: number
  slots: number
  openedAt: number
  steps: number
  version: number
  asha?:
    | {
        grace: number
        max: number
        eta: number
      }
    | undefined
  restrictedBy?: Array<string> | undefined
  uploadWarnings?: Array<string> | undefined
  leftOut?: Array<string> | undefined
  endedAt?: number | undefined
  trials: Array<{
    number: number
    losses: number
    redone: number
    params: Record<string, number | string | boolean>
    phase: 'asked' | 'running' | 'stopping' | 'stopped' | 'completed' | 'failed'
    job?: string | undefined
    providers: Array<string>
    step: number
    value?: number | undefined
    reports: Array<{
      step: number
      value: number | null
    }>
    rungs: Array<{
      rung: number
      value: number | null
      verdict: 'continue' | 'stop'
    }>
    startedAt?: number | undefined
    endedAt?: number | undefined
    reason: string
  }>
  best?: number | undefined
}

/** The state of a service. */
export interface ServiceState {
  name: string
  note: string
  url: string
  state: 'starting' | 'ready' | 'idle' | 'resting' | 'failed'
  models: Array<string>
  wanted: number
  generation: number
  openedAt: number
  version: number
  range?:
    | {
        min: number
        max: number
      }
    | undefined
  reason?: string | undefined
  takenBack?: string | undefined
  failedJob?: string | undefined
  budget?:
    | {
        spentMicroPerHour: number
        mostMicroPerHour: number
      }
    | undefined
  endsAt?: number | undefined
  lacksRoom?: true | undefined
  replicas: Array<{
    job: string
    state: 'placing' | 'waiting' | 'loading' | 'ready' | 'silent' | 'leaving'
    generation: number
    outstanding: number
    answered: number
    providers: Array<string>
    doing?: string | undefined
    sinceAt?: number | undefined
    firstByteMs?: number | undefined
  }>
  batches?:
    | Array<{
        batch: string
        key?: string | undefined
        total: number
        done: number
        waits?: string | undefined
      }>
    | undefined
  figures?:
    | Array<{
        model: string
        key?: string | undefined
        replica?: string | undefined
        requests: number
        running: number
        waiting: number
        promptTokens: number
        completionTokens: number
        firstTokenMs?: number | undefined
        tokensPerSecond?: number | undefined
        durationMs?: number | undefined
      }>
    | undefined
  restrictedBy?: Array<string> | undefined
  uploadWarnings?: Array<string> | undefined
  leftOut?: Array<string> | undefined
}

/** What a node offers, and its leases. */
export interface ProviderState {
  settings: {
    offering: boolean
    units: Array<Unit>
    region: string
    name: string
    runtimeMissing: string
    priceMicroPerGpuHour: number
    maxTermMs: number
    maxArchiveBytes: number
    diskMib: number
    allow: Array<string>
    friends?: Array<string> | undefined
    banned?: Array<string> | undefined
    images?: Array<string> | undefined
    heldImages?: Array<string> | undefined
    environments?: Array<string> | undefined
    heldVolumes?:
      | Record<
          string,
          Array<{
            name: string
            sizeBytes: number
          }>
        >
      | undefined
    strangersPart?: number | undefined
    attach?: boolean | undefined
    builds?: boolean | undefined
    leaving?: boolean | undefined
    powerLimit?: string | undefined
    imageMib?: number | undefined
    dataMib?: number | undefined
    buildMs?: number | undefined
    relays?: number | undefined
    leasesEndAt?: number | undefined
    exitsAt?: number | undefined
    offeredAgainAt?: number | undefined
    versions: {
      swarm: string
      ray: string
      python: string
      arch: string
      driver?: string | undefined
      cuda?: string | undefined
      libc?: string | undefined
      dataFiles?: string | undefined
      sandbox?: string | undefined
      lacks?: string | undefined
      pythons?: Array<string> | undefined
      features?: Array<string> | undefined
      indexes?: boolean | undefined
      mixedArch?: boolean | undefined
      hub?: boolean | undefined
      images?: boolean | undefined
      forgets?: boolean | undefined
      relayCommit?: boolean | undefined
    }
    installedPythons?: Record<string, Array<string>> | undefined
    addrs: Array<string>
    notes: Record<string, string>
    egress?: '' | 'internet' | undefined
    udp?: 'open' | 'easy' | 'hard' | 'none' | '' | undefined
    withheld?:
      | Array<{
          unit: string
          model: string
          reason: string
          ownUse?: string | undefined
        }>
      | undefined
  }
  leases: Array<{
    job: string
    requester: string
    name: string
    attempt: number
    epoch: number
    priceMicroPerGpuHour: number
    friend?: string | undefined
    phase: 'held' | 'leased' | 'started' | 'ending'
    units: Array<Unit>
    usage?:
      | Array<{
          unit: string
          model: string
          memoryTotalMib?: number | undefined
          now: {
            utilisationPct?: number | undefined
            memoryMib?: number | undefined
            temperatureC?: number | undefined
            powerW?: number | undefined
          }
          mean: {
            utilisationPct?: number | undefined
            memoryMib?: number | undefined
            temperatureC?: number | undefined
            powerW?: number | undefined
          }
          peak: {
            utilisationPct?: number | undefined
            memoryMib?: number | undefined
            temperatureC?: number | undefined
            powerW?: number | undefined
          }
          series?:
            | {
                startAt: number
                everyMs: number
                utilisationPct?: Array<number | null> | undefined
                memoryMib?: Array<number | null> | undefined
                temperatureC?: Array<number | null> | undefined
                powerW?: Array<number | null> | undefined
              }
            | undefined
        }>
      | undefined
  }>
  draining: boolean
  drainsUntilAt?: number | undefined
  imageSpace?:
    | {
        usedBytes: number
        maxBytes: number
      }
    | undefined
  isolation?:
    | {
        sandbox: 'full' | 'userns' | 'process'
        network: 'wireguard' | 'streams'
        hasOwnUser: boolean
        hidesFiles: boolean
        hasOwnNetwork: boolean
        limitsMemory: boolean
      }
    | undefined
  unavailable?:
    | Array<{
        sandbox: 'full' | 'userns' | 'process'
        missing: Array<string>
      }>
    | undefined
  notOffered?: string | undefined
  isOwnerOnly?: boolean | undefined
  closed?:
    | {
        by: 'pause' | 'hours'
        untilAt?: number | undefined
      }
    | undefined
  hours?: string | undefined
  dataHosts?: Array<string> | undefined
  pool?:
    | {
        max: number
        starting: number
        idle: number
        busy: number
        stopping: number
        providers: Array<string>
        pending?: string | undefined
        problem?: string | undefined
        retryInMs?: number | undefined
      }
    | undefined
}

/** Identity, addresses and reachability of a node, and what it offers. */
export interface NodeStatus {
  peer: string
  name: string
  network: string
  version: string
  dataDir: string
  joinLine: string
  pid: number
  startedAt: number
  connectedPeers: number
  addrs: Array<string>
  activeJobs: Array<string>
  warnings: Array<string>
  joinAddresses?: Array<string> | undefined
  networkMark?: string | undefined
  owner?:
    | {
        peer: string
        name: string
        token: string
        hasJoined: boolean
      }
    | undefined
  reachability: {
    reachable: 'yes' | 'no' | 'unknown'
    evidence: Array<string>
  }
  reach?:
    | {
        kind: 'unknown' | 'local' | 'public' | 'punched' | 'relayed' | 'no-udp' | 'unreached'
        text: string
        udp: 'open' | 'easy' | 'hard' | 'none' | ''
        seenAs?: string | undefined
        isPublic: boolean
        relays: Array<string>
        router?:
          | {
              state: 'asking' | 'works' | 'none' | 'behind-another'
              method?: 'NAT-PMP' | 'UPnP' | undefined
              externalAddress?: string | undefined
              why?: string | undefined
            }
          | undefined
      }
    | undefined
  relaying?:
    | {
        pairs: number
        bytes: number
      }
    | undefined
  joinFailures: Array<{
    address: string
    reason: string
  }>
  joining?:
    | {
        through?:
          | {
              peer: string
              source: string
            }
          | undefined
        alone?:
          | {
              forMs: number
              unanswered: number
            }
          | undefined
      }
    | undefined
  provider: ProviderState
  pools?:
    | Array<{
        max: number
        starting: number
        idle: number
        busy: number
        stopping: number
        providers: Array<string>
        pending?: string | undefined
        problem?: string | undefined
        retryInMs?: number | undefined
        peer: string
        name: string
      }>
    | undefined
  alerts?:
    | Array<{
        rule: string
        text: string
        fix: string
        severity: 'warning' | 'note'
        sinceAt: number
      }>
    | undefined
  limits?:
    | {
        relayMbps: number
        leaveFreeBytes: number
        trafficBytes: number
        trafficUsedBytes: number
        powerLimit: string
      }
    | undefined
  networkFile?:
    | {
        version: number
        madeAt: number
        endsAt: number
        threshold: number
        keepers: Array<string>
        seeds: Array<{
          peer: string
          address: string
        }>
        exclusions: Array<{
          peer: string
          why: string
          untilAt: number
          isProven: boolean
        }>
        withheld?:
          | {
              version: number
              peers: number
            }
          | undefined
      }
    | undefined
  twin?:
    | {
        name: string
        addrs: Array<string>
        seenAt: number
      }
    | undefined
  clock?:
    | {
        verdict: 'right' | 'own' | 'unclear' | 'unknown'
        aheadMs: number
        compared: number
        peers: Array<{
          peer: string
          aheadMs: number
        }>
      }
    | undefined
  installed?:
    | {
        folder: string
        running: string
        newer?: string | undefined
      }
    | undefined
  standing?:
    | {
        gaveMs: number
        roomMs: number
        providers: number
      }
    | undefined
}

/** Every operation of the API by its method and path: what it takes, and what it answers. */
export interface Operations {
  /** The settings this node was started with, and the source of each */
  'GET /v1/settings': {
    answer: {
      settings: Array<{
        key: string
        group: string
        variable: string
        flag: string
        value: string
        source: string
        description: string
      }>
    }
  }
  /** Identity, addresses and reachability of this node, and what it offers */
  'GET /v1/status': { answer: NodeStatus }
  /** Known and connected peers */
  'GET /v1/peers': {
    answer: {
      peers: Array<{
        peer: string
        addrs: Array<string>
        connected: boolean
        direction?: 'inbound' | 'outbound' | undefined
        rttMs?: number | undefined
        agent?: string | undefined
        lastSeenAt?: number | undefined
      }>
    }
  }
  /** Prometheus metrics */
  'GET /v1/metrics': { answer: AsyncIterable<Uint8Array> }
  /** An unencrypted snapshot of the database, for `swarm backup`; its format may change */
  'GET /v1/store': { answer: AsyncIterable<Uint8Array> }
  /** Live events, as server-sent events */
  'GET /v1/events': {
    query?: { job?: string | undefined; sinceAt?: string | undefined }
    answer: AsyncIterable<Uint8Array>
  }
  /** Open this node's dashboard on loopback; the URL works once */
  'POST /v1/dashboard': {
    answer: {
      url: string
    }
  }
  /** Expose the dashboard to phones and other machines at this address, with TLS; they can view, pause and stop */
  'PUT /v1/dashboard/network': {
    body: {
      host: string
    }
    answer: {
      url: string
      fingerprint: string
    }
  }
  /** Stop exposing the dashboard to other machines */
  'DELETE /v1/dashboard/network': {
    answer: {
      closed: boolean
    }
  }
  /** Stop this node */
  'POST /v1/shutdown': {
    body: {
      force: boolean
      restart?: boolean | undefined
    }
    answer: {
      stopping: boolean
    }
  }
  /** Stop accepting new jobs and let hosted jobs finish */
  'POST /v1/drain': {
    body: {
      deadlineMs?: number | undefined
      stop?: boolean | undefined
      restart?: boolean | undefined
    }
    answer: ProviderState
  }
  /** Search the network for providers */
  'POST /v1/providers/search': {
    body: {
      needs: {
        nodes: number
        sync?: 'compressed' | 'local' | undefined
        cpus: number
        memoryMib: number
        region: string
        maxPriceMicroPerGpuHour: number
        acceptClaimed: boolean
        forget?: boolean | undefined
        isolation?: string | undefined
        ray: string
        python: string
        termMs: number
        durationMs: number
        gpus?:
          | {
              models: Array<string>
              minMemoryGb: number
              maxMemoryGb: number
              count: number
              minDriver?: string | undefined
              minCuda?: string | undefined
              minCompute?: string | undefined
            }
          | undefined
        /** whether a job without GPUs may share a machine with other jobs */
        packed?: boolean | undefined
        perNode?: boolean | undefined
        egress?: '' | 'internet' | undefined
        minNodes?: number | undefined
      }
      limit?: number | undefined
      measure?: boolean | undefined
    }
    answer: {
      providers: Array<{
        peer: string
        advert: {
          type: 'resourceAdvert'
          seq: number
          freeUnits: number
          diskMib: number
          priceMicroPerGpuHour: number
          ttlMs: number
          name: string
          region: string
          units: Array<Unit>
          versions: {
            swarm: string
            ray: string
            python: string
            arch: string
            driver?: string | undefined
            cuda?: string | undefined
            libc?: string | undefined
            dataFiles?: string | undefined
            sandbox?: string | undefined
            lacks?: string | undefined
            pythons?: Array<string> | undefined
            features?: Array<string> | undefined
            indexes?: boolean | undefined
            mixedArch?: boolean | undefined
            hub?: boolean | undefined
            images?: boolean | undefined
            forgets?: boolean | undefined
            relayCommit?: boolean | undefined
          }
          addrs: Array<string>
          notes: Record<string, string>
        }
        issuedAt: number
        self: boolean
        known?:
          | {
              jobs: number
              lost: number
              unitMs: number
              speed?: number | undefined
            }
          | undefined
        measured?:
          | {
              at: number
              verdict: 'fits' | 'slow' | 'busy' | 'unknown' | 'wrong'
              teraflops: number
            }
          | undefined
        broken?:
          | {
              peer: string
              unit: string
              at: number
              forMs: number
              untilAt: number
              proof: string
            }
          | undefined
        friend?: string | undefined
        roomMs?: number | undefined
        pool?:
          | {
              max: number
              running: number
              freeUnits: number
              pending?: string | undefined
              problem?: string | undefined
            }
          | undefined
        poolOf?: string | undefined
      }>
      seen: number
      matched: number
      unfit: Array<{
        code: string
        count: number
        example: string
      }>
      failed: Array<string>
    }
  }
  /** What this node offers, and its leases */
  'GET /v1/provider': { answer: ProviderState }
  /** Change what this node offers */
  'PATCH /v1/provider': {
    body: {
      offering?: boolean | undefined
      attach?: boolean | undefined
      save?: boolean | undefined
      region?: string | undefined
      name?: string | undefined
      priceMicroPerGpuHour?: number | undefined
      allow?: Array<string> | undefined
      maxTermMs?: number | undefined
      maxArchiveBytes?: number | undefined
      powerLimit?: string | undefined
      images?: Array<string> | undefined
      dataHosts?: Array<string> | undefined
      hours?: string | undefined
    }
    answer: ProviderState
  }
  /** Current and last-day utilization of this machine's GPUs, CPU cores and memory, by any process */
  'GET /v1/provider/usage': {
    answer: {
      meters: Array<{
        unit: string
        model: string
        memoryTotalMib?: number | undefined
        now: {
          utilisationPct?: number | undefined
          memoryMib?: number | undefined
          temperatureC?: number | undefined
          powerW?: number | undefined
        }
        mean: {
          utilisationPct?: number | undefined
          memoryMib?: number | undefined
          temperatureC?: number | undefined
          powerW?: number | undefined
        }
        peak: {
          utilisationPct?: number | undefined
          memoryMib?: number | undefined
          temperatureC?: number | undefined
          powerW?: number | undefined
        }
        series?:
          | {
              startAt: number
              everyMs: number
              utilisationPct?: Array<number | null> | undefined
              memoryMib?: Array<number | null> | undefined
              temperatureC?: Array<number | null> | undefined
              powerW?: Array<number | null> | undefined
            }
          | undefined
      }>
    }
  }
  /** Pause accepting new jobs for some time */
  'POST /v1/provider/pause': {
    body: {
      forMs?: number | undefined
      now?: boolean | undefined
    }
    answer: ProviderState
  }
  /** Jobs hosted on this machine from `fromAt` to `toAt`, with their requesters and usage */
  'GET /v1/provider/history': {
    query?: { fromAt?: number | undefined; toAt?: number | undefined }
    answer: {
      jobs: Array<{
        job: string
        name: string
        requester: string
        cause: string
        attempt: number
        startedAt: number
        endedAt: number
        ranMs: number
        amountMicro: number
        friend?: string | undefined
        gpus: Array<string>
        cpuMs?: number | undefined
        memoryMib?: number | undefined
        diskMib?: number | undefined
        receivedBytes?: number | undefined
        sentBytes?: number | undefined
      }>
      hosts?:
        | Array<{
            job: string
            requester: string
            host: string
            attempt: number
            firstAt: number
            receivedBytes: number
            sentBytes: number
            friend?: string | undefined
          }>
        | undefined
    }
  }
  /** Jobs in the last `days` that this machine could have run at a lower price */
  'GET /v1/provider/missed': {
    query?: { days?: number | undefined }
    answer: {
      jobs: number
      bestMicro: number
    }
  }
  /** Stop one hosted job; it can save a checkpoint first */
  'POST /v1/provider/end': {
    body: {
      job: string
    }
    answer: {
      ending: Array<string>
    }
  }
  /** Resume accepting jobs after a pause or a drain */
  'POST /v1/provider/resume': { answer: ProviderState }
  /** Run a program, with the fields of a job file; paths in it are relative to `folder` */
  'POST /v1/run/job': {
    body: {
      folder: string
      job: JobFields
      alsoFrom?: Array<string> | undefined
      imports?: Array<string> | undefined
      callerPython?: string | undefined
    }
    answer: {
      job: string
      archive: {
        sha256: string
        sizeBytes: number
        files: number
        uploadWarnings?: Array<string> | undefined
        leftOut: Array<string>
      }
      restrictedBy?: Array<string> | undefined
      image?:
        | {
            name: string
            sizeBytes: number
            isPrivate?: true | undefined
          }
        | undefined
      apt?:
        | {
            name: string
            count: number
            sizeBytes: number
          }
        | undefined
      output: string
    }
  }
  /** Run a program over many inputs, with the fields of a job file; paths are relative to `folder` */
  'POST /v1/run/map': {
    body: {
      folder: string
      job: JobFields
      alsoFrom?: Array<string> | undefined
      imports?: Array<string> | undefined
      callerPython?: string | undefined
      inputs: Array<string>
      chunk?: number | undefined
      header?: boolean | undefined
    }
    answer: MapState
  }
  /** Start a study, with the fields of a study file; paths are relative to `folder` */
  'POST /v1/run/study': {
    body: {
      /** The name of the study. Running a file with the same name resumes it. */
      name: string
      job: TrialJob
      /** The search space: hyperparameters by name. */
      space: Record<
        string,
        | {
            type: 'float'
            min: number
            max: number
            /** For grid search: the number of values to try for this parameter, including min and max. */
            points?: number | undefined
          }
        | {
            type: 'log'
            min: number
            max: number
            /** For grid search: the number of values to try for this parameter, including min and max. */
            points?: number | undefined
          }
        | {
            type: 'int'
            min: number
            max: number
            /** For grid search: the number of values to try for this parameter, including min and max. */
            points?: number | undefined
          }
        | {
            type: 'choice'
            values: Array<string | number | boolean>
          }
      >
      /** The search algorithm. Default: tpe. */
      searcher?:
        | 'tpe'
        | 'gp'
        | 'random'
        | 'grid'
        | {
            name: 'tpe' | 'gp' | 'random' | 'grid'
            seed?: number | undefined
          }
        | undefined
      /** The name of the metric to optimize, as the program passes it to swarm.report. */
      metric: string
      /** Whether to minimize or maximize the metric. Default: min. */
      mode?: 'min' | 'max' | undefined
      /** The total number of trials. */
      trials: number
      /** Early stopping of underperforming trials. Default: none, every trial runs to completion. */
      scheduler?:
        | 'none'
        | {
            name: 'asha'
            /** No trial is stopped before this step, which is the first rung. Default: 1. */
            grace?: number | undefined
            /** The step at which a trial is complete and its program exits. */
            max: number
            /** At each rung the best 1/eta of the trials continue, and the next rung is at eta times as many steps. Default: 3. */
            eta?: number | undefined
          }
        | undefined
      /** The maximum number of concurrent trials. Default: as many as the providers can run. */
      parallel?: number | undefined
      /** The directory for the trial table, plot and results. Default: swarm-results/NAME-TIME. */
      output?: string | undefined
      /** A trial fails if it reports nothing for this long (at most 7d). Default: 10m. */
      reportTimeout?: string | undefined
      /** The study stops after this many consecutive failed trials. Default: 3. */
      maxFailures?: number | undefined
      /** A trial fails if it loses its provider more than this many times. Default: 5. */
      maxLosses?: number | undefined
      folder: string
    }
    answer: StudyState
  }
  /** Serve a model by its name, or a program, with the fields of job and service files */
  'POST /v1/run/service': {
    body: {
      folder: string
      /** name of the service (default: the model's or the program's) */
      name?: string | undefined
      /** a Hugging Face model name, such as hf:Qwen/Qwen3-0.6B */
      model?: string | undefined
      job?: ReplicaJob | undefined
      /** The number of replicas, or a minimum and maximum for autoscaling. Default: 1. */
      replicas?:
        | number
        | {
            min: number
            max: number
          }
        | undefined
      /** port that the program listens on, also set as $PORT (default: 8000) */
      port?: number | undefined
      /** health check path that returns 2xx once the program is ready (default: any response counts as ready) */
      health?: string | undefined
      /** with a replica range: scale up when each replica has more than this many concurrent requests (default: 10) */
      targetRequests?: number | undefined
      /** with a replica range: scale down after a replica has not been needed for this long (default: 10m) */
      idle?: string | undefined
      /** maximum hourly cost of all replicas combined (default: no limit) */
      budget?: number | undefined
      /** scale the service to zero at this time, like 18:00 or 3h; `swarm serve scale` resumes it (default: never) */
      until?: string | undefined
      /** maximum concurrent requests per replica; further requests get HTTP 429 (default: 100; providers allow about 120) */
      maxRequests?: number | undefined
      /** how many of those requests a replica processes in parallel; the rest are queued, and API keys take turns (default: all) */
      parallelRequests?: number | undefined
      /** startup timeout: how long the program may take to become ready (default: 30m) */
      loadTime?: string | undefined
    }
    answer: ServiceState
  }
  /** Jobs that this node requested, newest first */
  'GET /v1/jobs': {
    query?: {
      limit?: string | undefined
      before?: string | undefined
      state?: string | undefined
      sinceAt?: string | undefined
      name?: string | undefined
      text?: string | undefined
      plans?: 'true' | 'false' | undefined
      id?: string | undefined
    }
    answer: {
      jobs: Array<JobState>
      next?: string | undefined
    }
  }
  /** Pack, journal and offer a job */
  'POST /v1/jobs': {
    body: {
      only?: string | undefined
      image?: string | undefined
      apt?: string | undefined
      setup?: string | undefined
      setupInputs?: string | Array<string> | undefined
      volume?: string | Array<string> | undefined
      prefer?: 'fast' | 'cheap' | undefined
      doneBy?: number | undefined
      family?: string | undefined
      waitMs: number
      maxRestarts?: number | undefined
      replaceSlow?: boolean | undefined
      result?: 'here' | 'provider' | 'both' | undefined
      note?: string | undefined
      name: string
      needs: {
        nodes: number
        sync?: 'compressed' | 'local' | undefined
        cpus: number
        memoryMib: number
        region: string
        maxPriceMicroPerGpuHour: number
        acceptClaimed: boolean
        forget?: boolean | undefined
        isolation?: string | undefined
        ray: string
        python: string
        termMs: number
        durationMs: number
        gpus?:
          | {
              models: Array<string>
              minMemoryGb: number
              maxMemoryGb: number
              count: number
              minDriver?: string | undefined
              minCuda?: string | undefined
              minCompute?: string | undefined
            }
          | undefined
        /** whether a job without GPUs may share a machine with other jobs */
        packed?: boolean | undefined
        perNode?: boolean | undefined
        egress?: '' | 'internet' | undefined
        minNodes?: number | undefined
      }
      command: Array<string>
      source:
        | {
            dir: string
            without?: Array<string> | undefined
            alsoFrom?: Array<string> | undefined
          }
        | {
            archive: string
          }
      env: Record<string, string>
      output: string
      uploadTo?:
        | {
            url: string
          }
        | undefined
      dryRun: boolean
      confirm: boolean
      requirements?: string | undefined
      packages?:
        | {
            text: string
            python?: string | undefined
            conda?:
              | {
                  name?: string | undefined
                  lock?:
                    | {
                        path: string
                        python?: string | undefined
                      }
                    | undefined
                  specs: Array<string>
                  pip: Array<string>
                  variables: Record<string, string>
                  replaced: Array<string>
                  usesRay: boolean
                  isRequired: boolean
                }
              | undefined
            lostConda?: boolean | undefined
            raylessImports?: Array<string> | undefined
            isOptional?: boolean | undefined
            changes?: Array<string> | undefined
            otherPythons?: Array<string> | undefined
          }
        | undefined
      project?:
        | {
            version?: string | undefined
          }
        | undefined
      modulesIn?: Array<string> | undefined
      data?:
        | Array<{
            name: string
            path?: string | undefined
            hub?: string | undefined
          }>
        | undefined
      after?: Array<string> | undefined
      times?:
        | {
            bidsMs?: number | undefined
            prepareMs?: number | undefined
            startMs?: number | undefined
            orphanMs?: number | undefined
            graceMs?: number | undefined
            holdMs?: number | undefined
            retentionMs?: number | undefined
          }
        | undefined
      recipe?:
        | {
            flags: Record<string, string | boolean | Array<string>>
            jobFile?: string | undefined
            command?: Array<string> | undefined
            typedCommand?: Array<string> | undefined
          }
        | undefined
      notify?: Array<string> | undefined
      marksStderr?: boolean | undefined
    }
    answer: {
      job: string
      archive: {
        sha256: string
        sizeBytes: number
        files: number
        uploadWarnings?: Array<string> | undefined
        leftOut: Array<string>
      }
      restrictedBy?: Array<string> | undefined
      image?:
        | {
            name: string
            sizeBytes: number
            isPrivate?: true | undefined
          }
        | undefined
      apt?:
        | {
            name: string
            count: number
            sizeBytes: number
          }
        | undefined
    }
  }
  /** Estimate a program's run time and start delay from earlier runs, without contacting providers */
  'POST /v1/jobs/forecast': {
    body: {
      command: Array<string>
      gpu?: string | undefined
      gpus?: number | undefined
      nodes?: number | undefined
      bytes?: number | undefined
    }
    answer: {
      run?:
        | {
            ms: number
            leastMs: number
            mostMs: number
            spread?: number | undefined
          }
        | undefined
      startMs?: number | undefined
    }
  }
  /** Why a job failed and what to try, as lines of text */
  'GET /v1/jobs/:job/advice': {
    params: { job: string }
    answer: {
      lines: Array<string>
    }
  }
  /** State of a job */
  'GET /v1/jobs/:job': { params: { job: string }; answer: JobState }
  /** The submission of a job, without the values of environment variables */
  'GET /v1/jobs/:job/submission': {
    params: { job: string }
    answer: {
      flags: Record<string, string | boolean | Array<string>>
      jobFile?: string | undefined
      command: Array<string>
      typedCommand?: Array<string> | undefined
      job: string
      variables: Array<string>
      archive: string
    }
  }
  /** Events, spans and receipts of a job */
  'GET /v1/jobs/:job/story': {
    params: { job: string }
    answer: {
      view: JobState
      events: Array<NodeEvent>
      spans: Array<{
        step: string
        node: string
        startMs: number
        ms: number
      }>
      receipts: Array<Receipt>
      data: Array<{
        name: string
        path: string
        sizeBytes: number
        members: Array<{
          peer: string
          name: string
          progress?:
            | {
                name: string
                sizeBytes: number
                haveBytes: number
                cachedBytes: number
                fetchedBytes: number
                fromMembersBytes: number
                state: 'coming' | 'complete' | 'failed' | 'stopped'
              }
            | undefined
        }>
      }>
      network?:
        | {
            paths: Array<{
              attempt: number
              peer: string
              pair: {
                peer: string
                state: 'searching' | 'up' | 'failed'
                foundMs?: number | undefined
                receiveMbps?: number | undefined
                used?: number | undefined
                why: string
                streams?: 'tls' | 'libp2p' | undefined
                mtu: number
                candidates: Array<{
                  kind: 'lan' | 'public' | 'mapped' | 'relay'
                  address: string
                  port: number
                  relay?: string | undefined
                  relayName?: string | undefined
                  rttMs?: number | undefined
                  loss?: number | undefined
                  mtu?: number | undefined
                }>
              }
            }>
            untold: Array<{
              attempt: number
              peer: string
              reason: string
            }>
          }
        | undefined
      usage?:
        | Array<{
            peer: string
            meters: Array<{
              unit: string
              model: string
              memoryTotalMib?: number | undefined
              now: {
                utilisationPct?: number | undefined
                memoryMib?: number | undefined
                temperatureC?: number | undefined
                powerW?: number | undefined
              }
              mean: {
                utilisationPct?: number | undefined
                memoryMib?: number | undefined
                temperatureC?: number | undefined
                powerW?: number | undefined
              }
              peak: {
                utilisationPct?: number | undefined
                memoryMib?: number | undefined
                temperatureC?: number | undefined
                powerW?: number | undefined
              }
              series?:
                | {
                    startAt: number
                    everyMs: number
                    utilisationPct?: Array<number | null> | undefined
                    memoryMib?: Array<number | null> | undefined
                    temperatureC?: Array<number | null> | undefined
                    powerW?: Array<number | null> | undefined
                  }
                | undefined
            }>
            stepTimes?:
              | {
                  rank: number
                  world: number
                  strategy: 'ddp' | 'compressed' | 'local' | 'pipeline' | 'other'
                  gradientBytes: number
                  isStarting: boolean
                  total: {
                    steps: number
                    computeMs: number
                    waitMs: number
                    sentBytes: number
                  }
                  recent: {
                    steps: number
                    computeMs: number
                    waitMs: number
                    sentBytes: number
                  }
                  current: {
                    steps: number
                    computeMs: number
                    waitMs: number
                    sentBytes: number
                  }
                  medianComputeMs: number
                }
              | undefined
          }>
        | undefined
      idle?:
        | {
            reason: 'data' | 'behind' | 'unused' | 'cpu' | 'unknown'
            peers: Array<string>
            busy: Array<string>
            idleMs: number
            dataPct?: number | undefined
          }
        | undefined
    }
  }
  /** Bytes of the log, starting at an offset */
  'GET /v1/jobs/:job/logs': {
    params: { job: string }
    query?: { offset?: string | undefined; follow?: 'true' | 'false' | undefined; marks?: 'true' | 'false' | undefined }
    answer: AsyncIterable<Uint8Array>
  }
  /** Wait until a job reaches a phase */
  'GET /v1/jobs/:job/wait': {
    params: { job: string }
    query?: { until?: 'planned' | 'running' | 'ended' | undefined }
    answer: JobState
  }
  /** Stop a job */
  'POST /v1/jobs/:job/stop': { params: { job: string }; answer: JobState }
  /** Accept or decline a plan */
  'POST /v1/jobs/:job/confirm': {
    params: { job: string }
    body: {
      accept: boolean
    }
    answer: JobState
  }
  /** Replace a provider, now or after the next write to the job storage */
  'POST /v1/jobs/:job/replace': {
    params: { job: string }
    body: {
      provider: string
      now?: boolean | undefined
    }
    answer: JobState
  }
  /** Result of a finished job */
  'POST /v1/jobs/:job/result': {
    params: { job: string }
    body: {
      output?: string | undefined
      uploadTo?:
        | {
            url: string
          }
        | undefined
    }
    answer: {
      job: string
      output: string
      log: string
      upload?:
        | {
            url: string
            endpoint?: string | undefined
            problem?: string | undefined
            files?: number | undefined
            sizeBytes?: number | undefined
            skipped?: Array<string> | undefined
          }
        | undefined
      outcome: Outcome
      packageChanges?: Array<string> | undefined
      providers: Array<{
        peer: string
        name: string
        folder: string
        reason: string
        sizeBytes: number
        missing: boolean
        leftBehind?: string | undefined
        keptUntilAt?: number | undefined
        downloadedTo?: string | undefined
      }>
    }
  }
  /** Open the job's Ray dashboard on loopback */
  'POST /v1/jobs/:job/dashboard': {
    params: { job: string }
    answer: {
      url: string
      page: string
    }
  }
  /** Close the job's Ray dashboard */
  'DELETE /v1/jobs/:job/dashboard': {
    params: { job: string }
    answer: {
      closed: boolean
    }
  }
  /** Forward local ports to a running job while this request is open, and stream their status */
  'POST /v1/jobs/:job/forward': {
    params: { job: string }
    body: {
      ports: Array<{
        port: number
        rank?: number | undefined
        local?: number | undefined
      }>
    }
    answer: AsyncIterable<Uint8Array>
  }
  /** Open the JupyterLab of a `swarm notebook` on loopback */
  'POST /v1/jobs/:job/notebook': {
    params: { job: string }
    answer: {
      url: string
      page: string
    }
  }
  /** The timeline of a job, without messages, reports and receipts, which make up most of a long one */
  'GET /v1/jobs/:job/road': {
    params: { job: string }
    answer: {
      view: JobState
      events: Array<NodeEvent>
      spans: Array<{
        step: string
        node: string
        startMs: number
        ms: number
      }>
      data: Array<{
        name: string
        path: string
        sizeBytes: number
        members: Array<{
          peer: string
          name: string
          progress?:
            | {
                name: string
                sizeBytes: number
                haveBytes: number
                cachedBytes: number
                fetchedBytes: number
                fromMembersBytes: number
                state: 'coming' | 'complete' | 'failed' | 'stopped'
              }
            | undefined
        }>
      }>
      network?:
        | {
            paths: Array<{
              attempt: number
              peer: string
              pair: {
                peer: string
                state: 'searching' | 'up' | 'failed'
                foundMs?: number | undefined
                receiveMbps?: number | undefined
                used?: number | undefined
                why: string
                streams?: 'tls' | 'libp2p' | undefined
                mtu: number
                candidates: Array<{
                  kind: 'lan' | 'public' | 'mapped' | 'relay'
                  address: string
                  port: number
                  relay?: string | undefined
                  relayName?: string | undefined
                  rttMs?: number | undefined
                  loss?: number | undefined
                  mtu?: number | undefined
                }>
              }
            }>
            untold: Array<{
              attempt: number
              peer: string
              reason: string
            }>
          }
        | undefined
      usage?:
        | Array<{
            peer: string
            meters: Array<{
              unit: string
              model: string
              memoryTotalMib?: number | undefined
              now: {
                utilisationPct?: number | undefined
                memoryMib?: number | undefined
                temperatureC?: number | undefined
                powerW?: number | undefined
              }
              mean: {
                utilisationPct?: number | undefined
                memoryMib?: number | undefined
                temperatureC?: number | undefined
                powerW?: number | undefined
              }
              peak: {
                utilisationPct?: number | undefined
                memoryMib?: number | undefined
                temperatureC?: number | undefined
                powerW?: number | undefined
              }
              series?:
                | {
                    startAt: number
                    everyMs: number
                    utilisationPct?: Array<number | null> | undefined
                    memoryMib?: Array<number | null> | undefined
                    temperatureC?: Array<number | null> | undefined
                    powerW?: Array<number | null> | undefined
                  }
                | undefined
            }>
            stepTimes?:
              | {
                  rank: number
                  world: number
                  strategy: 'ddp' | 'compressed' | 'local' | 'pipeline' | 'other'
                  gradientBytes: number
                  isStarting: boolean
                  total: {
                    steps: number
                    computeMs: number
                    waitMs: number
                    sentBytes: number
                  }
                  recent: {
                    steps: number
                    computeMs: number
                    waitMs: number
                    sentBytes: number
                  }
                  current: {
                    steps: number
                    computeMs: number
                    waitMs: number
                    sentBytes: number
                  }
                  medianComputeMs: number
                }
              | undefined
          }>
        | undefined
      idle?:
        | {
            reason: 'data' | 'behind' | 'unused' | 'cpu' | 'unknown'
            peers: Array<string>
            busy: Array<string>
            idleMs: number
            dataPct?: number | undefined
          }
        | undefined
    }
  }
  /** Metrics that the program reported over time, in at most 1,000 points */
  'GET /v1/jobs/:job/reports': {
    params: { job: string }
    answer: {
      reports: Array<{
        at: number
        peer: string
        step: number
        metrics: Record<string, number | null>
      }>
      scalars?:
        | Array<{
            run: string
            tag: string
            steps: Array<number>
            values: Array<number | null>
          }>
        | undefined
    }
  }
  /** Resubmit a job from `swarm run`, with any changes in `flags` */
  'POST /v1/jobs/:job/again': {
    params: { job: string }
    body: {
      flags?:
        | Partial<
            Record<
              | 'nodes'
              | 'minNodes'
              | 'gpus'
              | 'cpus'
              | 'memory'
              | 'region'
              | 'maxPrice'
              | 'acceptClaimed'
              | 'maxTime'
              | 'duration'
              | 'wait'
              | 'prefer'
              | 'name'
              | 'note',
              string | boolean | null
            >
          >
        | undefined
    }
    answer: {
      job: string
      archive: {
        sha256: string
        sizeBytes: number
        files: number
        uploadWarnings?: Array<string> | undefined
        leftOut: Array<string>
      }
      restrictedBy?: Array<string> | undefined
      image?:
        | {
            name: string
            sizeBytes: number
            isPrivate?: true | undefined
          }
        | undefined
      apt?:
        | {
            name: string
            count: number
            sizeBytes: number
          }
        | undefined
    }
  }
  /** The downloaded files of a finished job, by provider */
  'GET /v1/jobs/:job/files': {
    params: { job: string }
    answer: {
      folders: Array<{
        peer: string
        name: string
        folder: string
        reason: string
        files: Array<{
          path: string
          sizeBytes: number
        }>
        isCut: boolean
      }>
    }
  }
  /** One of these files, or its first `limit` bytes */
  'GET /v1/jobs/:job/file': {
    params: { job: string }
    query: { peer: string; path: string; limit?: string | undefined }
    answer: AsyncIterable<Uint8Array>
  }
  /** Receipts of this node */
  'GET /v1/receipts': {
    query?: {
      job?: string | undefined
      sinceAt?: string | undefined
      order?: 'newest' | 'oldest' | undefined
      limit?: string | undefined
      after?: string | undefined
    }
    answer: {
      receipts: Array<Receipt>
      next?: string | undefined
    }
  }
  /** Usage that this node provided and consumed, in total and by day */
  'GET /v1/receipts/sum': {
    query?: { sinceAt?: string | undefined }
    answer: {
      gave: {
        leases: number
        unitMs: number
        amountMicro: number
      }
      took: {
        leases: number
        unitMs: number
        amountMicro: number
      }
      days: Array<{
        at: number
        gaveMs: number
        tookMs: number
      }>
    }
  }
  /** Verify a receipt */
  'POST /v1/receipts/verify': {
    body: {
      envelope: string
    }
    answer: {
      valid: boolean
      problems: Array<string>
      receipt?: Receipt | undefined
    }
  }
  /** Named datasets, and the size of the cache */
  'GET /v1/data': {
    answer: {
      sets: Array<{
        name: string
        path: string
        problem: string
        addedAt: number
        sizeBytes: number
        files: number
        state: 'ready' | 'changed' | 'missing'
        only?: string | undefined
      }>
      cache: {
        usedBytes: number
        maxBytes: number
      }
    }
  }
  /** Register a named dataset and hash it; `only` gives it a rule */
  'POST /v1/data': {
    body: {
      name: string
      path: string
      only?: string | undefined
    }
    answer: {
      name: string
      path: string
      problem: string
      addedAt: number
      sizeBytes: number
      files: number
      state: 'ready' | 'changed' | 'missing'
      only?: string | undefined
      widerJobs?:
        | Array<{
            job: string
            name: string
            isStopped: boolean
          }>
        | undefined
    }
  }
  /** Check files against the rules of datasets before they are copied into a job */
  'POST /v1/data/admit': {
    body: {
      job: string
      path: string
      morePaths?: Array<string> | undefined
      rank?: number | undefined
    }
    answer: {
      admitted: boolean
      paths?: number | undefined
    }
  }
  /** Set the token for a hub's gated and private models, for this node's own jobs */
  'PUT /v1/data/hub-token': {
    body: {
      token: string
      hub?: string | undefined
    }
    answer: {
      kept: boolean
    }
  }
  /** Set the login for a private container image, for this node's own jobs */
  'PUT /v1/data/image-login': {
    body: {
      image: string
      login: string
    }
    answer: {
      kept: boolean
    }
  }
  /** Set the endpoint and keys for `s3://` URLs, for this node's own jobs */
  'PUT /v1/data/buckets/login': {
    body: {
      urls: Array<string>
      endpoint: '' | string
      region: string
      keys?:
        | {
            accessKeyId: string
            secretAccessKey: string
            sessionToken?: string | undefined
          }
        | undefined
      addressing?: 'path' | 'virtual' | undefined
      caBundle?: string | undefined
    }
    answer: {
      kept: boolean
    }
  }
  /** Delete the keys of all buckets */
  'DELETE /v1/data/buckets/login': {
    answer: {
      removed: boolean
    }
  }
  /** Remove the name and the rule of a dataset */
  'DELETE /v1/data/:name': {
    params: { name: string }
    answer: {
      removed: boolean
    }
  }
  /** Ask providers for this node's volumes */
  'GET /v1/volumes': {
    answer: {
      volumes: Array<{
        name: string
        sizeBytes: number
        usedAt: number
        jobs: number
        peer: string
        provider: string
      }>
      unreachable: Array<{
        peer: string
        provider: string
      }>
    }
  }
  /** Remove a volume from providers, and list what was removed */
  'DELETE /v1/volumes/:name': {
    params: { name: string }
    query?: { provider?: string | undefined }
    answer: {
      volumes: Array<{
        name: string
        sizeBytes: number
        usedAt: number
        jobs: number
        peer: string
        provider: string
      }>
      unreachable: Array<{
        peer: string
        provider: string
      }>
    }
  }
  /** List the dataset names that the audit trail knows */
  'GET /v1/audit/names': {
    answer: {
      datasets: Array<{
        name: string
      }>
    }
  }
  /** List the providers that have had a dataset, with receipts and deletion statements */
  'GET /v1/audit/data/:name': {
    params: { name: string }
    answer: {
      name: string
      sinceAt: number
      gaps?:
        | Array<{
            fromAt: number
            untilAt: number
          }>
        | undefined
      holders: Array<{
        peer: string
        name: string
        region: string
        job: string
        jobName: string
        reason: string
        relation: 'mine' | 'friend' | 'stranger' | 'unknown'
        role: 'member' | 'spare'
        attempts: Array<number>
        digest?: string | undefined
        fromAt: number
        jobEndedAt?: number | undefined
        confirmedAt?: number | undefined
        isFromHistory: boolean
        deletion: 'not-requested' | 'deferred' | 'open' | 'unable' | 'shared' | 'confirmed'
        statement?:
          | {
              text: string
              signature: string
            }
          | undefined
        remaining?:
          | Array<{
              kind: 'data' | 'environment'
              digest: string
              reason: 'other-requester' | 'in-use'
            }>
          | undefined
        receipts: Array<Receipt>
      }>
    }
  }
  /** Ask providers to delete a dataset and its jobs; answers come later */
  'POST /v1/audit/data/:name/forget': {
    params: { name: string }
    answer: {
      name: string
      sinceAt: number
      gaps?:
        | Array<{
            fromAt: number
            untilAt: number
          }>
        | undefined
      holders: Array<{
        peer: string
        name: string
        region: string
        job: string
        jobName: string
        reason: string
        relation: 'mine' | 'friend' | 'stranger' | 'unknown'
        role: 'member' | 'spare'
        attempts: Array<number>
        digest?: string | undefined
        fromAt: number
        jobEndedAt?: number | undefined
        confirmedAt?: number | undefined
        isFromHistory: boolean
        deletion: 'not-requested' | 'deferred' | 'open' | 'unable' | 'shared' | 'confirmed'
        statement?:
          | {
              text: string
              signature: string
            }
          | undefined
        remaining?:
          | Array<{
              kind: 'data' | 'environment'
              digest: string
              reason: 'other-requester' | 'in-use'
            }>
          | undefined
        receipts: Array<Receipt>
      }>
    }
  }
  /** List the providers that have had a job, and the state of its deletion */
  'GET /v1/audit/jobs/:job': {
    params: { job: string }
    answer: {
      holders: Array<{
        peer: string
        name: string
        region: string
        job: string
        jobName: string
        reason: string
        relation: 'mine' | 'friend' | 'stranger' | 'unknown'
        role: 'member' | 'spare'
        attempts: Array<number>
        digest?: string | undefined
        fromAt: number
        jobEndedAt?: number | undefined
        confirmedAt?: number | undefined
        isFromHistory: boolean
        deletion: 'not-requested' | 'deferred' | 'open' | 'unable' | 'shared' | 'confirmed'
        statement?:
          | {
              text: string
              signature: string
            }
          | undefined
        remaining?:
          | Array<{
              kind: 'data' | 'environment'
              digest: string
              reason: 'other-requester' | 'in-use'
            }>
          | undefined
      }>
    }
  }
  /** All studies of this node */
  'GET /v1/studies': {
    answer: {
      studies: Array<StudyState>
    }
  }
  /** Start a study, or resume one with the same settings */
  'POST /v1/studies': {
    body: {
      name: string
      plan: {
        space: Record<
          string,
          | {
              type: 'float' | 'log' | 'int'
              min: number
              max: number
              points?: number | undefined
            }
          | {
              type: 'choice'
              values: Array<number | string | boolean>
              written?: Array<string> | undefined
            }
        >
        searcher: {
          name: 'tpe' | 'gp' | 'random' | 'grid'
          seed: number
        }
        metric: string
        mode: 'min' | 'max'
        trials: number
        asha?:
          | {
              grace: number
              max: number
              eta: number
            }
          | undefined
        parallel: number
        maxLosses: number
        maxFailures: number
      }
      job: ProgramJob
      dir: string
      without?: Array<string> | undefined
      env: Record<string, string>
      output: string
      reportTimeoutMs: number
    }
    answer: StudyState
  }
  /** State of a study */
  'GET /v1/studies/:study': { params: { study: string }; answer: StudyState }
  /** Remove a study; its output is kept */
  'DELETE /v1/studies/:study': {
    params: { study: string }
    answer: {
      removed: boolean
    }
  }
  /** Wait until a study changes */
  'GET /v1/studies/:study/wait': { params: { study: string }; query: { since: string }; answer: StudyState }
  /** Resume a stopped study */
  'POST /v1/studies/:study/resume': { params: { study: string }; answer: StudyState }
  /** Stop a study and its trials */
  'POST /v1/studies/:study/stop': { params: { study: string }; answer: StudyState }
  /** All pipelines of this node */
  'GET /v1/steps': {
    answer: {
      steps: Array<StepsState>
    }
  }
  /** Start a pipeline, or rerun its failed and changed steps */
  'POST /v1/steps': {
    body: {
      name: string
      output: string
      file?: string | undefined
      steps: Array<{
        name: string
        after?: Array<string> | undefined
        job: {
          only?: string | undefined
          image?: string | undefined
          apt?: string | undefined
          setup?: string | undefined
          setupInputs?: string | Array<string> | undefined
          volume?: string | Array<string> | undefined
          prefer?: 'fast' | 'cheap' | undefined
          doneBy?: number | undefined
          family?: string | undefined
          waitMs: number
          maxRestarts?: number | undefined
          replaceSlow?: boolean | undefined
          result?: 'here' | 'provider' | 'both' | undefined
          note?: string | undefined
          needs: {
            nodes: number
            sync?: 'compressed' | 'local' | undefined
            cpus: number
            memoryMib: number
            region: string
            maxPriceMicroPerGpuHour: number
            acceptClaimed: boolean
            forget?: boolean | undefined
            isolation?: string | undefined
            ray: string
            python: string
            termMs: number
            durationMs: number
            gpus?:
              | {
                  models: Array<string>
                  minMemoryGb: number
                  maxMemoryGb: number
                  count: number
                  minDriver?: string | undefined
                  minCuda?: string | undefined
                  minCompute?: string | undefined
                }
              | undefined
            /** whether a job without GPUs may share a machine with other jobs */
            packed?: boolean | undefined
            perNode?: boolean | undefined
            egress?: '' | 'internet' | undefined
            minNodes?: number | undefined
          }
          command: Array<string>
          requirements?: string | undefined
          packages?:
            | {
                text: string
                python?: string | undefined
                conda?:
                  | {
                      name?: string | undefined
                      lock?:
                        | {
                            path: string
                            python?: string | undefined
                          }
                        | undefined
                      specs: Array<string>
                      pip: Array<string>
                      variables: Record<string, string>
                      replaced: Array<string>
                      usesRay: boolean
                      isRequired: boolean
                    }
                  | undefined
                lostConda?: boolean | undefined
                raylessImports?: Array<string> | undefined
                isOptional?: boolean | undefined
                changes?: Array<string> | undefined
                otherPythons?: Array<string> | undefined
              }
            | undefined
          project?:
            | {
                version?: string | undefined
              }
            | undefined
          modulesIn?: Array<string> | undefined
          data?:
            | Array<{
                name: string
                path?: string | undefined
                hub?: string | undefined
              }>
            | undefined
          times?:
            | {
                bidsMs?: number | undefined
                prepareMs?: number | undefined
                startMs?: number | undefined
                orphanMs?: number | undefined
                graceMs?: number | undefined
                holdMs?: number | undefined
                retentionMs?: number | undefined
              }
            | undefined
          notify?: Array<string> | undefined
        }
        map?:
          | {
              inputs: Array<string>
              chunk?: number | undefined
              header?: boolean | undefined
              from: string
            }
          | undefined
        dir: string
        without?: Array<string> | undefined
        env: Record<string, string>
      }>
    }
    answer: StepsState
  }
  /** State of a pipeline */
  'GET /v1/steps/:steps': { params: { steps: string }; answer: StepsState }
  /** Remove a pipeline that is not running; its results are kept */
  'DELETE /v1/steps/:steps': {
    params: { steps: string }
    answer: {
      removed: boolean
    }
  }
  /** Wait until a pipeline has changed since version `since` */
  'GET /v1/steps/:steps/wait': { params: { steps: string }; query: { since: string }; answer: StepsState }
  /** Stop a pipeline and its jobs */
  'POST /v1/steps/:steps/stop': { params: { steps: string }; answer: StepsState }
  /** All maps of this node */
  'GET /v1/maps': {
    answer: {
      maps: Array<MapState>
    }
  }
  /** Run a program over many inputs. A map with the same name runs only missing or changed pieces */
  'POST /v1/maps': {
    body: {
      name: string
      job: ProgramJob
      inputs: Array<string>
      chunk?: number | undefined
      header?: boolean | undefined
      dir: string
      from: string
      without?: Array<string> | undefined
      alsoFrom?: Array<string> | undefined
      env: Record<string, string>
      output: string
      maxCostMicro?: number | undefined
      doneBy?: number | undefined
      check?:
        | {
            share: number
            tolerance?: number | undefined
            program?: Array<string> | undefined
          }
        | undefined
    }
    answer: MapState
  }
  /** State of a map */
  'GET /v1/maps/:map': { params: { map: string }; answer: MapState }
  /** Remove a map; its results are kept */
  'DELETE /v1/maps/:map': {
    params: { map: string }
    answer: {
      removed: boolean
    }
  }
  /** Wait until a map changes */
  'GET /v1/maps/:map/wait': { params: { map: string }; query: { since: string }; answer: MapState }
  /** Resume a map that has ended */
  'POST /v1/maps/:map/resume': { params: { map: string }; answer: MapState }
  /** Stop a map and its jobs */
  'POST /v1/maps/:map/stop': { params: { map: string }; answer: MapState }
  /** All services of this node, with their address and key */
  'GET /v1/services': {
    answer: {
      address: string
      key: string
      services: Array<ServiceState>
      joined: Array<{
        name: string
        peer: string
        models: Array<string>
        expiresAt?: number | undefined
      }>
      batches?:
        | Array<{
            batch: string
            key?: string | undefined
            total: number
            done: number
            waits?: string | undefined
          }>
        | undefined
      network?:
        | {
            host: string
            port: number
          }
        | undefined
    }
  }
  /** Start a service, or update the one with this name without downtime */
  'POST /v1/services': {
    body: {
      name: string
      job: ProgramJob
      port: number
      health?: string | undefined
      targetRequests?: number | undefined
      idleMs?: number | undefined
      budgetMicroPerHour?: number | undefined
      endsAt?: number | undefined
      maxRequests: number
      parallelRequests?: number | undefined
      loadMs: number
      replicas:
        | number
        | {
            min: number
            max: number
          }
      mayPause?: boolean | undefined
      dir: string
      without?: Array<string> | undefined
      env: Record<string, string>
      tuning?:
        | {
            model: string
            engine: 'vllm' | 'sglang' | 'restart'
            job: ProgramJob
            program?: string | undefined
          }
        | undefined
      namedAfter?: string | undefined
    }
    answer: ServiceState
  }
  /** State of a service */
  'GET /v1/services/:service': { params: { service: string }; answer: ServiceState }
  /** Change the number of replicas; 0 scales the service to zero */
  'PATCH /v1/services/:service': {
    params: { service: string }
    body: {
      replicas:
        | number
        | {
            min: number
            max: number
          }
      parallelRequests?: number | undefined
    }
    answer: ServiceState
  }
  /** Stop a service and its replicas */
  'DELETE /v1/services/:service': {
    params: { service: string }
    answer: {
      stopped: boolean
    }
  }
  /** Wait until a service changes */
  'GET /v1/services/:service/wait': { params: { service: string }; query: { since: string }; answer: ServiceState }
  /** Stop the old version before the new one starts, if no provider has capacity for both */
  'POST /v1/services/:service/replace': { params: { service: string }; answer: ServiceState }
  /** Keys and invitations issued to other people, with their usage */
  'GET /v1/sharing/keys': {
    answer: {
      keys: Array<{
        name: string
        kind: 'key' | 'invitation'
        services: Array<string>
        requestsPerMinute?: number | undefined
        tokensPerDay?: number | undefined
        maxRequests?: number | undefined
        expiresAt?: number | undefined
        usedAt?: number | undefined
        createdAt: number
        requests: number
        tokens: {
          prompt: number
          completion: number
        }
        node?: string | undefined
      }>
    }
  }
  /** Create an API key for clients on other machines */
  'POST /v1/sharing/keys': {
    body: {
      name: string
      requestsPerMinute?: number | undefined
      tokensPerDay?: number | undefined
      maxRequests?: number | undefined
      expiresAt?: number | undefined
      services?: Array<string> | undefined
    }
    answer: {
      name: string
      kind: 'key' | 'invitation'
      services: Array<string>
      requestsPerMinute?: number | undefined
      tokensPerDay?: number | undefined
      maxRequests?: number | undefined
      expiresAt?: number | undefined
      usedAt?: number | undefined
      createdAt: number
      requests: number
      tokens: {
        prompt: number
        completion: number
      }
      node?: string | undefined
      key: string
    }
  }
  /** Revoke a key or an invitation */
  'DELETE /v1/sharing/keys/:name': {
    params: { name: string }
    answer: {
      removed: boolean
    }
  }
  /** Invite another node to a service */
  'POST /v1/sharing/invitations': {
    body: {
      name: string
      requestsPerMinute?: number | undefined
      tokensPerDay?: number | undefined
      maxRequests?: number | undefined
      expiresAt?: number | undefined
      service: string
    }
    answer: {
      name: string
      kind: 'key' | 'invitation'
      services: Array<string>
      requestsPerMinute?: number | undefined
      tokensPerDay?: number | undefined
      maxRequests?: number | undefined
      expiresAt?: number | undefined
      usedAt?: number | undefined
      createdAt: number
      requests: number
      tokens: {
        prompt: number
        completion: number
      }
      node?: string | undefined
      invitation: string
    }
  }
  /** Accept an invitation from another node */
  'POST /v1/sharing/joined': {
    body: {
      invitation: string
      name?: string | undefined
    }
    answer: {
      name: string
      peer: string
      models: Array<string>
      expiresAt?: number | undefined
    }
  }
  /** Stop using another node's service */
  'DELETE /v1/sharing/joined/:name': {
    params: { name: string }
    answer: {
      left: boolean
    }
  }
  /** Expose the services to other machines at this address */
  'PUT /v1/sharing/network': {
    body: {
      host: string
      port: number
    }
    answer: {
      network?:
        | {
            host: string
            port: number
          }
        | undefined
    }
  }
  /** Restrict the services to this machine and invited nodes */
  'DELETE /v1/sharing/network': {
    answer: {
      network?:
        | {
            host: string
            port: number
          }
        | undefined
    }
  }
  /** Chat with a served model; the response is streamed in OpenAI's format */
  'POST /v1/services/:service/chat': {
    params: { service: string }
    body: {
      model: string
      messages: Array<{
        role: 'system' | 'user' | 'assistant'
        content: string
      }>
    }
    answer: AsyncIterable<Uint8Array>
  }
  /** Start uploading a job's working directory */
  'POST /v1/uploads': {
    answer: {
      upload: string
    }
  }
  /** Add a file to an upload; the body is its content */
  'PUT /v1/uploads/:upload/file': {
    params: { upload: string }
    query: { path: string }
    body: Uint8Array
    answer: {
      added: boolean
    }
  }
  /** Run a program in the uploaded directory, with the flags of `swarm run` and the same file exclusions */
  'POST /v1/uploads/:upload/run': {
    params: { upload: string }
    body: {
      command: Array<string>
      flags?:
        | Partial<
            Record<
              | 'nodes'
              | 'minNodes'
              | 'gpus'
              | 'cpus'
              | 'memory'
              | 'region'
              | 'maxPrice'
              | 'acceptClaimed'
              | 'maxTime'
              | 'duration'
              | 'wait'
              | 'prefer'
              | 'name'
              | 'note',
              string | boolean | null
            >
          >
        | undefined
      only?: string | undefined
      forget?: boolean | undefined
    }
    answer: {
      job: string
      archive: {
        sha256: string
        sizeBytes: number
        files: number
        uploadWarnings?: Array<string> | undefined
        leftOut: Array<string>
      }
      restrictedBy?: Array<string> | undefined
      image?:
        | {
            name: string
            sizeBytes: number
            isPrivate?: true | undefined
          }
        | undefined
      apt?:
        | {
            name: string
            count: number
            sizeBytes: number
          }
        | undefined
    }
  }
  /** Start JupyterLab on a leased machine */
  'POST /v1/notebooks': {
    body: {
      gpus?: string | undefined
      only?: string | undefined
      forget?: boolean | undefined
    }
    answer: {
      job: string
      archive: {
        sha256: string
        sizeBytes: number
        files: number
        uploadWarnings?: Array<string> | undefined
        leftOut: Array<string>
      }
      restrictedBy?: Array<string> | undefined
      image?:
        | {
            name: string
            sizeBytes: number
            isPrivate?: true | undefined
          }
        | undefined
      apt?:
        | {
            name: string
            count: number
            sizeBytes: number
          }
        | undefined
    }
  }
  /** Remove an uploaded directory */
  'DELETE /v1/uploads/:upload': {
    params: { upload: string }
    answer: {
      removed: boolean
    }
  }
  /** The latest network file signed by the maintainers of this node's network */
  'GET /v1/network-file': {
    answer: {
      file: string
    }
  }
  /** Accept a newer network file and distribute it to other nodes */
  'POST /v1/network-file': {
    body: {
      file: string
    }
    answer: {
      version: number
      madeAt: number
      endsAt: number
      threshold: number
      keepers: Array<string>
      seeds: Array<{
        peer: string
        address: string
      }>
      exclusions: Array<{
        peer: string
        why: string
        untilAt: number
        isProven: boolean
      }>
      withheld?:
        | {
            version: number
            peers: number
          }
        | undefined
    }
  }
  /** Friends, bans and unused invitations */
  'GET /v1/people': {
    answer: {
      friends: Array<{
        name: string
        machines: Array<{
          peer: string
          addrs: Array<string>
        }>
        sinceAt: number
      }>
      bans: Array<{
        name: string
        peers: Array<string>
        sinceAt: number
      }>
      invitations: Array<{
        name: string
        createdAt: number
        expiresAt: number
      }>
    }
  }
  /** Create an invitation for one of a friend's machines */
  'POST /v1/people/invitations': {
    body: {
      name: string
      expiresAt: number
    }
    answer: {
      invitation: string
    }
  }
  /** Accept a friend's invitation: each side can then run jobs on the other's machine */
  'POST /v1/people/friends': {
    body: {
      invitation: string
      name?: string | undefined
    }
    answer: {
      name: string
      machines: Array<{
        peer: string
        addrs: Array<string>
      }>
      sinceAt: number
    }
  }
  /** Stop accepting jobs from a friend */
  'DELETE /v1/people/friends/:who': {
    params: { who: string }
    answer: {
      name: string
      machines: Array<{
        peer: string
        addrs: Array<string>
      }>
      sinceAt: number
    }
  }
  /** Projects whose ephemeral machines can use friends' machines */
  'GET /v1/people/projects': {
    answer: {
      projects: Array<{
        id: string
        name: string
        unitMs: number
        endsAt: number
        createdAt: number
        machines: Array<{
          peer: string
          addrs: Array<string>
        }>
        untold?: Array<string> | undefined
      }>
    }
  }
  /** Create a key that lets a project's ephemeral machines use friends' machines, within limits */
  'POST /v1/people/projects': {
    body: {
      name: string
      unitMs: number
      endsAt: number
    }
    answer: {
      key: string
    }
  }
  /** Revoke a project's key */
  'DELETE /v1/people/projects/:who': {
    params: { who: string }
    answer: {
      project: {
        id: string
        name: string
        unitMs: number
        endsAt: number
        createdAt: number
        machines: Array<{
          peer: string
          addrs: Array<string>
        }>
        untold?: Array<string> | undefined
      }
      untold: Array<string>
    }
  }
  /** Join tokens and their machines */
  'GET /v1/people/tokens': {
    answer: {
      tokens: Array<{
        id: string
        mine: boolean
        createdAt: number
        expiresAt: number
        machines: Array<{
          peer: string
          name: string
          addrs: Array<string>
          pool?:
            | {
                max: number
                starting: number
                idle: number
                busy: number
                stopping: number
                providers: Array<string>
                pending?: string | undefined
                problem?: string | undefined
                retryInMs?: number | undefined
              }
            | undefined
          poolOf?: string | undefined
        }>
      }>
    }
  }
  /** Create a reusable token with which machines join as your providers */
  'POST /v1/people/tokens': {
    body: {
      expiresAt: number
      mine?: boolean | undefined
    }
    answer: {
      id: string
      token: string
      warnings: Array<string>
    }
  }
  /** Revoke a join token by its ID, and remove its machines */
  'DELETE /v1/people/tokens/:who': {
    params: { who: string }
    answer: {
      token: {
        id: string
        mine: boolean
        createdAt: number
        expiresAt: number
        machines: Array<{
          peer: string
          name: string
          addrs: Array<string>
          pool?:
            | {
                max: number
                starting: number
                idle: number
                busy: number
                stopping: number
                providers: Array<string>
                pending?: string | undefined
                problem?: string | undefined
                retryInMs?: number | undefined
              }
            | undefined
          poolOf?: string | undefined
        }>
      }
      untold: Array<string>
    }
  }
  /** The other machines that you have marked as your own */
  'GET /v1/people/own': {
    answer: {
      machines: Array<{
        peer: string
        friend?: string | undefined
      }>
    }
  }
  /** Mark a peer ID or a friend's current machines as your own */
  'PUT /v1/people/own/:who': {
    params: { who: string }
    answer: {
      machines: Array<{
        peer: string
        friend?: string | undefined
      }>
    }
  }
  /** Stop counting a machine as your own */
  'DELETE /v1/people/own/:who': {
    params: { who: string }
    answer: {
      machines: Array<{
        peer: string
        friend?: string | undefined
      }>
    }
  }
  /** The providers that may see jobs without an `only` field */
  'GET /v1/privacy': {
    answer: {
      only: string
    }
  }
  /** Change and save the setting `only`; it applies to new jobs */
  'PUT /v1/privacy': {
    body: {
      only: string
    }
    answer: {
      only: string
    }
  }
  /** What strangers may receive of jobs without `only`; sends nothing */
  'POST /v1/privacy/check': {
    body: {
      /** the caller's SWARM_ONLY; the check fails if the node would ignore it */
      callerOnly?: string | undefined
      jobs: Array<{
        variables?: Array<string> | undefined
        data?:
          | Array<{
              name: string
              path?: string | undefined
            }>
          | undefined
        inputs?: Array<string> | undefined
        from?: string | undefined
      }>
    }
    answer: {
      warning?: string | undefined
    }
  }
  /** Ban a person or a peer ID, overriding any allow rule; `endJobs` also stops their running jobs */
  'POST /v1/people/bans': {
    body: {
      who: string
      endJobs?: boolean | undefined
    }
    answer: {
      ban: {
        name: string
        peers: Array<string>
        sinceAt: number
      }
      running: Array<string>
      withdrawn: Array<string>
    }
  }
  /** Lift a ban */
  'DELETE /v1/people/bans/:who': {
    params: { who: string }
    answer: {
      name: string
      peers: Array<string>
      sinceAt: number
    }
  }
  /** This document */
  'GET /openapi.json': { answer: {} }
}
