/** Tracks each replica's load and latency, and balances requests across replicas. */

/** A latency estimate halves after this long without a response, so that a slow replica is eventually tried again. */
const HALF_LIFE_MS = 10_000
/** The EWMA weight of the previous estimate when a faster response arrives. A slower response replaces the estimate. */
const SMOOTHING = 0.7
/**
 * The weight of a new sample in the mean request duration, once there are enough samples. It is small because short and
 * long responses alternate, and a long one does not mean that the replica is slow.
 */
const DURATION_WEIGHT = 0.05
/** The mean duration halves if no request completes for this multiple of the mean. */
const DURATIONS_PER_HALF_LIFE = 10
/** The assumed duration while no replica has responded yet. Only the number of in-flight requests matters then. */
const DEFAULT_DURATION_MS = 1

/** A request that a replica is processing. */
export interface InFlightRequest {
  /** Call when the first byte of the response arrives. */
  answered: () => void
  /** Call when the request ends, for any reason. Later calls do nothing. */
  end: () => void
}

/** One replica's in-flight requests and response latency. */
export class Load {
  readonly #now: () => number
  /**
   * The number of in-flight batch requests (lines of a batch file). They yield to interactive requests, so they count
   * neither toward `outstanding` nor for load balancing.
   */
  lines = 0
  #outstanding = 0
  /**
   * The total time that requests have been in flight since the last `takeMean`, and when that total was last updated.
   */
  #busyMs = 0
  #countedAt: number
  #takenAt: number
  /** The start time of each request that has no response yet, oldest first. */
  readonly #waiting = new Map<InFlightRequest, number>()
  #delayMs: number | undefined
  #changedAt = 0
  #meanDelayMs: number | undefined
  #meanDurationMs = 0
  #completedCount = 0
  #endedAt = 0

  /** @param now a monotonic clock, in ms */
  constructor(now: () => number) {
    this.#now = now
    this.#takenAt = this.#countedAt = now()
  }

  /** The mean number of in-flight requests since the last call. */
  takeMean(): number {
    this.#adjustOutstanding(0)
    const tookMs = this.#countedAt - this.#takenAt
    const mean = tookMs > 0 ? this.#busyMs / tookMs : this.#outstanding
    this.#takenAt = this.#countedAt
    this.#busyMs = 0
    return mean
  }

  /** Adjusts the number of in-flight requests. */
  #adjustOutstanding(change: number): void {
    const now = this.#now()
    this.#busyMs += this.#outstanding * (now - this.#countedAt)
    this.#countedAt = now
    this.#outstanding += change
  }

  get outstanding(): number {
    return this.#outstanding
  }

  /** All in-flight requests, including batch requests. */
  get inFlightCount(): number {
    return this.#outstanding + this.lines
  }

  /** The estimated time to first byte, which decays over time. Undefined before the first response. */
  get delayMs(): number | undefined {
    if (this.#delayMs === undefined) return undefined
    return this.#delayMs * 2 ** ((this.#changedAt - this.#now()) / HALF_LIFE_MS)
  }

  /**
   * The mean time to first byte of recent responses, for display. Unlike `delayMs`, it does not decay while the replica
   * is idle.
   */
  get meanDelayMs(): number | undefined {
    return this.#meanDelayMs
  }

  /**
   * The estimated total duration of a request. Undefined until two have completed: the first can be many times slower
   * than the rest, and a replica that looks that slow would get no second request for an hour.
   */
  get durationMs(): number | undefined {
    if (this.#completedCount < 2) return undefined
    const halfLifeMs = Math.max(HALF_LIFE_MS, DURATIONS_PER_HALF_LIFE * this.#meanDurationMs)
    return this.#meanDurationMs * 2 ** ((this.#endedAt - this.#now()) / halfLifeMs)
  }

  /** How long the oldest request without a response has waited. */
  get waitingMs(): number {
    const [oldest = this.#now()] = this.#waiting.values()
    return this.#now() - oldest
  }

  begin(): InFlightRequest {
    const startedAt = this.#now()
    let hasResponded = false
    let isOver = false
    this.#adjustOutstanding(1)
    const inFlight: InFlightRequest = {
      answered: () => {
        hasResponded = true
        this.#waiting.delete(inFlight)
        this.#recordFirstByte(this.#now() - startedAt)
      },
      end: () => {
        if (isOver) return
        isOver = true
        this.#waiting.delete(inFlight)
        this.#adjustOutstanding(-1)
        if (hasResponded) this.#recordCompletion(this.#now() - startedAt)
      }
    }
    this.#waiting.set(inFlight, startedAt)
    return inFlight
  }

  #recordFirstByte(tookMs: number): void {
    const previousMs = this.delayMs ?? 0
    this.#delayMs = tookMs >= previousMs ? tookMs : SMOOTHING * previousMs + (1 - SMOOTHING) * tookMs
    this.#changedAt = this.#now()
    const mean = this.#meanDelayMs ?? tookMs
    this.#meanDelayMs = SMOOTHING * mean + (1 - SMOOTHING) * tookMs
  }

  #recordCompletion(tookMs: number): void {
    this.#completedCount += 1
    const sampleCount = Math.max(1, this.#completedCount - 1)
    this.#meanDurationMs += Math.max(DURATION_WEIGHT, 1 / sampleCount) * (tookMs - this.#meanDurationMs)
    this.#endedAt = this.#now()
  }
}

/** A load balancing target, such as a replica. */
export interface HasLoad {
  load: Load
}

/**
 * How much the new request adds to a replica's in-flight count when costs are compared. With 1, an idle slow replica
 * would look as good as one that is twice as fast and has one request. But most engines batch requests, and hardly slow
 * down.
 */
const NEW_REQUEST_WEIGHT = 2
/** The factor by which a replica's cost may exceed the best one if it has the request's prefix cached. */
const PREFIX_BONUS = 1.25

/**
 * Picks the replica that will probably finish first: the one with the lowest request duration times in-flight requests.
 * A replica that has not responded yet counts as being as fast as the fastest one, so that it gets its share but not
 * every request.
 * @param prefixReplica the replica that last served the same prefix. It is preferred if its cost is only slightly
 * higher
 * @param maxConcurrent the limit on concurrent requests per replica
 * @returns undefined if all replicas are at that limit
 */
export function pickFastestReplica<R extends HasLoad>(
  replicas: readonly R[],
  prefixReplica: R | undefined,
  maxConcurrent: number
): R | undefined {
  const free = replicas.filter(({ load }) => load.outstanding < maxConcurrent)
  if (free.length <= 1) return free[0]
  const measuredMs = replicas.flatMap(({ load }) => load.durationMs ?? load.delayMs ?? [])
  const assumedMs = measuredMs.length === 0 ? DEFAULT_DURATION_MS : Math.min(...measuredMs)
  // A replica that has stopped responding must not look fast just because its estimate has decayed.
  const timeOf = ({ durationMs = assumedMs, delayMs = 0, waitingMs }: Load): number =>
    Math.max(durationMs, delayMs, waitingMs)
  const costOf = ({ load }: R): number => timeOf(load) * (load.outstanding + NEW_REQUEST_WEIGHT)
  const [best] = free.toSorted((a, b) => costOf(a) - costOf(b) || a.load.outstanding - b.load.outstanding)
  if (best === undefined || prefixReplica === undefined || !free.includes(prefixReplica)) return best
  return costOf(prefixReplica) <= PREFIX_BONUS * costOf(best) ? prefixReplica : best
}
