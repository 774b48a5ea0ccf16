/** Which addresses a node announces to others, and which it dials. */
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { getNetConfig } from '@libp2p/utils'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { usesWebSocket, withWebSocketSecond } from '../../core/text/websocket-address.ts'
import { type IpKind, ipKind, type IpList, ipList, JOB_ADDRESSES } from '../ip-kinds.ts'
import { AddressError, reasonOf } from './errors.ts'
import { listName } from './names.ts'
import type { ProfileName } from './profile.ts'
import type { Connection } from '@libp2p/interface'

/**
 * Kind of an address. A node only announces and dials `overlay` ones of a VPN that its owner has configured: a job could
 * otherwise lead it into the job's tunnel. `name`: a DNS name.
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

/** Whether an address leads through a relay (`/p2p-circuit`). */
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
  // Neighbors in the same network say nothing about the way out.
  const isOutside = ({ remoteAddr }: Connection): boolean => ['public', 'name'].includes(addressKind(remoteAddr))
  const { web = [], tcp = [] } = Object.groupBy(dialed, ({ remoteAddr }) => (usesWebSocket(remoteAddr) ? 'web' : 'tcp'))
  const hasNoTcp = ({ remotePeer }: Connection): boolean => !tcp.some((other) => other.remotePeer.equals(remotePeer))
  return web.some(hasNoTcp) && !tcp.some(isOutside)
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
    if (hostOf(address) !== undefined || (field === 'bootstrap' && listName(address) !== undefined)) return address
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

/** Which addresses are announced and dialled. */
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
/** Most addresses that a node announces. */
const MAX_ANNOUNCED = 8

/** The address of the relay that a relayed address leads through. Other addresses stay as they are. */
function firstHop(address: Multiaddr): Multiaddr {
  return isRelayed(address) ? multiaddr(address.toString().split('/p2p-circuit', 1)[0]) : address
}

/**
 * Order in which the addresses of a peer are tried. Private ones come last: at another home they lead to a stranger or
 * to nobody, which takes seconds to notice.
 */
export function dialRank(address: Multiaddr): number {
  return RANK[isRelayed(address) ? 'relayed' : addressKind(address)]
}

/** An address without the peer id at its end. */
export function withoutPeer(address: Multiaddr | string): string {
  return address.toString().replace(/\/p2p\/[^/]+$/, '')
}

/**
 * The rules of a profile.
 * - `public`: public addresses and names are announced and dialled. Private ones are announced, but only dialled inside
 * a network that this host has an interface in, so that strangers cannot make it connect to hosts behind its router.
 * Loopback addresses only count if they are configured.
 * - `testnet`: private and loopback addresses too.
 *
 * An address that leads through a relay may be dialled if the relay's own address may.
 *
 * `configured` addresses (bootstraps) may always be dialled, and `announced` ones come first. If one of them belongs to a
 * VPN such as Tailscale, the other addresses of that VPN are announced and dialled too. Those of jobs' meshes and unusable
 * ones never are.
 */
export function createAddressRules(
  profile: ProfileName,
  configured: readonly Multiaddr[] = [],
  announced: readonly Multiaddr[] = [],
  interfaces: typeof networkInterfaces = networkInterfaces,
  localNetworks: readonly string[] = []
) {
  let trusted = new Set(configured.map(withoutPeer))
  const first = new Set(announced.map(withoutPeer))
  const near = nearby(interfaces, localNetworks)
  let vpn = vpnNetworks([...configured, ...announced])
  const allowed = (address: Multiaddr): boolean => {
    const kind = addressKind(address)
    if (kind === 'public' || kind === 'name') return true
    if (kind === 'unusable') return hostOf(address)?.isName === true && trusted.has(withoutPeer(firstHop(address)))
    if (kind === 'overlay') return vpn.has(hostOf(address)?.host ?? '')
    if (profile === 'testnet' || trusted.has(withoutPeer(firstHop(address)))) return true
    return kind === 'private' && near(hostOf(address)?.host ?? '')
  }
  const place = (address: Multiaddr): number => (first.has(withoutPeer(address)) ? -1 : dialRank(address))
  return {
    /** Whether this node may connect to an address. */
    mayDial: allowed,
    /** Treats addresses like configured ones, since a configured name stands for them. */
    trust: (addresses: readonly Multiaddr[]): void => {
      trusted = new Set([...configured, ...addresses].map(withoutPeer))
      vpn = vpnNetworks([...configured, ...announced, ...addresses])
    },
    /** The addresses of this node that others are told, best first, and not more than there is room for in an advert. */
    announce: (addresses: Multiaddr[]) =>
      withWebSocketSecond(
        [...new Map(addresses.map((address) => [address.toString(), address])).values()]
          .filter((address) => first.has(withoutPeer(address)) || allowed(address))
          .sort((a, b) => place(a) - place(b))
      ).slice(0, MAX_ANNOUNCED)
  }
}

/** The VPNs that these addresses belong to: the shared IPv4 range without that of jobs, and the /48 of an IPv6 address. */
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
 * The public IPv4 addresses of this host's own interfaces, with the ports that the node listens on. A machine in a data
 * centre has one. libp2p would not announce them until other peers have confirmed them, and the first node of a network
 * has nobody who could. Public IPv6 addresses are left out: machines at home have them too, behind routers that let
 * nobody in.
 */
export function publicInterfaceAddresses(
  listen: readonly Multiaddr[],
  interfaces: ReturnType<typeof networkInterfaces> = networkInterfaces()
): Multiaddr[] {
  const own = Object.values(interfaces)
    .flatMap((rows) => rows ?? [])
    .filter(({ family, address }) => family === 'IPv4' && ipKind(address) === 'public')
  return listen
    .filter((any) => hostOf(any)?.host === '0.0.0.0' && hostOf(any)?.port !== 0 && !hasTls(any))
    .flatMap((any) => own.map(({ address }) => multiaddr(withoutPeer(any).replace('0.0.0.0', address))))
}

/** Tells whether an IP lies in the network of one of this host's interfaces, which are read at most every 10 s. */
export function nearby(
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
 * The network that a peer is connected from, so that a hundred identities of one owner can count as one: the /24 of an IPv4 address, the /48 of an IPv6 address, or that of the relay
 * that it is reached through. Empty: not known.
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
