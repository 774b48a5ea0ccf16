/**
 * `swarm serve key`, `invite`, `join`, `leave`, `open` and `close`: share services with other users, and use theirs.
 */
import { hostname } from 'node:os'
import { commaList } from '../../../core/text/comma-list.ts'
import { responseJson } from '../../http/client.ts'
import type { Listener } from '../../../workloads/serving/address.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago, count, dateTime, listed } from '../../format/units.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import type { KeyView } from '../../../workloads/serving/keys.ts'
import { printJson, type Sink } from '../../terminal/output.ts'
import { ifGiven, time, readInteger } from '../../submit/job/values.ts'
import { DEPUTY, HERE } from '../../remote/commands.ts'
import type { ServicePlaces } from '../../remote/services/places.ts'
import { isOwnerKey } from '../../remote/services/access.ts'
import { refuseOwnerKey } from './owner-key.ts'
import { assertAnswered, assertConfirmed, openPlaces, type PlaceFlags, reportUnreachable } from './places.ts'

interface LimitFlags extends PlaceFlags {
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

/** A port and its keys belong to one node: the first place of these services, or of all. */
function placeOfPort(places: ServicePlaces, { on }: PlaceFlags, services: readonly string[] = []): string {
  if (on !== undefined) return on
  const firsts = [...new Set((services.length > 0 ? services : places.names).map((name) => places.meant(name)[0]))]
  if (firsts.length <= 1) return firsts[0] ?? HERE
  throw new UsageError(
    `the services run on ${listed(firsts.map((first) => places.label(first)))}, and each place has its own port and keys`,
    `add ${firsts.map((first) => `--on ${first}`).join(' or ')}`
  )
}

export async function addKey(invocation: Invocation<LimitFlags & { service?: string[] }>): Promise<void> {
  const { flags, args, output } = invocation
  const json = { name: args[0] ?? '', services: commaList((flags.service ?? []).join(',')), ...limitsOf(flags) }
  refuseOwnerKey(json.name)
  await using places = await openPlaces(invocation)
  const on = placeOfPort(places, flags, json.services)
  const created = await places.ask(on, async (client) => {
    await places.noteAccess(on, 'keys', true)
    return await responseJson(client.sharing.keys.$post({ json }))
  })
  if (output.json) return printJson(output, created)
  output.out.line(created.key)
  const { network, address } = await places.ask(on, (client) => responseJson(client.services.$get()))
  const onFlag = flags.on === undefined ? '' : ` --on ${on}`
  output.err.line(`the key for ${plain(created.name)} is shown only once`)
  if (address === '') return output.err.line(`it works once you start a service: swarm serve${onFlag} -- COMMAND`)
  output.err.line(
    network === undefined
      ? `other machines cannot reach the services yet; expose them with: swarm serve open 8080${onFlag}`
      : `  export OPENAI_BASE_URL=${urlOf(network, hostnameOf(places, on))}/v1 OPENAI_API_KEY=${created.key}`
  )
}

export async function listKeys(invocation: Invocation<PlaceFlags>): Promise<number> {
  const { flags, output } = invocation
  await using places = await openPlaces(invocation, { isForKeys: true })
  const asked = flags.on === undefined ? await places.withAccess(['keys']) : [flags.on]
  const responses = await places.askEach(asked, (client) => responseJson(client.sharing.keys.$get()))
  assertAnswered(responses)
  const unreachable = reportUnreachable(output.err, places, responses.failed)
  const keys = responses.answered.flatMap(({ on, value }) =>
    value.keys.filter(({ name }) => !isOwnerKey(name)).map((key) => ({ ...key, ...(on !== HERE && { on }) }))
  )
  const isComplete = responses.failed.length === 0
  if (output.json) printJson(output, { keys, ...unreachable })
  else if (keys.length > 0) printKeys(output.out, places, keys)
  else if (isComplete) output.err.line('no keys yet; create one: swarm serve key add NAME')
  return isComplete ? ExitCode.ok : ExitCode.badResult
}

function printKeys(out: Sink, places: ServicePlaces, keys: ReadonlyArray<KeyView & PlaceFlags>): void {
  const whereColumn = { head: 'WHERE', cell: (key: PlaceFlags) => places.whereText(key) }
  const now = Date.now()
  printTable(out, keys, [
    { head: 'NAME', least: 8, cell: ({ name }) => plain(name) },
    ...(keys.some(({ on }) => on !== undefined) ? [whereColumn] : []),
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
}

/** `--on` only adds a place, so that a guest never keeps access by oversight. */
export async function removeKey(invocation: Invocation<PlaceFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const param = { name: args[0] ?? '' }
  const name = plain(param.name)
  refuseOwnerKey(param.name)
  await using places = await openPlaces(invocation, { isForKeys: true })
  const asked = new Set([...(await places.withAccess(['keys'])), flags.on ?? HERE])
  const responses = await places.askEach([...asked], async (client, on) => {
    try {
      await responseJson(client.sharing.keys[':name'].$delete({ param }))
    } finally {
      await places.noteKeys(on, client)
    }
  })
  const { failed } = responses
  if (failed.length > 0)
    for (const { on } of responses.answered) output.err.line(`${name} is removed on ${places.label(on)}`)
  assertConfirmed(places, failed, `${name} is removed`)
  assertAnswered(responses)
  if (output.json) return printJson(output, { removed: true })
  output.err.line(`${name} can no longer use the services`)
}

export async function invite(invocation: Invocation<LimitFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const [service = '', name = ''] = args
  const json = { service, name, ...limitsOf(flags) }
  refuseOwnerKey(name)
  await using places = await openPlaces(invocation)
  const responses = await places.askEach(places.meant(service, flags.on), async (client, on) => {
    await places.noteAccess(on, 'keys', true)
    return await responseJson(client.sharing.invitations.$post({ json }))
  })
  assertAnswered(responses)
  const { answered, failed } = responses
  const invitedOn = answered.map(({ on }) => on)
  if (failed.length > 0) {
    // The guest would never reach the missing place, and the unsent invitations would block her name.
    await places.askEach(invitedOn, (client) => responseJson(client.sharing.keys[':name'].$delete({ param: { name } })))
    const problem = `${plain(name)} was not invited: ${failed.map((failure) => places.problemText(failure)).join('; ')}`
    throw internalError('ERR_HOST_UNCONFIRMED', problem, `try again, or invite to one place with --on ${invitedOn[0]}`)
  }
  const invitation = answered.map(({ value }) => value.invitation).join(',')
  if (output.json) return printJson(output, { ...answered[0]?.value, invitation })
  output.out.line(invitation)
  output.err.line(`send this to ${plain(name)}, who runs: swarm serve join INVITATION`)
  output.err.line('it works for the first node that uses it, whoever that is')
  if (places.deputy !== undefined && flags.on === undefined && invitedOn.every((on) => on === HERE))
    output.err.line(
      `${plain(service)} is down while this machine sleeps; \`swarm serve --on ${DEPUTY} …\` would keep it up on ${places.label(DEPUTY)}`
    )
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

export async function leave(invocation: Invocation<PlaceFlags>): Promise<void> {
  const { flags, args, output } = invocation
  if (flags.on !== undefined) return await leavePlace(invocation, flags.on)
  const param = { name: args[0] ?? '' }
  const name = plain(param.name)
  const client = await connect(invocation)
  const { joined } = await responseJson(client.services.$get())
  if (joined.some((view) => view.name === param.name && view.places !== undefined))
    throw new UsageError(`${name} is your own service`, `stop it with: swarm serve stop ${name}`)
  const left = await responseJson(client.sharing.joined[':name'].$delete({ param, query: {} }))
  if (output.json) return printJson(output, left)
  output.err.line(`${name} is no longer used`)
}

/** Forgets a place of the user's own service without asking it. The service may have been stopped before. */
async function leavePlace(invocation: Invocation<PlaceFlags>, on: string): Promise<void> {
  const { args, output } = invocation
  const param = { name: args[0] ?? '' }
  await using places = await openPlaces(invocation)
  const hadAccess = await places.giveUp(on)
  const isJoined = places.list.joined.some((view) => view.name === param.name && view.places?.includes(on))
  // The keys were those of a former deputy, so the current one stays.
  const isFormerDeputy = on === DEPUTY && hadAccess
  if (!isFormerDeputy && (isJoined || !hadAccess))
    await responseJson(places.client.sharing.joined[':name'].$delete({ param, query: { on } }))
  if (output.json) return printJson(output, { left: true })
  output.err.line(`${plain(param.name)} on ${isFormerDeputy ? 'your former deputy' : on} is no longer used`)
  if (hadAccess) output.err.line('its keys and its port are forgotten, not revoked')
}

export async function openToNetwork(invocation: Invocation<PlaceFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const listener = parseListener(args[0] ?? '')
  await using places = await openPlaces(invocation)
  const on = placeOfPort(places, flags)
  const opened = await places.ask(on, async (client) => {
    await places.noteAccess(on, 'port', true)
    return await responseJson(client.sharing.network.$put({ json: listener }))
  })
  if (output.json) return printJson(output, opened)
  const onFlag = flags.on === undefined ? '' : ` --on ${on}`
  output.out.line(`${urlOf(opened.network ?? listener, hostnameOf(places, on))}/v1`)
  output.err.line(`anyone with a key has access; create one with: swarm serve key add NAME${onFlag}`)
  output.err.line('requests to this address are not encrypted, so use it only on a trusted network')
}

export async function closeToNetwork(invocation: Invocation<PlaceFlags>): Promise<void> {
  const { flags, output } = invocation
  await using places = await openPlaces(invocation)
  const closing = flags.on === undefined ? await places.withAccess(['port']) : [flags.on]
  const { failed } = await places.askEach(closing, async (client, on) => {
    await responseJson(client.sharing.network.$delete())
    await places.noteAccess(on, 'port', false)
  })
  assertConfirmed(places, failed, 'its port is closed')
  if (output.json) return printJson(output, {})
  const where = flags.on === undefined ? '' : ` on ${places.label(flags.on)}`
  output.err.line(`the services${where} are now accessible only from this machine and invited nodes`)
}

/** `8080` listens on all of this machine's addresses, and `192.168.1.5:8080` on just one. */
export function parseListener(text: string): Listener {
  const [, host = '0.0.0.0', digits = ''] = /^(?:(.+):)?(\d{1,5})$/.exec(text) ?? []
  const port = Number(digits)
  if (digits === '' || port < 1 || port > 65_535)
    throw new UsageError(`'${text}' is not a valid listen address; use a port, like 8080, or 192.168.1.5:8080`)
  return { host: host.replaceAll(/[[\]]/g, ''), port }
}

function hostnameOf(places: ServicePlaces, on: string): string {
  return on === HERE ? hostname() : places.label(on).replace(/^.*@/, '')
}

function urlOf({ host, port }: Listener, machine: string): string {
  if (host === '0.0.0.0' || host === '::') return `http://${machine}:${port}`
  return `http://${host.includes(':') ? `[${host}]` : host}:${port}`
}
