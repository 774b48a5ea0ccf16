/**
 * The central idea: protocol code does no IO. A machine is a pure function from (state, input, moment) to records,
 * effects and the next state. `driver.ts` runs it: in a node, where effects are real, and in simulators under a virtual
 * clock.
 */
import type { HeldArchive } from './messages/held-archives.ts'
import type {
  Blob,
  Commit,
  Dataset,
  Digest,
  Egress,
  EndCause,
  Endpoint,
  PathHints,
  JobId,
  Message,
  Outcome,
  Output,
  PeerId,
  Requirements,
  ResourceAdvert,
  Signed,
  SpeedNote,
  UdpReach,
  UnitId,
  UnitOffer,
  Versions,
  Member
} from './messages/messages.ts'
import type { PastLinks } from './market/links.ts'
import type { PastFailures } from './market/past-failures.ts'
import type { Preference } from './market/ranker.ts'
import type { SeenRun } from './market/speeds.ts'
import type { MismatchCount } from './fit/advert.ts'
import type { JobVolume } from './market/volumes.ts'
import type { Hash } from './messages/envelope.ts'
import type { Ledger } from './reputation/ledger.ts'
import type { PoolAction, PoolInput, PoolPolicy } from './pool/types.ts'
import type { Rng } from './rng.ts'
import type { ReusableEnvironment } from './fit/package-sketch.ts'
import type { SyncEvent } from './messages/sync.ts'
import type { ScalarCurve } from './messages/scalars.ts'

/** The time of a turn. `monoMs` only grows while the process lives; `wallMs` may jump. Both are integers. */
export interface Moment {
  monoMs: number
  wallMs: number
  rng: Rng
}

/** Names a lease on its provider: `${job}/${attempt}`. Effects and reports about a lease also carry its epoch. */
export type LeaseKey = string

/** What the user asked for, as the requester's node stores it. */
export interface JobSpec {
  name: string
  needs: Requirements
  command: string[]
  archive: Blob
  /** The requirements file, whose digest is `needs.requirements`. */
  requirements?: Blob
  /** Why `needs.gpus.minDriver` follows from the requirements file, for people. Absent: the user has named it. */
  driverReason?: string
  /** What the job asks for, one after the other, if it cannot start with what stands above. Default: it ends then. */
  otherwise?: Demands[]
  /** Set on the fallback of a job that may run without its project's packages. */
  withoutPackages?: true
  /** Data sets that the members fetch while the job runs. Default: none. */
  data?: Dataset[]
  /** The image in which the program runs. Its list of files is `needs.image.list`. Default: none. */
  image?: Dataset
  /** How long to keep asking while all providers are busy. 0: the job fails at once. */
  waitMs: number
  /** Stop after the ranking and show the plan. Nothing is committed. */
  dryRun: boolean
  /** Wait for `confirmPlan` before Awards are sent. */
  confirm: boolean
  /**
   * With `minNodes`: how many times in a row the job may start again after a loss without having got further (README,
   * section 9.1). Default: what the requester's node says.
   */
  maxRestarts?: number
  /** Whether another provider may take the place of one that holds up the others. @default false */
  replaceSlow?: boolean
  times?: JobTimes
  /** @default fast */
  prefer?: Preference
  /** When the job should be done (wall clock). Default: no such time. */
  doneBy?: number
  /** Only providers that meet all of these rules learn of the job. Default: anyone who is not banned. */
  only?: AudienceRule[]
  /** Directories that providers keep for later jobs. Default: none. */
  volumes?: JobVolume[]
  /** Providers that have had one of its named volumes. They are asked directly. */
  volumeHolders?: PeerId[]
}

/** Allows the providers that any of its fields names. */
export interface AudienceRule {
  /** Where the rule comes from, for people: `--only anna`. */
  label: string
  /** `friends` includes `mine`. */
  group?: 'mine' | 'friends'
  /** Friends, as `Contacts.friends` names them. */
  names: string[]
  peers: PeerId[]
}

/** What this peer's owner has said about other peers. Nothing in it is a peer's own claim. */
export interface Contacts {
  /** This peer and its owner's other machines. */
  mine: readonly PeerId[]
  /** The name of the friend who owns each machine. */
  friends: Readonly<Record<PeerId, string>>
  /** Peers that get no jobs: those that are banned, and those whose join token was revoked. */
  banned: readonly PeerId[]
  /** Set to this peer while the lists may be outdated. Jobs then go nowhere else. */
  confinedTo?: PeerId
}

