/** Diurnal churn: a daily wave that makes sessions end sooner in one half of the day and later in the other. */
import { type Distribution, scaled } from '../math/distribution.ts'
import { cosTurns } from '../../../protocol/math.ts'
import { Purpose, Stream } from '../math/random.ts'
import type { ChurnClass } from './model.ts'

/** The wave of a scenario; `depth` is 0 to 1. */
export interface Diurnal {
  periodMs: number
  depth: number
}

/**
 * Multiplies the hazard rate of a session's end by 1 + depth sin(2 pi t / period). It peaks a quarter of a day after
 * the run begins, and is lowest at three quarters. This works for any distribution, because session lengths are
 * measured on a session clock that runs faster or slower by that factor. `correctForWave` preserves the mean session
 * length.
 */
export class Wave {
  readonly periodMs: number
  readonly depth: number

  /** @throws RangeError for a period not above 0 or a depth outside 0 to 1 */
  constructor({ periodMs, depth }: Diurnal) {
    if (!(periodMs > 0)) throw new RangeError(`diurnal: a period of ${periodMs} ms; it must be above 0`)
    if (!(depth >= 0 && depth <= 1)) throw new RangeError(`diurnal: depth ${depth}; it must be from 0 to 1`)
    this.periodMs = periodMs
    this.depth = depth
  }

  /** Converts real time to session-clock time, which is the integral of the hazard factor. */
  clock(tMs: number): number {
    return tMs + this.#maxAheadMs * (1 - cosTurns(tMs / this.periodMs)) * 0.5
  }

  /** The session clock's maximum lead over real time. */
  get #maxAheadMs(): number {
    return (this.depth * this.periodMs) / Math.PI
  }

  /**
   * The end time of a session that begins at `fromMs` and lasts `lengthMs` on the session clock. It is rounded to ms,
   * and is at least 1 ms after `fromMs`.
   */
  end(fromMs: number, lengthMs: number): number {
    const goal = this.clock(fromMs) + lengthMs
    let low = goal - this.#maxAheadMs
    let high = goal
    // The clock is monotonic, so bisection finds the time. Half a millisecond is precise enough.
    while (high - low > 0.5) {
      const middle = (low + high) / 2
      if (this.clock(middle) < goal) low = middle
      else high = middle
    }
    return Math.max(fromMs + 1, Math.round(high))
  }
}

/**
 * The number of sessions sampled to estimate the mean length, and the number of correction rounds. Together they make
 * the mean accurate to 1 %.
 */
const SAMPLE_SESSIONS = 3_000
const CORRECTION_ROUNDS = 4

/**
 * Returns the class with shortened sessions, so that their mean length is the same with the wave as without it. The
 * slow phase lengthens sessions more than the fast phase shortens them, so without this correction more nodes would be
 * online over a day than the model specifies.
 */
export function correctForWave(churnClass: ChurnClass, wave: Wave): ChurnClass {
  const { on, off } = churnClass
  if (on === undefined || off === undefined) return churnClass
  const key = `${wave.periodMs} ${wave.depth}`
  const cacheByWave = correctedClasses.get(churnClass) ?? new Map<string, ChurnClass>()
  correctedClasses.set(churnClass, cacheByWave)
  const cached = cacheByWave.get(key)
  if (cached !== undefined) return cached
  let factor = 1
  for (let count = 0; count < CORRECTION_ROUNDS; count++) factor = 1 / stretchFactor(scaled(on, factor), off, wave)
  const corrected = { ...churnClass, on: scaled(on, factor) }
  cacheByWave.set(key, corrected)
  return corrected
}

/**
 * A cache of corrected classes, keyed by class and wave. A correction samples 12,000 sessions, so runs of the same
 * model share it.
 */
const correctedClasses = new WeakMap<ChurnClass, Map<string, ChurnClass>>()

/**
 * The factor by which the wave lengthens sessions, estimated by simulating one node over many sessions, up to the end
 * of a day.
 */
function stretchFactor(on: Distribution, off: Distribution, wave: Wave): number {
  const stream = new Stream(0, Purpose.churn)
  const dayOf = (atMs: number): number => Math.floor(atMs / wave.periodMs)
  let nowMs = 0
  let day = 0
  let sampledMs = 0
  let actualMs = 0
  for (let count = 0; count < SAMPLE_SESSIONS || dayOf(nowMs) === day; count++) {
    day = dayOf(nowMs)
    const length = on.sample(stream)
    const end = wave.end(nowMs, length)
    sampledMs += length
    actualMs += end - nowMs
    nowMs = end + off.sample(stream)
  }
  return actualMs / sampledMs
}
