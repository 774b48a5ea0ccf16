/** The invitation to the closed network of this node: its text, with nodes that can be dialled. */
import { multiaddr } from '@multiformats/multiaddr'
import { writeNetworkText } from '../../../core/networks/invitation.ts'
import { knownNetwork } from '../../../core/networks/networks.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { isDirect } from '../../../network/direct.ts'
import { addressKind, withoutPeer } from '../../../network/p2p/addresses.ts'

/** Undefined if the network has no secret. */
export function invitationOf(
  status: Pick<NodeStatus, 'network' | 'joinAddresses' | 'addrs'>,
  dataDir: string
): string | undefined {
  const closed = knownNetwork(dataDir, status.network)
  if (closed === undefined) return undefined
  // Those through which this node came are the last choice: they may have gone since.
  const addresses = [...new Set([...bootstrapAddresses(status), ...closed.addresses])]
  return writeNetworkText({ name: status.network, secret: closed.secret, addresses })
}

/** Addresses at which newcomers can begin, those that work from everywhere first. */
export function bootstrapAddresses({
  joinAddresses = [],
  addrs
}: Pick<NodeStatus, 'joinAddresses' | 'addrs'>): string[] {
  const direct = [...joinAddresses, ...addrs].filter(isDirect)
  const isNear = (address: string): boolean => !['public', 'name'].includes(addressKind(multiaddr(address)))
  return [...new Set(direct.map(withoutPeer))].sort((a, b) => Number(isNear(a)) - Number(isNear(b)))
}
