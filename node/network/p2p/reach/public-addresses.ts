/**
 * The public addresses of this host's internet connection. Behind a router they belong to the router and to no
 * interface of this host. libp2p knows those that are announced or listened on. Others are only known from peers that
 * report how they see this node.
 *
 * The addresses are closed to the jobs on this node, so a false report would take an address from them. Therefore only
 * peers that this node has dialled count, and each /16 network counts once. An address is believed if it has at least
 * half as many reports as the most frequent one, since a host may have two connections, but never with one report
 * against two.
 */
import { isIPv4 } from 'node:net'
import type { Connection } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { ipKind } from '../../ip-kinds.ts'
import { hostOf, isRelayed } from '../addresses.ts'

export function createPublicAddresses() {
  const reports = new Map<string, { network: string; address: string }>()
  return {
    /** A peer has reported from which address it sees this node (identify). */
    observed: ({ id, direction, status, remoteAddr }: Connection, observed: Multiaddr): void => {
      const [from, address] = [publicIpv4(remoteAddr), publicIpv4(observed)]
      if (direction !== 'outbound' || status !== 'open' || from === undefined || address === undefined) return
      // The first report of a connection stays. A dishonest peer could otherwise close one address after another.
      if (reports.has(id)) return
      reports.set(id, { network: from.split('.', 2).join('.'), address })
    },
    closed: ({ id }: Connection) => void reports.delete(id),
    /**
     * Public IPv4 addresses.
     * @param own addresses that libp2p knows for this node
     */
    list: (own: readonly Multiaddr[]) => [
      ...new Set([...own.flatMap((address) => publicIpv4(address) ?? []), ...confirmed(reports.values())])
    ]
  }
}

function confirmed(reports: Iterable<{ network: string; address: string }>): string[] {
  const networks = new Map<string, Set<string>>()
  for (const { network, address } of reports) networks.set(address, (networks.get(address) ?? new Set()).add(network))
  const most = Math.max(0, ...[...networks.values()].map(({ size }) => size))
  const enough = Math.max(most / 2, Math.min(most, 2))
  return [...networks].flatMap(([address, { size }]) => (size >= enough ? [address] : []))
}

function publicIpv4(address: Multiaddr): string | undefined {
  if (isRelayed(address)) return undefined
  const host = hostOf(address)?.host ?? ''
  return isIPv4(host) && ipKind(host) === 'public' ? host : undefined
}
