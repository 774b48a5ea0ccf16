/**
 * The addresses that a node tells others: those of the settings and of its interfaces, the port that a router forwards, and
 * what peers found out when they tried its ports from outside.
 */
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { type AddressRules, withoutPeer } from '../addresses.ts'
import { addressOf } from '../relay/public-peers.ts'

export type OwnAddresses = ReturnType<typeof createOwnAddresses>

/**
 * An address that peers found closed is not told, because others would wait there for seconds before they try a relay. One
 * from the settings is told all the same.
 * @param onInterfaces public addresses of this host's interfaces
 */
export function createOwnAddresses(
  self: PeerId,
  rules: AddressRules,
  configured: readonly Multiaddr[],
  onInterfaces: readonly Multiaddr[]
) {
  const kept = new Set(configured.map(withoutPeer))
  let forwarded: Multiaddr[] = []
  let open: Multiaddr[] = []
  let closed = new Set<string>()
  const toAddress = (endpoint: Endpoint): Multiaddr => addressOf({ ...endpoint, peer: self })
  const unique = (endpoints: readonly Endpoint[]): string[] => [
    ...new Set(endpoints.map((one) => toAddress(one).toString()))
  ]

  return {
    /** The addresses to tell, best first, of those that libp2p knows and the others. */
    announce: (known: Multiaddr[]) =>
      rules.announce(
        [...forwarded, ...open, ...known].filter((address) => {
          const bare = withoutPeer(address)
          return kept.has(bare) || !closed.has(bare)
        })
      ),
    /** Addresses that should lead to this node from anywhere. */
    promised: () => [...configured, ...forwarded, ...onInterfaces],
    /** Sets or clears the public address that a router forwards to this node. */
    forward: (endpoint: Endpoint | undefined): void => {
      forwarded = endpoint === undefined ? [] : [toAddress(endpoint)]
    },
    isForwarded: () => forwarded.length > 0,
    /** Takes over which addresses peers have tried, and which of them are open. */
    tried: (openNow: readonly Endpoint[], all: readonly Endpoint[]): void => {
      open = unique(openNow).map((address) => multiaddr(address))
      closed = new Set(all.map(toAddress).map(withoutPeer))
      for (const address of open) closed.delete(withoutPeer(address))
    }
  }
}
