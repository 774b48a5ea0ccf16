/** `swarm network upgrade`: makes a private network a managed one, or follows another node's upgrade. */
import { NETWORK_ID } from '../../../core/state/secrets-file.ts'
import { PEER_ID } from '../../../core/text/peer-id.ts'
import type { UpgradePlan } from '../../../jobs/members/schema.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { machinesNamed } from '../../../jobs/people/names.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connect } from '../../connection/connect.ts'
import { table } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { count, shortPeer } from '../../format/units.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { printJson } from '../../terminal/output.ts'
import { canAsk } from '../../terminal/question.ts'
import { confirmOrThrow } from './confirm.ts'
import {
  earlierKeyFile,
  type FounderFlags,
  founderName,
  memberName,
  recoveryKeyNote,
  upgradeKeyFile
} from './founder.ts'

interface UpgradeFlags extends FounderFlags {
  member?: string[]
  without?: string[]
  new?: true
  yes?: true
}

interface UpgradeContext {
  invocation: Invocation<UpgradeFlags>
  client: ApiClient
  network: string
  plan: UpgradePlan
}

type Machine = UpgradePlan['machines'][number]
type Offer = UpgradePlan['offers'][number]

export async function upgradeNetwork(invocation: Invocation<UpgradeFlags>): Promise<void> {
  const { flags, args, env, output } = invocation
  const id = args[0]?.toLowerCase()
  if (id !== undefined && !NETWORK_ID.test(id))
    throw new UsageError(`'${plain(id)}' is not a network's ID`, "copy the command that the admin's upgrade printed")
  const client = await connect(invocation)
  const status = await responseJson(client.status.$get())
  const { network, membership } = status
  if (membership?.role === 'member' && membership.id === (id ?? membership.id)) {
    // The command may have been interrupted before it said where the key is.
    const earlier = earlierKeyFile(network, flags, env)
    const keyFile = earlier?.id === membership.id ? earlier : undefined
    if (output.json)
      return printJson(output, { network, id: membership.id, name: membership.name, keyFile: keyFile?.file })
    if (keyFile !== undefined) output.err.line(recoveryKeyNote(keyFile))
    return output.err.line(
      `${network} is a managed network already; on its other machines: swarm network upgrade ${membership.id}`
    )
  }
  const plan = await responseJson(client.network.upgrade.$get())
  const context = { invocation, client, network, plan }
  if (id === undefined && (plan.offers.length === 0 || flags.new === true)) return await found(context, status)
  await follow(context, chooseOffer(context, id))
}

/** Anybody with the old secret can make an offer, so `--yes` never follows one that the user has not named. */
function chooseOffer({ invocation, network, plan: { offers } }: UpgradeContext, id: string | undefined): Offer {
  const mayShowAndAsk = offers.length === 1 && invocation.flags.yes !== true && canAsk(invocation.output)
  const offer = offers.find((each) => (id === undefined ? mayShowAndAsk : each.id === id))
  if (offer?.name !== undefined) return offer
  if (id !== undefined || offer !== undefined)
    throw new UsageError(
      `no connected node lists this machine in that upgrade of ${network}`,
      'try again while an upgraded node is online, or ask its admin for an invitation: swarm network invite NAME'
    )
  throw new UsageError(
    `${network} has been upgraded already: ${offers.map((each) => `${each.id}, by ${adminsText(each)}`).join('; ')}`,
    'compare the ID with the one that your admin got, then run: swarm network upgrade ID. To make your own upgrade instead, add --new'
  )
}

function adminsText({ admins }: Offer): string {
  const textOf = ({ name, peer, friend }: Offer['admins'][number]): string =>
    `${friend === undefined ? `"${name}"` : `your friend ${plain(friend)}`} (${shortPeer(peer)})`
  return admins.map(textOf).join(', ')
}

async function follow({ invocation, client, network, plan }: UpgradeContext, offer: Offer): Promise<void> {
  const { args, output } = invocation
  const { id, name, unlisted } = offer
  const losses = [
    ...endingLines(plan),
    ...(unlisted.length === 0
      ? []
      : [`not on its list, and so disconnected with their jobs: ${unlisted.map(shortPeer).join(', ')}`])
  ]
  const summary = `${adminsText(offer)} has made ${network} a managed network, and lists this machine as ${name}'s`
  const check = `anybody with the old invitation could have done so; check with your admin that the ID is ${id}`
  // Naming the ID is the confirmation, unless something ends.
  if (args[0] === undefined || losses.length > 0)
    await confirmOrThrow(
      invocation,
      [summary, ...(args[0] === undefined ? [check] : []), ...losses],
      'Follow this upgrade?'
    )
  await responseJson(client.network.upgrade.$post({ json: { id } }))
  if (output.json)
    return printJson(output, { network, id, name, ended: { tokens: plan.tokens, projects: plan.projects } })
  output.err.line(`this machine is now ${name}'s in the managed network ${network}, and enforces its removals`)
}

