/** Generates one day of requests for each of four traffic patterns, in virtual time. */
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import { ANSWER_TOKENS, DECODE_RATE, PREFILL_RATE, PROMPT_TOKENS } from './model.ts'

const HOUR_S = 3600
export const DAY_S = 24 * HOUR_S

export interface TimedRequest {
  atS: number
  /** The engine's processing time. */
  tookS: number
}

export interface ServiceKind {
  name: string
  /** The service's minimum number of replicas. */
  min: number
  /**
   * Creates a function from the second of the day to requests per second. That function may keep state, and is called
   * for each second in order.
   */
  rate: (stream: Stream) => (atS: number) => number
}

export const SERVICE_KINDS: readonly ServiceKind[] = [
  {
    name: 'bursts',
    min: 1,
    // About every 40 minutes, traffic rises 3 to 10 times for a few minutes.
    rate: (stream) => {
      let isBurst = false
      let untilS = 0
      let factor = 1
      return (atS) => {
        if (atS >= untilS) {
          isBurst = !isBurst
          untilS = atS + (isBurst ? 240 : 2400) * stream.exponential()
          factor = isBurst ? 3 + 7 * stream.uniform() : 1
        }
        return 0.25 * factor
      }
    }
  },
  {
    name: 'day and night',
    min: 1,
    rate: (stream) => {
      let factor = 1
      return (atS) => {
        if (atS % 300 === 0) factor = 0.75 + 0.5 * stream.uniform()
        return factor * (0.05 + 2.5 * Math.sin((Math.PI * atS) / DAY_S) ** 4)
      }
    }
  },
  { name: 'quiet', min: 0, rate: () => () => 4 / HOUR_S },
  {
    name: 'steep rise',
    min: 1,
    rate: (stream) => {
      const beginS = HOUR_S * (1 + 20 * stream.uniform())
      const riseS = 300 + 600 * stream.uniform()
      const peakRate = 3 + 3 * stream.uniform()
      const rampFraction = (atS: number): number =>
        Math.min(1, (atS - beginS) / riseS, (beginS + 3 * HOUR_S - atS) / riseS)
      return (atS) => 0.2 + peakRate * Math.max(0, rampFraction(atS))
    }
  }
]

/** All requests of a day, in chronological order. */
export function requestsOf(kind: Pick<ServiceKind, 'rate'>, seed: number): TimedRequest[] {
  const stream = new Stream(seed, Purpose.workload)
  const rate = kind.rate(new Stream(seed, Purpose.churn))
  return Array.from({ length: DAY_S }, (_, atS) =>
    Array.from({ length: stream.poisson(rate(atS)) }, () => {
      const tookS = PROMPT_TOKENS.sample(stream) / PREFILL_RATE + ANSWER_TOKENS.sample(stream) / DECODE_RATE
      return { atS, tookS: Math.ceil(tookS) }
    })
  ).flat()
}
