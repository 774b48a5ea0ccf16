/** Runs a state machine on a real node: gives its driver the journal, the clock, and all parts that effects act on. */
import { Driver } from '../../../protocol/driver.ts'
import { recordSummary } from '../../../protocol/journal.ts'
import { MESSAGE_TTL_MS } from '../../../protocol/limits.ts'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { Effect, SwarmEvent } from '../../../protocol/effects.ts'
import type { Input, Report } from '../../../protocol/inputs.ts'
import type { Decision, JournalRecord, Machine, Moment } from '../../../protocol/machine.ts'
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

/** What the interpreter needs of the journal. */
export interface JournalPort {
  append(records: readonly JournalRecord[]): Promise<void>
  readonly seq: number
}

/** What `Interpreter` works with. `S` and `R` are the state and the records of the machine. */
export interface InterpreterOptions<S, R extends JournalRecord> {
  machine: Pick<Machine<S, R>, 'decide'>
  /** The state after recovery. */
  state: S
  journal: JournalPort
  network: Network
  work: WorkHandler
  transfer: TransferHandler
  pool?: (action: PoolAction) => void
  events: EventLog
  metrics: Metrics
  clock: Clock
  networkName: string
  sign: Sign
  verify: Verify
  /** Gets each message first. If it returns true, it answers the message itself or gives it to `deliver` later. */
  take?: (message: Signed<Message>) => boolean
  /** Learns the times that peers sign. */
  clocks?: PeerClocks
  /** Whether a message that its signer has delivered counts whatever its times say. Default: none does. */
  isTimeless?: (state: S, message: Signed<Message>) => boolean
  /** Whether a timer counts only the time in which this process runs. Default: none does. */
  isDeadlineForOthers?: (state: S, key: string) => boolean
  /** See `OutboxOptions`. Default: none. */
  friends?: OutboxOptions['friends']
  /** See `OutboxOptions`. Default: none. */
  connected?: OutboxOptions['connected']
  /** Called when a peer answers a question about the time that this process has not asked. */
  onOthersAnswer?: (from: PeerId) => void
  /** Called after each entry that is on the disk. */
  onWritten?: (records: number) => void
  /** Called after each turn with the new state. */
  onState?: (state: S) => void
  /**
   * Called if the journal has failed, or the machine at a restart. The interpreter has stopped then, and the node has to
   * stop too.
   */
  onFatal: (error: unknown) => void
}

/** A timer whose turn failed fires again after this time. */
const RETRY_TIMER_MS = 30_000

/** The job that questions about the time name. No job has this id. */
const NO_JOB = 'j-0000000000000000'

/** Takes inputs from the beginning. After a recovery, the first one has to be `restarted`. */
export class Interpreter<S, R extends JournalRecord> {
  #options: InterpreterOptions<S, R>
  #driver: Driver<S, R>
  #stopped = false
  #appended: Promise<void> = Promise.resolve()
  /** The attempt in this process's questions about the time. Answers repeat it, so others' answers are recognised. */
  #question = 1 + systemRng.below(2 ** 31 - 1)
  #traces = new Traces()
  #timers: Timers
  #sleep: SleepWatch
  #inbox: Inbox
  #outbox: Outbox

