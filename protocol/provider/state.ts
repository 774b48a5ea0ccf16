/**
 * The state of a provider. `table` is the fold of the durable records. `live` comes from volatile records and is empty
 * after a restart. Fields that end in `Mono` are monotonic times, and those that end in `At` are wall-clock times.
 */
import type { PoolState } from '../pool/state.ts'
import type { HeldArchive } from '../messages/held-archives.ts'
import type { LeaseKey } from '../effects.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import type {
  Blob,
  Commit,
  Digest,
  EndCause,
  Endpoint,
  PathHints,
  JobId,
  Lease,
  LeaseEnd,
  LeaseGrant,
  Loss,
  Outcome,
  PeerId,
  ProgramReport,
  ReceiptSignature,
  Refusal,
  Requirements,
  Result,
  Signed,
  SpeedNote,
  TunnelOffer,
  UnitId,
  Reason
} from '../messages/messages.ts'
import type { CopyPhase, GangPhase, TunnelPhase } from './gang-phases.ts'
import { type Bids, NO_BIDS } from './bids.ts'
import type { LeasePhase } from './lease-phases.ts'
import type { Introducer, WaitQueue } from './queue-state.ts'
import type { SyncState } from '../messages/sync.ts'
import type { ScalarBatch } from '../messages/scalars.ts'
import type { Channel } from '../payment/channel.ts'
import type { WalletInfo } from '../payment/policy.ts'
import type { Voucher } from '../messages/payment.ts'

/**
 * A lease's usage up to the start of its ending, plus any paid grace period. `unitMs` is units × milliseconds. Usage
 * that stayed unsigned for longer than the lease's TTL is excluded.
 */
export interface Usage {
  startedAt: number
  endedAt: number
  unitMs: number
  signedUnitMs: number
}

/**
 * A row of the lease table. It begins as a hold (a short reservation of units), becomes a lease, and stays for a while
 * after the end to answer repeated messages.
 */
export interface LeaseRow {
  lease: LeaseKey
  job: JobId
  attempt: number
  /** This provider's sequence number for the hold and its lease. */
  epoch: number
  requester: PeerId
  trace: string
  name: string
  /** The recorded response to the Award. */
  grant: LeaseGrant
  /** Set if the lease is paid through a channel. */
  channel?: Channel
  needs: Requirements
  archive: Blob
  phase: LeasePhase
  /** When the hold began. `sinceMono` is when the current phase began. */
  heldMono: number
  sinceMono: number
  /** Why the hold ended. From then on it is the recorded response to the Award. */
  refusal?: Refusal
  commit?: Commit
  digest?: Digest
  startedMono?: number
  startedAt?: number
  /** With `perNode`: how this member's own process ended. */
  exited?: Outcome
  /** The `round` of the Award, which is set if it recruits a replacement member. */
  round?: number
  /** Training has started, and can now survive the loss of any member. */
  resilient?: true
  /** The number of the last TermAsk that was accepted. Its term has replaced that of `needs`. */
  termNumber?: number
  /** Each signer's latest sequence number, and the largest signed usage. */
  renewals: { numbers: Record<PeerId, number>; unitMs: number }
  /** Set once the lease starts to end. `apart` is the member that this one could not connect to. */
  ending?: Reason & { cause: EndCause; apart?: PeerId; usage?: Usage }
  end?: LeaseEnd
  endedAt?: number
  /** The peers that have acknowledged `end`. */
  acked: PeerId[]
  /** The requester's countersignature on the receipt. */
  signature?: Signed<ReceiptSignature>
  /** Why the requester did not countersign. */
  dispute?: string
  /** The peer that lets the requester use its credit at this provider (an introduction), and the amount. */
  introduced?: Introducer
  /** A copy of the result was kept here and then removed. A late repeat of the Result must not create another one. */
  copied?: true
  /** The job's name, command and log lines have been removed. */
  erased?: true
}

/** A gang (the members of one attempt), as its lead stores it. */
export interface Gang {
  lease: LeaseKey
  job: JobId
  attempt: number
  epoch: number
  requester: PeerId
  trace: string
  phase: GangPhase
  commit: Commit
  digest: Digest
  /** The signed Lease from each member's Ready message. */
  readys: Record<PeerId, Signed<Lease>>
  /** The members' signed Leases. Set once the attempt has started. */
  started?: Array<Signed<Lease>>
  startedMono?: number
  outcome?: Outcome
  outcomeAt?: number
  /** The program's last progress report. It goes into the Result, in case the requester was offline. */
  lastReport?: ProgramReport | undefined
  scalars?: ScalarBatch
  sync?: SyncState
  /** With `perNode`: how the members' processes exited, in the order in which the lead learned of it. */
  exits?: Array<{ peer: PeerId; outcome: Outcome; mono: number }>
  /**
   * Set while a failed program's sandbox is kept for debugging, since `mono`. `outcome` becomes the attempt's outcome,
   * whatever ends it.
   */
  held?: { outcome: Outcome; mono: number }
  /** How each member's lease ended. `detail` is only kept if the cause is a lack of memory. */
  ends: Record<PeerId, { cause: EndCause; detail?: string; output?: Blob }>
  /** Members that the attempt continued without, in order of loss. */
  lost?: Loss[]
  /** The program's log, packed at the lead. */
  log?: Blob
  result?: Result
  /** The peers that have acknowledged the result. */
  acked: PeerId[]
}

