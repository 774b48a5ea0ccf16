/**
 * `swarm serve key`, `invite`, `join`, `leave`, `open` and `close`: share services with other users, and use theirs.
 */
import { hostname } from 'node:os'
import { commaList } from '../../../core/text/comma-list.ts'
import { responseJson } from '../../http/client.ts'
import type { Listener } from '../../../workloads/serving/address.ts'
import type { KeyView } from '../../../workloads/serving/keys.ts'
import type { Invocation } from '../../command/command.ts'
import { requestCommand, connect } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago, count, dateTime } from '../../format/units.ts'
import { printJson } from '../../terminal/output.ts'
import { ifGiven, time, readInteger } from '../../submit/job/values.ts'

interface LimitFlags {
  requestsPerMinute?: string
  tokensPerDay?: string
  maxRequests?: string
  expires?: string
}

function limitsOf({ requestsPerMinute, tokensPerDay, maxRequests, expires }: LimitFlags) {
  return {
    requestsPerMinute: ifGiven(requestsPerMinute, (value) => readInteger('--requests-per-minute', value, 1, 1e9)),
    tokensPerDay: ifGiven(tokensPerDay, (value) => readInteger('--tokens-per-day', value, 1, 1e15)),
    maxRequests: ifGiven(maxRequests, (value) => readInteger('--max-requests', value, 1, 100_000)),
    expiresAt: ifGiven(expires, (value) => Date.now() + time('--expires', value))
  }
}

export async function addKey(invocation: Invocation<LimitFlags & { service?: string[] }>): Promise<void> {
  const { flags, args, output } = invocation
  const client = await connect(invocation)
  const request = { name: args[0] ?? '', services: commaList((flags.service ?? []).join(',')), ...limitsOf(flags) }
  const created = await responseJson(client.sharing.keys.$post({ json: request }))
  if (output.json) return printJson(output, created)
  output.out.line(created.key)
  const { network, address } = await responseJson(client.services.$get())
  output.err.line(`the key for ${plain(created.name)} is shown only once`)
  if (address === '') return output.err.line('it works once you start a service: swarm serve -- COMMAND')
  output.err.line(
    network === undefined
      ? 'other machines cannot reach the services yet; expose them with: swarm serve open 8080'
      : `  export OPENAI_BASE_URL=${urlOf(network)}/v1 OPENAI_API_KEY=${created.key}`
  )
}

export const listKeys = requestCommand((client) => client.sharing.keys.$get()).telling((list, output) => {
  const keys = list.keys as KeyView[]
  if (keys.length === 0) return output.err.line('no keys yet; create one: swarm serve key add NAME')
  const now = Date.now()
  printTable(output.out, keys, [
    { head: 'NAME', least: 8, cell: ({ name }) => plain(name) },
    { head: 'KIND', leaveOut: 1, cell: ({ kind }) => kind },
    { head: 'SERVICES', least: 8, cell: ({ services }) => services.map(plain).join(', ') || 'all' },
    { head: 'REQUESTS', right: true, cell: ({ requests }) => requests },
    { head: 'TOKENS', right: true, cell: ({ tokens }) => tokens.prompt + tokens.completion },
    { head: 'LAST USED', leaveOut: 2, cell: ({ usedAt }) => (usedAt === undefined ? 'never' : ago(usedAt, now)) },
    {
      head: 'VALID',
      leaveOut: 3,
      cell: ({ expiresAt = Infinity }) =>
        expiresAt === Infinity ? 'always' : expiresAt <= now ? 'expired' : `until ${dateTime(expiresAt)}`
    }
  ])
})

export const removeKey = requestCommand((client, name) =>
  client.sharing.keys[':name'].$delete({ param: { name } })
).telling((_removed, { err }, name) => err.line(`${plain(name)} can no longer use the services`))

export async function invite(invocation: Invocation<LimitFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const [service = '', name = ''] = args
  const client = await connect(invocation)
  const created = await responseJson(client.sharing.invitations.$post({ json: { service, name, ...limitsOf(flags) } }))
  if (output.json) return printJson(output, created)
  output.out.line(created.invitation)
  output.err.line(`send this to ${plain(name)}, who runs: swarm serve join INVITATION`)
  output.err.line('it works for the first node that uses it, whoever that is')
}

export async function join(invocation: Invocation<{ name?: string }>): Promise<void> {
  const { flags, args, output } = invocation
  const client = await connect(invocation)
  const request = { invitation: args[0] ?? '', name: flags.name }
  const joined = await responseJson(client.sharing.joined.$post({ json: request }))
  if (output.json) return printJson(output, joined)
  const { address, key } = await responseJson(client.services.$get())
  const models = joined.models.map(plain)
  output.out.line(`${plain(joined.name)} is available, with ${count(models.length, 'model')}: ${models.join(', ')}`)
  output.err.line(`  export OPENAI_BASE_URL=${address} OPENAI_API_KEY=${key}`)
}

export const leave = requestCommand((client, name) =>
  client.sharing.joined[':name'].$delete({ param: { name }, query: {} })
).telling((_left, { err }, name) => err.line(`${plain(name)} is no longer used`))

export async function openToNetwork(invocation: Invocation<object>): Promise<void> {
  const { args, output } = invocation
  const listener = parseListener(args[0] ?? '')
  const opened = await responseJson((await connect(invocation)).sharing.network.$put({ json: listener }))
  if (output.json) return printJson(output, opened)
  output.out.line(`${urlOf(opened.network ?? listener)}/v1`)
  output.err.line('anyone with a key has access; create one with: swarm serve key add NAME')
  output.err.line('requests to this address are not encrypted, so use it only on a trusted network')
}

export const closeToNetwork = requestCommand((client) => client.sharing.network.$delete()).telling((_closed, { err }) =>
  err.line('the services are now accessible only from this machine and invited nodes')
)

/** `8080` listens on all of this machine's addresses, and `192.168.1.5:8080` on just one. */
export function parseListener(text: string): Listener {
  const [, host = '0.0.0.0', digits = ''] = /^(?:(.+):)?(\d{1,5})$/.exec(text) ?? []
  const port = Number(digits)
  if (digits === '' || port < 1 || port > 65_535)
    throw new UsageError(`'${text}' is not a valid listen address; use a port, like 8080, or 192.168.1.5:8080`)
  return { host: host.replaceAll(/[[\]]/g, ''), port }
}

function urlOf({ host, port }: Listener): string {
  if (host === '0.0.0.0' || host === '::') return `http://${hostname()}:${port}`
  return `http://${host.includes(':') ? `[${host}]` : host}:${port}`
}
