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
    /** Merges libp2p's addresses with mapped and confirmed ones, best first. */
    announce: (known: Multiaddr[]) =>
      rules.announce(
        [...forwarded, ...open, ...known].filter((address) => {
          const bare = withoutPeer(address)
          return kept.has(bare) || !closed.has(bare)
        })
      ),
    /** Addresses that are expected to be publicly reachable. */
    promised: () => [...configured, ...forwarded, ...onInterfaces],
    /** Sets or clears the public address that a router forwards to this node. */
    forward: (endpoint: Endpoint | undefined): void => {
      forwarded = endpoint === undefined ? [] : [toAddress(endpoint)]
    },
    isForwarded: () => forwarded.length > 0,
    /** Records dial-back results: the endpoints that were open, and all that were tried. */
    tried: (openNow: readonly Endpoint[], all: readonly Endpoint[]): void => {
      open = unique(openNow).map((address) => multiaddr(address))
      closed = new Set(all.map(toAddress).map(withoutPeer))
      for (const address of open) closed.delete(withoutPeer(address))
    }
  }
}
