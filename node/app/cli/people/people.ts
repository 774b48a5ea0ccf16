/** `swarm invite`, `join`, `friends`, `friend remove`, `ban` and `unban`: manage who can run jobs on this machine. */
import { asRoot } from '../../../core/installation.ts'
import { knownNetwork } from '../../../core/networks/networks.ts'
import { LET_FRIENDS_IN, servesFriends } from '../../../core/offering/allowed.ts'
import { FRIEND_NAME } from '../../../core/text/only.ts'
import type { Friend } from '../../../jobs/people/people.ts'
import { isDirect } from '../../../network/direct.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { Invocation } from '../../command/command.ts'
import { requestCommand, connect, findNode, type NodeLocation } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { table } from '../../format/table.ts'
import { balanceText } from '../../format/earnings.ts'
import { plain } from '../../format/text.ts'
import { count, DAY_MS, dateTime } from '../../format/units.ts'
import type { NetworkTarget } from '../network/enter.ts'
import { acceptedBy } from '../own-node/status.ts'
import { printJson, type Sink } from '../../terminal/output.ts'
import { printInvitation } from '../../terminal/print-invitation.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'
import { time } from '../../submit/job/values.ts'
import { pastedToken } from '../../../core/text/pasted.ts'
import { entryAllowing } from '../provider/allowing.ts'
import { warnOfRunningJobs } from './running-jobs.ts'

interface JoinFlags {
  name?: string
  yes?: true
}

const DEFAULT_INVITATION_TTL_MS = 7 * DAY_MS

export async function inviteFriend(invocation: Invocation<{ expires?: string }>): Promise<void> {
  const { flags, args, output } = invocation
  const [name = ''] = args
  if (/^swarm(:|-(friend|token)-)/.test(name))
    throw new UsageError('this is an invitation, not a name', 'to accept it: swarm join INVITATION')
  checkFriendName(name)
  const ttlMs =
    flags.expires === undefined ? DEFAULT_INVITATION_TTL_MS : time('--expires', flags.expires, ['1m', '365d'])
  const expiresAt = Date.now() + ttlMs
  const client = await ensureLocalNode(invocation)
  const { invitation } = await responseJson(client.people.invitations.$post({ json: { name, expiresAt } }))
  if (output.json) return printJson(output, { name, invitation, expiresAt })
  const { err } = output
  await printInvitation(output, invitation)
  err.line(`send this to ${plain(name)}, who runs: swarm join INVITATION`)
  const { network, networkMark, membership, provider } = await responseJson(client.status.$get())
  if (membership !== undefined)
    err.line(
      `it works only on a machine that is a member of ${network}; an admin adds one with: swarm network invite ${plain(name)}`
    )
  else if (networkMark !== undefined)
    err.line(`it also lets ${plain(name)} join this node's private network, ${network}; that part never expires`)
  if (!servesFriends(provider.settings.allow))
    err.line(
      `friends cannot run jobs here yet because this machine accepts only your jobs; allow them with: ${LET_FRIENDS_IN}`
    )
  err.line(
    `it is valid for one machine until ${dateTime(expiresAt)}; invite ${plain(name)} again for each additional machine`
  )
}

/** Accepts an invitation from a friend, to a private network or to a service, or the name of a network. */
export async function join(invocation: Invocation<JoinFlags>): Promise<void> {
  const { flags, args, output } = invocation
  // A chat app may have split the invitation across lines.
  const invitation = pastedToken(args.join(''))
  if (invitation.startsWith('swarm-token-'))
    throw new UsageError('this is a join token, not an invitation', 'set SWARM_JOIN_TOKEN to it and run: swarm start')
  if (invitation.startsWith('swarm-invitation-')) {
    const { join: joinService } = await import('../serve/share.ts')
    return await joinService({ ...invocation, args: [invitation] })
  }
  if (invitation.startsWith('/'))
    throw new UsageError('this is an address, not an invitation', 'join through it: swarm start --bootstrap ADDRESS')
  const { isForNetwork, joinNetwork } = await import('../network/join.ts')
  if (isForNetwork(invitation)) return await joinNetwork(invocation, invitation)
  if (flags.name !== undefined) checkFriendName(flags.name)
  const json = { invitation, ...(flags.name === undefined ? {} : { name: flags.name }) }
  const { client, friend } = await inNetworkOfFriend(invitation, invocation, async () => {
    const client = await ensureLocalNode(invocation)
    return { client, friend: (await responseJson(client.people.friends.$post({ json }))) as Friend }
  })
  if (output.json) return printJson(output, friend)
  const { provider } = await responseJson(client.status.$get())
  const name = plain(friend.name)
  output.err.line(`you and ${name} are now friends: your jobs can run on ${name}'s machine`)
  const { offering, allow } = provider.settings
  const reason = offering
    ? `this machine accepts only your jobs; allow friends with: ${LET_FRIENDS_IN}`
    : plain(provider.notOffered ?? `start the node as root with: ${asRoot('start')}`)
  output.err.line(
    offering && servesFriends(allow)
      ? `${name} can run jobs here; to change that: swarm friend remove ${name}`
      : `${name} cannot run jobs here yet: ${reason}`
  )
  const { askDefaultAudience } = await import('../network/questions.ts')
  await askDefaultAudience(client, output, flags.yes !== true)
  await (await import('../network/shown-name.ts')).askToShowName(invocation)
}

