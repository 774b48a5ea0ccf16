/** Messages up to a hold: adverts, offers, bids, awards, grants and refusals. */
import type { Blob, OfAttempt, OfLease, PeerId, Requirements, Signed, UdpReach, UnitOffer, Versions } from './common.ts'
import type { SpeedNote, ReceiptSignature } from './end.ts'

/** A signed and numbered description of a provider that expires. DHT nodes store it (`/swarm/advert/1.0.0`). */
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
  /** Driver version, compute capability and similar facts, for people. */
  notes: Record<string, string>
}

/**
 * A call for proposals (Contract Net): asks providers for bids. At most 1 KiB with its signature. Sent by gossip, and
 * directly to candidates.
 */
export interface JobOffer extends OfAttempt {
  type: 'jobOffer'
  name: string
  needs: Requirements
  addrs: string[]
  trace: string
  /**
   * One in this many of the fitting providers that hear the offer by gossip answers. 0 and 1: all answer. Asked
   * directly, every provider answers.
   */
  oneIn: number
  /** The requester waits for busy providers and understands `Free`. Absent in older versions, which only ask again. */
  waits?: boolean
  /** Busy providers at which the requester would like to be introduced. Only sent to peers that owe it something. */
  introduceAt?: PeerId[]
}

export interface Bid extends OfAttempt {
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
  /** What UDP can do at this provider. Absent or empty: not known. */
  udp?: UdpReach | ''
  /** How many relays for tunnels this provider can use. */
  relays?: number
  /** What requesters wrote about this provider's speed. */
  speeds?: Array<Signed<SpeedNote>>
  /** What this provider still has to fetch of the job's image. */
  imageBytes?: number
  /** The requester's volumes at this provider. Offers name none, because everybody hears them. */
  volumes?: Array<{ name: string; sizeBytes: number }>
  /** About how much of the archive the provider has from this requester's earlier jobs. */
  heldArchiveBytes?: number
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
  archive: 'archive',
  disk: 'disk',
  environment: 'environment',
  hub: 'hub',
  forget: 'forget',
  feature: 'feature',
  only: 'only',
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
  badRequest: 'bad-request'
} as const

export type RefusalCode = (typeof RefusalCode)[keyof typeof RefusalCode]

/** A refused request, with the reason. With `final`, asking again is pointless; otherwise ask after `retryAfterMs`. */
export interface Refusal extends OfAttempt {
  type: 'refusal'
  /** The type of the refused request. */
  of: 'jobOffer' | 'award' | 'commit' | 'renewAsk' | 'withdraw' | 'free'
  code: RefusalCode
  field: string
  asked: string
  have: string
  retryAfterMs: number
  final: boolean
  /**
   * How many requesters wait here, this one included. It is called when its turn comes. Absent or 0: this provider calls
   * nobody.
   */
  line?: number
}

/**
 * A provider that was busy has units for this job now, and keeps them for 2 s. The answer is an offer, or a Refusal if
 * the job needs none any more. Only sent to those whose offer has `waits`.
 */
export interface Free extends OfAttempt {
  type: 'free'
}

/** Asks for a hold. Repeated with the same (job, attempt) until answered; a repeat always gets the recorded answer. */
export interface Award extends OfAttempt {
  type: 'award'
  /** Counts the Awards to replacements in a running attempt, from 1. */
  round?: number
  name: string
  needs: Requirements
  priceMicroPerGpuHour: number
  archive: Blob
  trace: string
}

/**
 * The hold. It is binding until `holdTtlMs` after the provider journalled it, unless a gang with a larger hash takes
 * the units.
 */
export interface LeaseGrant extends OfLease {
  type: 'leaseGrant'
  requester: PeerId
  units: UnitOffer[]
  holdTtlMs: number
  priceMicroPerGpuHour: number
  versions: Versions
  addrs: string[]
  /** Who has introduced the requester, if that is why it got the units. */
  introducedBy?: PeerId
}

/**
 * Helps a peer at a provider that does not know it (README, section 5.2): `to` may take so much at `at`, for what the
 * signer owes it. Valid for one job, in ms of the reference GPU.
 */
export interface Introduction extends OfAttempt {
  type: 'introduction'
  to: PeerId
  at: PeerId
  unitMs: number
  expiresAt: number
}

/** A requester that waits shows an introduction to the provider that it is for. */
export interface IntroductionShown extends OfAttempt {
  type: 'introductionShown'
  introduction: Signed<Introduction>
}

/** The provider tells the one that introduced `to` that the job has begun, and with the receipt how much it took. */
export interface IntroductionUsed extends OfAttempt {
  type: 'introductionUsed'
  to: PeerId
  usedMs: number
  receipt: Signed<ReceiptSignature> | undefined
}
