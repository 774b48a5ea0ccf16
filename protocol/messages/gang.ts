/**
 * Messages that turn holds (short reservations of units) into a running gang (a job's members): the Commit and its
 * leases, the tunnels, and the start.
 */
import type {
  Blob,
  Dataset,
  Digest,
  Egress,
  Endpoint,
  AttemptRef,
  LeaseRef,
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
  /** How long a provider keeps running the job without a signed renewal. */
  orphanMs: number
  /**
   * Requests that the lease survive an offline requester for its whole term, instead of for `orphanMs`
   * (`fit/absence.ts`).
   */
  unattended?: boolean
  /** How long the members wait for a silent one (`fit/outage.ts`). Absent: for seconds. */
  outageMs?: number
  /** The maximum time from Lease to Started. */
  phaseTimeoutMs: number
  /** How long the result of a finished job is kept for its requester. */
  retentionMs: number
  /** How long the program may save its work when it is stopped. 0 or absent: `GRACE_MS` (`limits.ts`). */
  graceMs?: number
  /**
   * For a lease that is billed in a monthly statement: the time that is covered without further renewals, including its
   * billed grace period.
   */
  advanceMs?: number
  /** How long a failed program's lease and sandbox are kept for debugging. */
  holdMs?: number
  /** The maximum uncompressed result size that the requester accepts from each member. 0 or absent: no limit. */
  resultBytes?: number
}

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

/** From the requester to all members, with all of their grants. Each member responds with its Lease. */
export interface Commit extends AttemptRef {
  type: 'commit'
  name: string
  members: Member[]
  /** The member that runs Ray's head node. */
  head: PeerId
  /** The lead, which starts the program. */
  driver: PeerId
  /** The members that may sign renewals for the requester: the lead first, then the others in list order. */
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
  /** Peers that may hold the run's storage from an earlier attempt, in order of preference. */
  storage: PeerId[]
  /** The program's container image, if any, with its display name. */
  image?: Dataset | undefined
  /** A copy without the job's content, which members show to tunnel relays. A single member needs none. */
  relayCommit?: Signed<Commit> | undefined
  /** Set if this Commit changes the members or the lead of a running attempt. Revisions count from 1. */
  amendment?: { revision: number; lost: Loss[] }
  /** Set if amendments may add Ray workers, up to this many members at a time. */
  maxNodes?: number
  /** Set if the members' counts of GPUs may differ. Their grants add up to it. */
  totalGpus?: number
  /**
   * Set if a model is split: the layer count per rank, and the model's dataset, of which each member fetches only its
   * part.
   */
  split?: { layers: number[]; data: string; firstHasData: boolean }
}

export interface Lease extends LeaseRef {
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
export interface TunnelOffer extends LeaseRef, PathHints {
  type: 'tunnelOffer'
  publicKey: Uint8Array
  endpoints: Endpoint[]
  presharedKey: Uint8Array
  /** The attempt's Ray token if the sender is the head, else empty. */
  token: Uint8Array
}

/** From the responder, once its device has the initiator as a peer. */
export interface TunnelAnswer extends LeaseRef, PathHints {
  type: 'tunnelAnswer'
  publicKey: Uint8Array
  endpoints: Endpoint[]
  token: Uint8Array
}

/** To the lead: this member is ready to start. Repeated until Started or a Refusal arrives. */
export interface Ready extends LeaseRef {
  type: 'ready'
  lease: Signed<Lease>
}

/**
 * To the lead at the phase timeout: requests that Ready be cancelled. The response is Withdrawn, or Started if it is
 * too late.
 */
export interface Withdraw extends LeaseRef {
  type: 'withdraw'
}

export interface Withdrawn extends AttemptRef {
  type: 'withdrawn'
}

/** From the lead to every member and the requester, with the leases of all members. The program starts now, once. */
export interface Started extends AttemptRef {
  type: 'started'
  leases: Array<Signed<Lease>>
  /** How long the lead keeps the sandbox of a failed program. 0 or absent: not at all. */
  holdMs?: number
}
