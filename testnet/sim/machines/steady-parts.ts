/**
 * Cached state for the heartbeat fast path, which bypasses the state machine while a job exchanges only heartbeats.
 * `SteadyLease` is a member's side of such a job, and `SteadyJob` is the requester's.
 */
import { WAITING_MS } from '../../../protocol/limits.ts'
import type { Contention, Heartbeat, JobId, PeerId, Requirements } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { isFull, takenUnits } from '../../../protocol/provider/allocation.ts'
import { contendersOf } from '../../../protocol/provider/bidding/contention.ts'
import { GangPhase } from '../../../protocol/provider/gang-phases.ts'
import { isLost } from '../../../protocol/provider/gang/losses.ts'
import { LeasePhase } from '../../../protocol/provider/lease-phases.ts'
import type { QueueView } from '../../../protocol/provider/waiting.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'

type Provider = PeerState['provider']
type Requester = PeerState['requester']
type LeaseRow = Provider['table']['leases'][string]
type Gang = Provider['table']['gangs'][string]
type Member = Provider['live']['members'][string]
type JobLive = Requester['live'][JobId]

/** A member whose heartbeats are expected. */
export interface HeartbeatSender {
  readonly peer: PeerId
  /** The lease epoch that its heartbeats carry. */
  readonly epoch: number
  /** The monotonic time of its last heartbeat, or -Infinity if there was none. */
  heardMono: number
}

const NO_SENDERS: ReadonlyMap<PeerId, HeartbeatSender> = new Map()

/** Whether queued jobs can make this job shrink. For any other job, heartbeats only count them. */
function canShrink({ divisible, maxNodes }: Requirements): boolean {
  return divisible === true || maxNodes !== undefined
}

/** A provider's lease. It is steady if the program is running and all remaining members have confirmed that. */
export class SteadyLease {
  readonly attempt: number
  /** The lease's row in the provider's lease table. */
  readonly row: LeaseRow
  /** The state of the job's whole group of members. Only the lead has it. */
  readonly gang: Gang | undefined
  readonly isSteady: boolean
  /** The recipients of each heartbeat. The lead sends to all other members, and the others send to the lead. */
  readonly targets: readonly PeerId[]
  /** The storage change count (checkpoints) that heartbeats report. */
  readonly stored: number | undefined
  /** The same members as `targets`, as senders of incoming heartbeats. */
  readonly #senders: ReadonlyMap<PeerId, HeartbeatSender>
  /** When the first queue entry expires, which the state machine must see. */
  readonly untilMono: number
  /** The number of heartbeats sent so far. */
  beats: number
  /** The monotonic time of the last heartbeat sent. */
  beatMono: number
  /** Whether there are fast-path heartbeats that have not been flushed into the state yet. */
  isNoted = false
  #key: string
  #member: Member
  #leases: Provider['table']['leases']
  #othersWaiting: number | undefined
  #settings: Provider['live']['settings']
  #queue: Provider['live']['queue']
  /** The last state for which this cache was known to be valid. */
  #state: PeerState

