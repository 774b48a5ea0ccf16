/** `swarm deputy`, `hosts`, `use` and `remove`. */
import type { DeputyView, HostOffer, LostWork } from '../../../deputies/own/schema.ts'
import { KEEP_DAYS } from '../../../deputies/wire.ts'
import type { Invocation } from '../../command/command.ts'
import { CliError, UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { printFields, printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago, bytes, count, shortPeer } from '../../format/units.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'

const REPORT_WAIT_MS = 5000
const PROMPT_TIMEOUT_MS = 10 * 60_000
const OWNER_ADVICE = 'its owner can allow it: swarm provider set --deputies friends (or members)'

type Confirmed = Invocation<{ yes?: true }>

export async function showDeputy(invocation: Invocation<object>): Promise<void> {
  const { output } = invocation
  const deputy = await fetchDeputy(await connectToNetwork(invocation))
  if (output.json) return printJson(output, { deputy })
  if (deputy === undefined) return output.err.line('you have no deputy; `swarm deputy hosts` lists who would run one')
  const { host, report, terms, usedBytes = 0, lost = [] } = deputy
  printFields(output.out, {
    host: `${plain(host.name)} (${shortPeer(host.peer)})`,
    state: stateText(deputy),
    results: `${report?.uncollected.filter(({ deletesAt }) => deletesAt > Date.now()).length ?? 0} not collected`,
    ...(terms && { disk: `${bytes(usedBytes)} of ${bytes(terms.quotaBytes)}` }),
    lost: lost.map(lostText).join('\n')
  })
  for (const warning of deputy.warnings) warn(output.err, plain(warning))
}

export async function listHosts(invocation: Invocation<object>): Promise<void> {
  const { output } = invocation
  const client = await connectToNetwork(invocation)
  const { hosts } = await responseJson(client.deputy.hosts.$get({ query: {} }))
  if (output.json) return printJson(output, { hosts })
  if (hosts.length === 0) return output.err.line('no other machine of yours, a friend or a member is online')
  printTable(output.out, hosts, [
    { head: 'HOST', least: 8, cell: ({ name }) => plain(name) },
    { head: 'PEER', cell: ({ peer }) => shortPeer(peer) },
    {
      head: 'OFFER',
      cell: ({ terms, why = '' }) => (terms ? `a deputy with ${bytes(terms.quotaBytes)} of disk` : plain(why))
    }
  ])
  output.err.line(
    hosts[0]?.terms ? 'choose one: swarm deputy use HOST' : `choose a machine that stays on; ${OWNER_ADVICE}`
  )
}

export async function useHost(invocation: Invocation<{ yes?: true; logins?: true }>): Promise<void> {
  const { args, flags, output } = invocation
  const client = await connectToNetwork(invocation)
  const { hosts } = await responseJson(client.deputy.hosts.$get({ query: { host: args[0] ?? '' } }))
  const { peer, terms, why = '', ...offer } = hosts[0] as HostOffer
  const name = plain(offer.name)
  if (terms === undefined) throw new UsageError(`${name} ${plain(why)}`, '`swarm deputy hosts` lists who would run one')
  const { deputy: current } = await responseJson(client.deputy.$get({ query: {} }))
  // With another host, the node refuses below.
  if (current === undefined) {
    output.err.line(`${name} (${shortPeer(peer)}) will manage your detached work.`)
    output.err.line('Its owner can read its code, data, variables and results, and the names of your friends.')
    output.err.line('They can run jobs in your name until you remove the deputy, but cannot spend your money.')
    await confirm(invocation, 'Continue?', 'nothing was handed over')
  }
  let { deputy } = await responseJson(client.deputy.$put({ json: { host: peer } }))
  if (flags.logins === true) {
    const json = { bucket: true, hub: true, registry: true }
    deputy = (await responseJson(client.deputy.logins.$put({ json }))).deputy
  }
  if (output.json) return printJson(output, { deputy })
  output.err.line(`your deputy is on ${name}; work that you submit with --detach continues while this machine is off`)
  if (flags.logins === true) output.err.line(`${name} gets the logins that your work needs, until that work ends`)
  output.err.line(`it has ${bytes(terms.quotaBytes)} of disk, and keeps results for ${KEEP_DAYS} days`)
}

export async function removeDeputy(invocation: Confirmed): Promise<void> {
  const { output } = invocation
  const client = await connectToNetwork(invocation)
  const deputy = await fetchDeputy(client)
  const losses = deputy === undefined ? [] : lossesOf(deputy)
  for (const loss of losses) warn(output.err, loss)
  if (losses.length > 0) await confirm(invocation, 'Remove it anyway?', 'your deputy was not removed')
  const removed = await responseJson(client.deputy.$delete())
  if (output.json) return printJson(output, removed)
  const name = plain(removed.host.name)
  output.err.line(
    removed.isDeleted
      ? `${name} has deleted your deputy, and its key is revoked`
      : `the key is revoked; ${name} does not respond, and deletes your deputy once this node reaches it`
  )
}

function lossesOf({ host, state, report }: DeputyView): string[] {
  const results = (report?.uncollected ?? []).filter(({ deletesAt }) => deletesAt > Date.now())
  const names = plain(results.map(({ name, id }) => name || id).join(', '))
  return [
    ...(state === 'silent' ? [`${plain(host.name)} does not respond, so your deputy may have results`] : []),
    ...(report?.isBusy === true ? ['your deputy has unfinished work, which would be cancelled'] : []),
    ...(results.length > 0 ? [`${count(results.length, 'uncollected result')} would be deleted: ${names}`] : [])
  ]
}

function lostText({ kind, id, name, hasEnded }: LostWork): string {
  const title = name === '' || name === id ? id : `${name} (${id})`
  return plain(`${kind} ${title}, ${hasEnded ? 'not collected' : 'unfinished'}`)
}

function stateText({ state, why = '', report, seenAt }: DeputyView): string {
  if (state === 'silent') return `its host does not respond; last seen ${ago(seenAt, Date.now())}`
  if (state === 'refused') return `its host ${plain(why)}`
  return report?.isBusy === true ? 'working' : 'idle'
}

/** @throws CliError unless the user agrees */
async function confirm({ flags, output }: Confirmed, question: string, problem: string): Promise<void> {
  if (flags.yes === true) return
  if (!canAsk(output)) throw new UsageError(problem, 'to agree without a prompt, add --yes')
  const timeout = AbortSignal.timeout(PROMPT_TIMEOUT_MS)
  if ((await askConsent(output.err, `${question} [y/N]`, YES_NO, false, timeout)) !== true)
    throw new CliError(ExitCode.stopped, 'ERR_NO_ANSWER', problem, '')
}

async function fetchDeputy(client: ApiClient): Promise<DeputyView | undefined> {
  return (await responseJson(client.deputy.$get({ query: { waitMs: String(REPORT_WAIT_MS) } }))).deputy
}

async function connectToNetwork(invocation: Invocation<object>): Promise<ApiClient> {
  const node = await findNode(invocation.flags, invocation.env)
  const client = await ensureNode(node, invocation)
  await waitForProviders(client, node, invocation.output.err)
  return client
}
