/**
 * Selects and joins UDP relays for one pair of members. Both pick the same relays, because they choose from the same
 * two lists, which they exchange periodically. A relayed path is an ordinary candidate: it is pinged, and used until a
 * better one answers.
 */
import type { Endpoint, PeerId, RelayPoint } from '../../../protocol/messages/messages.ts'
import { shortlistRelays } from '../../../protocol/path/relays.ts'
import type { DatagramPort } from './datagram-port.ts'
import type { Pair } from './pair.ts'
import type { RelayLabel } from './view.ts'

/** The size of a pair's relay shortlist, and the limit on the relays that it joins over its lifetime. */
const MAX_PAIR_RELAYS = 5
const MAX_JOINED = 8
/** A pair starts with this many relays, and adds one whenever no path responds. */
const INITIAL_RELAYS = 2

/**
 * The head start of direct paths before relays are joined. It is shorter if a direct path is unlikely, as with a hard
 * NAT.
 */
const DIRECT_HEAD_START_MS = 300
const SHORT_HEAD_START_MS = 50
/**
 * Intervals between reviews of a connected pair's relays; the last one repeats. A review joins a relay if it may be
 * faster, or as a fallback if both members are behind NAT and could not reconnect without one. Good relays often appear
 * late, because they are other members of the job.
 */
const REVIEW_AFTER_MS = [3_000, 5_000, 10_000, 30_000, 60_000]
/** A relay counts as faster if its RTT is below this fraction of the active path's. */
const FASTER_RTT_RATIO = 0.95

/** A port allocated at a relay, as in TURN. Once both members have joined, it forwards to the other member. */
export interface RelayAllocation extends Endpoint {
  /** The relay's self-reported name. */
  relayName?: string | undefined
  /** Refreshes this member's source address at the relay. */
  bind: () => void
  close: () => void
}

/**
 * Allocates a relay port for traffic to a peer. Rejects if the relay refuses.
 * @param port the socket that shares the tunnel's port
 * @param onMoved called when the relay allocates a different port, for example after its restart
 */
export type JoinRelay = (
  relay: RelayPoint,
  peer: PeerId,
  port: DatagramPort,
  onMoved: (to: Endpoint) => void
) => Promise<RelayAllocation>

/** The relay lists that this member and the peer advertise. */
export interface AdvertisedRelays {
  own: readonly RelayPoint[]
  theirs: readonly RelayPoint[]
}

export interface PairRelaysOptions extends AdvertisedRelays {
  self: PeerId
  pair: Pair
  /** Whether this member has a public address of its own. */
  isPublic: boolean
  /** Returns the currently available relays. */
  find: () => RelayPoint[]
  join: JoinRelay
  port: DatagramPort
  onJoined: (allocation: Endpoint, relay: RelayLabel) => void
  /** Called at each review, with this member's current relay list. */
  onReview: (own: readonly RelayPoint[]) => void
}

export class PairRelays {
  /** The error messages of failed joins. */
  readonly refusals: string[] = []
  readonly #options: PairRelaysOptions
  readonly #allocations: RelayAllocation[] = []
  readonly #joined = new Set<PeerId>()
  #advertised: AdvertisedRelays
  #isClosed = false
  #headStartTimer: NodeJS.Timeout | undefined
  #reviewTimer: NodeJS.Timeout | undefined

  constructor(options: PairRelaysOptions) {
    this.#options = options
    this.#advertised = options
  }

  get shortlist(): RelayPoint[] {
    const { own, theirs } = this.#advertised
    const { self, pair } = this.#options
    return shortlistRelays(own, theirs, MAX_PAIR_RELAYS, [self, pair.peer])
  }

