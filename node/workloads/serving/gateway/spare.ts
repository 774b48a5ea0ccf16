/**
 * What a service can do besides answering people. Lines of batches get places at its replicas as long as hardly anybody waits for
 * them, and lose these places when somebody asks. A line that lost its place is asked again, so that costs no result.
 */
import type { BatchView } from '../setup.ts'
import { ShownBatches } from '../shown-batches.ts'
import type { Backend, Limits } from './backend.ts'
import { Pace } from './pace.ts'

/** How often places are looked for while lines wait and nothing else happens. */
const TICK_MS = 1000
/** A replica is quiet once it has had no interactive request for the longest of the next three times. */
const QUIET_MS = 2_000
/** In multiples of the mean duration of a batch line. */
const QUIET_LINES = 5
/** In multiples of the usual pause between two interactive requests. */
const QUIET_PAUSES = 2
/** Longer pauses count as this. */
const MAX_PAUSE_MS = 10_000
/** Weight of the last pause if it is shorter than those before. A longer one counts at once. */
const PAUSE_WEIGHT = 0.1
/** A batch line runs without spare capacity once it has waited for the longer of the next two times. */
const STARVED_MS = 60_000
/** In multiples of the mean duration of a batch line. */
const STARVED_LINES = 10
/** Weight of the last line in the mean times of lines. */
const LAST_WEIGHT = 0.1
/** Another replica for batches has to work so many times as long as it takes to start. */
const WORTH_STARTS = 4

/** The place of a line at a replica. */
export interface Place {
  backend: Backend
  /** Aborts if somebody needs the place who waits for an answer. */
  lost: AbortSignal
  /** Gives the place back. @param tokens of the answer. Absent if there was none */
  end: (tokens?: number) => void
}

interface Line {
  backend: Backend
  taken: AbortController
  /** It waited for so long that it keeps its place. */
  isFirm: boolean
}

interface Waiting {
  ready: () => readonly Backend[]
  resolve: (place: Place | undefined) => void
}

/** What is known of a replica. */
interface Known {
  pace: Pace
  /** When somebody last waited for it. */
  askedAt: number
  /** How long nobody usually waits between two questions. */
  pauseMs: number
}

export class Spare {
  readonly #limits: () => Limits
  readonly #now: () => number
  readonly #batches = new ShownBatches()
  readonly #known = new WeakMap<Backend, Known>()
  /** The latest ones are the last. */
  readonly #lines = new Set<Line>()
  #waiting: Waiting[] = []
  #timer: NodeJS.Timeout | undefined
  /** The mean time of a line, and what is left of it if the requests of a replica share their time. */
  #lineMs = 0
  #shareMs = 0
  /** When a line last ended, or began to wait without others. */
  #movedAt = 0
  #replicas = 0
  #isClosed = false

  /** @param now monotonic, ms */
  constructor(limits: () => Limits, now: () => number = () => performance.now()) {
    this.#limits = limits
    this.#now = now
  }

  /** The batches under way. */
  get batches(): BatchView[] {
    return this.#batches.all
  }

  /** Counts a batch until the returned function is called. */
  join(batch: () => BatchView): () => void {
    return this.#batches.join(batch)
  }

