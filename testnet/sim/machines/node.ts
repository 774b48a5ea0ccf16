/**
 * One simulated node: the real protocol machine and its driver, on the kernel's clock. Records reach the disk a little
 * after their transition. A crash keeps what is on disk and loses the rest. A hanging node handles nothing until it
 * resumes.
 */
import { Driver } from '../../../protocol/driver.ts'
import type { Effect, SwarmEvent } from '../../../protocol/effects.ts'
import type { Input } from '../../../protocol/inputs.ts'
import type { Moment, PeerOptions } from '../../../protocol/state-machine.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import { MAX_SKEW_MS, HEARTBEAT_EVERY_MS, MESSAGE_TTL_MS } from '../../../protocol/limits.ts'
import type { Heartbeat, Message, PeerId, ResourceAdvert, Signed } from '../../../protocol/messages/messages.ts'
import type { PeerStateMachine, PeerStateMachineOptions, PeerRecord, PeerState } from '../../../protocol/peer.ts'
import { createPeer } from '../../../protocol/peer.ts'
import type { Ledger } from '../../../protocol/reputation/ledger.ts'
import type { Kernel } from '../kernel.ts'
import type { World } from '../part.ts'
import { Journal } from './journal.ts'
import type { Programs } from './programs.ts'
import { SimRng } from './rng.ts'
import { Sandbox } from './sandbox.ts'
import { Steady } from './steady.ts'
import type { TimedLease, TimerTable } from './timers.ts'
import { EPOCH_AT, JOURNAL_MS } from './times.ts'

/** A message between two nodes. */
export interface Packet {
  number: number
  to: PeerId
  message: Signed<Message>
  via: 'gossip' | 'direct'
  /** The network that the sender is in. Undefined if the run has none. */
  origin?: string | undefined
}

/** Creates a node's machine: the real one, or a misbehaving one around it. */
export type StateMachineFactory = (options: PeerStateMachineOptions) => PeerStateMachine

/** Writes the event logs of all nodes. */
export interface NodeLog {
  emit(node: MachineNode, event: SwarmEvent): void
  written(node: MachineNode, records: readonly PeerRecord[], input: number): void
  received(node: MachineNode, packet: Packet): void
}

/** The adverts of all nodes. */
export interface Adverts {
  advertise(node: number, advert: ResourceAdvert): void
  /** When a node last started. */
  beganAt(node: number): number
  /** When a node that has been idle since its start announces itself next; undefined if it offers nothing. */
  next(node: number): number | undefined
}

/** The run, as the nodes see it. */
export interface Host {
  readonly kernel: Kernel
  readonly world: World
  readonly timers: TimerTable
  readonly log: NodeLog
  readonly adverts: Adverts
  readonly programs: Programs
  /** Inputs that machines have handled so far. */
  transitions: number
  send(from: MachineNode, to: PeerId, body: Message, ttlMs: number): void
  /** Sends the same message to several peers. */
  sendToAll(from: MachineNode, to: readonly PeerId[], body: Message, ttlMs: number): void
  publish(from: MachineNode, topics: readonly string[], body: Message, ttlMs: number): void
  lookup(node: MachineNode, effect: Extract<Effect, { type: 'lookup' }>): void
  /** Calls the node's `written` at this time. */
  wake(node: MachineNode, atMs: number): void
  /** Calls `then` after a delay, unless the node has stopped by then. */
  later(node: MachineNode, afterMs: number, then: () => void): void
  /** A node's machine, created if there is none. */
  machine(node: number): MachineNode
  /** A node's current peer id. */
  peerId(node: number): PeerId
  /** The running node of a peer; undefined if it has stopped or was replaced. */
  peer(id: PeerId): MachineNode | undefined
}

export interface NodeOptions {
  index: number
  self: PeerId
  host: Host
  rng: SimRng
  peer: Omit<PeerOptions, 'self'> & PeerStateMachineOptions
  settings: ProviderSettings
  /** Whether it may crash, so that its records must be kept. */
  crashes: boolean
  factory?: StateMachineFactory
  /** What passed between it and others before the run. */
  reputation?: Ledger | undefined
  /** Whether heartbeats from which nothing follows bypass the machine (`steady.ts`). @default true */
  notesHeartbeats?: boolean | undefined
}

/** Records of one turn on their way to the disk, and the number of the message that led to them. */
interface Entry {
  writtenAt: number
  records: PeerRecord[]
  message: number
}

/** The monotonic clock when a node starts. */
const BOOT_MONO = 5
/** Inputs that a hanging node keeps; more are lost. */
const MAX_STALLED = 4_096