/**
 * A backup copy of a result, which the next delegate after the lead stores. Delegates are the members in their role as
 * signers while the requester is offline.
 */
export interface Copy {
  lease: LeaseKey
  job: JobId
  attempt: number
  phase: CopyPhase
  /** The lead of the attempt. */
  driver: PeerId
  requester: PeerId
  result: Result
  keptAt: number
  retentionMs: number
}

/**
 * An introduction issued by this peer, which lets a requester use this peer's credit at another provider. The credit is
 * refunded at `untilAt` unless the provider reports its use.
 */
export interface Issued {
  /** The requester that was introduced. */
  to: PeerId
  /** The provider that it was introduced to. */
  at: PeerId
  unitMs: number
  attempt: number
  untilAt: number
  termMs: number
}

export interface ChannelAccount {
  channel: Channel
  /** The voucher with the highest total. */
  voucher?: Voucher
  /** The earnings of all leases, past ones too. It decreases if a lease ends up unbilled. */
  earnedMicro: number
  /** The highest that `earnedMicro` has been. */
  peakMicro: number
}

/** The durable part of the state, which a replay restores. */
export interface ProviderTable {
  /** The last epoch that was used. 0 in a fresh store. */
  epoch: number
  /** The end of the last signed interval of each unit (`unitTimeOf`). Absent before the first receipt. */
  signedUntil?: Record<UnitId, number>
  leases: Record<LeaseKey, LeaseRow>
  gangs: Record<LeaseKey, Gang>
  copies: Record<LeaseKey, Copy>
  /** Introductions by this peer whose use is not known yet, by job. Absent before the first. */
  introductions?: Readonly<Record<JobId, Issued>>
  /** When each requester with a lease here was last seen to need an update. Absent if none ever was. */
  outdatedAt?: Readonly<Record<PeerId, number>>
  /** Payment channel accounts, keyed by `channelKey`. Absent before the first payment. */
  channels?: Readonly<Record<string, ChannelAccount>>
}

/** The tunnel to another member, as this member sees it. */
export interface Tunnel {
  peer: PeerId
  phase: TunnelPhase
  initiate: boolean
  presharedKey: Uint8Array
  /** When the wait for the first packet began. */
  openMono?: number
}

/** The latest progress line of an environment build, and its time. */
export interface Preparing {
  line: string
  mono: number
}

type InitialMember = typeof NEW_MEMBER

/** The volatile state of this member in one lease. A restart loses it, but also ends the lease. */
export interface MemberState extends InitialMember {
  prepared?: { publicKey: Uint8Array; endpoints: Endpoint[] } & PathHints
  /** The signed envelope of the Commit's `relayCommit`, which is presented to relays. */
  commitBytes?: Uint8Array
  joinedMono?: number
  /** The Ray token of the attempt, once it is known. */
  token?: Uint8Array
  /** The last report of the program that was sent to the requester. */
  lastReport?: ProgramReport
  /** A summary of the scalars that the program has logged. */
  scalars?: ScalarBatch
  /** At the Ray head: the number of changes to the run's storage. */
  stored?: number
  /** See `Heartbeat.checkpointAttempt`. */
  checkpointAttempt?: number
  /** Before Started: the progress of this member's environment build. */
  preparing?: Preparing
  /** Before Started: the latest build progress from another member. */
  othersPreparing?: Preparing
  /** When each silent member was last confirmed to be slow rather than dead. */
  slowMono?: Record<PeerId, number>
  /** When each member's node was last found dead, or without the attempt. */
  goneMono?: Record<PeerId, number>
  /** At the lead: how many members Ray's pending demand needs in all. */
  nodesWanted?: number
  /** For a map's worker: the units that its user last said she holds in all. */
  unitsInUse?: number
  /** The status that each member's training process has reported. Only the lead has entries for other members. */
  syncs?: Record<PeerId, SyncState>
  /** At the lead: when training processes began to exclude a member that has not been declared lost. */
  disputeMono?: number | undefined
  /** At the lead: the member that ended the attempt by announcing its stop. Its LeaseEnd is still to come. */
  stopping?: PeerId
  /** The payment channel's latest balance. Set once the balance has been enough to cover this lease. */
  deposit?: { balanceMicro: number; readMono: number }
  /** Whether the last read of the channel has failed. */
  isChainUnreadable?: boolean
  /** When the paid grace period ended, or its deadline if it is still running. */
  graceEndMono?: number
  /** After a removal from the network: when the program is killed, whatever grace period it asked for. */
  killMono?: number
}

