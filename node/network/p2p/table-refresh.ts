/** Keeps the routing table of the DHT up to date. */
import type { PeerUpdate } from '@libp2p/interface'
import { KAD_PROTOCOL, type SwarmLibp2p } from './swarm-libp2p.ts'

/** How often a node with an empty table asks its peers again. */
const RETRY_MS = 10_000

/** kad-dht's private timer. Every refresh starts it, and `stop` does not clear it. */
interface RefreshInternals {
  routingTableRefresh?: { refreshTimeoutId?: NodeJS.Timeout }
}

/**
 * Refreshes soon after the first peer connects, and then about every `intervalMs`. kad-dht 16.4.5 never starts a refresh
 * itself, and a manual one leaks a timer, which is cleared here. Peers that switched to DHT client mode are removed
 * from the table.
 */
export function createTableRefresh(node: SwarmLibp2p, intervalMs: number): { start: () => void; stop: () => void } {
  const { dht } = node.services
  const stopped = new AbortController()
  let timer: NodeJS.Timeout | undefined
  let retryTimer: NodeJS.Timeout | undefined
  const clearLeakedTimer = (): void =>
    clearTimeout((dht as unknown as RefreshInternals).routingTableRefresh?.refreshTimeoutId)
  const schedule = (ms: number): void => {
    clearTimeout(timer)
    timer = setTimeout(refresh, ms)
    timer.unref()
  }
  const refresh = (): void => {
    clearLeakedTimer()
    const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(30_000)])
    dht.refreshRoutingTable({ signal }).catch(() => undefined)
    schedule(intervalMs * (0.75 + Math.random() / 2))
  }
  const scheduleFirstRefresh = (): void => schedule(2000)
  const dropClient = ({ detail: { peer } }: CustomEvent<PeerUpdate>): void => {
    const isClient = peer.protocols.length > 0 && !peer.protocols.includes(KAD_PROTOCOL)
    if (isClient) dht.routingTable.remove(peer.id).catch(() => undefined)
  }
  /** A peer enters the table after one identify and one ping. If either times out, nothing repeats it. */
  const refill = (): void => {
    if (dht.routingTable.size > 0) return
    for (const connection of node
      .getConnections()
      .filter(({ direction, direct }) => direction === 'outbound' && direct))
      node.services.identify.identify(connection).catch(() => undefined)
  }

  return {
    start: () => {
      retryTimer = setInterval(refill, RETRY_MS).unref()
      node.addEventListener('peer:connect', scheduleFirstRefresh, { once: true })
      node.addEventListener('peer:update', dropClient)
    },
    stop: () => {
      node.removeEventListener('peer:connect', scheduleFirstRefresh)
      node.removeEventListener('peer:update', dropClient)
      stopped.abort(new Error('this node is stopping'))
      clearTimeout(timer)
      clearInterval(retryTimer)
      clearLeakedTimer()
    }
  }
}