/**
 * The node validates the name too, but by then it may already have been started or switched to the friend's network.
 */
function checkFriendName(name: string): void {
  if (FRIEND_NAME.test(name)) return
  throw new UsageError(
    `'${plain(name)}' is not accepted as a friend's name`,
    'use 1 to 32 letters, digits, dots, dashes or underscores'
  )
}

/** Switches the local node to the friend's network if the user agrees, and back again if `attempt` fails. */
async function inNetworkOfFriend<T>(
  invitation: string,
  invocation: Invocation<JoinFlags>,
  attempt: () => Promise<T>
): Promise<T> {
  const { decodeFriendInvitation, membersOnly } = await import('../../../jobs/people/friend-text.ts')
  const { network: name, secret, managed, addrs } = decodeFriendInvitation(invitation)
  const node = await findNode(invocation.flags, invocation.env)
  if (managed !== undefined && knownNetwork(node.dataDir, name)?.id !== managed.id) throw membersOnly(name)
  const direct = addrs.filter(isDirect)
  // `closed` holds the secret and addresses of a private network.
  const target = { name, closed: secret && { secret, addresses: direct } }
  if (await isInTargetNetwork(node, target)) return await attempt()
  const isNetworkUnconfigured = node.sources.network === 'default' && !(await isAlive(node.socket))
  // If the user declines, stay in this network. The node then rejects the invitation, with a hint.
  if (!isNetworkUnconfigured && !(await confirmNetworkSwitch(invocation, node, target))) return await attempt()
  const { tryNetwork } = await import('../network/enter.ts')
  return await tryNetwork(invocation, target, attempt)
}

async function isInTargetNetwork({ socket, dataDir, config }: NodeLocation, target: NetworkTarget): Promise<boolean> {
  const { isInNetwork } = await import('../network/enter.ts')
  if (await isAlive(socket)) return isInNetwork(await responseJson(apiClient(socket).status.$get()), dataDir, target)
  return config.network === target.name && target.closed === undefined
}

async function confirmNetworkSwitch(
  { flags, output }: Invocation<JoinFlags>,
  { config }: NodeLocation,
  { name }: NetworkTarget
): Promise<boolean> {
  if (flags.yes === true) return true
  if (!canAsk(output)) return false
  const question = `Your friend's node is in the network ${name}, and this one is in ${config.network}. A node can be in only one network at a time. Switch networks? [y/N]`
  return (await askConsent(output.err, question, YES_NO, false, new AbortController().signal)) ?? false
}

/**
 * Starts the local node if needed, and waits until it knows its addresses. If possible, a new node starts as a
 * provider, so that it can run friends' jobs.
 */
async function ensureLocalNode(invocation: Invocation<object>) {
  const { ensureNode, waitForAddresses } = await import('../../connection/background.ts')
  const node = await findNode(invocation.flags, invocation.env)
  const { decideWhetherToOffer } = await import('../network/sandbox-consent.ts')
  const offers = await decideWhetherToOffer(node, invocation)
  const client = await ensureNode(node, invocation, { offers })
  await waitForAddresses(client, node, invocation.output.err)
  return client
}

