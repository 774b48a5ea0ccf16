/** Networks whose DHT a scenario can name: `protocol: {kad: {like: ipfs-2022}}`. */
import type { KadOptions } from './kad-options.ts'
import { IPFS_2021_TIMES } from './peer-times.ts'

const MINUTE_MS = 60_000

/**
 * Options by name.
 *
 * `ipfs-2022`: IPFS nodes use go-libp2p, whose code differs from @libp2p/kad-dht:
 * - A look-up asks the peers that an answer names, and ends by its `resiliency` (go-libp2p-kad-dht, `query.go` and
 *   `amino/defaults.go`).
 * - Tables are refreshed every 10 min.
 * - Peers take as long as they were measured to take.
 *
 * No source says how quickly stale entries leave the tables, so three options are fitted, each to one measurement of ProbeLab's
 * RFM19. These measurements do not test the model, and no row of the validation counts them:
 * - `discoverMs`: 3.8 % of bucket 0 is stale
 * - `staleMs`: 15 % of the open buckets is stale
 * - `learnChance`: 61 % of the nodes know their 20 closest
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
