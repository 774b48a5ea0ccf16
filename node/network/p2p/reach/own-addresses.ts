/** Collects the addresses that a node announces: from its settings, interfaces, port mappings and dial-back results. */
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { type AddressRules, withoutPeer } from '../addresses.ts'
import { addressOf } from '../relay/public-peers.ts'

export type OwnAddresses = ReturnType<typeof createOwnAddresses>

/**
 * An address that failed a dial-back is not announced unless it is configured, because peers would wait seconds on it
 * before trying a relay.
 * @param interfaceAddresses public addresses of this host's interfaces
 */
export function createOwnAddresses(
  self: PeerId,
  rules: AddressRules,
  configured: readonly Multiaddr[],
  interfaceAddresses: readonly Multiaddr[]
) {
  const alwaysAnnounced = new Set(configured.map(withoutPeer))
  let forwarded: Multiaddr[] = []
  let confirmedOpen: Multiaddr[] = []
  let confirmedClosed = new Set<string>()
  const toAddress = (endpoint: Endpoint): Multiaddr => addressOf({ ...endpoint, peer: self })
  const unique = (endpoints: readonly Endpoint[]): string[] => [
    ...new Set(endpoints.map((one) => toAddress(one).toString()))
  ]

  return {
    /** Merges libp2p's addresses with mapped and confirmed ones, best first. */
    announce: (libp2pAddresses: Multiaddr[]) =>
      rules.announce(
        [...forwarded, ...confirmedOpen, ...libp2pAddresses].filter((address) => {
          const withoutPeerId = withoutPeer(address)
          return alwaysAnnounced.has(withoutPeerId) || !confirmedClosed.has(withoutPeerId)
        })
      ),
    /** Addresses that are expected to be publicly reachable. */
    promised: () => [...configured, ...forwarded, ...interfaceAddresses],
    /** Sets or clears the public address that a router forwards to this node. */
    forward: (endpoint: Endpoint | undefined): void => {
      forwarded = endpoint === undefined ? [] : [toAddress(endpoint)]
    },
    isForwarded: () => forwarded.length > 0,
    /** Records dial-back results: the endpoints that were open, and all that were tried. */
    tried: (openEndpoints: readonly Endpoint[], triedEndpoints: readonly Endpoint[]): void => {
      confirmedOpen = unique(openEndpoints).map((address) => multiaddr(address))
      confirmedClosed = new Set(triedEndpoints.map(toAddress).map(withoutPeer))
      for (const address of confirmedOpen) confirmedClosed.delete(withoutPeer(address))
    }
  }
}
