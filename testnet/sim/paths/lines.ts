/**
 * Simulated links between the members of a job, for evaluating path selection. Like real links, they violate the
 * triangle inequality, have per-packet jitter, change their latency over time, and have occasional outages.
 */
import { exp } from '../../../protocol/math.ts'
import { Purpose, Stream } from '../math/random.ts'

export interface SimulatedLinkOptions {
  /** The median RTT. `spread` is the standard deviation of its logarithm. */
  medianMs: number
  spread: number
  /** The mean time between latency changes of a link. */
  changeEveryMs: number
  /** The mean time between outages of a link. `cutForMs` is the mean outage duration. */
  cutEveryMs: number
  cutForMs: number
  /** The mean packet loss rate of a link. */
  loss: number
}

export const DEFAULT_LINK_OPTIONS: Readonly<SimulatedLinkOptions> = Object.freeze({
  medianMs: 60,
  spread: 0.6,
  changeEveryMs: 600_000,
  cutEveryMs: 3_600_000,
  cutForMs: 60_000,
  loss: 0.003
})

/** A link's state from `fromMs` until the next period starts. */
interface Period {
  fromMs: number
  rttMs: number
  /** Whether the link has an outage. */
  isCut: boolean
}

interface Link {
  /** The link's periods, in order of time. */
  stretches: Period[]
  /** The index of the current period. */
  at: number
  loss: number
}

/** All links of a run, generated in advance. Queries must be made in ascending order of time. */
export class SimulatedLinks {
  #links: Link[] = []
  #members: number
  #noise: Stream

  constructor(members: number, forMs: number, seed: number, options: SimulatedLinkOptions = DEFAULT_LINK_OPTIONS) {
    this.#members = members
    this.#noise = new Stream(seed, Purpose.latency)
    for (let link = 0; link < members * members; link++) {
      const stream = new Stream(seed, Purpose.topology, link)
      this.#links.push({
        stretches: drawPeriods(stream, forMs, options),
        at: 0,
        loss: options.loss * stream.exponential()
      })
    }
  }

  /** The current base RTT between two members, or Infinity during an outage. */
  rttMs(a: number, b: number, nowMs: number): number {
    const { rttMs, isCut } = this.#periodAt(this.#linkBetween(a, b), nowMs)
    return isCut ? Infinity : rttMs
  }

  /** The RTT of one packet sent now, or Infinity if it is lost. */
  packetMs(a: number, b: number, nowMs: number): number {
    const link = this.#linkBetween(a, b)
    const { rttMs, isCut } = this.#periodAt(link, nowMs)
    const noise = this.#noise
    if (isCut || noise.uniform() < link.loss) return Infinity
    // Every packet has a small queueing delay, and one in fifty has a much longer one.
    const queueingMs = (noise.uniform() < 0.02 ? 0.5 : 0.03) * rttMs * noise.exponential()
    return rttMs + queueingMs
  }

  #linkBetween(a: number, b: number): Link {
    return this.#links[Math.min(a, b) * this.#members + Math.max(a, b)] as Link
  }

  #periodAt(link: Link, nowMs: number): Period {
    while ((link.stretches[link.at + 1]?.fromMs ?? Infinity) <= nowMs) link.at++
    return link.stretches[link.at] as Period
  }
}

function drawPeriods(stream: Stream, forMs: number, options: SimulatedLinkOptions): Period[] {
  const baseRttMs = options.medianMs * exp(options.spread * stream.normal())
  const periods: Period[] = [{ fromMs: 0, rttMs: baseRttMs, isCut: false }]
  let nextChangeMs = options.changeEveryMs * stream.exponential()
  let nextOutageMs = options.cutEveryMs * stream.exponential()
  while (Math.min(nextChangeMs, nextOutageMs) < forMs) {
    const { rttMs } = periods.at(-1) as Period
    if (nextChangeMs < nextOutageMs) {
      periods.push({ fromMs: nextChangeMs, rttMs: baseRttMs * exp(0.2 * stream.normal()), isCut: false })
      nextChangeMs += options.changeEveryMs * stream.exponential()
      continue
    }
    const recoveryMs = nextOutageMs + options.cutForMs * stream.exponential()
    periods.push({ fromMs: nextOutageMs, rttMs, isCut: true }, { fromMs: recoveryMs, rttMs, isCut: false })
    nextChangeMs = Math.max(nextChangeMs, recoveryMs + 1)
    nextOutageMs = recoveryMs + options.cutEveryMs * stream.exponential()
  }
  return periods
}
