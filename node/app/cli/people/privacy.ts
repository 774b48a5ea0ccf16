/**
 * `swarm only` sets which providers may run, and so see, this node's jobs. `swarm own` marks machines as the user's
 * own, for `--only mine`.
 */
import { ANYONE } from '../../../core/text/only.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode } from '../../connection/connect.ts'
import { effectiveOnly } from '../../connection/only-setting.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { printJson } from '../../terminal/output.ts'
import { warnOfRunningJobs } from './running-jobs.ts'

const STRANGERS_SEE_PATHS =
  'strangers see the paths of your project and your home, which usually contain your user name; --no-in-place hides them'

export async function only(invocation: Invocation<object>): Promise<void> {
  const { args, output } = invocation
  const [who] = args
  const client = await connectToNode(invocation)
  const setting = await (who === undefined
    ? responseJson(client.privacy.$get())
    : responseJson(client.privacy.$put({ json: { only: who } })))
  if (output.json) return printJson(output, setting)
  if (who === undefined) return output.out.line(plain(await effectiveOnly(client)))
  output.err.line(
    `new jobs without --only go to: ${plain(setting.only)}; submitted jobs stay where they are, and workloads also keep the rule that they started with`
  )
  if (setting.only === ANYONE) output.err.line(STRANGERS_SEE_PATHS)
}

export async function listOwn(invocation: Invocation<object>): Promise<void> {
  const client = await connectToNode(invocation)
  printOwnMachines(invocation, await responseJson(client.people.own.$get()))
}

export async function addOwn(invocation: Invocation<object>): Promise<void> {
  const [who = ''] = invocation.args
  const client = await connectToNode(invocation)
  printOwnMachines(invocation, await responseJson(client.people.own[':who'].$put({ param: { who } })))
}

export async function removeOwn(invocation: Invocation<object>): Promise<void> {
  const [who = ''] = invocation.args
  const client = await connectToNode(invocation)
  printOwnMachines(invocation, await responseJson(client.people.own[':who'].$delete({ param: { who } })))
  await warnOfRunningJobs(client, invocation.output.err)
}

function printOwnMachines(
  { output }: Invocation<object>,
  ownMachines: { machines: Array<{ peer: string; friend?: string }> }
): void {
  if (output.json) return printJson(output, ownMachines)
  if (ownMachines.machines.length === 0)
    return output.err.line('only this node counts as yours; add another machine with: swarm own add NAME')
  printTable(output.out, ownMachines.machines, [
    { head: 'NAME', least: 8, cell: ({ friend = '' }) => plain(friend) },
    { head: 'PEER ID', cell: ({ peer }) => peer }
  ])
}

async function connectToNode(invocation: Invocation<object>): Promise<ApiClient> {
  return await ensureNode(await findNode(invocation.flags, invocation.env), invocation)
}
