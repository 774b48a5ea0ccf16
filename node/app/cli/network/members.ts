/** `swarm network invite`, `members` and `remove`. */
import type { ChangedMachine, MembersChanged, MembersView } from '../../../jobs/members/schema.ts'
import { resolveName } from '../../../jobs/people/names.ts'
import { MEMBER_PREFIX } from '../../../core/text/only.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { OUTDATED_MEMBERS_WARNING } from '../../format/machines.ts'
import { table } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { count, DAY_MS, dateTime, shortPeer } from '../../format/units.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { time } from '../../submit/job/values.ts'
import { printJson, type Sink, warn } from '../../terminal/output.ts'
import { printInvitation } from '../../terminal/print-invitation.ts'
import { confirmOrThrow } from './confirm.ts'
import { memberName } from './founder.ts'
import { printLanOnlyNote } from './public-node.ts'

const DEFAULT_INVITATION_TTL_MS = 7 * DAY_MS
const MAX_NAMED_UNCONFIRMED = 20

export async function inviteMember(invocation: Invocation<{ expires?: string }>): Promise<void> {
  const { flags, args, output } = invocation
  const name = memberName(args[0] ?? '')
  const ttlMs =
    flags.expires === undefined ? DEFAULT_INVITATION_TTL_MS : time('--expires', flags.expires, ['1m', '365d'])
  const expiresAt = Date.now() + ttlMs
  const client = await connect(invocation)
  const { members } = await responseJson(client.network.members.$get())
  const { invitation } = await responseJson(client.network.invitations.$post({ json: { name, expiresAt } }))
  if (output.json) return printJson(output, { name, invitation, expiresAt })
  const { err } = output
  await printInvitation(output, invitation)
  const isKnown = members.some((member) => member.name === name)
  err.line(`send this to ${name}, who runs${isKnown ? ' on the additional machine' : ''}: swarm join INVITATION`)
  err.line(`it admits one machine until ${dateTime(expiresAt)}, while this node is online`)
  printLanOnlyNote(err, await responseJson(client.status.$get()))
}

export async function listMembers(invocation: Invocation<{ all?: true }>): Promise<void> {
  const { flags, output } = invocation
  const client = await connect(invocation)
  const view = await responseJson(client.network.members.$get())
  if (output.json) return printJson(output, view)
  const machineNames = await machineNamesOf(client)
  const machine = (peer: string): string[] => [plain(machineNames.get(peer) ?? ''), shortPeer(peer)]
  const rows = [
    ...view.members.map((each) => [
      each.name,
      stateOf(each),
      ...machine(each.peer),
      dateTime(each.admittedAt),
      each.byName
    ]),
    ...view.invitations.map(({ name, expiresAt, byName }) => [
      name,
      'invited',
      '',
      '',
      `until ${dateTime(expiresAt)}`,
      byName
    ]),
    ...(flags.all === true ? view.removed : []).map(({ name, peer, removedAt, byName }) => [
      name,
      'removed',
      ...machine(peer),
      dateTime(removedAt),
      byName
    ])
  ]
  const columns = [
    { head: 'NAME', least: 8 },
    { head: 'STATE' },
    { head: 'MACHINE', least: 8 },
    { head: 'PEER' },
    { head: 'SINCE', leaveOut: 2 },
    { head: 'BY', leaveOut: 1 }
  ]
  output.out.line(table(output.out, columns, rows))
  if (view.mayBeOutdated) warn(output.err, OUTDATED_MEMBERS_WARNING)
  if (view.members.every(({ enforces }) => enforces)) return
  const { membership } = await responseJson(client.status.$get())
  output.err.line('a machine that enforces nothing still serves removed members; update it, and run there:')
  output.err.line(`  swarm network upgrade ${membership?.id}`)
}

function stateOf({ isAdmin, enforces }: MembersView['members'][number]): string {
  const role = isAdmin ? 'admin' : 'member'
  return enforces ? role : `${role}, enforces nothing`
}

/** What machines call themselves. */
async function machineNamesOf(client: ApiClient): Promise<Map<string, string>> {
  const { machines } = await responseJson(client.machines.$get())
  return new Map(machines.map(({ peer, name }) => [peer, name]))
}

export async function removeMember(invocation: Invocation<{ undo?: true; yes?: true }>): Promise<void> {
  const { flags, args, output } = invocation
  const [who = ''] = args
  const client = await connect(invocation)
  const member = client.network.members[':who']
  if (flags.undo !== true) await confirmIfLastPublicNode(invocation, client, who)
  const request = { param: { who } }
  const result = await responseJson(flags.undo === true ? member.$put(request) : member.$delete(request))
  if (output.json) return printJson(output, result)
  const { machines, invitations } = result
  const ended = [count(machines.length, 'machine'), ...(invitations > 0 ? [count(invitations, 'open invitation')] : [])]
  if (flags.undo === true) output.err.line(`${plain(who)} is a member again, with ${count(machines.length, 'machine')}`)
  else if (machines.length + invitations === 0) output.err.line(`${plain(who)} is removed already`)
  else {
    const undo = machines.every(({ name }) => name === '') ? '' : `; to undo: swarm network remove ${plain(who)} --undo`
    output.err.line(`removed ${plain(who)}, with ${ended.join(' and ')}${undo}`)
  }
  for (const machine of machines) output.err.line(`  ${machineText(machine)}`)
  printConfirmations(output.err, result)
}

/** Such as `anna's tower (…VEeWJnVQ)`. */
export function machineText({ name, machine, peer }: ChangedMachine): string {
  const hasOwnName = machine !== '' && machine !== name
  return `${name === '' ? '' : `${name}'s `}${hasOwnName ? plain(machine) : 'machine'} (${shortPeer(peer)})`
}

/** Members behind NAT reach each other only through a public node. */
async function confirmIfLastPublicNode(
  invocation: Invocation<{ yes?: true }>,
  client: ApiClient,
  who: string
): Promise<void> {
  const { isPublic, relays } = (await responseJson(client.status.$get())).reach
  if (isPublic || relays.length === 0) return
  const { members } = await responseJson(client.network.members.$get())
  const known = members.map(({ peer, name }) => ({ peer, member: MEMBER_PREFIX + name }))
  const leaving = resolveName(who, known)?.peers ?? []
  if (!relays.every((relay) => leaving.some((peer) => relay.includes(peer)))) return
  const warning = `${plain(who)} has the only public node that this machine uses; without one, machines in different LANs cannot connect`
  await confirmOrThrow(invocation, [warning], `Remove ${plain(who)}?`)
}

export function printConfirmations(
  err: Sink,
  { confirmed, unconfirmed }: Pick<MembersChanged, 'confirmed' | 'unconfirmed'>
): void {
  if (confirmed + unconfirmed.length === 0) return
  err.line(`${confirmed} of ${count(confirmed + unconfirmed.length, 'other machine')} confirmed`)
  const outcomes = {
    unreachable: 'not reached; it acts as before until it meets an informed member',
    outdated: 'has not upgraded, so it enforces nothing'
  }
  for (const machine of unconfirmed.slice(0, MAX_NAMED_UNCONFIRMED))
    err.line(`  ${machineText(machine)}: ${outcomes[machine.reason]}`)
  if (unconfirmed.length > MAX_NAMED_UNCONFIRMED)
    err.line(`  and ${unconfirmed.length - MAX_NAMED_UNCONFIRMED} more; repeat the command with --json for all`)
}
