/** `swarm join` with an invitation to a closed network, or with the name of a network. */
import { NETWORK_BEGINNING, readNetworkText } from '../../../core/networks/invitation.ts'
import { EVERYBODY } from '../../../core/offering/allowed.ts'
import { knownNetwork, knownNetworks } from '../../../core/networks/networks.ts'
import { NETWORK_NAME, OPEN_NETWORK, DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { FRIEND_BEGINNING } from '../../../jobs/people/friend-text.ts'
import { answer } from '../../http/client.ts'
import { waitForMembers } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { printJson } from '../../terminal/output.ts'
import { enterNetwork, type Target } from './enter.ts'
import { kindOf } from './network.ts'
import { howToMeet, OPEN_MEANS } from './open.ts'
import { askDefaultAudience } from './questions.ts'

/** Whether this is for a network, and not from a friend or for a service. */
export function isForNetwork(typed: string): boolean {
  return typed.toLowerCase().startsWith(NETWORK_BEGINNING) || isName(typed)
}

/** Names of networks, also with the mark that a replaced one has. The first letters of a friend's invitation look like one. */
function isName(typed: string): boolean {
  return NETWORK_NAME.test(withoutMark(typed)) && !typed.startsWith(FRIEND_BEGINNING)
}

function withoutMark(name: string): string {
  return name.replace(/@[0-9a-f]+$/, '')
}

export async function joinNetwork(invocation: Invocation<object>, typed: string): Promise<void> {
  const { flags, env, output } = invocation
  const { err } = output
  const { dataDir } = await findNode(flags, env)
  const target = isName(typed) ? byName(typed, dataDir) : byText(typed)
  const { name } = target
  if (name === OPEN_NETWORK) for (const line of OPEN_MEANS) err.line(line)
  const client = await enterNetwork(invocation, target)
  if (name === OPEN_NETWORK) await askDefaultAudience(client, output)
  await waitForMembers(client, err)
  const status = await answer(client.status.$get())
  const { connectedPeers, joinFailures } = status
  const kind = kindOf(name, knownNetwork(dataDir, name) !== undefined)
  if (output.json) return printJson(output, { network: name, kind, connectedPeers, joinFailures })
  const company =
    connectedPeers === 0 ? 'with no peers yet; still trying' : `with ${count(connectedPeers, 'other node')} connected`
  err.line(
    `this node is now in the network ${name}, ${company}${name === DEFAULT_NETWORK ? '' : '; to go back: swarm network leave'}`
  )
  if (connectedPeers === 0) for (const { address, reason } of joinFailures) err.line(plain(`  ${address}: ${reason}`))
  if (connectedPeers === 0 && name !== DEFAULT_NETWORK) err.line(howToMeet(status))
  const { offering, allow } = status.provider.settings
  if (name === OPEN_NETWORK && offering && allow.includes(EVERYBODY))
    err.line(
      'this machine accepts jobs from everyone, so strangers can now run jobs here; to stop that: swarm provider set --disallow everyone'
    )
}

function byText(text: string): Target {
  const { name, ...closed } = readNetworkText(text)
  return { name, closed }
}

/** @throws UsageError for a name that nobody has invited this node to */
function byName(name: string, dataDir: string): Target {
  const known = [OPEN_NETWORK, DEFAULT_NETWORK, ...knownNetworks(dataDir)]
  if (known.includes(name)) return { name: withoutMark(name), closed: knownNetwork(dataDir, name) }
  throw new UsageError(
    `this node has no invitation to a network ${name}; it knows ${known.join(', ')}`,
    `ask a member for the invitation that \`swarm network\` prints. To join a network without a secret: swarm start --network ${withoutMark(name)}`
  )
}
