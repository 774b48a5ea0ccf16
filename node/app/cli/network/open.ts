/** User-facing messages about the open network, and for a node that has no peers. */
import { OPEN_NETWORK } from '../../../../protocol/network/names.ts'
import { SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import type { NodeStatus } from '../../../jobs/node.ts'

/** Shown before a node joins the open network. */
export const OPEN_NETWORK_NOTICE = [
  "The open network has no owner, and anyone can join it. Strangers there can see this machine's address and name.",
  'Your jobs may then go to strangers, who can read them and their local paths, unless you restrict them: see `swarm only`.',
  'You still decide who can run jobs on this machine: see `swarm provider`.'
]

/**
 * Advice for a node that has no peers. `networkMark`, the fingerprint of the network's secret, is set only in a private
 * network. `seeds` are the bootstrap nodes.
 */
export function noPeersHint({ network, networkMark, networkFile, reach, membership }: NodeStatus): string {
  if (membership !== undefined)
    return (
      membership.problem ?? `no other member of ${network} is online at an address that this node knows; still retrying`
    )
  if (networkMark !== undefined && reach.isPublic)
    return `this node is reachable: send others the invitation that \`${SUGGESTED_COMMANDS.swarm} network\` prints here, even if they have already joined ${network}`
  if (networkMark !== undefined)
    return `ask a member for the invitation that \`${SUGGESTED_COMMANDS.swarm} network\` prints, and join with it: ${network} may have a new secret, or new addresses`
  if (network !== OPEN_NETWORK)
    return `restart with the "join through" line that \`${SUGGESTED_COMMANDS.swarm} status\` prints on another node in this network`
  return (networkFile?.seeds.length ?? 0) > 0
    ? 'the bootstrap nodes of the open network are not responding; still retrying'
    : "the open network has no bootstrap nodes yet. For now, its nodes find each other through BitTorrent's public DHT, an address that someone gives you (--bootstrap), or a friend's invitation (swarm invite)"
}
