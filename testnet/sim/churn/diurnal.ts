/** A daily wave: sessions end sooner in one half of the day and later in the other. */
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
 * Multiplies the hazard of a session's end by 1 + depth sin(2 pi t / period). It is highest a quarter of the day after
 * the run begins, and lowest at three quarters. This is done by a clock for sessions that runs that much faster or
 * slower, so it works for any distribution. `underWave` keeps the mean length.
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

  /** The time on the sessions' clock: the integral of the hazard's factor. */
  clock(tMs: number): number {
    return tMs + this.#maxAheadMs * (1 - cosTurns(tMs / this.periodMs)) * 0.5
  }

  /** The most that the clock is ever ahead of real time. */
  get #maxAheadMs(): number {
    return (this.depth * this.periodMs) / Math.PI
  }

  /**
   * When a session ends that begins at `fromMs` and lasts `lengthMs` on the sessions' clock: in whole ms, and at least
   * 1 ms later.
   */
  end(fromMs: number, lengthMs: number): number {
    const goal = this.clock(fromMs) + lengthMs
    let low = goal - this.#maxAheadMs
    let high = goal
    // The clock never goes back, so bisection finds the time. Half a millisecond is precise enough.
    while (high - low > 0.5) {
      const middle = (low + high) / 2
      if (this.clock(middle) < goal) low = middle
      else high = middle
    }
    return Math.max(fromMs + 1, Math.round(high))
  }
}

/** Sessions that measure a mean length, and how often it is corrected. The lengths are then right within a percent. */
const SESSIONS = 3_000
const CORRECTIONS = 4

/**
 * The class with shorter sessions, so that under the wave they are as long on average as without it. Sessions lose more
 * time while the clock is slow than they gain while it is fast, so without this correction more nodes would be online
 * over a day than the model says.
 */
export function underWave(own: ChurnClass, wave: Wave): ChurnClass {
  const { on, off } = own
  if (on === undefined || off === undefined) return own
  const key = `${wave.periodMs} ${wave.depth}`
  const known = correctedClasses.get(own) ?? new Map<string, ChurnClass>()
  correctedClasses.set(own, known)
  const before = known.get(key)
  if (before !== undefined) return before
  let factor = 1
  for (let count = 0; count < CORRECTIONS; count++) factor = 1 / stretchFactor(scaled(on, factor), off, wave)
  const corrected = { ...own, on: scaled(on, factor) }
  known.set(key, corrected)
  return corrected
}

/** Corrected classes by wave. A correction draws 12,000 sessions, so runs of one model share it. */
const correctedClasses = new WeakMap<ChurnClass, Map<string, ChurnClass>>()

/**
 * How much longer sessions are under the wave than they were drawn, measured over one long life up to the end of a day.
 */
function stretchFactor(on: Distribution, off: Distribution, wave: Wave): number {
  const stream = new Stream(0, Purpose.churn)
  const dayOf = (atMs: number): number => Math.floor(atMs / wave.periodMs)
  let at = 0
  let day = 0
  let drawn = 0
  let lasted = 0
  for (let count = 0; count < SESSIONS || dayOf(at) === day; count++) {
    day = dayOf(at)
    const length = on.sample(stream)
    const end = wave.end(at, length)
    drawn += length
    lasted += end - at
    at = end + off.sample(stream)
  }
  return lasted / drawn
}
