/**
 * One simulated node: the real protocol state machine and its driver (which feeds it inputs, stores its records and
 * runs its effects), on the simulation kernel's clock. Records reach the disk shortly after their transition. A crash
 * keeps what is on disk and loses the rest. A hung node handles nothing until it resumes.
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
import { isLost } from '../../../protocol/provider/gang/losses.ts'
import type { Ledger } from '../../../protocol/reputation/ledger.ts'
import type { Kernel } from '../kernel.ts'
import type { World } from '../part.ts'
import { Journal } from './journal.ts'
import type { Programs } from './programs.ts'
import { SimRng } from './rng.ts'
import { Sandbox } from './sandbox.ts'
import { HeartbeatFastPath } from './steady.ts'
import type { TimedLease, TimerTable } from './timers.ts'
import { EPOCH_AT, JOURNAL_MS, SUSPEND_GAP_MS } from './times.ts'

/** A message between two nodes. */
export interface Packet {
  number: number
  to: PeerId
  message: Signed<Message>
  via: 'gossip' | 'direct'
  /** The sender's IP network. Undefined if the run does not model IP networks. */
  origin?: string | undefined
}

/** Creates a node's state machine: the real one, or an adversarial wrapper around it. */
export type StateMachineFactory = (options: PeerStateMachineOptions) => PeerStateMachine

/** Writes the event logs of all nodes. */
export interface NodeLog {
  emit(node: MachineNode, event: SwarmEvent): void
  /** Logs a journal write. `input` is the number of the message that caused it, or 0. */
  written(node: MachineNode, records: readonly PeerRecord[], input: number): void
  received(node: MachineNode, packet: Packet): void
}

/** The adverts of all nodes. */
export interface Adverts {
  advertise(node: number, advert: ResourceAdvert): void
  /** When a node last started. */
  beganAt(node: number): number
  /** The time of the next advert of a node that has been idle since it started, or undefined if it offers nothing. */
  next(node: number): number | undefined
}

/** The simulation services that nodes use. */
export interface Host {
  readonly kernel: Kernel
  readonly world: World
  readonly timers: TimerTable
  readonly log: NodeLog
  readonly adverts: Adverts
  readonly programs: Programs
  /** The number of inputs that all state machines have handled so far. */
  transitions: number
  send(from: MachineNode, to: PeerId, body: Message, ttlMs: number): void
  /** Sends the same message to several peers. */
  sendToAll(from: MachineNode, to: readonly PeerId[], body: Message, ttlMs: number): void
  publish(from: MachineNode, topics: readonly string[], body: Message, ttlMs: number): void
  lookup(node: MachineNode, effect: Extract<Effect, { type: 'lookup' }>): void
  /** Schedules a call to the node's `written` method at `atMs`. */
  wake(node: MachineNode, atMs: number): void
  /** Calls `callback` after a delay, unless the node has stopped by then. */
  later(node: MachineNode, afterMs: number, callback: () => void): void
  /** Returns a node's `MachineNode`, creating it on first use. */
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
  /** Whether the node may crash, in which case it needs a journal. */
  crashes: boolean
  factory?: StateMachineFactory
  /** The compute that the node exchanged with others before the run. */
  reputation?: Ledger | undefined
  /**
   * Whether heartbeats that have no effects take the fast path around the state machine (`steady.ts`). @default true
   */
  notesHeartbeats?: boolean | undefined
}

/**
 * The records of one transition, waiting to reach the disk. `message` is the number of the message that caused them.
 */
interface PendingWrite {
  writtenAt: number
  records: PeerRecord[]
  message: number
}

/** The value of the monotonic clock when a node starts. */
const BOOT_MONO = 5
/** The maximum number of inputs that a hung node buffers. Further messages are dropped. */
const MAX_STALLED = 4_096

/** A node that runs the protocol state machine. */
export class MachineNode {
  readonly index: number
  readonly self: PeerId
  readonly sandbox: Sandbox
  readonly rng: SimRng
  /** Whether the node is running and not hung. */
  isUp = false
  isHung = false
  /** The node's incarnation. It is incremented on each start, so that stale events are ignored. */
  life = 0
  settings: ProviderSettings
  #host: Host
  #stateMachine: PeerStateMachine
  #journal: Journal | undefined
  #timers = new Map<string, number>()
  #driver: Driver<PeerState, PeerRecord>
  #pendingWrites: PendingWrite[] = []
  #lastWriteAt = 0
  #currentMessageNumber = 0
  #bootAt = 0
  #hungAt = 0
  #stalled: Array<() => void> = []
  /** The heartbeat fast path. Undefined if every heartbeat goes through the state machine. */
  #fastPath: HeartbeatFastPath | undefined

