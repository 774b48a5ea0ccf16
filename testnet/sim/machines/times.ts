/**
 * The durations, in ms, of the operations that state machines wait for. They are medians measured on a real node (two
 * cores, Linux 6.18, Ray 2.60, WireGuard), unless marked as assumed.
 */

/** Writing and syncing one journal batch. The measured rate is 3,000 per second, which rounds up to 1 ms. */
export const JOURNAL_MS = 1
/**
 * From reserving the units to having a WireGuard device with keys and a network namespace: 90 ms with four processes,
 * or 85 ms if no pre-created namespace is available.
 */
export const PREPARE_MS = 90
/** Adding a peer to an existing device: 9 ms for two members. The first packet takes another round trip. */
export const TUNNEL_MS = 9
/** Adding a peer through a relay, which first has to install forwarding rules for the pair. */
export const RELAYED_TUNNEL_MS = 81
/** How long a member tries to connect to an unreachable member before giving up (`node/network/wireguard/mesh.ts`). */
export const TUNNEL_GIVE_UP_MS = 7_000
/** From the start request until the Ray head accepts connections, if Ray is already imported. */
export const HEAD_LISTENING_MS = 60
/**
 * From the start request until Ray prints `Ray runtime started.`. A head takes 3.1-4.1 s to become ALIVE, plus 0.25 s.
 * A worker takes 3.6-4.9 s once the head is ready.
 */
export const HEAD_READY_MS = 3_800
export const WORKER_READY_MS = 4_300
/** From the start request until the sandbox of a job without Ray is ready. */
export const PLAIN_READY_MS = 300
/** Stopping a lease's processes and cleaning up its resources: 38-57 ms, plus network teardown. */
export const STOP_MS = 70
/** Packing an output of a small job (assumed). */
export const PACK_MS = 50
/** Bytes of a member's packed output and log (assumed). */
export const OUTPUT_BYTES = 65_536
/** How long a leaving node takes to end its leases and withdraw its advert (`swarm start` allows 15 s). */
export const LEAVE_MS = 3_000
/** After a longer hang, a node concludes that its host was suspended. */
export const SUSPEND_GAP_MS = 30_000
/** The timeout for dialing an unresponsive host. */
export const DIAL_TIMEOUT_MS = 10_000
/** The fraction of crashed nodes whose host resets connections, so that a dial fails after one round trip (assumed). */
export const CONNECTION_RESET_FRACTION = 0.5
/**
 * The timeouts of a lookup and of a request to one holder (a DHT node that stores adverts), and how long a lookup waits
 * for the last two holders (`node/network/p2p/adverts/lookup.ts`).
 */
export const LOOKUP_LIMIT_MS = 2_500
export const HOLDER_LIMIT_MS = 3_000
export const STRAGGLER_MS = 400
/** How long an offline node can stay in a routing table: until its bucket's next refresh (kad-dht: 5 min). */
export const STALE_MS = 300_000
/** How often an advert is re-replicated to holders that have joined since (`node/network/p2p/adverts/adverts.ts`). */
export const REPAIR_MS = 60_000
/** The wall clock when the run begins. */
export const EPOCH_AT = 1_700_000_000_000
