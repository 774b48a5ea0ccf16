/** What a state machine reacts to: messages, timers, commands, and reports about its effects. */
import type { Observed } from './messages/end.ts'
import type { Price } from './fit/price.ts'
import type { Contacts } from './contacts.ts'
import type { LeaseKey } from './effects.ts'
import type { MismatchCount } from './fit/advert.ts'
import type { AudienceRule, AwaitedJob, JobSpec } from './job-spec.ts'
import type { PastLinks } from './market/links.ts'
import type { PastFailures } from './market/past-failures.ts'
import type { SeenRun } from './market/speeds.ts'
import type { HeldArchive } from './messages/held-archives.ts'
import type {
  Blob,
  Diagnosis,
  EndCause,
  Endpoint,
  JobId,
  Message,
  Outcome,
  Output,
  PathHints,
  PeerId,
  Signed,
  SpeedNote
} from './messages/messages.ts'
import type { ScalarCurve } from './messages/scalars.ts'
import type { SyncEvent } from './messages/sync.ts'
import type { PoolInput } from './pool/types.ts'
import type { ProviderSettings } from './provider-settings.ts'
import type { Ledger } from './reputation/ledger.ts'
import type { ChannelReport } from './payment/channel.ts'
import type { PolicyReport } from './payment/policy.ts'

export type Input =
  /** `origin` is the network that the sender is in, such as `203.0.113.0/24`. Absent if it is not known. */
  | { type: 'message'; message: Signed<Message>; via: 'gossip' | 'direct'; origin?: string }
  | { type: 'timer'; key: string }
  | { type: 'command'; command: Command }
  | { type: 'peerDown'; peer: PeerId }
  | { type: 'report'; report: Report }
  /**
   * The first input after a journal replay. Restarts timers and idempotent effects, and ends all leases and holds
   * (short reservations of units before a lease).
   */
  | { type: 'restarted' }

/** A request to this peer from the user or the API. */
export type Command =
  /** `job` must be the id that `jobIdOf` gives for this peer and the trace id: providers accept no other. */
  | { type: 'submitJob'; job: JobId; trace: string; spec: JobSpec }
  /** Creates a job that waits for other jobs. It is not offered before `offerDeferred`. */
  | { type: 'deferJob'; job: JobId; trace: string; spec: JobSpec; waitsFor: AwaitedJob[] }
  | { type: 'offerDeferred'; job: JobId; spec: JobSpec }
  /** Ends a deferred job that cannot start. */
  | { type: 'refuseDeferred'; job: JobId; detail: string }
  | { type: 'confirmPlan'; job: JobId; accept: boolean }
  | { type: 'stopJob'; job: JobId }
  /** Lets a queued job wait for at least `waitMs` from now. */
  | { type: 'extendWait'; job: JobId; waitMs: number }
  /** Asks the members of a running job to raise its time limit to `termMs`. */
  | { type: 'extendTerm'; job: JobId; termMs: number }
  /** Replaces `peer` with another provider, either `now` or after the program's next checkpoint. */
  | { type: 'replaceMember'; job: JobId; peer: PeerId; now: boolean }
  /** Removes an ended job from the state, if nothing about it can change any more. */
  | { type: 'forgetJob'; job: JobId }
  /** Removes an ended job's name, command and log lines from the provider's state. */
  | { type: 'eraseJob'; job: JobId; requester: PeerId }
  /** Replaces what this node's provider offers: units, price, region, who is allowed, and more. */
  | { type: 'setProvider'; settings: ProviderSettings }
  /**
   * Ends the holds and leases of a job, or of these requesters. With neither, ends all of them, as after a second
   * Ctrl+C.
   */
  | { type: 'endLeases'; cause: EndCause; job?: JobId; requesters?: readonly PeerId[]; reasonCode?: string }
  /** Stops the guests whose units this queued job of the owner needs. */
  | { type: 'reclaim'; job: JobId }
  /** Removes a job from this provider's queue, and refuses its further offers. */
  | { type: 'refuseJob'; job: JobId }

/**
 * What the effect interpreter reports about effects. Reports about a lease carry its key and epoch (a fencing token);
 * outdated ones are dropped.
 */
