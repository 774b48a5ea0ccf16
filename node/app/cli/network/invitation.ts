/** Builds the invitation to this node's private network, including addresses to dial. */
import { encodeNetworkInvitation } from '../../../core/networks/invitation.ts'
import { knownNetwork } from '../../../core/networks/networks.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { bootstrapAddresses } from '../../../network/join-addresses.ts'

/** Returns undefined if the network has no secret, or is managed. */
export function invitationOf(
  status: Pick<NodeStatus, 'network' | 'joinAddresses' | 'addrs'>,
  dataDir: string
): string | undefined {
  const privateNetwork = knownNetwork(dataDir, status.network)
  if (privateNetwork === undefined || privateNetwork.id !== undefined) return undefined
  // The addresses through which this node joined come last, since they may be stale.
  const addresses = [...new Set([...bootstrapAddresses(status), ...privateNetwork.addresses])]
  return encodeNetworkInvitation({ name: status.network, secret: privateNetwork.secret, addresses })
}