export type Relation = 'mine' | 'friend' | 'stranger'

/** What a job asks for, with the packages that it brings. */
export type Demands = Pick<JobSpec, 'needs' | 'requirements' | 'driverReason' | 'withoutPackages'>

/** How long phases of one job may take, in ms, as a person set them. A missing value means the requester's default. */
export interface JobTimes {
  /** How long bids are collected at most. */
  bidsMs?: number | undefined
  /** The least time allowed for preparation (environment, transfer), even if bids expect less. */
  prepareMs?: number | undefined
  /** The time from Lease to Started, after the preparation. */
  startMs?: number | undefined
  /** How long a provider continues while nobody signs its renewals. */
  orphanMs?: number | undefined
  /** How long a result is kept for its requester. */
  retentionMs?: number | undefined
  /** How long the program may save its work when it is stopped. */
  graceMs?: number | undefined
  /** How long the sandbox of a program that failed is kept, so that one can look into it. */
  holdMs?: number | undefined
}

/** What a person or the API asks this peer to do. */
export type Command =
  /** `job` must be the id that `jobIdOf` gives for this peer and the trace: providers accept no other. */
  | { type: 'submitJob'; job: JobId; trace: string; spec: JobSpec }
  | { type: 'confirmPlan'; job: JobId; accept: boolean }
  | { type: 'stopJob'; job: JobId }
  /** Another provider takes the place of `peer`, `now` or once the program has stored something. */
  | { type: 'replaceMember'; job: JobId; peer: PeerId; now: boolean }
  /** Removes an ended job from the state, if nothing about it can change any more. */
  | { type: 'forgetJob'; job: JobId }
  /** Removes the text of a job that has ended here from the provider's state. */
  | { type: 'eraseJob'; job: JobId; requester: PeerId }
  /** Replaces what this node's provider offers: units, price, region, who is allowed, and more. */
  | { type: 'setProvider'; settings: ProviderSettings }
  /** Ends the holds and leases of a job or of these requesters. Without either: all, as after a second Ctrl+C. */
  | { type: 'endLeases'; cause: EndCause; job?: JobId; requesters?: readonly PeerId[] }

/**
 * What this node offers and to whom. `allow` has peer ids, or `*` for everybody. `runtimeMissing` says why no job can
 * run here, or is empty.
 */
export interface ProviderSettings {
  offering: boolean
  units: UnitOffer[]
  /** How many packed jobs may share the CPU unit. Default: every job gets the whole unit. */
  maxSlots?: number
  region: string
  name: string
  priceMicroPerGpuHour: number
  allow: string[]
  /** Peers whose owner is a friend. Their jobs run here too. Default: none. */
  friends?: PeerId[]
  /** Peers whose jobs never run here, whatever else allows them. Default: none. */
  banned?: PeerId[]
  /** How much of the time strangers get while others wait, as a share of 1. Default: 0.03. */
  strangersPart?: number
  maxTermMs: number
  maxArchiveBytes: number
  /** Whether requesters may look into their running jobs, with a shell or a connection. Default true. */
  attach?: boolean
  /** Most power that GPUs draw during jobs, as the owner wrote it. Default: that of the start. */
  powerLimit?: string
  diskMib: number
  versions: Versions
  addrs: string[]
  runtimeMissing: string
  notes: Record<string, string>
  /** Space for data sets of jobs: the cap of the cache, or less if the disk has less. Default: `diskMib`. */
  dataMib?: number
  /** What jobs may reach outside their sandbox if they ask for it. Default: nothing. */
  egress?: Egress
  /** Whether this provider builds the environment that a job's requirements file describes. Default: false. */
  builds?: boolean
  /** Package indexes that jobs may choose (`protocol/fit/indexes.ts`). Default: none. */
  indexes?: string[]
  /** Digests of requirements files whose environment is already built here. Default: none. */
  environments?: string[]
  /** Those of `versions.pythons` that are installed, each with its own `environments`. Default: none. */
  installedPythons?: Record<string, string[]>
  /** How long a build takes here, judged by earlier ones. Default: a minute. */
  buildMs?: number
  /** Environments that shorten a build. Default: none. */
  reusable?: ReusableEnvironment[]
  /** Where images of jobs may come from: `on` for everywhere, `off`, or registries (`protocol/fit/image.ts`). Default: on. */
  images?: string[]
  /** Space for unpacked images: the cap of the store, or less if the disk has less. Default: `diskMib`. */
  imageMib?: number
  /** Digests of the lists of images whose layers are all unpacked here. Default: none. */
  heldImages?: string[]
  /** The volumes that are not empty, by requester. */
  heldVolumes?: Record<PeerId, Array<{ name: string; sizeBytes: number }>>
  /** What UDP can do here. Absent or empty: not known yet. */
  udp?: UdpReach | ''
  /** How many relays for tunnels this provider can use. Default: 0. */
  relays?: number
  /** When leases have to be over, because the machine is offered only in some hours (wall clock). Default: no such time. */
  leasesEndAt?: number
  /** When the node exits, if it runs only for a set time. */
  exitsAt?: number
  /** Whether jobs should go elsewhere if they can, because the owner has paused or drained the machine. Default: false. */
  leaving?: boolean
  /** When a machine that is not offered now will be offered again (wall clock). Default: not known. */
  offeredAgainAt?: number
  /** GPUs that this machine has and does not offer now. Default: none. */
  withheld?: WithheldUnit[]
  /**
   * Units that no job can get for the next seconds, because they are being tested. An offer that only they fit gets no
   * answer until then: a refusal would end the job, and its requester asks again. Default: none.
   */
  testing?: UnitId[]
  /** Makes this node a pool. The other settings then describe one of the providers that it can start. */
  pool?: PoolPolicy
  /** A cause outside the cluster for which the pool can start nothing, such as a revoked join token. */
  poolProblem?: string
}

