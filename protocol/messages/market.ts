/**
 * The messages that lead up to a hold (a short reservation of units): adverts, offers, bids, awards, grants and
 * refusals.
 */
import type {
  Blob,
  Digest,
  AttemptRef,
  LeaseRef,
  PeerId,
  Requirements,
  Signed,
  UdpReach,
  UnitOffer,
  Versions
} from './common.ts'
import type { SpeedNote, ReceiptSignature } from './end.ts'
import type { Address, Payee, Payment, Voucher } from './payment.ts'

/** A signed, expiring description of a provider, with a sequence number. DHT nodes store it (`/swarm/advert/1.0.0`). */
export interface ResourceAdvert {
  type: 'resourceAdvert'
  seq: number
  name: string
  region: string
  units: UnitOffer[]
  freeUnits: number
  diskMib: number
  priceMicroPerGpuHour: number
  versions: Versions
  addrs: string[]
  /** Milliseconds from `issuedAt` until the advert expires, at most 10 min. 0 removes the advert (a tombstone). */
  ttlMs: number
  /**
   * Free-form attributes for display, such as the driver version. Requesters also interpret some (README, section 4).
   */
  notes: Record<string, string>
  /** Absent: the price is in credits. */
  payment?: Payment
}

/**
 * A call for proposals (Contract Net): asks providers for bids. At most 1 KiB with its signature. Sent by gossip, and
 * directly to candidates.
 */
export interface JobOffer extends AttemptRef {
  type: 'jobOffer'
  name: string
  needs: Requirements
  addrs: string[]
  trace: string
  /**
   * Sampling: only one in this many matching providers responds to a gossiped offer. 0 or 1 means all. A direct offer
   * always gets a response.
   */
  oneIn: number
  /** The requester will queue at busy providers, and respond to `Free`. Otherwise the job is not queued. */
  waits?: boolean
  /** Asks a busy provider to state its price in its Refusal. */
  asksPrice?: boolean
  /** The requester only asks for the price, and no Award follows. */
  isInquiry?: boolean
  /** Busy providers for which the requester wants an `Introduction`. Sent only to peers that owe it compute. */
  introduceAt?: PeerId[]
  turn?: Turn
}

/** What a job's rank follows from. The requester states it, so that all providers agree. */
export interface Turn {
  queuedAt: number
  /** When the job's age began: see `restartsAge`. */
  sinceAt: number
  /** The GPUs that the requester holds in a private network, or for a job without GPUs, its leases without GPUs. */
  inUse: number
  /** Asks the provider to have the units free after this time. Such an offer gets no response. */
  claimInMs?: number
  /** How many GPUs its user's limit must have left, if that differs from the job's size. */
  adds?: number
}

/** How many GPUs the sender's jobs hold. Sent to the members of a network that limits each person's GPUs. */
export interface GpusInUse {
  type: 'gpusInUse'
  gpus: number
}

/** How a provider treats a job whose requester is offline. */
export interface AbsencePolicy {
  /** Whether it honors `Terms.unattended` for this requester. */
  knowsRequester: boolean
  /** The owner's cap on how long a lease survives without its requester. 0: no cap. */
  maxMs: number
}

/** A number of GPUs that a provider could lease to a job that asks for a total. */
export interface GpuCount {
  count: number
  isFree: boolean
  /** For a count that is not free: as `Refusal.startsInMs`. */
  startsInMs?: number | undefined
}

