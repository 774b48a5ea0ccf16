/**
 * Runs a protocol state machine on a real node. A `Driver` feeds inputs to the state machine, and this class connects
 * it to the journal, the clock and the effect handlers.
 */
import { Driver } from '../../../protocol/driver.ts'
import { recordSummary } from '../../../protocol/journal.ts'
import { MESSAGE_TTL_MS } from '../../../protocol/limits.ts'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { Effect, SwarmEvent } from '../../../protocol/effects.ts'
import type { Input, Report } from '../../../protocol/inputs.ts'
import type { Decision, JournalRecord, StateMachine, Moment } from '../../../protocol/state-machine.ts'
import type { Message, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import type { PoolAction } from '../../../protocol/pool/types.ts'
import type { Clock } from '../../core/clock.ts'
import type { PeerClocks } from '../clocks.ts'
import type { EventLog } from '../../core/events/events.ts'
import type { Metrics } from '../../core/events/metrics.ts'
import { Inbox } from './inbox.ts'
import { Outbox, type OutboxOptions } from './outbox.ts'
import { systemRng } from './random.ts'
import { SleepWatch } from './sleep-watch.ts'
import { Timers } from './timers.ts'
import { Traces } from './traces.ts'
import { assertNever } from './world.ts'
import type { Network, TransferHandler, WorkHandler } from './world.ts'
import type { Verdict } from '../p2p/p2p.ts'
import type { ChannelEffect } from '../../../protocol/payment/channel.ts'
import { ReleaseCheck } from './release-check.ts'

export interface JournalPort {
  append(records: readonly JournalRecord[]): Promise<void>
  readonly seq: number
}

/** `S` is the state machine's state, and `R` its journal record. */
export interface InterpreterOptions<S, R extends JournalRecord> {
  stateMachine: Pick<StateMachine<S, R>, 'decide'>
  /** The state after recovery. */
  state: S
  journal: JournalPort
  network: Network
  work: WorkHandler
  transfer: TransferHandler
  pool?: (action: PoolAction) => void
  wallet?: (effect: ChannelEffect) => void
  events: EventLog
  metrics: Metrics
  clock: Clock
  networkName: string
  sign: Sign
  verify: Verify
  /**
   * Intercepts incoming messages. Returning true means that the hook responds to the message itself, or passes it to
   * `deliver` later.
   */
  take?: (message: Signed<Message>) => boolean
  /** Records peers' timestamps, to detect clock skew. */
  clocks?: PeerClocks
  /** Whether a message that came directly from its signer is exempt from the timestamp checks. Default: never. */
  isTimeless?: (state: S, message: Signed<Message>) => boolean
  /**
   * Whether a timer is a deadline for a peer. Such a timer pauses while this process is suspended, so that the peer is
   * not blamed for the delay. Default: never.
   */
  isDeadlineForOthers?: (state: S, key: string) => boolean
  /** See `OutboxOptions`. Default: none. */
  friends?: OutboxOptions['friends']
  /** See `OutboxOptions`. Default: none. */
  connected?: OutboxOptions['connected']
  /** A peer's name in a message for the user. Default: its ID. */
  nameOf?: (peer: PeerId) => string
  /** Called on a reply to a clock probe that this process did not send: another node may be using the same key. */
  onOthersAnswer?: (from: PeerId) => void
  /** Called after each journal entry is durable. */
  onWritten?: (records: number) => void
  /** Called with the new state after each input. */
  onState?: (state: S) => void
  /**
   * Called if a journal write fails or the state machine throws on `restarted`. The interpreter has then stopped, and
   * the node must stop too.
   */
  onFatal: (error: unknown) => void
}

/** If the state machine throws on a timer, the timer fires again after this delay. */
const RETRY_TIMER_MS = 30_000

/** The placeholder job ID in clock probes. */
const NO_JOB = 'j-0000000000000000'

/** Accepts inputs as soon as it is constructed. After recovery, the first input must be `restarted`. */
export class Interpreter<S, R extends JournalRecord> {
  #options: InterpreterOptions<S, R>
  #driver: Driver<S, R>
  #stopped = false
  #lastAppend: Promise<void> = Promise.resolve()
  /** Sent as `attempt` in clock probes and echoed in replies, which exposes replies to another process's probes. */
  #probeNonce = 1 + systemRng.below(2 ** 31 - 1)
  #traces = new Traces()
  #timers: Timers
  #sleepWatch: SleepWatch
  #inbox: Inbox
  #outbox: Outbox

  constructor(options: InterpreterOptions<S, R>) {
    this.#options = options
    this.#sleepWatch = new SleepWatch(options.clock, () => this.report({ type: 'woke' }))
    this.#timers = new Timers(options.clock, (key) => {
      this.#sleepWatch.check()
      this.input({ type: 'timer', key })
    })
    const { network, networkName, sign, verify, clock, events, metrics } = options
    this.#driver = new Driver({
      stateMachine: { decide: (state, input, at) => this.#decide(state, input, at) },
      state: options.state,
      clock: () => ({ monoMs: clock.monoMs(), wallMs: clock.wallMs(), rng: systemRng }),
      store: (entry) => this.#append(entry),
      world: (effect) => this.#tryEffect(effect),
      onState: options.onState
    })
    const shared = { network, networkName, clock, events, metrics, traces: this.#traces }
    const reply = (to: PeerId, body: Message): void => this.#outbox.send(to, body, MESSAGE_TTL_MS)
    const { nameOf = String } = options
    const releaseCheck = new ReleaseCheck({ network, nameOf, reply, report: (report) => this.report(report) })
    this.#inbox = new Inbox({
      ...shared,
      mayReceive: (from, body) => releaseCheck.mayReceive(from, body),
      verify,
      deliver: (message, via) => {
        const { body, from } = message
        // A refusal for clock skew does not count as a probe reply. The peer may be refusing this node's reply to the
        // peer's probe, and that refusal carries the peer's nonce.
        const isProbeReply = body.type === 'refusal' && body.job === NO_JOB && body.field !== 'issuedAt'
        if (isProbeReply && body.attempt !== this.#probeNonce) options.onOthersAnswer?.(from)
        if (options.take?.(message) === true) return
        const origin = body.type === 'jobOffer' && via === 'direct' ? network.originOf?.(from) : undefined
        this.input({ type: 'message', message, via, ...(origin === undefined ? {} : { origin }) })
      },
      clocks: options.clocks,
      isTimeless: (message) => options.isTimeless?.(this.state, message) === true,
      reply
    })
    this.#outbox = new Outbox({
      ...shared,
      sign,
      maySend: (to, body) => releaseCheck.maySend(to, body),
      report: (report) => this.report(report),
      friends: options.friends ?? (() => []),
      connected: options.connected ?? (() => []),
      deliverToSelf: (message) => this.#inbox.deliver(message, 'direct')
    })
  }

  get state(): S {
    return this.#driver.state
  }

  /** Resolves when all records so far are durable. Rejects if they cannot be written. */
  written(): Promise<void> {
    return this.#lastAppend
  }

  /** Resolves when all messages and adverts so far were sent or have failed. */
  async flushed(): Promise<void> {
    await this.#lastAppend
    await this.#outbox.settled()
  }

  /** Handles an input synchronously. A reentrant call is queued until the current input is done. */
  input(input: Input): void {
    this.#driver.input(input)
  }

  /**
   * Sends a clock probe: a status request for an unknown job, which every release answers with a signed, timestamped
   * refusal.
   */
  askTime(peer: PeerId): void {
    this.#outbox.send(peer, { type: 'statusAsk', job: NO_JOB, attempt: this.#probeNonce }, MESSAGE_TTL_MS)
  }

  report(report: Report): void {
    this.input({ type: 'report', report })
  }

  /** Passes a message that `take` intercepted on to the state machine. */
  deliver(message: Signed<Message>): void {
    this.input({ type: 'message', message, via: 'direct' })
  }

  /** Sends a message without going through the state machine. */
  send(to: PeerId, body: Message): void {
    if (!this.#stopped) this.#outbox.send(to, body, MESSAGE_TTL_MS)
  }

  /** Checks a received envelope, and handles its message if it is valid. For `P2p.onEnvelope`. */
  receive(bytes: Uint8Array, from: PeerId, via: 'gossip' | 'direct'): Verdict {
    return this.#stopped ? 'ignore' : this.#inbox.receive(bytes, from, via)
  }

  /** Logs an event with its job's trace ID. */
  emit(event: SwarmEvent): void {
    this.#traces.learn(event.job, event.trace)
    const trace = this.#traces.of(event.job)
    this.#options.events.emit(trace === undefined ? event : { ...event, trace })
  }

  /** Stops handling inputs and effects. Work that effect handlers have already started continues. */
  stop(): void {
    this.#stopped = true
    this.#timers.stop()
    this.#sleepWatch.stop()
    this.#driver.stop()
  }

  /**
   * An exception in `decide` is a bug, but a remote peer can often trigger it, so it must not crash the node. A message
   * is dropped as if lost. A timer is retried, because it may be the only way out of a state. Only a failed `restarted`
   * is fatal: work from before the restart would never end.
   */
  #decide(state: S, input: Input, at: Moment): Decision<S, R> {
    try {
      return this.#options.stateMachine.decide(state, input, at)
    } catch (error) {
      this.#options.events.emit({ event: 'input:failed', input: inputSummary(input), reason: stackOf(error) })
      if (input.type === 'timer') this.#timers.set(input.key, RETRY_TIMER_MS)
      if (input.type === 'restarted') this.#fail(error)
      return { records: [], effects: [], state }
    }
  }

  #append(records: readonly JournalRecord[]): void {
    const { journal, metrics, events, onWritten } = this.#options
    const stopTimer = metrics.journalSeconds.startTimer()
    this.#lastAppend = journal.append(records)
    const { seq } = journal
    this.#lastAppend.then(
      () => {
        stopTimer()
        if (this.#stopped) return
        events.emit({ event: 'journal:written', seq, records: records.map(recordSummary) })
        onWritten?.(records.length)
        this.#driver.written()
      },
      (error: unknown) => this.#fail(error)
    )
  }

  #fail(error: unknown): void {
    if (this.#stopped) return
    this.stop()
    this.#options.onFatal(error)
  }

  #tryEffect(effect: Effect): void {
    try {
      this.#run(effect)
    } catch (error) {
      this.#options.events.emit({ event: 'effect:failed', effect: effect.type, reason: stackOf(error) })
    }
  }

  #run(effect: Effect): void {
    const { work, transfer } = this.#options
    switch (effect.type) {
      case 'send':
        return this.#outbox.send(effect.to, effect.body, effect.ttlMs)
      case 'publish':
        return this.#outbox.publish(effect.topics, effect.body, effect.ttlMs)
      case 'advertise':
        return this.#outbox.advertise(effect.advert, effect.audience)
      case 'lookup':
        return this.#outbox.lookup(effect)
      case 'setTimer':
        return this.#options.isDeadlineForOthers?.(this.state, effect.key) === true
          ? this.#timers.setAwake(effect.key, effect.afterMs)
          : this.#timers.set(effect.key, effect.afterMs)
      case 'clearTimer':
        return this.#timers.clear(effect.key)
      case 'prepareWork':
      case 'joinMesh':
      case 'openTunnel':
      case 'changeMembers':
      case 'joinCluster':
      case 'closeTunnel':
      case 'startWork':
      case 'startProgram':
      case 'stopWork':
        return work.handle(effect)
      case 'keepOutputs':
      case 'dropOutputs':
      case 'followLogs':
      case 'fetchResult':
        return transfer.handle(effect)
      case 'pool':
        return this.#options.pool?.(effect.action)
      case 'fundChannel':
      case 'readChannel':
        return this.#options.wallet?.(effect)
      case 'emit':
        return this.emit(effect.event)
      default:
        return assertNever(effect)
    }
  }
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}

/** An input in a few words, for the event `input:failed`. */
function inputSummary(input: Input): string {
  switch (input.type) {
    case 'message':
      return `message ${input.message.body.type} of ${input.message.from}`
    case 'timer':
      return `timer ${input.key}`
    case 'report':
      return `report ${input.report.type}`
    case 'command':
      return `command ${input.command.type}`
    default:
      return input.type
  }
}
