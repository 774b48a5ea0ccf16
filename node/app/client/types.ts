/** Types of the API. `npm run gen` writes them from the schemas with which the node checks requests. */

/** A program and its requirements: the fields of a job file. */
export interface JobFields {
  /** job name (default: the program's name) */
  name?: string | undefined
  /** program and arguments; a string is split on spaces, except inside quotes */
  command?: string | Array<string | number | boolean> | undefined
  /** number of providers (default: 1) */
  nodes?: number | undefined
  /** autoscale a Ray job up to this many providers; --nodes 1..8 sets both numbers (default: no autoscaling) */
  maxNodes?: number | undefined
  /** number of GPUs in all, on as few providers as possible, instead of --nodes; --gpus selects their model and memory */
  totalGpus?: number | undefined
  /** keep running after losing providers, as long as this many remain (default: all are required) */
  minNodes?: number | undefined
  /** run the program on every provider, as torchrun and similar launchers require (default: run it once) */
  perNode?: boolean | undefined
  /** for PyTorch DDP over slow links: compressed sends 4-bit gradients, local takes local steps and sends updates in the background; both change the result, and imply --per-node (default: plain DDP) */
  sync?: 'compressed' | 'local' | undefined
  /** the only directory that the providers of the job share; none gives each its own copy, and . refuses providers that cannot share (default: the project and the home) */
  shared?: string | Array<string> | undefined
  /** GPUs per node, like A100, A100:40GB, 24GB.. (at least 24 GB), A100:2 (two GPUs) or A100,H100 (either model); 0 or none for CPU only (default: none) */
  gpus?: string | number | undefined
  /** CPU cores per node (default: 1) */
  cpus?: number | undefined
  /** memory per node, like 4GB (default: 1GB) */
  memory?: string | undefined
  /** provider region, like eu (default: any) */
  region?: string | undefined
  /** maximum price per GPU hour, in credits or like 0.50USD (default: no limit) */
  maxPrice?: string | number | undefined
  /** minimum NVIDIA driver version, like 580; 0 accepts any (default: derived from the requirements) */
  minDriver?: string | number | boolean | undefined
  /** CUDA version that the driver must support, like 13.0 (default: any) */
  minCuda?: string | number | boolean | undefined
  /** minimum GPU compute capability, like 8.0; 0 accepts any (default: derived from the requirements) */
  minCompute?: string | number | boolean | undefined
  /** also accept fake GPUs that providers advertise for testing */
  acceptClaimed?: boolean | undefined
  /** providers that may see the job: mine, friends, names of friends or members like anna,ben, attested, or anyone, which shows strangers your paths (default: see `swarm only`) */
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
  /** file that lists the packages to install in addition to Ray and numpy; local takes those of your virtualenv or conda environment, and none installs nothing (default: the lock file, requirements.txt, … in the working directory) */
  requirements?: string | Array<string> | undefined
  /** take no packages or versions from your virtualenv or conda environment */
  ignoreLocal?: boolean | undefined
  /** package to install in addition to the project's, like tqdm or numpy==2.1.0 */
  with?: string | Array<string> | undefined
  /** extra of pyproject.toml to install (default: the smallest one that covers the imports) */
  extra?: string | Array<string> | undefined
  /** project dependency group to install, like dev (default: the smallest one that covers the imports) */
  group?: string | Array<string> | undefined
  /** stop or fail on every known difference from the local run (default: the strict setting, which is on) */
  strict?: boolean | undefined
  /** bash script that runs once on each provider before the program, like 'make' */
  setup?: string | Array<string> | undefined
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
  /** Ray version, 2.52 or later, or none to run without a cluster, which starts faster (default: the project's, or the provider's) */
  ray?: string | number | boolean | undefined
  /** Python version, like 3.12 (default: the project's, or else the providers' own, usually 3.11) */
  python?: string | number | boolean | undefined
  /** stop the job after this time (default: 24h) */
  maxTime?: string | undefined
  /** stop the job before it costs more than this, like 5USD; a job that is billed by statement then runs on while your node is offline (default: no limit) */
  maxCost?: string | number | undefined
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
  /** if all matching providers are busy, paused or outside their hours, stay queued for up to this long */
  wait?: string | undefined
  /** timeout for collecting bids (bids=3s), installing packages and transferring files (prepare, estimated by the providers), starting the program (start=60s), or running while your node is offline (orphan=10m, longer with friends); the values shown are the defaults */
  timeouts?:
    | {
        /** timeout for collecting bids (default: 3s) */
        bids?: string | undefined
        /** minimum time allowed for building environments and transferring files (default: the providers' estimate) */
        prepare?: string | undefined
        /** timeout from lease to program start, in addition to the preparation time (default: 60s) */
        start?: string | undefined
        /** how long the job survives while your node and its providers cannot reach each other (default: 10m; 2m for a replica; with friends, the time limit of a job that cannot restart) */
        orphan?: string | undefined
      }
    | undefined
  /** grace period for the program to save its work when it is stopped (default: 30s) */
  grace?: string | undefined
  /** if the program fails, keep its sandbox for this long for debugging */
  hold?: string | undefined
  /** with --min-nodes: fail after this many consecutive restarts without progress (default: 10) */
  restarts?: number | undefined
  /** run at the project's local path with your $HOME (default: the in-place setting, which is on) */
  inPlace?: boolean | undefined
  /** succeed even if files are known to be missing from the result */
  acceptLoss?: boolean | undefined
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
export interface TrialJob
  extends Omit<
    JobFields,
    | 'name'
    | 'nodes'
    | 'maxNodes'
    | 'totalGpus'
    | 'minNodes'
    | 'perNode'
    | 'sync'
    | 'shared'
    | 'maxCost'
    | 'by'
    | 'after'
    | 'wait'
    | 'restarts'
    | 'replaceSlow'
    | 'result'
    | 'output'
    | 'notify'
  > {}

/** The program and requirements of a service's replica. */
export interface ReplicaJob
  extends Omit<
    JobFields,
    | 'name'
    | 'maxNodes'
    | 'totalGpus'
    | 'minNodes'
    | 'sync'
    | 'maxCost'
    | 'by'
    | 'after'
    | 'wait'
    | 'hold'
    | 'restarts'
    | 'acceptLoss'
    | 'replaceSlow'
    | 'result'
    | 'output'
    | 'notify'
  > {}

/** The requirements of a job, in the form that the node accepts. */
export interface JobNeeds {
  nodes: number
  maxNodes?: number | undefined
  totalGpus?: number | undefined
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
  /** the unit of the price limit, and of the budget of its service or map (default: `credits`) */
  limitUnit?: 'credits' | string | undefined
  perNode?: boolean | undefined
  egress?: '' | 'internet' | undefined
  minNodes?: number | undefined
}

/** The settings shared by the jobs of a map, a study or a service, in the form that the node accepts. */
export interface ProgramJob {
  shared?: string | Array<string> | undefined
  only?: string | undefined
  withinSetting?: boolean | undefined
  image?: string | undefined
  apt?: string | undefined
  strict?: boolean | undefined
  setup?: string | undefined
  setupInputs?: string | Array<string> | undefined
  volume?: string | Array<string> | undefined
  include?: string | Array<string> | undefined
  shellEnv?: string | Array<string> | undefined
  prefer?: 'fast' | 'cheap' | undefined
  doneBy?: number | undefined
  family?: string | undefined
  maxRestarts?: number | undefined
  inPlace?: boolean | undefined
  acceptLoss?: boolean | undefined
  note?: string | undefined
  needs: JobNeeds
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
  /** what the project declares, which providers compare with what is installed */
  declared?:
    | {
        files?:
          | Array<{
              from: string
              requirements: Array<string>
              alternatives?: Array<Array<string>> | undefined
              constraints?: Array<string> | undefined
              direct?: Array<string> | undefined
              unnamed?: Array<string> | undefined
              isAdvisory?: boolean | undefined
            }>
          | undefined
        python?:
          | Array<{
              from: string
              range: string
              isAdvisory?: boolean | undefined
            }>
          | undefined
        computed?:
          | {
              from: string
              extras: Array<string>
            }
          | undefined
        overridden?: Array<string> | undefined
        known?: Array<string> | undefined
        notes?: Array<string> | undefined
        local?:
          | {
              python: string
              versions: Record<string, string>
              hasProject: boolean
              isConda: boolean
            }
          | undefined
      }
    | undefined
  /** how the job differs from the user's Python environment, and what its scripts call that environment */
  local?:
    | {
        changes?: Array<string> | undefined
        aliases?:
          | {
              path?: string | undefined
              conda?: string | undefined
            }
          | undefined
        /** replaces `packages.text` if no provider can take the user's build of torch */
        withPypiTorch?: string | undefined
      }
    | undefined
  project?:
    | {
        version?: string | undefined
      }
    | undefined
  /** upload the git repository of which the working directory is `subdir`, with this commit object */
  repository?:
    | {
        subdir: string
        head?:
          | {
              commit: string
              branch: string
              object: string
            }
          | undefined
        hasHistory?: boolean | undefined
        stateFile?: string | undefined
        historyFile?: string | undefined
        problem?: string | undefined
      }
    | undefined
  /** the real paths of the upload and of the home directory on the user's machine */
  localPaths?:
    | {
        project: string
        home: string
      }
    | undefined
  /** the user's time zone, which is the default for the variable TZ */
  timeZone?: string | undefined
  /** the user's name, which a job gets with her home directory */
  login?: string | undefined
  /** the shell's thread counts and seeds, which are defaults for the job's variables */
  libraryVariables?: Record<string, string> | undefined
  /** whether the job runs at /work only because it cannot run in place */
  isDisplaced?: boolean | undefined
  modulesIn?: Array<string> | undefined
  data?:
    | Array<{
        name: string
        path?: string | undefined
        /** for a large path of `include`: the directory of the upload that gets its files */
        placeIn?: string | undefined
        /** with `placeIn`: the paths in it that stay out */
        except?: Array<string> | undefined
        /** the original of the file `path`, whose rules apply; the node keeps a copy of `path` until the job ends */
        convertedFrom?: string | undefined
        hub?: string | undefined
      }>
    | undefined
  /** the GPU memory of a model that may be split if no single GPU fits */
  split?:
    | {
        layers: number
        layerMib: number
        memberMib: number
        firstMib: number
        lastMib: number
        data: string
        firstHasData: boolean
        isolation?: 'network' | undefined
        token?:
          | {
              roundTrips: number
              readMib: number
            }
          | undefined
        smaller?:
          | Array<{
              label: string
              totalMib: number
            }>
          | undefined
      }
    | undefined
  /** the plan warns if a member is a stranger */
  trustsMembers?: boolean | undefined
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
  | 'unpaid'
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
  /** refines `cause`; newer versions may add codes */
  reasonCode?: string | undefined
  diagnosis?:
    | {
        /** how a strict job differs from its project */
        differences?: Array<string> | undefined
        /** how the setup script ended */
        setupSummary?: string | undefined
        /** the failure concerns a CUDA build of torch */
        isTorchBuild?: boolean | undefined
      }
    | undefined
  apart?: string | undefined
  restriction?: string | undefined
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

/** What is installed at a provider. */
export interface Versions {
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
  mixedArch?: boolean | undefined
  hub?: boolean | undefined
  images?: boolean | undefined
}

/** The state of a pool. */
export interface PoolState {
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

/** One sample of utilization. */
export interface UsageLevels {
  utilisationPct?: number | undefined
  memoryMib?: number | undefined
  temperatureC?: number | undefined
  powerW?: number | undefined
}

/** The utilization of a GPU, or of CPU cores and memory. */
export interface UsageMeter {
  unit: string
  /** such as `rtx4090`, or `cpu` */
  model: string
  memoryTotalMib?: number | undefined
  now: UsageLevels
  mean: UsageLevels
  peak: UsageLevels
  /** absent for old jobs with very many GPUs */
  series?:
    | {
        /** when the first sample starts */
        startAt: number
        /** interval between samples */
        everyMs: number
        utilisationPct?: Array<number | null> | undefined
        memoryMib?: Array<number | null> | undefined
        temperatureC?: Array<number | null> | undefined
        powerW?: Array<number | null> | undefined
      }
    | undefined
}

/** What the maintainers of a network have signed. */
export interface NetworkFile {
  version: number
  madeAt: number
  endsAt: number
  threshold: number
  /** peer IDs of the network maintainers */
  keepers: Array<string>
  /** bootstrap nodes */
  seeds: Array<{
    peer: string
    address: string
  }>
  /** peers that are banned now */
  exclusions: Array<{
    peer: string
    why: string
    untilAt: number
    isProven: boolean
  }>
  /** a newer version that peers have but do not send */
  withheld?:
    | {
        version: number
        peers: number
      }
    | undefined
}

/** A friend and their machines. */
export interface Friend {
  name: string
  machines: Array<{
    peer: string
    /** its last known addresses, to find it again after a long time */
    addrs: Array<string>
  }>
  sinceAt: number
}

/** A join token and its machines. */
export interface JoinToken {
  id: string
  /** whether its machines count for `--only mine` */
  mine: boolean
  /** it admits only listed machines that have booted a listed image */
  attested?: true | undefined
  createdAt: number
  /** no machine can join later; those that joined stay until the token is revoked */
  expiresAt: number
  machines: Array<{
    peer: string
    /** its last known addresses, to find it again after a long time */
    addrs: Array<string>
    name: string
    /** set if the machine is a pool */
    pool?: PoolState | undefined
    /** the pool that started it */
    poolOf?: string | undefined
  }>
}

/** A project's key and its limits. */
export interface ProjectKey {
  id: string
  name: string
  /** GPU time that its jobs may use on each machine */
  unitMs: number
  endsAt: number
  createdAt: number
  machines: Array<{
    peer: string
    /** its last known addresses, to find it again after a long time */
    addrs: Array<string>
  }>
  /** set once the key is revoked: machines that have not been notified yet */
  untold?: Array<string> | undefined
}

/** An API key or an invitation to a service, with its usage. */
export interface ApiKey {
  /** whose key it is */
  name: string
  /** the services that it is for; empty for all */
  services: Array<string>
  requestsPerMinute?: number | undefined
  tokensPerDay?: number | undefined
  expiresAt?: number | undefined
  /** limit of concurrent requests */
  maxRequests?: number | undefined
  /** a key is for a client, and an invitation for another node */
  kind: 'key' | 'invitation'
  createdAt: number
  usedAt?: number | undefined
  requests: number
  tokens: {
    prompt: number
    completion: number
  }
  /** the first node that used the invitation; no other can use it */
  node?: string | undefined
}

/** A named dataset. */
export interface Dataset {
  name: string
  /** absolute path of its file or directory */
  path: string
  /** what is wrong with it, or empty */
  problem: string
  addedAt: number
  sizeBytes: number
  files: number
  /** `changed`: files have changed, and the next run hashes them again */
  state: 'ready' | 'changed' | 'missing'
  /** the providers that may receive it; absent for anyone */
  only?: string | undefined
}

/** Volumes at providers. */
export interface Volumes {
  volumes: Array<{
    name: string
    sizeBytes: number
    usedAt: number
    jobs: number
    peer: string
    provider: string
  }>
  /** providers that may have more, except those of pools */
  unreachable: Array<{
    peer: string
    provider: string
  }>
}

/** What a job was pinned to when it was submitted. */
export interface SubmittedJob {
  job: string
  archive: {
    sha256: string
    sizeBytes: number
    files: number
    /** warnings about uploaded content, such as a local path in a file */
    uploadWarnings?: Array<string> | undefined
    /** what was not uploaded, and why */
    leftOut: Array<string>
  }
  /** the rules that restrict its providers */
  restrictedBy?: Array<string> | undefined
  /** the jobs of `unapplied` whose files it gets */
  continues?: Array<string> | undefined
  image?:
    | {
        /** with its digest: `docker.io/library/python:3.12@sha256:…` */
        name: string
        sizeBytes: number
        /** its registry requires a login; providers get it from this node and can read it */
        isPrivate?: true | undefined
      }
    | undefined
  apt?:
    | {
        /** the requested packages, with their versions */
        name: string
        /** number of packages, including dependencies */
        count: number
        sizeBytes: number
      }
    | undefined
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
  /** set if the job autoscales from `nodes` to this many providers */
  maxNodes?: number | undefined
  /** set with `--total-gpus`; `nodes` is then 1 until providers are chosen */
  totalGpus?: number | undefined
  phase: 'offered' | 'planned' | 'awarding' | 'committing' | 'forming' | 'running' | 'finishing' | 'waiting' | 'ended'
  startedAt?: number | undefined
  endedAt?: number | undefined
  command: Array<string>
  /** its container image, with the digest */
  image?: string | undefined
  /** its Debian packages, with their versions */
  apt?: string | undefined
  /** what a provider is preparing, such as a model, until the program runs */
  preparing?: string | undefined
  /** with `--repository`: the git commit, from which the files may differ */
  commit?: string | undefined
  /** whether it stops or fails on a known difference from the local run */
  strict?: boolean | undefined
  /** whether it runs at the local paths of its project and home directory */
  inPlace?: boolean | undefined
  /** the command as typed, such as `uv run train.py`, if providers run a different one */
  typedCommand?: Array<string> | undefined
  /** how its environment differs from the project's, such as `python 3.11 instead of 3.12` */
  packageChanges?: Array<string> | undefined
  /** set if providers that could not share a directory used it as if they did */
  unshared?:
    | {
        /** relative to the working directory, which itself is `.` */
        directories: Array<string>
        /** what the program did not find, although another provider wrote it */
        missingFile?: string | undefined
        /** one line with the flag to add */
        warning: string
      }
    | undefined
  /** models that came from a provider's cache, because its hub was unreachable */
  cachedModels?:
    | Array<{
        repository: string
        commit: string
        warning: string
      }>
    | undefined
  /** what is or may be wrong with the result; a job's missing files are listed only in its result */
  hazards?:
    | Array<{
        /** such as `missing-files`, `repeated-rows` or `unshared`; more codes may be added */
        code: string
        /** `acceptLoss` accepts what is missing, and `strict: false` what is wrong */
        kind?: 'missing' | 'wrong' | undefined
        path?: string | undefined
        warning: string
        /** whether a run that succeeded exits with 125 for it */
        fails?: boolean | undefined
      }>
    | undefined
  /** the rules that restrict its providers, such as `--only mine` */
  restrictedBy?: Array<string> | undefined
  /** how many jobs of other users wait for its GPUs */
  othersWaiting?: number | undefined
  /** providers that still run it, although a later ban or change of friends excludes them */
  noLongerAllowed?: Array<string> | undefined
  /** with `--sync`: whether the mode became active in the latest attempt, and lines for the summary */
  sync?:
    | {
        mode: 'compressed' | 'local'
        started: boolean
        notes: Array<string>
      }
    | undefined
  /** resources per provider, with `gpus` as in `--gpus`; 0 means any; absent if they were not recorded */
  requested?:
    | {
        gpus?: string | undefined
        cpus: number
        memoryMib: number
      }
    | undefined
  /** the time limit of the latest attempt; absent if it was not recorded */
  maxTimeMs?: number | undefined
  /** whose limit has shortened the default `maxTimeMs` */
  maxTimeBy?: 'network' | 'provider' | undefined
  /** it was asked to stop, and has not ended yet */
  isStopping?: true | undefined
  dryRun?: true | undefined
  /** the planned, granted or leased providers, whichever is the latest */
  members: Array<{
    peer: string
    name: string
    region: string
    index: number
    priceMicroPerGpuHour: number
    epoch: number
    /** how the price is paid; absent if it is in credits */
    payment?:
      | {
          /** such as `USD`; `TEST` for test tokens */
          currency: string
          /** the chain of the payment channel; absent if a statement bills it */
          chain?: string | undefined
        }
      | undefined
    /** whose machine it was when chosen; absent if that was not recorded */
    relation?: 'mine' | 'friend' | 'stranger' | undefined
    /** true in a private network, where `stranger` means another member */
    isNetworkMember?: boolean | undefined
    roles: Array<'head' | 'driver'>
    units: Array<Unit>
    /** its number of layers, if a model is split */
    layers?: number | undefined
    /** set if the program continued without this provider; `at` is when this node learned of it. The `reasonCode` `idle` is no failure: it was returned, and the lead has its files */
    lost?:
      | {
          at: number
          cause: EndCause
          detail: string
          reasonCode?: string | undefined
        }
      | undefined
    /** set for a Ray worker that was added to the running job */
    added?: 'joining' | 'joined' | 'not-joined' | undefined
    /** its earlier leases in this attempt, if it left and joined again */
    formerStays?:
      | Array<{
          index: number
          lost: {
            at: number
            cause: EndCause
            detail: string
            reasonCode?: string | undefined
          }
        }>
      | undefined
    /** set while the running job waits for it */
    unreachableSinceAt?: number | undefined
    /** when the provider's owner wants the job to have moved elsewhere */
    leavesAt?: number | undefined
    /** why the provider could not store the program's files: a full disk */
    unkept?: string | undefined
    /** the rank that it took over in a running job; with `sync`, it returns no files */
    replaces?: number | undefined
    /** `swarm job replace` needs no restart for it */
    replaceableInPlace?: true | undefined
  }>
  /** the providers that last ran the program, if the job ended before it could restart */
  lastRanOn?:
    | Array<{
        peer: string
        name: string
      }>
    | undefined
  /** the job has ended, but an offline provider may still deliver files */
  mayGetFiles?: true | undefined
  /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
  prices?:
    | Array<{
        /** absent for credits */
        currency?: string | undefined
        lowestMicro: number
        highestMicro: number
      }>
    | undefined
  /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
  unitsPerJob?: number | undefined
  /** whether no higher price is accepted; false if a limit of the user applies instead */
  isPriceCeiling?: boolean | undefined
  /** its own cost limit, in millionths of `limitUnit` */
  maxCostMicro?: number | undefined
  /** `credits` or the currency of its own limits; it spends nothing else */
  limitUnit?: string | undefined
  /** its cost over all leases, with one entry for credits and for each currency; absent if it was free so far */
  cost?:
    | Array<{
        /** absent for credits */
        currency?: string | undefined
        /** the cost so far, in millionths */
        spentMicro: number
        /** the hourly cost of the leases that run now */
        microPerHour: number
        /** set until every lease has its receipt */
        isEstimate?: true | undefined
        /** for a running workload: the time that the rest of the monthly limit pays for, at the rate of all jobs */
        limitLastsMs?: number | undefined
      }>
    | undefined
  /** one for each attempt that ran; absent in the first */
  logParts?:
    | Array<{
        /** the byte at which the attempt's output starts */
        offset: number
        members: Array<{
          name: string
          index: number
          roles: Array<'head' | 'driver'>
        }>
      }>
    | undefined
  tokenRate?:
    | {
        /** the expected speed of one request to a split model */
        tokensPerSecond: number
        /** round trips between rank 0 and each other member */
        rttMs: Array<number>
        /** false if a round trip is assumed */
        isMeasured: boolean
      }
    | undefined
  /** how many providers were left after each step of the search */
  funnel: {
    seen: number
    matched: number
    asked: number
    answered: number
    bids: number
    /** idle units are reserved; the job would start now with this time limit */
    backfillMs?: number | undefined
    /** providers are busy, and the job needs a whole machine because it states no memory */
    couldShare?: boolean | undefined
    /** the pools that fit; `room` is how many more providers each could start */
    pools?:
      | Array<{
          peer: string
          room: number
          problem?: string | undefined
        }>
      | undefined
    /** why the model cannot be split; `fits` is a smaller quantization */
    shortfall?:
      | {
          lackingMib: number
          fits?: string | undefined
          why: string
        }
      | undefined
    refusals: Array<{
      code: string
      count: number
      example: string
      /** the fields of `example` */
      mismatch?:
        | {
            field: string
            asked: string
            have: string
          }
        | undefined
      /** for `price`: the unit of the job's own limit, if it has one */
      limitUnit?: string | undefined
    }>
  }
  /** set in the phase `ended`, and sometimes in `finishing` */
  outcome?: Outcome | undefined
  /** the program's latest report */
  progress?:
    | {
        peer: string
        step: number
        /** null stands for NaN or infinity */
        metrics: Record<string, number | null>
        /** when the report reached this node */
        at: number
      }
    | undefined
  /** the latest scalars that a running program logged with other libraries; absent if it reports */
  scalars?:
    | Array<{
        run: string
        tag: string
        step: number
        value: number | null
      }>
    | undefined
  /** set while the sandbox of a failed program is kept for debugging */
  held?:
    | {
        outcome: Outcome
        untilAt: number
      }
    | undefined
  /** set while the job's lead is silent: when it was last heard */
  unreachableSinceAt?: number | undefined
  /** set while the lead needs `swarm update`: its version and name */
  outdatedLead?: string | undefined
  /** set with `unreachableSinceAt` if another provider may take over */
  mayRestart?: true | undefined
  /** set while the job waits for busy providers or for pools */
  waiting?:
    | {
        /** number of providers that fit but are busy or closed */
        busy: number
        /** how many of them are closed, and when the first opens for this job */
        closed?:
          | {
              paused: number
              outsideHours: number
              opensAt?: number | undefined
            }
          | undefined
        /** the versions and names of the machines that need `swarm update` */
        outdated?: Array<string> | undefined
        /** how many of them have queued the job */
        calls: number
        why: string
        /** when the job stops waiting */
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
        /** the queue in which the job stands best, as its provider reports it */
        queue?:
          | {
              peer: string
              resource: 'gpu' | 'cpu'
              /** how many jobs wait there for this resource, including this one */
              jobs: number
              /** idle units are reserved; the job would start now with this time limit */
              backfillMs?: number | undefined
              /** set if the job waits for the network's limit on its user's GPUs */
              gpuLimit?: number | undefined
              /** 1 if this job is next; absent if reputation or a lottery decides */
              place?: number | undefined
            }
          | undefined
      }
    | undefined
  /** set while the job searches again, because it could not pay a provider that fits: why not */
  unpayable?: string | undefined
  /** in the phase `waiting`: the jobs that must succeed before this one is offered */
  waitsFor?:
    | Array<{
        job: string
        name: string
      }>
    | undefined
  /** it starts only once its plan is confirmed, as `swarm job wait` asks to in a terminal */
  needsConfirmation?: true | undefined
  /** when its wait for other jobs was over */
  readyAt?: number | undefined
  /** the error that ended a job which waited for other jobs, as a submission would have got it */
  refusal?:
    | {
        code: string
        message: string
      }
    | undefined
  /** what is missing from the results that it waited for */
  leftOut?: Array<string> | undefined
  /** what the jobs that it waited for have written or deleted in its working directory */
  inherited?:
    | {
        count: number
        /** the first ones */
        paths: Array<string>
      }
    | undefined
}

/** The usage record of a lease, signed by both sides. */
export interface Receipt {
  id: string
  job: string
  provider: string
  requester: string
  /** why the requester did not sign; empty if it signed or was not asked yet */
  dispute: string
  /** the signed bytes in base64, from which all other fields are read */
  envelope: string
  role: 'requester' | 'provider' | 'both'
  /** the other side in bills: a friend, a removed friend, member:NAME in a managed network, or the marked name that a member of a private network claims */
  knownAs?: string | undefined
  attempt: number
  epoch: number
  startedAt: number
  endedAt: number
  unitMs: number
  signedUnitMs: number
  priceMicroPerGpuHour: number
  amountMicro: number
  /** how the price is paid; absent if it is in credits */
  payment?:
    | {
        /** such as `USD`; `TEST` for test tokens */
        currency: string
        /** the chain of the payment channel; absent if a statement bills it */
        chain?: string | undefined
      }
    | undefined
  units: Array<string>
  cause: EndCause
  signed: 'both' | 'provider'
  /** throughput that the requester observed; absent if the program reported no steps */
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

/** What the states of all workloads have in common. */
export interface WorkloadState {
  name: string
  openedAt: number
  /** increases with each change; pass it as `since` to wait for the next */
  version: number
  /** its cost over all leases, with one entry for credits and for each currency; absent if it was free so far */
  cost?:
    | Array<{
        /** absent for credits */
        currency?: string | undefined
        /** the cost so far, in millionths */
        spentMicro: number
        /** the hourly cost of the leases that run now */
        microPerHour: number
        /** set until every lease has its receipt */
        isEstimate?: true | undefined
        /** for a running workload: the time that the rest of the monthly limit pays for, at the rate of all jobs */
        limitLastsMs?: number | undefined
      }>
    | undefined
  /** on submission: the rules that restrict its providers */
  restrictedBy?: Array<string> | undefined
  /** warnings about uploaded content, such as a local path in a file */
  uploadWarnings?: Array<string> | undefined
  /** on submission: what was not uploaded, and why */
  leftOut?: Array<string> | undefined
}

/** A job's state, events and spans. */
export interface JobTimeline {
  view: JobState
  events: Array<NodeEvent>
  spans: Array<{
    step: string
    node: string
    startMs: number
    ms: number
  }>
  /** the job's datasets, and how much of them each member has */
  data: Array<{
    name: string
    /** absolute path on the requester's disk */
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
        /** each leads from `peer` to `pair.peer` */
        paths: Array<{
          attempt: number
          peer: string
          pair: {
            peer: string
            state: 'searching' | 'up' | 'failed'
            /** time from the first probe to the first reply */
            foundMs?: number | undefined
            /** bandwidth from `peer` on the path in use, if measured */
            receiveMbps?: number | undefined
            /** index of the candidate in use */
            used?: number | undefined
            /** why that candidate was chosen */
            why: string
            /** the transport of TCP connections, if not WireGuard */
            streams?: 'tls' | 'libp2p' | undefined
            /** MTU of the tunnel */
            mtu: number
            candidates: Array<{
              /** the member's private, public or NAT-mapped address, or a port at a relay */
              kind: 'lan' | 'public' | 'mapped' | 'relay'
              address: string
              port: number
              /** the relay's peer ID */
              relay?: string | undefined
              /** the name that the relay claims */
              relayName?: string | undefined
              rttMs?: number | undefined
              /** packet loss of recent pings, from 0 to 1 */
              loss?: number | undefined
              mtu?: number | undefined
            }>
          }
        }>
        /** members that did not report their paths */
        untold: Array<{
          attempt: number
          peer: string
          reason: string
        }>
      }
    | undefined
  /** utilization in the latest attempt, if reported */
  usage?:
    | Array<{
        peer: string
        meters: Array<UsageMeter>
        /** of the member's slowest process, in multi-node PyTorch training */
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
  /** set while the job's GPUs have been idle for minutes */
  idle?:
    | {
        reason: 'data' | 'behind' | 'unused' | 'cpu' | 'unknown'
        /** members whose GPUs are idle */
        peers: Array<string>
        /** members whose GPUs are busy */
        busy: Array<string>
        /** how long all of `peers` have been idle */
        idleMs: number
        /** with the reason `data`: download progress of the slowest member */
        dataPct?: number | undefined
      }
    | undefined
}

/** A provider that has had a job or a dataset. */
export interface DataHolder {
  peer: string
  /** as the provider claims */
  name: string
  /** as the provider claims */
  region: string
  /** at its first award */
  relation: 'mine' | 'friend' | 'stranger' | 'unknown'
  /** true in a private network, where `stranger` means another member */
  isNetworkMember?: boolean | undefined
  /** the image that it had proved with a TPM quote at its first award */
  attestedImage?: string | undefined
  /** a spare got an award but no commit */
  role: 'member' | 'spare'
  attempts: Array<number>
  fromAt: number
  /** when this node received the final deletion statement */
  confirmedAt?: number | undefined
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
  job: string
  jobName: string
  jobEndedAt?: number | undefined
  /** of the dataset's manifest; absent if the job had it in another form, such as in its working directory */
  digest?: string | undefined
  /** the job is older than the audit trail, so it may have had more holders */
  isFromHistory: boolean
  deletion: 'not-requested' | 'deferred' | 'open' | 'shared' | 'confirmed'
  /** why the deletion is deferred or open; it can quote the provider */
  reason: string
}

/** The audit trail of a dataset. */
export interface DatasetTrail {
  name: string
  /** the trail is complete for jobs since this time */
  sinceAt: number
  /** set if the node was restored from a backup */
  gaps?:
    | Array<{
        fromAt: number
        untilAt: number
      }>
    | undefined
  holders: Array<
    DataHolder & {
      /** the other side in bills: a friend, a removed friend, member:NAME in a managed network, or the marked name that a member of a private network claims */
      knownAs?: string | undefined
      receipts: Array<Receipt>
    }
  >
}

/** The state of a map. */
export interface MapState extends WorkloadState {
  /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
  prices?:
    | Array<{
        /** absent for credits */
        currency?: string | undefined
        lowestMicro: number
        highestMicro: number
      }>
    | undefined
  /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
  unitsPerJob?: number | undefined
  /** whether no higher price is accepted; false if a limit of the user applies instead */
  isPriceCeiling?: boolean | undefined
  /** its own cost limit, in millionths of `limitUnit` */
  maxCostMicro?: number | undefined
  /** `credits` or the currency of its own limits; it spends nothing else */
  limitUnit?: string | undefined
  /** the command that it runs */
  command?: Array<string> | undefined
  /** what is or may be wrong with the result; a job's missing files are listed only in its result */
  hazards?:
    | Array<{
        /** such as `missing-files`, `repeated-rows` or `unshared`; more codes may be added */
        code: string
        /** `acceptLoss` accepts what is missing, and `strict: false` what is wrong */
        kind?: 'missing' | 'wrong' | undefined
        path?: string | undefined
        warning: string
        /** whether a run that succeeded exits with 125 for it */
        fails?: boolean | undefined
      }>
    | undefined
  /** whether a result that is known to be wrong fails it */
  strict?: boolean | undefined
  state: 'running' | 'completed' | 'stopped' | 'failed'
  /** why it ended; empty while it runs, or if all pieces are done */
  reason: string
  /** what it waits for, or empty */
  note: string
  output: string
  pieces: number
  done: number
  failed: number
  /** in millionths of a credit: the estimate that `--max-cost` goes by, and `cost` once all receipts are in */
  spentMicro: number
  /** results compared with those of other providers since this node started */
  checked: number
  /** pieces rerun because their providers returned wrong results */
  redone: number
  workers: Array<{
    job: string
    /** empty until it is placed */
    provider: string
    /** as for a service's replica; it runs pieces while `ready` */
    state: string
    /** pieces finished since this node started */
    done: number
  }>
  endedAt?: number | undefined
  /** estimated remaining time; absent until some pieces are done */
  leftMs?: number | undefined
  /** estimated remaining cost */
  leftMicro?: number | undefined
  /** the same as `spentMicro` and `leftMicro`, for each currency */
  money?:
    | Array<{
        currency: string
        spentMicro: number
        leftMicro?: number | undefined
      }>
    | undefined
  /** providers that returned wrong results and get no more pieces */
  wrongProviders: Array<string>
  /** the first failed pieces, with the end of their output */
  failures: Array<{
    piece: number
    input: string
    reason: string
  }>
  /** likely mistakes in the inputs or the program, and abandoned workers */
  warnings?: Array<string> | undefined
}

/** The state of a pipeline. */
export interface StepsState extends WorkloadState {
  /** `failed`: a step failed, and all that could run without it are done */
  state: 'running' | 'completed' | 'stopped' | 'failed'
  steps: Array<{
    name: string
    reason: string
    /** the activity of its job, such as `offered` or `running`; empty if it has none */
    doing: string
    /** steps that must succeed first, including those whose results it reads */
    after: Array<string>
    phase: 'waiting' | 'running' | 'done' | 'failed' | 'skipped' | 'stopped'
    /** its latest job */
    job?: string | undefined
    /** the name of its map, if it is one */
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
    /** set while its job waits for jobs outside the pipeline */
    waitsFor?:
      | Array<{
          job: string
          name: string
        }>
      | undefined
    /** set while its job is unreachable */
    unreachableSinceAt?: number | undefined
    /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
    prices?:
      | Array<{
          /** absent for credits */
          currency?: string | undefined
          lowestMicro: number
          highestMicro: number
        }>
      | undefined
    /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
    unitsPerJob?: number | undefined
    /** whether no higher price is accepted; false if a limit of the user applies instead */
    isPriceCeiling?: boolean | undefined
    /** its own cost limit, in millionths of `limitUnit` */
    maxCostMicro?: number | undefined
    /** `credits` or the currency of its own limits; it spends nothing else */
    limitUnit?: string | undefined
    /** its cost over all leases, with one entry for credits and for each currency; absent if it was free so far */
    cost?:
      | Array<{
          /** absent for credits */
          currency?: string | undefined
          /** the cost so far, in millionths */
          spentMicro: number
          /** the hourly cost of the leases that run now */
          microPerHour: number
          /** set until every lease has its receipt */
          isEstimate?: true | undefined
          /** for a running workload: the time that the rest of the monthly limit pays for, at the rate of all jobs */
          limitLastsMs?: number | undefined
        }>
      | undefined
    startedAt?: number | undefined
    endedAt?: number | undefined
  }>
  output: string
  endedAt?: number | undefined
  /** why no step can start or end now, such as a full disk */
  note?: string | undefined
  /** files moved aside for results, data that has changed, and the warnings of maps */
  warnings?: Array<string> | undefined
}

/** The state of a study. */
export interface StudyState extends WorkloadState {
  /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
  prices?:
    | Array<{
        /** absent for credits */
        currency?: string | undefined
        lowestMicro: number
        highestMicro: number
      }>
    | undefined
  /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
  unitsPerJob?: number | undefined
  /** whether no higher price is accepted; false if a limit of the user applies instead */
  isPriceCeiling?: boolean | undefined
  /** its own cost limit, in millionths of `limitUnit` */
  maxCostMicro?: number | undefined
  /** `credits` or the currency of its own limits; it spends nothing else */
  limitUnit?: string | undefined
  /** the command that it runs */
  command?: Array<string> | undefined
  /** what is or may be wrong with the result; a job's missing files are listed only in its result */
  hazards?:
    | Array<{
        /** such as `missing-files`, `repeated-rows` or `unshared`; more codes may be added */
        code: string
        /** `acceptLoss` accepts what is missing, and `strict: false` what is wrong */
        kind?: 'missing' | 'wrong' | undefined
        path?: string | undefined
        warning: string
        /** whether a run that succeeded exits with 125 for it */
        fails?: boolean | undefined
      }>
    | undefined
  state: 'running' | 'interrupted' | 'completed' | 'stopped' | 'failed'
  /** why it was stopped or failed, or empty */
  reason: string
  /** what it waits for, or else why it started anew, or empty */
  note: string
  /** from which trials on its code, data or variables were other ones */
  changes?: Array<string> | undefined
  metric: string
  searcher: string
  output: string
  mode: 'min' | 'max'
  seed: number
  /** total number of trials */
  wanted: number
  /** how many trials can run at once, as of the last search for providers */
  slots: number
  /** reported steps, including those repeated after a provider was lost */
  steps: number
  asha?:
    | {
        grace: number
        max: number
        eta: number
      }
    | undefined
  endedAt?: number | undefined
  trials: Array<{
    number: number
    losses: number
    redone: number
    params: Record<string, number | string | boolean>
    phase: 'asked' | 'running' | 'stopping' | 'stopped' | 'completed' | 'failed'
    /** set while its phase is `running` but its job waits for a provider: why */
    waits?: string | undefined
    /** absent until the job is submitted */
    job?: string | undefined
    /** names of the providers that ran the trial, in order */
    providers: Array<string>
    /** of the last report */
    step: number
    /** of the last report; absent if it was not finite */
    value?: number | undefined
    /** set if the last report was NaN or infinity */
    isNotFinite?: true | undefined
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
    /** when it first ran on a provider; `startedAt` includes its time in the queue */
    placedAt?: number | undefined
    endedAt?: number | undefined
    reason: string
  }>
  /** number of the best trial; absent until a trial has a value */
  best?: number | undefined
}

/** The state of a service. */
export interface ServiceState extends WorkloadState {
  /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
  prices?:
    | Array<{
        /** absent for credits */
        currency?: string | undefined
        lowestMicro: number
        highestMicro: number
      }>
    | undefined
  /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
  unitsPerJob?: number | undefined
  /** whether no higher price is accepted; false if a limit of the user applies instead */
  isPriceCeiling?: boolean | undefined
  /** its own cost limit, in millionths of `limitUnit` */
  maxCostMicro?: number | undefined
  /** `credits` or the currency of its own limits; it spends nothing else */
  limitUnit?: string | undefined
  /** the command that it runs */
  command?: Array<string> | undefined
  /** the prices of its fine-tuning jobs, if it can be fine-tuned */
  fineTuning?:
    | {
        /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
        prices?:
          | Array<{
              /** absent for credits */
              currency?: string | undefined
              lowestMicro: number
              highestMicro: number
            }>
          | undefined
        /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
        unitsPerJob?: number | undefined
        /** whether no higher price is accepted; false if a limit of the user applies instead */
        isPriceCeiling?: boolean | undefined
        /** its own cost limit, in millionths of `limitUnit` */
        maxCostMicro?: number | undefined
        /** `credits` or the currency of its own limits; it spends nothing else */
        limitUnit?: string | undefined
      }
    | undefined
  /** `idle`: scaled to zero until the next request; `resting`: scaled to zero by its user */
  state: 'starting' | 'ready' | 'idle' | 'resting' | 'failed'
  /** what is wrong or why it is not ready, or empty */
  note: string
  /** base URL for all paths of the program */
  url: string
  /** the models that it serves through the OpenAI API */
  models: Array<string>
  wanted: number
  /** how many more replicas its user asked for than its budget pays for */
  overBudget?: number | undefined
  generation: number
  /** set with autoscaling */
  range?:
    | {
        min: number
        max: number
      }
    | undefined
  /** with autoscaling: why this many replicas are wanted */
  reason?: string | undefined
  warm?:
    | {
        /** the hours of `--warm`, in the time zone of the machine that submitted it */
        hours: string
        /** how long that keeps a replica; with `auto`, as learned so far */
        hoursPerWeek: number
        /** whether this is a warm hour */
        isOpen: boolean
        /** when that changes */
        untilAt?: number | undefined
      }
    | undefined
  /** while it is idle: the service that got its GPUs */
  yieldedTo?: string | undefined
  /** why the last update was rolled back */
  takenBack?: string | undefined
  /** datasets that changed after the submission, so that no new replica starts */
  changedData?: Array<string> | undefined
  /** the job that failed last, if the service failed or was rolled back */
  failedJob?: string | undefined
  /** with a budget: the current and the maximum cost, in millionths of `currency`, or else of a credit */
  budget?:
    | {
        spentMicroPerHour: number
        mostMicroPerHour: number
        currency?: string | undefined
      }
    | undefined
  /** when it stops by itself */
  endsAt?: number | undefined
  /** an update waits for capacity for an extra replica; `mayPause` lets it start */
  lacksRoom?: true | undefined
  replicas: Array<{
    job: string
    state: 'placing' | 'waiting' | 'loading' | 'ready' | 'silent' | 'leaving'
    generation: number
    /** requests in flight */
    outstanding: number
    /** completed requests */
    answered: number
    /** names of its providers; empty until it is placed */
    providers: Array<string>
    /** the layers of each provider, if its model is split by memory */
    layers?: Array<number> | undefined
    tokenRate?:
      | {
          /** the expected speed of one request to a split model */
          tokensPerSecond: number
          /** round trips between rank 0 and each other member */
          rttMs: Array<number>
          /** false if a round trip is assumed */
          isMeasured: boolean
        }
      | undefined
    /** strangers among providers that must trust each other */
    strangers?: Array<string> | undefined
    /** its activity while it takes no requests, such as `fetching model: 26 % of 8.0 GB` */
    doing?: string | undefined
    /** how many jobs of other users wait for its GPUs */
    othersWaiting?: number | undefined
    /** when `doing` started */
    sinceAt?: number | undefined
    /** time to first byte; absent before the first request */
    firstByteMs?: number | undefined
  }>
  /** batches in progress */
  batches?:
    | Array<{
        batch: string
        /** name of its API key; absent for local clients */
        key?: string | undefined
        /** number of requests */
        total: number
        /** how many of them have a result */
        done: number
        /** the limit of its key that pauses it; it needs no replica meanwhile */
        waits?: string | undefined
      }>
    | undefined
  /** request metrics since this node started, by model, key and replica; absent in lists and waits */
  figures?:
    | Array<{
        model: string
        /** name of the API key; absent for local clients */
        key?: string | undefined
        /** its job; absent while requests wait for a replica */
        replica?: string | undefined
        requests: number
        running: number
        waiting: number
        promptTokens: number
        completionTokens: number
        /** mean time to the first token of a stream */
        firstTokenMs?: number | undefined
        /** mean rate of one response after its first token */
        tokensPerSecond?: number | undefined
        /** mean time to the end of a response */
        durationMs?: number | undefined
      }>
    | undefined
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
    /** of the price; absent for credits */
    currency?: string | undefined
    chargeFriends?: boolean | undefined
    maxOrphanMs?: number | undefined
    strangersPart?: number | undefined
    attach?: boolean | undefined
    builds?: boolean | undefined
    hasPrivateIndex?: boolean | undefined
    leaving?: boolean | undefined
    powerLimit?: string | undefined
    imageMib?: number | undefined
    dataMib?: number | undefined
    buildMs?: number | undefined
    relays?: number | undefined
    leasesEndAt?: number | undefined
    exitsAt?: number | undefined
    offeredAgainAt?: number | undefined
    versions: Versions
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
    /** the job's name */
    name: string
    attempt: number
    epoch: number
    priceMicroPerGpuHour: number
    /** how the price is paid; absent if it is in credits */
    payment?:
      | {
          /** such as `USD`; `TEST` for test tokens */
          currency: string
          /** the chain of the payment channel; absent if a statement bills it */
          chain?: string | undefined
        }
      | undefined
    /** the requester's name, if a friend */
    friend?: string | undefined
    /** the other side in bills: a friend, a removed friend, member:NAME in a managed network, or the marked name that a member of a private network claims */
    knownAs?: string | undefined
    /** the requester is this node */
    isOwn?: true | undefined
    /** a replica of this node's service, which a drain stops last */
    isOwnService?: true | undefined
    phase: 'held' | 'leased' | 'started' | 'ending'
    units: Array<Unit>
    /** utilization; absent until the work has started */
    usage?: Array<UsageMeter> | undefined
  }>
  /** the jobs that wait for this machine, next first; absent if none does */
  queue?:
    | Array<{
        job: string
        requester: string
        /** the requester's name, if a friend */
        friend?: string | undefined
        /** the other side in bills: a friend, a removed friend, member:NAME in a managed network, or the marked name that a member of a private network claims */
        knownAs?: string | undefined
        /** the requester is this node */
        isOwn?: true | undefined
        sinceAt: number
        /** among the jobs with GPUs, or those without; absent if reputation or a lottery decides */
        place?: number | undefined
        /** how many providers it needs at once */
        nodes: number
        /** how many GPUs it needs here; 0 if it waits for the CPU */
        gpus: number
        /** set if it needs this many GPUs on any number of providers */
        totalGpus?: number | undefined
        /** the models and memory that it asks for, as in `--gpus`; absent for any */
        gpuKind?: string | undefined
      }>
    | undefined
  /** whether the node accepts no new jobs until it is resumed */
  draining: boolean
  /** the deadline at which running jobs are stopped */
  drainsUntilAt?: number | undefined
  /** disk space of unpacked container images; absent if none run here */
  imageSpace?:
    | {
        usedBytes: number
        maxBytes: number
      }
    | undefined
  /** how jobs are isolated; absent if no sandbox works or none was tried */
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
  /** stronger sandboxes that do not work here, strongest first */
  unavailable?:
    | Array<{
        sandbox: 'full' | 'userns' | 'process'
        missing: Array<string>
      }>
    | undefined
  /** why this machine is not offered */
  notOffered?: string | undefined
  /** the same as a code, such as `disabled`, `paused` or `disk-full` */
  notOfferedCode?: string | undefined
  /** `allow` includes strangers, but the node refuses them because it runs as root and is not confined */
  strangersRefused?:
    | {
        code: 'needs-restart' | 'cannot-confine'
        reason: string
      }
    | undefined
  /** it serves only its owner, who has yet to confirm its recovery from a damaged file */
  isOwnerOnly?: boolean | undefined
  /** set while it is paused or outside its hours */
  closed?:
    | {
        by: 'pause' | 'hours'
        untilAt?: number | undefined
      }
    | undefined
  /** the setting `hours`; absent if it always accepts jobs */
  hours?: string | undefined
  /** the setting `endIdleMs`; absent if idle jobs are never ended */
  endIdleMs?: number | undefined
  /** the network's limit, which replaces `maxTermMs` for others' jobs */
  networkMaxTermMs?: number | undefined
  /** the setting `dataHosts` */
  dataHosts: Array<string>
  /** set if this node is a pool; `settings` then describes one of its providers */
  pool?: PoolState | undefined
}

/** Identity, addresses and reachability of a node, and what it offers. */
export interface NodeStatus {
  peer: string
  name: string
  network: string
  version: string
  dataDir: string
  /** the command to join through this node; empty if it cannot be dialed or the network is private */
  joinLine: string
  pid: number
  startedAt: number
  connectedPeers: number
  /** whether the node has given up root; `pid` is then that of its monitor */
  confined?: boolean | undefined
  /** addresses at which peers can dial this node, best first */
  addrs: Array<string>
  /** this node's own jobs that have not ended */
  activeJobs: Array<string>
  /** those of them that wait for a provider or for another job */
  waitingJobs: Array<string>
  /** how many jobs have unconfirmed deletion requests; absent if none has */
  pendingDeletions?: number | undefined
  /** those that end within a minute if this node stops paying */
  paidJobs: Array<string>
  /** what failed at startup, most important first */
  warnings: Array<string>
  /** bootstrap addresses, of this node or of more reachable ones */
  joinAddresses: Array<string>
  /** distinguishes private networks with the same name */
  networkMark?: string | undefined
  /** set in a managed network */
  membership?:
    | {
        /** the network's ID, which is no secret */
        id: string
        /** `newcomer` waits for its admin, `provider` has a join token, and `runner` a project key */
        role: 'member' | 'newcomer' | 'provider' | 'runner' | 'none'
        /** this machine's person, as an admin signed it */
        name?: string | undefined
        isAdmin: boolean
        /** why it is not in the network */
        problem?: string | undefined
        /** waiting does not solve the problem */
        isRefused?: true | undefined
      }
    | undefined
  /** the node whose join token this provider uses */
  owner?:
    | {
        peer: string
        /** empty until this node has joined */
        name: string
        /** the token's ID */
        token: string
        hasJoined: boolean
      }
    | undefined
  reachability: {
    reachable: 'yes' | 'no' | 'unknown'
    evidence: Array<string>
  }
  /** how peers reach this node */
  reach: {
    /** UDP reachability; empty until it has been probed */
    udp: 'open' | 'easy' | 'hard' | 'none' | ''
    /** the public address that peers observe, if behind NAT */
    seenAs?: string | undefined
    /** whether peers can dial this node without a relay */
    isPublic: boolean
    /** peers that relay connections to this node */
    relays: Array<string>
    kind: 'unknown' | 'local' | 'public' | 'punched' | 'relayed' | 'no-udp' | 'unreached'
    text: string
    /** absent if port mapping was not tried */
    router?:
      | {
          /** `none`: no router replies, or it refuses; `behind-another`: double NAT */
          state: 'asking' | 'works' | 'none' | 'behind-another'
          method?: 'NAT-PMP' | 'UPnP' | undefined
          /** the router's WAN address */
          externalAddress?: string | undefined
          /** why no port is mapped */
          why?: string | undefined
        }
      | undefined
  }
  /** absent if this node has relayed nothing */
  relaying?:
    | {
        /** tunnels that this node relays now */
        pairs: number
        /** relayed since the node started */
        bytes: number
      }
    | undefined
  /** bootstrap addresses that failed */
  joinFailures: Array<{
    address: string
    reason: string
  }>
  /** the state of bootstrapping */
  joining: {
    /** the first peer, and the source of its address (empty for an inbound connection) */
    through?:
      | {
          peer: string
          source: string
        }
      | undefined
    /** set while no peer is connected; `unanswered` counts the addresses that failed */
    alone?:
      | {
          forMs: number
          unanswered: number
        }
      | undefined
  }
  provider: ProviderState
  /** the pools that joined with this node's tokens */
  pools?:
    | Array<
        PoolState & {
          peer: string
          name: string
        }
      >
    | undefined
  /** alerts since the node started */
  alerts: Array<{
    rule: string
    text: string
    /** a command that helps, or empty */
    fix: string
    /** a note is no reason to notify anyone */
    severity: 'warning' | 'note'
    sinceAt: number
  }>
  /** the owner's limits on bandwidth, traffic and GPU power */
  limits: {
    relayMbps: number
    leaveFreeBytes: number
    trafficBytes: number
    trafficUsedBytes: number
    powerLimit: string
  }
  /** what the maintainers of an open network have signed */
  networkFile?: NetworkFile | undefined
  /** another machine with this node's key; the network sees only one of them */
  twin?:
    | {
        name: string
        addrs: Array<string>
        seenAt: number
      }
    | undefined
  /** clock skew */
  clock: {
    /** `right`: most peers agree with this clock; `own`: most, and at least two, agree on another time; `unclear`: a peer differs and no other can decide; `unknown`: no peer has sent its time */
    verdict: 'right' | 'own' | 'unclear' | 'unknown'
    /** this clock's skew: negative if it is behind, 0 if it is right */
    aheadMs: number
    /** number of peers compared */
    compared: number
    /** peers whose own clock is skewed */
    peers: Array<{
      peer: string
      aheadMs: number
    }>
  }
  /** absent in nodes without their own copy of Swarm */
  installed?:
    | {
        /** the clone or package from which the node was started */
        folder: string
        /** the running version, with its commit */
        running: string
        /** the version now in `folder`, if it differs */
        newer?: string | undefined
      }
    | undefined
  /** this node's reputation */
  standing: {
    /** all compute that this machine has provided, in time of the reference GPU */
    gaveMs: number
    /** how much it can use with priority over strangers */
    roomMs: number
    /** number of providers that give it this priority */
    providers: number
  }
}

/** Every operation of the API by its method and path: what it takes, and what it answers. */
export interface Operations {
  /** Get the node's identity, addresses, reachability and offered resources */ 'GET /v1/status': { answer: NodeStatus }
  /** Get the settings that the node started with, and the source of each */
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
  /** Get the monthly limit, and the money spent in this month */
  'GET /v1/limit': {
    answer: {
      /** the current month in UTC, such as `2026-12` */
      month: string
      /** absent if jobs may spend no money */
      limit?:
        | {
            /** in millionths of the currency */
            micro: number
            currency: string
          }
        | undefined
      /** this month's vouchers, and the leases billed by statement that ended in it or are still open */
      spent: Array<{
        /** in millionths of the currency */
        micro: number
        currency: string
      }>
    }
  }
  /** Set and save the monthly limit. With `null`, jobs spend no money */
  'PUT /v1/limit': {
    body: {
      limit: {
        /** in millionths of the currency */
        micro: number
        currency: string
      } | null
    }
    answer: {
      /** the current month in UTC, such as `2026-12` */
      month: string
      /** absent if jobs may spend no money */
      limit?:
        | {
            /** in millionths of the currency */
            micro: number
            currency: string
          }
        | undefined
      /** this month's vouchers, and the leases billed by statement that ended in it or are still open */
      spent: Array<{
        /** in millionths of the currency */
        micro: number
        currency: string
      }>
      /** why the limit will not survive a restart */
      warning?: string | undefined
    }
  }
  /** List known and connected peers */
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
  /** List your machines, your friends' and those of your private network */
  'GET /v1/machines': {
    answer: {
      machines: Array<{
        name: string
        version: string
        /** its GPUs, or its CPU */
        units: Array<{
          /** such as `rtx4090`, or `cpu` */
          model: string
          memoryGb: number
          /** whether its owner only claims to have it */
          claimed: boolean
        }>
        /** absent if it is offline, or does not share its use */
        use?:
          | {
              /** how many of the units run jobs of Swarm */
              busy: number
              /** the mean of the busy units */
              utilisationPct?: number | undefined
            }
          | undefined
        /** why it offers you nothing, such as `paused`, `disk-full` or `not-allowed` */
        notOffered?: string | undefined
        /** such as `gpu-hot`, `disk-low` or `outdated` */
        warnings: Array<string>
        /** what you would pay for a unit */
        price?:
          | {
              microPerHour: number
              /** absent for credits */
              currency?: string | undefined
            }
          | undefined
        /** it sends no report, so it may charge you less, or refuse your jobs */
        isFromAdvert?: true | undefined
        /** it belongs to a pool or to CI, or runs for a set time */
        isTemporary?: true | undefined
        /** neither it nor a machine with its tokens has run any job */
        hasNeverProvided?: true | undefined
        /** whether it joined with a token; absent if it has not said so */
        hasToken?: boolean | undefined
        /** only from a machine that counts this node as its owner's */
        details?:
          | {
              /** why it offers nothing, as its `swarm status` says */
              notOffered?: string | undefined
              warnings: Array<string>
              /** the jobs that run there */
              jobs: Array<{
                job: string
                name: string
                requester: string
                units: number
              }>
              month: string
              /** unit time that others have used in this month */
              providedMs: number
              earned: Array<{
                currency: string
                micro: number
              }>
            }
          | undefined
        peer: string
        relation: 'self' | 'mine' | 'friend' | 'member'
        /** the friend who owns it */
        friend?: string | undefined
        /** in a managed network, its person as `member:NAME` */
        member?: string | undefined
        /** the image that it has proved with a TPM quote */
        attestedImage?: string | undefined
        /** if not, the other fields are those of the last contact */
        isOnline: boolean
        /** absent if there was none */
        lastContactAt?: number | undefined
      }>
    }
  }
  /** Get one of them by its peer ID, its name or its owner's name */
  'GET /v1/machines/:peer': {
    answer: {
      name: string
      version: string
      /** its GPUs, or its CPU */
      units: Array<{
        /** such as `rtx4090`, or `cpu` */
        model: string
        memoryGb: number
        /** whether its owner only claims to have it */
        claimed: boolean
      }>
      /** absent if it is offline, or does not share its use */
      use?:
        | {
            /** how many of the units run jobs of Swarm */
            busy: number
            /** the mean of the busy units */
            utilisationPct?: number | undefined
          }
        | undefined
      /** why it offers you nothing, such as `paused`, `disk-full` or `not-allowed` */
      notOffered?: string | undefined
      /** such as `gpu-hot`, `disk-low` or `outdated` */
      warnings: Array<string>
      /** what you would pay for a unit */
      price?:
        | {
            microPerHour: number
            /** absent for credits */
            currency?: string | undefined
          }
        | undefined
      /** it sends no report, so it may charge you less, or refuse your jobs */
      isFromAdvert?: true | undefined
      /** it belongs to a pool or to CI, or runs for a set time */
      isTemporary?: true | undefined
      /** neither it nor a machine with its tokens has run any job */
      hasNeverProvided?: true | undefined
      /** whether it joined with a token; absent if it has not said so */
      hasToken?: boolean | undefined
      /** only from a machine that counts this node as its owner's */
      details?:
        | {
            /** why it offers nothing, as its `swarm status` says */
            notOffered?: string | undefined
            warnings: Array<string>
            /** the jobs that run there */
            jobs: Array<{
              job: string
              name: string
              requester: string
              units: number
            }>
            month: string
            /** unit time that others have used in this month */
            providedMs: number
            earned: Array<{
              currency: string
              micro: number
            }>
          }
        | undefined
      peer: string
      relation: 'self' | 'mine' | 'friend' | 'member'
      /** the friend who owns it */
      friend?: string | undefined
      /** in a managed network, its person as `member:NAME` */
      member?: string | undefined
      /** the image that it has proved with a TPM quote */
      attestedImage?: string | undefined
      /** if not, the other fields are those of the last contact */
      isOnline: boolean
      /** absent if there was none */
      lastContactAt?: number | undefined
    }
  }
  /** Remove an offline member from that list until it is seen again */
  'DELETE /v1/machines/:peer': {
    answer: {
      forgotten: boolean
    }
  }
  /** List the jobs that run or wait on those machines, with estimated starts */
  'GET /v1/queue': {
    answer: {
      /** the node's time */
      at: number
      machines: Array<{
        peer: string
        name: string
        /** why it offers you nothing, such as `paused`, `disk-full` or `not-allowed` */
        notOffered?: string | undefined
        gpus: number
        /** why its jobs are missing */
        unknown?: 'offline' | 'no-answer' | 'outdated' | 'not-shared' | undefined
        /** how many jobs at the end of a long queue are missing */
        omitted?: number | undefined
        /** it has an idle GPU that no reservation limits */
        hasFreeGpu?: true | undefined
        /** it has idle, reserved GPUs; a job with at most this time limit starts now */
        backfillMs?: number | undefined
      }>
      /** running jobs by their end, then waiting jobs by their start */
      jobs: Array<{
        /** identifies the row; it is not a job ID */
        id: string
        /** whether its providers may give different numbers of its `gpus` */
        isTotal?: true | undefined
        state: 'running' | 'waiting'
        /** only for jobs of this node */
        own?:
          | {
              job: string
              name: string
            }
          | undefined
        /** only in a private network, if the user agreed; for a restricted job, only on a machine where it runs or waits */
        user?: string | undefined
        /** in a managed network, the member whose job it is, if this node may know */
        member?: string | undefined
        /** only for jobs that run or wait on this machine */
        hosted?:
          | {
              job: string
              requester: string
              /** the name under which this node knows the requester */
              user?: string | undefined
              /** whether that is a friend's name, or one that an admin has signed */
              isVerified: boolean
            }
          | undefined
        /** on all nodes together; 0 for a CPU job */
        gpus: number
        nodes: number
        maxTimeMs: number
        queuedAt?: number | undefined
        /** for a waiting job, an estimate from time limits; absent if there is none */
        startAt?: number | undefined
        /** when its time limit ends */
        untilAt?: number | undefined
        /** for an own job that waits for its plan to be confirmed */
        needsConfirmation?: true | undefined
        /** for an own waiting job: when its `--wait` ends */
        givesUpAt?: number | undefined
        /** a map's worker, which returns its units to jobs that go before it */
        isYielding?: true | undefined
        /** it waits for the network's limit on its user's GPUs */
        isLimited?: true | undefined
        /** whether providers keep GPUs for this waiting job */
        isReserved: boolean
        /** for an own job: it would start now with at most this time limit */
        backfillMs?: number | undefined
        /** where it runs, or is expected to */
        machines: Array<{
          peer: string
          /** positions among the machine's GPUs */
          gpus: Array<number>
        }>
      }>
    }
  }
  /** Get Prometheus metrics */
  'GET /v1/metrics': { answer: AsyncIterable<Uint8Array> }
  /** Get an unencrypted snapshot of the database, for `swarm backup`. Its format may change */
  'GET /v1/store': { answer: AsyncIterable<Uint8Array> }
  /** Stream live events as server-sent events */
  'GET /v1/events': {
    query?: { job?: string | undefined; sinceAt?: string | undefined }
    answer: AsyncIterable<Uint8Array>
  }
  /** Get the OpenAPI description of this API */
  'GET /openapi.json': { answer: {} }
  /** Serve the dashboard on loopback and return a single-use URL */
  'POST /v1/dashboard': {
    answer: {
      url: string
    }
  }
  /** Serve the dashboard to other devices at `host`, with TLS. Those devices can only view, pause and stop */
  'PUT /v1/dashboard/network': {
    body: {
      host: string
    }
    answer: {
      url: string
      fingerprint: string
    }
  }
  /** Turn off remote access to the dashboard */
  'DELETE /v1/dashboard/network': {
    answer: {
      closed: boolean
    }
  }
  /** Shut down the node gracefully */
  'POST /v1/shutdown': {
    body: {
      force: boolean
      restart?: boolean | undefined
    }
    answer: {
      stopping: boolean
    }
  }
  /** Stop accepting other people's jobs, and let running ones finish until `deadlineMs`. `stop` then shuts down the node */
  'POST /v1/drain': {
    body: {
      deadlineMs?: number | undefined
      stop?: boolean | undefined
      restart?: boolean | undefined
    }
    answer: ProviderState
  }
  /** Stop accepting other people's jobs for `forMs`. `now` also stops running jobs */
  'POST /v1/provider/pause': {
    body: {
      forMs?: number | undefined
      now?: boolean | undefined
    }
    answer: ProviderState
  }
  /** List the jobs that ran here between `fromAt` and `toAt`, with their requester and resource usage, and the hosts contacted for them */
  'GET /v1/provider/history': {
    query?: { fromAt?: number | undefined; toAt?: number | undefined }
    answer: {
      jobs: Array<{
        job: string
        name: string
        requester: string
        /** the ID of the managed network in which it ran, or another network's name */
        network?: string | undefined
        /** in a managed network, the person whose use it was */
        member?: string | undefined
        /** such as `succeeded` */
        cause: string
        attempt: number
        startedAt: number
        endedAt: number
        /** duration of the lease, without the time that it was suspended */
        ranMs: number
        /** in millionths of a credit */
        amountMicro: number
        /** the amount of a lease in a currency */
        money?:
          | {
              micro: number
              currency: string
            }
          | undefined
        /** GPU models; empty for a CPU-only job */
        gpus: Array<string>
        cpuMs?: number | undefined
        /** peak usage */
        memoryMib?: number | undefined
        diskMib?: number | undefined
        receivedBytes?: number | undefined
        sentBytes?: number | undefined
        /** the requester's name, if a friend */
        friend?: string | undefined
        /** the other side in bills: a friend, a removed friend, member:NAME in a managed network, or the marked name that a member of a private network claims */
        knownAs?: string | undefined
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
            /** the other side in bills: a friend, a removed friend, member:NAME in a managed network, or the marked name that a member of a private network claims */
            knownAs?: string | undefined
          }>
        | undefined
    }
  }
  /** Count the jobs of the last `days` that this machine could have run at a lower price */
  'GET /v1/provider/missed': {
    query?: { days?: number | undefined }
    answer: {
      jobs: number
      /** those of them that could spend nothing in the price's unit */
      withoutLimit?: number | undefined
      /** the highest price per GPU hour that one would have paid, in millionths of the price's unit */
      bestMicro: number
    }
  }
  /** Stop another user's job on this machine, after it has had time to save its work, or refuse a queued one */
  'POST /v1/provider/end': {
    body: {
      job: string
    }
    answer: {
      ending: Array<string>
      refused?: Array<string> | undefined
    }
  }
  /** Stop as many guests on this machine as your queued `job` needs, and start it next */
  'POST /v1/provider/reclaim': {
    body: {
      job?: string | undefined
    }
    answer: {
      job: string
      ending: Array<string>
    }
  }
  /** List the deputies that this machine runs for others */
  'GET /v1/provider/deputies': {
    answer: {
      /** the setting `deputies` */
      allowed: 'off' | 'friends' | 'members'
      /** why this machine can run none */
      problem?: string | undefined
      /** the setting `deputyPorts` */
      ports: string
      maxDeputies: number
      memoryMib: number
      quotaBytes: number
      deputies: Array<{
        /** the peer ID of the user's machine */
        user: string
        /** the friend's or member's name */
        name: string
        /** `running`: it has no work, and stops soon. `idle`: it uses no memory. `stopped`: it cannot run */
        state: 'busy' | 'running' | 'idle' | 'stopped'
        /** why it cannot run, or has no network */
        why?: string | undefined
        /** the port of `deputyPorts` that it has taken */
        port?: number | undefined
        usedBytes: number
        /** the number of results that its user has not downloaded */
        uncollected: number
        /** the number of services that it runs, if any */
        services?: number | undefined
        createdAt: number
        /** when its user's machine last asked for it */
        contactAt: number
        /** when it is deleted, unless it gets work or is contacted before */
        deletesAt?: number | undefined
      }>
    }
  }
  /** Cancel the work of a person's deputies, and delete them */
  'DELETE /v1/provider/deputies/:who': {
    answer: {
      removed: Array<{
        /** the peer ID of the user's machine */
        user: string
        /** the friend's or member's name */
        name: string
        /** `running`: it has no work, and stops soon. `idle`: it uses no memory. `stopped`: it cannot run */
        state: 'busy' | 'running' | 'idle' | 'stopped'
        /** why it cannot run, or has no network */
        why?: string | undefined
        /** the port of `deputyPorts` that it has taken */
        port?: number | undefined
        usedBytes: number
        /** the number of results that its user has not downloaded */
        uncollected: number
        /** the number of services that it runs, if any */
        services?: number | undefined
        createdAt: number
        /** when its user's machine last asked for it */
        contactAt: number
        /** when it is deleted, unless it gets work or is contacted before */
        deletesAt?: number | undefined
      }>
    }
  }
  /** Accept jobs again after a pause or a drain */
  'POST /v1/provider/resume': { answer: ProviderState }
  /** Search for providers by querying the nodes that store their advertisements */
  'POST /v1/providers/search': {
    body: {
      needs: JobNeeds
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
          /** how the price is paid; absent if it is in credits */
          payment?:
            | {
                /** such as `USD`; `TEST` for test tokens */
                currency: string
                /** the chain of the payment channel; absent if a statement bills it */
                chain?: string | undefined
              }
            | undefined
          name: string
          region: string
          units: Array<Unit>
          versions: Versions
          addrs: Array<string>
          notes: Record<string, string>
        }
        issuedAt: number
        self: boolean
        /** this node's experience with it, if any and if requested */
        known?:
          | {
              /** this node's jobs that ran there */
              jobs: number
              /** how many of them ended because of the provider */
              lost: number
              /** the unit time that they used */
              unitMs: number
              /** throughput relative to other providers with the same GPUs, if known */
              speed?: number | undefined
            }
          | undefined
        /** this node's benchmark of its units */
        measured?:
          | {
              at: number
              verdict: 'fits' | 'slow' | 'busy' | 'unknown' | 'wrong'
              teraflops: number
            }
          | undefined
        /** it leased a unit twice at once; `proof` is base64, for the network maintainers */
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
        /** the friend who owns this machine */
        friend?: string | undefined
        /** what this node can use there with priority over strangers, in time of the reference GPU */
        roomMs?: number | undefined
        /** set for a pool, whose advert describes one provider; `freeUnits` includes those it could start */
        pool?:
          | {
              max: number
              running: number
              freeUnits: number
              pending?: string | undefined
              problem?: string | undefined
            }
          | undefined
        /** the pool in this result that started this provider and counts it */
        poolOf?: string | undefined
      }>
      seen: number
      matched: number
      /** if no provider matches: the reasons, and how many providers each excluded */
      unfit: Array<{
        code: string
        count: number
        example: string
        /** the fields of `example` */
        mismatch?:
          | {
              field: string
              asked: string
              have: string
            }
          | undefined
      }>
      /** a sentence for each node that stores adverts and could not be queried */
      failed: Array<string>
    }
  }
  /** Ask providers what a job with these flags would cost this node */
  'GET /v1/providers/quote': {
    query?: {
      gpus?: string | undefined
      acceptClaimed?: 'true' | undefined
      nodes?: string | undefined
      maxTime?: string | undefined
      only?: string | undefined
    }
    answer: {
      /** what the providers that fit ask per unit and hour; empty if none answered */
      prices: Array<{
        currency?: string | undefined
        lowestMicro: number
        highestMicro: number
      }>
      unitsPerJob?: number | undefined
      isPriceCeiling?: boolean | undefined
      maxCostMicro?: number | undefined
      /** the time limit; absent for a service */
      maxTimeMs?: number | undefined
      /** whose limit shortens the default `maxTimeMs` */
      maxTimeBy?: 'network' | 'provider' | undefined
    }
  }
  /** Get this node's offered resources and leases */
  'GET /v1/provider': { answer: ProviderState }
  /** Change what this node offers. `save` persists the change across restarts */
  'PATCH /v1/provider': {
    body: {
      offering?: boolean | undefined
      attach?: boolean | undefined
      chargeFriends?: boolean | undefined
      save?: boolean | undefined
      region?: string | undefined
      name?: string | undefined
      priceMicroPerGpuHour?: number | undefined
      /** of the price in the same request; a price without it is in credits */
      currency?: string | undefined
      allow?: Array<string> | undefined
      maxTermMs?: number | undefined
      /** end jobs whose GPUs are idle this long while others wait; 0 turns it off */
      endIdleMs?: number | undefined
      maxArchiveBytes?: number | undefined
      powerLimit?: string | undefined
      images?: Array<string> | undefined
      dataHosts?: Array<string> | undefined
      /** whose deputies this machine runs */
      deputies?: 'off' | 'friends' | 'members' | undefined
      /** the ports on which deputies' services may accept API keys, or `none` */
      deputyPorts?: string | undefined
      hours?: string | undefined
    }
    answer: ProviderState
  }
  /** Get this machine's total utilization, now and over the last day */
  'GET /v1/provider/usage': {
    answer: {
      meters: Array<UsageMeter>
    }
  }
  /** Get this node's copy of the network file: the bootstrap nodes and rules that the maintainers signed */
  'GET /v1/network-file': {
    answer: {
      file: string
    }
  }
  /** Submit a newer network file, which the node passes to its peers */
  'POST /v1/network-file': {
    body: {
      file: string
    }
    answer: NetworkFile
  }
  /** List friends (who can run jobs here), bans and unused invitations */
  'GET /v1/people': {
    answer: {
      friends: Array<Friend>
      bans: Array<{
        /** a friend's name, member:NAME, or else a peer ID */
        name: string
        /** all machines of that person, including those added later */
        peers: Array<string>
        sinceAt: number
      }>
      invitations: Array<{
        name: string
        createdAt: number
        expiresAt: number
      }>
      /** the machines and pools of friends' join tokens: the friend's name for each peer ID */
      friendsProviders?: Record<string, string> | undefined
      /** your other machines, deputies and CI runners */
      yourMachines?: Array<string> | undefined
    }
  }
  /** Get the machines of a friend or member */
  'GET /v1/people/names/:who': {
    params: { who: string }
    answer: {
      /** member:NAME, a friend's name, or else a peer ID */
      name: string
      peers: Array<string>
      /** the entries that stand for this person in the setting `allow` */
      allow: Array<string>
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
  /** Withdraw a person's unused invitations, and keep the machines that have joined */
  'DELETE /v1/people/invitations/:who': {
    params: { who: string }
    answer: {
      invitations: Array<{
        name: string
        createdAt: number
        expiresAt: number
      }>
    }
  }
  /** Accept a friend's invitation, so that each of you can run jobs on the other's machine */
  'POST /v1/people/friends': {
    body: {
      invitation: string
      name?: string | undefined
    }
    answer: Friend
  }
  /** Remove a friend and stop accepting their jobs */
  'DELETE /v1/people/friends/:who': { params: { who: string }; answer: Friend }
  /** Ban a person or a peer ID, overriding all other permissions. `endJobs` also stops their running jobs */
  'POST /v1/people/bans': {
    body: {
      who: string
      endJobs?: boolean | undefined
      /** `who` is a peer ID; ban the person whose machine or CI runner it is */
      wholePerson?: boolean | undefined
    }
    answer: {
      ban: {
        /** a friend's name, member:NAME, or else a peer ID */
        name: string
        /** all machines of that person, including those added later */
        peers: Array<string>
        sinceAt: number
      }
      /** their jobs that run here */
      running: Array<string>
      /** their revoked API keys and invitations to services */
      withdrawn: Array<string>
    }
  }
  /** Lift a ban */
  'DELETE /v1/people/bans/:who': {
    params: { who: string }
    answer: {
      /** a friend's name, member:NAME, or else a peer ID */
      name: string
      /** all machines of that person, including those added later */
      peers: Array<string>
      sinceAt: number
    }
  }
  /** List the other machines that you have marked as your own */
  'GET /v1/people/own': {
    answer: {
      machines: Array<{
        peer: string
        friend?: string | undefined
      }>
    }
  }
  /** Mark a peer ID or a person's current machines as your own */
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
  /** Get the setting `only`: the providers that may see your jobs. It is empty until you choose, and the default applies */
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
  /** Remember the user's yes to uploading known secrets */
  'POST /v1/privacy/secrets': {
    body: {
      /** the `id` of each entry of `secrets` in an `ERR_SECRET` */
      allow: Array<string>
    }
    answer: {
      allowed: Array<string>
    }
  }
  /** Find out what strangers in the open network may receive of jobs without `only`. It sends nothing */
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
  /** List join tokens and their machines */
  'GET /v1/people/tokens': {
    answer: {
      tokens: Array<JoinToken>
    }
  }
  /** Create a reusable token with which machines join as your providers */
  'POST /v1/people/tokens': {
    body: {
      expiresAt: number
      mine?: boolean | undefined
      attested?: boolean | undefined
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
      token: JoinToken
      /** machines that were unreachable */
      untold: Array<string>
    }
  }
  /** List the images and machines that `--only attested` accepts, with verdicts and refusals */
  'GET /v1/attestation': {
    answer: {
      images: Array<{
        /** with and without the kernel's own digest, which depends on the stub */
        pcr4: Array<string>
        /** the same for firmware that omits the optional event "Calling EFI Application from Boot Option" */
        pcr4WithoutAction?: Array<string> | undefined
        /** SHA-256, in hex */
        pcr11: string
        name: string
      }>
      machines: Array<{
        /** the TPM's attestation key: RSA, as SPKI in DER */
        key: string
        pcrs: {
          /** SHA-256, in hex */
          '0': string
          /** SHA-256, in hex */
          '1': string
          /** SHA-256, in hex */
          '2': string
          /** SHA-256, in hex */
          '3': string
        }
        name: string
        /** SHA-256 of the key */
        fingerprint: string
        /** whether an AMD SEV-SNP report was verified at its enrolment */
        hasSnpReport: boolean
      }>
      /** the nodes that `--only attested` allows now */
      attested: Array<{
        peer: string
        machine: string
        image: string
        /** when its last quote was verified */
        at: number
      }>
      /** the latest refusals since this node started */
      refused: Array<{
        peer: string
        reason: string
        at: number
      }>
    }
  }
  /** Accept an image by its measurements */
  'PUT /v1/attestation/images/:name': {
    params: { name: string }
    body: {
      /** with and without the kernel's own digest, which depends on the stub */
      pcr4: Array<string>
      /** the same for firmware that omits the optional event "Calling EFI Application from Boot Option" */
      pcr4WithoutAction?: Array<string> | undefined
      /** SHA-256, in hex */
      pcr11: string
    }
    answer: {
      images: Array<{
        /** with and without the kernel's own digest, which depends on the stub */
        pcr4: Array<string>
        /** the same for firmware that omits the optional event "Calling EFI Application from Boot Option" */
        pcr4WithoutAction?: Array<string> | undefined
        /** SHA-256, in hex */
        pcr11: string
        name: string
      }>
      machines: Array<{
        /** the TPM's attestation key: RSA, as SPKI in DER */
        key: string
        pcrs: {
          /** SHA-256, in hex */
          '0': string
          /** SHA-256, in hex */
          '1': string
          /** SHA-256, in hex */
          '2': string
          /** SHA-256, in hex */
          '3': string
        }
        name: string
        /** SHA-256 of the key */
        fingerprint: string
        /** whether an AMD SEV-SNP report was verified at its enrolment */
        hasSnpReport: boolean
      }>
      /** the nodes that `--only attested` allows now */
      attested: Array<{
        peer: string
        machine: string
        image: string
        /** when its last quote was verified */
        at: number
      }>
      /** the latest refusals since this node started */
      refused: Array<{
        peer: string
        reason: string
        at: number
      }>
    }
  }
  /** Enrol a machine by its TPM key and firmware measurements */
  'PUT /v1/attestation/machines/:name': {
    params: { name: string }
    body: {
      identity: {
        /** the TPM's attestation key: RSA, as SPKI in DER */
        key: string
        pcrs: {
          /** SHA-256, in hex */
          '0': string
          /** SHA-256, in hex */
          '1': string
          /** SHA-256, in hex */
          '2': string
          /** SHA-256, in hex */
          '3': string
        }
        /** an AMD SEV-SNP report that binds the key, as on Azure */
        hardwareReport?: string | undefined
      }
      /** the chip's VCEK certificate, then AMD's ASK and ARK, as PEM */
      amdChain?: string | undefined
    }
    answer: {
      images: Array<{
        /** with and without the kernel's own digest, which depends on the stub */
        pcr4: Array<string>
        /** the same for firmware that omits the optional event "Calling EFI Application from Boot Option" */
        pcr4WithoutAction?: Array<string> | undefined
        /** SHA-256, in hex */
        pcr11: string
        name: string
      }>
      machines: Array<{
        /** the TPM's attestation key: RSA, as SPKI in DER */
        key: string
        pcrs: {
          /** SHA-256, in hex */
          '0': string
          /** SHA-256, in hex */
          '1': string
          /** SHA-256, in hex */
          '2': string
          /** SHA-256, in hex */
          '3': string
        }
        name: string
        /** SHA-256 of the key */
        fingerprint: string
        /** whether an AMD SEV-SNP report was verified at its enrolment */
        hasSnpReport: boolean
      }>
      /** the nodes that `--only attested` allows now */
      attested: Array<{
        peer: string
        machine: string
        image: string
        /** when its last quote was verified */
        at: number
      }>
      /** the latest refusals since this node started */
      refused: Array<{
        peer: string
        reason: string
        at: number
      }>
    }
  }
  /** Stop accepting an image or a machine */
  'DELETE /v1/attestation/:name': {
    params: { name: string }
    answer: {
      images: Array<{
        /** with and without the kernel's own digest, which depends on the stub */
        pcr4: Array<string>
        /** the same for firmware that omits the optional event "Calling EFI Application from Boot Option" */
        pcr4WithoutAction?: Array<string> | undefined
        /** SHA-256, in hex */
        pcr11: string
        name: string
      }>
      machines: Array<{
        /** the TPM's attestation key: RSA, as SPKI in DER */
        key: string
        pcrs: {
          /** SHA-256, in hex */
          '0': string
          /** SHA-256, in hex */
          '1': string
          /** SHA-256, in hex */
          '2': string
          /** SHA-256, in hex */
          '3': string
        }
        name: string
        /** SHA-256 of the key */
        fingerprint: string
        /** whether an AMD SEV-SNP report was verified at its enrolment */
        hasSnpReport: boolean
      }>
      /** the nodes that `--only attested` allows now */
      attested: Array<{
        peer: string
        machine: string
        image: string
        /** when its last quote was verified */
        at: number
      }>
      /** the latest refusals since this node started */
      refused: Array<{
        peer: string
        reason: string
        at: number
      }>
    }
  }
  /** List the project keys that let CI use your friends' machines */
  'GET /v1/people/projects': {
    answer: {
      projects: Array<ProjectKey>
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
      project: ProjectKey
      /** machines that have not been notified yet */
      untold: Array<string>
    }
  }
  /** Run a program. `job` has the fields of a job file, with paths relative to `folder` */
  'POST /v1/run/job': {
    body: {
      folder: string
      job: JobFields
      alsoFrom?: Array<string> | undefined
      imports?: Array<string> | undefined
      callerPython?: string | undefined
    }
    answer: SubmittedJob & {
      output: string
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
    }
  }
  /** Run a map from the fields of a job file, over `inputs` written as you would type them in `folder` */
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
      check?:
        | {
            share: number
            tolerance?: number | undefined
            program?: Array<string> | undefined
          }
        | undefined
      /** maximum total cost, in credits or like `5USD` */
      maxCost?: string | number | undefined
      maxCostMicro?: number | undefined
    }
    answer: MapState
  }
  /** Start a study from the fields of a study file */
  'POST /v1/run/study': {
    body: {
      /** The name of the study. Running a file with the same name resumes it. */
      name: string
      /** The program and resources of a trial, as in a job file. Each trial is a job on one provider. */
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
    answer: WorkloadState & {
      /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
      prices?:
        | Array<{
            /** absent for credits */
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
      unitsPerJob?: number | undefined
      /** whether no higher price is accepted; false if a limit of the user applies instead */
      isPriceCeiling?: boolean | undefined
      /** its own cost limit, in millionths of `limitUnit` */
      maxCostMicro?: number | undefined
      /** `credits` or the currency of its own limits; it spends nothing else */
      limitUnit?: string | undefined
      /** the command that it runs */
      command?: Array<string> | undefined
      /** what is or may be wrong with the result; a job's missing files are listed only in its result */
      hazards?:
        | Array<{
            /** such as `missing-files`, `repeated-rows` or `unshared`; more codes may be added */
            code: string
            /** `acceptLoss` accepts what is missing, and `strict: false` what is wrong */
            kind?: 'missing' | 'wrong' | undefined
            path?: string | undefined
            warning: string
            /** whether a run that succeeded exits with 125 for it */
            fails?: boolean | undefined
          }>
        | undefined
      state: 'running' | 'interrupted' | 'completed' | 'stopped' | 'failed'
      /** why it was stopped or failed, or empty */
      reason: string
      /** what it waits for, or else why it started anew, or empty */
      note: string
      /** from which trials on its code, data or variables were other ones */
      changes?: Array<string> | undefined
      metric: string
      searcher: string
      output: string
      mode: 'min' | 'max'
      seed: number
      /** total number of trials */
      wanted: number
      /** how many trials can run at once, as of the last search for providers */
      slots: number
      /** reported steps, including those repeated after a provider was lost */
      steps: number
      asha?:
        | {
            grace: number
            max: number
            eta: number
          }
        | undefined
      endedAt?: number | undefined
      trials: Array<{
        number: number
        losses: number
        redone: number
        params: Record<string, number | string | boolean>
        phase: 'asked' | 'running' | 'stopping' | 'stopped' | 'completed' | 'failed'
        /** set while its phase is `running` but its job waits for a provider: why */
        waits?: string | undefined
        /** absent until the job is submitted */
        job?: string | undefined
        /** names of the providers that ran the trial, in order */
        providers: Array<string>
        /** of the last report */
        step: number
        /** of the last report; absent if it was not finite */
        value?: number | undefined
        /** set if the last report was NaN or infinity */
        isNotFinite?: true | undefined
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
        /** when it first ran on a provider; `startedAt` includes its time in the queue */
        placedAt?: number | undefined
        endedAt?: number | undefined
        reason: string
      }>
      /** number of the best trial; absent until a trial has a value */
      best?: number | undefined
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
    }
  }
  /** Serve a `model` by name, or a program, from the fields of a service file */
  'POST /v1/run/service': {
    body: {
      folder: string
      /** name of the service (default: the model's or the program's) */
      name?: string | undefined
      /** a Hugging Face model name, such as hf:Qwen/Qwen3-0.6B */
      model?: string | undefined
      /** the program and requirements of a replica, as in a job file */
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
      /** with --replicas 0..N: keep a replica ready in these hours, like 'mon-fri 8-24'; auto uses the hours that had requests in the last week (default: no warm hours) */
      warm?: string | undefined
      /** maximum hourly cost of all replicas, in credits or like 2USD (default: no limit) */
      budget?: string | number | undefined
      /** scale the service to zero at this time, like 18:00 or 3h; `swarm serve scale` resumes it (default: never) */
      until?: string | undefined
      /** maximum concurrent requests per replica; further requests get HTTP 429 (default: 100; providers allow about 120) */
      maxRequests?: number | undefined
      /** how many of those requests a replica processes in parallel; the rest are queued, and API keys take turns (default: all) */
      parallelRequests?: number | undefined
      /** startup timeout: how long the program may take to become ready (default: 30m, plus 7m per GB of a model that may be split) */
      loadTime?: string | undefined
    }
    answer: WorkloadState & {
      /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
      prices?:
        | Array<{
            /** absent for credits */
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
      unitsPerJob?: number | undefined
      /** whether no higher price is accepted; false if a limit of the user applies instead */
      isPriceCeiling?: boolean | undefined
      /** its own cost limit, in millionths of `limitUnit` */
      maxCostMicro?: number | undefined
      /** `credits` or the currency of its own limits; it spends nothing else */
      limitUnit?: string | undefined
      /** the command that it runs */
      command?: Array<string> | undefined
      /** the prices of its fine-tuning jobs, if it can be fine-tuned */
      fineTuning?:
        | {
            /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
            prices?:
              | Array<{
                  /** absent for credits */
                  currency?: string | undefined
                  lowestMicro: number
                  highestMicro: number
                }>
              | undefined
            /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
            unitsPerJob?: number | undefined
            /** whether no higher price is accepted; false if a limit of the user applies instead */
            isPriceCeiling?: boolean | undefined
            /** its own cost limit, in millionths of `limitUnit` */
            maxCostMicro?: number | undefined
            /** `credits` or the currency of its own limits; it spends nothing else */
            limitUnit?: string | undefined
          }
        | undefined
      /** `idle`: scaled to zero until the next request; `resting`: scaled to zero by its user */
      state: 'starting' | 'ready' | 'idle' | 'resting' | 'failed'
      /** what is wrong or why it is not ready, or empty */
      note: string
      /** base URL for all paths of the program */
      url: string
      /** the models that it serves through the OpenAI API */
      models: Array<string>
      wanted: number
      /** how many more replicas its user asked for than its budget pays for */
      overBudget?: number | undefined
      generation: number
      /** set with autoscaling */
      range?:
        | {
            min: number
            max: number
          }
        | undefined
      /** with autoscaling: why this many replicas are wanted */
      reason?: string | undefined
      warm?:
        | {
            /** the hours of `--warm`, in the time zone of the machine that submitted it */
            hours: string
            /** how long that keeps a replica; with `auto`, as learned so far */
            hoursPerWeek: number
            /** whether this is a warm hour */
            isOpen: boolean
            /** when that changes */
            untilAt?: number | undefined
          }
        | undefined
      /** while it is idle: the service that got its GPUs */
      yieldedTo?: string | undefined
      /** why the last update was rolled back */
      takenBack?: string | undefined
      /** datasets that changed after the submission, so that no new replica starts */
      changedData?: Array<string> | undefined
      /** the job that failed last, if the service failed or was rolled back */
      failedJob?: string | undefined
      /** with a budget: the current and the maximum cost, in millionths of `currency`, or else of a credit */
      budget?:
        | {
            spentMicroPerHour: number
            mostMicroPerHour: number
            currency?: string | undefined
          }
        | undefined
      /** when it stops by itself */
      endsAt?: number | undefined
      /** an update waits for capacity for an extra replica; `mayPause` lets it start */
      lacksRoom?: true | undefined
      replicas: Array<{
        job: string
        state: 'placing' | 'waiting' | 'loading' | 'ready' | 'silent' | 'leaving'
        generation: number
        /** requests in flight */
        outstanding: number
        /** completed requests */
        answered: number
        /** names of its providers; empty until it is placed */
        providers: Array<string>
        /** the layers of each provider, if its model is split by memory */
        layers?: Array<number> | undefined
        tokenRate?:
          | {
              /** the expected speed of one request to a split model */
              tokensPerSecond: number
              /** round trips between rank 0 and each other member */
              rttMs: Array<number>
              /** false if a round trip is assumed */
              isMeasured: boolean
            }
          | undefined
        /** strangers among providers that must trust each other */
        strangers?: Array<string> | undefined
        /** its activity while it takes no requests, such as `fetching model: 26 % of 8.0 GB` */
        doing?: string | undefined
        /** how many jobs of other users wait for its GPUs */
        othersWaiting?: number | undefined
        /** when `doing` started */
        sinceAt?: number | undefined
        /** time to first byte; absent before the first request */
        firstByteMs?: number | undefined
      }>
      /** batches in progress */
      batches?:
        | Array<{
            batch: string
            /** name of its API key; absent for local clients */
            key?: string | undefined
            /** number of requests */
            total: number
            /** how many of them have a result */
            done: number
            /** the limit of its key that pauses it; it needs no replica meanwhile */
            waits?: string | undefined
          }>
        | undefined
      /** request metrics since this node started, by model, key and replica; absent in lists and waits */
      figures?:
        | Array<{
            model: string
            /** name of the API key; absent for local clients */
            key?: string | undefined
            /** its job; absent while requests wait for a replica */
            replica?: string | undefined
            requests: number
            running: number
            waiting: number
            promptTokens: number
            completionTokens: number
            /** mean time to the first token of a stream */
            firstTokenMs?: number | undefined
            /** mean rate of one response after its first token */
            tokensPerSecond?: number | undefined
            /** mean time to the end of a response */
            durationMs?: number | undefined
          }>
        | undefined
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
    }
  }
  /** Start a new service for a `model`, with a few flags of `swarm serve`. It needs no directory */
  'POST /v1/run/model': {
    body: {
      model: string
      name?: string | undefined
      gpus?: string | undefined
      acceptClaimed?: true | undefined
      only?: string | undefined
      forget?: true | undefined
      /** those of an earlier quote or search, which then are the price ceiling */
      prices?:
        | Array<{
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      replicas?: string | undefined
      budget?: string | undefined
    }
    answer: WorkloadState & {
      /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
      prices?:
        | Array<{
            /** absent for credits */
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
      unitsPerJob?: number | undefined
      /** whether no higher price is accepted; false if a limit of the user applies instead */
      isPriceCeiling?: boolean | undefined
      /** its own cost limit, in millionths of `limitUnit` */
      maxCostMicro?: number | undefined
      /** `credits` or the currency of its own limits; it spends nothing else */
      limitUnit?: string | undefined
      /** the command that it runs */
      command?: Array<string> | undefined
      /** the prices of its fine-tuning jobs, if it can be fine-tuned */
      fineTuning?:
        | {
            /** what the providers that fit asked per GPU hour at the submission, in millionths; absent if none answered */
            prices?:
              | Array<{
                  /** absent for credits */
                  currency?: string | undefined
                  lowestMicro: number
                  highestMicro: number
                }>
              | undefined
            /** how many GPUs or CPU machines one job, replica, worker or trial pays that price for; absent for one */
            unitsPerJob?: number | undefined
            /** whether no higher price is accepted; false if a limit of the user applies instead */
            isPriceCeiling?: boolean | undefined
            /** its own cost limit, in millionths of `limitUnit` */
            maxCostMicro?: number | undefined
            /** `credits` or the currency of its own limits; it spends nothing else */
            limitUnit?: string | undefined
          }
        | undefined
      /** `idle`: scaled to zero until the next request; `resting`: scaled to zero by its user */
      state: 'starting' | 'ready' | 'idle' | 'resting' | 'failed'
      /** what is wrong or why it is not ready, or empty */
      note: string
      /** base URL for all paths of the program */
      url: string
      /** the models that it serves through the OpenAI API */
      models: Array<string>
      wanted: number
      /** how many more replicas its user asked for than its budget pays for */
      overBudget?: number | undefined
      generation: number
      /** set with autoscaling */
      range?:
        | {
            min: number
            max: number
          }
        | undefined
      /** with autoscaling: why this many replicas are wanted */
      reason?: string | undefined
      warm?:
        | {
            /** the hours of `--warm`, in the time zone of the machine that submitted it */
            hours: string
            /** how long that keeps a replica; with `auto`, as learned so far */
            hoursPerWeek: number
            /** whether this is a warm hour */
            isOpen: boolean
            /** when that changes */
            untilAt?: number | undefined
          }
        | undefined
      /** while it is idle: the service that got its GPUs */
      yieldedTo?: string | undefined
      /** why the last update was rolled back */
      takenBack?: string | undefined
      /** datasets that changed after the submission, so that no new replica starts */
      changedData?: Array<string> | undefined
      /** the job that failed last, if the service failed or was rolled back */
      failedJob?: string | undefined
      /** with a budget: the current and the maximum cost, in millionths of `currency`, or else of a credit */
      budget?:
        | {
            spentMicroPerHour: number
            mostMicroPerHour: number
            currency?: string | undefined
          }
        | undefined
      /** when it stops by itself */
      endsAt?: number | undefined
      /** an update waits for capacity for an extra replica; `mayPause` lets it start */
      lacksRoom?: true | undefined
      replicas: Array<{
        job: string
        state: 'placing' | 'waiting' | 'loading' | 'ready' | 'silent' | 'leaving'
        generation: number
        /** requests in flight */
        outstanding: number
        /** completed requests */
        answered: number
        /** names of its providers; empty until it is placed */
        providers: Array<string>
        /** the layers of each provider, if its model is split by memory */
        layers?: Array<number> | undefined
        tokenRate?:
          | {
              /** the expected speed of one request to a split model */
              tokensPerSecond: number
              /** round trips between rank 0 and each other member */
              rttMs: Array<number>
              /** false if a round trip is assumed */
              isMeasured: boolean
            }
          | undefined
        /** strangers among providers that must trust each other */
        strangers?: Array<string> | undefined
        /** its activity while it takes no requests, such as `fetching model: 26 % of 8.0 GB` */
        doing?: string | undefined
        /** how many jobs of other users wait for its GPUs */
        othersWaiting?: number | undefined
        /** when `doing` started */
        sinceAt?: number | undefined
        /** time to first byte; absent before the first request */
        firstByteMs?: number | undefined
      }>
      /** batches in progress */
      batches?:
        | Array<{
            batch: string
            /** name of its API key; absent for local clients */
            key?: string | undefined
            /** number of requests */
            total: number
            /** how many of them have a result */
            done: number
            /** the limit of its key that pauses it; it needs no replica meanwhile */
            waits?: string | undefined
          }>
        | undefined
      /** request metrics since this node started, by model, key and replica; absent in lists and waits */
      figures?:
        | Array<{
            model: string
            /** name of the API key; absent for local clients */
            key?: string | undefined
            /** its job; absent while requests wait for a replica */
            replica?: string | undefined
            requests: number
            running: number
            waiting: number
            promptTokens: number
            completionTokens: number
            /** mean time to the first token of a stream */
            firstTokenMs?: number | undefined
            /** mean rate of one response after its first token */
            tokensPerSecond?: number | undefined
            /** mean time to the end of a response */
            durationMs?: number | undefined
          }>
        | undefined
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
    }
  }
  /** Check such a request and get its price, without starting it */
  'POST /v1/run/model/quote': {
    body: {
      model: string
      name?: string | undefined
      gpus?: string | undefined
      acceptClaimed?: true | undefined
      only?: string | undefined
      forget?: true | undefined
      /** those of an earlier quote or search, which then are the price ceiling */
      prices?:
        | Array<{
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      replicas?: string | undefined
      budget?: string | undefined
    }
    answer: {
      /** what the providers that fit ask per unit and hour; empty if none answered */
      prices: Array<{
        currency?: string | undefined
        lowestMicro: number
        highestMicro: number
      }>
      unitsPerJob?: number | undefined
      isPriceCeiling?: boolean | undefined
      maxCostMicro?: number | undefined
      /** the time limit; absent for a service */
      maxTimeMs?: number | undefined
      /** whose limit shortens the default `maxTimeMs` */
      maxTimeBy?: 'network' | 'provider' | undefined
      /** what would be started */
      summary: string
      warnings: Array<string>
    }
  }
  /** List this requester's jobs, newest first: by default the last 1,000. Filter with `limit`, `state`, `sinceAt`, `name`, `text` (matches the name or command) and `id` (a prefix). For the next page, pass the response's `next` as `?before=`. `group=true` lists each workload once instead of its jobs, and `parent` lists the jobs of one */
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
      parent?: string | undefined
      group?: 'true' | 'false' | undefined
    }
    answer: {
      jobs: Array<
        JobState & {
          /** the workload that started it */
          parent?:
            | {
                kind: 'service' | 'map' | 'study' | 'pipeline'
                name: string
              }
            | undefined
        }
      >
      /** with `group`: the workloads of this page, or the one that `parent` names */
      workloads?:
        | Array<{
            kind: 'service' | 'map' | 'study' | 'pipeline'
            name: string
            /** its own state, as its own route reports it, `damaged`, or `removed` if only its jobs are left */
            state: string
            /** what it waits for or why it ended, or empty */
            note: string
            /** its ready replicas, or its finished pieces, trials or steps; absent once it is removed */
            progress?:
              | {
                  done: number
                  failed: number
                  total: number
                }
              | undefined
            /** empty for a pipeline and for a removed map */
            command: Array<string>
            /** the names of the steps of a pipeline */
            steps?: Array<string> | undefined
            /** names of the providers that run its jobs now */
            providers: Array<string>
            /** once it is removed: when its last job was submitted */
            submittedAt: number
            /** when its last job was submitted, which gives its place in the list */
            lastJobAt?: number | undefined
            endedAt?: number | undefined
            /** its cost over all leases, with one entry for credits and for each currency; absent if it was free so far */
            cost?:
              | Array<{
                  /** absent for credits */
                  currency?: string | undefined
                  /** the cost so far, in millionths */
                  spentMicro: number
                  /** the hourly cost of the leases that run now */
                  microPerHour: number
                  /** set until every lease has its receipt */
                  isEstimate?: true | undefined
                  /** for a running workload: the time that the rest of the monthly limit pays for, at the rate of all jobs */
                  limitLastsMs?: number | undefined
                }>
              | undefined
          }>
        | undefined
      /** set if older jobs match too: pass it as `before` for the next page */
      next?: string | undefined
    }
  }
  /** Submit a job: pack it, record it in the journal and offer it to providers */
  'POST /v1/jobs': {
    body: ProgramJob & {
      maxCostMicro?: number | undefined
      waitMs: number
      replaceSlow?: boolean | undefined
      result?: 'here' | 'provider' | 'both' | undefined
      name: string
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
      after?: Array<string> | undefined
      recipe?:
        | {
            flags: Record<string, string | boolean | Array<string>>
            jobFile?: string | undefined
            command?: Array<string> | undefined
            typedCommand?: Array<string> | undefined
            without?: Array<string> | undefined
            /** whether standard input was a file or a pipe */
            hadInput?: boolean | undefined
          }
        | undefined
      notify?: Array<string> | undefined
      marksStderr?: boolean | undefined
      stdin?: 'file' | 'stream' | 'terminal' | 'unread' | undefined
      /** the project's jobs whose results it lacks, the oldest first; this job gets the files of those in `after` */
      unapplied?:
        | {
            /** the uploaded directory, on the user's machine */
            root: string
            jobs: Array<{
              job: string
              project: string
              workingDir: string
              isInPlace: boolean
              /** why this job must not get its files */
              refusal?: string | undefined
            }>
          }
        | undefined
      /** if `output` exists, use `output-2` and so on */
      reserveOutput?: boolean | undefined
    }
    answer: SubmittedJob & {
      output: string
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
    }
  }
  /** Estimate the run time and start delay of `command` on `nodes` machines with `gpus` GPUs of model `gpu`. Uses earlier runs and contacts no other node */
  'POST /v1/jobs/forecast': {
    body: {
      command: Array<string>
      gpu?: string | undefined
      gpus?: number | undefined
      nodes?: number | undefined
      bytes?: number | undefined
    }
    answer: {
      /** the run time; absent if no earlier run of the program succeeded */
      run?:
        | {
            ms: number
            leastMs: number
            mostMs: number
            spread?: number | undefined
          }
        | undefined
      /** time from submission to the program's start; absent until this node has started a job */
      startMs?: number | undefined
    }
  }
  /** Get a job's status */
  'GET /v1/jobs/:job': { params: { job: string }; answer: JobState }
  /** Explain why a job has not succeeded and how to fix it. `lines` has the text that `swarm run` prints */
  'GET /v1/jobs/:job/advice': {
    params: { job: string }
    answer: {
      lines: Array<string>
    }
  }
  /** Get the options that a job was submitted with, without the values of environment variables */
  'GET /v1/jobs/:job/submission': {
    params: { job: string }
    answer: {
      flags: Record<string, string | boolean | Array<string>>
      jobFile?: string | undefined
      command: Array<string>
      typedCommand?: Array<string> | undefined
      without?: Array<string> | undefined
      /** whether standard input was a file or a pipe */
      hadInput?: boolean | undefined
      job: string
      variables: Array<string>
      archive: string
      data?:
        | Array<{
            name: string
            sha256: string
          }>
        | undefined
      /** its container image, or else its Debian packages */
      image?:
        | {
            name: string
            sha256: string
          }
        | undefined
      /** absent if the job has not recorded them */
      inputs?:
        | {
            /** a digest of the requested packages */
            packages: string
            after: Array<string>
            /** the datasets that are results of jobs */
            results: Array<{
              name: string
              job: string
            }>
          }
        | undefined
    }
  }
  /** Get a job's full event history: events, spans and receipts */
  'GET /v1/jobs/:job/story': {
    params: { job: string }
    answer: JobTimeline & {
      receipts: Array<Receipt>
    }
  }
  /** Get a job's timeline: its event history without messages, reports and receipts. For a long job, this is much smaller */
  'GET /v1/jobs/:job/road': { params: { job: string }; answer: JobTimeline }
  /** Read the log, or its `tail` lines */
  'GET /v1/jobs/:job/logs': {
    params: { job: string }
    query?: {
      offset?: string | undefined
      tail?: string | undefined
      follow?: 'true' | 'false' | undefined
      marks?: 'true' | 'false' | undefined
      keepWaiting?: 'true' | 'false' | undefined
    }
    answer: AsyncIterable<Uint8Array>
  }
  /** Get the metrics that the program reported over time, in at most 1,000 points */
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
  /** List the downloaded result files, by provider */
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
  /** Read the result file `path` from provider `peer`, or its first `limit` bytes */
  'GET /v1/jobs/:job/file': {
    params: { job: string }
    query: { peer: string; path: string; limit?: string | undefined }
    answer: AsyncIterable<Uint8Array>
  }
  /** Resubmit a `swarm run` job with different `flags` */
  'POST /v1/jobs/:job/again': {
    params: { job: string }
    body: {
      flags?:
        | Partial<
            Record<
              | 'nodes'
              | 'maxNodes'
              | 'minNodes'
              | 'gpus'
              | 'cpus'
              | 'memory'
              | 'region'
              | 'maxPrice'
              | 'acceptClaimed'
              | 'maxTime'
              | 'maxCost'
              | 'duration'
              | 'wait'
              | 'prefer'
              | 'name'
              | 'note'
              | 'totalGpus',
              string | boolean | null
            >
          >
        | undefined
      /** only plan the job, and list its `differences` */
      dryRun?: boolean | undefined
      /** those of an earlier quote or search, which then are the price ceiling */
      prices?:
        | Array<{
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
    }
    answer: SubmittedJob & {
      output: string
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
      /** what differs from the earlier job, or could not be compared */
      differences: Array<string>
    }
  }
  /** Get the price and the differences, without resubmitting */
  'POST /v1/jobs/:job/again/quote': {
    params: { job: string }
    body: {
      flags?:
        | Partial<
            Record<
              | 'nodes'
              | 'maxNodes'
              | 'minNodes'
              | 'gpus'
              | 'cpus'
              | 'memory'
              | 'region'
              | 'maxPrice'
              | 'acceptClaimed'
              | 'maxTime'
              | 'maxCost'
              | 'duration'
              | 'wait'
              | 'prefer'
              | 'name'
              | 'note'
              | 'totalGpus',
              string | boolean | null
            >
          >
        | undefined
    }
    answer: {
      /** what the providers that fit ask per unit and hour; empty if none answered */
      prices: Array<{
        currency?: string | undefined
        lowestMicro: number
        highestMicro: number
      }>
      unitsPerJob?: number | undefined
      isPriceCeiling?: boolean | undefined
      maxCostMicro?: number | undefined
      /** the time limit; absent for a service */
      maxTimeMs?: number | undefined
      /** whose limit shortens the default `maxTimeMs` */
      maxTimeBy?: 'network' | 'provider' | undefined
      /** what differs from the earlier job, or could not be compared */
      differences: Array<string>
    }
  }
  /** Select the `hashes` that stand for values of the job's environment variables */
  'POST /v1/jobs/:job/variables/match': {
    params: { job: string }
    body: {
      /** for each value, the SHA-256 of the compact JSON array `[job, name, value]` */
      hashes: Array<string>
    }
    answer: {
      /** for each value, the SHA-256 of the compact JSON array `[job, name, value]` */
      hashes: Array<string>
    }
  }
  /** Wait until the job reaches the requested state */
  'GET /v1/jobs/:job/wait': {
    params: { job: string }
    query?: { until?: 'planned' | 'running' | 'ended' | undefined; keepWaiting?: 'true' | 'false' | undefined }
    answer: JobState
  }
  /** Stop a job */
  'POST /v1/jobs/:job/stop': { params: { job: string }; answer: JobState }
  /** Accept or decline a plan */
  'POST /v1/jobs/:job/confirm': {
    params: { job: string }
    body: {
      accept: boolean
      /** with `accept`: confirm every plan that the job gets from now on */
      inAdvance?: boolean | undefined
    }
    answer: JobState
  }
  /** Let a queued job wait longer in the same place, or raise the time limit of a running one */
  'POST /v1/jobs/:job/extend': {
    params: { job: string }
    body: {
      /** for a queued job; counted from now */
      waitMs?: number | undefined
      /** for a running job; counted from its start */
      maxTimeMs?: number | undefined
    }
    answer: JobState
  }
  /** Replace `provider` with another provider, either `now` or after the program next writes to the job storage */
  'POST /v1/jobs/:job/replace': {
    params: { job: string }
    body: {
      provider: string
      now?: boolean | undefined
    }
    answer: JobState
  }
  /** Get a job's result */
  'POST /v1/jobs/:job/result': {
    params: { job: string }
    body: {
      output?: string | undefined
      /** the caller's current directory; a new `output` in it, or in the job's working directory, gets a .gitignore */
      folder?: string | undefined
      uploadTo?:
        | {
            url: string
          }
        | undefined
    }
    answer: {
      job: string
      output: string
      /** absolute path of the log */
      log: string
      /** set if the result goes to a bucket */
      upload?:
        | {
            url: string
            endpoint?: string | undefined
            /** why the result is not in the bucket; absent once it is */
            problem?: string | undefined
            files?: number | undefined
            sizeBytes?: number | undefined
            /** symbolic links that point to no file of the result */
            skipped?: Array<string> | undefined
          }
        | undefined
      outcome: Outcome
      /** how the installed packages differ from the project's */
      packageChanges?: Array<string> | undefined
      /** set if providers that could not share a directory used it as if they did */
      unshared?:
        | {
            /** relative to the working directory, which itself is `.` */
            directories: Array<string>
            /** what the program did not find, although another provider wrote it */
            missingFile?: string | undefined
            /** one line with the flag to add */
            warning: string
          }
        | undefined
      /** models that came from a provider's cache, because its hub was unreachable */
      cachedModels?:
        | Array<{
            repository: string
            commit: string
            warning: string
          }>
        | undefined
      /** what is or may be wrong with the result; a job's missing files are listed only in its result */
      hazards?:
        | Array<{
            /** such as `missing-files`, `repeated-rows` or `unshared`; more codes may be added */
            code: string
            /** `acceptLoss` accepts what is missing, and `strict: false` what is wrong */
            kind?: 'missing' | 'wrong' | undefined
            path?: string | undefined
            warning: string
            /** whether a run that succeeded exits with 125 for it */
            fails?: boolean | undefined
          }>
        | undefined
      providers: Array<{
        peer: string
        name: string
        folder: string
        reason: string
        sizeBytes: number
        /** the provider had no result or was unreachable */
        missing: boolean
        /** a provider was lost, and the files are those of a whole backup */
        isBackup?: true | undefined
        /** sockets, links to nothing and deleted files; the result is complete without them */
        leftBehind?: string | undefined
        /** what the program wrote outside of its results, the largest first; `inPlace` returns what is in `~` and `/tmp` */
        writtenOutside?:
          | Array<{
              /** a top-level file or directory, such as `~/logs` or `/tmp/model.pt` */
              path: string
              files: number
              sizeBytes: number
            }>
          | undefined
        /** the uploaded files that the program has only added to */
        appends?:
          | Array<{
              /** in the result */
              name: string
              sentBytes: number
            }>
          | undefined
        /** until when the provider keeps the result for later jobs; `folder` is empty if it was not downloaded */
        keptUntilAt?: number | undefined
        /** with an empty `folder`: where the result was last downloaded; it may have changed since */
        downloadedTo?: string | undefined
      }>
      /** providers that the job continued or restarted without, and what has become of their files */
      dropped?:
        | Array<{
            peer: string
            name: string
            folder: string
            reason: string
            sizeBytes: number
            /** the provider had no result or was unreachable */
            missing: boolean
            /** a provider was lost, and the files are those of a whole backup */
            isBackup?: true | undefined
            /** sockets, links to nothing and deleted files; the result is complete without them */
            leftBehind?: string | undefined
            /** what the program wrote outside of its results, the largest first; `inPlace` returns what is in `~` and `/tmp` */
            writtenOutside?:
              | Array<{
                  /** a top-level file or directory, such as `~/logs` or `/tmp/model.pt` */
                  path: string
                  files: number
                  sizeBytes: number
                }>
              | undefined
            /** the uploaded files that the program has only added to */
            appends?:
              | Array<{
                  /** in the result */
                  name: string
                  sentBytes: number
                }>
              | undefined
            /** until when the provider keeps the result for later jobs; `folder` is empty if it was not downloaded */
            keptUntilAt?: number | undefined
            /** with an empty `folder`: where the result was last downloaded; it may have changed since */
            downloadedTo?: string | undefined
          }>
        | undefined
    }
  }
  /** Serve the job's Ray dashboard on loopback */
  'POST /v1/jobs/:job/dashboard': {
    params: { job: string }
    answer: {
      url: string
      page: string
      address: string
      token: string
    }
  }
  /** Close the job's Ray dashboard */
  'DELETE /v1/jobs/:job/dashboard': {
    params: { job: string }
    answer: {
      closed: boolean
    }
  }
  /** Forward local ports to a running job while the request stays open. Status updates are streamed as server-sent events */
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
  /** Serve the JupyterLab of a `swarm notebook` job on loopback */
  'POST /v1/jobs/:job/notebook': {
    params: { job: string }
    answer: {
      url: string
      page: string
    }
  }
  /** List the members, open invitations and removed machines */
  'GET /v1/network/members': {
    answer: {
      /** one entry for each machine */
      members: Array<{
        peer: string
        /** its person */
        name: string
        isAdmin: boolean
        /** false if it was carried over by an upgrade, and has not been seen to follow; it then enforces nothing */
        enforces: boolean
        admittedAt: number
        /** the admin's peer ID */
        by: string
        byName: string
      }>
      /** the open ones */
      invitations: Array<{
        name: string
        expiresAt: number
        /** the admin's peer ID */
        by: string
        byName: string
      }>
      removed: Array<{
        peer: string
        name: string
        removedAt: number
        /** the admin's peer ID */
        by: string
        byName: string
      }>
      /** this node reaches no other member, so it may not know of later admissions and removals */
      mayBeOutdated: boolean
    }
  }
  /** Invite one machine of a person */
  'POST /v1/network/invitations': {
    body: {
      name: string
      expiresAt: number
    }
    answer: {
      invitation: string
    }
  }
  /** Remove a person or one machine */
  'DELETE /v1/network/members/:who': {
    params: { who: string }
    answer: {
      /** the machines that it changed; `name` is empty for one that was never a member */
      machines: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
      }>
      /** how many open invitations ended */
      invitations: number
      /** how many other machines have the change */
      confirmed: number
      /** an unreachable machine learns it from any informed member; an outdated one enforces nothing */
      unconfirmed: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
        reason: 'unreachable' | 'outdated'
      }>
    }
  }
  /** Undo a removal */
  'PUT /v1/network/members/:who': {
    params: { who: string }
    answer: {
      /** the machines that it changed; `name` is empty for one that was never a member */
      machines: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
      }>
      /** how many open invitations ended */
      invitations: number
      /** how many other machines have the change */
      confirmed: number
      /** an unreachable machine learns it from any informed member; an outdated one enforces nothing */
      unconfirmed: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
        reason: 'unreachable' | 'outdated'
      }>
    }
  }
  /** Appoint or drop an admin with the recovery key */
  'POST /v1/network/admins': {
    body: {
      who: string
      isAdmin: boolean
      /** the node uses it once, and does not store it */
      recoveryKey: string
      /** discards what a dropped admin signed after this time */
      discardSince?: number | undefined
      /** only reports what would change */
      dryRun?: boolean | undefined
    }
    answer: {
      /** the machines that it changed; `name` is empty for one that was never a member */
      machines: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
      }>
      /** how many open invitations ended */
      invitations: number
      /** how many other machines have the change */
      confirmed: number
      /** an unreachable machine learns it from any informed member; an outdated one enforces nothing */
      unconfirmed: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
        reason: 'unreachable' | 'outdated'
      }>
      /** the decisions of a dropped admin that stay valid, the latest first */
      kept: Array<{
        action: 'admitted' | 'removed' | 'limited'
        /** empty for everybody's limit */
        name: string
        /** what `limited` has set */
        limit?:
          | {
              rule: 'gpus' | 'maxTimeMs'
              value: number | 'none' | 'default'
            }
          | undefined
        at: number
      }>
      discarded: Array<{
        action: 'admitted' | 'removed' | 'limited'
        /** empty for everybody's limit */
        name: string
        /** what `limited` has set */
        limit?:
          | {
              rule: 'gpus' | 'maxTimeMs'
              value: number | 'none' | 'default'
            }
          | undefined
        at: number
      }>
      /** removed machines that become members again */
      returning: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
      }>
      /** members whose admission is discarded */
      leaving: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
      }>
    }
  }
  /** Show the limits on each person's GPUs and on a job's time */
  'GET /v1/network/limits': {
    answer: {
      /** how many GPUs one person may hold at a time */
      gpus: number | 'none'
      /** the longest time limit of a job */
      maxTimeMs: number | 'none'
      exceptions: Array<{
        name: string
        gpus: number | 'none'
      }>
      /** this node reaches no other member, so it may not know of later admissions and removals */
      mayBeOutdated: boolean
    }
  }
  /** Change the limits, as an admin */
  'PATCH /v1/network/limits': {
    body: {
      /** the person whose exception `gpus` is */
      name?: string | undefined
      /** how many one person may hold at a time; `default` ends an exception */
      gpus?: number | 'none' | 'default' | undefined
      maxTimeMs?: number | 'none' | undefined
    }
    answer: {
      /** how many GPUs one person may hold at a time */
      gpus: number | 'none'
      /** the longest time limit of a job */
      maxTimeMs: number | 'none'
      exceptions: Array<{
        name: string
        gpus: number | 'none'
      }>
      /** how many other machines have the change */
      confirmed: number
      /** an unreachable machine learns it from any informed member; an outdated one enforces nothing */
      unconfirmed: Array<{
        peer: string
        name: string
        /** what it calls itself; empty if unknown */
        machine: string
        reason: 'unreachable' | 'outdated'
      }>
    }
  }
  /** Sum GPU time by person and machine; members get only their own */
  'GET /v1/network/usage': {
    query?: { fromAt?: number | undefined; toAt?: number | undefined }
    answer: {
      fromAt: number
      toAt: number
      /** the one person in the report, unless this node is an admin */
      onlyOf?: string | undefined
      /** GPUs × milliseconds within the period */
      gpuMs: number
      /** the part of `gpuMs` that belongs to jobs that still run */
      runningGpuMs: number
      /** the largest first */
      people: Array<{
        person: string
        /** GPUs × milliseconds within the period */
        gpuMs: number
        /** the part of `gpuMs` that belongs to jobs that still run */
        runningGpuMs: number
      }>
      /** those whose GPUs were used, the largest first */
      machines: Array<{
        peer: string
        /** what the machine calls itself; empty if unknown */
        name: string
        /** the member whose machine it is, or whose join token it used */
        owner: string
        /** GPUs × milliseconds within the period */
        gpuMs: number
        /** the part of `gpuMs` that belongs to jobs that still run */
        runningGpuMs: number
        people: Array<{
          person: string
          /** GPUs × milliseconds within the period */
          gpuMs: number
          /** the part of `gpuMs` that belongs to jobs that still run */
          runningGpuMs: number
        }>
      }>
      /** the machines whose use is not counted */
      missing: Array<{
        peer: string
        /** what the machine calls itself; empty if unknown */
        name: string
        /** the member whose machine it is, or whose join token it used */
        owner: string
        /** `only-yours`: it told an admin only her own use */
        reason: 'no-answer' | 'refused' | 'only-yours' | 'removed'
      }>
      /** machines that used a join token in the period, and have left with their histories */
      departedTokenMachines: number
    }
  }
  /** Show what an upgrade to a managed network would change */
  'GET /v1/network/upgrade': {
    answer: {
      /** the other known machines that can become members; `name` is empty for your own */
      machines: Array<{
        peer: string
        name: string
        /** what the machine calls itself */
        machine: string
        /** whether `name` is your own or a friend's, and not the machine's claim */
        isVerified: boolean
        /** it has not said whether it joined with a token */
        isOutdated: boolean
      }>
      /** this node's join tokens, which end */
      tokens: Array<string>
      /** this node's project keys, which end */
      projects: Array<string>
      /** upgrades that connected nodes have made */
      offers: Array<{
        id: string
        admins: Array<{
          peer: string
          name: string
          friend?: string | undefined
        }>
        /** the name under which it lists this machine; absent if it does not */
        name?: string | undefined
        /** connected peers that following would disconnect */
        unlisted: Array<string>
      }>
    }
  }
  /** Follow another node's upgrade */
  'POST /v1/network/upgrade': {
    body: {
      id: string
    }
    answer: {
      id: string
    }
  }
  /** Make this network a managed one, as its admin */
  'POST /v1/network/charter': {
    body: {
      /** the node uses it once, and does not store it */
      recoveryKey: string
      name: string
      members: Array<{
        peer: string
        name: string
      }>
    }
    answer: {
      id: string
    }
  }
  /** Get this user's deputy, and its last report */
  'GET /v1/deputy': {
    query?: { waitMs?: number | undefined }
    answer: {
      /** absent if the user has none */
      deputy?:
        | {
            host: {
              peer: string
              name: string
            }
            /** when the user chose this host */
            since: number
            /** `silent` and `refused` describe the host; the report is then that of `seenAt` */
            state: 'running' | 'idle' | 'silent' | 'refused'
            /** what the host said, or why it cannot be reached */
            why?: string | undefined
            /** when the host last responded */
            seenAt: number
            /** whether the host may get the user's bucket keys, hub token and registry logins, for work that needs them */
            logins?:
              | {
                  bucket?: boolean | undefined
                  hub?: boolean | undefined
                  registry?: boolean | undefined
                }
              | undefined
            terms?:
              | {
                  /** the memory that a deputy may use */
                  memoryMib: number
                  /** the disk space for its uploads, results and backups */
                  quotaBytes: number
                  /** the host's setting `dataHosts`, as it applies to this user */
                  dataHosts?: Array<string> | undefined
                }
              | undefined
            usedBytes?: number | undefined
            report?:
              | {
                  /** when the deputy wrote it, by the host's clock */
                  at: number
                  /** the deputy's peer ID */
                  peer: string
                  /** whether work waits or runs, as a service does until it is stopped */
                  isBusy: boolean
                  /** whether a job's result is on its way to the deputy */
                  isReceiving?: boolean | undefined
                  /** the work that waits or runs */
                  unfinished?:
                    | Array<{
                        kind: 'job' | 'map' | 'study' | 'pipeline' | 'service'
                        /** the job's ID, or the workload's name */
                        id: string
                        name: string
                      }>
                    | undefined
                  /** when the next result is due, collected or not */
                  nextDeletionAt?: number | undefined
                  /** results that have not been downloaded, or were deleted before that */
                  uncollected: Array<{
                    kind: 'job' | 'map' | 'study' | 'pipeline'
                    /** the job's ID, or the workload's name */
                    id: string
                    name: string
                    /** when the deputy deletes the result */
                    deletesAt: number
                  }>
                  /** its newest jobs and workloads, unchecked, since it may have another release */
                  list: unknown
                }
              | undefined
            /** when this node last found that the host had deleted the deputy and its audit trail */
            deletedAt?: number | undefined
            /** what was deleted with it, until the user chooses the host again */
            lost?:
              | Array<{
                  kind: 'job' | 'map' | 'study' | 'pipeline' | 'service'
                  /** the job's ID, or the workload's name */
                  id: string
                  name: string
                  /** whether only its result was lost */
                  hasEnded: boolean
                }>
              | undefined
            /** about results that will be deleted soon, and work that was lost */
            warnings: Array<string>
          }
        | undefined
      /** former hosts that have not deleted their deputy yet */
      untoldHosts?:
        | Array<{
            peer: string
            name: string
          }>
        | undefined
    }
  }
  /** Choose a host, whose owner can then read the user's detached work */
  'PUT /v1/deputy': {
    body: {
      /** a machine's name or peer ID */
      host: string
    }
    answer: {
      /** absent if the user has none */
      deputy?:
        | {
            host: {
              peer: string
              name: string
            }
            /** when the user chose this host */
            since: number
            /** `silent` and `refused` describe the host; the report is then that of `seenAt` */
            state: 'running' | 'idle' | 'silent' | 'refused'
            /** what the host said, or why it cannot be reached */
            why?: string | undefined
            /** when the host last responded */
            seenAt: number
            /** whether the host may get the user's bucket keys, hub token and registry logins, for work that needs them */
            logins?:
              | {
                  bucket?: boolean | undefined
                  hub?: boolean | undefined
                  registry?: boolean | undefined
                }
              | undefined
            terms?:
              | {
                  /** the memory that a deputy may use */
                  memoryMib: number
                  /** the disk space for its uploads, results and backups */
                  quotaBytes: number
                  /** the host's setting `dataHosts`, as it applies to this user */
                  dataHosts?: Array<string> | undefined
                }
              | undefined
            usedBytes?: number | undefined
            report?:
              | {
                  /** when the deputy wrote it, by the host's clock */
                  at: number
                  /** the deputy's peer ID */
                  peer: string
                  /** whether work waits or runs, as a service does until it is stopped */
                  isBusy: boolean
                  /** whether a job's result is on its way to the deputy */
                  isReceiving?: boolean | undefined
                  /** the work that waits or runs */
                  unfinished?:
                    | Array<{
                        kind: 'job' | 'map' | 'study' | 'pipeline' | 'service'
                        /** the job's ID, or the workload's name */
                        id: string
                        name: string
                      }>
                    | undefined
                  /** when the next result is due, collected or not */
                  nextDeletionAt?: number | undefined
                  /** results that have not been downloaded, or were deleted before that */
                  uncollected: Array<{
                    kind: 'job' | 'map' | 'study' | 'pipeline'
                    /** the job's ID, or the workload's name */
                    id: string
                    name: string
                    /** when the deputy deletes the result */
                    deletesAt: number
                  }>
                  /** its newest jobs and workloads, unchecked, since it may have another release */
                  list: unknown
                }
              | undefined
            /** when this node last found that the host had deleted the deputy and its audit trail */
            deletedAt?: number | undefined
            /** what was deleted with it, until the user chooses the host again */
            lost?:
              | Array<{
                  kind: 'job' | 'map' | 'study' | 'pipeline' | 'service'
                  /** the job's ID, or the workload's name */
                  id: string
                  name: string
                  /** whether only its result was lost */
                  hasEnded: boolean
                }>
              | undefined
            /** about results that will be deleted soon, and work that was lost */
            warnings: Array<string>
          }
        | undefined
      /** former hosts that have not deleted their deputy yet */
      untoldHosts?:
        | Array<{
            peer: string
            name: string
          }>
        | undefined
    }
  }
  /** Revoke the deputy's key, and delete it with its work and results */
  'DELETE /v1/deputy': {
    answer: {
      host: {
        peer: string
        name: string
      }
      /** if not, the host deletes it once it can be reached */
      isDeleted: boolean
    }
  }
  /** Say which kinds of login the deputy's host may get */
  'PUT /v1/deputy/logins': {
    body: {
      bucket?: boolean | undefined
      hub?: boolean | undefined
      registry?: boolean | undefined
    }
    answer: {
      /** absent if the user has none */
      deputy?:
        | {
            host: {
              peer: string
              name: string
            }
            /** when the user chose this host */
            since: number
            /** `silent` and `refused` describe the host; the report is then that of `seenAt` */
            state: 'running' | 'idle' | 'silent' | 'refused'
            /** what the host said, or why it cannot be reached */
            why?: string | undefined
            /** when the host last responded */
            seenAt: number
            /** whether the host may get the user's bucket keys, hub token and registry logins, for work that needs them */
            logins?:
              | {
                  bucket?: boolean | undefined
                  hub?: boolean | undefined
                  registry?: boolean | undefined
                }
              | undefined
            terms?:
              | {
                  /** the memory that a deputy may use */
                  memoryMib: number
                  /** the disk space for its uploads, results and backups */
                  quotaBytes: number
                  /** the host's setting `dataHosts`, as it applies to this user */
                  dataHosts?: Array<string> | undefined
                }
              | undefined
            usedBytes?: number | undefined
            report?:
              | {
                  /** when the deputy wrote it, by the host's clock */
                  at: number
                  /** the deputy's peer ID */
                  peer: string
                  /** whether work waits or runs, as a service does until it is stopped */
                  isBusy: boolean
                  /** whether a job's result is on its way to the deputy */
                  isReceiving?: boolean | undefined
                  /** the work that waits or runs */
                  unfinished?:
                    | Array<{
                        kind: 'job' | 'map' | 'study' | 'pipeline' | 'service'
                        /** the job's ID, or the workload's name */
                        id: string
                        name: string
                      }>
                    | undefined
                  /** when the next result is due, collected or not */
                  nextDeletionAt?: number | undefined
                  /** results that have not been downloaded, or were deleted before that */
                  uncollected: Array<{
                    kind: 'job' | 'map' | 'study' | 'pipeline'
                    /** the job's ID, or the workload's name */
                    id: string
                    name: string
                    /** when the deputy deletes the result */
                    deletesAt: number
                  }>
                  /** its newest jobs and workloads, unchecked, since it may have another release */
                  list: unknown
                }
              | undefined
            /** when this node last found that the host had deleted the deputy and its audit trail */
            deletedAt?: number | undefined
            /** what was deleted with it, until the user chooses the host again */
            lost?:
              | Array<{
                  kind: 'job' | 'map' | 'study' | 'pipeline' | 'service'
                  /** the job's ID, or the workload's name */
                  id: string
                  name: string
                  /** whether only its result was lost */
                  hasEnded: boolean
                }>
              | undefined
            /** about results that will be deleted soon, and work that was lost */
            warnings: Array<string>
          }
        | undefined
      /** former hosts that have not deleted their deputy yet */
      untoldHosts?:
        | Array<{
            peer: string
            name: string
          }>
        | undefined
    }
  }
  /** List the jobs and workloads in the deputy's report */
  'GET /v1/deputy/jobs': {
    query?: { state?: string | undefined; text?: string | undefined; plans?: 'true' | 'false' | undefined }
    answer: {
      /** absent if the user has none */
      deputy?:
        | {
            host: {
              peer: string
              name: string
            }
            /** when the user chose this host */
            since: number
            /** `silent` and `refused` describe the host; the report is then that of `seenAt` */
            state: 'running' | 'idle' | 'silent' | 'refused'
            /** what the host said, or why it cannot be reached */
            why?: string | undefined
            /** when the host last responded */
            seenAt: number
            /** whether the host may get the user's bucket keys, hub token and registry logins, for work that needs them */
            logins?:
              | {
                  bucket?: boolean | undefined
                  hub?: boolean | undefined
                  registry?: boolean | undefined
                }
              | undefined
            terms?:
              | {
                  /** the memory that a deputy may use */
                  memoryMib: number
                  /** the disk space for its uploads, results and backups */
                  quotaBytes: number
                  /** the host's setting `dataHosts`, as it applies to this user */
                  dataHosts?: Array<string> | undefined
                }
              | undefined
            usedBytes?: number | undefined
            /** when this node last found that the host had deleted the deputy and its audit trail */
            deletedAt?: number | undefined
            /** what was deleted with it, until the user chooses the host again */
            lost?:
              | Array<{
                  kind: 'job' | 'map' | 'study' | 'pipeline' | 'service'
                  /** the job's ID, or the workload's name */
                  id: string
                  name: string
                  /** whether only its result was lost */
                  hasEnded: boolean
                }>
              | undefined
            /** about results that will be deleted soon, and work that was lost */
            warnings: Array<string>
          }
        | undefined
      /** its jobs and workloads, newest first */
      rows: Array<
        | (JobState & {
            parent?:
              | {
                  kind: 'service' | 'map' | 'study' | 'pipeline'
                  name: string
                }
              | undefined
          })
        | {
            kind: 'service' | 'map' | 'study' | 'pipeline'
            name: string
            /** its own state, as its own route reports it, `damaged`, or `removed` if only its jobs are left */
            state: string
            /** what it waits for or why it ended, or empty */
            note: string
            /** its ready replicas, or its finished pieces, trials or steps; absent once it is removed */
            progress?:
              | {
                  done: number
                  failed: number
                  total: number
                }
              | undefined
            /** empty for a pipeline and for a removed map */
            command: Array<string>
            /** the names of the steps of a pipeline */
            steps?: Array<string> | undefined
            /** names of the providers that run its jobs now */
            providers: Array<string>
            /** once it is removed: when its last job was submitted */
            submittedAt: number
            /** when its last job was submitted, which gives its place in the list */
            lastJobAt?: number | undefined
            endedAt?: number | undefined
            /** its cost over all leases, with one entry for credits and for each currency; absent if it was free so far */
            cost?:
              | Array<{
                  /** absent for credits */
                  currency?: string | undefined
                  /** the cost so far, in millionths */
                  spentMicro: number
                  /** the hourly cost of the leases that run now */
                  microPerHour: number
                  /** set until every lease has its receipt */
                  isEstimate?: true | undefined
                  /** for a running workload: the time that the rest of the monthly limit pays for, at the rate of all jobs */
                  limitLastsMs?: number | undefined
                }>
              | undefined
          }
      >
      /** false if its report lacks rows that may match */
      isComplete: boolean
    }
  }
  /** List the services in the deputy's report */
  'GET /v1/deputy/services': {
    answer: {
      /** absent if the user has none */
      deputy?:
        | {
            host: {
              peer: string
              name: string
            }
            /** when the user chose this host */
            since: number
            /** `silent` and `refused` describe the host; the report is then that of `seenAt` */
            state: 'running' | 'idle' | 'silent' | 'refused'
            /** what the host said, or why it cannot be reached */
            why?: string | undefined
            /** when the host last responded */
            seenAt: number
            /** whether the host may get the user's bucket keys, hub token and registry logins, for work that needs them */
            logins?:
              | {
                  bucket?: boolean | undefined
                  hub?: boolean | undefined
                  registry?: boolean | undefined
                }
              | undefined
            terms?:
              | {
                  /** the memory that a deputy may use */
                  memoryMib: number
                  /** the disk space for its uploads, results and backups */
                  quotaBytes: number
                  /** the host's setting `dataHosts`, as it applies to this user */
                  dataHosts?: Array<string> | undefined
                }
              | undefined
            usedBytes?: number | undefined
            /** when this node last found that the host had deleted the deputy and its audit trail */
            deletedAt?: number | undefined
            /** what was deleted with it, until the user chooses the host again */
            lost?:
              | Array<{
                  kind: 'job' | 'map' | 'study' | 'pipeline' | 'service'
                  /** the job's ID, or the workload's name */
                  id: string
                  name: string
                  /** whether only its result was lost */
                  hasEnded: boolean
                }>
              | undefined
            /** about results that will be deleted soon, and work that was lost */
            warnings: Array<string>
          }
        | undefined
      /** its services, newest first */
      rows: Array<ServiceState>
      /** false if its report lacks rows that may match */
      isComplete: boolean
    }
  }
  /** Ask which machines would run a deputy */
  'GET /v1/deputy/hosts': {
    query?: { host?: string | undefined; waitMs?: number | undefined }
    answer: {
      hosts: Array<{
        peer: string
        name: string
        /** present if it would run a deputy for this user */
        terms?:
          | {
              /** the memory that a deputy may use */
              memoryMib: number
              /** the disk space for its uploads, results and backups */
              quotaBytes: number
              /** the host's setting `dataHosts`, as it applies to this user */
              dataHosts?: Array<string> | undefined
            }
          | undefined
        /** why it would not */
        why?: string | undefined
      }>
    }
  }
  /** Ask whether jobs may go to the deputy */
  'POST /v1/deputy/check': {
    body: {
      jobs: Array<{
        needs: JobNeeds
        command: Array<string>
        only?: string | undefined
        volume?: Array<string> | undefined
        notify?: Array<string> | undefined
      }>
      /** the work must go to the deputy, so check only whether it may */
      isChosen?: boolean | undefined
      /** the jobs are replicas, which must not need money even then */
      isService?: boolean | undefined
    }
    answer: {
      /** why the work must stay on this machine; absent if it may go */
      reason?: string | undefined
    }
  }
  /** Read the wallet's balances and payment channels from its chain */
  'GET /v1/wallet': {
    answer: {
      chain: string
      currency: string
      address: string
      token: string
      rpcHost: string
      payout?: string | undefined
      balanceMicro: number
      /** ETH in wei, as a decimal number */
      gasWei: string
      /** those that still hold money */
      channels: Array<{
        /** a peer ID, or the address of the provider's wallet if the channel was found on the chain */
        peer: string
        /** this node's side */
        role: 'requester' | 'provider'
        claimedMicro: number
        /** what the provider has earned and can still claim */
        unclaimedMicro: number
        /** the rest of the deposit */
        unusedMicro: number
        /** when a withdrawal can be completed, by the chain's clock */
        withdrawableAt?: number | undefined
      }>
      warnings: Array<string>
    }
  }
  /** Create the wallet, or change its settings */
  'PATCH /v1/wallet': {
    body: {
      chain?: string | undefined
      rpc?: string | undefined
      payout?: string | undefined
      realMoney?: boolean | undefined
    }
    answer: {
      chain: string
      currency: string
      address: string
      token: string
      rpcHost: string
      payout?: string | undefined
      balanceMicro: number
      /** ETH in wei, as a decimal number */
      gasWei: string
      /** those that still hold money */
      channels: Array<{
        /** a peer ID, or the address of the provider's wallet if the channel was found on the chain */
        peer: string
        /** this node's side */
        role: 'requester' | 'provider'
        claimedMicro: number
        /** what the provider has earned and can still claim */
        unclaimedMicro: number
        /** the rest of the deposit */
        unusedMicro: number
        /** when a withdrawal can be completed, by the chain's clock */
        withdrawableAt?: number | undefined
      }>
      warnings: Array<string>
    }
  }
  /** Claim all earnings, and pay them out */
  'POST /v1/wallet/claim': {
    answer: {
      currency: string
      claimedMicro: number
      /** includes earlier claims whose payout had failed */
      paidOutMicro: number
      /** what could not be done; the rest was done */
      failures: Array<string>
    }
  }
  /** Find all unused deposits, ask for refunds, and withdraw the rest */
  'POST /v1/wallet/withdraw': {
    answer: {
      currency: string
      returnedMicro: number
      pending: Array<{
        /** a peer ID, or the address of the provider's wallet if the channel was found on the chain */
        peer: string
        /** this node's side */
        role: 'requester' | 'provider'
        claimedMicro: number
        /** what the provider has earned and can still claim */
        unclaimedMicro: number
        /** the rest of the deposit */
        unusedMicro: number
        /** when a withdrawal can be completed, by the chain's clock */
        withdrawableAt?: number | undefined
      }>
      /** one for each unused deposit; included in `returnedMicro` */
      refunds?:
        | Array<{
            peer: string
            /** what the provider has refunded at once */
            micro: number
            /** why the rest takes a week */
            reason?: string | undefined
          }>
        | undefined
      /** set while the search for deposits goes on, and nothing is withdrawn yet: repeat the request */
      leftBlocks?: number | undefined
      /** what could not be done; the rest was done */
      failures: Array<string>
    }
  }
  /** Send money from the wallet. Repeating the request sends it again */
  'POST /v1/wallet/send': {
    body: {
      to: string
      /** like 5USD; `all` for all tokens; `eth` for all ETH */
      amount: string
    }
    answer: {
      currency: string
      to: string
      sentMicro: number
      transaction: string
    }
  }
  /** List how much this node risks with each provider that it pays through a channel */
  'GET /v1/trust': {
    answer: {
      /** of all amounts; absent if the node has neither a wallet nor a limit */
      currency?: string | undefined
      /** the allowance of a provider without a history */
      newcomerMicro: number
      /** until then, providers without a good job are ranked last */
      waryUntil?: number | undefined
      providers: Array<{
        peer: string
        name: string
        paidMicro: number
        /** paid for good jobs since the last violation */
        goodMicro: number
        /** the most that may be paid for work that has not ended well yet */
        allowanceMicro: number
        /** the unused part of the allowance */
        leftMicro: number
        /** when the whole allowance is available again */
        renewsAt?: number | undefined
        isOverridden: boolean
        skipsBenchmark: boolean
        /** why its GPUs are not paid for */
        gpuProblem?: string | undefined
        violation?:
          | {
              kind: 'double-lease' | 'false-gpu' | 'wrong-result'
              at: number
            }
          | undefined
      }>
    }
  }
  /** Set a provider's allowance */
  'PUT /v1/trust': {
    body: {
      peer: string
      /** absent: the allowance that the provider has earned */
      allowance?:
        | {
            micro: number
            currency: string
          }
        | undefined
      skipBenchmark?: boolean | undefined
    }
    answer: {
      /** of all amounts; absent if the node has neither a wallet nor a limit */
      currency?: string | undefined
      /** the allowance of a provider without a history */
      newcomerMicro: number
      /** until then, providers without a good job are ranked last */
      waryUntil?: number | undefined
      providers: Array<{
        peer: string
        name: string
        paidMicro: number
        /** paid for good jobs since the last violation */
        goodMicro: number
        /** the most that may be paid for work that has not ended well yet */
        allowanceMicro: number
        /** the unused part of the allowance */
        leftMicro: number
        /** when the whole allowance is available again */
        renewsAt?: number | undefined
        isOverridden: boolean
        skipsBenchmark: boolean
        /** why its GPUs are not paid for */
        gpuProblem?: string | undefined
        violation?:
          | {
              kind: 'double-lease' | 'false-gpu' | 'wrong-result'
              at: number
            }
          | undefined
      }>
    }
  }
  /** List signed usage receipts, newest first. With `?limit=500`, pass the response's `next` as `?after=` for the next page */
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
      /** with `limit`, set if there may be more: pass it as `after` */
      next?: string | undefined
    }
  }
  /** Get what this node earned, spent, owes and claimed, by month */
  'GET /v1/earnings': {
    answer: {
      /** in UTC, the oldest first; test tokens are left out */
      months: Array<{
        month: string
        /** paid or not */
        providedMs: number
        /** paid or not */
        usedMs: number
        money: Array<{
          currency: string
          earnedMicro: number
          spentMicro: number
          /** what others owe by statement */
          receivableMicro: number
          /** what this node owes by statement */
          payableMicro: number
          /** claimed from payment channels in this month */
          claimedMicro: number
        }>
      }>
      /** what a statement would bill now */
      unpaid: Array<{
        /** what this node calls the other side */
        name: string
        /** from this node's side */
        totals: Array<{
          currency: string
          providedMicro: number
          usedMicro: number
          /** provided less used: if it is positive, the other side pays */
          netMicro: number
        }>
        month: string
        /** the machines of the other side */
        peers: Array<string>
      }>
      /** whether any lease was paid with test tokens */
      hasTestTokens: boolean
    }
  }
  /** Get a month's statement for a name or a peer ID */
  'GET /v1/statement': {
    query: { who: string; month?: string | undefined }
    answer: {
      version: 1
      /** the same for all statements that bill the same receipts */
      id: string
      /** in which the leases ended, in UTC */
      month: string
      /** peer ID of the node that wrote it */
      issuer: string
      /** what the issuer calls the other side */
      name: string
      /** the machines of the other side */
      peers: Array<string>
      /** of `receipts`, from the issuer's side */
      totals: Array<{
        currency: string
        providedMicro: number
        usedMicro: number
        /** provided less used: if it is positive, the other side pays */
        netMicro: number
      }>
      /** countersigned and not yet paid; only these are billed */
      receipts: Array<{
        id: string
        job: string
        provider: string
        requester: string
        currency: string
        endedAt: number
        unitMs: number
        priceMicroPerGpuHour: number
        amountMicro: number
        dispute: string
        /** the signed receipt in base64 */
        envelope: string
      }>
      /** paid with an earlier statement */
      paid: Array<{
        id: string
        job: string
        provider: string
        requester: string
        currency: string
        endedAt: number
        unitMs: number
        priceMicroPerGpuHour: number
        amountMicro: number
        dispute: string
        /** the signed receipt in base64 */
        envelope: string
      }>
      disputed: Array<{
        id: string
        job: string
        provider: string
        requester: string
        currency: string
        endedAt: number
        unitMs: number
        priceMicroPerGpuHour: number
        amountMicro: number
        dispute: string
        /** the signed receipt in base64 */
        envelope: string
      }>
      /** signed only by their provider */
      unsigned: Array<{
        id: string
        job: string
        provider: string
        requester: string
        currency: string
        endedAt: number
        unitMs: number
        priceMicroPerGpuHour: number
        amountMicro: number
        dispute: string
        /** the signed receipt in base64 */
        envelope: string
      }>
    }
  }
  /** Get a month's statements for everybody with receipts in it */
  'GET /v1/statements': {
    query?: { month?: string | undefined }
    answer: {
      month: string
      statements: Array<{
        version: 1
        /** the same for all statements that bill the same receipts */
        id: string
        /** in which the leases ended, in UTC */
        month: string
        /** peer ID of the node that wrote it */
        issuer: string
        /** what the issuer calls the other side */
        name: string
        /** the machines of the other side */
        peers: Array<string>
        /** of `receipts`, from the issuer's side */
        totals: Array<{
          currency: string
          providedMicro: number
          usedMicro: number
          /** provided less used: if it is positive, the other side pays */
          netMicro: number
        }>
        /** countersigned and not yet paid; only these are billed */
        receipts: Array<{
          id: string
          job: string
          provider: string
          requester: string
          currency: string
          endedAt: number
          unitMs: number
          priceMicroPerGpuHour: number
          amountMicro: number
          dispute: string
          /** the signed receipt in base64 */
          envelope: string
        }>
        /** paid with an earlier statement */
        paid: Array<{
          id: string
          job: string
          provider: string
          requester: string
          currency: string
          endedAt: number
          unitMs: number
          priceMicroPerGpuHour: number
          amountMicro: number
          dispute: string
          /** the signed receipt in base64 */
          envelope: string
        }>
        disputed: Array<{
          id: string
          job: string
          provider: string
          requester: string
          currency: string
          endedAt: number
          unitMs: number
          priceMicroPerGpuHour: number
          amountMicro: number
          dispute: string
          /** the signed receipt in base64 */
          envelope: string
        }>
        /** signed only by their provider */
        unsigned: Array<{
          id: string
          job: string
          provider: string
          requester: string
          currency: string
          endedAt: number
          unitMs: number
          priceMicroPerGpuHour: number
          amountMicro: number
          dispute: string
          /** the signed receipt in base64 */
          envelope: string
        }>
      }>
    }
  }
  /** Check a statement against this node's records */
  'POST /v1/statement/check': {
    body: {
      version: 1
      /** the same for all statements that bill the same receipts */
      id: string
      /** in which the leases ended, in UTC */
      month: string
      /** peer ID of the node that wrote it */
      issuer: string
      /** what the issuer calls the other side */
      name: string
      /** the machines of the other side */
      peers: Array<string>
      /** of `receipts`, from the issuer's side */
      totals: Array<{
        currency: string
        providedMicro: number
        usedMicro: number
        /** provided less used: if it is positive, the other side pays */
        netMicro: number
      }>
      /** countersigned and not yet paid; only these are billed */
      receipts: Array<{
        id: string
        job: string
        provider: string
        requester: string
        currency: string
        endedAt: number
        unitMs: number
        priceMicroPerGpuHour: number
        amountMicro: number
        dispute: string
        /** the signed receipt in base64 */
        envelope: string
      }>
      /** paid with an earlier statement */
      paid: Array<{
        id: string
        job: string
        provider: string
        requester: string
        currency: string
        endedAt: number
        unitMs: number
        priceMicroPerGpuHour: number
        amountMicro: number
        dispute: string
        /** the signed receipt in base64 */
        envelope: string
      }>
      disputed: Array<{
        id: string
        job: string
        provider: string
        requester: string
        currency: string
        endedAt: number
        unitMs: number
        priceMicroPerGpuHour: number
        amountMicro: number
        dispute: string
        /** the signed receipt in base64 */
        envelope: string
      }>
      /** signed only by their provider */
      unsigned: Array<{
        id: string
        job: string
        provider: string
        requester: string
        currency: string
        endedAt: number
        unitMs: number
        priceMicroPerGpuHour: number
        amountMicro: number
        dispute: string
        /** the signed receipt in base64 */
        envelope: string
      }>
    }
    answer: {
      /** what this node calls the other side */
      name: string
      /** from this node's side */
      totals: Array<{
        currency: string
        providedMicro: number
        usedMicro: number
        /** provided less used: if it is positive, the other side pays */
        netMicro: number
      }>
      valid: boolean
      problems: Array<string>
      warnings: Array<string>
    }
  }
  /** Mark the receipts of a statement as paid or unpaid */
  'POST /v1/statement/mark': {
    body: {
      statement: {
        version: 1
        /** the same for all statements that bill the same receipts */
        id: string
        /** in which the leases ended, in UTC */
        month: string
        /** peer ID of the node that wrote it */
        issuer: string
        /** what the issuer calls the other side */
        name: string
        /** the machines of the other side */
        peers: Array<string>
        /** of `receipts`, from the issuer's side */
        totals: Array<{
          currency: string
          providedMicro: number
          usedMicro: number
          /** provided less used: if it is positive, the other side pays */
          netMicro: number
        }>
        /** countersigned and not yet paid; only these are billed */
        receipts: Array<{
          id: string
          job: string
          provider: string
          requester: string
          currency: string
          endedAt: number
          unitMs: number
          priceMicroPerGpuHour: number
          amountMicro: number
          dispute: string
          /** the signed receipt in base64 */
          envelope: string
        }>
        /** paid with an earlier statement */
        paid: Array<{
          id: string
          job: string
          provider: string
          requester: string
          currency: string
          endedAt: number
          unitMs: number
          priceMicroPerGpuHour: number
          amountMicro: number
          dispute: string
          /** the signed receipt in base64 */
          envelope: string
        }>
        disputed: Array<{
          id: string
          job: string
          provider: string
          requester: string
          currency: string
          endedAt: number
          unitMs: number
          priceMicroPerGpuHour: number
          amountMicro: number
          dispute: string
          /** the signed receipt in base64 */
          envelope: string
        }>
        /** signed only by their provider */
        unsigned: Array<{
          id: string
          job: string
          provider: string
          requester: string
          currency: string
          endedAt: number
          unitMs: number
          priceMicroPerGpuHour: number
          amountMicro: number
          dispute: string
          /** the signed receipt in base64 */
          envelope: string
        }>
      }
      paid: boolean
    }
    answer: {
      /** what this node calls the other side */
      name: string
      /** from this node's side */
      totals: Array<{
        currency: string
        providedMicro: number
        usedMicro: number
        /** provided less used: if it is positive, the other side pays */
        netMicro: number
      }>
      /** number of receipts whose mark has changed */
      changed: number
    }
  }
  /** Get the compute that this node provided and used since `sinceAt`, in total and per day */
  'GET /v1/receipts/sum': {
    query?: { sinceAt?: string | undefined }
    answer: {
      gave: {
        leases: number
        unitMs: number
        /** credits only */
        amountMicro: number
      }
      took: {
        leases: number
        unitMs: number
        /** credits only */
        amountMicro: number
      }
      /** only days with usage; `at` is the start of the day in local time */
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
  /** Start uploading a job's working directory */
  'POST /v1/uploads': {
    answer: {
      upload: string
    }
  }
  /** Add the file or empty directory `path`. The body is its content, with no size limit */
  'PUT /v1/uploads/:upload/file': {
    params: { upload: string }
    query: { path: string; type?: 'file' | 'executable' | 'directory' | undefined }
    body: Uint8Array
    answer: {
      added: boolean
    }
  }
  /** Run `command` in the uploaded directory with `swarm run` `flags`, and discard the upload unless `keep` is set */
  'POST /v1/uploads/:upload/run': {
    params: { upload: string }
    body: {
      command: Array<string>
      flags?:
        | Partial<
            Record<
              | 'nodes'
              | 'maxNodes'
              | 'minNodes'
              | 'gpus'
              | 'cpus'
              | 'memory'
              | 'region'
              | 'maxPrice'
              | 'acceptClaimed'
              | 'maxTime'
              | 'maxCost'
              | 'duration'
              | 'wait'
              | 'prefer'
              | 'name'
              | 'note'
              | 'totalGpus',
              string | boolean | null
            >
          >
        | undefined
      /** those of an earlier quote or search, which then are the price ceiling */
      prices?:
        | Array<{
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      /** keep the files, so that the job can run again */
      keep?: boolean | undefined
      only?: string | undefined
      forget?: boolean | undefined
    }
    answer: SubmittedJob & {
      output: string
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
    }
  }
  /** Fine-tune a `model` on the uploaded `file` as `swarm finetune` does, and keep the upload for `--resume` */
  'POST /v1/uploads/:upload/finetune': {
    params: { upload: string }
    body: {
      model: string
      name?: string | undefined
      gpus?: string | undefined
      acceptClaimed?: true | undefined
      only?: string | undefined
      forget?: true | undefined
      /** those of an earlier quote or search, which then are the price ceiling */
      prices?:
        | Array<{
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      file: string
      chat?: true | undefined
      epochs?: string | undefined
      maxCost?: string | undefined
      maxTime?: string | undefined
    }
    answer: SubmittedJob & {
      output: string
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
    }
  }
  /** Check the examples and get the price, without training */
  'POST /v1/uploads/:upload/finetune/quote': {
    params: { upload: string }
    body: {
      model: string
      name?: string | undefined
      gpus?: string | undefined
      acceptClaimed?: true | undefined
      only?: string | undefined
      forget?: true | undefined
      /** those of an earlier quote or search, which then are the price ceiling */
      prices?:
        | Array<{
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      file: string
      chat?: true | undefined
      epochs?: string | undefined
      maxCost?: string | undefined
      maxTime?: string | undefined
    }
    answer: {
      /** what the providers that fit ask per unit and hour; empty if none answered */
      prices: Array<{
        currency?: string | undefined
        lowestMicro: number
        highestMicro: number
      }>
      unitsPerJob?: number | undefined
      isPriceCeiling?: boolean | undefined
      maxCostMicro?: number | undefined
      /** the time limit; absent for a service */
      maxTimeMs?: number | undefined
      /** whose limit shortens the default `maxTimeMs` */
      maxTimeBy?: 'network' | 'provider' | undefined
      /** what would be started */
      summary: string
      warnings: Array<string>
    }
  }
  /** Discard an upload */
  'DELETE /v1/uploads/:upload': {
    params: { upload: string }
    answer: {
      removed: boolean
    }
  }
  /** Start JupyterLab on a provider, optionally with `gpus` */
  'POST /v1/notebooks': {
    body: {
      gpus?: string | undefined
      acceptClaimed?: true | undefined
      maxTime?: string | undefined
      /** those of an earlier quote or search, which then are the price ceiling */
      prices?:
        | Array<{
            currency?: string | undefined
            lowestMicro: number
            highestMicro: number
          }>
        | undefined
      only?: string | undefined
      forget?: boolean | undefined
    }
    answer: SubmittedJob & {
      output: string
      /** where the command behaves differently than on this machine */
      warnings?: Array<string> | undefined
    }
  }
  /** List named datasets and the size of the cache */
  'GET /v1/data': {
    answer: {
      sets: Array<Dataset>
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
    answer: Dataset & {
      /** jobs submitted before the rule that allow providers which it excludes */
      widerJobs?:
        | Array<{
            job: string
            name: string
            isStopped: boolean
          }>
        | undefined
    }
  }
  /** List the local paths that unfinished work reads, and that must not change */
  'GET /v1/data/pinned': {
    answer: {
      pinned: Array<{
        path: string
        except: Array<string>
        /** the jobs whose results may still be applied to it */
        yieldsTo: Array<string>
      }>
    }
  }
  /** Check files against the rules of datasets before you send them into a running job or to another node */
  'POST /v1/data/admit': {
    body: {
      /** without a job, every restricted file is refused */
      job?: string | undefined
      path: string
      morePaths?: Array<string> | undefined
      rank?: number | undefined
    }
    answer: {
      admitted: boolean
      paths?: number | undefined
      /** the named datasets that the files belong to or derive from */
      datasets?: Array<string> | undefined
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
  'GET /v1/volumes': { answer: Volumes }
  /** Remove a volume from providers, and list what was removed */
  'DELETE /v1/volumes/:name': { params: { name: string }; query?: { provider?: string | undefined }; answer: Volumes }
  /** List the dataset names that the audit trail knows */
  'GET /v1/audit/names': {
    answer: {
      datasets: Array<{
        name: string
      }>
    }
  }
  /** List who admitted and removed whom in a managed network */
  'GET /v1/audit/members': {
    answer: {
      /** each comes after those that its admin knew of */
      decisions: Array<{
        action: 'admitted' | 'removed' | 'limited'
        /** empty for everybody's limit */
        name: string
        /** what `limited` has set */
        limit?:
          | {
              rule: 'gpus' | 'maxTimeMs'
              value: number | 'none' | 'default'
            }
          | undefined
        at: number
        /** peer IDs; empty for a limit, and for a removal that ended only invitations */
        machines: Array<string>
        /** the admin's peer ID */
        by: string
        byName: string
      }>
      /** this node reaches no other member, so it may not know of later admissions and removals */
      mayBeOutdated: boolean
    }
  }
  /** List the providers that have had a dataset, with receipts and deletion statements */
  'GET /v1/audit/data/:name': { params: { name: string }; answer: DatasetTrail }
  /** Ask providers to delete a dataset and its jobs; answers come later */
  'POST /v1/audit/data/:name/forget': { params: { name: string }; answer: DatasetTrail }
  /** List the providers that have had a job, and the state of its deletion */
  'GET /v1/audit/jobs/:job': {
    params: { job: string }
    answer: {
      holders: Array<DataHolder>
    }
  }
  /** Set the endpoint and keys for `s3://` URLs */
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
  /** Delete the logins for buckets, models and images, also those of the user's deputy */
  'DELETE /v1/data/buckets/login': {
    answer: {
      removed: boolean
      /** the hosts that were asked to delete all logins of the user's deputy */
      deputyHosts?:
        | Array<{
            peer: string
            name: string
            /** if not, the node keeps asking */
            isConfirmed: boolean
          }>
        | undefined
    }
  }
  /** Set the token that the node uses to download private or gated models */
  'PUT /v1/data/hub-token': {
    body: {
      token: string
      hub?: string | undefined
    }
    answer: {
      kept: boolean
    }
  }
  /** Set the credentials that the node uses to pull a private container image */
  'PUT /v1/data/image-login': {
    body: {
      image: string
      login: string
    }
    answer: {
      kept: boolean
    }
  }
  /** List this requester's studies */
  'GET /v1/studies': {
    answer: {
      studies: Array<StudyState>
      /** what cannot be read or resumed, with the cause and the next step; absent if there is none */
      damaged?:
        | Array<{
            name: string
            message: string
          }>
        | undefined
    }
  }
  /** Start a study, or resume an identical one */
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
      /** the study file, relative to `dir`; editing it alone starts no study anew */
      file?: string | undefined
      env: Record<string, string>
      output: string
      reportTimeoutMs: number
    }
    answer: StudyState
  }
  /** Get a study's status */
  'GET /v1/studies/:study': { params: { study: string }; answer: StudyState }
  /** Remove a study and keep its output */
  'DELETE /v1/studies/:study': {
    params: { study: string }
    answer: {
      removed: boolean
    }
  }
  /** Wait until the study changes */
  'GET /v1/studies/:study/wait': { params: { study: string }; query: { since: string }; answer: StudyState }
  /** Resume a stopped study */
  'POST /v1/studies/:study/resume': { params: { study: string }; answer: StudyState }
  /** Stop a study and its trials */
  'POST /v1/studies/:study/stop': { params: { study: string }; answer: StudyState }
  /** List this node's pipelines */
  'GET /v1/steps': {
    answer: {
      steps: Array<StepsState>
      /** what cannot be read or resumed, with the cause and the next step; absent if there is none */
      damaged?:
        | Array<{
            name: string
            message: string
          }>
        | undefined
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
        job: ProgramJob & {
          maxCostMicro?: number | undefined
          waitMs: number
          replaceSlow?: boolean | undefined
          result?: 'here' | 'provider' | 'both' | undefined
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
  /** Get a pipeline's status */
  'GET /v1/steps/:steps': { params: { steps: string }; answer: StepsState }
  /** Remove a pipeline that is not running, and keep its results */
  'DELETE /v1/steps/:steps': {
    params: { steps: string }
    answer: {
      removed: boolean
    }
  }
  /** Wait until the pipeline changes after version `since` */
  'GET /v1/steps/:steps/wait': { params: { steps: string }; query: { since: string }; answer: StepsState }
  /** Stop a pipeline and its jobs */
  'POST /v1/steps/:steps/stop': { params: { steps: string }; answer: StepsState }
  /** List this node's maps */
  'GET /v1/maps': {
    answer: {
      maps: Array<MapState>
      /** what cannot be read or resumed, with the cause and the next step; absent if there is none */
      damaged?:
        | Array<{
            name: string
            message: string
          }>
        | undefined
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
  /** Get a map's status */
  'GET /v1/maps/:map': { params: { map: string }; answer: MapState }
  /** Remove a map and keep its output */
  'DELETE /v1/maps/:map': {
    params: { map: string }
    answer: {
      removed: boolean
    }
  }
  /** Wait until the map changes */
  'GET /v1/maps/:map/wait': { params: { map: string }; query: { since: string }; answer: MapState }
  /** Resume a map that has ended */
  'POST /v1/maps/:map/resume': { params: { map: string }; answer: MapState }
  /** Stop a map and its jobs */
  'POST /v1/maps/:map/stop': { params: { map: string }; answer: MapState }
  /** List services, with the endpoint and API key for clients */
  'GET /v1/services': {
    answer: {
      address: string
      key: string
      services: Array<ServiceState>
      joined: Array<{
        name: string
        /** the node that serves it */
        peer: string
        models: Array<string>
        expiresAt?: number | undefined
        /** for your own service: where it runs, as in `--on` and in order of preference; `@here` is this node */
        places?: Array<string> | undefined
      }>
      /** what cannot be read or resumed, with the cause and the next step; absent if there is none */
      damaged?:
        | Array<{
            name: string
            message: string
          }>
        | undefined
      batches?:
        | Array<{
            batch: string
            /** name of its API key; absent for local clients */
            key?: string | undefined
            /** number of requests */
            total: number
            /** how many of them have a result */
            done: number
            /** the limit of its key that pauses it; it needs no replica meanwhile */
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
  /** Start a service, or update the service with this name without downtime */
  'POST /v1/services': {
    body: {
      name: string
      job: ProgramJob
      port: number
      health?: string | undefined
      targetRequests?: number | undefined
      idleMs?: number | undefined
      warm?: string | undefined
      budgetMicroPerHour?: number | undefined
      endsAt?: number | undefined
      maxRequests: number
      parallelRequests?: number | undefined
      loadMs: number
      /** the time zone of `warm`; default: the node's */
      timeZone?: string | undefined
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
  /** Get the status of a service and its replicas */
  'GET /v1/services/:service': { params: { service: string }; answer: ServiceState }
  /** Change the number of replicas and `parallelRequests`. 0 replicas scales the service to zero */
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
  /** Chat with a served model. The response is streamed in OpenAI's format */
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
  /** Wait until the service changes */
  'GET /v1/services/:service/wait': { params: { service: string }; query: { since: string }; answer: ServiceState }
  /** Allow an update that needs brief downtime because there is no capacity for an extra replica */
  'POST /v1/services/:service/replace': { params: { service: string }; answer: ServiceState }
  /** List other people's API keys and invitations, with their usage */
  'GET /v1/sharing/keys': {
    answer: {
      keys: Array<ApiKey>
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
    answer: ApiKey & {
      key: string
    }
  }
  /** Revoke an API key or an invitation */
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
    answer: ApiKey & {
      invitation: string
    }
  }
  /** Accept an invitation to another node's service */
  'POST /v1/sharing/joined': {
    body: {
      /** several, separated by commas, are tried in order */
      invitation: string
      name?: string | undefined
      /** for your own service: where it runs, as in `--on` */
      on?: string | undefined
      /** with `on`: use it only while the other places are down */
      isStandby?: boolean | undefined
    }
    answer: {
      name: string
      /** the node that serves it */
      peer: string
      models: Array<string>
      expiresAt?: number | undefined
      /** for your own service: where it runs, as in `--on` and in order of preference; `@here` is this node */
      places?: Array<string> | undefined
    }
  }
  /** Stop using another node's service */
  'DELETE /v1/sharing/joined/:name': {
    params: { name: string }
    query?: { on?: string | undefined }
    answer: {
      left: boolean
    }
  }
  /** Check whether its invitation still works */
  'GET /v1/sharing/joined/:name': {
    params: { name: string }
    query?: { on?: string | undefined }
    answer: {
      isAdmitted: boolean
    }
  }
  /** Accept requests from other machines at this address */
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
  /** Accept requests only from this machine and from invited nodes */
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
}
