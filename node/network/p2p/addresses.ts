/** Decides which addresses a node announces and which it dials. */
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { getNetConfig } from '@libp2p/utils'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { usesWebSocket, withWebSocketSecond } from '../../core/text/websocket-address.ts'
import { type IpKind, ipKind, type IpList, ipList, JOB_ADDRESSES } from '../ip-kinds.ts'
import { AddressError, reasonOf } from './errors.ts'
import { dnsaddrDomain } from './names.ts'
import type { ProfileName } from './profile.ts'
import type { Connection } from '@libp2p/interface'

/**
 * `name` is a DNS name. `overlay` addresses are announced and dialed only if they belong to a VPN that the owner
 * configured; otherwise a job could make the node dial into the job's tunnel.
 */
type AddressKind = IpKind | 'name'

/** Host and port of a TCP multiaddr; undefined for anything else. */
export function hostOf(address: Multiaddr): { host: string; port: number; isName: boolean } | undefined {
  try {
    const { host, port, protocol, type } = getNetConfig(address)
    if (port === undefined || (protocol ?? 'tcp') !== 'tcp') return undefined
    return { host, port, isName: type !== 'ip4' && type !== 'ip6' }
  } catch {
    return undefined
  }
}

export function isRelayed(address: Multiaddr): boolean {
  return address.getComponents().some(({ name }) => name === 'p2p-circuit')
}

/** Whether an address is a node's own `/ws` or `/tls/ws`. */
export function isWebSocket(address: Multiaddr): boolean {
  return usesWebSocket(address) && !isRelayed(address)
}

export function hasTls(address: Multiaddr): boolean {
  return address.getComponents().some(({ name }) => name === 'tls')
}

/** Whether this node has reached others only over WebSockets, as from behind a proxy. */
export function isWebSocketOnly(connections: readonly Connection[]): boolean {
  const dialed = connections.filter(({ direction, remoteAddr }) => direction === 'outbound' && !isRelayed(remoteAddr))
  // Connections within the LAN do not show whether outbound TCP is allowed.
  const isExternal = ({ remoteAddr }: Connection): boolean => ['public', 'name'].includes(addressKind(remoteAddr))
  const { web = [], tcp = [] } = Object.groupBy(dialed, ({ remoteAddr }) => (usesWebSocket(remoteAddr) ? 'web' : 'tcp'))
  const hasNoTcp = ({ remotePeer }: Connection): boolean => !tcp.some((other) => other.remotePeer.equals(remotePeer))
  return web.some(hasNoTcp) && !tcp.some(isExternal)
}

/** Kind of a multiaddr. Names of this host or link, and everything that is not TCP, are `unusable`. */
export function addressKind(address: Multiaddr): AddressKind {
  const host = hostOf(address)
  if (host === undefined) return 'unusable'
  if (!host.isName) return ipKind(host.host)
  return /(^|\.)(localhost|local|internal)\.?$/i.test(host.host) ? 'unusable' : 'name'
}

/** Parses an address from the settings. Throws `AddressError` with the setting's name. */
export function parseAddress(text: string, field: string): Multiaddr {
  try {
    const address = multiaddr(text)
    if (hostOf(address) !== undefined || (field === 'bootstrap' && dnsaddrDomain(address) !== undefined)) return address
  } catch (cause) {
    throw new AddressError(
      `${field}: '${text}' is not an address (${reasonOf(cause)}); use /ip4/203.0.113.5/tcp/4101`,
      {
        cause
      }
    )
  }
  throw new AddressError(`${field}: '${text}' is not a TCP address; use /ip4/203.0.113.5/tcp/4101`)
}

export type AddressRules = ReturnType<typeof createAddressRules>

const RANK: Readonly<Record<AddressKind | 'relayed', number>> = {
  public: 0,
  name: 1,
  relayed: 2,
  private: 3,
  loopback: 4,
  unusable: 5,
  overlay: 6
}
const MAX_ANNOUNCED = 8

/** The relay's part of a circuit address. Other addresses are returned unchanged. */
function firstHop(address: Multiaddr): Multiaddr {
  return isRelayed(address) ? multiaddr(address.toString().split('/p2p-circuit', 1)[0]) : address
}

/**
 * The dial order of a peer's addresses. Private ones come late: from another LAN they reach the wrong host, or take
 * seconds to time out.
 */
export function dialRank(address: Multiaddr): number {
  return RANK[isRelayed(address) ? 'relayed' : addressKind(address)]
}

/** An address without the peer id at its end. */
export function withoutPeer(address: Multiaddr | string): string {
  return address.toString().replace(/\/p2p\/[^/]+$/, '')
}

/**
 * The announce and dial filters of a profile.
 * - `public`: allows public addresses and DNS names. Private addresses must be in one of this host's local networks, so
 *   that peers cannot make it dial other hosts behind its NAT. Loopback addresses must be configured.
 * - `testnet`: also allows all private and loopback addresses.
 *
 * A circuit address may be dialed if its relay's address may.
 *
 * `configured` (bootstrap) addresses may be dialed, and `announced` ones are listed first. If one of them is in a VPN
 * such as Tailscale, that VPN's whole range is allowed. Job mesh addresses and unusable IPs are never dialed.
 */
