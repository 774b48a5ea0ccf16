/**
 * Schedules a map's pieces on workers: batching, speculative copies of slow pieces, retries, and giving up on pieces
 * that keep failing. It has no clock or IO. Assignments are not journaled; after a restart, the workers report theirs.
 */
import { PiecePhase, type Pieces } from './pieces.ts'

/** Each worker's queue holds about this much work, so that it never waits for pieces. */
const QUEUED_WORK_MS = 3_000
/** The maximum number of pieces that a worker has at one time. */
const MAX_QUEUE_DEPTH = 500
/** The queue depth until a piece has been timed: one runs while the next is in transit. */
const INITIAL_DEPTH = 2
/** An idle worker duplicates a piece if its current worker is expected to take this many times longer. */
const SPECULATION_FACTOR = 1.5
/** The maximum number of workers that may have the same piece at once. */
const MAX_COPIES = 2
/** A piece is set aside (not retried) after this many failures, at different providers if possible. */
export const MAX_FAILURES = 2
/** The weight of the latest piece in the moving average of piece durations. */
const SMOOTHING_WEIGHT = 0.2

/** A job that processes pieces sequentially. Times are monotonic. */
interface Worker {
  provider: string
  /** Its assigned, unfinished pieces, in order. */
  has: number[]
  /** When it started the first of them. */
  since: number
  /** Its mean time per piece. Undefined before its first result. */
  meanMs: number | undefined
  /** Whether it is draining: it gets no more pieces, because it will end soon. */
  isLeaving: boolean
}

export interface PieceAssignment {
  worker: string
  pieces: number[]
}

/**
 * What happens to a piece after a result: `done`, `again` (retried), `aside` (given up) or `late`. A late result is
 * ignored: the piece is already finished, or no longer assigned to this worker.
 */
export type Verdict = 'done' | 'again' | 'aside' | 'late'

export class Dispatcher {
  readonly #pieces: Pieces
  readonly #workers = new Map<string, Worker>()
  /** The number of workers that each piece is assigned to. */
  readonly #copies = new Map<number, number>()
  /** The retry queue of lost and failed pieces, which go before new ones. */
  #retryQueue: number[] = []
  /** For each piece, the providers where it failed, and how often its worker was lost. */
  readonly #failedProviders = new Map<number, string[]>()
  readonly #losses = new Map<number, number>()
  /** The first piece that has never been assigned. */
  #next = 0
  /** The mean time per piece across all workers. */
  #meanMs: number | undefined

  constructor(pieces: Pieces) {
    this.#pieces = pieces
  }

  /** The mean time per piece. Undefined before the first result. */
  get meanMs(): number | undefined {
    return this.#meanMs
  }

