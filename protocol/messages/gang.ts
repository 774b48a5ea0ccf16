/** Messages that turn holds into a running gang: the Commit and its leases, the tunnels, and the start. */
import type {
  Blob,
  Dataset,
  Digest,
  Egress,
  Endpoint,
  OfAttempt,
  OfLease,
  PathHints,
  PeerId,
  Signed,
  UnitId
} from './common.ts'
import type { LeaseGrant } from './market.ts'
import type { Loss } from './running.ts'

export interface Terms {
  termMs: number
  leaseTtlMs: number
  renewEveryMs: number
  orphanMs: number
  /** Asks for the whole term instead of `orphanMs` (`fit/absence.ts`). */
  unattended?: boolean
  /** The maximum time from Lease to Started. */
  phaseTimeoutMs: number
  /** How long the result of a finished job is kept for its requester. */
  retentionMs: number
  /** How long the program may save its work when it is stopped. 0 or absent: `GRACE_MS` (`limits.ts`). */
  graceMs?: number
  /** The requester renews paid leases during their grace period. */
  paysGrace?: boolean
  /** How much of a lease that is billed in a statement needs no further renewal, including its billed grace period. */
  advanceMs?: number
  /** How long a failed program's lease and sandbox are kept for debugging. */
  holdMs?: number
  /**
   * The largest result that the requester takes from each member, before it is compressed. 0 or absent:
   * `OLD_RESULT_BYTES`, as in older versions.
   */
  resultBytes?: number
}

/** The result size limit of requesters that send no `resultBytes`. */
export const OLD_RESULT_BYTES: number = 512 * 1024 * 1024

/**
 * An entry of the signed member list. Indices start at 1 and are never reused in a job; the overlay address is
 * 100.64.(i>>8).(i&255).
 */
export interface Member {
  peer: PeerId
  index: number
  name: string
  addrs: string[]
  grant: Signed<LeaseGrant>
  /** For a member that was added to a running attempt: the rank that it takes. */
  replaces?: number
}

/** From the requester to all members, with the grants of all of them. A member answers with its Lease. */
export interface Commit extends OfAttempt {
  type: 'commit'
  name: string
  members: Member[]
  head: PeerId
  driver: PeerId
  /** The lead first, then the others in list order. */
  delegates: PeerId[]
  terms: Terms
  command: string[]
  archive: Blob
  trace: string
  /** The requirements file at the requester, if the job has one. */
  requirements: Blob | undefined
  perNode: boolean
  egress: Egress
  minNodes: number
  data: Dataset[]
  /** Peers that may hold the run's storage from an earlier attempt, the best first. */
  storage: PeerId[]
  /** The program's container image, if any, with its display name. */
  image?: Dataset | undefined
  /** A copy without the job's content, which members show to tunnel relays. Absent: they show this Commit. */
  relayCommit?: Signed<Commit> | undefined
  /** Set if this Commit changes the members or the lead of a running attempt. Revisions count from 1. */
  amendment?: { revision: number; lost: Loss[] }
  /** Whether the requester knows the Scalars message. */
  readsScalars?: boolean
  /** Set if a model is split: the layers by rank, and the dataset of which members fetch only their part. */
  split?: { layers: number[]; data: string; firstHasData: boolean }
}

export interface Lease extends OfLease {
  type: 'lease'
  requester: PeerId
  units: UnitId[]
  ttlMs: number
  termMs: number
  priceMicroPerGpuHour: number
  /** The digest of the Commit's body. All leases of a gang contain the same one. */
  commit: Digest
}

/**
 * The initiator of a pair sends this once its WireGuard device exists and its lease is journalled. The initiator is the
 * peer whose id has the smaller SHA-256.
 */
export interface TunnelOffer extends OfLease, PathHints {
  type: 'tunnelOffer'
  publicKey: Uint8Array
  endpoints: Endpoint[]
  presharedKey: Uint8Array
  /** The attempt's Ray token if the sender is the head, else empty. */
  token: Uint8Array
}

/** From the responder, once its device has the initiator as a peer. */
export interface TunnelAnswer extends OfLease, PathHints {
  type: 'tunnelAnswer'
  publicKey: Uint8Array
  endpoints: Endpoint[]
  token: Uint8Array
}

/** To the lead: this member is ready to start. Repeated until Started or a Refusal arrives. */
export interface Ready extends OfLease {
  type: 'ready'
  lease: Signed<Lease>
}

/** To the lead at the phase timeout: asks to cancel Ready. The answer is Withdrawn, or Started if it was too late. */
export interface Withdraw extends OfLease {
  type: 'withdraw'
}

export interface Withdrawn extends OfAttempt {
  type: 'withdrawn'
}

/** From the lead to every member and the requester, with the leases of all members. The program starts now, once. */
export interface Started extends OfAttempt {
  type: 'started'
  leases: Array<Signed<Lease>>
  /** For how long the lead will keep the sandbox of a program that fails. 0 or absent: not at all, as in older versions. */
  holdMs?: number
}
