/** Where addresses lead to, for the choice among many that strangers have named. */
import { isIP } from 'node:net'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Candidate } from '../../../../protocol/network/joining-candidates.ts'
import { ipKind } from '../../ip-kinds.ts'
import { hostOf, isRelayed, prefixOf } from '../addresses.ts'

/** The peer at the end of an address, if it names one. */
export function peerIn(address: Multiaddr): string | undefined {
  return address.getComponents().findLast(({ name }) => name === 'p2p')?.value
}

/**
 * The host, and the part of the internet that one owner may have as a whole: the /16 of an IPv4 address, the /32 of an IPv6
 * address, or a name. An IPv6 host has a whole /64. In private networks and on one host many nodes belong together, and each
 * of them counts as a place of its own.
 */
function placeOf(address: Multiaddr): Pick<Candidate, 'host' | 'network'> {
  const place = hostOf(address)
  const { host, port = 0, isName = true } = place ?? { host: address.toString() }
  if (isName) return { host, network: host }
  if (ipKind(host) !== 'public') return { host: `${host}:${port}`, network: `${host}:${port}` }
  if (isIP(host) === 6) return { host: prefixOf(host, 4), network: prefixOf(host, 2) }
  return { host, network: host.split('.', 2).join('.') }
}

export function candidateOf(address: Multiaddr): Candidate {
  const place = placeOf(address)
  const peer = peerIn(address)
  const candidate = { key: address.toString(), peer, ...place }
  return isRelayed(address) ? { ...candidate, host: `${place.host}/${peer}`, isRelayed: true } : candidate
}
