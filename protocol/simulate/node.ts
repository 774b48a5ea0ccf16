/** A simulated node. */
import { isDeadlineForOthers } from '../patience.ts'
import type { LogLine } from '../checker/checker.ts'
import { Driver } from '../driver.ts'
import { decodeRecords, encodeRecords, fold, recordSummary } from '../journal.ts'
import type { Contacts } from '../contacts.ts'
import type { Effect, SwarmEvent } from '../effects.ts'
import type { Input } from '../inputs.ts'
import type { Decision, StateMachine } from '../state-machine.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import { MAX_SKEW_MS } from '../limits.ts'
import type { Message, PeerId } from '../messages/messages.ts'
import {
  createPeer,
  durableState,
  type PeerStateMachineOptions,
  type PeerRecord,
  type PeerState,
  withoutVolatile
} from '../peer.ts'
import type { VoucherSigner } from '../payment/channel.ts'
import type { PoolAction } from '../pool/types.ts'
import type { Rng } from '../rng.ts'
import { isOfSharedAttempt } from '../shared-attempt.ts'
import { NodeClock } from './clock.ts'
import { differenceInChangedEntries, deepFreeze, difference } from './equal.ts'
import type { Kernel, Scheduled } from './kernel.ts'
import type { Endpoint, Network, Packet } from './network.ts'
import { asOneGpu } from './double-leases.ts'
import type { FaultPlan } from './scenario.ts'
import { TimerCheck } from './timer-check.ts'
import { World, type WorldOptions } from './world.ts'

/** The maximum write latency of a healthy disk. */
const WRITE_MS = 4

/** A part of a node that only some simulations have, such as a wallet. */
export interface NodeExtension {
  vouchers?: VoucherSigner
  /** Called after each start of the node. */
  start: (node: SimNode) => void
  /** Receives the same effects as the `World`, which simulates sandboxes, file transfers and DHT lookups. */
  handle: (effect: Effect) => void
  /**
   * Returns events about a transition. They are logged if the transition reaches the disk, even if a crash keeps its
   * effects from running.
   */
  observe: (input: Input, decision: Decision<PeerState, PeerRecord>) => SwarmEvent[]
}

export interface NodeOptions {
  kernel: Kernel
  network: Network
  rng: Rng
  peer: Omit<PeerStateMachineOptions, 'self'>
  settings: ProviderSettings
  contacts?: Contacts | undefined
  world: WorldOptions
  /** Wall clock minus true time, in ms. */
  skewMs: number
  /** How much faster its clocks run than true time, in parts per million. Negative: slower. */
  driftPpm: number
  /** Whether to freeze states and messages, so that mutations throw. */
  freeze: boolean
  /**
   * Whether the node leases one GPU twice (`double-leases.ts`).
   * @default false
   */
  cheats?: boolean
  /** The node's estimate of the network's size. */
  networkNodes: number
  extension?: NodeExtension | undefined
  /**
   * Whether the node restarts from a snapshot of its journal.
   * @default false
   */
  usesSnapshots?: boolean | undefined
  onPool?: (action: PoolAction) => void
  log: (line: LogLine) => void
  fail: (message: string) => void
}

/** As in a real node, disk writes lag behind the state machine. A crash keeps what is on disk and loses the rest. */
export class SimNode implements Endpoint {
  readonly self: PeerId
  up = false
  /** The number of effects run so far, across restarts. */
  effectsRun = 0
  /** Maps an effect number to a downtime in ms. The node crashes just before that effect. */
  readonly crashAtEffects = new Map<number, number>()
  crashes = 0
  readonly world: World
  readonly disk: string[] = []
  #options: NodeOptions
  #stateMachine: StateMachine<PeerState, PeerRecord>
  #driver: Driver<PeerState, PeerRecord>
  /** The state rebuilt from encoded and decoded journal records, to compare with the live state. */
  #replayedState: PeerState
  /** The state after the latest transition. */
  #lastCheckedState: PeerState
  /** Journal lines that are not on disk yet, with their `journal:written` events. */
  #pendingWrites: Array<{ line: string; event: SwarmEvent; observed: LogLine[] }> = []
  #lastWriteAt = 0
  #slowDisk = { untilAt: 0, mostMs: 0 }
  /** Inputs queued while the host is suspended. Undefined while it is awake. */
  #suspendedInputs: Array<() => void> | undefined
  #inputId: string | undefined
  #timers = new Map<string, Scheduled>()
  #incarnation = 0
  readonly #clock: NodeClock

