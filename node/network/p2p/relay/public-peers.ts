/**
 * Lists the connected peers that are publicly reachable, and which of them serve as relays or STUN servers.
 */
import { isIPv6 } from 'node:net'
import type { Connection, IdentifyResult } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Endpoint, PeerId } from '../../../../protocol/messages/common.ts'
import { ipKind } from '../../ip-kinds.ts'
import { addressKind, hostOf, isRelayed, isWebSocket, withoutPeer } from '../addresses.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import type { ProfileName } from '../profile.ts'
import { measureRoundTrip, roundTripOf } from '../connections/round-trip.ts'
import { HOP_PROTOCOL } from './relay-wire.ts'

/** The protocol with which a job's members request a UDP relay for their WireGuard tunnel. */
export const TUNNEL_RELAY_PROTOCOL = '/swarm/relay/1.0.0'
/** Limit on the relays that a node proposes to other members. */
const MAX_TUNNEL_RELAYS = 16

export interface PublicPeer extends Endpoint {
  peer: PeerId
  protocols: readonly string[]
  /** Absent until it has been measured. */
  rttMs?: number
}

/** A connected peer that accepts WebSockets. Its address may be a reverse proxy's, so it is not used for UDP. */
export interface WebSocketPeer extends Pick<PublicPeer, 'peer' | 'address' | 'protocols'> {
  multiaddr: Multiaddr
}

export type PublicPeers = ReturnType<typeof createPublicPeers>

/** A public peer's TCP multiaddr. */
export function addressOf({ address, port, peer }: Endpoint & { peer: PeerId }): Multiaddr {
  return multiaddr(`/${isIPv6(address) ? 'ip6' : 'ip4'}/${address}/tcp/${port}/p2p/${peer}`)
}

type Identified = Pick<IdentifyResult, 'protocols' | 'listenAddrs'>

/**
 * A peer is public if this node dialed it at a public address, or if it announces one. In a testnet, private addresses
 * count too, as long as no peer has a public one.
 */
export function createPublicPeers(node: SwarmLibp2p, profile: ProfileName) {
  const identified = new Map<PeerId, Identified>()
  node.addEventListener('peer:identify', ({ detail }) => {
    const { peerId, connection, protocols, listenAddrs } = detail
    identified.set(peerId.toString(), { protocols, listenAddrs })
    if (protocols.includes(HOP_PROTOCOL) || protocols.includes(TUNNEL_RELAY_PROTOCOL)) measureRoundTrip(connection)
  })
  node.addEventListener('peer:update', ({ detail: { peer } }) => {
    // After an identify push, the peer's protocols or addresses may have changed.
    const id = peer.id.toString()
    if (!identified.has(id)) return
    identified.set(id, { protocols: peer.protocols, listenAddrs: peer.addresses.map(({ multiaddr }) => multiaddr) })
  })
  node.addEventListener('peer:disconnect', ({ detail: peer }) => identified.delete(peer.toString()))

  const endpointOf = (connections: Connection[], announced: Multiaddr[]): Endpoint | undefined => {
    const dialled = connections.filter(({ direction }) => direction === 'outbound').map(({ remoteAddr }) => remoteAddr)
    const endpoints = [...dialled, ...announced].filter((address) => !isRelayed(address)).flatMap(endpointIn)
    const isPublic = ({ address }: Endpoint): boolean => ipKind(address) === 'public'
    return endpoints.find(isPublic) ?? (profile === 'testnet' ? endpoints[0] : undefined)
  }
  const list = (): PublicPeer[] => {
    const groups = Map.groupBy(node.getConnections(), ({ remotePeer }) => remotePeer.toString())
    const peers = [...groups].flatMap(([peer, connections]): PublicPeer[] => {
      const info = identified.get(peer)
      const endpoint = endpointOf(connections, info?.listenAddrs ?? [])
      if (info === undefined || endpoint === undefined) return []
      return [{ peer, ...endpoint, protocols: info.protocols, ...roundTripOf(connections) }]
    })
    const withPublicIp = peers.filter(({ address }) => ipKind(address) === 'public')
    return (withPublicIp.length > 0 ? withPublicIp : peers).sort(
      (a, b) => (a.rttMs ?? Infinity) - (b.rttMs ?? Infinity)
    )
  }
  const withWebSocket = (): WebSocketPeer[] =>
    [...Map.groupBy(node.getConnections(), ({ remotePeer }) => remotePeer.toString())].flatMap(
      ([peer, connections]) => {
        const { listenAddrs = [], protocols = [] } = identified.get(peer) ?? {}
        const dialed = connections
          .filter(({ direction }) => direction === 'outbound')
          .map(({ remoteAddr }) => remoteAddr)
        const isGlobal = (address: Multiaddr): boolean =>
          profile === 'testnet' || ['public', 'name'].includes(addressKind(address))
        const found = dialed.find(isWebSocket) ?? listenAddrs.filter(isWebSocket).find(isGlobal)
        if (found === undefined) return []
        return [
          {
            peer,
            protocols,
            address: hostOf(found)?.host ?? '',
            multiaddr: multiaddr(`${withoutPeer(found)}/p2p/${peer}`)
          }
        ]
      }
    )
  const all = (): Array<PublicPeer | WebSocketPeer> => {
    const withTcp = list()
    return [...withTcp, ...withWebSocket().filter(({ peer }) => !withTcp.some((other) => other.peer === peer))]
  }

  return {
    withWebSocket,
    /** The peers of `list`, followed by those that accept only WebSockets. */
    all,
    /** Public TCP peers, sorted by RTT. Unmeasured ones come last. */
    list,
    /** The addresses of circuit relays. */
    relays: () =>
      all()
        .filter(({ protocols }) => protocols.includes(HOP_PROTOCOL))
        .map((peer) => ('multiaddr' in peer ? peer.multiaddr : addressOf(peer))),
    /** The endpoints of STUN servers (`node/network/paths/stun-client.ts`). Every public peer runs one. */
    stunServers: () => list().map(({ address, port }) => ({ address, port })),
    tunnelRelays: () =>
      list()
        .filter(({ protocols }) => protocols.includes(TUNNEL_RELAY_PROTOCOL))
        .slice(0, MAX_TUNNEL_RELAYS)
        .map(({ peer, address, port, rttMs }) => ({ peer, address, port, rttUs: Math.round((rttMs ?? 0) * 1000) }))
  }
}

function endpointIn(address: Multiaddr): Endpoint[] {
  const host = hostOf(address)
  return host === undefined || host.isName || isWebSocket(address) ? [] : [{ address: host.host, port: host.port }]
}