async function found({ invocation, client, network, plan }: UpgradeContext, status: NodeStatus): Promise<void> {
  const { flags, env, output } = invocation
  const { err } = output
  const name = founderName(flags, env)
  const machines = chooseMachines(plan.machines, flags, name)
  const rows = machines.map(({ peer, machine, ...member }) => [
    member.name,
    plain(machine),
    shortPeer(peer),
    noteOn(member)
  ])
  const columns = [{ head: 'NAME' }, { head: 'MACHINE', least: 8 }, { head: 'PEER' }, { head: 'NOTE', wraps: true }]
  const keyFile = upgradeKeyFile(status, flags, env)
  const consequences = [
    `you, ${name}, become the admin of ${network}, and these machines its members:`,
    table(err, columns, [[name, 'this machine', '', ''], ...rows]),
    'to change that: --member NAME=MACHINE, --without MACHINE, --name NAME. All other machines are disconnected, and need an invitation',
    ...endingLines(plan),
    "other members' join tokens and project keys end too",
    'until a machine has confirmed the upgrade, it enforces no removals, and cannot reach members that join later'
  ]
  await confirmOrThrow(invocation, consequences, `Upgrade ${network}?`)
  // After a failure the file stays, because the node may have made the upgrade all the same.
  keyFile.write()
  const members = machines.map((machine) => ({ peer: machine.peer, name: machine.name }))
  const json = { recoveryKey: keyFile.recoveryKey, name, members }
  const { id } = await responseJson(client.network.charter.$post({ json }))
  const ended = { tokens: plan.tokens, projects: plan.projects }
  if (output.json) return printJson(output, { network, id, name, members, ended, keyFile: keyFile.file })
  err.line(`${network} is now a managed network with ${count(members.length + 1, 'machine')}`)
  err.line(recoveryKeyNote(keyFile))
  if (members.length === 0) return
  err.line('on each other machine, run:')
  output.out.line(`swarm network upgrade ${id}`)
}

function noteOn({ isVerified, isOutdated }: Pick<Machine, 'isVerified' | 'isOutdated'>): string {
  const notes = [
    isVerified ? [] : 'name not verified',
    isOutdated ? 'sent no report: leave it out if it joined with a token' : []
  ]
  return notes.flat().join('; ')
}

function endingLines({ tokens, projects }: UpgradePlan): string[] {
  return [
    ...(tokens.length === 0 ? [] : [`these join tokens end, and their machines stop: ${tokens.join(', ')}`]),
    ...(projects.length === 0 ? [] : [`these project keys end: ${plain(projects.join(', '))}`])
  ]
}

/** Applies `--without` and `--member` to the node's proposal. @throws UsageError */
function chooseMachines(known: readonly Machine[], flags: UpgradeFlags, ownName: string): Machine[] {
  // A machine that calls itself like the founder must not become hers.
  const nameOf = ({ name, isVerified }: Machine): string =>
    name === ownName && !isVerified ? `${name.slice(0, 24)}-other` : name || ownName
  const chosen = new Map(known.map((machine) => [machine.peer, { ...machine, name: nameOf(machine) }]))
  for (const text of flags.without ?? []) chosen.delete(findMachine(known, text).peer)
  for (const text of flags.member ?? []) {
    const [, name, machineText] = /^(.*?)=(.+)$/.exec(text) ?? []
    if (name === undefined || machineText === undefined)
      throw new UsageError(`--member ${plain(text)} has no machine`, 'write it like --member anna=tower')
    const machine = findMachine(known, machineText)
    chosen.set(machine.peer, { ...machine, name: memberName(name), isVerified: true })
  }
  return [...chosen.values()]
}

/** A whole peer ID may also be that of a machine which this node has never met. @throws UsageError */
function findMachine(known: readonly Machine[], text: string): Machine {
  const claims = known.map((each) => ({ peer: each.peer, name: each.machine, each }))
  const matches = machinesNamed(text, claims).map(({ each }) => each)
  const [match, another] = matches
  if (match !== undefined && another === undefined) return match
  if (PEER_ID.test(text)) return { peer: text, name: '', machine: '', isVerified: true, isOutdated: false }
  throw new UsageError(
    `${matches.length === 0 ? 'no machine that can become a member is' : 'several machines are'} named ${plain(text)}`,
    'use its peer ID, which `swarm status` prints on it'
  )
}
