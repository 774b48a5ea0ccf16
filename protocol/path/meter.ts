/** Measures one path to another member: round-trip time, loss and liveness. */

/** What is known about one path. Times are monotonic ms. */
export interface PathStats {
  id: string
  isRelay: boolean
  /** The baseline round trip of recent probes. Absent if the path has never responded. */
  rttMs?: number
  /** The 90th percentile of recent round trips, minus `rttMs`. Absent with too few samples. */
  jitterMs?: number
  /** The fraction of recent probes that were lost, from 0 to 1. Probes during an outage do not count. */
  loss: number
  /** The number of probes that timed out since the last reply. */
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
const MIN_JITTER_SAMPLES = 4
/** This many consecutive misses are an outage, and do not count as packet loss. */
const OUTAGE_PROBES = 3

/** The bounds of the probe timeout, which is three times the RTT. */
const MIN_PROBE_TIMEOUT_MS = 250
const MAX_PROBE_TIMEOUT_MS = 3_000
/** The probe timeout of a path that has never responded. */
const FIRST_PROBE_TIMEOUT_MS = 1_000
/** Caps the outstanding probes that are tracked. */
const MAX_OPEN_PROBES = 32

/** A path starts with a burst of probes, which also punches holes in the NATs on both sides. */
const FIRST_PROBES = 10
const FIRST_PROBE_MS = 200
/** The probe intervals of the active path and of standby paths. */
const IN_USE_PROBE_MS = 1_000
const STANDBY_PROBE_MS = 5_000
/** The active path's probe interval after a miss. For a dead standby path, the interval is this much per miss. */
const SUSPECT_PROBE_MS = 250

interface Probe {
  number: number
  sentMono: number
}

/** Measures one path. It has no clock: the caller passes in the time. */
export class PathMeter {
  readonly id: string
  readonly isRelay: boolean
  #sequence = 0
  /** The outstanding probes, oldest first. */
  #outstanding: Probe[] = []
  #rttsMs: number[] = []
  #rttMs: number | undefined
  #jitterMs: number | undefined
  /** For each lost probe, the sequence number of the next probe that got a reply. */
  #lostBefore: number[] = []

  constructor(path: { id: string; isRelay: boolean }) {
    this.id = path.id
    this.isRelay = path.isRelay
  }

  /** Registers an outgoing probe, and returns the sequence number that its reply must echo. */
  send(monoMs: number): number {
    this.#sequence += 1
    // Keep the oldest probe, which marks the start of the outage.
    if (this.#outstanding.length === MAX_OPEN_PROBES) this.#outstanding.splice(1, 1)
    this.#outstanding.push({ number: this.#sequence, sentMono: monoMs })
    return this.#sequence
  }

  /**
   * Records a reply, even a late one, because a slow path is not dead.
   * @returns false if no outstanding probe has this number: the reply is a duplicate, far too late, or forged
   */
  answer(number: number, monoMs: number): boolean {
    const at = this.#outstanding.findIndex((open) => open.number === number)
    const probe = this.#outstanding[at]
    if (probe === undefined) return false
    const earlierProbes = this.#outstanding.slice(0, at)
    const stillPending = earlierProbes.filter((open) => !this.#isLate(open, monoMs))
    const lost = earlierProbes.length - stillPending.length
    this.#lostBefore = this.#lostBefore.filter((answered) => answered > number - LOSS_WINDOW)
    if (lost < OUTAGE_PROBES) this.#lostBefore.push(...Array.from({ length: lost }, () => number))
    this.#outstanding = [...stillPending, ...this.#outstanding.slice(at + 1)]
    this.#rttsMs = [...this.#rttsMs.slice(1 - RTT_WINDOW), monoMs - probe.sentMono]
    const sorted = this.#rttsMs.toSorted((a, b) => a - b)
    this.#rttMs = sorted[sorted.length < RTT_WINDOW ? 0 : 1] as number
    if (sorted.length >= MIN_JITTER_SAMPLES)
      this.#jitterMs = (sorted[Math.floor(0.9 * sorted.length)] as number) - this.#rttMs
    return true
  }

  stats(monoMs: number): PathStats {
    const [first] = this.#outstanding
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
    if (this.#sequence < FIRST_PROBES) return FIRST_PROBE_MS
    const missed = this.#missed(monoMs)
    if (!isInUse) return missed < OUTAGE_PROBES ? STANDBY_PROBE_MS : missed * SUSPECT_PROBE_MS
    return missed > 0 && missed < MAX_OPEN_PROBES / 2 ? SUSPECT_PROBE_MS : IN_USE_PROBE_MS
  }

  #missed(monoMs: number): number {
    let missed = 0
    while (missed < this.#outstanding.length && this.#isLate(this.#outstanding[missed] as Probe, monoMs)) missed++
    return missed
  }

  #isLate({ sentMono }: Probe, monoMs: number): boolean {
    const timeoutMs = this.#rttMs === undefined ? FIRST_PROBE_TIMEOUT_MS : 3 * this.#rttMs
    return monoMs - sentMono >= Math.min(MAX_PROBE_TIMEOUT_MS, Math.max(MIN_PROBE_TIMEOUT_MS, timeoutMs))
  }
}