export type Report =
  | PolicyReport
  | ChannelReport
  /** The approximate number of nodes in the network. 0: not known. */
  | { type: 'networkSize'; nodes: number }
  /** This host has woken from sleep, or its wall clock jumped ahead. Its network may take a while to recover. */
  | { type: 'woke' }
  | { type: 'pool'; input: PoolInput }
  /** A peer's messages are overdue, but it or its host still responds. Repeated every second while that lasts. */
  | { type: 'peerSlow'; peer: PeerId }
  /** There is evidence that the peer's node has died. An outage of its link is none. */
  | { type: 'peerGone'; peer: PeerId }
  /**
   * Peers that a managed network has removed. With `isSelfRemoved` it has removed this node, and `peers` are the others.
   * Repeating the report changes nothing.
   */
  | { type: 'peersRemoved'; peers: readonly PeerId[]; isSelfRemoved: boolean }
  /** The owner's machines, friends and bans. Reported right after `restarted`, and when they change. */
  | { type: 'contacts'; contacts: Contacts }
  /**
   * Rules on which providers may learn of a job, in addition to `spec.only`. Reported when they are assigned, and right
   * after `restarted`.
   */
  | { type: 'jobRules'; job: JobId; rules: AudienceRule[] }
  /** Providers that failed earlier jobs of this peer. They are tried last. */
  | { type: 'pastFailures'; failures: PastFailures }
  /** How fast providers were in earlier jobs of this peer. */
  | { type: 'pastRuns'; runs: readonly SeenRun[] }
  /** How well providers were connected in earlier jobs of this peer. */
  | { type: 'pastLinks'; links: PastLinks }
  /** Every peer with a double-lease proof (evidence that it leased one unit twice), and when that proof expires. */
  | { type: 'brokenPromises'; broken: NonNullable<Ledger['broken']> }
  /** Requesters' signed measurements of this provider's speed, loaded at startup. */
  | { type: 'speedNotes'; notes: ReadonlyArray<Signed<SpeedNote>> }
  /**
   * The DHT has a newer advert of this node, so its clock was set back or its key was copied. `ended` means that the
   * advert is a tombstone, which withdraws the provider.
   */
  | { type: 'advertSeen'; seq: number; ended: boolean }
  /** Connected peers that subscribe to a job's offer topics: at most a lookup's `limit`, chosen at random. */
  | { type: 'neighbors'; job: JobId; attempt: number; peers: PeerId[] }
  /** The result of a `lookup`. If too few providers match, `unfit` says why the others do not. */
  | {
      type: 'candidates'
      job: JobId
      attempt: number
      /** After a lookup `byPrice`, `price` is that of the provider's advert. */
      peers: Array<{ peer: PeerId; name: string; price?: Price }>
      seen: number
      matched: number
      unfit?: MismatchCount[]
      failed: string[]
    }
  /** A member's step measurements: the number of finished steps, and the compute time of a typical one. */
  | { type: 'stepsMeasured'; job: JobId; attempt: number; peer: PeerId; step: number; computeMs: number }
  | OutdatedPeer
  | { type: 'unreachable'; peer: PeerId; messageType: string; job: JobId; attempt: number; reason: string }
  /**
   * The tunnel device, keys and network namespace exist. The sandbox may still be starting; `startWork` waits for it.
   */
  | ({ type: 'prepared'; lease: LeaseKey; epoch: number; publicKey: Uint8Array; endpoints: Endpoint[] } & PathHints)
  /** The peer was added to the tunnel device. The responder replies to a TunnelOffer only after this. */
  | { type: 'tunnelOpen'; lease: LeaseKey; epoch: number; peer: PeerId }
  /** The first authenticated packet has arrived. */
  | { type: 'tunnelUp'; lease: LeaseKey; epoch: number; peer: PeerId }
  /**
   * No packet has arrived, and no path to the peer is left to try. `reason` briefly gives the cause if it is known,
   * e.g. `no UDP gets out here`, and is otherwise empty. Without this report the attempt waits `TUNNEL_MS`
   * (`limits.ts`). It is ignored after `tunnelUp`.
   */
  | { type: 'tunnelFailed'; lease: LeaseKey; epoch: number; peer: PeerId; reason: string }
  /**
   * The rate at which the job's archive was downloaded from its requester. Not reported if the archive is too small to
   * measure.
   */
  | { type: 'archiveFetched'; lease: LeaseKey; epoch: number; bytesPerSecond: number }
  /** All archives that this provider keeps for incremental uploads. */
  | { type: 'heldArchives'; archives: readonly HeldArchive[] }
  /** Ray's head accepts connections, so the other members may join. */
  | { type: 'headListening'; lease: LeaseKey; epoch: number }
  | { type: 'workReady'; lease: LeaseKey; epoch: number }
  /**
   * The preparation, a tunnel, or Ray failed. `cause` goes to the requester unchanged. With `unbilled`, the hardware of
   * this provider failed, and it bills nothing for the lease.
   */
  | {
      type: 'workFailed'
      lease: LeaseKey
      epoch: number
      cause: EndCause
      detail: string
      reasonCode?: string
      diagnosis?: Diagnosis
      lastLines: string[]
      unbilled?: true
    }
  | { type: 'programExited'; lease: LeaseKey; epoch: number; outcome: Outcome }
  /** The program reported its progress: at most 32 metrics (NaN for a diverged loss), about twice a second at most. */
  | { type: 'reported'; lease: LeaseKey; epoch: number; metrics: Record<string, number>; step: number }
  /** The program logged scalars: the new points, and a summary of all so far. */
  | { type: 'scalarsLogged'; lease: LeaseKey; epoch: number; curves: ScalarCurve[]; summary: ScalarCurve[] }
  | { type: 'syncReported'; lease: LeaseKey; epoch: number; reported: SyncEvent }
  /** At the lead: how many members Ray's pending demand needs in all, or 0 without such demand. */
  | { type: 'nodesWanted'; lease: LeaseKey; epoch: number; nodes: number }
  /** At the lead: Ray has drained this idle worker, and its files are here. */
  | { type: 'memberDrained'; lease: LeaseKey; epoch: number; peer: PeerId; index: number }
  /** The job's environment is being built. `line` describes the current step to the user. */
  | { type: 'preparing'; lease: LeaseKey; epoch: number; line: string }
  /** At the head: the number of changes to the run's storage, across all attempts. Reported at most once a second. */
  | { type: 'stored'; lease: LeaseKey; epoch: number; changes: number }
  /** See `Heartbeat.checkpointAttempt`. */
  | { type: 'checkpointed'; lease: LeaseKey; epoch: number; checkpointAttempt: number }
  /** With `perNode`, at the lead: the last lines that another member's process has written. */
  | { type: 'rankSaid'; lease: LeaseKey; epoch: number; peer: PeerId; lastLines: string[] }
  /** A stopped program has saved its work or was killed. Its output is packed next. */
  | { type: 'graceOver'; lease: LeaseKey; epoch: number }
  /**
   * All processes of the lease are confirmed dead, its output is packed, and everything else is removed. `outOfMemory`
   * is a message that is set if the kernel's OOM killer killed a process. `lost` explains why there is no output
   * although the program ran.
   */
  | {
      type: 'stopped'
      lease: LeaseKey
      epoch: number
      output: Blob | undefined
      log: Blob | undefined
      outOfMemory?: string
      observed?: Observed
      lost?: string
    }
  /** The outputs of all members are on this disk. Reported at the lead and at the backup result holder. */
  | { type: 'kept'; job: JobId; attempt: number; outputs: Output[]; missing: PeerId[] }
  /**
   * At the requester: all available result files have been downloaded. With `isFinal`, retrying the missing ones is
   * pointless.
   */
  | { type: 'resultFetched'; job: JobId; attempt: number; missing: Output[]; isFinal?: boolean }

/**
 * A message from or to a peer was dropped, because the peer's release is too old. `asked` and `have` are display text:
 * the release that it needs, and its version and name.
 */
export interface OutdatedPeer {
  type: 'outdated'
  peer: PeerId
  job: JobId
  attempt: number
  asked: string
  have: string
}
