/** `swarm network`: shows this node's network, and manages private networks with `new`, `renew` and `leave`. */
import {
  checkPrivateNetworkName,
  chooseNetwork,
  isUnfounded,
  knownNetwork,
  knownNetworks,
  newSecret,
  shownNameIn
} from '../../../core/networks/networks.ts'
import { EVERYBODY, LET_FRIENDS_IN } from '../../../core/offering/allowed.ts'
import { membershipIn } from '../../../core/config/membership.ts'
import type { Membership } from '../../../jobs/members/schema.ts'
import { OPEN_NETWORK, DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { responseJson } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { apiClient } from '../../http/client.ts'
import { UsageError } from '../../command/errors.ts'
import { printFields } from '../../format/table.ts'
import { count } from '../../format/units.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { enterNetwork, isInNetwork } from './enter.ts'
import type { FounderFlags } from './founder.ts'
import { printInvitation } from '../../terminal/print-invitation.ts'
import { invitationOf } from './invitation.ts'
import { noPeersHint } from './open.ts'
import { hasPublicNode, printLanOnlyNote } from './public-node.ts'

/**
 * How nodes join: `usual` is the default network, `closed` is a private one, and `managed` a private one with members.
 * `usual` and `named` networks have no secret, so anyone who knows an address can join.
 */
export type NetworkKind = 'usual' | 'open' | 'closed' | 'managed' | 'named'

const KIND_DESCRIPTIONS: Readonly<Record<NetworkKind, string>> = {
  usual: "the default network: anyone who knows a node's address can join",
  open: 'the open network: anyone can join',
  closed: 'private: anyone with the invitation can join',
  managed: 'private and managed: admins invite and remove its members',
  named: "no secret: anyone who knows its name and a node's address can join"
}

export async function showNetwork(invocation: Invocation<object>): Promise<void> {
  const { flags, env, output } = invocation
  const { dataDir, socket, config } = await findNode(flags, env)
  const status = (await isAlive(socket)) ? await responseJson(apiClient(socket).status.$get()) : undefined
  const network = status?.network ?? config.network
  const closed = knownNetwork(dataDir, network)
  const membership = status?.membership
  const hasJoinedByToken =
    membershipIn({ dataDir, network })?.secret !== undefined || (membership !== undefined && closed === undefined)
  const kind = networkKindOf(network, hasJoinedByToken || closed !== undefined, membership?.id ?? closed?.id)
  const shownName = closed && (shownNameIn(dataDir, closed) ?? '')
  const invitation = invitationOf(status ?? { network, addrs: [], joinAddresses: [] }, dataDir)
  const others = knownNetworks(dataDir).filter((name) => name !== network)
  const isOutdated = !hasJoinedByToken && status !== undefined && !isInNetwork(status, dataDir, { name: network })
  if (output.json)
    return printJson(output, {
      network,
      kind,
      running: status !== undefined,
      connectedPeers: status?.connectedPeers ?? 0,
      ...(invitation === undefined ? {} : { invitation, hasPublicNode: hasPublicNode(status) }),
      shownName,
      membership,
      others
    })
  const { out, err } = output
  const nodeFlags = nodeSelectionFlags(flags)
  printFields(out, {
    network: `${network}, ${KIND_DESCRIPTIONS[kind]}`,
    node:
      status === undefined
        ? `not running; start it with: swarm start${nodeFlags}`
        : `${count(status.connectedPeers, 'other node')} connected`,
    id: membership?.id ?? closed?.id ?? '',
    member: membership?.problem ?? memberText(membership),
    'your name': shownName === '' ? 'hidden in the queue; show it: swarm network show-name NAME' : (shownName ?? ''),
    'also known': others.map((name) => `${name}; join it: swarm join ${name}${nodeFlags}`).join('\n')
  })
  if (isOutdated)
    err.line(
      `the running node still uses the previous secret of ${network}; update it with: swarm join ${network}${nodeFlags}`
    )
  if (kind === 'open' && status?.connectedPeers === 0) err.line(noPeersHint(status))
  if (invitation === undefined) return
  await printInvitation(output, invitation)
  err.line('anyone with this invitation can join, and it never expires')
  if (status !== undefined) printLanOnlyNote(err, status)
}

function memberText({ name, isAdmin = false }: Partial<Membership> = {}): string {
  return name === undefined ? '' : `${name}${isAdmin ? ', admin' : ''}; list all: swarm network members`
}

export async function newNetwork(invocation: Invocation<FounderFlags & { sharedSecret?: true }>): Promise<void> {
  const { flags, args, env } = invocation
  const [name = ''] = args
  checkPrivateNetworkName(name)
  const { dataDir } = await findNode(flags, env)
  const known = knownNetwork(dataDir, name)
  const { foundNetwork, interruptedFounding } = await import('./founding.ts')
  const interrupted = flags.sharedSecret ? undefined : interruptedFounding(invocation, dataDir, name)
  if (known !== undefined && !isUnfounded(known) && interrupted === undefined)
    throw new UsageError(
      `this node already knows a private network named ${name}`,
      `join it with \`swarm join ${name}\`, or choose another name`
    )
  if (!flags.sharedSecret) return await foundNetwork(invocation, name, interrupted)
  await enterWithNewSecret(invocation, name, [
    `this node is now in the private network ${name}. Others join with: swarm join INVITATION`,
    'anyone with this invitation can join, and it never expires: send it only to people you want in the network'
  ])
}

export async function renewNetwork(invocation: Invocation<object>): Promise<void> {
  const { flags, env } = invocation
  const { dataDir, socket, config } = await findNode(flags, env)
  const name = (await isAlive(socket)) ? (await responseJson(apiClient(socket).status.$get())).network : config.network
  if (knownNetwork(dataDir, name)?.id !== undefined)
    throw new UsageError(
      `${name} is a managed network, which has no secret to renew`,
      'remove a member: swarm network remove NAME'
    )
  if (knownNetwork(dataDir, name) === undefined)
    throw new UsageError(
      `this node's network, ${name}, has no secret`,
      'create a private network: swarm network new NAME'
    )
  await enterWithNewSecret(invocation, name, [
    `${name} has a new secret, and this node has no peers in it until others run: swarm join INVITATION`,
    'send the new invitation to everyone who should stay; until they join with it, the old one still reaches them'
  ])
}

async function enterWithNewSecret(
  invocation: Invocation<object>,
  name: string,
  notes: readonly string[]
): Promise<void> {
  const { flags, env, output } = invocation
  const client = await enterNetwork(invocation, { name, closed: { secret: newSecret(), addresses: [] } })
  const status = await responseJson(client.status.$get())
  const { dataDir } = await findNode(flags, env)
  const invitation = invitationOf(status, dataDir) ?? ''
  if (output.json) return printJson(output, { network: name, invitation, hasPublicNode: hasPublicNode(status) })
  await printInvitation(output, invitation)
  for (const line of notes) output.err.line(line)
  printLanOnlyNote(output.err, status)
  await (await import('./shown-name.ts')).askToShowName(invocation)
}

export async function leaveNetwork(invocation: Invocation<object>): Promise<void> {
  const { flags, env, output } = invocation
  const { dataDir, socket, config, sources } = await findNode(flags, env)
  const isRunning = await isAlive(socket)
  const left = isRunning ? (await responseJson(apiClient(socket).status.$get())).network : config.network
  // If no node is running, only save the setting instead of starting one.
  if (!isRunning && sources.network !== 'environment') chooseNetwork(dataDir, DEFAULT_NETWORK)
  else if (left !== DEFAULT_NETWORK) await enterNetwork(invocation, { name: DEFAULT_NETWORK })
  if (output.json) return printJson(output, { network: DEFAULT_NETWORK, left })
  if (left === DEFAULT_NETWORK) return output.err.line(`this node is in ${KIND_DESCRIPTIONS.usual}`)
  const isKnown = left === OPEN_NETWORK || knownNetwork(dataDir, left) !== undefined
  output.err.line(
    `this node has left ${left} and is back in the default network${isKnown ? `; to return: swarm join ${left}` : ''}`
  )
  if (config.offer && config.allow.includes(EVERYBODY))
    warn(
      output.err,
      `this machine accepts jobs from everyone, which now means anyone who knows its address; to stop that: ${LET_FRIENDS_IN}`
    )
}

export function networkKindOf(network: string, isPrivate: boolean, managedId?: string): NetworkKind {
  if (managedId !== undefined) return 'managed'
  if (isPrivate) return 'closed'
  if (network === OPEN_NETWORK) return 'open'
  return network === DEFAULT_NETWORK ? 'usual' : 'named'
}