  /** @param previous the cache of the same job from an earlier state */
  constructor(self: PeerId, state: PeerState, job: JobId, attempt: number, previous: SteadyLease | undefined) {
    const { table, live } = state.provider
    this.attempt = attempt
    this.#state = state
    this.#key = previous?.attempt === attempt ? previous.#key : `${job}/${attempt}`
    this.row = table.leases[this.#key] as LeaseRow
    this.gang = table.gangs[this.#key]
    this.#member = live.members[this.#key] as Member
    this.#settings = live.settings
    this.#queue = live.queue
    this.#leases = table.leases
    this.untilMono = Math.min(...(live.queue?.waiting ?? []).map(({ askedMono }) => askedMono + WAITING_MS))
    const { heard = {}, beats = 0, beatMono = 0, stored } = this.#member ?? {}
    this.beats = beats
    this.beatMono = beatMono
    this.stored = stored
    this.isSteady = state.requester.jobs[job] === undefined && this.#isRunningSteadily(self) && this.#isOtherwiseIdle()
    const isSameGang =
      previous?.isSteady === true && previous.row.commit === this.row?.commit && previous.gang === this.gang
    if (isSameGang || !this.isSteady) {
      this.targets = previous?.targets ?? []
      this.#senders = previous === undefined ? NO_SENDERS : previous.#senders
      if (this.isSteady) for (const sender of this.#senders.values()) sender.heardMono = heard[sender.peer] ?? -Infinity
      return
    }
    const { driver = '', members = [] } = this.row.commit ?? {}
    const remaining = members.filter(({ peer }) => !this.#hasLost(peer))
    this.targets =
      this.gang === undefined ? [driver] : remaining.map(({ peer }) => peer).filter((peer) => peer !== self)
    const targetMembers = remaining.filter(({ peer }) => this.targets.includes(peer))
    this.#senders = new Map(
      targetMembers.map(({ peer, grant }) => [
        peer,
        { peer, epoch: grant.body.epoch, heardMono: heard[peer] ?? -Infinity }
      ])
    )
  }

  /** Whether this cache is still valid for `state`. */
  isOf(state: PeerState): boolean {
    if (state === this.#state) return true
    const { table, live } = state.provider
    const isSame =
      this.#leases === table.leases &&
      this.gang === table.gangs[this.#key] &&
      this.#member === live.members[this.#key] &&
      this.#settings === live.settings &&
      this.#queue === live.queue
    if (isSame) this.#state = state
    return isSame
  }

  /** What heartbeats tell the requester about the queue. It stays the same until `untilMono`. */
  contention(options: QueueView['options'], monoMs: number): Contention | undefined {
    this.#othersWaiting ??=
      contendersOf({ state: this.#state.provider, options, at: { monoMs, wallMs: 0 } }, this.row)?.others.length ?? 0
    return this.#othersWaiting === 0 ? undefined : { jobs: this.#othersWaiting, rivals: [] }
  }

  /** The oldest of the last heartbeat times of all `targets`. */
  oldestHeardMono(): number {
    let oldestMono = Infinity
    for (const peer of this.targets) oldestMono = Math.min(oldestMono, this.#senders.get(peer)?.heardMono ?? -Infinity)
    return oldestMono
  }

  /** The sender of a heartbeat, if the heartbeat only updates its last-heard time. */
  routineSenderOf(from: PeerId, { epoch }: Heartbeat): HeartbeatSender | undefined {
    const sender = this.#senders.get(from)
    return sender?.epoch === epoch && sender.heardMono !== -Infinity ? sender : undefined
  }

  /** Returns the provider state with the buffered heartbeats applied. */
  flushed(provider: Provider): Provider {
    const { beats, beatMono } = this
    this.isNoted = false
    const heard = { ...this.#member.heard }
    for (const { peer, heardMono } of this.#senders.values()) if (heardMono !== -Infinity) heard[peer] = heardMono
    this.#member = { ...this.#member, beats, beatMono, heard }
    return { ...provider, live: { ...provider.live, members: { ...provider.live.members, [this.#key]: this.#member } } }
  }

  #hasLost(peer: PeerId): boolean {
    return this.gang !== undefined && isLost(this.gang, peer)
  }

  /** Whether the program is running and all remaining members have confirmed that. `driver` is the job's lead. */
  #isRunningSteadily(self: PeerId): boolean {
    const { row, gang } = this
    if (row?.commit === undefined || row.startedMono === undefined || row.phase !== LeasePhase.running) return false
    const { driver, members } = row.commit
    if (members.some(({ peer }) => peer === row.requester) || (driver === self) !== (gang !== undefined)) return false
    if (gang === undefined) return this.#member?.goneMono?.[driver] === undefined
    const { confirmed, cutOff, heard } = this.#member
    const isUndecided = gang.outcome === undefined && gang.held === undefined && (gang.exits ?? []).length === 0
    return (
      gang.phase === GangPhase.running &&
      gang.started !== undefined &&
      isUndecided &&
      !cutOff &&
      Object.keys(gang.ends).every((peer) => this.#hasLost(peer)) &&
      members.every(
        ({ peer }) => peer === self || this.#hasLost(peer) || (confirmed.includes(peer) && heard[peer] !== undefined)
      )
    )
  }

  /** Whether the provider is not preparing to leave, and can do nothing for the jobs in its queue. */
  #isOtherwiseIdle(): boolean {
    const settings = this.#settings
    const queue = this.#queue
    if (settings === undefined || settings.leaving === true || settings.leasesEndAt !== undefined) return false
    if (queue === undefined) return true
    if (queue.claims.length + queue.reservations.length + Object.keys(queue.share.runs).length > 0) return false
    if (queue.waiting.length === 0) return true
    return !canShrink(this.row.needs) && isFull(settings, takenUnits({ state: this.#state.provider }, []))
  }
}

/** A requester's job. It is steady if it is running and no member is unreachable, leaving or being replaced. */
export class SteadyJob {
  readonly isSteady: boolean
  /** The job's lead. */
  readonly driver: PeerId
  /** The monotonic time of each member's last heartbeat. */
  heard: Record<PeerId, number>
  leadSeenMonoMs: number
  /** Whether there are fast-path heartbeats that have not been flushed into the state yet. */
  isNoted = false
  #id: JobId
  #job: Requester['jobs'][JobId]
  #live: JobLive
  #state: PeerState
  /** The members of the current attempt that have not been lost. */
  #members: ReadonlySet<PeerId>
  /** The members that have confirmed their link to the lead since the last flush. */
  #linked: PeerId[] = []

  /** @param previous the cache of the same job from an earlier state */
  constructor(state: PeerState, id: JobId, previous: SteadyJob | undefined) {
    const { jobs, live } = state.requester
    this.#id = id
    this.#state = state
    this.#job = jobs[id] as Requester['jobs'][JobId]
    this.#live = live[id] as JobLive
    const gang = this.#job?.gangs[this.#job.attempt]
    const {
      heard = {},
      leadSeenMonoMs = 0,
      leaving = {},
      unreachableSinceAt,
      unreachableMembers = {}
    } = this.#live ?? {}
    this.heard = heard
    this.leadSeenMonoMs = leadSeenMonoMs
    this.driver = gang?.driver ?? ''
    this.#members =
      previous !== undefined && previous.#job === this.#job
        ? previous.#members
        : new Set(gang?.members.map(({ peer }) => peer).filter((peer) => gang.lost?.[peer] === undefined))
    this.isSteady =
      this.#job?.state === JobState.running &&
      gang !== undefined &&
      gang.replacing === undefined &&
      Object.keys(leaving).length === 0 &&
      unreachableSinceAt === undefined &&
      Object.keys(unreachableMembers).length === 0 &&
      !this.#isAlsoProvider(state)
  }

  /** Whether this cache is still valid for `state`. */
  isOf(state: PeerState): boolean {
    if (state === this.#state) return true
    const { jobs, live } = state.requester
    const isSame = this.#job === jobs[this.#id] && this.#live === live[this.#id]
    if (isSame) this.#state = state
    return isSame
  }

  /** Whether this is a routine heartbeat that has no effects. */
  expects(from: PeerId, { attempt, stored, givesUp, contention }: Heartbeat): boolean {
    if (givesUp === true) return false
    if (this.#live.maxMembers !== undefined || contention?.jobs !== this.#live.contention?.[from]?.jobs) return false
    if (contention !== undefined && canShrink(this.#job.spec.needs)) return false
    if (this.#job.attempt !== attempt || !this.#members.has(from) || this.heard[from] === undefined) return false
    return stored === undefined || stored === this.#live.stored || from !== this.#job.gangs[attempt]?.head
  }

  noteLinked(peer: PeerId): void {
    if (this.#live.unlinkedMonoMs?.[peer] !== undefined) this.#linked.push(peer)
  }

  /** Returns the requester state with the buffered heartbeats applied. */
  flushed(requester: Requester): Requester {
    const { heard, leadSeenMonoMs } = this
    this.isNoted = false
    this.#live = { ...this.#live, heard, leadSeenMonoMs } as JobLive
    if (this.#linked.length > 0) {
      const unlinked = Object.entries(this.#live.unlinkedMonoMs ?? {}).filter(([peer]) => !this.#linked.includes(peer))
      this.#live.unlinkedMonoMs = Object.fromEntries(unlinked)
      this.#linked = []
    }
    return { ...requester, live: { ...requester.live, [this.#id]: this.#live } }
  }

  /** Whether this node is also a provider for the job, so that heartbeats concern both roles. */
  #isAlsoProvider({ provider: { table } }: PeerState): boolean {
    const lease = `${this.#id}/${this.#job?.attempt}`
    return (table.leases[lease] ?? table.gangs[lease] ?? table.copies[lease]) !== undefined
  }
}
