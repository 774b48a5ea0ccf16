/** Collects a run's DHT metrics: for each finished lookup, and periodically for the routing tables. */
import type { Recorder } from '../metrics/recorder.ts'
import type { Stream } from '../math/random.ts'
import type { LookupResult } from './lookup-result.ts'
import type { RoutingTables } from './tables.ts'

/** Recall is measured for one in this many lookups, because finding the true closest peers is expensive. */
const RECALL_EVERY = 16
/** Number of random peers whose tables a probe measures. */
const PROBED_TABLES = 1_000

/** Records the measurements. */
export class KadMeasures {
  #metrics: Recorder
  #tables: RoutingTables
  #lookups = 0
  #closest: Int32Array

  constructor(metrics: Recorder, tables: RoutingTables) {
    this.#metrics = metrics
    this.#tables = tables
    this.#closest = new Int32Array(tables.k)
  }

  /** Called when a workload lookup ends. Ignores it if its node went offline meanwhile (`gone`). */
  lookup(result: LookupResult): void {
    if (result.gone) return
    const metrics = this.#metrics
    const { peers } = this.#tables
    metrics.count('lookups')
    if (result.complete && result.found.length > 0) metrics.count('lookups_complete')
    const nearest = peers.nearest(result.target, result.node)
    if (nearest !== -1 && result.found[0] === nearest) metrics.count('lookups_exact')
    metrics.sample('lookup_depth', result.depth)
    metrics.sample('lookup_first_hop', result.firstDepth)
    metrics.sample('lookup_rounds', result.rounds)
    metrics.sample('lookup_rpcs', result.rpcs)
    metrics.sample('lookup_timeouts', result.timeouts)
    metrics.sample('lookup_latency', result.ms)
    if (this.#lookups++ % RECALL_EVERY === 0) metrics.sample('lookup_recall', this.recall(result))
  }

  /** Share of the k closest online peers that a look-up has found. */
  recall({ target, node, found }: LookupResult): number {
    const count = this.#tables.peers.closest(target, this.#tables.k, this.#closest, node)
    if (count === 0) return 1
    let matches = 0
    for (let i = 0; i < count; i++) if (found.includes(this.#closest[i] as number)) matches++
    return matches / count
  }

  /** Measures the tables of random online peers. */
  probeTables(stream: Stream): void {
    const { peers } = this.#tables
    for (let i = 0; i < PROBED_TABLES; i++) {
      const peer = stream.below(peers.count)
      if (peers.serves(peer)) this.#probeTable(peer)
    }
  }

  /** How many of the k online peers closest to a peer are in its table. */
  closestKnown(peer: number): number {
    const { peers, k } = this.#tables
    const count = peers.closest(peers.ids[peer] as number, k, this.#closest, peer)
    let matches = 0
    for (let i = 0; i < count; i++) if (this.#tables.hasPeer(peer, this.#closest[i] as number)) matches++
    return matches
  }

  #probeTable(peer: number): void {
    const metrics = this.#metrics
    let totalEntries = 0
    let staleEntries = 0
    for (let bucket = 0; bucket < this.#tables.buckets; bucket++) {
      const size = this.#tables.size(peer, bucket)
      const staleInBucket = this.#tables.countOffline(peer, bucket)
      metrics.sample(`table_bucket_fill/${bucket}`, size)
      if (size > 0) metrics.sample(`table_stale/${bucket}`, staleInBucket / size)
      totalEntries += size
      staleEntries += staleInBucket
    }
    metrics.sample('table_entries', totalEntries)
    if (totalEntries > 0) metrics.sample('table_stale', staleEntries / totalEntries)
    metrics.sample('table_closest_known', this.closestKnown(peer))
  }
}