/** A node that runs the protocol machine. */
export class MachineNode {
  readonly index: number
  readonly self: PeerId
  readonly sandbox: Sandbox
  readonly rng: SimRng
  /** Whether it runs and does not hang. */
  isUp = false
  isHung = false
  /** Grows with each start, so that events of an earlier life are ignored. */
  life = 0
  settings: ProviderSettings
  #host: Host
  #stateMachine: PeerStateMachine
  #journal: Journal | undefined
  #timers = new Map<string, number>()
  #driver: Driver<PeerState, PeerRecord>
  #writing: Entry[] = []
  #lastWriteAt = 0
  #message = 0
  #bootAt = 0
  #stalled: Array<() => void> = []
  /** Undefined if every heartbeat goes through the machine. */
  #steady: Steady | undefined

  constructor(options: NodeOptions) {
    const { index, self, host, rng, peer, settings, crashes, factory = createPeer, reputation } = options
    const { notesHeartbeats = true } = options
    this.index = index
    this.self = self
    this.rng = rng
    this.settings = settings
    this.#host = host
    // Waiting would change the traces of released scenarios, which published results rely on.
    this.#stateMachine = factory({ ...peer, self, ignoresLeavingLead: true })
    const initial = this.#stateMachine.initial()
    this.#driver = this.#drive(reputation === undefined ? initial : { ...initial, standing: reputation })
    this.#journal = crashes ? new Journal(this.#stateMachine) : undefined
    // A machine that misbehaves may do so with heartbeats too.
    if (factory === createPeer && notesHeartbeats) this.#steady = new Steady(self)
    this.sandbox = new Sandbox(this, host)
  }

  get state(): PeerState {
    return this.#upToDate().state
  }

  get monoMs(): number {
    return BOOT_MONO + this.#host.kernel.now - this.#bootAt
  }

  /** Whether it runs, hanging or not. */
  get isAlive(): boolean {
    return this.isUp || this.isHung
  }