  constructor(self: PeerId, options: NodeOptions) {
    this.self = self
    this.#options = options
    this.#clock = new NodeClock(options.kernel, options.skewMs, options.driftPpm)
    const vouchers = options.extension?.vouchers
    const stateMachine = createPeer({ ...options.peer, self, ...(vouchers && { vouchers }) })
    this.#stateMachine = options.freeze ? frozen(stateMachine) : stateMachine
    this.#replayedState = this.#lastCheckedState = stateMachine.initial()
    this.#driver = this.#createDriver(this.#replayedState)
    this.world = new World(self, options.world, (report) => this.input({ type: 'report', report }))
    options.network.nodes.set(self, this)
  }

  get state(): PeerState {
    return this.#driver.state
  }

  /** Whether the effects of all transitions have run. */
  get settled(): boolean {
    return !this.#driver.isWaiting
  }

  /**
   * Starts or restarts the node: replays the journal, cleans up after the previous process, and feeds in `restarted`
   * and the settings.
   */
  start(): void {
    const { kernel, rng } = this.#options
    this.up = true
    this.#clock.start(5 + rng.below(100))
    this.#lastWriteAt = kernel.now
    this.world.sweep()
    this.#replayedState = fold(
      this.#stateMachine,
      this.disk.flatMap((line) => decodeRecords<PeerRecord>(line))
    )
    if (this.#options.usesSnapshots === true) this.#replayedState = withoutVolatile(this.#replayedState)
    this.#lastCheckedState = this.#replayedState
    this.#driver = this.#createDriver(this.#replayedState)
    if (this.#incarnation > 0) this.input({ type: 'restarted' })
    this.input({ type: 'command', command: { type: 'setProvider', settings: this.#options.settings } })
    this.input({ type: 'report', report: { type: 'networkSize', nodes: this.#options.networkNodes } })
    if (this.#options.contacts !== undefined) this.setContacts(this.#options.contacts)
    if (this.#options.settings.limits !== undefined)
      this.input({ type: 'report', report: { type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true } })
    this.#options.extension?.start(this)
  }

  /** Sets the price. It survives a restart, as a saved setting does. */
  setPrice(priceMicroPerGpuHour: number): void {
    const settings = { ...this.#options.settings, priceMicroPerGpuHour }
    this.#options = { ...this.#options, settings }
    this.input({ type: 'command', command: { type: 'setProvider', settings } })
  }

  setContacts(contacts: Contacts): void {
    this.#options = { ...this.#options, contacts }
    this.input({ type: 'report', report: { type: 'contacts', contacts } })
  }

  /** Crashes now. A random prefix of the pending writes reaches the disk. */
  crash(downMs: number): void {
    if (!this.up) return
    this.up = false
    this.crashes += 1
    this.#incarnation += 1
    const { rng, kernel } = this.#options
    this.#driver.stop()
    for (const { line, observed } of this.#pendingWrites) {
      if (rng.below(2) === 0) break
      this.disk.push(line)
      this.#logAll(observed)
    }
    this.#pendingWrites = []
    for (const timer of this.#timers.values()) kernel.cancel(timer)
    this.#timers.clear()
    this.#log({ event: 'sim:crashed', downMs })
    kernel.after(downMs, () => this.start())
  }

  /** Crashes, and starts again from an older copy of the journal. */
  restore({ downMs, lostPerMille, clockMs }: Extract<FaultPlan, { type: 'restore' }>): void {
    this.crash(downMs)
    this.disk.length -= Math.ceil((this.disk.length * lostPerMille) / 1_000)
    this.#clock.shift(clockMs)
  }

  slowDisk({ forMs, mostMs }: Extract<FaultPlan, { type: 'slowDisk' }>): void {
    this.#slowDisk = { untilAt: this.#options.kernel.now + forMs, mostMs }
  }

  shiftClock(byMs: number): void {
    this.#clock.shift(byMs)
    if (byMs > 0) this.input({ type: 'report', report: { type: 'woke' } })
  }

  suspend({ forMs, countsSleep }: Extract<FaultPlan, { type: 'suspend' }>): void {
    this.#pause(
      forMs,
      () => countsSleep,
      () => {
        if (!countsSleep) this.#clock.skip(forMs)
        this.input({ type: 'report', report: { type: 'woke' } })
      }
    )
  }

  /** Simulates CPU starvation: the node processes nothing for `forMs`. */
  starve(forMs: number): void {
    this.#pause(forMs, (key) => !isDeadlineForOthers(this.state, key))
  }

  /** Pauses the node. Timers selected by `keepsRunning` continue and fire in order afterwards; the others pause too. */
  #pause(forMs: number, keepsRunning: (key: string) => boolean, onWake = (): void => {}): void {
    const { kernel } = this.#options
    const queuedInputs: Array<() => void> = []
    this.#suspendedInputs = queuedInputs
    const timers = [...this.#timers].toSorted(([, a], [, b]) => a.at - b.at)
    for (const [key] of timers) this.#clearTimer(key)
    const { crashes } = this
    kernel.after(forMs, () => {
      this.#suspendedInputs = undefined
      onWake()
      // The timers of a process that has crashed meanwhile are gone.
      if (this.crashes === crashes)
        for (const [key, { at }] of timers) this.#setTimer(key, at + (keepsRunning(key) ? 0 : forMs) - kernel.now)
      for (const deliver of queuedInputs) deliver()
    })
  }

  receive(packet: Packet): void {
    const { message, via, id } = packet
    const wallMs = this.#clock.wallMs
    const isOutsideValidity = message.issuedAt > wallMs + MAX_SKEW_MS || message.expiresAt < wallMs - MAX_SKEW_MS
    if (isOutsideValidity && !(via === 'direct' && isOfSharedAttempt(this.state, message))) return
    this.#logMessage('message:received', message.body, { from: message.from, via, id })
    this.input({ type: 'message', message, via }, id)
  }

  unreachable({ to, message }: Packet): void {
    const { body } = message
    const job = 'job' in body ? body.job : ''
    const attempt = 'attempt' in body ? body.attempt : 0
    this.input({
      type: 'report',
      report: { type: 'unreachable', peer: to, messageType: body.type, job, attempt, reason: 'simulated' }
    })
  }

  input(input: Input, inputId?: string): void {
    if (!this.up) return
    if (this.#suspendedInputs !== undefined) return void this.#suspendedInputs.push(() => this.input(input, inputId))
    this.#inputId = inputId
    this.#driver.input(input)
  }

  #createDriver(state: PeerState): Driver<PeerState, PeerRecord> {
    const { rng, fail, extension } = this.#options
    let observed: LogLine[] = []
    const timers = new TimerCheck()
    return new Driver<PeerState, PeerRecord>({
      stateMachine: {
        decide: (before, input, at) => {
          const decision = this.#stateMachine.decide(before, input, at)
          const fault = timers.observe(before, input, at, decision)
          if (fault !== undefined) fail(`I12 ${this.self}: ${fault}`)
          if (extension) observed = extension.observe(input, decision).map((event) => this.#stamped(event))
          return decision
        }
      },
      state,
      clock: () => ({ monoMs: this.#clock.monoMs, wallMs: this.#clock.wallMs, rng }),
      store: (entry) => this.#write(entry),
      world: (effect) => this.#run(effect),
      onState: (next) => {
        this.#checkFold(next)
        const pending = this.#pendingWrites.at(-1)
        if (pending === undefined) this.#logAll(observed)
        else pending.observed.push(...observed)
      }
    })
  }

  #write(records: PeerRecord[]): void {
    const { kernel, rng } = this.#options
    const line = encodeRecords(records)
    this.#replayedState = fold(this.#stateMachine, decodeRecords<PeerRecord>(line), this.#replayedState)
    const event = { event: 'journal:written', input: this.#inputId, records: records.map(recordSummary) }
    this.#pendingWrites.push({ line, event, observed: [] })
    const incarnation = this.#incarnation
    const maxLatencyMs = kernel.now < this.#slowDisk.untilAt ? this.#slowDisk.mostMs : WRITE_MS
    this.#lastWriteAt = Math.max(this.#lastWriteAt, kernel.now + rng.below(maxLatencyMs))
    const forMs = this.#lastWriteAt - kernel.now
    if (forMs <= 0) return this.#completeWrite(incarnation)
    if (forMs > WRITE_MS) this.#log({ event: 'sim:write-delayed', forMs })
    kernel.after(forMs, () => this.#completeWrite(incarnation))
  }

  /** Completes the oldest pending journal write. */
  #completeWrite(incarnation: number): void {
    const next = this.#pendingWrites[0]
    if (incarnation !== this.#incarnation || next === undefined) return
    if (this.#suspendedInputs !== undefined)
      return void this.#suspendedInputs.push(() => this.#completeWrite(incarnation))
    this.#pendingWrites.shift()
    this.disk.push(next.line)
    this.#log(next.event)
    this.#logAll(next.observed)
    this.#driver.written()
  }

  /**
   * After every transition, the live state must equal the state rebuilt from the journal. Volatile records change
   * nothing durable.
   */
  #checkFold(state: PeerState): void {
    const previous = durableState(this.#lastCheckedState)
    const current = durableState(state)
    const folded = durableState(this.#replayedState)
    this.#lastCheckedState = state
    const found =
      differenceInChangedEntries(previous.jobs, current.jobs, folded.jobs) ??
      differenceInChangedEntries(previous.table.leases, current.table.leases, folded.table.leases) ??
      differenceInChangedEntries(previous.table.gangs, current.table.gangs, folded.table.gangs) ??
      differenceInChangedEntries(previous.table.copies, current.table.copies, folded.table.copies) ??
      difference(current.accounts, folded.accounts, '.accounts') ??
      difference(current.table.channels, folded.table.channels, '.channels') ??
      difference(current.table.epoch, folded.table.epoch, '.epoch') ??
      difference(current.table.signedUntil, folded.table.signedUntil, '.signedUntil')
    if (found !== undefined) this.#options.fail(`${this.self}: live state and fold of the journal differ at ${found}`)
  }

  #run(effect: Effect): void {
    this.effectsRun += 1
    const downMs = this.crashAtEffects.get(this.effectsRun)
    if (downMs !== undefined) return this.crash(downMs)
    switch (effect.type) {
      case 'send':
        return this.#send([effect.to], effect.body, effect.ttlMs, 'direct')
      case 'publish':
        return this.#send(
          [...this.#options.network.nodes.keys()].filter((peer) => peer !== this.self),
          effect.body,
          effect.ttlMs,
          'gossip'
        )
      case 'setTimer':
        return this.#setTimer(effect.key, this.#clock.trueMs(effect.afterMs))
      case 'clearTimer':
        return this.#clearTimer(effect.key)
      case 'pool':
        return this.#options.onPool?.(effect.action)
      case 'emit':
        return this.#log(effect.event)
      default:
        this.#options.extension?.handle(effect)
        return this.world.handle(effect)
    }
  }

  #send(peers: PeerId[], original: Message, ttlMs: number, via: Packet['via']): void {
    const body = this.#options.cheats === true ? asOneGpu(original) : original
    if (body.type === 'commit' && body.members.length > 1 && body.relayCommit?.body.command.join() !== '-')
      throw new Error(`${this.self} sends a Commit without a redacted copy for relays`)
    const issuedAt = this.#clock.wallMs
    const message = { from: this.self, issuedAt, expiresAt: issuedAt + ttlMs, body }
    if (this.#options.freeze) deepFreeze(message)
    for (const to of peers) {
      this.#options.network.send({ from: this.self, to, message, via })
      if (via === 'direct') this.#logMessage('message:sent', body, { to })
    }
  }

  #setTimer(key: string, trueMs: number): void {
    this.#clearTimer(key)
    this.#timers.set(
      key,
      this.#options.kernel.after(trueMs, () => this.#fire(key))
    )
  }

  #fire(key: string): void {
    this.#timers.delete(key)
    this.input({ type: 'timer', key })
  }

  #clearTimer(key: string): void {
    const timer = this.#timers.get(key)
    if (timer === undefined) return
    this.#options.kernel.cancel(timer)
    this.#timers.delete(key)
  }

  #logMessage(event: string, body: Message, fields: Record<string, unknown>): void {
    if (body.type === 'heartbeat') return
    const { job, attempt, epoch } = body as { job?: string; attempt?: number; epoch?: number }
    this.#log({
      event,
      type: body.type,
      ...(job === undefined ? {} : { job }),
      attempt: attempt ?? 0,
      epoch: epoch ?? 0,
      ...fields
    })
  }

  #log(event: SwarmEvent): void {
    this.#options.log(this.#stamped(event))
  }

  #logAll(lines: LogLine[]): void {
    for (const line of lines) this.#options.log(line)
  }

  #stamped(event: SwarmEvent): LogLine {
    return { t: this.#clock.wallMs, mono: this.#clock.monoMs, node: this.self, at: this.#options.kernel.now, ...event }
  }
}

/** Wraps a state machine so that it throws if it mutates an input or a state. */
function frozen<S, R extends PeerRecord>(stateMachine: StateMachine<S, R>): StateMachine<S, R> {
  return {
    ...stateMachine,
    decide: (state, input, at) => deepFreeze(stateMachine.decide(state, deepFreeze(input), at))
  }
}

/**
 * Describes a provider's unfinished work: leases that hold units or are not acknowledged, receipts without a signature,
 * and gangs that are not closed. Result copies do not count, because one whose acknowledgement was lost is only removed
 * after its retention time.
 */
export function unfinishedItems({ state }: SimNode): string[] {
  const { leases, gangs } = state.provider.table
  const rows = Object.values(leases).flatMap((row) => {
    if (row.phase === 'over' || row.phase === 'forgotten') return []
    if (row.phase !== 'ended') return [`lease ${row.lease} is ${row.phase}`]
    if (!row.acked.includes(row.requester)) return [`the end of ${row.lease} is not acknowledged`]
    return row.end?.receipt !== undefined && row.signature === undefined
      ? [`the receipt of ${row.lease} is not signed`]
      : []
  })
  const openGangs = Object.values(gangs).filter((gang) => gang.phase !== 'closed' && gang.phase !== 'forgotten')
  return [...rows, ...openGangs.map((gang) => `gang ${gang.lease} is ${gang.phase}`)]
}
