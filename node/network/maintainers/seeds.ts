/** Peer discovery through the network file's bootstrap nodes (its `seeds` field). */
import { isIPv4, isIPv6 } from 'node:net'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Seed } from '../../../protocol/network/file.ts'
import { shuffled } from '../../core/shuffled.ts'
import type { PeerSource } from '../p2p/peer-source.ts'

export function seedAddress({ peer, address }: Seed): Multiaddr {
  const port = address.slice(address.lastIndexOf(':') + 1)
  const host = address.slice(0, -port.length - 1).replace(/^\[(.*)\]$/, '$1')
  const kind = isIPv4(host) ? 'ip4' : isIPv6(host) ? 'ip6' : 'dns'
  return multiaddr(`/${kind}/${host}/tcp/${port}/p2p/${peer}`)
}

/** Shuffles the bootstrap nodes, to spread the load. */
export function seedSource(seeds: () => readonly Seed[]): PeerSource {
  return {
    name: 'seeds',
    find: async (onFound) => {
      for (const seed of shuffled(seeds())) onFound(seedAddress(seed))
    }
  }
}