  constructor(options: NodeOptions) {
    const { index, self, host, rng, peer, settings, crashes, factory = createPeer, reputation } = options
    const { notesHeartbeats = true } = options
    this.index = index
    this.self = self
    this.rng = rng
    this.settings = settings
    this.#host = host
    this.#stateMachine = factory({ ...peer, self })
    const initial = this.#stateMachine.initial()
    this.#driver = this.#createDriver(reputation === undefined ? initial : { ...initial, standing: reputation })
    this.#journal = crashes ? new Journal(this.#stateMachine) : undefined
    // Adversaries get no fast path, since they may mishandle heartbeats too.
    if (factory === createPeer && notesHeartbeats) this.#fastPath = new HeartbeatFastPath({ ...peer, self })
    this.sandbox = new Sandbox(this, host)
  }

  get state(): PeerState {
    return this.#flushedDriver().state
  }

  get monoMs(): number {
    return BOOT_MONO + this.#host.kernel.now - this.#bootAt
  }

  /** Whether the node is running, even if hung. */
  get isAlive(): boolean {
    return this.isUp || this.isHung
  }

  /**
   * Starts the node, or restarts it from its journal.
   * @param sinceMs the node's start time. If it is in the past, the node is treated as idle since then: its first
   * advert counts as sent, and only the timer for the next one is set
   */
  start(sinceMs: number): void {
    const { kernel } = this.#host
    this.isUp = true
    this.#bootAt = sinceMs
    this.#lastWriteAt = kernel.now
    if (this.life++ > 0) {
      this.#driver = this.#createDriver(this.#journal?.fold() ?? this.#stateMachine.initial())
      this.input({ type: 'restarted' })
    }
    if (this.#host.world.scenario.network.isPrivate === true)
      this.input({ type: 'report', report: { type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true } })
    const command = { type: 'setProvider', settings: this.settings } as const
    if (sinceMs === kernel.now) return this.input({ type: 'command', command })
    this.#flushedDriver().step(
      { type: 'command', command },
      { monoMs: BOOT_MONO, wallMs: EPOCH_AT + sinceMs, rng: this.rng }
    )
    const nextAdvertAt = this.#host.adverts.next(this.index)
    if (nextAdvertAt !== undefined)
      this.#host.timers.set(this.#timers, this.index, 'provider/advert', nextAdvertAt - kernel.now)
  }

  /** Stops immediately. Only a random prefix of the pending writes reaches the disk. */
  crash(): void {
    if (!this.isAlive) return
    this.isUp = false
    this.isHung = false
    this.#driver.stop()
    for (const { records } of this.#pendingWrites) {
      if (this.rng.below(2) === 0) break
      this.#journal?.write(records)
    }
    this.#pendingWrites = []
    this.#stalled = []
    this.#fastPath?.clear()
    this.#host.timers.clearAll(this.#timers)
    this.sandbox.clear()
  }

  hang(): void {
    if (!this.isUp) return
    this.isUp = false
    this.isHung = true
    this.#hungAt = this.#host.kernel.now
  }

