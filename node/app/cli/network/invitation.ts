/** Builds the invitation to this node's private network, including addresses to dial. */
import { multiaddr } from '@multiformats/multiaddr'
import { encodeNetworkInvitation } from '../../../core/networks/invitation.ts'
import { knownNetwork } from '../../../core/networks/networks.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { isDirect } from '../../../network/direct.ts'
import { addressKind, withoutPeer } from '../../../network/p2p/addresses.ts'

/** Returns undefined if the network has no secret. */
export function invitationOf(
  status: Pick<NodeStatus, 'network' | 'joinAddresses' | 'addrs'>,
  dataDir: string
): string | undefined {
  const privateNetwork = knownNetwork(dataDir, status.network)
  if (privateNetwork === undefined) return undefined
  // The addresses through which this node joined come last, since they may be stale.
  const addresses = [...new Set([...bootstrapAddresses(status), ...privateNetwork.addresses])]
  return encodeNetworkInvitation({ name: status.network, secret: privateNetwork.secret, addresses })
}

/** The addresses through which new nodes can join, public ones first. */
export function bootstrapAddresses({
  joinAddresses = [],
  addrs
}: Pick<NodeStatus, 'joinAddresses' | 'addrs'>): string[] {
  const direct = [...joinAddresses, ...addrs].filter(isDirect)
  const isLocal = (address: string): boolean => !['public', 'name'].includes(addressKind(multiaddr(address)))
  return [...new Set(direct.map(withoutPeer))].sort((a, b) => Number(isLocal(a)) - Number(isLocal(b)))
}