export const listFriends = requestCommand((client) => client.people.$get()).telling(
  ({ friends, bans, invitations }, output) => {
    if (friends.length + bans.length + invitations.length === 0)
      return output.err.line('no friends yet; invite one: swarm invite NAME')
    const banned = new Set(bans.map(({ name }) => name))
    const bannedStrangers = bans.filter(({ name }) => !friends.some((friend) => friend.name === name))
    const rows = [
      ...friends.map(({ name, machines, sinceAt }) => [
        plain(name),
        banned.has(name) ? 'banned' : 'friend',
        dateTime(sinceAt),
        machines.map(({ peer }) => peer).join(' ')
      ]),
      ...bannedStrangers.map(({ name, peers, sinceAt }) => [plain(name), 'banned', dateTime(sinceAt), peers.join(' ')]),
      ...invitations.map(({ name, createdAt, expiresAt }) => [
        plain(name),
        'invited',
        dateTime(createdAt),
        `until ${dateTime(expiresAt)}`
      ])
    ]
    const columns = [
      { head: 'NAME', least: 8 },
      { head: 'STATE' },
      { head: 'SINCE' },
      { head: 'MACHINES', leaveOut: 1 }
    ]
    output.out.line(table(output.out, columns, rows))
  }
)

export async function removeFriend(invocation: Invocation<object>): Promise<void> {
  const { args, output } = invocation
  const [who = ''] = args
  const client = await connect(invocation)
  const friend = await responseJson(client.people.friends[':who'].$delete({ param: { who } }))
  await warnOfRunningJobs(client, output.err)
  const { unpaid: allUnpaid } = await responseJson(client.earnings.$get())
  const unpaid = allUnpaid.filter(({ peers = [] }) => friend.machines.some(({ peer }) => peers.includes(peer)))
  if (output.json) return printJson(output, { ...friend, unpaid })
  const { settings, strangersRefused } = await responseJson(client.provider.$get())
  const machines = friend.machines.map(({ peer }) => peer)
  const cover = await entryAllowing(client, acceptedBy(settings.allow, strangersRefused), machines)
  output.err.line(
    cover === undefined
      ? `jobs from ${plain(friend.name)} are no longer accepted; running jobs continue`
      : `${plain(friend.name)} is no longer a friend, but this machine still accepts jobs from ${plain(cover)}; see \`swarm ban\``
  )
  for (const { month, name, totals } of unpaid) {
    const who = FRIEND_NAME.test(name) ? name : `'${name}'`
    output.err.line(
      plain(`${month}: ${balanceText(name, totals)}; for a statement: swarm bill ${who} --month ${month}`)
    )
  }
}

export async function ban(invocation: Invocation<{ endJobs?: boolean }>): Promise<void> {
  const { flags, args, output } = invocation
  const [who = ''] = args
  const client = await connect(invocation)
  const result = await responseJson(client.people.bans.$post({ json: { who, endJobs: flags.endJobs === true } }))
  const { running } = result
  const name = plain(result.ban.name)
  const shouldStopJobs =
    flags.endJobs === true || (running.length > 0 && (await confirmStopJobs(output.err, name, running, flags)))
  if (shouldStopJobs && flags.endJobs !== true)
    await responseJson(client.people.bans.$post({ json: { who, endJobs: true } }))
  await warnOfRunningJobs(client, output.err)
  const { revokeOnHosts } = await import('../serve/ban.ts')
  const withdrawn = [...new Set([...result.withdrawn, ...(await revokeOnHosts(invocation, result.ban))])]
  if (output.json) return printJson(output, { ...result, withdrawn, ended: shouldStopJobs ? running : [] })
  output.err.line(
    `${name} can no longer run jobs here and gets none of your new jobs, even after a restart; to undo: swarm unban ${name}`
  )
  if (running.length > 0)
    output.err.line(
      shouldStopJobs
        ? `${count(running.length, 'job')} can save a checkpoint and will then stop`
        : `${running.join(', ')} still running`
    )
  for (const key of withdrawn) output.err.line(`${plain(key)} can no longer use your services`)
  const { settings, strangersRefused } = await responseJson(client.provider.$get())
  if (settings.allow.includes('*') && strangersRefused === undefined)
    output.err.line('this machine accepts jobs from everyone, so a banned user can return with a new key; see --allow')
}

async function confirmStopJobs(
  err: Sink,
  name: string,
  jobs: string[],
  { endJobs }: { endJobs?: boolean }
): Promise<boolean> {
  if (endJobs === false || !canAsk({ err, json: false })) return false
  const { askYesNo } = await import('../run/progress/confirm.ts')
  const question = `${name} has ${count(jobs.length, 'job')} running here. Stop them? They can save a checkpoint first.`
  return await askYesNo(err, question, false, new AbortController().signal)
}

export const unban = requestCommand((client, who) => client.people.bans[':who'].$delete({ param: { who } })).telling(
  (liftedBan, { err }) => err.line(`${plain(liftedBan.name)} is no longer banned`)
)