  /**
   * How many replicas the batches are worth: one, further ones that would work much longer than they take to start, and those that
   * run while lines wait. One more if people leave no place at these.
   * @param startMs how long a replica takes until it answers
   */
  replicas(startMs: number): number {
    const left = this.batches.reduce((sum, { total, done, waits }) => sum + (waits === undefined ? total - done : 0), 0)
    const running = this.#waiting[0]?.ready().length ?? 0
    const worth = Math.floor((left * this.#shareMs) / (WORTH_STARTS * startMs))
    const kept = Math.min(running, this.#replicas)
    this.#replicas = left === 0 ? 0 : Math.max(1, worth, kept, this.#isStarved ? running + 1 : 0)
    return this.#replicas
  }

  /**
   * Resolves with a place for a line, or with undefined when the signal aborts or the service ends.
   * @param ready the replicas that have its model
   */
  async place(ready: () => readonly Backend[], signal: AbortSignal): Promise<Place | undefined> {
    if (signal.aborted || this.#isClosed) return undefined
    const { promise, resolve } = Promise.withResolvers<Place | undefined>()
    const waiting = { ready, resolve }
    const leave = (): void => {
      this.#waiting = this.#waiting.filter((other) => other !== waiting)
      resolve(undefined)
    }
    signal.addEventListener('abort', leave, { once: true })
    if (this.#waiting.length === 0) this.#movedAt = this.#now()
    this.#waiting.push(waiting)
    this.next()
    try {
      return await promise
    } finally {
      signal.removeEventListener('abort', leave)
    }
  }

  /** Nobody gets a place any more. */
  close(): void {
    this.#isClosed = true
    for (const { resolve } of this.#waiting.splice(0)) resolve(undefined)
    clearInterval(this.#timer)
  }

  /** Gives free places to the lines that wait. To be called whenever there may be one. */
  next(): void {
    if (this.#waiting.length > 0) this.#waiting = this.#waiting.filter((waiting) => !this.#give(waiting))
    if (this.#waiting.length === 0) {
      clearInterval(this.#timer)
      this.#timer = undefined
    } else this.#timer ??= setInterval(() => this.next(), TICK_MS).unref()
  }

  /** Somebody asks this replica and waits for the answer: the lines that were begun last make room. */
  came(backend: Backend): void {
    const known = this.#of(backend)
    const pauseMs = Number.isFinite(known.askedAt) ? Math.min(MAX_PAUSE_MS, this.#now() - known.askedAt) : 0
    known.pauseMs = Math.max(pauseMs, known.pauseMs + PAUSE_WEIGHT * (pauseMs - known.pauseMs))
    known.askedAt = this.#now()
    if (backend.load.lines === 0) return
    const last = [...this.#lines].filter((line) => line.backend === backend && !line.isFirm).reverse()
    for (const line of last.slice(0, Math.max(0, -this.#room(backend)))) {
      this.#drop(line)
      line.taken.abort()
    }
  }

  /** The answer is complete. */
  went(backend: Backend): void {
    this.#of(backend).askedAt = this.#now()
    this.next()
  }

  #give({ ready, resolve }: Waiting): boolean {
    const backends = ready().toSorted((a, b) => a.load.underWay - b.load.underWay)
    const free = backends.find((backend) => this.#room(backend) > 0)
    const isFirm = free === undefined && this.#isStarved
    const backend = free ?? (isFirm ? backends[0] : undefined)
    if (backend === undefined) return false
    resolve(this.#take({ backend, isFirm, taken: new AbortController() }))
    return true
  }

  #take(line: Line): Place {
    const { load } = line.backend
    this.#lines.add(line)
    load.lines += 1
    const beganAt = this.#now()
    const before = load.underWay
    const end = (tokens?: number): void => {
      const together = (before + load.underWay) / 2
      if (!this.#drop(line)) return
      if (tokens !== undefined) this.#ended(line.backend, this.#now() - beganAt, together, tokens)
      this.next()
    }
    return { backend: line.backend, lost: line.taken.signal, end }
  }

  /** @returns false if it has no place any more */
  #drop(line: Line): boolean {
    if (!this.#lines.delete(line)) return false
    line.backend.load.lines -= 1
    return true
  }

  #ended(backend: Backend, tookMs: number, together: number, tokens: number): void {
    this.#of(backend).pace.note(together, tookMs, tokens)
    const meanOf = (before: number, last: number): number =>
      before === 0 ? last : before + LAST_WEIGHT * (last - before)
    this.#lineMs = meanOf(this.#lineMs, tookMs)
    this.#shareMs = meanOf(this.#shareMs, tookMs / together)
    this.#movedAt = this.#now()
  }

  /** For how many more lines a replica has a place. Negative if there are too many. */
  #room(backend: Backend): number {
    const { outstanding: people, underWay } = backend.load
    const { maxRequests, parallelRequests } = this.#limits()
    const { pace, askedAt, pauseMs } = this.#of(backend)
    const quietMs = Math.max(QUIET_MS, QUIET_LINES * this.#lineMs, QUIET_PAUSES * pauseMs)
    const isQuiet = people === 0 && this.#now() - askedAt > quietMs
    return Math.min(maxRequests, parallelRequests, isQuiet ? pace.most : pace.beside(people)) - underWay
  }

  get #isStarved(): boolean {
    const waitedMs = this.#now() - this.#movedAt
    return (
      this.#waiting.length > 0 &&
      waitedMs > Math.max(STARVED_MS, STARVED_LINES * this.#lineMs) &&
      this.#lines.size === 0
    )
  }

  #of(backend: Backend): Known {
    const known = this.#known.get(backend)
    if (known !== undefined) return known
    const fresh = { pace: new Pace(), askedAt: Number.NEGATIVE_INFINITY, pauseMs: 0 }
    this.#known.set(backend, fresh)
    return fresh
  }
}
