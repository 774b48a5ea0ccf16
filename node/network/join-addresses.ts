import { multiaddr } from '@multiformats/multiaddr'
import { isDirect } from './direct.ts'
import { addressKind, withoutPeer } from './p2p/addresses.ts'

/** The addresses through which new nodes can join, public ones first. */
export function bootstrapAddresses(own: { joinAddresses?: string[] | undefined; addrs: string[] }): string[] {
  const direct = [...(own.joinAddresses ?? []), ...own.addrs].filter(isDirect)
  const isLocal = (address: string): boolean => !['public', 'name'].includes(addressKind(multiaddr(address)))
  return [...new Set(direct.map(withoutPeer))].sort((a, b) => Number(isLocal(a)) - Number(isLocal(b)))
}