/** A GPU that is not offered. `reason` is the end of a sentence such as "the rtx4090 is not offered: …". */
export interface WithheldUnit {
  unit: UnitId
  model: string
  reason: string
  /** Present if the owner uses the GPU: what runs there, and what becomes of a job. Others are not told. */
  ownUse?: string
}

/**
 * What the interpreter reports about effects. Reports about a lease carry its key and epoch; outdated ones are dropped.
 */
export type Report =
  /** The approximate number of nodes in the network. 0: not known. */
  | { type: 'networkSize'; nodes: number }
  /** This host has slept, or its wall clock was set ahead. Its network may need a while to come back. */
  | { type: 'woke' }
  | { type: 'pool'; input: PoolInput }
  /** This peer's messages are missing, but it or its host still answers. Repeated every second while that lasts. */
  | { type: 'peerSlow'; peer: PeerId }
  /** The owner's machines, friends and bans. Reported right after `restarted`, and when they change. */
  | { type: 'contacts'; contacts: Contacts }
  /** Rules that a job must meet besides `spec.only`. Reported when it gets them, and right after `restarted`. */
  | { type: 'jobRules'; job: JobId; rules: AudienceRule[] }
  /** Providers that failed earlier jobs of this peer. It asks them last. */
  | { type: 'pastFailures'; failures: PastFailures }
  /** How fast providers were in earlier jobs of this peer. */
  | { type: 'pastRuns'; runs: readonly SeenRun[] }
  /** How well providers were connected in earlier jobs of this peer. */
  | { type: 'pastLinks'; links: PastLinks }
  /** What passed with each peer by the receipts of earlier releases. It makes an unread ledger complete. */
  | { type: 'pastStanding'; accounts: Ledger['accounts'] }
  /** All peers that are known to have leased a unit twice, and until when that counts. */
  | { type: 'brokenPromises'; broken: NonNullable<Ledger['broken']> }
  /** What requesters wrote about this provider's speed before the node's start. */
  | { type: 'speedNotes'; notes: ReadonlyArray<Signed<SpeedNote>> }
  /**
   * Others have a newer advert of this node, with this sequence number: its clock was set back, or its key is copied.
   * `ended`: it says that the node offers nothing any more.
   */
  | { type: 'advertSeen'; seq: number; ended: boolean }
  /** The result of a `lookup`. `unfit` says why other providers do not fit, if fewer fit than are needed. */
  | {
      type: 'candidates'
      job: JobId
      attempt: number
      peers: Array<{ peer: PeerId; name: string }>
      seen: number
      matched: number
      unfit?: MismatchCount[]
      failed: string[]
    }
  /** What a member's node has measured: the number of finished steps, and the compute time of a typical one. */
  | { type: 'stepsMeasured'; job: JobId; attempt: number; peer: PeerId; step: number; computeMs: number }
  | { type: 'unreachable'; peer: PeerId; messageType: string; job: JobId; attempt: number; reason: string }
  /** Device, keys and namespace exist. The sandbox may still be starting; `startWork` waits for it. */
  | ({ type: 'prepared'; lease: LeaseKey; epoch: number; publicKey: Uint8Array; endpoints: Endpoint[] } & PathHints)
  /** The device has the peer. The responder answers a TunnelOffer only after this. */
  | { type: 'tunnelOpen'; lease: LeaseKey; epoch: number; peer: PeerId }
  /** The first authenticated packet has arrived. */
  | { type: 'tunnelUp'; lease: LeaseKey; epoch: number; peer: PeerId }
  /**
   * No packet has arrived, and none will: no path to the peer is left to try. `reason` says in a few words what the node
   * knows about the cause, e.g. `no UDP gets out here`, or is empty. Without this report the attempt waits `TUNNEL_MS`
   * (`limits.ts`). It is ignored after `tunnelUp`.
   */
  | { type: 'tunnelFailed'; lease: LeaseKey; epoch: number; peer: PeerId; reason: string }
  /** The job's archive came from its requester at this rate. Not reported if it is too small to measure. */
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
      lastLines: string[]
      unbilled?: true
    }
  | { type: 'programExited'; lease: LeaseKey; epoch: number; outcome: Outcome }
  /** The program reported its progress: at most 32 metrics (NaN for a diverged loss), about twice a second at most. */
  | { type: 'reported'; lease: LeaseKey; epoch: number; metrics: Record<string, number>; step: number }
  /** The program logged scalars: the new points, and a summary of all so far. */
  | { type: 'scalarsLogged'; lease: LeaseKey; epoch: number; curves: ScalarCurve[]; summary: ScalarCurve[] }
  | { type: 'syncReported'; lease: LeaseKey; epoch: number; reported: SyncEvent }
  /** The job's environment is being made. `line` says what is done now, for people. */
  | { type: 'preparing'; lease: LeaseKey; epoch: number; line: string }
  /** At the head: the run's storage has seen this many changes, in all attempts. Reported at most once a second. */
  | { type: 'stored'; lease: LeaseKey; epoch: number; changes: number }
  /** With `perNode`, at the lead: the last lines that another member's process has written. */
  | { type: 'rankSaid'; lease: LeaseKey; epoch: number; peer: PeerId; lastLines: string[] }
  /**
   * All processes of the lease are confirmed dead and everything else is removed. The output was packed before. If the
   * kernel killed a process for lack of memory, `outOfMemory` says so in a sentence. `lost` says why there is no output
   * although the program ran.
   */
  | {
      type: 'stopped'
      lease: LeaseKey
      epoch: number
      output: Blob | undefined
      log: Blob | undefined
      outOfMemory?: string
      lost?: string
    }
  /** The outputs of all members are on this disk. Reported at the lead and at the holder of the copy. */
  | { type: 'kept'; job: JobId; attempt: number; outputs: Output[]; missing: PeerId[] }
  /**
   * At the requester: the files of the result that could be fetched are on this disk. With `isFinal`, asking again for
   * the missing ones is pointless.
   */
  | { type: 'resultFetched'; job: JobId; attempt: number; missing: Output[]; isFinal?: boolean }

