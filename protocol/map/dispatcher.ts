/**
 * Schedules a map's pieces on workers: batching, speculative copies of slow pieces, retries, and setting failed pieces
 * aside. It has no clock or IO. Assignments are not journaled; after a restart, the workers report theirs.
 */
import { PiecePhase, type Pieces } from './pieces.ts'

/** Each worker's queue holds about this much work, so that it never waits for pieces. */
const AHEAD_MS = 3_000
/** The maximum number of pieces that a worker has at one time. */
const MAX_AHEAD = 500
/** The queue depth until a piece has been timed: one runs while the next is in transit. */
const INITIAL_DEPTH = 2
/** An idle worker duplicates a piece if its current worker is expected to take this many times longer. */
const SPECULATION_FACTOR = 1.5
/** The maximum number of workers that may have the same piece at once. */
const MAX_COPIES = 2
/** A piece is set aside after this many failures, at different providers if possible. */
export const MAX_FAILURES = 2
/** Weight of the latest piece in the mean time of a worker. */
const WEIGHT = 0.2

/** A job that does pieces one after the other. Times are monotonic. */
interface Worker {
  provider: string
  /** Its assigned, unanswered pieces, in order. */
  has: number[]
  /** When it began with the first of them. */
  since: number
  /** How long a piece takes it. Undefined before the first answer. */
  meanMs: number | undefined
  /** It gets no more pieces, because it will end soon. */
  isLeaving: boolean
}

export interface Order {
  worker: string
  pieces: number[]
}

/**
 * The effect of an answer. `late` means ignored: the piece is already finished, or no longer assigned to this worker.
 */
export type Verdict = 'done' | 'again' | 'aside' | 'late'

export class Dispatcher {
  readonly #pieces: Pieces
  readonly #workers = new Map<string, Worker>()
  /** How many workers have a piece. */
  readonly #copies = new Map<number, number>()
  /** The retry queue of lost and failed pieces, which go before new ones. */
  #again: number[] = []
  /** Where a piece has failed, and how often its worker was lost. */
  readonly #failedAt = new Map<number, string[]>()
  readonly #losses = new Map<number, number>()
  /** The first piece that has never been assigned. */
  #next = 0
  /** The mean time per piece across all workers. */
  #meanMs: number | undefined

  constructor(pieces: Pieces) {
    this.#pieces = pieces
  }

  /** How long a piece takes on average. Undefined before the first answer. */
  get meanMs(): number | undefined {
    return this.#meanMs
  }