  /** Ends a hang and handles the buffered inputs in order. */
  resume(): void {
    if (!this.isHung) return
    this.isHung = false
    this.isUp = true
    this.#host.log.emit(this, { event: 'sim:resumed' })
    if (this.#host.kernel.now - this.#hungAt > SUSPEND_GAP_MS) this.input({ type: 'report', report: { type: 'woke' } })
    const stalled = this.#stalled
    this.#stalled = []
    for (const callback of stalled) if (this.isUp) callback()
  }

  /** Calls `callback` now or, if the node hangs, when it resumes; never after a restart. */
  whenUp(callback: () => void): void {
    if (this.isUp) return callback()
    if (!this.isHung) return
    const { life } = this
    this.#stalled.push(() => {
      if (life === this.life) callback()
    })
  }

  receive(packet: Packet): void {
    if (!this.isUp) return this.#stalled.length < MAX_STALLED ? this.whenUp(() => this.receive(packet)) : undefined
    const { message, via, number, origin } = packet
    if (message.expiresAt < EPOCH_AT + this.#host.kernel.now - MAX_SKEW_MS) return
    const { body } = message
    if (body.type !== 'heartbeat') this.#host.log.received(this, packet)
    else if (this.#tryFastReceive(message as Signed<Heartbeat>)) return
    this.input({ type: 'message', message, via, ...(origin === undefined ? {} : { origin }) }, number)
  }

  fire(timerIndex: number): void {
    const { timers } = this.#host
    if (!this.isUp) {
      const isStillSet = timers.watch(timerIndex)
      return this.whenUp(() => {
        if (isStillSet()) this.fire(timerIndex)
      })
    }
    const { key, beats } = timers.fire(timerIndex)
    if (beats !== undefined) {
      this.#reportCheckpoints(beats.lease)
      if (this.#tryFastSend(beats)) return timers.rearm(this.index, timerIndex, HEARTBEAT_EVERY_MS)
    }
    this.input({ type: 'timer', key })
    timers.settle(this.#timers, timerIndex)
  }

  /** The fast path for a received heartbeat that has no effects. Returns false if the state machine must handle it. */
  #tryFastReceive(message: Signed<Heartbeat>): boolean {
    if (this.#fastPath === undefined || this.#driver.isWaiting) return false
    if (!this.#fastPath.tryReceive(this.#driver.state, message, this.monoMs)) return false
    this.#countTransition()
    return true
  }

  /** The fast path for sending a lease's heartbeats. Returns false if the state machine has anything else to decide. */
  #tryFastSend({ job, attempt }: TimedLease): boolean {
    if (this.#fastPath === undefined || this.#driver.isWaiting) return false
    const beat = this.#fastPath.beat(this.#driver.state, job, attempt, this.monoMs)
    if (beat === undefined) return false
    const { to, body, requester } = beat
    this.#countTransition()
    this.#host.sendToAll(this, to, body, MESSAGE_TTL_MS)
    if (requester !== undefined) this.#host.send(this, requester.to, requester.body, MESSAGE_TTL_MS)
    return true
  }

  /** Counts a fast-path transition and consumes one random number, as every real transition does. */
  #countTransition(): void {
    this.#host.transitions++
    this.rng.uint32()
  }

  /** Flushes fast-path heartbeats into the driver's state, and returns the driver. */
  #flushedDriver(): Driver<PeerState, PeerRecord> {
    if (this.#fastPath !== undefined) this.#driver.state = this.#fastPath.flushInto(this.#driver.state)
    return this.#driver
  }

  /**
   * Reports new checkpoints just before the heartbeat that announces them to the requester. A separate event per
   * checkpoint would only slow the run down. The report has no effects, so it need not wait for earlier transitions.
   */
  #reportCheckpoints(lease: string): void {
    const changes = this.#host.programs.checkpointsOf(lease, this.self)
    if (changes === 0) return
    const { table, live } = this.#driver.state.provider
    const epoch = table.leases[lease]?.epoch
    if (epoch === undefined || changes === live.members[lease]?.stored) return
    // Every transition consumes a random number. This one has its own generator, so it shifts no later draw.
    this.#flushedDriver().step(
      { type: 'report', report: { type: 'stored', lease, epoch, changes } },
      { ...this.#moment(), rng: new SimRng(0) }
    )
  }

  hasLost(lease: string, peer: PeerId): boolean {
    const gang = this.state.provider.table.gangs[lease]
    return gang !== undefined && isLost(gang, peer)
  }

  reportStep(lease: string, step: number): void {
    const epoch = this.state.provider.table.leases[lease]?.epoch
    if (epoch !== undefined)
      this.input({ type: 'report', report: { type: 'reported', lease, epoch, metrics: {}, step } })
  }

  /** Handles one input. `message` is the message number, used by the replay checker, or 0 for other inputs. */
  input(input: Input, message = 0): void {
    if (!this.isUp) return this.whenUp(() => this.input(input, message))
    const host = this.#host
    host.transitions++
    this.#currentMessageNumber = message
    const driver = this.#fastPath?.needsFlushBefore(input) === false ? this.#driver : this.#flushedDriver()
    driver.input(input)
    // Every pending transition gets its own event, even one without records.
    if (this.#driver.isWaiting) host.wake(this, Math.max(host.kernel.now, this.#lastWriteAt))
  }

  /** Completes the writes that are due, and notifies the driver. */
  written(): void {
    if (!this.isUp) return this.whenUp(() => this.written())
    const { now } = this.#host.kernel
    for (
      let entry = this.#pendingWrites[0];
      entry !== undefined && entry.writtenAt <= now;
      entry = this.#pendingWrites[0]
    ) {
      this.#pendingWrites.shift()
      this.#journal?.write(entry.records)
      this.#host.log.written(this, entry.records, entry.message)
      this.#driver.written()
    }
  }

  #createDriver(state: PeerState): Driver<PeerState, PeerRecord> {
    return new Driver({
      stateMachine: this.#stateMachine,
      state,
      clock: () => this.#moment(),
      store: (records) => {
        this.#lastWriteAt = Math.max(this.#lastWriteAt, this.#host.kernel.now) + JOURNAL_MS
        this.#pendingWrites.push({ writtenAt: this.#lastWriteAt, records, message: this.#currentMessageNumber })
      },
      world: (effect) => this.#runEffect(effect)
    })
  }

  #moment(): Moment {
    return { monoMs: this.monoMs, wallMs: EPOCH_AT + this.#host.kernel.now, rng: this.rng }
  }

  #runEffect(effect: Effect): void {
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
