/** Groups untrusted addresses by host and subnet, so that dials can be spread over independent operators. */
import { isIP } from 'node:net'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Candidate } from '../../../../protocol/network/joining-candidates.ts'
import { ipKind } from '../../ip-kinds.ts'
import { hostOf, isRelayed, prefixOf } from '../addresses.ts'

/** The last peer ID in a multiaddr. */
export function peerIn(address: Multiaddr): string | undefined {
  return address.getComponents().findLast(({ name }) => name === 'p2p')?.value
}

/**
 * An address's host, and the range that a single operator may control: an IPv4 /16, an IPv6 /32, or a DNS name. An IPv6
 * /64 counts as one host. Each non-public endpoint is its own group, because honest nodes often share a LAN or host.
 */
function groupOf(address: Multiaddr): Pick<Candidate, 'host' | 'network'> {
  const endpoint = hostOf(address)
  const { host, port = 0, isName = true } = endpoint ?? { host: address.toString() }
  if (isName) return { host, network: host }
  if (ipKind(host) !== 'public') return { host: `${host}:${port}`, network: `${host}:${port}` }
  if (isIP(host) === 6) return { host: prefixOf(host, 4), network: prefixOf(host, 2) }
  return { host, network: host.split('.', 2).join('.') }
}

export function candidateOf(address: Multiaddr): Candidate {
  const group = groupOf(address)
  const peer = peerIn(address)
  const candidate = { key: address.toString(), peer, ...group }
  return isRelayed(address) ? { ...candidate, host: `${group.host}/${peer}`, isRelayed: true } : candidate
}
