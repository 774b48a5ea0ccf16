/**
 * Limits and intervals for each environment.
 * - `public`: the internet and the node's LAN.
 * - `testnet`: many nodes of one owner, on one machine or in private networks. libp2p's default per-IP limits would
 *   empty every gossip mesh there (0 of 380 messages arrived among 20 nodes on 127.0.0.1), and fail half of all
 *   simultaneous dials.
 */
export type ProfileName = 'public' | 'testnet'

const PUBLIC = {
  maxConnections: 300,
  /** New inbound connections per second from one host. */
  inboundConnectionThreshold: 32,
  maxIncomingPendingConnections: 64,
  /**
   * Gossip score P6: peers that share an IP are penalized by the weight times the square of their number above the
   * threshold. A household or a lab may have a dozen nodes behind one address. At 21 nodes, all are graylisted.
   */
  colocationWeight: -5,
  colocationThreshold: 12,
  /** Relay reservations per IP: enough for a lab or household, without letting one host take every slot. */
  reservationsPerHost: 32,
  kBucketSize: 20,
  initialQuerySelfIntervalMs: 1000,
  /** How often the routing table is refreshed. kad-dht 16.4.5 never does that by itself. */
  refreshTableMs: 600_000,
  /** Initial and maximum backoff between bootstrap attempts. */
  joinBackoffMs: 1000,
  joinBackoffMaxMs: 60_000,
  /** How often to check whether more peers must be dialed, and the target number of connections. */
  fillEveryMs: 15_000,
  wantedConnections: 12,
  /** For libp2p's connection monitor, which runs only in simulated networks. */
  pingIntervalMs: 30_000,
  pingTimeoutMs: 10_000,
  /** How long a connected peer may be without gossip before the connection is checked. */
  gossipGraceMs: 30_000
}
export type Profile = Readonly<typeof PUBLIC>

export const PROFILES: Readonly<Record<ProfileName, Profile>> = Object.freeze({
  public: PUBLIC,
  testnet: {
    maxConnections: 1000,
    inboundConnectionThreshold: 1_000_000,
    maxIncomingPendingConnections: 1_000_000,
    colocationWeight: 0,
    colocationThreshold: 1000,
    reservationsPerHost: 1000,
    kBucketSize: 10,
    initialQuerySelfIntervalMs: 200,
    refreshTableMs: 300_000,
    joinBackoffMs: 200,
    joinBackoffMaxMs: 5000,
    fillEveryMs: 1000,
    wantedConnections: 8,
    pingIntervalMs: 30_000,
    pingTimeoutMs: 30_000,
    gossipGraceMs: 15_000
  }
})
