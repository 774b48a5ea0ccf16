/** The IO that a state machine asks its interpreter to do. */
import type {
  Blob,
  Egress,
  Endpoint,
  JobId,
  Member,
  Message,
  Output,
  PathHints,
  PeerId,
  Requirements,
  ResourceAdvert,
  UnitOffer
} from './messages/messages.ts'
import type { PoolAction } from './pool/types.ts'
import type { ChannelEffect } from './payment/channel.ts'

/**
 * Identifies a lease on its provider: `${job}/${attempt}`. Effects and reports about a lease also carry its epoch, a
 * fencing token.
 */
export type LeaseKey = string

/** The other end of a tunnel, as the WireGuard device needs it. */
export interface TunnelPeerSpec extends PathHints {
  peer: PeerId
  index: number
  publicKey: Uint8Array
  presharedKey: Uint8Array
  endpoints: Endpoint[]
  initiate: boolean
  isHead: boolean
}

export type MeshMember = Pick<Member, 'peer' | 'index' | 'name' | 'replaces'>

export type Effect =
  /**
   * The interpreter signs the message with its wall clock and `ttlMs`. A message to this peer itself is delivered as an
   * input.
   */
  | { type: 'send'; to: PeerId; body: Message; ttlMs: number }
  | { type: 'publish'; topics: string[]; body: Message; ttlMs: number }
  /** Replaces a timer with the same key. */
  | { type: 'setTimer'; key: string; afterMs: number }
  | { type: 'clearTimer'; key: string }
  /** Gives the advert to the peers in `audience` alone. Without one, stores it on the DHT. */
  | { type: 'advertise'; advert: ResourceAdvert; audience?: PeerId[] }
  | { type: 'pool'; action: PoolAction }
  /**
   * Finds matching providers, in the DHT and among remembered peers: a random sample, or with `byPrice` the cheapest.
   * The result is a `candidates` report. With `withNeighbors`, a `neighbors` report comes first, at once.
   */
  | {
      type: 'lookup'
      job: JobId
      attempt: number
      needs: Requirements
      limit: number
      byPrice?: true
      withNeighbors?: true
    }
  /**
   * When a hold (a short reservation of units before the lease) is granted: creates the network namespace, keys, tunnel
   * device and sandbox, and downloads the archive, all in parallel.
   */
  | {
      type: 'prepareWork'
      lease: LeaseKey
      epoch: number
      requester: PeerId
      units: UnitOffer[]
      /**
       * The share reserved for a packed job, which shares a CPU unit with other jobs. `units` is then that shared unit.
       */
      slot?: UnitOffer
      archive: Blob
      /** The digest that verifies an incremental upload of the archive, from `Award.groupList`. */
      groupList?: string
      job: JobId
      attempt: number
      trace: string
      /** Default: none. */
      egress?: Egress
      /** Set if the program does not need Ray. */
      withoutRay?: boolean
      /** The minor version of Python that the job asks for. Default: the provider's own. */
      python?: string
    }
  /**
   * After the Commit message: sets this member's address, which follows from its index. The head (the member that runs
   * Ray's head node) also gets 100.64.255.1.
   */
  | {
      type: 'joinMesh'
      lease: LeaseKey
      epoch: number
      self: PeerId
      members: MeshMember[]
      head: PeerId
      /** The signed Commit, which proves membership to relays. */
      commit?: Uint8Array
    }
  /** The running attempt has a new lead or member. `commit` proves the new membership to relays. */
  | { type: 'changeMembers'; lease: LeaseKey; epoch: number; members: MeshMember[]; head: PeerId; commit?: Uint8Array }
  | { type: 'openTunnel'; lease: LeaseKey; epoch: number; peer: TunnelPeerSpec }
  | { type: 'closeTunnel'; lease: LeaseKey; epoch: number; peer: PeerId }
  /** Starts Ray on this member, with the attempt's token. */
  | { type: 'startWork'; lease: LeaseKey; epoch: number; role: 'head' | 'worker'; token: Uint8Array }
  /** At a worker that was added to a running job: starts its raylet, which `startWork` has left out. */
  | { type: 'joinCluster'; lease: LeaseKey; epoch: number }
  /**
   * Starts the program exactly once. Without `rank` it runs on the lead. With `rank` (a `perNode` job) each member
   * starts its own process.
   */
  | { type: 'startProgram'; lease: LeaseKey; epoch: number; command: string[]; requester: PeerId; rank?: number }
  /**
   * Packs the output if `pack` is set, then tears down the lease, cancelling any start in progress. Always followed by
   * a `stopped` report, even if nothing was running.
   * - `graceMs`: time for the program to save its work, capped by this host. Default: almost none.
   * - `afterLead`: keeps this member up until the lead's program exits, so that it can use the grace period too.
   * - `goesOn`: a later attempt may resume from what the program saves.
   */
  | {
      type: 'stopWork'
      lease: LeaseKey
      epoch: number
      pack: boolean
      graceMs?: number
      /**
       * For a paid lease, and after a removal from the network: one deadline for the snapshot and the grace period
       * after it. Repeating the effect moves the deadline.
       */
      withinMs?: number
      afterLead?: boolean
      goesOn?: boolean
      /** At the lead: the member whose loss has ended the attempt. Its program is not waited for. */
      lost?: PeerId
      /** At the lead: a member that is leaving, and needs the run's storage for its last files. */
      afterMember?: PeerId
      /** Kills the sandbox first, without SIGTERM, because the other members keep training. */
      kill?: true
    }
  /**
   * At the lead and at the backup result holder: fetches these outputs and the log from their members, and stores them.
   */
  | {
      type: 'keepOutputs'
      job: JobId
      attempt: number
      outputs: Output[]
      log: Blob | undefined
      from: PeerId[]
      requester: PeerId
    }
  | { type: 'dropOutputs'; job: JobId; attempt: number }
  /** At the requester: copies the growing log from the lead until the job ends. Idempotent. */
  | { type: 'followLogs'; job: JobId; attempt: number; from: PeerId }
  /** At the requester: fetches outputs and the rest of the log from the first holder that has them. Idempotent. */
  | { type: 'fetchResult'; job: JobId; attempt: number; outputs: Output[]; log: Blob; holders: PeerId[] }
  | ChannelEffect
  | { type: 'emit'; event: SwarmEvent }

/** One line of the event log without its time stamps, which the interpreter adds. `event` has the form `noun:verb`. */
export interface SwarmEvent {
  event: string
  trace?: string
  job?: JobId
  attempt?: number
  epoch?: number
  peer?: PeerId
  [field: string]: unknown
}
