/** Limits how many messages of a peer are checked, so that floods cannot exhaust the CPU with signature checks. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { RecentMap } from '../../core/recent-map.ts'
import type { Verdict } from './p2p.ts'

export type Limiter = ReturnType<typeof createLimiter>

interface Bucket {
  tokens: number
  at: number
}

interface Peer {
  messages: Bucket
  bad: Bucket
  lastBadAt: number
}

/**
 * A message costs one token per 2 KiB, because a `commit` message can contain 256 lease grants whose signatures all
 * need checking.
 */
const BYTES_PER_TOKEN = 2048

/** How long a peer counts as a suspect after an invalid message. */
const SUSPECT_MS = 60_000
/** Beyond this limit, the least recently active peer is evicted. */
const MAX_PEERS = 4096

/**
 * Token buckets that guard signature verification. Every message is charged to its sender. An invalid one also drains a
 * small penalty bucket, and the peer is blocked while that is empty. Recent offenders (suspects) share a small global
 * budget, so that many of them cannot starve honest peers.
 * @param verificationsPerSecond the global budget for all other peers; 400 use 10% of a core
 */
export function createLimiter({ verificationsPerSecond = 400, monoMs = () => performance.now() } = {}) {
  const rates = {
    // Messages of one peer, valid or not.
    messages: { perSecond: 200, burst: 400 },
    // Invalid messages of one peer. At most 30 are checked in any second.
    bad: { perSecond: 10, burst: 20 },
    clean: { perSecond: verificationsPerSecond, burst: verificationsPerSecond },
    // Signature checks for all suspects together.
    suspect: { perSecond: 50, burst: 50 }
  }
  type Rate = { perSecond: number; burst: number }
  const fullBucket = (rate: Rate): Bucket => ({ tokens: rate.burst, at: monoMs() })
  const refill = (bucket: Bucket, rate: Rate): number => {
    const now = monoMs()
    bucket.tokens = Math.min(rate.burst, bucket.tokens + ((now - bucket.at) / 1000) * rate.perSecond)
    bucket.at = now
    return bucket.tokens
  }
  const msUntilAvailable = (bucket: Bucket, rate: Rate, cost: number): number =>
    Math.max(0, Math.ceil(((Math.min(cost, rate.burst) - refill(bucket, rate)) * 1000) / rate.perSecond))
  const costOf = (bytes: number): number => Math.max(1, Math.ceil(bytes / BYTES_PER_TOKEN))
  const globalBuckets = { clean: fullBucket(rates.clean), suspect: fullBucket(rates.suspect) }
  const peers = new RecentMap<PeerId, Peer>(MAX_PEERS)
  let checks = 0

  const get = (id: PeerId): Peer => {
    const peer = peers.get(id) ?? {
      messages: fullBucket(rates.messages),
      bad: fullBucket(rates.bad),
      lastBadAt: -Infinity
    }
    peers.set(id, peer)
    return peer
  }
  const budgetOf = (peer: Peer): 'clean' | 'suspect' => (monoMs() - peer.lastBadAt < SUSPECT_MS ? 'suspect' : 'clean')
  const waitMs = (id: PeerId, bytes = 0): number => {
    const peer = get(id)
    const budget = budgetOf(peer)
    const cost = costOf(bytes)
    return Math.max(
      msUntilAvailable(peer.messages, rates.messages, cost),
      msUntilAvailable(peer.bad, rates.bad, 1),
      msUntilAvailable(globalBuckets[budget], rates[budget], cost)
    )
  }

  return {
    /** Time until `admit` may return true, or 0. Streams can wait this long instead of losing messages. */
    waitMs,
    /**
     * Charges a message of this size to the peer's bucket. If it returns false, the message must be dropped unread and
     * costs no signature check.
     */
    admit: (id: PeerId, bytes = 0): boolean => {
      if (waitMs(id, bytes) > 0) return false
      get(id).messages.tokens -= costOf(bytes)
      return true
    },
    /** Reports the result of a check. An invalid message counts against the peer for a while. */
    checked: (id: PeerId, verdict: Verdict, bytes = 0): void => {
      const peer = get(id)
      checks += 1
      globalBuckets[budgetOf(peer)].tokens -= costOf(bytes)
      if (verdict !== 'reject') return
      refill(peer.bad, rates.bad)
      peer.bad.tokens -= 1
      peer.lastBadAt = monoMs()
    },
    /** Number of signature checks so far. */
    get checks() {
      return checks
    }
  }
}
