/** What a pool needs from Kubernetes or Slurm. A pool has numbered slots, each of which runs at most one provider. */
import type { ClusterSlot } from '../../../protocol/pool/types.ts'

/**
 * The cluster is the only record of a pool's providers, so a pool finds them again after a crash. Calls are serialized,
 * and abort with their signal. Error messages are shown to the owner and to waiting jobs.
 */
export interface PoolBackend {
  /** All slots in use, including those beyond the pool's current limit. */
  list: (signal: AbortSignal) => Promise<ClusterSlot[]>
  /**
   * Requests a provider with the pool's join token, `SWARM_POOL_SLOT` and `SWARM_POOL_NODE`. The slot is listed from then on.
   * A slot never has two running providers.
   * @param poolAddrs the pool node's addresses with its peer ID, for a cluster that has no fixed address for it
   */
  start: (slot: number, poolAddrs: readonly string[], signal: AbortSignal) => Promise<void>
  /** Frees a slot, in any phase. A running provider gets SIGTERM and its grace period. Does not wait for it to exit. */
  stop: (slot: number, signal: AbortSignal) => Promise<void>
}
