/** A node's part in a job of which only heartbeats come: as a member, and as the requester. */
import type { Heartbeat, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { GangPhase } from '../../../protocol/provider/gang-phases.ts'
import { LeasePhase } from '../../../protocol/provider/lease-phases.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'

type Provider = PeerState['provider']
type Requester = PeerState['requester']
type Row = Provider['table']['leases'][string]
type Gang = Provider['table']['gangs'][string]
type Member = Provider['live']['members'][string]
type JobLive = Requester['live'][JobId]

/** A member whose heartbeats are expected. */
export interface Voice {
  readonly peer: PeerId
  /** The epoch that its heartbeats have. */
  readonly epoch: number
  /** When it was heard last. -Infinity: never. */
  heardMono: number
}

const NOBODY: ReadonlyMap<PeerId, Voice> = new Map()

/** A provider's lease. It is steady if the program runs, and all members that are left have confirmed that. */
export class SteadyLease {
  readonly attempt: number
  readonly row: Row
  readonly gang: Gang | undefined
  readonly isSteady: boolean
  /** Who gets each heartbeat: from the lead all other members, from others the lead. */
  readonly targets: readonly PeerId[]
  /** Changes of the run's storage that heartbeats tell. */
  readonly stored: number | undefined
  /** The same members, whose heartbeats come here. */
  readonly #voices: ReadonlyMap<PeerId, Voice>
  beats: number
  beatMono: number
  isNoted = false
  #key: string
  #member: Member
  #settings: Provider['live']['settings']
  #queue: Provider['live']['queue']
  /** The last state in which all this was so. */
  #state: PeerState

  /** @param before what was known of the same job in an earlier state */
  constructor(self: PeerId, state: PeerState, job: JobId, attempt: number, before: SteadyLease | undefined) {
    const { table, live } = state.provider
    this.attempt = attempt
    this.#state = state
    this.#key = before?.attempt === attempt ? before.#key : `${job}/${attempt}`
    this.row = table.leases[this.#key] as Row
    this.gang = table.gangs[this.#key]
    this.#member = live.members[this.#key] as Member
    this.#settings = live.settings
    this.#queue = live.queue
    const { heard = {}, beats = 0, beatMono = 0, stored } = this.#member ?? {}
    this.beats = beats
    this.beatMono = beatMono
    this.stored = stored
    this.isSteady = state.requester.jobs[job] === undefined && this.#runs(self) && this.#isIdleBesides()
    const isSameGang = before?.isSteady === true && before.row.commit === this.row?.commit && before.gang === this.gang
    if (isSameGang || !this.isSteady) {
      this.targets = before?.targets ?? []
      this.#voices = before === undefined ? NOBODY : before.#voices
      if (this.isSteady) for (const voice of this.#voices.values()) voice.heardMono = heard[voice.peer] ?? -Infinity
      return
    }
    const { driver = '', members = [] } = this.row.commit ?? {}
    const left = members.filter(({ peer }) => !this.#hasLost(peer))
    this.targets = this.gang === undefined ? [driver] : left.map(({ peer }) => peer).filter((peer) => peer !== self)
    const talks = left.filter(({ peer }) => this.targets.includes(peer))
    this.#voices = new Map(
      talks.map(({ peer, grant }) => [peer, { peer, epoch: grant.body.epoch, heardMono: heard[peer] ?? -Infinity }])
    )
  }

  /** Whether nothing that counts here is another in this state. */
  isOf(state: PeerState): boolean {
    if (state === this.#state) return true
    const { table, live } = state.provider
    const isSame =
      this.row === table.leases[this.#key] &&
      this.gang === table.gangs[this.#key] &&
      this.#member === live.members[this.#key] &&
      this.#settings === live.settings &&
      this.#queue === live.queue
    if (isSame) this.#state = state
    return isSame
  }

  /** Since when all who get heartbeats have been heard. */
  allHeardMono(): number {
    let least = Infinity
    for (const peer of this.targets) least = Math.min(least, this.#voices.get(peer)?.heardMono ?? -Infinity)
    return least
  }

  /** The member that sent a heartbeat, if nothing but the time follows from it. */
  voiceOf(from: PeerId, { epoch }: Heartbeat): Voice | undefined {
    const voice = this.#voices.get(from)
    return voice?.epoch === epoch && voice.heardMono !== -Infinity ? voice : undefined
  }

  flushed(provider: Provider): Provider {
    const { beats, beatMono } = this
    this.isNoted = false
    const heard = { ...this.#member.heard }
    for (const { peer, heardMono } of this.#voices.values()) if (heardMono !== -Infinity) heard[peer] = heardMono
    this.#member = { ...this.#member, beats, beatMono, heard }
    return { ...provider, live: { ...provider.live, members: { ...provider.live.members, [this.#key]: this.#member } } }
  }

  #hasLost(peer: PeerId): boolean {
    return this.gang?.lost?.some((loss) => loss.peer === peer) === true
  }

  #runs(self: PeerId): boolean {
    const { row, gang } = this
    if (row?.commit === undefined || row.startedMono === undefined || row.phase !== LeasePhase.running) return false
    const { driver, members } = row.commit
    if (members.some(({ peer }) => peer === row.requester) || (driver === self) !== (gang !== undefined)) return false
    if (gang === undefined) return true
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

  /** Whether the provider neither wants to be left nor has anybody queued. */
  #isIdleBesides(): boolean {
    const settings = this.#settings
    const queue = this.#queue
    if (settings === undefined || settings.leaving === true || settings.leasesEndAt !== undefined) return false
    return (
      queue === undefined ||
      queue.waiting.length + queue.reservations.length + Object.keys(queue.share.runs).length === 0
    )
  }
}

/** A requester's job. It is steady if it runs, and nobody is to be replaced or leaves. */
export class SteadyJob {
  readonly isSteady: boolean
  readonly driver: PeerId
  heard: Record<PeerId, number>
  leadSeenMonoMs: number
  isNoted = false
  #id: JobId
  #job: Requester['jobs'][JobId]
  #live: JobLive
  #state: PeerState
  /** Members of its attempt that are not lost. */
  #members: ReadonlySet<PeerId>

  /** @param before what was known of it in an earlier state */
  constructor(state: PeerState, id: JobId, before: SteadyJob | undefined) {
    const { jobs, live } = state.requester
    this.#id = id
    this.#state = state
    this.#job = jobs[id] as Requester['jobs'][JobId]
    this.#live = live[id] as JobLive
    const gang = this.#job?.gangs[this.#job.attempt]
    const { heard = {}, leadSeenMonoMs = 0, leaving = {} } = this.#live ?? {}
    this.heard = heard
    this.leadSeenMonoMs = leadSeenMonoMs
    this.driver = gang?.driver ?? ''
    this.#members =
      before !== undefined && before.#job === this.#job
        ? before.#members
        : new Set(gang?.members.map(({ peer }) => peer).filter((peer) => gang.lost?.[peer] === undefined))
    this.isSteady =
      this.#job?.state === JobState.running &&
      gang !== undefined &&
      gang.replacing === undefined &&
      Object.keys(leaving).length === 0 &&
      !this.#isGiven(state)
  }

  isOf(state: PeerState): boolean {
    if (state === this.#state) return true
    const { jobs, live } = state.requester
    const isSame = this.#job === jobs[this.#id] && this.#live === live[this.#id]
    if (isSame) this.#state = state
    return isSame
  }

  /** Whether nothing follows from such a heartbeat. */
  expects(from: PeerId, { attempt, stored }: Heartbeat): boolean {
    if (this.#job.attempt !== attempt || !this.#members.has(from) || this.heard[from] === undefined) return false
    return stored === undefined || stored === this.#live.stored || from !== this.#job.gangs[attempt]?.head
  }

  flushed(requester: Requester): Requester {
    const { heard, leadSeenMonoMs } = this
    this.isNoted = false
    this.#live = { ...this.#live, heard, leadSeenMonoMs } as JobLive
    return { ...requester, live: { ...requester.live, [this.#id]: this.#live } }
  }

  /** Whether this node also works for the job, so that heartbeats are for both sides. */
  #isGiven({ provider: { table } }: PeerState): boolean {
    const lease = `${this.#id}/${this.#job?.attempt}`
    return (table.leases[lease] ?? table.gangs[lease] ?? table.copies[lease]) !== undefined
  }
}
