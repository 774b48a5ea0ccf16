/** DHT presets modeled on real networks. A scenario selects one with `protocol: {kad: {like: ipfs-2022}}`. */
import type { KadOptions } from './kad-options.ts'
import { IPFS_2021_TIMES } from './peer-times.ts'

const MINUTE_MS = 60_000

/**
 * Kademlia options by preset name.
 *
 * `ipfs-2022`: IPFS nodes use go-libp2p, which differs from @libp2p/kad-dht:
 * - A lookup queries the peers listed in responses, and terminates according to `resiliency` (go-libp2p-kad-dht,
 *   `query.go` and `amino/defaults.go`).
 * - Tables are refreshed every 10 min.
 * - Peer response times follow real measurements.
 *
 * No source says how quickly stale entries are evicted, so three options are each fitted to one measurement in
 * ProbeLab's report RFM19. The validation therefore excludes these measurements:
 * - `discoverMs`: 3.8 % of bucket 0 is stale
 * - `staleMs`: 15 % of the entries in non-full buckets are stale
 * - `learnChance`: 61 % of the nodes know their 20 closest peers
 */
export const KAD_NETWORKS = Object.freeze({
  'ipfs-2022': Object.freeze({
    asks: 'heard',
    resiliency: 3,
    timeoutMs: 60_000,
    peerTimes: IPFS_2021_TIMES,
    learnChance: 0.7,
    refreshMs: 10 * MINUTE_MS,
    discoverMs: 390 * MINUTE_MS,
    staleMs: 300 * MINUTE_MS
  })
} as const satisfies Record<string, Partial<KadOptions>>)

export type KadNetworkName = keyof typeof KAD_NETWORKS
