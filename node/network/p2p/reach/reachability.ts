/** Infers this node's NAT status from inbound connections, observed addresses and dial-backs. */
import { networkInterfaces } from 'node:os'
import type { Connection } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { ipKind } from '../../ip-kinds.ts'
import { addressKind, hostOf, isRelayed, localSubnetTest } from '../addresses.ts'
import type { Reachability } from '../p2p.ts'
import type { ProfileName } from '../profile.ts'

/**
 * - `public`: peers can dial this node
 * - `private`: it cannot be dialed from outside, so it needs relays
 * - `unknown`: there is too little evidence, for example in a network without a public node
 */
export type NatStatus = 'public' | 'private' | 'unknown'

export interface ReachabilityOptions {
  profile: ProfileName
  /** Configured addresses, forwarded ports, and public addresses of this host's own interfaces. */
  announced: () => readonly Multiaddr[]
  isListening: boolean
  /**
   * Whether only WebSockets work outbound. The observed address is then a proxy's. Unrelated to confined (rootless)
   * nodes.
   */
  isConfined?: () => boolean
  /**
   * Whether outbound traffic goes through a login node. Connections from the cluster's other subnets then prove
   * nothing.
   */
  isTunneled?: () => boolean
  localNetworks?: readonly string[] | undefined
  interfaces?: typeof networkInterfaces
}

/** Limit on the lines of evidence in a report. */
const MAX_EVIDENCE = 4

const shortId = (peer: PeerId): string => `…${peer.slice(-6)}`
const NETWORK_NAMES = { public: 'the Internet', private: 'a private network', loopback: 'this host' } as const

function networkName(ip: string): string {
  return NETWORK_NAMES[ipKind(ip) as keyof typeof NETWORK_NAMES] ?? 'elsewhere'
}

/**
 * An inbound connection proves reachability from its source network. If outside peers observe an address that is on
 * none of this host's interfaces, the node is behind NAT. Relayed connections prove nothing.
 */
export function createReachability(options: ReachabilityOptions) {
  const { announced, isListening, profile, interfaces = networkInterfaces } = options
  const isNear = localSubnetTest(interfaces, options.localNetworks)
  /** The first inbound peer from each kind of network. `isNear` means that it is on one of this host's own subnets. */
  const inbound = new Map<string, { peer: PeerId; host: string; isNear: boolean }>()
  /** The observed address that was reported on each open connection. */
  const observed = new Map<string, { peer: PeerId; host: string; isNear: boolean }>()
  /** Whether this node was reachable from outside, according to the latest dial-back or inbound connection. */
  let provenReachable: boolean | undefined
  const isAnnounced = (): boolean =>
    announced().some((address) => ['public', 'name', 'overlay'].includes(addressKind(address)))

  /** Other subnets of a site, such as a cluster's compute nodes, are behind the same firewall. */
  const isOutside = (host: string): boolean => !isNear(host) && (profile === 'testnet' || ipKind(host) !== 'private')

  const ownAddresses = (): Set<string> =>
    new Set(Object.values(interfaces()).flatMap((rows) => (rows ?? []).map((row) => row.address)))
  /** Observed addresses that are on no local interface, with the peers that reported them. */
  const natAddresses = (interfaceIps = ownAddresses()): Map<string, Set<PeerId>> => {
    const peersByAddress = new Map<string, Set<PeerId>>()
    for (const { peer, host } of observed.values())
      if (!interfaceIps.has(host)) peersByAddress.set(host, (peersByAddress.get(host) ?? new Set()).add(peer))
    return peersByAddress
  }
  const seenAs = (): string | undefined => {
    const interfaceIps = ownAddresses()
    const [mostReported] = [...natAddresses(interfaceIps)].sort(([, a], [, b]) => b.size - a.size)
    const directObservers = new Set(
      [...observed.values()].filter(({ host, isNear }) => !isNear && interfaceIps.has(host)).map((o) => o.peer)
    )
    return mostReported !== undefined && mostReported[1].size > directObservers.size ? mostReported[0] : undefined
  }
  const natStatus = (): NatStatus => {
    if (!isListening || options.isTunneled?.() === true) return 'private'
    if (provenReachable !== undefined) return provenReachable ? 'public' : 'private'
    if (options.isConfined?.() === true) return 'private'
    if (isAnnounced()) return 'public'
    if (seenAs() !== undefined) return 'private'
    return profile === 'testnet' && observed.size + inbound.size > 0 ? 'public' : 'unknown'
  }

  return {
    natStatus,
    isOutside,
    wasReached: (): boolean => provenReachable === true,
    /** The NAT's public address as most peers observe it. Undefined without NAT. */
    seenAs,
    /** IP addresses of this host's interfaces. */
    ownAddresses,
    /** Records an inbound connection. */
    inbound: ({ remotePeer, remoteAddr }: Connection): void => {
      const host = hostOf(remoteAddr)?.host
      if (host === undefined || isRelayed(remoteAddr)) return
      const from = { peer: remotePeer.toString(), host, isNear: isNear(host) }
      if (isOutside(host)) provenReachable = true
      else if (!from.isNear) provenReachable ??= true
      const key = `${networkName(host)} ${from.isNear}`
      if (!inbound.has(key)) inbound.set(key, from)
    },
    /** Records the observed address from a peer's identify message. */
    observed: ({ id, remotePeer, remoteAddr, direction }: Connection, address: Multiaddr): void => {
      const host = hostOf(address)?.host
      const from = hostOf(remoteAddr)?.host
      if (host === undefined || from === undefined || isRelayed(remoteAddr) || direction !== 'outbound') return
      observed.set(id, { peer: remotePeer.toString(), host, isNear: isNear(from) })
    },
    closed: ({ id }: Connection) => void observed.delete(id),
    /** Records a dial-back result (`dial-back.ts`). */
    tried: (isReachable: boolean): void => {
      provenReachable = isReachable
    },
    /** @param relays peers through which others connect to this node */
    report: (relays: readonly PeerId[]): Reachability => {
      const inboundEvidence = [...inbound.values()].map(
        ({ peer, host }) => `peer ${shortId(peer)} connected to this node from ${networkName(host)} (${host})`
      )
      const isPrivate = natStatus() === 'private'
      const natEvidence = [...natAddresses()].map(
        ([host, peers]) =>
          `${peers.size} peer(s) see this node as ${host}, which is not an address of this host: this node is behind NAT`
      )
      if (relays.length > 0) {
        const relayEvidence = `others connect through ${relays.length} relay(s): ${relays.map(shortId).join(', ')}`
        return { reachable: 'yes', evidence: [relayEvidence, ...natEvidence].slice(0, MAX_EVIDENCE) }
      }
      if (inboundEvidence.length > 0 && !isPrivate)
        return { reachable: 'yes', evidence: inboundEvidence.slice(0, MAX_EVIDENCE) }
      if (natEvidence.length === 0) {
        const reason =
          observed.size === 0
            ? 'this node has not connected to a peer yet'
            : 'peers see an address of this host, but none has connected to it yet'
        return { reachable: 'unknown', evidence: [reason] }
      }
      const hint =
        announced().length > 0
          ? `no peer has connected through ${announced().join(', ')} yet`
          : 'no relay is known yet; or forward a port to this node and announce it: --announce /ip4/ADDR/tcp/PORT'
      return { reachable: isPrivate ? 'no' : 'unknown', evidence: [...natEvidence.slice(0, MAX_EVIDENCE), hint] }
    }
  }
}