export type Input =
  /** `origin` is the network that the sender is in, such as `203.0.113.0/24`. Absent if it is not known. */
  | { type: 'message'; message: Signed<Message>; via: 'gossip' | 'direct'; origin?: string }
  | { type: 'timer'; key: string }
  | { type: 'command'; command: Command }
  | { type: 'peerDown'; peer: PeerId }
  | { type: 'report'; report: Report }
  /** The first input after a replay. Timers and idempotent effects start again; a provider's holds and leases end. */
  | { type: 'restarted' }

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
  /** The interpreter signs it with its wall clock and `ttlMs`. A message to this peer itself comes back as an input. */
  | { type: 'send'; to: PeerId; body: Message; ttlMs: number }
  | { type: 'publish'; topics: string[]; body: Message; ttlMs: number }
  /** Replaces a timer with the same key. */
  | { type: 'setTimer'; key: string; afterMs: number }
  | { type: 'clearTimer'; key: string }
  | { type: 'advertise'; advert: ResourceAdvert }
  | { type: 'pool'; action: PoolAction }
  /** Finds providers that fit, in the DHT and among remembered peers. The answer is a `candidates` report. */
  | { type: 'lookup'; job: JobId; attempt: number; needs: Requirements; limit: number }
  /** At the hold: creates namespace, keys, device and sandbox, and downloads the archive, all in parallel. */
  | {
      type: 'prepareWork'
      lease: LeaseKey
      epoch: number
      requester: PeerId
      units: UnitOffer[]
      /** What is reserved for a packed job. `units` is then the unit that it shares. */
      slot?: UnitOffer
      archive: Blob
      job: JobId
      attempt: number
      trace: string
      /** Default: none. */
      egress?: Egress
      /** The program needs no Ray. Default: it does. */
      withoutRay?: boolean
      /** The minor version of Python that the job asks for. Default: the provider's own. */
      python?: string
    }
  /** After the Commit: sets this member's address, which follows from its index. The head also gets 100.64.255.1. */
  | {
      type: 'joinMesh'
      lease: LeaseKey
      epoch: number
      self: PeerId
      members: MeshMember[]
      head: PeerId
      /** The envelope of the Commit, by which relays know the members. */
      commit?: Uint8Array
    }
  /** The running attempt has another lead or a new member. Relays know a new member by this `commit`. */
  | { type: 'changeMembers'; lease: LeaseKey; epoch: number; members: MeshMember[]; head: PeerId; commit?: Uint8Array }
  | { type: 'openTunnel'; lease: LeaseKey; epoch: number; peer: TunnelPeerSpec }
  | { type: 'closeTunnel'; lease: LeaseKey; epoch: number; peer: PeerId }
  /** Starts Ray on this member, with the attempt's token. */
  | { type: 'startWork'; lease: LeaseKey; epoch: number; role: 'head' | 'worker'; token: Uint8Array }
  /** Starts the program, once: on the lead, or with `rank` (`perNode`) this member's own process. */
  | { type: 'startProgram'; lease: LeaseKey; epoch: number; command: string[]; requester: PeerId; rank?: number }
  /**
   * Packs the output if `pack` is set, then ends and removes everything of the lease. The answer is always a `stopped`
   * report, even if there was nothing to stop. A stop overtakes a start. A running program gets `graceMs` to save its
   * work, or less if this host allows less. Default: hardly any time. With `afterLead`, the program at the lead has this
   * time too, and everything that it uses here stays until it has ended. With `goesOn`, another attempt of the job may go on
   * from what the program saves.
   */
  | {
      type: 'stopWork'
      lease: LeaseKey
      epoch: number
      pack: boolean
      graceMs?: number
      afterLead?: boolean
      goesOn?: boolean
      /** Kills the sandbox first, without SIGTERM: the other members train on. */
      kill?: true
    }
  /** At the lead and the holder of the copy: fetches these outputs and the log from their members and keeps them. */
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

