/** What a member measures about one path to another member: round trip, loss, and whether it still answers. */

/** What is known about one path. Times are monotonic ms. */
export interface PathStats {
  id: string
  isRelay: boolean
  /** Usual round trip of the last answers. Absent: this path has never answered. */
  rttMs?: number
  /** How much longer than `rttMs` the slow ones among these answers took (90th percentile). Absent: there are too few. */
  jitterMs?: number
  /** Share of the last probes that got no answer, 0 to 1. The probes of an outage do not count. */
  loss: number
  /** Probes without an answer in time since the last answer. */
  missed: number
  /** When the first probe left that no answer has followed. Absent: nothing is awaited. */
  waitingSinceMono?: number
}

/** Probes that `loss` looks back at. Fewer ones count as many, so one lost packet at the beginning is no bad line. */
const LOSS_WINDOW = 100
/**
 * The round trip is that of the quickest of so many answers, or of the second where all are there. Answers wait in queues,
 * and for a busy processor at both ends, but none comes too early.
 */
const RTT_WINDOW = 12
/** Fewest answers that show how much the round trip varies. */
const JITTER_ANSWERS = 4
/** A path that misses so many probes in a row was cut. They say nothing about its usual loss. */
const OUTAGE_PROBES = 3

/** An answer is in time within three usual round trips, but at least and at most within these times. */
const LEAST_PATIENCE_MS = 250
const MOST_PATIENCE_MS = 3_000
/** The same for a path that has never answered. */
const FIRST_PATIENCE_MS = 1_000
/** Probes that are remembered while no answer comes. */
const MOST_OPEN_PROBES = 32

/** The first probes of a path follow each other quickly, which also opens the routers on both sides. */
const FIRST_PROBES = 10
const FIRST_PROBE_MS = 200
/** Time between two probes of the path in use, and of another one. */
const IN_USE_PROBE_MS = 1_000
const SPARE_PROBE_MS = 5_000
/** After a miss the path in use is asked at once; others less and less often, by this much with each miss. */
const DOUBTFUL_PROBE_MS = 250

interface Probe {
  number: number
  sentMono: number
}

/** Measures one path. It has no clock: whoever sends the probes gives it the moment of everything. */
export class PathMeter {
  readonly id: string
  readonly isRelay: boolean
  #number = 0
  /** Probes without answer since the last answer, the oldest first. */
  #open: Probe[] = []
  #rttsMs: number[] = []
  #rttMs: number | undefined
  #jitterMs: number | undefined
  /** For each probe that was lost, the number of the next one that was answered. */
  #lostBefore: number[] = []

  constructor(path: { id: string; isRelay: boolean }) {
    this.id = path.id
    this.isRelay = path.isRelay
  }

  /** Counts a probe that leaves now. The result is its number, which the answer has to repeat. */
  send(monoMs: number): number {
    this.#number += 1
    // The first one stays, because it tells since when no answer has come.
    if (this.#open.length === MOST_OPEN_PROBES) this.#open.splice(1, 1)
    this.#open.push({ number: this.#number, sentMono: monoMs })
    return this.#number
  }

  /**
   * Takes an answer, also a late one: a path that has become slow is not dead.
   * @returns false if no open probe has this number, because the answer is a copy, far too late, or made up
   */
  answer(number: number, monoMs: number): boolean {
    const at = this.#open.findIndex((open) => open.number === number)
    const probe = this.#open[at]
    if (probe === undefined) return false
    const before = this.#open.slice(0, at)
    const awaited = before.filter((open) => !this.#isLate(open, monoMs))
    const lost = before.length - awaited.length
    this.#lostBefore = this.#lostBefore.filter((answered) => answered > number - LOSS_WINDOW)
    if (lost < OUTAGE_PROBES) this.#lostBefore.push(...Array.from({ length: lost }, () => number))
    this.#open = [...awaited, ...this.#open.slice(at + 1)]
    this.#rttsMs = [...this.#rttsMs.slice(1 - RTT_WINDOW), monoMs - probe.sentMono]
    const sorted = this.#rttsMs.toSorted((a, b) => a - b)
    this.#rttMs = sorted[sorted.length < RTT_WINDOW ? 0 : 1] as number
    if (sorted.length >= JITTER_ANSWERS)
      this.#jitterMs = (sorted[Math.floor(0.9 * sorted.length)] as number) - this.#rttMs
    return true
  }

  stats(monoMs: number): PathStats {
    const [first] = this.#open
    return {
      id: this.id,
      isRelay: this.isRelay,
      ...(this.#rttMs !== undefined && { rttMs: this.#rttMs }),
      ...(this.#jitterMs !== undefined && { jitterMs: this.#jitterMs }),
      loss: this.#lostBefore.length / LOSS_WINDOW,
      missed: this.#missed(monoMs),
      ...(first !== undefined && { waitingSinceMono: first.sentMono })
    }
  }

  /** How long to wait after a probe until the next one. */
  nextProbeMs(isInUse: boolean, monoMs: number): number {
    if (this.#number < FIRST_PROBES) return FIRST_PROBE_MS
    const missed = this.#missed(monoMs)
    if (!isInUse) return missed < OUTAGE_PROBES ? SPARE_PROBE_MS : missed * DOUBTFUL_PROBE_MS
    return missed > 0 && missed < MOST_OPEN_PROBES / 2 ? DOUBTFUL_PROBE_MS : IN_USE_PROBE_MS
  }

  #missed(monoMs: number): number {
    let missed = 0
    while (missed < this.#open.length && this.#isLate(this.#open[missed] as Probe, monoMs)) missed++
    return missed
  }

  #isLate({ sentMono }: Probe, monoMs: number): boolean {
    const usualMs = this.#rttMs === undefined ? FIRST_PATIENCE_MS : 3 * this.#rttMs
    return monoMs - sentMono >= Math.min(MOST_PATIENCE_MS, Math.max(LEAST_PATIENCE_MS, usualMs))
  }
}