  /**
   * Starts the node, or restarts it from its journal.
   * @param sinceMs when the node started. If that is in the past, the node has been idle since: its first advert was
   * sent then, and only the timer of the next one is set
   */
  start(sinceMs: number): void {
    const { kernel } = this.#host
    this.isUp = true
    this.#bootAt = sinceMs
    this.#lastWriteAt = kernel.now
    if (this.life++ > 0) {
      this.#driver = this.#drive(this.#journal?.fold() ?? this.#stateMachine.initial())
      this.input({ type: 'restarted' })
    }
    const command = { type: 'setProvider', settings: this.settings } as const
    if (sinceMs === kernel.now) return this.input({ type: 'command', command })
    this.#upToDate().step(
      { type: 'command', command },
      { monoMs: BOOT_MONO, wallMs: EPOCH_AT + sinceMs, rng: this.rng }
    )
    const next = this.#host.adverts.next(this.index)
    if (next !== undefined) this.#host.timers.set(this.#timers, this.index, 'provider/advert', next - kernel.now)
  }

  /** Stops at once. Records that were being written may or may not reach the disk, in order. */
  crash(): void {
    if (!this.isAlive) return
    this.isUp = false
    this.isHung = false
    this.#driver.stop()
    for (const { records } of this.#writing) {
      if (this.rng.below(2) === 0) break
      this.#journal?.write(records)
    }
    this.#writing = []
    this.#stalled = []
    this.#steady?.clear()
    this.#host.timers.clearAll(this.#timers)
    this.sandbox.clear()
  }

  hang(): void {
    if (!this.isUp) return
    this.isUp = false
    this.isHung = true
  }

  /** Handles everything that waited, in order. */
  resume(): void {
    if (!this.isHung) return
    this.isHung = false
    this.isUp = true
    const stalled = this.#stalled
    this.#stalled = []
    for (const then of stalled) if (this.isUp) then()
  }

  /** Calls `then` now or, if the node hangs, when it resumes; never after a restart. */
  whenUp(then: () => void): void {
    if (this.isUp) return then()
    if (!this.isHung || this.#stalled.length >= MAX_STALLED) return
    const { life } = this
    this.#stalled.push(() => {
      if (life === this.life) then()
    })
  }

  receive(packet: Packet): void {
    if (!this.isUp) return this.whenUp(() => this.receive(packet))
    const { message, via, number, origin } = packet
    if (message.expiresAt < EPOCH_AT + this.#host.kernel.now - MAX_SKEW_MS) return
    const { body } = message
    if (body.type !== 'heartbeat') this.#host.log.received(this, packet)
    else if (this.#hears(message as Signed<Heartbeat>)) return
    this.input({ type: 'message', message, via, ...(origin === undefined ? {} : { origin }) }, number)
  }

  fire(place: number): void {
    if (!this.isUp) return this.whenUp(() => this.fire(place))
    const { timers } = this.#host
    const { key, beats } = timers.fire(place)
    if (beats !== undefined) {
      this.#tellStored(beats.lease)
      if (this.#beats(beats)) return timers.again(this.index, place, HEARTBEAT_EVERY_MS)
    }
    this.input({ type: 'timer', key })
    timers.settle(this.#timers, place)
  }

  /** Notes a heartbeat from which nothing else follows. */
  #hears(message: Signed<Heartbeat>): boolean {
    if (this.#steady === undefined || this.#driver.isWaiting) return false
    if (!this.#steady.hears(this.#driver.state, message, this.monoMs)) return false
    this.#countTransition()
    return true
  }

  /** Sends the heartbeats of a lease if nothing else is to be decided now. */
  #beats({ job, attempt }: TimedLease): boolean {
    if (this.#steady === undefined || this.#driver.isWaiting) return false
    const beat = this.#steady.beat(this.#driver.state, job, attempt, this.monoMs)
    if (beat === undefined) return false
    const { to, body, requester } = beat
    this.#countTransition()
    this.#host.sendToAll(this, to, body, MESSAGE_TTL_MS)
    if (requester !== undefined) this.#host.send(this, requester.to, requester.body, MESSAGE_TTL_MS)
    return true
  }

  /** A transition takes a random number, even if nothing comes of it. */
  #countTransition(): void {
    this.#host.transitions++
    this.rng.uint32()
  }

  /** The driver, which then also knows the heartbeats that were only noted. */
  #upToDate(): Driver<PeerState, PeerRecord> {
    if (this.#steady !== undefined) this.#driver.state = this.#steady.flushed(this.#driver.state)
    return this.#driver
  }

  /**
   * Reports new checkpoints just before the heartbeat that tells the requester. An event of its own for each would only
   * slow the run down. The report leads to no effects, so it does not wait for earlier transitions either.
   */
  #tellStored(lease: string): void {
    const changes = this.#host.programs.checkpointsOf(lease, this.self)
    if (changes === 0) return
    const { table, live } = this.#driver.state.provider
    const epoch = table.leases[lease]?.epoch
    if (epoch === undefined || changes === live.members[lease]?.stored) return
    // Every transition takes a random number. This one has its own, so that released scenarios keep their traces.
    this.#upToDate().step(
      { type: 'report', report: { type: 'stored', lease, epoch, changes } },
      { ...this.#moment(), rng: new SimRng(0) }
    )
  }

  /** Handles one input. `message` is the number of the message, for the checker of replays; 0 for other inputs. */
  input(input: Input, message = 0): void {
    if (!this.isUp) return this.whenUp(() => this.input(input, message))
    const host = this.#host
    host.transitions++
    this.#message = message
    const driver = this.#steady?.concerns(input) === false ? this.#driver : this.#upToDate()
    driver.input(input)
    // Each transition that waits has an event of its own, also without records: so released scenarios keep their
    // traces.
    if (this.#driver.isWaiting) host.wake(this, Math.max(host.kernel.now, this.#lastWriteAt))
  }

  /** Tells the driver which records are on the disk by now. */
  written(): void {
    if (!this.isUp) return this.whenUp(() => this.written())
    const { now } = this.#host.kernel
    for (let entry = this.#writing[0]; entry !== undefined && entry.writtenAt <= now; entry = this.#writing[0]) {
      this.#writing.shift()
      this.#journal?.write(entry.records)
      this.#host.log.written(this, entry.records, entry.message)
      this.#driver.written()
    }
  }

  #drive(state: PeerState): Driver<PeerState, PeerRecord> {
    return new Driver({
      stateMachine: this.#stateMachine,
      state,
      clock: () => this.#moment(),
      store: (records) => {
        this.#lastWriteAt = Math.max(this.#lastWriteAt, this.#host.kernel.now) + JOURNAL_MS
        this.#writing.push({ writtenAt: this.#lastWriteAt, records, message: this.#message })
      },
      world: (effect) => this.#run(effect),
      // Dropping them would change the traces of released scenarios, which published results rely on.
      passesStaleTimers: true
    })
  }

  #moment(): Moment {
    return { monoMs: this.monoMs, wallMs: EPOCH_AT + this.#host.kernel.now, rng: this.rng }
  }

  #run(effect: Effect): void {
    const host = this.#host
    switch (effect.type) {
      case 'send':
        return host.send(this, effect.to, effect.body, effect.ttlMs)
      case 'publish':
        return host.publish(this, effect.topics, effect.body, effect.ttlMs)
      case 'setTimer':
        return host.timers.set(this.#timers, this.index, effect.key, effect.afterMs)
      case 'clearTimer':
        return host.timers.clear(this.#timers, effect.key)
      case 'advertise':
        return host.adverts.advertise(this.index, effect.advert)
      case 'lookup':
        return host.lookup(this, effect)
      case 'emit':
        return host.log.emit(this, effect.event)
      default:
        return this.sandbox.handle(effect)
    }
  }
}
