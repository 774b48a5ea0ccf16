/** A job as its requester describes it. */
import type { Preference } from './market/ranker.ts'
import type { JobVolume } from './market/volumes.ts'
import type { Blob, Dataset, Digest, JobId, PeerId, Requirements } from './messages/messages.ts'
import type { PriceRange } from './payment/prices.ts'
import type { Split, Stage } from './fit/split.ts'

/** What the user asked for, as the requester's node stores it. */
export interface JobSpec {
  name: string
  needs: Requirements
  command: string[]
  archive: Blob
  /** The digest with which providers verify an incremental upload of the archive. See `Award.groupList`. */
  groupList?: Digest
  /** The requirements file, whose digest is `needs.requirements`. */
  requirements?: Blob
  /** Explains to the user how `needs.gpus.minDriver` was derived from the requirements. Absent if the user set it. */
  driverReason?: string
  /** Fallback requirements, tried in order if the job cannot start. Without any, the job fails. */
  otherwise?: Demands[]
  /** What to try, in order of preference, if no provider can take the job with any of those requirements. */
  alternatives?: Alternative[]
  /** Set on the fallback of a job that may run without its project's packages. */
  withoutPackages?: true
  /** Data sets that the members fetch while the job runs. Default: none. */
  data?: Dataset[]
  /** The image in which the program runs. Its list of files is `needs.image.list`. Default: none. */
  image?: Dataset
  /** How long to keep retrying while all providers are busy. With 0, the job fails immediately. */
  waitMs: number
  /** Whether it outwaits busy or closed providers for `PROVIDER_WAIT_MS`. `waitMs` then limits only other delays. */
  waitsWhileBusy?: boolean
  /** Stop after the ranking and show the plan. Nothing is committed. */
  dryRun: boolean
  /** Wait for `confirmPlan` before Awards are sent. */
  confirm: boolean
  /**
   * With `minNodes`: the limit on consecutive restarts without progress (README, section 9.1). Default: the node's
   * setting.
   */
  maxRestarts?: number
  /** Whether a straggler may be replaced by another provider. @default false */
  replaceSlow?: boolean
  /**
   * Whether the job is worth running while its providers cannot reach the requester (README, section 9). False for
   * replicas and dev sessions.
   */
  outlastsSilence?: boolean
  /**
   * Whether its workload resubmits it if it is lost. It then waits for unresponsive providers only while no other
   * provider is reachable.
   */
  isRetried?: boolean
  /** The most money that all its leases may cost together. Default: only the monthly limit applies. */
  maxCostMicro?: number
  /** The providers' prices at submission. Empty until a search has found some. Absent if they were not recorded. */
  prices?: PriceRange[]
  /** Whether the job rejects bids above the highest of `prices`. */
  hasCeiling?: boolean
  times?: JobTimes
  /** @default fast */
  prefer?: Preference
  /** How many bids to wait for, within the bidding window. Simulations set it to study rankings. */
  bidsWanted?: number
  /** The job's deadline (wall clock), if any. */
  doneBy?: number
  /** Only providers that meet all of these rules learn of the job. Default: anyone who is not banned. */
  only?: AudienceRule[]
  /** Directories that providers keep for later jobs. Default: none. */
  volumes?: JobVolume[]
  /** Providers that have held one of the job's named volumes. They get the offer directly. */
  volumeHolders?: PeerId[]
  /** If no single GPU fits `needs`, the model is split across the user's own machines and those of friends. */
  split?: Split
  /** The layer assignment of the job that this one replaces. Its members keep their layers if possible. */
  earlierStages?: Stage[]
  /** Members can run code in each other's sandboxes, so the plan warns about strangers. */
  trustsMembers?: boolean
  /** Set if the job should run at its user's paths. Providers that cannot mount them are ranked last. */
  inPlace?: true
  /** Set if the members should see one directory. Providers that cannot mount it are ranked last. */
  oneDirectory?: true
}

/** A job that must succeed before another is offered. */
export interface AwaitedJob {
  job: JobId
  name: string
}

/** Allows a provider that matches any of its fields. */
export interface AudienceRule {
  /** The rule's source, for display: `--only anna`. */
  label: string
  /** `friends` includes `mine`. */
  group?: 'mine' | 'friends'
  /**
   * Friend names as in `Contacts.friends`, or the name for attested machines.
   */
  names: string[]
  peers: PeerId[]
  /** Set if the user has chosen no rule. */
  isDefault?: true
}

/** A job's hardware and package requirements. */
export type Demands = Pick<JobSpec, 'needs' | 'requirements' | 'driverReason' | 'withoutPackages'>

/** What a job gives up in an `Alternative`. */
export interface Concessions {
  /** It installs PyPI's build of torch instead of the user's. */
  pypiTorch?: true
  /** It accepts drivers below this one, which its vLLM needs for some kernels. */
  driverBelow?: string
}

/** Replaces a job's requirements and their fallbacks. */
export interface Alternative {
  concessions: Concessions
  choices: [Demands, ...Demands[]]
}

/** The user's timeouts for one job. A missing value means the requester's default. */
export interface JobTimes {
  /** The maximum time for collecting bids. */
  bidsMs?: number | undefined
  /** The minimum time allowed for preparation (environment, transfer), even if bids estimate less. */
  prepareMs?: number | undefined
  /** The time allowed between the Lease and Started messages, after preparation. */
  startMs?: number | undefined
  /** How long a provider keeps running the job without a signed renewal. */
  orphanMs?: number | undefined
  /** How long a result is kept for its requester. */
  retentionMs?: number | undefined
  /** How long the program may save its work when it is stopped. */
  graceMs?: number | undefined
  /** How long the sandbox of a failed program is kept for debugging. */
  holdMs?: number | undefined
}
