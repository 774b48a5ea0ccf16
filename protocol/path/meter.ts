/** What a member measures about one path to another member: round trip, loss, and whether it still answers. */

/** What is known about one path. Times are monotonic ms. */
export interface PathStats {
  id: string
  isRelay: boolean
  /** The baseline round trip of recent probes. Absent if the path has never answered. */
  rttMs?: number
  /** The 90th percentile of recent round trips, minus `rttMs`. Absent with too few samples. */
  jitterMs?: number
  /** Share of the last probes that got no answer, 0 to 1. The probes of an outage do not count. */
  loss: number
  /** Probes that timed out since the last answer. */
  missed: number
  /** When the oldest unanswered probe was sent, if any. */
  waitingSinceMono?: number
}

/** The window for `loss`, in probes. It is always the divisor, so that one early loss does not look like a bad link. */
const LOSS_WINDOW = 100
/**
 * The RTT is the minimum of this many samples, or the second smallest once the window is full. Queues and busy CPUs can
 * only add delay.
 */
const RTT_WINDOW = 12
/** The minimum number of samples for estimating jitter. */
const JITTER_ANSWERS = 4
/** This many consecutive misses are an outage, and do not count as packet loss. */
const OUTAGE_PROBES = 3

/** The bounds of the probe timeout, which is three times the RTT. */
const MIN_PROBE_TIMEOUT_MS = 250
const MAX_PROBE_TIMEOUT_MS = 3_000
/** The probe timeout of a path that has never answered. */
const FIRST_PROBE_TIMEOUT_MS = 1_000
/** Caps the outstanding probes that are tracked. */
const MAX_OPEN_PROBES = 32

/** A path starts with a burst of probes, which also punches holes in the NATs on both sides. */
const FIRST_PROBES = 10
const FIRST_PROBE_MS = 200
/** The probe intervals of the active path and of standby paths. */
const IN_USE_PROBE_MS = 1_000
const SPARE_PROBE_MS = 5_000
/** The active path's probe interval after a miss. For a dead standby path, the interval is this much per miss. */
const DOUBTFUL_PROBE_MS = 250

interface Probe {
  number: number
  sentMono: number
}

/** Measures one path. It has no clock: the caller passes in the time. */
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

  /** Registers an outgoing probe, and returns the sequence number that its answer must echo. */
  send(monoMs: number): number {
    this.#number += 1
    // Keep the oldest probe, which marks the start of the silence.
    if (this.#open.length === MAX_OPEN_PROBES) this.#open.splice(1, 1)
    this.#open.push({ number: this.#number, sentMono: monoMs })
    return this.#number
  }

  /**
   * Records an answer, even a late one, because a slow path is not dead.
   * @returns false if no outstanding probe has this number: the answer is a duplicate, far too late, or forged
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
    return missed > 0 && missed < MAX_OPEN_PROBES / 2 ? DOUBTFUL_PROBE_MS : IN_USE_PROBE_MS
  }

  #missed(monoMs: number): number {
    let missed = 0
    while (missed < this.#open.length && this.#isLate(this.#open[missed] as Probe, monoMs)) missed++
    return missed
  }

  #isLate({ sentMono }: Probe, monoMs: number): boolean {
    const usualMs = this.#rttMs === undefined ? FIRST_PROBE_TIMEOUT_MS : 3 * this.#rttMs
    return monoMs - sentMono >= Math.min(MAX_PROBE_TIMEOUT_MS, Math.max(MIN_PROBE_TIMEOUT_MS, usualMs))
  }
}
