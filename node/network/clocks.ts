/**
 * Detects clock skew from the timestamps that peers sign. Messages with more than 30 s of skew are dropped, so a wrong
 * clock isolates a node. This module works out whose clock is wrong.
 */
import type * as z from 'zod'
import { someNames } from '../core/text/some-names.ts'
import type { PeerId } from '../../protocol/messages/messages.ts'
import type { Clock } from '../core/clock.ts'
import { RecentMap } from '../core/recent-map.ts'
import { duration } from '../core/text/duration.ts'
import type { ClockSchema } from './schema.ts'

/** The command that sets this machine's clock. */
export const SET_CLOCK =
  process.platform === 'darwin' ? 'sudo sntp -sS time.apple.com' : 'sudo timedatectl set-ntp true'

/** Smaller skew is not reported, because messages can be delayed by seconds. */
const TOLERANCE_MS = 15_000
/** How long a reading stays valid. */
const READING_TTL_MS = 20 * 60_000
/** Within this window, only the least delayed message of a peer is used. */
const BEST_OF_MS = 30_000
const MAX_PEERS = 256
/** Minimum interval between two replies that report clock skew to one peer. */
const REPLY_INTERVAL_MS = 60_000
/** Minimum interval, per peer, between signature checks of messages that were dropped for clock skew. */
const CHECK_EVERY_MS = 1000

/** The result of comparing this machine's clock with its peers' clocks. */
export type ClockView = z.infer<typeof ClockSchema>

interface Reading {
  aheadMs: number
  atMonoMs: number
  /** The local wall clock minus the monotonic clock, at the time of the reading. */
  offsetMs: number
}

/**
 * The latest clock reading of each peer. Pass in only timestamps that were just received directly from their signer.
 */
export class PeerClocks {
  readonly #clock: Clock
  readonly #readings = new RecentMap<PeerId, Reading>(MAX_PEERS)
  readonly #lastReplyMs = new RecentMap<PeerId, number>(MAX_PEERS)
  readonly #lastCheckMs = new RecentMap<PeerId, number>(MAX_PEERS)

  constructor(clock: Clock) {
    this.#clock = clock
  }

  record(peer: PeerId, issuedAt: number): void {
    const atMonoMs = this.#clock.monoMs()
    const aheadMs = issuedAt - this.#clock.wallMs()
    const previous = this.#readings.get(peer)
    if (previous !== undefined && this.#isValid(previous, BEST_OF_MS) && previous.aheadMs >= aheadMs) return
    this.#readings.set(peer, { aheadMs, atMonoMs, offsetMs: this.#clock.wallMs() - atMonoMs })
  }

  /** A reading is invalid once it is older than `forMs`, or after the local clock was set or the host slept. */
  #isValid({ atMonoMs, offsetMs }: Reading, forMs: number): boolean {
    const now = this.#clock.monoMs()
    return now - atMonoMs < forMs && Math.abs(this.#clock.wallMs() - now - offsetMs) <= TOLERANCE_MS
  }

  /** Rate-limits signature checks of messages that were dropped for clock skew. */
  mayCheck(peer: PeerId, via: 'gossip' | 'direct'): boolean {
    return this.#isDue(this.#lastCheckMs, `${via} ${peer}`, CHECK_EVERY_MS)
  }

  /** Rate-limits replies about clock skew, so that two skewed nodes do not reply to each other forever. */
  mayReply(peer: PeerId): boolean {
    return this.#isDue(this.#lastReplyMs, peer, REPLY_INTERVAL_MS)
  }

  #isDue(last: Map<PeerId, number>, peer: PeerId, everyMs: number): boolean {
    const now = this.#clock.monoMs()
    if (now - (last.get(peer) ?? -Infinity) < everyMs) return false
    last.set(peer, now)
    return true
  }

  view(): ClockView {
    const fresh = [...this.#readings].filter(([, reading]) => this.#isValid(reading, READING_TTL_MS))
    return judgeClocks(fresh.map(([peer, { aheadMs }]) => ({ peer, aheadMs })))
  }
}

/**
 * Decides by majority, counting the local clock as one vote. A single peer can never outvote it. The verdict 'own'
 * means that the local clock is wrong.
 */
export function judgeClocks(peers: ReadonlyArray<{ peer: PeerId; aheadMs: number }>): ClockView {
  const compared = peers.length
  if (compared === 0) return { verdict: 'unknown', aheadMs: 0, compared, peers: [] }
  const offsetsNear = (aheadMs: number): number[] =>
    peers.map((each) => each.aheadMs).filter((other) => Math.abs(other - aheadMs) <= TOLERANCE_MS)
  const localGroupSize = offsetsNear(0).length + 1
  const groups = peers.map(({ aheadMs }) => offsetsNear(aheadMs)).toSorted((a, b) => b.length - a.length)
  const [largest = []] = groups
  const referenceMs = largest.toSorted((a, b) => a - b)[Math.floor(largest.length / 2)] ?? 0
  const isSkewed = Math.abs(referenceMs) > TOLERANCE_MS
  const isLocalWrong = isSkewed && largest.length >= 2 && 2 * largest.length > compared + 1
  if (isLocalWrong) return { verdict: 'own', aheadMs: -referenceMs, compared, peers: skewedPeers(peers, referenceMs) }
  if (localGroupSize >= 2 && localGroupSize > (isSkewed ? largest.length : 0))
    return { verdict: 'right', aheadMs: 0, compared, peers: skewedPeers(peers, 0) }
  return { verdict: 'unclear', aheadMs: -referenceMs, compared, peers: skewedPeers(peers, 0) }
}

/** The peers whose clocks differ from `referenceMs`, with their offsets from it. */
function skewedPeers(peers: ReadonlyArray<{ peer: PeerId; aheadMs: number }>, referenceMs: number): ClockView['peers'] {
  return peers
    .map(({ peer, aheadMs }) => ({ peer, aheadMs: aheadMs - referenceMs }))
    .filter(({ aheadMs }) => Math.abs(aheadMs) > TOLERANCE_MS)
}

/** One sentence for each clock that is off, with what to do. Empty if all is well or nothing is known. */
export function clockWarnings({ verdict, aheadMs, compared, peers }: ClockView): string[] {
  const ids = peers.map(({ peer, aheadMs: skewMs }) => `${peer} (${skewText(skewMs)})`)
  const peerList = someNames(ids, 3)
  const consequence = 'nodes drop messages that are off by more than 30 s'
  if (verdict === 'own')
    return [
      `this machine's clock is ${skewText(aheadMs)}, as ${compared - peers.length} of ${compared} peers agree, and ${consequence}; set it with: ${SET_CLOCK}`
    ]
  if (verdict === 'unclear')
    return [
      `this machine's clock and that of ${peerList} differ, and ${consequence}; compare both with \`date -u\`, and set the wrong one with: ${SET_CLOCK}`
    ]
  if (peers.length === 0) return []
  return [
    `the clock of ${peerList} is off, and ${consequence}; its owner can set it with: sudo timedatectl set-ntp true`
  ]
}

/** `1 h 2 min ahead`, or `40.0 s behind`. */
function skewText(aheadMs: number): string {
  return `${duration(Math.abs(aheadMs))} ${aheadMs < 0 ? 'behind' : 'ahead'}`
}