  get workers(): string[] {
    return [...this.#workers.keys()]
  }

  /** A worker's assigned, unfinished pieces. The first one is running. */
  has(worker: string): readonly number[] {
    return this.#workers.get(worker)?.has ?? []
  }

  /**
   * Queues a check (a rerun that verifies a result) for any provider outside `excludedProviders`. Checks are numbered
   * after the pieces.
   */
  check(check: number, excludedProviders: readonly string[]): void {
    this.#pieces.set(check, PiecePhase.open)
    this.#failedProviders.set(check, [...excludedProviders])
    this.#retryQueue.push(check)
  }

  /** Queues a piece again because its result was wrong. */
  reopen(piece: number): void {
    this.#pieces.set(piece, PiecePhase.open)
    if (!this.#copies.has(piece)) this.#retryQueue.push(piece)
  }

  /** Whether only checks remain, and no current provider is eligible for them. */
  get isStuck(): boolean {
    const open = this.#retryQueue.filter((piece) => !this.#isFinished(piece))
    return (
      open.length === this.#pieces.total(PiecePhase.open) &&
      open.every(
        (piece) =>
          piece >= this.#pieces.count &&
          [...this.#workers.values()].every(
            ({ provider }) => this.#failedProviders.get(piece)?.includes(provider) === true
          )
      )
    )
  }

  /**
   * Adds a worker.
   * @param assigned the pieces that it was assigned before this node restarted
   */
  join(worker: string, provider: string, assigned: readonly number[], now: number): void {
    this.#workers.set(worker, { provider, has: [], since: now, meanMs: undefined, isLeaving: false })
    // A piece can be listed twice if it was finished and then reassigned.
    this.#assign(worker, [...new Set(assigned)], now)
  }

  /** How many pieces have failed and are waiting for another provider. */
  get retries(): number {
    return this.#retryQueue.filter((piece) => this.#failedProviders.has(piece)).length
  }

  /** Drains a worker: it finishes its pieces and gets no more. */
  drain(worker: string): void {
    const draining = this.#workers.get(worker)
    if (draining !== undefined) draining.isLeaving = true
  }

  /** Requeues the pieces that a worker gave back unstarted. That does not count as a try. */
  takeBack(id: string, pieces: readonly number[]): void {
    const worker = this.#workers.get(id)
    if (worker === undefined) return
    for (const piece of worker.has) if (pieces.includes(piece)) this.#requeue(piece)
    worker.has = worker.has.filter((piece) => !pieces.includes(piece))
  }

  /** How many runs of a piece have failed or were lost. */
  triesOf(piece: number): number {
    return (this.#failedProviders.get(piece)?.length ?? 0) + (this.#losses.get(piece) ?? 0)
  }

  /**
   * Removes a worker and requeues its pieces. Losing a worker never counts as a failure of a piece, unless `isFault`.
   * @param isFault whether the running piece caused it, for example by running out of memory
   * @returns the piece, if it is now set aside
   */
  leave(worker: string, isFault = false): number | undefined {
    const removed = this.#workers.get(worker)
    if (removed === undefined) return undefined
    this.#workers.delete(worker)
    const [running] = removed.has
    for (const piece of removed.has) this.#requeue(piece)
    if (running === undefined || this.#isFinished(running)) return undefined
    if (!isFault) this.#losses.set(running, (this.#losses.get(running) ?? 0) + 1)
    if (!isFault || this.#fail(running, removed.provider) === 'again') return undefined
    this.#pieces.set(running, PiecePhase.aside)
    return running
  }

  /** Records a worker's result for a piece. `isFine` says whether the piece succeeded. */
  answer(worker: string, piece: number, { isFine, tookMs }: { isFine: boolean; tookMs: number }, now: number): Verdict {
    const sender = this.#workers.get(worker)
    // Without this check, a provider could send results for pieces assigned to others, and so confirm its own results.
    if (sender?.has.includes(piece) !== true) return 'late'
    sender.has = sender.has.filter((one) => one !== piece)
    sender.since = now
    this.#decrementCopies(piece)
    sender.meanMs = movingAverage(sender.meanMs, tookMs)
    this.#meanMs = movingAverage(this.#meanMs, tookMs)
    if (this.#isFinished(piece)) return 'late'
    if (isFine) {
      this.#pieces.set(piece, PiecePhase.done)
      this.#forget(piece)
      return 'done'
    }
    const verdict = this.#fail(piece, sender.provider)
    if (verdict === 'aside') this.#pieces.set(piece, PiecePhase.aside)
    else if (!this.#copies.has(piece)) this.#retryQueue.push(piece)
    return verdict
  }

  /** Assigns pieces to all workers but the `paused` ones, and returns the new assignments. */
  assignPieces(now: number, paused: readonly string[] = []): PieceAssignment[] {
    const assignments: PieceAssignment[] = []
    const workers = [...this.#workers].sort(([, a], [, b]) => a.has.length - b.has.length)
    for (const [id, worker] of workers) {
      if (worker.isLeaving || paused.includes(id)) continue
      const pieces = this.#nextFor(worker)
      if (pieces.length === 0 && worker.has.length === 0) pieces.push(...this.#pickSpeculative(id, worker, now))
      if (pieces.length === 0) continue
      this.#assign(id, pieces, now)
      assignments.push({ worker: id, pieces })
    }
    return assignments
  }

  /** Cancels assignments of pieces that another worker has already finished. */
  cancelFinished(): PieceAssignment[] {
    const assignments: PieceAssignment[] = []
    for (const [id, worker] of this.#workers) {
      const pieces = worker.has.filter((piece) => this.#isFinished(piece))
      if (pieces.length === 0) continue
      worker.has = worker.has.filter((piece) => !pieces.includes(piece))
      for (const piece of pieces) this.#decrementCopies(piece)
      assignments.push({ worker: id, pieces })
    }
    return assignments
  }

  #isFinished(piece: number): boolean {
    return this.#pieces.phaseOf(piece) !== PiecePhase.open
  }

  #assign(id: string, pieces: readonly number[], now: number): void {
    const worker = this.#workers.get(id)
    if (worker === undefined) return
    if (worker.has.length === 0) worker.since = now
    worker.has.push(...pieces)
    for (const piece of pieces) this.#copies.set(piece, (this.#copies.get(piece) ?? 0) + 1)
  }

  #decrementCopies(piece: number): void {
    const copies = (this.#copies.get(piece) ?? 1) - 1
    if (copies === 0) this.#copies.delete(piece)
    else this.#copies.set(piece, copies)
  }

  #requeue(piece: number): void {
    this.#decrementCopies(piece)
    if (!this.#isFinished(piece) && !this.#copies.has(piece)) this.#retryQueue.push(piece)
  }

  #forget(piece: number): void {
    this.#failedProviders.delete(piece)
    this.#losses.delete(piece)
  }

  #fail(piece: number, provider: string): Verdict {
    const earlierFailures = this.#failedProviders.get(piece) ?? []
    this.#failedProviders.set(piece, [...earlierFailures, provider])
    return earlierFailures.length + 1 >= MAX_FAILURES ? 'aside' : 'again'
  }

  /**
   * Picks new pieces for a worker. Batches shrink towards the end, so that all workers finish at about the same time.
   */
  #nextFor({ has, meanMs, provider }: Worker): number[] {
    const targetDepth =
      meanMs === undefined
        ? INITIAL_DEPTH
        : Math.min(MAX_QUEUE_DEPTH, Math.max(INITIAL_DEPTH, Math.ceil(QUEUED_WORK_MS / meanMs)))
    // Few large batches cost less than many small ones.
    if (has.length > targetDepth / 2 && has.length >= INITIAL_DEPTH) return []
    const remaining = this.#pieces.count - this.#next + this.#retryQueue.length
    const share = Math.ceil(remaining / (2 * this.#workers.size))
    const batchSize = Math.min(targetDepth - has.length, has.length === 0 ? Math.max(1, share) : share)
    const pieces: number[] = []
    this.#retryQueue = this.#retryQueue.filter((piece) => !this.#isFinished(piece) && !this.#copies.has(piece))
    while (pieces.length < batchSize) {
      const piece = this.#nextRetry(provider) ?? this.#nextUnassigned()
      if (piece === undefined) break
      // A requeued piece from before a restart also counts as never assigned.
      if (!pieces.includes(piece)) pieces.push(piece)
    }
    return pieces
  }

  #nextUnassigned(): number | undefined {
    while (this.#next < this.#pieces.count) {
      const piece = this.#next++
      if (!this.#isFinished(piece) && !this.#copies.has(piece)) return piece
    }
    return undefined
  }

  /** Takes the next piece from the retry queue. A failed piece goes to another provider, if there is one. */
  #nextRetry(provider: string): number | undefined {
    const at = this.#retryQueue.findIndex((piece) => this.#mayRunAt(piece, provider))
    return at < 0 ? undefined : this.#retryQueue.splice(at, 1)[0]
  }

  #mayRunAt(piece: number, provider: string): boolean {
    const failedProviders = this.#failedProviders.get(piece) ?? []
    if (!failedProviders.includes(provider)) return true
    // A check by the same provider would prove nothing.
    return (
      piece < this.#pieces.count &&
      [...this.#workers.values()].every((other) => failedProviders.includes(other.provider))
    )
  }

  /** Picks a piece to duplicate: the one expected to finish last elsewhere, if this worker would be faster. */
  #pickSpeculative(id: string, { meanMs = this.#meanMs, provider }: Worker, now: number): number[] {
    if (meanMs === undefined) return []
    let slowest = -1
    let longestMs = SPECULATION_FACTOR * meanMs
    for (const [other, { has, since, meanMs: eachMs = this.#meanMs ?? 0 }] of this.#workers) {
      if (other === id) continue
      const elapsedMs = now - since
      // An overdue piece is expected to need as much time again as it has already taken.
      const firstMs = elapsedMs < eachMs ? eachMs - elapsedMs : elapsedMs
      for (const [at, piece] of has.entries()) {
        const canDuplicate =
          (this.#copies.get(piece) ?? 0) < MAX_COPIES && !this.#isFinished(piece) && this.#mayRunAt(piece, provider)
        const leftMs = firstMs + at * eachMs
        if (canDuplicate && leftMs > longestMs) [slowest, longestMs] = [piece, leftMs]
      }
    }
    return slowest < 0 ? [] : [slowest]
  }
}

function movingAverage(previousMs: number | undefined, tookMs: number): number {
  return previousMs === undefined ? tookMs : (1 - SMOOTHING_WEIGHT) * previousMs + SMOOTHING_WEIGHT * tookMs
}
