/** `swarm join` with an invitation to a private network, or with a network's name. */
import {
  MEMBER_INVITATION_PREFIX,
  NETWORK_INVITATION_PREFIX,
  decodeNetworkInvitation
} from '../../../core/networks/invitation.ts'
import { EVERYBODY } from '../../../core/offering/allowed.ts'
import { knownNetwork, knownNetworks } from '../../../core/networks/networks.ts'
import { NETWORK_NAME, OPEN_NETWORK, DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { FRIEND_INVITATION_PREFIX } from '../../../jobs/people/friend-text.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { waitForFirstPeer } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { waitForAdmission } from './admission.ts'
import { type NetworkTarget, tryNetwork } from './enter.ts'
import { networkKindOf } from './network.ts'
import { noPeersHint, OPEN_NETWORK_NOTICE } from './open.ts'
import { askDefaultAudience } from './questions.ts'
import { askToShowName } from './shown-name.ts'

/** Whether the argument refers to a network, as opposed to a friend's or a service's invitation. */
export function isForNetwork(argument: string): boolean {
  const prefixes = [NETWORK_INVITATION_PREFIX, MEMBER_INVITATION_PREFIX]
  return prefixes.some((prefix) => argument.toLowerCase().startsWith(prefix)) || isNetworkName(argument)
}

/**
 * Matches a network name. When a network's secret is replaced, the old one stays available as `NAME@fingerprint`, which
 * also matches. Excludes the start of a friend's invitation, which looks like a name.
 */
function isNetworkName(argument: string): boolean {
  return NETWORK_NAME.test(withoutFingerprint(argument)) && !argument.startsWith(FRIEND_INVITATION_PREFIX)
}

function withoutFingerprint(name: string): string {
  return name.replace(/@[0-9a-f]+$/, '')
}

export async function joinNetwork(invocation: Invocation<object>, argument: string): Promise<void> {
  const { flags, env, output } = invocation
  const { err } = output
  const { dataDir } = await findNode(flags, env)
  const target = isNetworkName(argument) ? targetFromName(argument, dataDir) : targetFromInvitation(argument)
  const { name } = target
  if (name === OPEN_NETWORK) for (const line of OPEN_NETWORK_NOTICE) err.line(line)
  const admit = async (client: ApiClient): Promise<ApiClient> => {
    if (target.closed?.credential !== undefined) await waitForAdmission(client, err)
    return client
  }
  const client = await tryNetwork(invocation, target, admit)
  if (name === OPEN_NETWORK) await askDefaultAudience(client, output)
  await waitForFirstPeer(client, err)
  const status = await responseJson(client.status.$get())
  const { connectedPeers, joinFailures, membership } = status
  const kind = networkKindOf(name, knownNetwork(dataDir, name) !== undefined, membership?.id)
  if (output.json) return printJson(output, { network: name, kind, connectedPeers, joinFailures, membership })
  const peersText =
    connectedPeers === 0 ? 'with no peers yet; still trying' : `with ${count(connectedPeers, 'other node')} connected`
  err.line(
    `this node is now in the network ${name}${membership?.name === undefined ? '' : ` as ${membership.name}'s`}, ${peersText}${name === DEFAULT_NETWORK ? '' : '; to go back: swarm network leave'}`
  )
  if (connectedPeers === 0) for (const { address, reason } of joinFailures) err.line(plain(`  ${address}: ${reason}`))
  if (connectedPeers === 0 && name !== DEFAULT_NETWORK) err.line(noPeersHint(status))
  const { offering, allow } = status.provider.settings
  const { strangersRefused } = status.provider
  if (strangersRefused !== undefined) warn(err, plain(strangersRefused.reason))
  else if (name === OPEN_NETWORK && offering && allow.includes(EVERYBODY))
    err.line(
      'this machine accepts jobs from everyone, so strangers can now run jobs here; to stop that: swarm provider set --disallow everyone'
    )
  await askToShowName(invocation)
}

function targetFromInvitation(text: string): NetworkTarget {
  const { name, ...privateNetwork } = decodeNetworkInvitation(text)
  return { name, closed: privateNetwork }
}

/** @throws UsageError if this node has no invitation to a network with this name */
function targetFromName(name: string, dataDir: string): NetworkTarget {
  const knownNames = [OPEN_NETWORK, DEFAULT_NETWORK, ...knownNetworks(dataDir)]
  if (knownNames.includes(name)) return { name: withoutFingerprint(name), closed: knownNetwork(dataDir, name) }
  throw new UsageError(
    `this node has no invitation to a network ${name}; it knows ${knownNames.join(', ')}`,
    `ask a member for the invitation that \`swarm network\` prints. To join a network without a secret: swarm start --network ${withoutFingerprint(name)}`
  )
}
