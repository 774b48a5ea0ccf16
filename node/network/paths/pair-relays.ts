/**
 * The relays between this member and another one. Both members join the same ones, because both choose from the same two
 * lists, which they tell each other again while the job runs. A relayed way is a candidate like the others: it is pinged,
 * and used as long as nothing better answers.
 */
import type { Endpoint, PeerId, RelayPoint } from '../../../protocol/messages/messages.ts'
import { shortlistRelays } from '../../../protocol/path/relays.ts'
import type { DatagramPort } from './datagram-port.ts'
import type { Pair } from './pair.ts'
import type { RelayLabel } from './view.ts'

/** Most relays of one pair that are considered at one time, and that it ever joins. */
const MAX_PAIR_RELAYS = 5
const MAX_JOINED = 8
/** Relays that a pair tries. Each time that all paths are silent, it tries one more. */
const INITIAL_RELAYS = 2

/**
 * Relays are joined if no direct way has answered after this time, ms. The short one is for pairs that probably have none,
 * because the router of one member shows each peer another port.
 */
const DIRECT_FIRST_MS = 300
const UNLIKELY_DIRECT_FIRST_MS = 50
/**
 * After these times a pair that is up reviews its relays, the last one over and over. It joins one as a way out if both
 * members are behind routers, which cannot find each other again by themselves, and where it may be faster. Members often
 * get to know a good relay only through the job: another member.
 */
const REVIEW_AFTER_MS = [3_000, 5_000, 10_000, 30_000, 60_000]
const FASTER_RTT_RATIO = 0.95

/** A port at a relay. What this member sends there arrives at the other one, if both have joined. */
export interface RelayAllocation extends Endpoint {
  /** What the relay calls itself. */
  relayName?: string | undefined
  /** Tells the relay from where this member's datagrams come now. */
  bind: () => void
  close: () => void
}

/**
 * Joins a relay for the datagrams between this member and a peer. Rejects if the relay refuses.
 * @param port the socket that shares the tunnel's port
 * @param onMoved the relay has given this member another port, as after a restart
 */
export type JoinRelay = (
  relay: RelayPoint,
  peer: PeerId,
  port: DatagramPort,
  onMoved: (to: Endpoint) => void
) => Promise<RelayAllocation>

/** Relays as this member and the peer name them. */
export interface NamedRelays {
  own: readonly RelayPoint[]
  theirs: readonly RelayPoint[]
}

export interface PairRelaysOptions extends NamedRelays {
  self: PeerId
  pair: Pair
  /** Whether this member has a public address of its own. */
  isPublic: boolean
  /** The relays that this member can use by now. */
  find: () => RelayPoint[]
  join: JoinRelay
  port: DatagramPort
  onJoined: (allocation: Endpoint, relay: RelayLabel) => void
  /** The relays were reviewed. `own` are those that this member can use by now. */
  onReview: (own: readonly RelayPoint[]) => void
}

export class PairRelays {
  /** What relays said that refused. */
  readonly refusals: string[] = []
  readonly #options: PairRelaysOptions
  readonly #allocations: RelayAllocation[] = []
  readonly #joined = new Set<PeerId>()
  #named: NamedRelays
  #isClosed = false
  #firstTimer: NodeJS.Timeout | undefined
  #reviewTimer: NodeJS.Timeout | undefined

  constructor(options: PairRelaysOptions) {
    this.#options = options
    this.#named = options
  }

  get shortlist(): RelayPoint[] {
    const { own, theirs } = this.#named
    const { self, pair } = this.#options
    return shortlistRelays(own, theirs, MAX_PAIR_RELAYS, [self, pair.peer])
  }

  /** Joins relays when that is worth it, until `close`. */
  begin(isDirectLikely: boolean): void {
    const { pair } = this.#options
    const firstMs = isDirectLikely ? DIRECT_FIRST_MS : UNLIKELY_DIRECT_FIRST_MS
    this.#firstTimer = setTimeout(() => {
      if (pair.used === undefined) this.#want(INITIAL_RELAYS)
    }, firstMs)
    this.#reviewLater(0)
  }

  /** The peer has told which relays it can use by now. */
  onTold(theirs: readonly RelayPoint[]): void {
    this.#named = { ...this.#named, theirs }
    this.#joinSpare(1)
  }

  /** All paths are silent. Besides a cut line, that can be a relay that has died. */
  onSilence(): void {
    this.#want(Math.max(INITIAL_RELAYS, this.#joined.size + 1))
    for (const allocation of this.#allocations) allocation.bind()
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#firstTimer)
    clearTimeout(this.#reviewTimer)
    for (const allocation of this.#allocations) allocation.close()
  }

  #reviewLater(reviews: number): void {
    const { find, onReview } = this.#options
    const review = (): void => {
      const own = find()
      this.#named = { ...this.#named, own }
      onReview(own)
      this.#joinSpare(this.#joined.size + 1)
      this.#reviewLater(reviews + 1)
    }
    this.#reviewTimer = setTimeout(review, REVIEW_AFTER_MS[Math.min(reviews, REVIEW_AFTER_MS.length - 1)])
  }

  /** @param ways how many relays to try as a way out, if none answers yet. The first ones may have refused */
  #joinSpare(fallbacks: number): void {
    const { pair, isPublic } = this.#options
    if (pair.used === undefined) return
    const isFaster = this.#bestMs < FASTER_RTT_RATIO * (pair.rttMs ?? 0)
    // The order of the list changes all the time. Without a look at what answers, more and more relays would be joined.
    const needsFallback = !isPublic && !pair.isPeerPublic && pair.used.kind !== 'lan' && !this.#hasAnsweringRelay
    this.#want(Math.max(isFaster ? INITIAL_RELAYS : 0, needsFallback ? fallbacks : 0))
  }

  get #hasAnsweringRelay(): boolean {
    const now = performance.now()
    return this.#options.pair.candidates.some(({ kind, meter }) => {
      const { rttMs, missed } = meter.stats(now)
      return kind === 'relay' && rttMs !== undefined && missed <= 1
    })
  }

  /** The shortest round trip over a relay that both members have measured, ms. Infinity if there is none. */
  get #bestMs(): number {
    const { own, theirs } = this.#named
    const sums = own.flatMap(({ peer, rttUs }) => {
      const other = theirs.find((relay) => relay.peer === peer)?.rttUs ?? 0
      return rttUs > 0 && other > 0 ? [(rttUs + other) / 1000] : []
    })
    return Math.min(...sums)
  }

  /** Joins the first relays of the list, if that has not been done. */
  #want(count: number): void {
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