export interface Bid extends AttemptRef {
  type: 'bid'
  /** What this provider would lease for one node. */
  units: UnitOffer[]
  priceMicroPerGpuHour: number
  /** Time until the work could begin here, e.g. to build an environment. 0: ready now. */
  startWaitMs: number
  /** This provider's estimate of its download rate from the requester. */
  transferBytesPerSecond: number
  validMs: number
  name: string
  region: string
  versions: Versions
  addrs: string[]
  /** This provider's UDP reachability. Absent or empty if unknown. */
  udp?: UdpReach | ''
  /** How many relays for tunnels this provider can use. */
  relays?: number
  /** Requesters' signed measurements of this provider's speed. */
  speeds?: Array<Signed<SpeedNote>>
  /** How many bytes of the job's image this provider still has to download. */
  imageBytes?: number
  /** The requester's volumes at this provider. Offers do not name volumes, because offers are public. */
  volumes?: Array<{ name: string; sizeBytes: number }>
  /** About how much of the archive the provider has from this requester's earlier jobs. */
  heldArchiveBytes?: number
  /**
   * For a split (a model divided by layers across providers): the provider's space for datasets, which limits its part
   * of the model.
   */
  dataRoomMib?: number
  /** For a split: the provider has a larger GPU than the one in this bid. It is busy, but worth waiting for. */
  largerGpuBusy?: boolean
  /** How many of the provider's GPUs would stay free beside this job. Strangers are not told. */
  gpusLeft?: number
  /** For a total of GPUs: each count that fits. `units` are those of the largest free one. */
  gpuCounts?: GpuCount[]
  /** Set if the job is queued here for a larger count. */
  queued?: Pick<Refusal, 'line' | 'queue'>
  absence?: AbsencePolicy
  /** Absent: the price is in credits. */
  payment?: Payment
}

export const RefusalCode = {
  notAllowed: 'not-allowed',
  busy: 'busy',
  gpuModel: 'gpu-model',
  gpuMemory: 'gpu-memory',
  gpuCount: 'gpu-count',
  gpuCompute: 'gpu-compute',
  driver: 'driver',
  claimed: 'claimed',
  cpus: 'cpus',
  memory: 'memory',
  region: 'region',
  price: 'price',
  term: 'term',
  limit: 'limit',
  archive: 'archive',
  disk: 'disk',
  environment: 'environment',
  hub: 'hub',
  feature: 'feature',
  isolation: 'isolation',
  image: 'image',
  packages: 'packages',
  egress: 'egress',
  versions: 'versions',
  udp: 'udp',
  noRuntime: 'no-runtime',
  draining: 'draining',
  preempted: 'preempted',
  unknown: 'unknown',
  holdExpired: 'hold-expired',
  superseded: 'superseded',
  notMember: 'not-member',
  outdated: 'outdated',
  badRequest: 'bad-request'
} as const

export type RefusalCode = (typeof RefusalCode)[keyof typeof RefusalCode]

/** A refused request, with the reason. With `final`, retrying is pointless. Otherwise retry after `retryAfterMs`. */
export interface Refusal extends AttemptRef {
  type: 'refusal'
  /** The type of the refused request. A Bid is refused only for a price above the job's ceiling, which is `asked`. */
  of: 'jobOffer' | 'bid' | 'award' | 'commit' | 'renewAsk' | 'withdraw' | 'free' | 'heartbeat'
  code: RefusalCode
  field: string
  /** The requested value of `field`, as display text. */
  asked: string
  /** The available value of `field`, as display text. */
  have: string
  retryAfterMs: number
  final: boolean
  /** Set if only a pause or the provider's hours stand in the way. `final` is true then: only a job that waits asks again. */
  closure?: Closure
  /**
   * The queue length: the number of queued requesters, including this one. If above 0, the provider will send Free when
   * the requester is next.
   */
  line?: number
  /** The job's position in the queue. The provider resends the Refusal when that changes. */
  queue?: QueuePlace
  /** When the job could start here, by the time limits of leases and earlier claims. Absent if it may not claim. */
  startsInMs?: number
  /** The units are free but claimed. With a time limit up to this, the job would start now. */
  backfillMs?: number
  /** For a total of GPUs: each count that fits. */
  gpuCounts?: GpuCount[]
  /** What the provider would bid once it is free and can be paid. Only if the offer has `asksPrice`. */
  price?: Pick<Bid, 'priceMicroPerGpuHour' | 'payment'>
}

/** Why a provider that fits takes a job only later. `opensAt` is absent during a pause without an end. */
export interface Closure {
  isPaused: boolean
  opensAt?: number
}

