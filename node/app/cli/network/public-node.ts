/** Whether machines outside the LAN can join a private network. */
import type { NodeStatus } from '../../../jobs/node.ts'
import type { Sink } from '../../terminal/output.ts'

/**
 * Whether a publicly reachable node is known, through which nodes behind NAT can connect: this node, or one of its
 * relays.
 */
export function hasPublicNode(status: NodeStatus | undefined): boolean {
  const { isPublic = false, relays = [] } = status?.reach ?? {}
  return isPublic || relays.length > 0
}

export function printLanOnlyNote({ line, colors }: Sink, status: NodeStatus): void {
  if (hasPublicNode(status)) return
  const nextStep =
    status.membership === undefined
      ? 'send them the invitation that `swarm network` prints on it'
      : 'invite them after that'
  line(
    `${colors.yellow('note:')} so far, only machines on the same LAN can find each other in ${status.network}. To connect others, add a machine with a public address or a forwarded port, and ${nextStep}.`
  )
}
