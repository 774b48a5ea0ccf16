/**
 * Probes the candidate endpoints of one other member of a job. All are pinged at once, and then with backoff. The first
 * to answer becomes the active path; after that, `protocol/path/` selects by RTT and loss.
 */
import type { Endpoint, PeerId } from '../../../protocol/messages/messages.ts'
import { choosePath, type PathChoice, PathReason } from '../../../protocol/path/choice.ts'
import { PathMeter } from '../../../protocol/path/meter.ts'
import { PathMtu, SAFE_TUNNEL_MTU, tunnelMtu } from './path-mtu.ts'
import { type PongInfo, endpointKey } from './prober.ts'
import type { CandidateKind, PairView, RelayLabel } from './view.ts'

/** Up to ten advertised endpoints, plus some that are discovered later. */
const MAX_CANDIDATES = 16

/**
 * Rate limit on newly learned endpoints: burst size and refill interval. Each endpoint gets pinged, so without a limit
 * a member could direct a flood at third parties.
 */
const LEARN_BURST = 6
const LEARN_EVERY_MS = 2_000

/**
 * Intervals between an endpoint's first pings. Hole punching needs both sides to send at about the same time. The burst
 * is short, because an endpoint that never answers may belong to a third party.
 */
const BURST_INTERVALS_MS = [20, 60, 160, 500, 1500]

/** The ping interval for an endpoint that has never answered. */
const NO_PONG_INTERVAL_MS = 15_000

/**
 * When the active path stops responding, all candidates get a new burst of pings. Bursts back off exponentially,
 * because the peer may be gone.
 */
const MIN_BURST_BACKOFF_MS = 4_000
const MAX_BURST_BACKOFF_MS = 60_000

/** A timer this late means that the event loop was blocked. Queued pongs are then read before any count as lost. */
const LATE_MS = 50

const PATH_REASON_TEXT: Record<PathReason, string> = {
  [PathReason.first]: 'it answered first',
  [PathReason.direct]: 'it needs no relay',
  [PathReason.faster]: 'it is faster than the previous path',
  [PathReason.cleaner]: 'it loses fewer packets than the previous path',
  [PathReason.lost]: 'the previous path no longer responds'
}

/** One address by which the peer may be reached. */
export interface Candidate extends Endpoint, RelayLabel {
  kind: CandidateKind
  /** `ADDRESS PORT` */
  key: string
  meter: PathMeter
  /** The position in `BURST_INTERVALS_MS`. */
  rounds: number
  nextPingAt: number
  mtu: PathMtu
}

export interface PairOptions {
  peer: PeerId
  ping: (to: Endpoint, onPong: (pong: PongInfo) => void, bytes?: number) => void
  /** Called when a candidate responds to a ping. */
  onAnswer: (candidate: Candidate) => void
  /** Called when the active path changes. */
  onChoice: () => void
  /** Called when an unresponsive candidate is evicted for a new one. */
  onDropped: (candidate: Candidate) => void
  /** Called when `mtu` may have changed. */
  onMtu: () => void
  /** Called repeatedly while there is no active path, or it does not respond. */
  onUnresponsive: () => void
  /** Multiplies the ping interval in jobs with many members. */
  intervalFactor: () => number
}

export class Pair {
  readonly peer: PeerId
  readonly candidates: Candidate[] = []
  readonly #options: PairOptions
  #startedAt = performance.now()
  #choice: PathChoice | undefined
  /** The time from the start of probing to the first pong. */
  #foundMs: number | undefined
  #nextBurstAt = 0
  /** State of the rate limit on learned endpoints: the time at which the full burst is available again. */
  #learnBusyUntil = 0
  #burstBackoffMs = MIN_BURST_BACKOFF_MS
  #timer: NodeJS.Timeout | undefined
  #timerAt = Infinity
  #isStopped = false
  /** Whether the peer has a public address of its own. */
  isPeerPublic = true

  constructor(options: PairOptions) {
    this.peer = options.peer
    this.#options = options
  }