  constructor(options: InterpreterOptions<S, R>) {
    this.#options = options
    this.#sleep = new SleepWatch(options.clock, () => this.report({ type: 'woke' }))
    this.#timers = new Timers(options.clock, (key) => {
      this.#sleep.look()
      this.input({ type: 'timer', key })
    })
    const { network, networkName, sign, verify, clock, events, metrics } = options
    this.#driver = new Driver({
      machine: { decide: (state, input, at) => this.#decide(state, input, at) },
      state: options.state,
      clock: () => ({ monoMs: clock.monoMs(), wallMs: clock.wallMs(), rng: systemRng }),
      store: (entry) => this.#append(entry),
      world: (effect) => this.#tryEffect(effect),
      onState: options.onState
    })
    const shared = { network, networkName, clock, events, metrics, traces: this.#traces }
    this.#inbox = new Inbox({
      ...shared,
      verify,
      deliver: (message, via) => {
        const { body, from } = message
        // A peer that dropped this node's answer for its time repeats the number of its own question.
        const isAnswer = body.type === 'refusal' && body.job === NO_JOB && body.field !== 'issuedAt'
        if (isAnswer && body.attempt !== this.#question) options.onOthersAnswer?.(from)
        if (options.take?.(message) === true) return
        const origin = body.type === 'jobOffer' && via === 'direct' ? network.originOf?.(from) : undefined
        this.input({ type: 'message', message, via, ...(origin === undefined ? {} : { origin }) })
      },
      clocks: options.clocks,
      isTimeless: (message) => options.isTimeless?.(this.state, message) === true,
      reply: (to, body) => this.#outbox.send(to, body, MESSAGE_TTL_MS)
    })
    this.#outbox = new Outbox({
      ...shared,
      sign,
      report: (report) => this.report(report),
      friends: options.friends ?? (() => []),
      connected: options.connected ?? (() => []),
      deliverToSelf: (message) => this.#inbox.deliver(message, 'direct')
    })
  }

  get state(): S {
    return this.#driver.state
  }

  /** Resolves when the records of all turns so far are on the disk. Rejects if they cannot be written. */
  written(): Promise<void> {
    return this.#appended
  }

  /** Resolves when all messages and adverts so far were sent or have failed. */
  async flushed(): Promise<void> {
    await this.#appended
    await this.#outbox.settled()
  }

  /** Handles an input. Its turn has ended when this returns, unless it was called during another turn. */
  input(input: Input): void {
    this.#driver.input(input)
  }

  /**
   * Asks a peer for a signed message, whose time is compared with this clock. Every version answers a question about a
   * job that it does not know.
   */
  askTime(peer: PeerId): void {
    this.#outbox.send(peer, { type: 'statusAsk', job: NO_JOB, attempt: this.#question }, MESSAGE_TTL_MS)
  }

  report(report: Report): void {
    this.input({ type: 'report', report })
  }

  /** Gives a message to the machine that `take` had kept back. */
  deliver(message: Signed<Message>): void {
    this.input({ type: 'message', message, via: 'direct' })
  }

  /** Sends a message that does not depend on a turn. */
  send(to: PeerId, body: Message): void {
    if (!this.#stopped) this.#outbox.send(to, body, MESSAGE_TTL_MS)
  }

  /** Checks a received envelope, and handles its message if it is valid. For `P2p.onEnvelope`. */
  receive(bytes: Uint8Array, from: PeerId, via: 'gossip' | 'direct'): Verdict {
    return this.#stopped ? 'ignore' : this.#inbox.receive(bytes, from, via)
  }

  /** Adds an event to the log, with the trace of its job: all lines about a job carry the same one. */
  emit(event: SwarmEvent): void {
    this.#traces.learn(event.job, event.trace)
    const trace = this.#traces.of(event.job)
    this.#options.events.emit(trace === undefined ? event : { ...event, trace })
  }

  /** Ends all decisions and effects. What other parts of the node have begun goes on. */
  stop(): void {
    this.#stopped = true
    this.#timers.stop()
    this.#sleep.stop()
    this.#driver.stop()
  }

  /**
   * Lets the machine decide. An exception is a defect, often triggered by another node, and must not end this one. A
   * message is dropped as if it were lost. A timer fires again, since it may be the only way out of a state. Without
   * `restarted`, nothing from before the restart would ever end, so the node stops.
   */
  #decide(state: S, input: Input, at: Moment): Decision<S, R> {
    try {
      return this.#options.machine.decide(state, input, at)
    } catch (error) {
      this.#options.events.emit({ event: 'input:failed', input: inputSummary(input), reason: stackOf(error) })
      if (input.type === 'timer') this.#timers.set(input.key, RETRY_TIMER_MS)
      if (input.type === 'restarted') this.#fail(error)
      return { records: [], effects: [], state }
    }
  }

  #append(records: readonly JournalRecord[]): void {
    const { journal, metrics, events, onWritten } = this.#options
    const timed = metrics.journalSeconds.startTimer()
    this.#appended = journal.append(records)
    const { seq } = journal
    this.#appended.then(
      () => {
        timed()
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
        return this.#outbox.advertise(effect.advert)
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
