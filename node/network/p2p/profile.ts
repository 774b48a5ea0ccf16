/**
 * The numbers that depend on where a node runs.
 * - `public`: among strangers on the internet, and in the node's own network
 * - `testnet`: many nodes of one owner on one machine or in private networks. libp2p's default limits for each IP would
 * empty every gossip mesh there (of 380 messages between 20 nodes on 127.0.0.1, none arrived) and lose half of the
 * simultaneous dials.
 */
export type ProfileName = 'public' | 'testnet'

/** Times are in ms. */
const PUBLIC = {
  maxConnections: 300,
  /** New inbound connections per second from one host. */
  inboundConnectionThreshold: 32,
  maxIncomingPendingConnections: 64,
  /**
   * Gossip score P6: penalty for each peer above the threshold on one IP, squared. A household or a lab may have a dozen
   * nodes behind one address. With 21 of them, all are on the graylist.
   */
  colocationWeight: -5,
  colocationThreshold: 12,
  /** Most nodes of one host that may use this one as their relay: a lab or a household, but not all places for one host. */
  reservationsPerHost: 32,
  kBucketSize: 20,
  initialQuerySelfIntervalMs: 1000,
  /** How often the routing table is refreshed. kad-dht 16.4.5 never does that by itself. */
  refreshTableMs: 600_000,
  /** First and longest pause between attempts to join. */
  joinBackoffMs: 1000,
  joinBackoffMaxMs: 60_000,
  /** How often the number of connections is checked, and how many there should be. */
  fillEveryMs: 15_000,
  wantedConnections: 12,
  /** For libp2p's connection monitor, which runs only in networks in virtual time. */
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
