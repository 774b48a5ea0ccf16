/** `swarm provider deputies`: the deputies that this machine runs for others. */
import type { HostedDeputyView } from '../../../deputies/host/schema.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago, bytes, count, shortPeer } from '../../format/units.ts'
import { responseJson } from '../../http/client.ts'
import { printJson, warn } from '../../terminal/output.ts'

const PORT_COLUMN = { head: 'PORT', cell: ({ port }: HostedDeputyView) => port ?? '' }

export async function listDeputies(invocation: Invocation<object>): Promise<void> {
  const { output } = invocation
  const list = await responseJson((await connect(invocation)).provider.deputies.$get())
  if (output.json) return printJson(output, list)
  const { allowed, ports, problem, deputies, maxDeputies, memoryMib, quotaBytes } = list
  if (deputies.length > 0)
    printTable(output.out, deputies, [
      { head: 'USER', least: 8, cell: ({ name }) => plain(name) },
      { head: 'MACHINE', cell: ({ user }) => shortPeer(user) },
      { head: 'DISK', cell: ({ usedBytes }) => bytes(usedBytes) },
      { head: 'RESULTS', cell: ({ uncollected }) => uncollected },
      ...(deputies.some(({ port }) => port !== undefined) ? [PORT_COLUMN] : []),
      { head: 'CONTACT', cell: ({ contactAt }) => ago(contactAt, Date.now()) },
      { head: 'STATE', cell: ({ state, why }) => (why === undefined ? state : `${state}: ${plain(why)}`) }
    ])
  const limits = `${bytes(memoryMib * 2 ** 20)} of memory and ${bytes(quotaBytes)} of disk each`
  output.err.line(
    allowed === 'off'
      ? 'this machine runs no deputies; to allow them: swarm provider set --deputies friends (or members)'
      : `${deputies.length} of ${maxDeputies} deputies for ${allowed}, with ${limits}`
  )
  if (ports !== 'none') output.err.line(`their services may use the ports ${plain(ports)}`)
  if (problem !== undefined) warn(output.err, `this machine cannot isolate a deputy: ${problem}`)
}

export async function removeDeputies(invocation: Invocation<object>): Promise<void> {
  const { args, output } = invocation
  const client = await connect(invocation)
  const param = { who: encodeURIComponent(args[0] ?? '') }
  const { removed } = await responseJson(client.provider.deputies[':who'].$delete({ param }))
  if (output.json) return printJson(output, { removed })
  for (const deputy of removed) output.err.line(removalText(deputy))
  output.err.line('its user gets a new one with her next submission, unless you remove or ban her')
}

function removalText({ name, user, state, uncollected }: HostedDeputyView): string {
  const losses = [
    ...(state === 'busy' ? ['its unfinished work'] : []),
    ...(uncollected > 0 ? [count(uncollected, 'uncollected result')] : [])
  ]
  return `deleted the deputy of ${plain(name)} (${shortPeer(user)})${losses.length > 0 ? `, with ${losses.join(' and ')}` : ''}`
}