/**
 * A job's position in a provider's queue. It counts only the jobs that wait for the same kind of unit: GPUs, or the
 * CPU.
 */
export interface QueuePlace {
  /** The number of queued jobs, including this one. */
  jobs: number
  /**
   * The position, where 1 is next. Absent if the order is decided by lottery, or by allowances (how much usage each
   * requester's reputation entitles it to with priority).
   */
  place?: number
  /** Set if the job waits because its user may hold only this many GPUs. It has no place then, and delays nobody. */
  gpuLimit?: number
}

/** The `field` of a refusal that is due to the user's limit. `asked` are the job's GPUs, and `have` is the limit. */
export const GPU_LIMIT_FIELD = 'gpuLimit'

/** The `field` of a `term` refusal that is due to the network's longest time, and not the provider's own. */
export const TIME_LIMIT_FIELD = 'timeLimitMs'

/** A job leaves a queue by refusing `free` with this `field`. Sent only to providers that reported a queue position. */
export const LEAVES_QUEUE_FIELD = 'queue'
/** A job withdraws its claim, and stays in the queue, by refusing `free` with this `field`. */
export const WITHDRAWS_CLAIM_FIELD = 'claim'

/**
 * Notifies a queued requester that units are reserved for its job for 2 s. It responds with an offer, or with a Refusal
 * if it no longer needs them. Sent only if the offer had `waits`.
 */
export interface Free extends AttemptRef {
  type: 'free'
}

/**
 * Requests a hold. Resent with the same (job, attempt) until there is a response. A duplicate always gets the recorded
 * response.
 */
export interface Award extends AttemptRef {
  type: 'award'
  /** Numbers the rounds of Awards for replacement members in a running attempt, from 1. */
  round?: number
  name: string
  needs: Requirements
  priceMicroPerGpuHour: number
  archive: Blob
  /**
   * The SHA-256 of the archive's group list (the sizes and hashes of its compressed parts), with which an incremental
   * upload (a patch) is verified. Absent if there is no patch.
   */
  groupList?: Digest
  trace: string
  /** Absent: the price is in credits. */
  payment?: Payment
  /** The requester's wallet, if the lease is paid through a channel. */
  payer?: Address
  /** In a network that limits GPUs: how many the requester holds if this and its other open Awards succeed. */
  wouldHold?: number
}

/**
 * Grants a hold. It is binding for `holdTtlMs` after the provider journalled it, unless another job preempts it.
 * Competing gangs are prioritized by hash, and the larger hash wins.
 */
export interface LeaseGrant extends LeaseRef {
  type: 'leaseGrant'
  requester: PeerId
  units: UnitOffer[]
  holdTtlMs: number
  priceMicroPerGpuHour: number
  versions: Versions
  addrs: string[]
  /** The introducer, if the requester got the units through an `Introduction`. */
  introducedBy?: PeerId
  absence?: AbsencePolicy
  /** The provider's longest term, if that shortens a job with the default term. */
  maxTermMs?: number
  /** Absent: the price is in credits. */
  payment?: Payment
  /** Set if the lease is paid through a channel. */
  payee?: Payee
  /** The channel's highest voucher, for a requester that was restored from a backup. */
  voucher?: Voucher
}

/**
 * A credit transfer (README, section 5.2): requester `to` may spend `unitMs` of the signer's allowance at provider
 * `at`, against what the signer owes it. Valid for one job; `unitMs` is in ms of the reference GPU.
 */
export interface Introduction extends AttemptRef {
  type: 'introduction'
  to: PeerId
  at: PeerId
  unitMs: number
  expiresAt: number
}

/** A queued requester presents an introduction to the provider that it names. */
export interface IntroductionShown extends AttemptRef {
  type: 'introductionShown'
  introduction: Signed<Introduction>
}

/** From the provider to the introducer: the job of `to` has started or, with a receipt, ended after using `usedMs`. */
export interface IntroductionUsed extends AttemptRef {
  type: 'introductionUsed'
  to: PeerId
  usedMs: number
  receipt: Signed<ReceiptSignature> | undefined
}
