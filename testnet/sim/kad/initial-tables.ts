/**
 * Fills the routing tables as if the network had been running for a long time. Buckets are full if the network has
 * enough peers. As in ProbeLab's RFM19 report, some entries are stale (their peer is offline): 3.78 % in bucket 0, and
 * 15 % in buckets that are not full. The stale entries are the peers that left most recently, so all tables contain the
 * same ones.
 */
import type { Stream } from '../math/random.ts'
import type { RoutingTables } from './tables.ts'

/** Share of stale entries in bucket 0, and in buckets that are not full (ProbeLab RFM19). */
const STALE_SHARE_BUCKET_0 = 0.0378
const STALE_SHARE_NON_FULL = 0.15

/**
 * Fills the tables of all peers. The share of stale entries grows from bucket 0 to the first bucket that is not full.
 * @param staleMs how long a peer must be offline to have disappeared from all tables
 */
export function fillInitialTables(tables: RoutingTables, stream: Stream, staleMs: number): void {
  const { peers, k } = tables
  const { alive, client, ids } = peers
  let online = 0
  let servers = 0
  for (let peer = 0; peer < peers.count; peer++) {
    if (client[peer] === 1) continue
    servers++
    online += alive[peer] as number
  }
  const firstNonFullBucket = Math.max(1, Math.log2(Math.max(2, online / k)))
  // Per bucket: the share of sampled offline peers to accept, so that the bucket gets its target share of stale
  // entries.
  const acceptShare = Float64Array.from({ length: 33 }, (_, bucket) => {
    const stale =
      STALE_SHARE_BUCKET_0 + (STALE_SHARE_NON_FULL - STALE_SHARE_BUCKET_0) * Math.min(1, bucket / firstNonFullBucket)
    return servers === online ? 0 : Math.min(1, ((stale / (1 - stale)) * online) / (servers - online))
  })
  // Per peer: the share of offline peers that left more recently than this one.
  const recencyRank = Float64Array.from({ length: peers.count }, () => stream.uniform())
  const maxAcceptShare = acceptShare[32] as number
  for (let peer = 0; peer < peers.count; peer++)
    if (alive[peer] === 0 && maxAcceptShare > 0)
      peers.since[peer] = (-staleMs * (recencyRank[peer] as number)) / maxAcceptShare
  for (let peer = 0; peer < peers.count; peer++) {
    const peerId = ids[peer] as number
    tables.fill(
      peer,
      stream,
      (other) =>
        client[other] === 0 &&
        (alive[other] === 1 ||
          (recencyRank[other] as number) < (acceptShare[Math.clz32(peerId ^ (ids[other] as number))] as number))
    )
  }
}
