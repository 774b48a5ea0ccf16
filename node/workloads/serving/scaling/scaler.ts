/** The autoscaler. Samples a service's load once a second, and decides how many replicas it needs. */
import { rangeOf, type ServiceSetup } from '../setup.ts'
import { type Decision, decideReplicas, DEFAULT_IDLE_MS, DEFAULT_TARGET_REQUESTS, LOAD_WINDOW_S } from './scaling.ts'

const TICK_MS = 1_000

export interface ScalerOptions {
  plan: () => Pick<ServiceSetup, 'replicas' | 'targetRequests' | 'maxRequests' | 'idleMs' | 'hasAnswered'>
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
  /** Called after every decision, at least once a second. `previousWanted` is the previous target replica count. */
  onDecision: (decision: Decision, previousWanted: number) => void
}

export class Scaler {
  readonly #options: ScalerOptions
  /** The mean concurrency in each of the last seconds. */
  #requests: number[] = []
  #lastDecision: Decision = { wanted: 0, neededAt: [], reason: '' }
  #timer: NodeJS.Timeout | undefined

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

  /** @param wanted the current number of replicas */
  start(wanted: number): void {
    this.#lastDecision = this.#keep(wanted, 'that many are already running')
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref()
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

  #tick(): void {
    const { takeRequests, held } = this.#options
    this.#requests = [...this.#requests, takeRequests() + held()].slice(-LOAD_WINDOW_S)
    this.#decide()
  }

  #decide(): void {
    const { plan, held, startMs, forBatches, affordable, now, onDecision } = this.#options
    const { targetRequests = DEFAULT_TARGET_REQUESTS, maxRequests, idleMs = DEFAULT_IDLE_MS, hasAnswered } = plan()
    const { min, max } = rangeOf(plan())
    // Keep one replica until the service first responds (`hasAnswered`): the first start installs all packages, and can
    // outlast the idle timeout.
    const effectiveMin = hasAnswered === true ? min : Math.min(max, Math.max(1, min))
    const previousWanted = this.#lastDecision.wanted
    this.#lastDecision = decideReplicas(
      this.#lastDecision,
      {
        requests: this.#requests,
        held: held(),
        forBatches: forBatches(),
        range: { min: effectiveMin, max },
        affordable: affordable(),
        targetRequests: Math.min(targetRequests, maxRequests),
        startMs: startMs(),
        idleMs
      },
      now()
    )
    onDecision(this.#lastDecision, previousWanted)
  }
}