  get workers(): string[] {
    return [...this.#workers.keys()]
  }

  /** A worker's assigned, unanswered pieces. The first one is running. */
  has(worker: string): readonly number[] {
    return this.#workers.get(worker)?.has ?? []
  }

  /** Queues a check for any provider outside `notAt`. Checks are numbered after the pieces. */
  check(check: number, notAt: readonly string[]): void {
    this.#pieces.set(check, PiecePhase.open)
    this.#failedAt.set(check, [...notAt])
    this.#again.push(check)
  }

  /** Queues a piece again because its result was wrong. */
  reopen(piece: number): void {
    this.#pieces.set(piece, PiecePhase.open)
    if (!this.#copies.has(piece)) this.#again.push(piece)
  }

  /** Whether only checks remain, and no current provider is eligible for them. */
  get isStuck(): boolean {
    const open = this.#again.filter((piece) => !this.#isOver(piece))
    return (
      open.length === this.#pieces.total(PiecePhase.open) &&
      open.every(
        (piece) =>
          piece >= this.#pieces.count &&
          [...this.#workers.values()].every(({ provider }) => this.#failedAt.get(piece)?.includes(provider) === true)
      )
    )
  }

  /** Adds a worker. @param has the pieces that it was assigned before this node restarted */
  join(worker: string, provider: string, has: readonly number[], now: number): void {
    this.#workers.set(worker, { provider, has: [], since: now, meanMs: undefined, isLeaving: false })
    // A piece can be listed twice if it was answered and then reassigned.
    this.#give(worker, [...new Set(has)], now)
  }

  /** How many pieces have failed somewhere, and wait for another provider. */
  get retries(): number {
    return this.#again.filter((piece) => this.#failedAt.has(piece)).length
  }

  /** Drains a worker: it finishes its pieces and gets no more. */
  rest(worker: string): void {
    const resting = this.#workers.get(worker)
    if (resting !== undefined) resting.isLeaving = true
  }

  /** How many runs of a piece have failed or were lost. */
  triesOf(piece: number): number {
    return (this.#failedAt.get(piece)?.length ?? 0) + (this.#losses.get(piece) ?? 0)
  }

  /**
   * Removes a worker and requeues its pieces. Losing a worker never counts as a failure of a piece, unless `isFault`.
   * @param isFault whether the running piece caused it, for example by running out of memory
   * @returns the piece, if it is now set aside
   */
  leave(worker: string, isFault = false): number | undefined {
    const gone = this.#workers.get(worker)
    if (gone === undefined) return undefined
    this.#workers.delete(worker)
    const [running] = gone.has
    for (const piece of gone.has) this.#takeBack(piece)
    if (running === undefined || this.#isOver(running)) return undefined
    if (!isFault) this.#losses.set(running, (this.#losses.get(running) ?? 0) + 1)
    if (!isFault || this.#fail(running, gone.provider) === 'again') return undefined
    this.#pieces.set(running, PiecePhase.aside)
    return running
  }

  /** A worker has answered a piece. */
  answer(worker: string, piece: number, { isFine, tookMs }: { isFine: boolean; tookMs: number }, now: number): Verdict {
    const from = this.#workers.get(worker)
    // Without this check, a provider could answer pieces assigned to others and so confirm its own results.
    if (from?.has.includes(piece) !== true) return 'late'
    from.has = from.has.filter((one) => one !== piece)
    from.since = now
    this.#lessCopies(piece)
    from.meanMs = mean(from.meanMs, tookMs)
    this.#meanMs = mean(this.#meanMs, tookMs)
    if (this.#isOver(piece)) return 'late'
    if (isFine) {
      this.#pieces.set(piece, PiecePhase.done)
      this.#forget(piece)
      return 'done'
    }
    const verdict = this.#fail(piece, from.provider)
    if (verdict === 'aside') this.#pieces.set(piece, PiecePhase.aside)
    else if (!this.#copies.has(piece)) this.#again.push(piece)
    return verdict
  }

  /** Assigns pieces to workers, and returns the new assignments. */
  orders(now: number): Order[] {
    const orders: Order[] = []
    const workers = [...this.#workers].sort(([, a], [, b]) => a.has.length - b.has.length)
    for (const [id, worker] of workers) {
      if (worker.isLeaving) continue
      const pieces = this.#nextFor(worker)
      if (pieces.length === 0 && worker.has.length === 0) pieces.push(...this.#slowest(id, worker, now))
      if (pieces.length === 0) continue
      this.#give(id, pieces, now)
      orders.push({ worker: id, pieces })
    }
    return orders
  }

  /** Cancels assignments of pieces that another worker has already finished. */
  drops(): Order[] {
    const orders: Order[] = []
    for (const [id, worker] of this.#workers) {
      const pieces = worker.has.filter((piece) => this.#isOver(piece))
      if (pieces.length === 0) continue
      worker.has = worker.has.filter((piece) => !pieces.includes(piece))
      for (const piece of pieces) this.#lessCopies(piece)
      orders.push({ worker: id, pieces })
    }
    return orders
  }

  #isOver(piece: number): boolean {
    return this.#pieces.phaseOf(piece) !== PiecePhase.open
  }

  #give(id: string, pieces: readonly number[], now: number): void {
    const worker = this.#workers.get(id)
    if (worker === undefined) return
    if (worker.has.length === 0) worker.since = now
    worker.has.push(...pieces)
    for (const piece of pieces) this.#copies.set(piece, (this.#copies.get(piece) ?? 0) + 1)
  }

  #lessCopies(piece: number): void {
    const copies = (this.#copies.get(piece) ?? 1) - 1
    if (copies === 0) this.#copies.delete(piece)
    else this.#copies.set(piece, copies)
  }

  #takeBack(piece: number): void {
    this.#lessCopies(piece)
    if (!this.#isOver(piece) && !this.#copies.has(piece)) this.#again.push(piece)
  }

  #forget(piece: number): void {
    this.#failedAt.delete(piece)
    this.#losses.delete(piece)
  }

  #fail(piece: number, provider: string): Verdict {
    const before = this.#failedAt.get(piece) ?? []
    this.#failedAt.set(piece, [...before, provider])
    return before.length + 1 >= MAX_FAILURES ? 'aside' : 'again'
  }

  /** New pieces for a worker. Towards the end there are fewer for each, so that all are done at about the same time. */
  #nextFor({ has, meanMs, provider }: Worker): number[] {
    const ahead =
      meanMs === undefined ? INITIAL_DEPTH : Math.min(MAX_AHEAD, Math.max(INITIAL_DEPTH, Math.ceil(AHEAD_MS / meanMs)))
    // Few large batches cost less than many small ones.
    if (has.length > ahead / 2 && has.length >= INITIAL_DEPTH) return []
    const left = this.#pieces.count - this.#next + this.#again.length
    const share = Math.ceil(left / (2 * this.#workers.size))
    const room = Math.min(ahead - has.length, has.length === 0 ? Math.max(1, share) : share)
    const pieces: number[] = []
    this.#again = this.#again.filter((piece) => !this.#isOver(piece) && !this.#copies.has(piece))
    while (pieces.length < room) {
      const piece = this.#lost(provider) ?? this.#fresh()
      if (piece === undefined) break
      pieces.push(piece)
    }
    return pieces
  }

  #fresh(): number | undefined {
    while (this.#next < this.#pieces.count) {
      const piece = this.#next++
      if (!this.#isOver(piece) && !this.#copies.has(piece)) return piece
    }
    return undefined
  }

  /** A piece that has failed goes to another provider, if there is one. */
  #lost(provider: string): number | undefined {
    const at = this.#again.findIndex((piece) => this.#mayGo(piece, provider))
    return at < 0 ? undefined : this.#again.splice(at, 1)[0]
  }

  #mayGo(piece: number, provider: string): boolean {
    const failedAt = this.#failedAt.get(piece) ?? []
    if (!failedAt.includes(provider)) return true
    // A check by the same provider would prove nothing.
    return piece < this.#pieces.count && [...this.#workers.values()].every((other) => failedAt.includes(other.provider))
  }

  /** Picks a piece to duplicate: the one expected to finish last elsewhere, if this worker would be faster. */
  #slowest(id: string, { meanMs = this.#meanMs, provider }: Worker, now: number): number[] {
    if (meanMs === undefined) return []
    let slowest = -1
    let mostMs = SPECULATION_FACTOR * meanMs
    for (const [other, { has, since, meanMs: eachMs = this.#meanMs ?? 0 }] of this.#workers) {
      if (other === id) continue
      const forMs = now - since
      // An overdue piece is expected to need as much time again as it has already taken.
      const firstMs = forMs < eachMs ? eachMs - forMs : forMs
      for (const [at, piece] of has.entries()) {
        const isFree =
          (this.#copies.get(piece) ?? 0) < MAX_COPIES && !this.#isOver(piece) && this.#mayGo(piece, provider)
        const leftMs = firstMs + at * eachMs
        if (isFree && leftMs > mostMs) [slowest, mostMs] = [piece, leftMs]
      }
    }
    return slowest < 0 ? [] : [slowest]
  }
}

function mean(before: number | undefined, tookMs: number): number {
  return before === undefined ? tookMs : (1 - WEIGHT) * before + WEIGHT * tookMs
}
