/** `swarm network`: in which network this node is, and closed networks: `new`, `renew` and `leave`. */
import {
  checkClosedName,
  chooseNetwork,
  knownNetwork,
  knownNetworks,
  newSecret
} from '../../../core/networks/networks.ts'
import { membershipIn } from '../../../core/config/membership.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { OPEN_NETWORK, DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { answer } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode, placeFlags } from '../../connection/connect.ts'
import { apiClient } from '../../http/client.ts'
import { UsageError } from '../../command/errors.ts'
import { printFields } from '../../format/table.ts'
import { count } from '../../format/units.ts'
import { printJson, type Sink } from '../../terminal/output.ts'
import { enterNetwork, isIn } from './enter.ts'
import { printInvitation } from '../../terminal/print-invitation.ts'
import { invitationOf } from './invitation.ts'
import { howToMeet } from './open.ts'

/** How others get in. `usual` and `named` networks have no secret: who knows an address is in. */
export type NetworkKind = 'usual' | 'open' | 'closed' | 'named'

const KINDS: Readonly<Record<NetworkKind, string>> = {
  usual: "the default network: anyone who knows a node's address can join",
  open: 'the open network: anyone can join',
  closed: 'private: anyone with the invitation can join',
  named: "no secret: anyone who knows its name and a node's address can join"
}

export async function showNetwork(invocation: Invocation<object>): Promise<void> {
  const { flags, env, output } = invocation
  const { dataDir, socket, config } = await findNode(flags, env)
  const status = (await isAlive(socket)) ? await answer(apiClient(socket).status.$get()) : undefined
  const network = status?.network ?? config.network
  const isByToken = membershipIn({ dataDir, network })?.secret !== undefined
  const kind = kindOf(network, isByToken || knownNetwork(dataDir, network) !== undefined)
  const invitation = invitationOf(status ?? { network, addrs: [] }, dataDir)
  const others = knownNetworks(dataDir).filter((name) => name !== network)
  const isOutdated = !isByToken && status !== undefined && !isIn(status, dataDir, { name: network })
  if (output.json)
    return printJson(output, {
      network,
      kind,
      running: status !== undefined,
      connectedPeers: status?.connectedPeers ?? 0,
      ...(invitation === undefined ? {} : { invitation, hasPublicNode: hasPublicNode(status) }),
      others
    })
  const { out, err } = output
  const where = placeFlags(flags)
  printFields(out, {
    network: `${network}, ${KINDS[kind]}`,
    node:
      status === undefined
        ? `not running; start it with: swarm start${where}`
        : `${count(status.connectedPeers, 'other node')} connected`,
    'also known': others.map((name) => `${name}; join it: swarm join ${name}${where}`).join('\n')
  })
  if (isOutdated)
    err.line(
      `the running node still uses the previous secret of ${network}; update it with: swarm join ${network}${where}`
    )
  if (kind === 'open' && status?.connectedPeers === 0) err.line(howToMeet(status))
  if (invitation === undefined) return
  await printInvitation(output, invitation)
  if (status !== undefined) printMeeting(err, status)
}

export async function newNetwork(invocation: Invocation<object>): Promise<void> {
  const { flags, args, env } = invocation
  const [name = ''] = args
  checkClosedName(name)
  const { dataDir } = await findNode(flags, env)
  if (knownNetwork(dataDir, name) !== undefined)
    throw new UsageError(
      `this node already knows a private network named ${name}`,
      `join it with \`swarm join ${name}\`, give it a new secret with \`swarm network renew\`, or choose another name`
    )
  await enterWithNewSecret(invocation, name, [
    `this node is now in the private network ${name}. Others join with: swarm join INVITATION`,
    'anyone with this invitation can join: send it only to people you want in the network'
  ])
}

export async function renewNetwork(invocation: Invocation<object>): Promise<void> {
  const { flags, env } = invocation
  const { dataDir, socket, config } = await findNode(flags, env)
  const name = (await isAlive(socket)) ? (await answer(apiClient(socket).status.$get())).network : config.network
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
  const status = await answer(client.status.$get())
  const { dataDir } = await findNode(flags, env)
  const invitation = invitationOf(status, dataDir) ?? ''
  if (output.json) return printJson(output, { network: name, invitation, hasPublicNode: hasPublicNode(status) })
  await printInvitation(output, invitation)
  for (const line of notes) output.err.line(line)
  printMeeting(output.err, status)
}

export async function leaveNetwork(invocation: Invocation<object>): Promise<void> {
  const { flags, env, output } = invocation
  const { dataDir, socket, config, sources } = await findNode(flags, env)
  const runs = await isAlive(socket)
  const left = runs ? (await answer(apiClient(socket).status.$get())).network : config.network
  // Who leaves does not want a node to be started for that.
  if (!runs && sources.network !== 'environment') chooseNetwork(dataDir, DEFAULT_NETWORK)
  else if (left !== DEFAULT_NETWORK) await enterNetwork(invocation, { name: DEFAULT_NETWORK })
  if (output.json) return printJson(output, { network: DEFAULT_NETWORK, left })
  if (left === DEFAULT_NETWORK) return output.err.line(`this node is in ${KINDS.usual}`)
  const isKnown = left === OPEN_NETWORK || knownNetwork(dataDir, left) !== undefined
  output.err.line(
    `this node has left ${left} and is back in the default network${isKnown ? `; to return: swarm join ${left}` : ''}`
  )
}

export function kindOf(network: string, isClosed: boolean): NetworkKind {
  if (isClosed) return 'closed'
  if (network === OPEN_NETWORK) return 'open'
  return network === DEFAULT_NETWORK ? 'usual' : 'named'
}

/** Whether a node is known at which homes can meet: this one, or one that relays for it. */
function hasPublicNode(status: NodeStatus | undefined): boolean {
  const { isPublic = false, relays = [] } = status?.reach ?? {}
  return isPublic || relays.length > 0
}

function printMeeting({ line, colors }: Sink, status: NodeStatus): void {
  if (hasPublicNode(status)) return
  line(
    `${colors.yellow('note:')} so far, only machines on the same LAN can find each other in ${status.network}. To connect others, add a machine with a public address or a forwarded port, and send them the invitation that \`swarm network\` prints on it.`
  )
}
