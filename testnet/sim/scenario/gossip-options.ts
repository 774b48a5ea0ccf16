/** Options of the GossipSub model: the package's defaults, and those of Swarm's own nodes. */

export interface GossipOptions {
  /** The target mesh degree. `dLow` and `dHigh` are its lower and upper bounds. */
  d: number
  dLow: number
  dHigh: number
  /**
   * When an oversized mesh is pruned, this many peers are kept by score and the rest at random. The model has no
   * scores, and keeps the oldest peers instead.
   */
  dScore: number
  /** The minimum number of outbound peers in a mesh. */
  dOut: number
  /**
   * The minimum number of non-mesh peers that receive IHAVE gossip. If the fraction `gossipFactor` of all such peers is
   * larger, that is used.
   */
  dLazy: number
  gossipFactor: number
  /** Infinity disables heartbeats, so meshes never change and no IHAVE is sent. */
  heartbeatMs: number
  /**
   * The number of heartbeats for which a message is cached. It is advertised in IHAVE for `historyGossip` heartbeats.
   */
  historyLength: number
  historyGossip: number
  pruneBackoffMs: number
  /** The backoff of a peer that leaves a topic. */
  unsubscribeBackoffMs: number
  /**
   * The number of heartbeats between sweeps of expired backoffs. A peer cannot rejoin the mesh until its backoff is
   * swept.
   */
  backoffTicks: number
  seenTtlMs: number
  /** The minimum message size for which a receiver sends IDONTWANT to its mesh. Infinity disables it. */
  idontwantBytes: number
  /** A publisher sends to all connected subscribers, not only to its mesh. */
  floodPublish: boolean
  /** How long a node takes to validate a message before forwarding it. IDONTWANT is sent before validation. */
  validationMs: number
  /**
   * The number of outbound connections per node. `maxLinks` limits its total connections. Both model libp2p, since
   * GossipSub itself does not dial.
   */
  dials: number
  maxLinks: number
  /** Whether a node that comes online first dials its neighbors in the DHT, instead of random nodes. */
  joinsByDht: boolean
  /**
   * Whether a node opens the streams to its new peers one at a time, as the JavaScript package does. Scenarios without
   * jobs leave this out, because they are compared with other implementations.
   */
  queuesStreams: boolean
  /**
   * The ping interval for detecting dead peers. A node closes the connection if there is no response within
   * `pingTimeoutMs`.
   */
  pingMs: number
  pingTimeoutMs: number
}

/**
 * Defaults of @libp2p/gossipsub 17.1.1 (installed as @chainsafe/libp2p-gossipsub), from `src/constants.ts` and from the
 * constructor in `src/gossipsub.ts`. A test compares them with the installed build. The pings are those of the
 * connection monitor of libp2p 3.3.11 (every 10 s, with a timeout of at least 5 s). The package does not say how many
 * connections a node has: 10 dials give a mean of 20.
 */
export const GOSSIPSUB: Readonly<GossipOptions> = Object.freeze({
  d: 6,
  dLow: 4,
  dHigh: 12,
  dScore: 4,
  dOut: 2,
  dLazy: 6,
  gossipFactor: 0.25,
  heartbeatMs: 1_000,
  historyLength: 5,
  historyGossip: 3,
  pruneBackoffMs: 60_000,
  unsubscribeBackoffMs: 10_000,
  backoffTicks: 15,
  seenTtlMs: 120_000,
  idontwantBytes: 512,
  floodPublish: true,
  validationMs: 0,
  dials: 10,
  maxLinks: 32,
  joinsByDht: false,
  queuesStreams: false,
  pingMs: 10_000,
  pingTimeoutMs: 5_000
})

/** The settings of Swarm's own nodes, as in `node/network/p2p/gossip/gossip.ts` and `node/network/p2p/profile.ts`. */
export const SWARM_GOSSIPSUB: Readonly<GossipOptions> = Object.freeze({
  ...GOSSIPSUB,
  d: 8,
  dLow: 6,
  dHigh: 12,
  dScore: 4,
  floodPublish: false,
  idontwantBytes: 4_096,
  joinsByDht: true,
  queuesStreams: true,
  pingMs: 30_000
})

/** The overhead of each RPC in bytes, as encoded by protobuf with a 20-byte message id and a 24-byte topic. */
export const GOSSIP_BYTES = Object.freeze({
  /** Framing and topic of a message. */
  message: 36,
  graft: 32,
  prune: 34,
  subscription: 32,
  ihave: 36,
  iwant: 8,
  idontwant: 8,
  /** For each message id in an IHAVE, IWANT or IDONTWANT. */
  id: 22,
  ping: 64
})
