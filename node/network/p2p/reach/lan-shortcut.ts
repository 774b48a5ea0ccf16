/** Upgrades a relayed connection to a direct one if the peer is on the same LAN. */
import type { IdentifyResult } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { addressKind, hostOf, isRelayed, localSubnetTest, withoutPeer } from '../addresses.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

const DIAL_MS = 3000

/**
 * A normal dial tries relays before private addresses, which are useless from another LAN. So they are dialed here, in
 * the background. On success, libp2p opens new streams on the direct connection.
 */
export function createLanShortcut(
  node: Pick<SwarmLibp2p, 'dial'>,
  isOnLan = localSubnetTest()
): (identified: IdentifyResult) => void {
  return ({ connection, peerId, listenAddrs }) => {
    if (!isRelayed(connection.remoteAddr) || connection.direction !== 'outbound') return
    const lanAddresses = listenAddrs
      .filter((address) => !isRelayed(address) && addressKind(address) === 'private')
      .filter((address) => isOnLan(hostOf(address)?.host ?? ''))
      .map((address) => multiaddr(`${withoutPeer(address)}/p2p/${peerId.toString()}`))
    if (lanAddresses.length > 0)
      void node.dial(lanAddresses, { signal: AbortSignal.timeout(DIAL_MS) }).catch(() => undefined)
  }
}