  /** Starts the timers that join relays as needed, until `close`. */
  start(isDirectLikely: boolean): void {
    const { pair } = this.#options
    const headStartMs = isDirectLikely ? DIRECT_HEAD_START_MS : SHORT_HEAD_START_MS
    this.#headStartTimer = setTimeout(() => {
      if (pair.used === undefined) this.#joinFirst(INITIAL_RELAYS)
    }, headStartMs)
    this.#scheduleReview(0)
  }

  /** Handles an updated relay list from the peer. */
  onPeerRelays(theirs: readonly RelayPoint[]): void {
    this.#advertised = { ...this.#advertised, theirs }
    this.#joinSpare(1)
  }

  /** Called when no path responds. A relay may have died, so this joins one more and rebinds the others. */
  onUnresponsive(): void {
    this.#joinFirst(Math.max(INITIAL_RELAYS, this.#joined.size + 1))
    for (const allocation of this.#allocations) allocation.bind()
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#headStartTimer)
    clearTimeout(this.#reviewTimer)
    for (const allocation of this.#allocations) allocation.close()
  }

  #scheduleReview(reviews: number): void {
    const { find, onReview } = this.#options
    const review = (): void => {
      const own = find()
      this.#advertised = { ...this.#advertised, own }
      onReview(own)
      this.#joinSpare(this.#joined.size + 1)
      this.#scheduleReview(reviews + 1)
    }
    this.#reviewTimer = setTimeout(review, REVIEW_AFTER_MS[Math.min(reviews, REVIEW_AFTER_MS.length - 1)])
  }

  /**
   * Joins more relays if one may be faster than the active path, or if a fallback is needed.
   * @param fallbacks how many relays to try if none responds yet, because the first ones may have refused
   */
  #joinSpare(fallbacks: number): void {
    const { pair, isPublic } = this.#options
    if (pair.used === undefined) return
    const isFaster = this.#bestRelayRttMs < FASTER_RTT_RATIO * (pair.rttMs ?? 0)
    // The shortlist's order keeps changing, so without the check for a working relay, the number of joined relays would
    // keep growing.
    const needsFallback = !isPublic && !pair.isPeerPublic && pair.used.kind !== 'lan' && !this.#hasResponsiveRelay
    this.#joinFirst(Math.max(isFaster ? INITIAL_RELAYS : 0, needsFallback ? fallbacks : 0))
  }

  get #hasResponsiveRelay(): boolean {
    const now = performance.now()
    return this.#options.pair.candidates.some(({ kind, meter }) => {
      const { rttMs, missed } = meter.stats(now)
      return kind === 'relay' && rttMs !== undefined && missed <= 1
    })
  }

  /** The lowest RTT in ms through a relay that both members have measured. Infinity if there is none. */
  get #bestRelayRttMs(): number {
    const { own, theirs } = this.#advertised
    const sums = own.flatMap(({ peer, rttUs }) => {
      const peerRttUs = theirs.find((relay) => relay.peer === peer)?.rttUs ?? 0
      return rttUs > 0 && peerRttUs > 0 ? [(rttUs + peerRttUs) / 1000] : []
    })
    return Math.min(...sums)
  }

  /** Joins the first `count` relays of the shortlist, skipping those already tried. */
  #joinFirst(count: number): void {
    for (const relay of this.shortlist.slice(0, count)) {
      if (this.#joined.has(relay.peer) || this.#joined.size >= MAX_JOINED) continue
      this.#joined.add(relay.peer)
      void this.#join(relay)
    }
  }

  async #join(relay: RelayPoint): Promise<void> {
    const { pair, port, onJoined } = this.#options
    const label: RelayLabel = { relay: relay.peer }
    const onMoved = (to: Endpoint): void => {
      if (!this.#isClosed) onJoined(to, label)
    }
    try {
      const allocation = await this.#options.join(relay, pair.peer, port, onMoved)
      if (this.#isClosed) return allocation.close()
      if (allocation.relayName !== undefined) label.relayName = allocation.relayName
      this.#allocations.push(allocation)
      allocation.bind()
      onJoined(allocation, label)
    } catch (error) {
      this.refusals.push((error as Error).message)
    }
  }
}
