/** Lists peers for status output: those connected now, and those seen since startup. */
import type { Connection } from '@libp2p/interface'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import type { PeerView } from '../p2p.ts'
import { roundTripOf } from '../connections/round-trip.ts'

const MAX_DISCONNECTED = 256

interface SeenPeer {
  addrs: string[]
  agent?: string
  lastSeenAt: number
}

export function createPeerViews(node: SwarmLibp2p, wallMs: () => number) {
  const seenPeers = new Map<PeerId, SeenPeer>()
  const update = (peer: PeerId, changes: Partial<SeenPeer>): void => {
    const previous = seenPeers.get(peer) ?? { addrs: [], lastSeenAt: wallMs() }
    seenPeers.delete(peer)
    seenPeers.set(peer, { ...previous, ...changes, lastSeenAt: wallMs() })
    if (seenPeers.size > MAX_DISCONNECTED + node.getPeers().length)
      seenPeers.delete(seenPeers.keys().next().value as PeerId)
  }
  const connected = (peer: PeerId, connections: Connection[]): PeerView => {
    const agent = seenPeers.get(peer)?.agent
    return {
      peer,
      addrs: connections.map((connection) => connection.remoteAddr.toString()),
      connected: true,
      lastSeenAt: wallMs(),
      ...(connections[0] === undefined ? {} : { direction: connections[0].direction }),
      ...roundTripOf(connections),
      ...(agent === undefined ? {} : { agent })
    }
  }

  return {
    /** Records the agent string that identify received. */
    identified: (peer: PeerId, agent: string | undefined) => update(peer, agent === undefined ? {} : { agent }),
    seen: (peer: PeerId) =>
      update(peer, {
        addrs: node
          .getConnections()
          .filter((c) => c.remotePeer.toString() === peer)
          .map((c) => c.remoteAddr.toString())
      }),
    list: (): PeerView[] => {
      const groups = Map.groupBy(node.getConnections(), (connection) => connection.remotePeer.toString())
      const connectedViews = [...groups].map(([peer, connections]) => connected(peer, connections))
      const disconnectedViews = [...seenPeers]
        .filter(([peer]) => !groups.has(peer))
        .map(([peer, view]) => ({ peer, connected: false, ...view }))
      return [...connectedViews, ...disconnectedViews]
    }
  }
}
