/** Repairs connections where identify failed or the inbound gossip stream is missing. */
import type { Connection } from '@libp2p/interface'
import type { Gossip } from './gossip.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import type { Profile } from '../profile.ts'

const IDENTIFY_MS = 10_000

export interface GossipRepairNode {
  getConnections: SwarmLibp2p['getConnections']
  addEventListener: SwarmLibp2p['addEventListener']
  peerStore: Pick<SwarmLibp2p['peerStore'], 'get'>
  services: {
    identify: Pick<SwarmLibp2p['services']['identify'], 'identify'>
    storeErrors: SwarmLibp2p['services']['storeErrors']
  }
}

/**
 * libp2p runs identify once per connection. If it fails on a busy host, the peer is never used as a relay or for the
 * DHT, so it is retried here.
 *
 * One oversized frame permanently ends a peer's gossip stream, and only a new connection opens another. Such a
 * connection is closed, and `joiner.ts`, which keeps the node connected, redials.
 */
export function createGossipRepair(node: GossipRepairNode, gossip: Pick<Gossip, 'hasStreamFrom'>, profile: Profile) {
  let timer: NodeJS.Timeout | undefined
  let checking: Promise<void> | undefined
  const identified = new WeakSet<Connection>()
  node.addEventListener('peer:identify', ({ detail }) => identified.add(detail.connection))

  const close = (connection: Connection): Promise<void> =>
    connection.close({ signal: AbortSignal.timeout(2000) }).catch((error: Error) => connection.abort(error))
  const protocolsOf = async (connection: Connection): Promise<string[]> =>
    (await node.peerStore.get(connection.remotePeer).catch(node.services.storeErrors.log))?.protocols ?? []
  const hasGossip = ({ remotePeer }: Connection): boolean => gossip.hasStreamFrom(remotePeer.toString())

  const repair = async (connection: Connection): Promise<void> => {
    if (!hasGossip(connection)) {
      const protocols = await protocolsOf(connection)
      if (protocols.some((protocol) => protocol.startsWith('/meshsub/'))) return await close(connection)
    }
    if (identified.has(connection)) return
    await node.services.identify
      .identify(connection, { signal: AbortSignal.timeout(IDENTIFY_MS) })
      .catch(() => close(connection))
  }
  /** Connections without gossip or identify at the last check. They are repaired if that has not changed. */
  let suspects = new Set<string>()
  const check = async (): Promise<void> => {
    const broken = node
      .getConnections()
      .filter(
        (connection) => connection.status === 'open' && Date.now() - connection.timeline.open > profile.gossipGraceMs
      )
      .filter((connection) => !hasGossip(connection) || !identified.has(connection))
    const stillBroken = broken.filter(({ id }) => suspects.has(id))
    suspects = new Set(broken.map(({ id }) => id))
    await Promise.all(stillBroken.map(repair))
  }

  return {
    /** Checks all connections once. The timer calls it. */
    check,
    start: (): void => {
      timer = setInterval(() => {
        checking ??= check()
          .catch(() => undefined)
          .finally(() => {
            checking = undefined
          })
      }, profile.gossipGraceMs / 2)
      timer.unref()
    },
    stop: async (): Promise<void> => {
      clearInterval(timer)
      await checking
    }
  }
}
