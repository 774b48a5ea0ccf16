/** Whether two providers can exchange UDP packets, as the tunnels of a multi-node job require. */
import { type Bid, UdpReach } from '../messages/messages.ts'
import { Feature } from './features.ts'
import { lacks } from './isolation.ts'

/** The advert notes for UDP reachability and the number of usable relays. */
export const UDP_NOTE = 'udp'
export const RELAYS_NOTE = 'relays'

/** Advice shown when providers cannot connect. */
export const UDP_ADVICE =
  'allow inbound UDP on one of them (UPnP, or a forwarded port), or add a node with a public address to the network as a relay'

/** A provider's self-reported UDP reachability. */
export type UdpReport = Pick<Bid, 'udp' | 'relays'>

/** Omits what is unknown. */
export function udpReport({ udp = '', relays = 0 }: UdpReport): UdpReport {
  return { ...(udp === '' ? {} : { udp }), ...(relays === 0 ? {} : { relays }) }
}

/** Encodes UDP reachability as advert notes. */
export function udpNotes({ udp = '', relays = 0 }: UdpReport): Record<string, string> {
  return { ...(udp === '' ? {} : { [UDP_NOTE]: udp }), ...(relays === 0 ? {} : { [RELAYS_NOTE]: String(relays) }) }
}

/**
 * Whether two providers can connect. Easy NATs allow hole punching. If both are behind NAT and either NAT is hard, one
 * side needs a relay. Unknown reachability is assumed to work.
 */
export function canMesh(a: UdpReport, b: UdpReport): boolean {
  if (a.udp === UdpReach.none || b.udp === UdpReach.none) return false
  const isHard = a.udp === UdpReach.hard || b.udp === UdpReach.hard
  if (!isHard || !isBehindNat(a) || !isBehindNat(b)) return true
  return (a.relays ?? 0) > 0 || (b.relays ?? 0) > 0
}

/**
 * Whether a provider can carry a job's TCP connections over libp2p streams, as a fallback where WireGuard does not
 * work.
 */
export function hasStreams({ versions }: Pick<Bid, 'versions'>): boolean {
  return versions.features?.includes(Feature.streams) === true
}

/** Whether two providers both have WireGuard, or both have streams. */
export function haveCommonTransport(a: Pick<Bid, 'versions'>, b: Pick<Bid, 'versions'>): boolean {
  return (hasStreams(a) && hasStreams(b)) || !(lacks(a.versions, 'wireguard') || lacks(b.versions, 'wireguard'))
}

function isBehindNat({ udp }: UdpReport): boolean {
  return udp === UdpReach.easy || udp === UdpReach.hard
}

/** Captures the /24 prefix and the last octet of a private IPv4 multiaddr. */
const PRIVATE_ADDRESS = /^\/ip4\/((?:10\.\d+|192\.168|172\.(?:1[6-9]|2\d|3[01]))\.\d+)\.(\d+)\//

/** A private IPv4 address, split into its /24 prefix and last octet, such as `192.168.1` and `7`. */
export interface LocalAddress {
  network: string
  host: string
}

/** The addresses that a provider has in private networks, from its multiaddrs. */
export function localAddresses(addrs: readonly string[]): LocalAddress[] {
  return addrs.flatMap((address) => {
    const [, network, host] = (!address.includes('/p2p-circuit') && PRIVATE_ADDRESS.exec(address)) || []
    return network === undefined || host === undefined ? [] : [{ network, host }]
  })
}

/**
 * Whether two providers may share a LAN, and so need no NAT traversal. This is a guess, since separate networks often
 * use the same prefix. Identical addresses cannot be on one LAN.
 */
export function mayShareNetwork(a: readonly LocalAddress[], b: readonly LocalAddress[]): boolean {
  return a.some(({ network, host }) => b.some((other) => other.network === network && other.host !== host))
}
