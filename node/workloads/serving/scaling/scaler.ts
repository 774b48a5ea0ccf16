/** The autoscaler. Samples a service's load once a second, and decides how many replicas it needs. */
import { rangeOf, type ServiceSetup } from '../setup.ts'
import { type Decision, decideReplicas, DEFAULT_IDLE_MS, DEFAULT_TARGET_REQUESTS, LOAD_WINDOW_S } from './scaling.ts'
import { WarmHours, withUsedHour } from './warm.ts'

const TICK_MS = 1_000
/** Unless its user set an idle timeout, a replica may yield to another service after this long without being needed. */
const YIELD_AFTER_MS = 10_000

/** The service that a replica has yielded to. */
export interface Successor {
  name: string
  /** Whether it still waits for a provider. */
  isWaiting: () => boolean
}

export interface ScalerOptions {
  plan: () => Pick<
    ServiceSetup,
    'replicas' | 'targetRequests' | 'maxRequests' | 'idleMs' | 'hasAnswered' | 'warm' | 'usedHours' | 'timeZone'
  >
  /** The mean number of concurrent requests since the last call. */
  takeRequests: () => number
  /** Requests that wait because no replica is ready. */
  held: () => number
  /** A replica's startup time. */
  startMs: () => number
  /** How many replicas the service's batches (from OpenAI's Batch API) need. */
  forBatches: () => number
  /** The most replicas that the budget allows. */
  affordable: () => number
  /** A monotonic clock, in ms. */
  now: () => number
  /** The wall clock, for warm hours. */
  wallNow: () => number
  /** Called with a service's `usedHours` after the first request of each hour, until `plan` returns them. */
  onUsedHours: (usedHours: number[]) => void
  /** Called after every decision, at least once a second. `previousWanted` is the previous target replica count. */
  onDecision: (decision: Decision, previousWanted: number) => void
}

export class Scaler {
  readonly warmHours = new WarmHours()
  readonly #options: ScalerOptions
  /** The mean concurrency in each of the last seconds. */
  #requests: number[] = []
  #lastDecision: Decision = { wanted: 0, neededAt: [], reason: '' }
  #timer: NodeJS.Timeout | undefined
  /** How many replicas the batches needed at the last decision. */
  #forBatches = 0
  /** While this service waits, `--warm` is suspended, so that it does not take the freed GPUs back. */
  #successor: Successor | undefined
  #yieldedTo: string | undefined

  constructor(options: ScalerOptions) {
    this.#options = options
  }

  get wanted(): number {
    const { min, max } = rangeOf(this.#options.plan())
    return Math.min(max, this.#options.affordable(), Math.max(min, this.#lastDecision.wanted))
  }

  get reason(): string {
    return this.#lastDecision.reason
  }

  /** The service that got this one's last replica, until it wants one again. */
  get yieldedTo(): string | undefined {
    return this.wanted === 0 ? this.#yieldedTo : undefined
  }

  /** Whether requests, batches, the minimum or a new program need a replica. `--warm` and the idle timeout do not count. */
  get hasDemand(): boolean {
    return this.#neededWithin(YIELD_AFTER_MS) > 0
  }

  /** How many replicas must not yield. */
  get inUse(): number {
    return this.#neededWithin(this.#options.plan().idleMs ?? YIELD_AFTER_MS)
  }

  #neededWithin(ms: number): number {
    const { plan, now } = this.#options
    const recent = this.#lastDecision.neededAt.filter((neededAt) => now() - neededAt < ms)
    return Math.max(recent.length, rangeOf(plan()).min, this.#forBatches)
  }

  /**
   * Ends the idle timeout of all replicas but `kept`, because another service needs their GPUs.
   * @param stop stops the chosen replica. Any earlier, the service would replace it; any later, it could stop another
   */
  yieldTo(successor: Successor, kept: number, stop: () => void): void {
    const { wanted: previousWanted, neededAt } = this.#lastDecision
    this.#successor = successor
    this.#yieldedTo = successor.name
    this.#lastDecision = { wanted: kept, neededAt: neededAt.slice(0, kept), reason: `yielded to ${successor.name}` }
    stop()
    this.#options.onDecision(this.#lastDecision, previousWanted)
  }

  /** @param wanted the current number of replicas */
  start(wanted: number): void {
    this.#lastDecision = this.#keep(wanted, 'that many are already running')
    this.#timer ??= setInterval(() => this.tick(), TICK_MS).unref()
  }

  close(): void {
    clearInterval(this.#timer)
  }

  /** Requests at least one replica, so that the user sees right away whether a new or changed program runs. */
  wantOne(): void {
    this.#lastDecision = this.#keep(Math.max(1, this.wanted), 'the program is new')
  }

  /** A decision that keeps this many replicas until their idle timeout. */
  #keep(wanted: number, reason: string): Decision {
    const now = this.#options.now()
    return { wanted, neededAt: Array.from({ length: wanted }, () => now), reason }
  }

  /** Decides immediately, because a request is waiting. */
  decideNow(): void {
    this.#decide()
  }

  /** Samples the load, and decides. After `start`, a timer calls this; a replay calls it in virtual time. */
  tick(): void {
    const { plan, takeRequests, held, wallNow, onUsedHours } = this.#options
    const requests = takeRequests() + held()
    this.#requests = [...this.#requests, requests].slice(-LOAD_WINDOW_S)
    // Learn without `--warm auto` too, so that it works from the day on which it is added.
    const usedHours = requests > 0 && rangeOf(plan()).min === 0 && withUsedHour(plan(), wallNow())
    if (usedHours) onUsedHours(usedHours)
    this.#decide()
  }

  #decide(): void {
    const { plan, held, startMs, forBatches, affordable, now, wallNow, onDecision } = this.#options
    const { targetRequests = DEFAULT_TARGET_REQUESTS, maxRequests, idleMs = DEFAULT_IDLE_MS, hasAnswered } = plan()
    const { min, max } = rangeOf(plan())
    // Keep one replica until the service first responds (`hasAnswered`): the first start installs all packages, and can
    // outlast the idle timeout.
    const effectiveMin = hasAnswered === true ? min : Math.min(max, Math.max(1, min))
    const previousWanted = this.#lastDecision.wanted
    if (this.#successor?.isWaiting() === false) this.#successor = undefined
    this.#forBatches = forBatches()
    this.#lastDecision = decideReplicas(
      this.#lastDecision,
      {
        requests: this.#requests,
        held: held(),
        forBatches: this.#forBatches,
        isWarm: this.#successor === undefined && this.warmHours.isDue(plan(), wallNow(), startMs()),
        range: { min: effectiveMin, max },
        affordable: affordable(),
        targetRequests: Math.min(targetRequests, maxRequests),
        startMs: startMs(),
        idleMs
      },
      now()
    )
    if (this.#lastDecision.wanted > 0) this.#yieldedTo = undefined
    onDecision(this.#lastDecision, previousWanted)
  }
}
