import type { PeerTimes } from './peer-times.ts'

/** Options of the Kademlia model. The defaults are the constants of @libp2p/kad-dht 16.4.5, from its build. */
export interface KadOptions {
  /** Size of a bucket and of a look-up's result. */
  k: number
  /**
   * The bucket capacity, if it differs from `k`. @libp2p/kad-dht 16 keeps k peers for each 64th of the id space (a
   * 6-bit trie), which amounts to 32 k peers in the far half.
   */
  bucketPlaces?: number
  /** The maximum number of peers in a response, if it differs from `k`. */
  answerPeers?: number
  /** The number of concurrent requests per lookup. */
  alpha: number
  /** How long a request to an offline peer takes to fail: the dial and read timeouts. */
  timeoutMs: number
  /**
   * How long each peer takes to respond or to fail. If absent, an online peer responds in one round trip, and a request
   * to an offline peer fails after `timeoutMs`.
   */
  peerTimes?: PeerTimes
  /**
   * The dial timeout for an unresponsive peer. It caps `peerTimes`, which reflect the 60 s timeout that go-libp2p used
   * until September 2021. @default Infinity
   */
  dialLimitMs?: number
  /** The timeout for an entire lookup. */
  lookupTimeoutMs: number
  /** The size of a request, for the traffic counters. `answerBytes` is the size of its response. */
  requestBytes: number
  answerBytes: number
  /** The size of a provider record sent to a peer for storage. The acknowledgement has `requestBytes`. */
  storeBytes: number
  /**
   * Which peers a lookup may query.
   *
   * `answered`: peers that are closer than the peer that returned them, and no farther than the k closest that have
   * responded. kad-dht's query-path does this, so slow peers do not block it.
   *
   * `heard`: only the k closest known peers that have not failed. PeerSim's Kademlia and the original paper do this.
   */
  asks: 'answered' | 'heard'
  /**
   * The number of disjoint paths per lookup. Each has `alpha` requests in flight and its own k closest peers, and never
   * queries a peer that another path has seen. kad-dht defaults to `alpha` paths, which multiplies the requests by
   * about that factor in a large network. The model defaults to 1, as in Kademlia.
   */
  disjointPaths: number
  /**
   * Once this many of the closest known, non-failed peers have responded, a lookup queries the rest of the k closest in
   * parallel. It ends when those have responded or failed, without replacing failed peers with farther ones.
   * go-libp2p-kad-dht uses 3 (`query.go`). With Infinity, the lookup continues until the k closest have responded, as
   * in @libp2p/kad-dht. Ignored with disjoint paths.
   */
  resiliency: number
  /**
   * Whether to query only those peers in a response that are closer to the target than the responder, as in kad-dht's
   * query-path.
   */
  onlyCloser: boolean
  /**
   * The number of one-way trips until a request arrives: 1, or 3 if its stream is negotiated first, as in js-libp2p.
   * The response takes one more.
   */
  requestTrips: number
  /**
   * The probability that a node immediately adds a peer that queries it to its routing table. It finds the others at
   * its next refresh.
   */
  learnChance: number
  /**
   * Time between two refreshes of a node's table. A refresh removes peers that have been offline for longer than
   * `staleMs`, and replaces them if the network has enough others.
   */
  refreshMs: number
  /**
   * The interval between thorough refreshes, in which buckets with room add online peers, and full buckets evict all
   * offline peers.
   * @default refreshMs: every refresh is thorough
   */
  discoverMs?: number
  /** How long an offline peer stays in the table, unless a request to it fails before. */
  staleMs: number
  /** The probability that an online peer fails to store a record. */
  storeFailure: number
}

/** Defaults of @libp2p/kad-dht, with Kademlia's single path. */
export const KAD_DHT: Readonly<KadOptions> = Object.freeze({
  k: 20,
  alpha: 10,
  timeoutMs: 10_000,
  lookupTimeoutMs: 180_000,
  requestBytes: 80,
  answerBytes: 1_600,
  storeBytes: 200,
  asks: 'answered',
  disjointPaths: 1,
  resiliency: Infinity,
  onlyCloser: false,
  requestTrips: 1,
  learnChance: 1,
  refreshMs: 300_000,
  staleMs: 10_800_000,
  storeFailure: 0
})

/**
 * The kad-dht settings of `node/network/p2p/libp2p.ts`, with the bucket size of the `public` profile. A lookup has two
 * paths with up to three parallel requests each, and every request opens a stream. A request times out after 5 s, the
 * minimum of libp2p's `AdaptiveTimeout`.
 */
export const SWARM_KAD: Readonly<Partial<KadOptions>> = Object.freeze({
  k: 20,
  bucketPlaces: 64,
  alpha: 3,
  disjointPaths: 2,
  onlyCloser: true,
  requestTrips: 3,
  timeoutMs: 5_000
})

/** `SWARM_KAD` without the settings that would defeat those of a scenario. */
export function swarmKadWith({ k, peerTimes, resiliency = Infinity }: Partial<KadOptions>): Partial<KadOptions> {
  if (peerTimes !== undefined) return KAD_DHT
  const bucketPlaces = Math.min(255, Math.round(((SWARM_KAD.bucketPlaces as number) * (k ?? KAD_DHT.k)) / KAD_DHT.k))
  return { ...SWARM_KAD, bucketPlaces, ...(resiliency < Infinity && { disjointPaths: 1 }) }
}