export function createAddressRules(
  profile: ProfileName,
  configured: readonly Multiaddr[] = [],
  announced: readonly Multiaddr[] = [],
  interfaces: typeof networkInterfaces = networkInterfaces,
  localNetworks: readonly string[] = []
) {
  let trusted = new Set(configured.map(withoutPeer))
  const preferred = new Set(announced.map(withoutPeer))
  const isLocalCached = localSubnetTest(interfaces, localNetworks)
  // Bypasses the cache. Peers replace their stored addresses with the announced ones, so these must be correct as soon
  // as an interface comes back up.
  const isLocalNow = (ip: string): boolean => isLocalCached(ip) || localSubnetTest(interfaces, localNetworks)(ip)
  let vpn = vpnNetworks([...configured, ...announced])
  const allowed = (address: Multiaddr, isLocal: (ip: string) => boolean): boolean => {
    const kind = addressKind(address)
    if (kind === 'public' || kind === 'name') return true
    if (kind === 'unusable') return hostOf(address)?.isName === true && trusted.has(withoutPeer(firstHop(address)))
    if (kind === 'overlay') return vpn.has(hostOf(address)?.host ?? '')
    if (profile === 'testnet' || trusted.has(withoutPeer(firstHop(address)))) return true
    return kind === 'private' && isLocal(hostOf(address)?.host ?? '')
  }
  const rank = (address: Multiaddr): number => (preferred.has(withoutPeer(address)) ? -1 : dialRank(address))
  return {
    mayDial: (address: Multiaddr): boolean => allowed(address, isLocalCached),
    /**
     * Like `mayDial`, but private addresses need not be local. The peer store filters a record again on each write,
     * even while this host is away from that peer's LAN.
     */
    mayStore: (address: Multiaddr): boolean => allowed(address, () => true),
    /** Trusts the addresses that a configured DNS name resolved to. */
    trust: (addresses: readonly Multiaddr[]): void => {
      trusted = new Set([...configured, ...addresses].map(withoutPeer))
      vpn = vpnNetworks([...configured, ...announced, ...addresses])
    },
    /** Selects the addresses to announce, best first, up to the number that fits in an advert. */
    announce: (addresses: Multiaddr[]) =>
      withWebSocketSecond(
        [...new Map(addresses.map((address) => [address.toString(), address])).values()]
          .filter((address) => preferred.has(withoutPeer(address)) || allowed(address, isLocalNow))
          .sort((a, b) => rank(a) - rank(b))
      ).slice(0, MAX_ANNOUNCED)
  }
}

/** The VPN ranges of these addresses: 100.64.0.0/10 minus the job mesh range for IPv4, and the /48 for IPv6. */
function vpnNetworks(addresses: readonly Multiaddr[]): IpList {
  const hosts = addresses
    .filter((address) => addressKind(address) === 'overlay')
    .flatMap((address) => hostOf(address) ?? [])
  const cidrs = hosts
    .filter(({ host }) => !JOB_ADDRESSES.has(host))
    .map(({ host }) => (isIP(host) === 6 ? `${host}/48` : '100.64.0.0/10'))
  const networks = ipList(cidrs)
  return { has: (ip) => networks.has(ip) && !JOB_ADDRESSES.has(ip) }
}

/**
 * The listen addresses on interfaces with a public IPv4 address, as in a data center. libp2p announces these only after
 * other peers confirm them, but a network's first node has no peers. IPv6 is excluded, because home machines have
 * global IPv6 addresses behind firewalls that block inbound connections.
 */
export function publicInterfaceAddresses(
  listen: readonly Multiaddr[],
  interfaces: ReturnType<typeof networkInterfaces> = networkInterfaces()
): Multiaddr[] {
  const publicInterfaces = Object.values(interfaces)
    .flatMap((rows) => rows ?? [])
    .filter(({ family, address }) => family === 'IPv4' && ipKind(address) === 'public')
  return listen
    .filter((wildcard) => hostOf(wildcard)?.host === '0.0.0.0' && hostOf(wildcard)?.port !== 0 && !hasTls(wildcard))
    .flatMap((wildcard) =>
      publicInterfaces.map(({ address }) => multiaddr(withoutPeer(wildcard).replace('0.0.0.0', address)))
    )
}

/** Returns a test for whether an IP is on a local subnet. The interface list is cached for 10 s. */
export function localSubnetTest(
  interfaces: typeof networkInterfaces = networkInterfaces,
  localNetworks: readonly string[] = []
): (ip: string) => boolean {
  let readAt = -Infinity
  let list = ipList([])
  return (ip) => {
    if (performance.now() - readAt > 10_000) {
      readAt = performance.now()
      const cidrs = Object.values(interfaces()).flatMap((rows) => (rows ?? []).map((row) => row.cidr ?? ''))
      list = ipList([...cidrs.filter((cidr) => cidr !== ''), ...localNetworks])
    }
    return list.has(ip)
  }
}

/**
 * The subnet that a peer connects from (IPv4 /24 or IPv6 /48), so that Sybil identities count as one. For a relayed
 * connection it is the relay's subnet. Empty if unknown.
 */
export function originOf([connection]: readonly Pick<Connection, 'remoteAddr'>[]): string {
  const host = (connection === undefined ? undefined : hostOf(connection.remoteAddr))?.host ?? ''
  if (isIP(host) === 4) return `${host.split('.', 3).join('.')}.0/24`
  return isIP(host) === 0 ? host : `${prefixOf(host, 3)}::/48`
}

/** The first groups of an IPv6 address, at most four. */
export function prefixOf(ip: string, groups: number): string {
  const [head = ''] = ip.split('::', 1)
  return [...head.split(':').map((group) => group || '0'), '0', '0', '0'].slice(0, groups).join(':')
}