/** Says what happened. State only changes by applying records. Volatile ones are applied and not journalled. */
export interface JournalRecord {
  type: string
  volatile?: true
}

/** What a turn gives. `state` is the one before it with the records applied. */
export interface Decision<S, R> {
  records: R[]
  effects: Effect[]
  state: S
}

/** Synchronous and total, without side effects. Invalid input is dropped with an `emit` effect and never throws. */
export interface Machine<S, R extends JournalRecord, I = Input> {
  initial: () => S
  decide: (state: S, input: I, at: Moment) => Decision<S, R>
  apply: (state: S, record: R) => S
  /** The same as `apply` for each record, but it copies large tables only once. For a replay. */
  applyAll?: (state: S, records: readonly R[]) => S
}

/** The identity and the hash functions that a peer's machine is created with. */
export interface PeerOptions {
  self: PeerId
  hash: Hash
  commitDigest: (commit: Signed<Commit>) => Digest
  /**
   * With 2, busy providers call those that wait, in turn (README, section 5.1), receipts have the time of their units (6.1),
   * and offers say less about their requester.
   * With 1 both are as in release 0.2, so that scenarios which were written for it keep their traces. Default: 1.
   */
  edition?: Edition
}

/** See `PeerOptions`. Nodes always follow the latest one. */
export type Edition = 1 | 2
