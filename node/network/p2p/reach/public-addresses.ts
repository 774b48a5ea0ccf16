/**
 * Tracks this host's public IP addresses. Behind NAT, they are known only from the addresses that peers observe.
 *
 * Jobs on this node are blocked from reaching these addresses, so a false report could cut them off from an unrelated
 * host. Therefore only peers that this node dialed may vote, with one vote per /16. A host can have two uplinks, so an
 * address needs only half as many votes as the leader. An address with one vote is ignored if another has two or more.
 */
import { isIPv4 } from 'node:net'
import type { Connection } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { ipKind } from '../../ip-kinds.ts'
import { hostOf, isRelayed } from '../addresses.ts'

export function createPublicAddresses() {
  const reports = new Map<string, { network: string; address: string }>()
  return {
    /** Records the observed address from a peer's identify message. */
    observed: ({ id, direction, status, remoteAddr }: Connection, observed: Multiaddr): void => {
      const from = publicIpv4(remoteAddr)
      const address = publicIpv4(observed)
      if (direction !== 'outbound' || status !== 'open' || from === undefined || address === undefined) return
      // Only a connection's first report counts, or a malicious peer could block one address after another.
      if (reports.has(id)) return
      reports.set(id, { network: from.split('.', 2).join('.'), address })
    },
    closed: ({ id }: Connection) => void reports.delete(id),
    /**
     * Public IPv4 addresses.
     * @param libp2pAddresses addresses that libp2p knows for this node
     */
    list: (libp2pAddresses: readonly Multiaddr[]) => [
      ...new Set([
        ...libp2pAddresses.flatMap((address) => publicIpv4(address) ?? []),
        ...confirmedAddresses(reports.values())
      ])
    ]
  }
}

function confirmedAddresses(reports: Iterable<{ network: string; address: string }>): string[] {
  const votersByAddress = new Map<string, Set<string>>()
  for (const { network, address } of reports)
    votersByAddress.set(address, (votersByAddress.get(address) ?? new Set()).add(network))
  const maxVotes = Math.max(0, ...[...votersByAddress.values()].map(({ size }) => size))
  const requiredVotes = Math.max(maxVotes / 2, Math.min(maxVotes, 2))
  return [...votersByAddress].flatMap(([address, { size }]) => (size >= requiredVotes ? [address] : []))
}

function publicIpv4(address: Multiaddr): string | undefined {
  if (isRelayed(address)) return undefined
  const host = hostOf(address)?.host ?? ''
  return isIPv4(host) && ipKind(host) === 'public' ? host : undefined
}
