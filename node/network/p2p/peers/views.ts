/** Lists peers for status output: those connected now, and those seen since startup. */
import type { Connection } from '@libp2p/interface'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import type { PeerView } from '../p2p.ts'
import { roundTripOf } from '../connections/round-trip.ts'

const MAX_DISCONNECTED = 256

interface Known {
  addrs: string[]
  agent?: string
  lastSeenAt: number
}

export function createPeerViews(node: SwarmLibp2p, wallMs: () => number) {
  const known = new Map<PeerId, Known>()
  const update = (peer: PeerId, changes: Partial<Known>): void => {
    const before = known.get(peer) ?? { addrs: [], lastSeenAt: wallMs() }
    known.delete(peer)
    known.set(peer, { ...before, ...changes, lastSeenAt: wallMs() })
    if (known.size > MAX_DISCONNECTED + node.getPeers().length) known.delete(known.keys().next().value as PeerId)
  }
  const connected = (peer: PeerId, connections: Connection[]): PeerView => {
    const agent = known.get(peer)?.agent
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
      const here = [...groups].map(([peer, connections]) => connected(peer, connections))
      const gone = [...known]
        .filter(([peer]) => !groups.has(peer))
        .map(([peer, view]) => ({ peer, connected: false, ...view }))
      return [...here, ...gone]
    }
  }
}