  /** The candidate of the active path. Undefined until one has responded. */
  get used(): Candidate | undefined {
    return this.candidates.find(({ key }) => key === this.#choice?.id)
  }

  /** Whether there is no active path, or it has missed more than one ping. */
  get isUnresponsive(): boolean {
    const { used } = this
    return used === undefined || used.meter.stats(performance.now()).missed > 1
  }

  /** The RTT of the active path. */
  get rttMs(): number | undefined {
    return this.used?.meter.stats(performance.now()).rttMs
  }

  /** The largest tunnel MTU that fits both the active path and its fallbacks. */
  get mtu(): number {
    const now = performance.now()
    if (this.used?.mtu.packetBytes === undefined) return SAFE_TUNNEL_MTU
    const usable = this.candidates.filter((candidate) => candidate === this.used || isResponsive(candidate, now))
    return tunnelMtu(Math.min(...usable.flatMap(({ mtu }) => mtu.packetBytes ?? [])))
  }

  /** This pair's status for display. */
  view(): Pick<PairView, 'foundMs' | 'used' | 'why' | 'mtu' | 'candidates'> {
    const now = performance.now()
    const candidates = this.candidates.map(({ address, port, kind, relay, relayName, mtu, meter }) => {
      const { rttMs, loss } = meter.stats(now)
      const { packetBytes = 0 } = mtu
      return {
        kind: kind === 'public' && !this.isPeerPublic ? ('mapped' as const) : kind,
        address,
        port,
        ...(relay === undefined ? {} : { relay }),
        ...(relayName === undefined ? {} : { relayName }),
        ...(rttMs === undefined ? {} : { rttMs, loss }),
        ...(packetBytes === 0 ? {} : { mtu: packetBytes })
      }
    })
    const used = this.candidates.findIndex(({ key }) => key === this.#choice?.id)
    return {
      ...(this.#foundMs === undefined ? {} : { foundMs: this.#foundMs }),
      ...(used < 0 ? {} : { used }),
      why: this.#choice === undefined ? 'no address has answered yet' : PATH_REASON_TEXT[this.#choice.why],
      mtu: this.mtu,
      candidates
    }
  }

  /**
   * Adds an endpoint and pings it immediately. A known endpoint is only pinged again, and only if it is unresponsive.
   */
  add(endpoint: Endpoint, kind: CandidateKind, label: RelayLabel = {}): Candidate | undefined {
    const key = endpointKey(endpoint)
    const now = performance.now()
    let candidate = this.candidates.find((existing) => existing.key === key)
    if (candidate === undefined) {
      if (this.candidates.length >= MAX_CANDIDATES && !this.#evictUnresponsive()) return undefined
      const { address, port } = endpoint
      const meter = new PathMeter({ id: key, isRelay: kind === 'relay' })
      const { ping, onMtu } = this.#options
      const mtu = new PathMtu(address, (bytes, onPong) => ping(endpoint, onPong, bytes), onMtu)
      candidate = { address, port, kind, key, meter, mtu, rounds: 0, nextPingAt: now, ...label }
      this.candidates.push(candidate)
      // A new endpoint suggests that the peer has moved, so recheck the active path.
      if (this.used !== undefined) this.used.nextPingAt = now
    }
    if (!isResponsive(candidate, now)) candidate.nextPingAt = now
    this.#schedule()
    return candidate
  }

  /** Restarts the `foundMs` clock at the peer's first ping, because the peer could not answer before then. */
  onFirstPing(): void {
    this.#startedAt = performance.now()
  }

  /** Adds an endpoint that the peer did not advertise initially. Undefined if a limit is exceeded. */
  learn(endpoint: Endpoint, kind: CandidateKind): Candidate | undefined {
    if (this.has(endpoint)) return this.add(endpoint, kind)
    const now = performance.now()
    const busyUntil = Math.max(this.#learnBusyUntil, now) + LEARN_EVERY_MS
    if (busyUntil - now > LEARN_BURST * LEARN_EVERY_MS) return undefined
    this.#learnBusyUntil = busyUntil
    return this.add(endpoint, kind)
  }

  has(endpoint: Endpoint): boolean {
    return this.candidates.some(({ key }) => key === endpointKey(endpoint))
  }

  /** Restarts the initial burst of pings on all candidates. */
  burst(): void {
    const now = performance.now()
    if (now < this.#nextBurstAt) return
    this.#nextBurstAt = now + this.#burstBackoffMs
    this.#burstBackoffMs = Math.min(2 * this.#burstBackoffMs, MAX_BURST_BACKOFF_MS)
    for (const candidate of this.candidates) {
      candidate.rounds = 0
      candidate.nextPingAt = now
    }
    this.#schedule()
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
    for (const { mtu } of this.candidates) mtu.stop()
  }

  /** Evicts the candidate that has been unresponsive the longest. */
  #evictUnresponsive(): boolean {
    const now = performance.now()
    const unresponsiveMs = ({ meter }: Candidate): number => now - (meter.stats(now).waitingSinceMono ?? now)
    const [evicted] = this.candidates
      .filter((candidate) => candidate !== this.used && candidate.meter.stats(now).missed > 0)
      .toSorted((a, b) => unresponsiveMs(b) - unresponsiveMs(a))
    if (evicted === undefined) return false
    evicted.mtu.stop()
    this.#options.onDropped(evicted)
    this.candidates.splice(this.candidates.indexOf(evicted), 1)
    return true
  }

  #schedule(): void {
    const due = Math.min(...this.candidates.map(({ nextPingAt }) => nextPingAt))
    if (this.#isStopped || due >= this.#timerAt) return
    clearTimeout(this.#timer)
    this.#timerAt = due
    this.#timer = setTimeout(
      () => {
        // Datagrams that have arrived are handled before the callbacks of setImmediate.
        if (performance.now() - due > LATE_MS) setImmediate(() => this.#tick())
        else this.#tick()
      },
      Math.max(0, due - performance.now())
    )
  }

  #tick(): void {
    if (this.#isStopped) return
    this.#timerAt = Infinity
    this.#choose()
    if (this.isUnresponsive) {
      if (this.#choice !== undefined) this.burst()
      this.#options.onUnresponsive()
    }
    const now = performance.now()
    for (const candidate of this.candidates) if (candidate.nextPingAt <= now) this.#ping(candidate, now)
    this.#schedule()
  }

  #ping(candidate: Candidate, now: number): void {
    const { meter } = candidate
    const seq = meter.send(now)
    const burstIntervalMs = BURST_INTERVALS_MS[candidate.rounds]
    candidate.rounds++
    const { rttMs, missed } = meter.stats(now)
    const intervalFactor = missed === 0 ? this.#options.intervalFactor() : 1
    const steadyIntervalMs =
      rttMs === undefined
        ? NO_PONG_INTERVAL_MS
        : meter.nextProbeMs(candidate.key === this.#choice?.id, now) * intervalFactor
    candidate.nextPingAt = now + Math.min(burstIntervalMs ?? steadyIntervalMs, steadyIntervalMs)
    this.#options.ping(candidate, ({ heldMs, isPublic }) => {
      this.isPeerPublic = isPublic
      const adjustedPongAt = performance.now() - heldMs
      if (!this.#isStopped && meter.answer(seq, Math.max(now, adjustedPongAt))) this.#onPong(candidate)
    })
    if (candidate === this.used && missed === 0) candidate.mtu.onPing(seq)
  }

  #onPong(candidate: Candidate): void {
    this.#foundMs ??= performance.now() - this.#startedAt
    // End this candidate's burst.
    candidate.rounds = BURST_INTERVALS_MS.length
    this.#burstBackoffMs = MIN_BURST_BACKOFF_MS
    this.#options.onAnswer(candidate)
    this.#choose()
    candidate.mtu.onAnswer()
  }

  #choose(): void {
    const now = performance.now()
    const next = choosePath(
      this.candidates.map(({ meter }) => meter.stats(now)),
      this.#choice,
      now
    )
    if (next === this.#choice) return
    this.#choice = next
    this.#options.onChoice()
  }
}

/** Whether a candidate responded to its most recent pings. */
export function isResponsive({ meter }: Candidate, now: number): boolean {
  const { rttMs, missed } = meter.stats(now)
  return rttMs !== undefined && missed === 0
}