/** The volatile part of the state, which is empty after a restart. */
export interface ProviderLive {
  settings?: ProviderSettings
  advertSeq: number
  /** The highest epoch seen in messages signed by this node, if it is above the journal's. */
  epochSeen?: number
  /** When this process resumed from an existing journal (wall clock). */
  restartedAt?: number
  announceMono: number
  /** Bids that are still valid. */
  bids: Bids
  /** Refused Awards. Keys are `requester/job/attempt`. */
  refused: ReadonlyArray<{ key: string; refusal: Refusal; mono: number }>
  /** Each requester's download rate in bytes per second, most recent last. A moving average with weight 0.5. */
  rates: Record<PeerId, number>
  /** The archives cached for incremental uploads. */
  archives?: readonly HeldArchive[]
  members: Record<LeaseKey, MemberState>
  /** Requesters' signed measurements of this provider's speed, newest first. */
  speeds: ReadonlyArray<Signed<SpeedNote>>
  /** Retry counts by timer key. */
  repeats: Record<string, number>
  /** Queued requesters and their reservations. Absent until the first one is queued. */
  queue?: WaitQueue
  /** The jobs that the owner has refused, oldest first. */
  refusedJobs?: readonly JobId[]
  pool?: PoolState
  wallet?: WalletInfo | undefined
  /** Whether this node is in a private network. */
  isPrivate?: boolean
  /** In a network that limits GPUs: how many each node last said that it holds, by its clock and by this one. */
  gpusInUse?: Readonly<Record<PeerId, { gpus: number; issuedAt: number; mono: number }>>
}

/** The state of a provider. Only `apply` creates new ones; nothing changes an existing one. */
export interface ProviderState {
  table: ProviderTable
  live: ProviderLive
}

/**
 * The initial member state. `meshed` means that all tunnels are up, `beats` counts heartbeat rounds, and
 * `stragglersOver` means that the lead has stopped waiting for late members to end.
 */
const NEW_MEMBER = {
  /** TunnelOffers that arrived before this member was leased and prepared, by sender. */
  earlyOffers: {} as Record<PeerId, Signed<TunnelOffer>>,
  tunnels: {} as Record<PeerId, Tunnel>,
  meshed: false,
  work: 'none' as 'none' | 'starting' | 'ready',
  workMono: 0,
  readySent: false,
  beats: 0,
  beatMono: 0,
  /** When the last message about this lease arrived from each peer (monotonic clock). */
  heard: {} as Record<PeerId, number>,
  /** With `perNode`, at the lead: the last lines of each other member's process, in case that member is lost. */
  lastLines: {} as Record<PeerId, string[]>,
  /** At the last heartbeat all other members were silent, and there were at least two of them. */
  cutOff: false,
  /** The members that are lost according to the latest list from the lead, or that the network has removed. */
  lost: [] as PeerId[],
  /** At the lead: the latest member list version that each peer has acknowledged. */
  listed: {} as Record<PeerId, number>,
  /** Peers that have confirmed Started. */
  confirmed: [] as PeerId[],
  /** Whether the requester has answered since the attempt's outcome. */
  answered: false,
  /** RenewAsks sent since the last renewal. */
  renewAsks: 0,
  /** At a delegate: the number of the last renewal signed for each member. */
  signed: {} as Record<PeerId, number>,
  stragglersOver: false,
  endingMono: 0
}

/** The state of a member at the beginning of its lease. */
export const INITIAL_MEMBER_STATE: Readonly<MemberState> = Object.freeze(NEW_MEMBER)

/** The state of a provider with a fresh store. */
export function initialState(): ProviderState {
  return {
    table: { epoch: 0, leases: {}, gangs: {}, copies: {} },
    live: { advertSeq: 0, announceMono: 0, bids: NO_BIDS, refused: [], rates: {}, members: {}, speeds: [], repeats: {} }
  }
}

export function leaseKey(job: JobId, attempt: number): LeaseKey {
  return `${job}/${attempt}`
}

/** The SHA-256 of this key is the gang hash, which breaks ties between competing holds. */
export function attemptKey(requester: PeerId, job: JobId, attempt: number): string {
  return `${requester}/${job}/${attempt}`
}
