/** Whether two providers can send each other UDP, which the tunnels of a joint job need. */
import { type Bid, UdpReach } from '../messages/messages.ts'
import { Feature } from './features.ts'
import { lacks } from './isolation.ts'

/** The notes in which an advert says what UDP can do there, and how many relays its provider can use. */
export const UDP_NOTE = 'udp'
export const RELAYS_NOTE = 'relays'

/** What helps providers that cannot be joined, for people. */
export const UDP_ADVICE =
  'allow inbound UDP on one of them (UPnP, or a forwarded port), or add a node with a public address to the network as a relay'

/** What a provider says about UDP. An older version says nothing. */
export type UdpWord = Pick<Bid, 'udp' | 'relays'>

/** Only what is known, so that messages without it keep their bytes. */
export function udpWord({ udp = '', relays = 0 }: UdpWord): UdpWord {
  return { ...(udp === '' ? {} : { udp }), ...(relays === 0 ? {} : { relays }) }
}

/** The same as notes of an advert. */
export function udpNotes({ udp = '', relays = 0 }: UdpWord): Record<string, string> {
  return { ...(udp === '' ? {} : { [UDP_NOTE]: udp }), ...(relays === 0 ? {} : { [RELAYS_NOTE]: String(relays) }) }
}

/**
 * Whether two providers can be joined. Routers that show everybody the same port are punched. If one of them shows
 * every peer another port, a side has to know a relay. A provider that says nothing is tried.
 */
export function canMesh(a: UdpWord, b: UdpWord): boolean {
  if (a.udp === UdpReach.none || b.udp === UdpReach.none) return false
  const isHard = a.udp === UdpReach.hard || b.udp === UdpReach.hard
  if (!isHard || !isBehindRouter(a) || !isBehindRouter(b)) return true
  return (a.relays ?? 0) > 0 || (b.relays ?? 0) > 0
}

/** Whether a provider can carry a job's TCP connections where WireGuard does not work. */
export function hasStreams({ versions }: Pick<Bid, 'versions'>): boolean {
  return versions.features?.includes(Feature.streams) === true
}

/** Whether two providers both have WireGuard, or both have streams. */
export function shareCarrier(a: Pick<Bid, 'versions'>, b: Pick<Bid, 'versions'>): boolean {
  return (hasStreams(a) && hasStreams(b)) || !(lacks(a.versions, 'wireguard') || lacks(b.versions, 'wireguard'))
}

function isBehindRouter({ udp }: UdpWord): boolean {
  return udp === UdpReach.easy || udp === UdpReach.hard
}

/** The first three numbers of a private IPv4 address, and the last one. */
const PRIVATE_ADDRESS = /^\/ip4\/((?:10\.\d+|192\.168|172\.(?:1[6-9]|2\d|3[01]))\.\d+)\.(\d+)\//

/** A host's address in a private network, `192.168.1` and `7`. */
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
 * Whether two providers may be in one local network, where they reach each other without a router. They may also be in
 * two homes that number their networks alike. Equal addresses are never in one network.
 */
export function mayShareNetwork(a: readonly LocalAddress[], b: readonly LocalAddress[]): boolean {
  return a.some(({ network, host }) => b.some((other) => other.network === network && other.host !== host))
}
