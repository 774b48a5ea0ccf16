/** Measures lookups in the real kad-dht, using the same metric names as the simulator's model. */
import { sortByDistance } from '../../node/network/p2p/closest.ts'
import type { Recorder } from '../sim/metrics/recorder.ts'
import type { VirtualNetwork, VirtualNode } from './network.ts'

/** Options of `measureLookup`. */
export interface LookupWatchOptions {
  network: VirtualNetwork
  metrics: Recorder
  /** Virtual time in ms. */
  now: () => number
  /** Number of peers in a result. */
  k: number
  limitMs: number
}

/** The cost and result of one lookup. */
export interface LookupCost {
  /** Requests that were sent. */
  rpcs: number
  /** Requests that got no response. */
  failed: number
  complete: boolean
  found: string[]
}

/** Looks up a key from a node. Never rejects. */
export async function lookUp({ libp2p }: VirtualNode, key: string, limitMs: number): Promise<LookupCost> {
  const cost: LookupCost = { rpcs: 0, failed: 0, complete: true, found: [] }
  try {
    const signal = AbortSignal.timeout(limitMs)
    for await (const event of libp2p.services.dht.getClosestPeers(new TextEncoder().encode(key), { signal })) {
      if (event.name === 'SEND_QUERY') cost.rpcs++
      if (event.name === 'QUERY_ERROR') cost.failed++
      if (event.name === 'FINAL_PEER') cost.found.push(event.peer.id.toString())
    }
  } catch {
    cost.complete = false
  }
  return cost
}

/** Looks up a key, and records the look-up if the node is still online afterwards. */
export async function measureLookup(from: VirtualNode, key: string, options: LookupWatchOptions): Promise<void> {
  const { network, metrics, now, k, limitMs } = options
  const startMs = now()
  const { rpcs, failed, complete, found } = await lookUp(from, key, limitMs)
  if (!network.isOnline(from)) return
  const others = network.up.filter((node) => node !== from).map(({ p2p }) => p2p.self)
  const closest = sortByDistance(key, others).slice(0, k)
  metrics.count('lookups')
  metrics.count('lookups_complete', complete && found.length > 0 ? 1 : 0)
  metrics.count('lookups_exact', found.includes(closest[0] as string) ? 1 : 0)
  metrics.sample('lookup_rpcs', rpcs)
  metrics.sample('lookup_timeouts', failed)
  metrics.sample('lookup_latency', now() - startMs)
  metrics.sample('lookup_recall', closest.filter((peer) => found.includes(peer)).length / Math.max(1, closest.length))
}
