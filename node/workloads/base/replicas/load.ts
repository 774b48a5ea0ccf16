/** How busy a replica is and how soon it answers, and the choice between replicas by that. */

/** After this time without an answer, half of what a slow one said is forgotten, so that the replica is tried again. */
const HALF_LIFE_MS = 10_000
/** Weight of earlier answers when a quicker one comes. A slower one counts at once. */
const MEMORY = 0.7
/**
 * Weight of a request's whole time in their mean, once there have been enough. It is small because short and long
 * answers alternate, and a long one does not mean that the replica is slow.
 */
const TIME_WEIGHT = 0.05
/** After so many mean times without an end, half of the mean is forgotten. */
const TIMES_PER_HALF_LIFE = 10
/** The time of a replica while no replica has answered yet. Only requests under way count then. */
const UNKNOWN_MS = 1

/** A request that a replica is processing. */
export interface InFlightRequest {
  /** The first byte of the answer has come. */
  answered: () => void
  /** The request is over, in whatever way. Later calls do nothing. */
  end: () => void
}

/** The requests under way at one replica, and the delay of its answers. */
export class Load {
  readonly #now: () => number
  /** Lines of batches that the replica answers. They make room for requests, and so count neither as these nor for the choice. */
  lines = 0
  #outstanding = 0
  /** The sum of all times that requests have taken since `takeMean` was last called, and when it was brought up to date. */
  #busyMs = 0
  #countedAt: number
  #takenAt: number
  /** When each request came that waits for its answer, the oldest first. */
  readonly #waiting = new Map<InFlightRequest, number>()
  #delayMs: number | undefined
  #changedAt = 0
  #meanDelayMs: number | undefined
  #meanMs = 0
  #ends = 0
  #endedAt = 0

  /** @param now monotonic, ms */
  constructor(now: () => number) {
    this.#now = now
    this.#takenAt = this.#countedAt = now()
  }

  /** How many requests were under way at one time, on average since the last call. */
  takeMean(): number {
    this.#count(0)
    const tookMs = this.#countedAt - this.#takenAt
    const mean = tookMs > 0 ? this.#busyMs / tookMs : this.#outstanding
    this.#takenAt = this.#countedAt
    this.#busyMs = 0
    return mean
  }

  /** Adds or removes requests under way. */
  #count(change: number): void {
    const now = this.#now()
    this.#busyMs += this.#outstanding * (now - this.#countedAt)
    this.#countedAt = now
    this.#outstanding += change
  }

  get outstanding(): number {
    return this.#outstanding
  }

  /** All that the replica answers. */
  get underWay(): number {
    return this.#outstanding + this.lines
  }

  /** How long requests wait for the first byte of their answer. Undefined before the first answer. */
  get delayMs(): number | undefined {
    if (this.#delayMs === undefined) return undefined
    return this.#delayMs * 2 ** ((this.#changedAt - this.#now()) / HALF_LIFE_MS)
  }

  /** The mean delay of the latest answers, for people. Unlike `delayMs` it does not shrink while nobody asks. */
  get meanDelayMs(): number | undefined {
    return this.#meanDelayMs
  }

  /**
   * How long requests take to the end of their answer. Undefined until two have ended: the first can take many times as long
   * as others, and a replica that looks so slow would get no second one for an hour.
   */
  get durationMs(): number | undefined {
    if (this.#ends < 2) return undefined
    const halfLifeMs = Math.max(HALF_LIFE_MS, TIMES_PER_HALF_LIFE * this.#meanMs)
    return this.#meanMs * 2 ** ((this.#endedAt - this.#now()) / halfLifeMs)
  }

  /** How long the oldest request has waited that has no answer yet. */
  get waitingMs(): number {
    const [oldest = this.#now()] = this.#waiting.values()
    return this.#now() - oldest
  }

  begin(): InFlightRequest {
    const startedAt = this.#now()
    let isAnswered = false
    let isOver = false
    this.#count(1)
    const inFlight: InFlightRequest = {
      answered: () => {
        isAnswered = true
        this.#waiting.delete(inFlight)
        this.#answered(this.#now() - startedAt)
      },
      end: () => {
        if (isOver) return
        isOver = true
        this.#waiting.delete(inFlight)
        this.#count(-1)
        if (isAnswered) this.#ended(this.#now() - startedAt)
      }
    }
    this.#waiting.set(inFlight, startedAt)
    return inFlight
  }

  #answered(tookMs: number): void {
    const before = this.delayMs ?? 0
    this.#delayMs = tookMs >= before ? tookMs : MEMORY * before + (1 - MEMORY) * tookMs
    this.#changedAt = this.#now()
    const mean = this.#meanDelayMs ?? tookMs
    this.#meanDelayMs = MEMORY * mean + (1 - MEMORY) * tookMs
  }

  #ended(tookMs: number): void {
    this.#ends += 1
    const counted = Math.max(1, this.#ends - 1)
    this.#meanMs += Math.max(TIME_WEIGHT, 1 / counted) * (tookMs - this.#meanMs)
    this.#endedAt = this.#now()
  }
}

/** Something that answers requests. */
export interface Loaded {
  load: Load
}

/**
 * What the new request adds to those under way. With 1, a slow replica without requests would look as good as one that is twice
 * as quick and has one. But most engines compute several requests together, and are hardly slower then.
 */
const OWN_WEIGHT = 2
/** How much more a replica may cost that knows the beginning of a request already. */
const PREFIX_BONUS = 1.25

/**
 * The replica that will probably be done first: the one with the lowest time for a request, times its requests. One that has
 * not answered yet counts as the quickest of the others, so that it gets its share and not everything.
 * @param knowing the replica that last had a request with the same beginning. It is taken if it costs little more
 * @param most the most requests that a replica gets at one time
 * @returns undefined if there is no replica with room
 */
export function quickest<R extends Loaded>(
  replicas: readonly R[],
  knowing: R | undefined,
  most: number
): R | undefined {
  const known = replicas.flatMap(({ load }) => load.durationMs ?? load.delayMs ?? [])
  const unknownMs = known.length === 0 ? UNKNOWN_MS : Math.min(...known)
  // One that no longer answers must not look quick because its last answer was long ago.
  const timeOf = ({ durationMs = unknownMs, delayMs = 0, waitingMs }: Load): number =>
    Math.max(durationMs, delayMs, waitingMs)
  const costOf = ({ load }: R): number => timeOf(load) * (load.outstanding + OWN_WEIGHT)
  const free = replicas.filter(({ load }) => load.outstanding < most)
  const [best] = free.toSorted((a, b) => costOf(a) - costOf(b) || a.load.outstanding - b.load.outstanding)
  if (best === undefined || knowing === undefined || !free.includes(knowing)) return best
  return costOf(knowing) <= PREFIX_BONUS * costOf(best) ? knowing : best
}
