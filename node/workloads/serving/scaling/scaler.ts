/** Looks once a second at the requests of a service, and keeps the number of replicas that they need. */
import { rangeOf, type ServiceSetup } from '../setup.ts'
import { type Decision, decideReplicas, DEFAULT_IDLE_MS, DEFAULT_TARGET_REQUESTS, SECONDS } from './scaling.ts'

const TICK_MS = 1_000

export interface ScalerOptions {
  plan: () => Pick<ServiceSetup, 'replicas' | 'targetRequests' | 'maxRequests' | 'idleMs' | 'hasAnswered'>
  /** How many requests replicas had at one time, on average since the last call. */
  takeRequests: () => number
  /** Requests that wait because no replica is ready. */
  held: () => number
  /** How long a replica takes until it answers. */
  startMs: () => number
  /** How many replicas batches are worth. */
  forBatches: () => number
  /** The most replicas that the budget allows. */
  affordable: () => number
  /** Monotonic, ms. */
  now: () => number
  /** Called once a second, and when another number is wanted than `before`. */
  onDecision: (decision: Decision, before: number) => void
}

export class Scaler {
  readonly #options: ScalerOptions
  /** In each of the last seconds. */
  #requests: number[] = []
  #last: Decision = { wanted: 0, neededAt: [], reason: '' }
  #timer: NodeJS.Timeout | undefined

  constructor(options: ScalerOptions) {
    this.#options = options
  }

  get wanted(): number {
    const { min, max } = rangeOf(this.#options.plan())
    return Math.min(max, this.#options.affordable(), Math.max(min, this.#last.wanted))
  }

  get reason(): string {
    return this.#last.reason
  }

  /** @param wanted how many replicas there are now */
  start(wanted: number): void {
    this.#last = this.#keep(wanted, 'that many are already running')
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref()
  }

  close(): void {
    clearInterval(this.#timer)
  }

  /** A new or changed program is started at once, so that its user sees whether it runs. */
  wantOne(): void {
    this.#last = this.#keep(Math.max(1, this.wanted), 'the program is new')
  }

  /** So many replicas are wanted until they have been idle for long enough. */
  #keep(wanted: number, reason: string): Decision {
    const now = this.#options.now()
    return { wanted, neededAt: Array.from({ length: wanted }, () => now), reason }
  }

  /** Decides at once, because a request waits. */
  hurry(): void {
    this.#decide()
  }

  #tick(): void {
    const { takeRequests, held } = this.#options
    this.#requests = [...this.#requests, takeRequests() + held()].slice(-SECONDS)
    this.#decide()
  }

  #decide(): void {
    const { plan, held, startMs, forBatches, affordable, now, onDecision } = this.#options
    const { targetRequests = DEFAULT_TARGET_REQUESTS, maxRequests, idleMs = DEFAULT_IDLE_MS, hasAnswered } = plan()
    const { min, max } = rangeOf(plan())
    // Its first start can take longer than the idle time, since all packages have to be installed.
    const least = hasAnswered === true ? min : Math.min(max, Math.max(1, min))
    const before = this.#last.wanted
    this.#last = decideReplicas(
      this.#last,
      {
        requests: this.#requests,
        held: held(),
        forBatches: forBatches(),
        range: { min: least, max },
        affordable: affordable(),
        targetRequests: Math.min(targetRequests, maxRequests),
        startMs: startMs(),
        idleMs
      },
      now()
    )
    onDecision(this.#last, before)
  }
}
