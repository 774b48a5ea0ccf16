/** `swarm serve list`, `show`, `scale`, `stop` and `schema`. */
import { responseJson } from '../../http/client.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import type { Invocation } from '../../command/command.ts'
import { fieldList, printTable, tableOf } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago, dateTime, listed, priceText } from '../../format/units.ts'
import { type Output, printJson, warn } from '../../terminal/output.ts'
import { readReplicas, replicasText } from '../../engines/service/replica-count.ts'
import {
  batchText,
  replicaActivityText,
  timeToFirstByteText,
  serviceActivityText,
  printAddress,
  warmText,
  warmUntilText
} from '../../format/service.ts'
import { keyUsageTable } from './used.ts'
import { splitLines } from '../../format/split.ts'
import { formatAmount } from '../../../core/text/money.ts'
import { costColumn, costFields, spentText } from '../../format/cost.ts'
import { priceField, priceLines } from '../../job-text/prices.ts'
import { HERE } from '../../remote/commands.ts'
import type { PlacedService } from '../../remote/services/places.ts'
import { assertAnswered, assertConfirmed, openPlaces, type PlaceFlags, reportUnreachable } from './places.ts'

export async function listServices(invocation: Invocation<PlaceFlags>): Promise<void> {
  const { flags, output } = invocation
  await using places = await openPlaces(invocation)
  const { list } = places
  const { services, failed } = await places.services(flags.on === undefined ? places.all : [flags.on])
  const unreachable = reportUnreachable(output.err, places, failed)
  if (output.json) return printJson(output, { ...list, services, ...unreachable })
  const [first] = services
  // The user's own services are named here only if their places have not listed them.
  const joined = list.joined.filter((view) =>
    view.places === undefined ? true : flags.on === undefined && !services.some(({ name }) => name === view.name)
  )
  const whereColumn = { head: 'WHERE', cell: (view: PlacedService) => places.whereText(view) }
  const { batches = [], damaged = [] } = list
  for (const { message } of damaged) warn(output.err, plain(message))
  if (first === undefined && joined.length + batches.length === 0)
    return damaged.length > 0 ? undefined : output.err.line('no services yet; start one: swarm serve -- COMMAND')
  if (services.length > 0)
    printTable(output.out, services, [
      { head: 'SERVICE', least: 8, cell: ({ name }) => plain(name) },
      ...(services.some(({ on }) => on !== undefined) ? [whereColumn] : []),
      { head: 'STATE', cell: ({ state }) => state },
      {
        head: 'REPLICAS',
        right: true,
        cell: ({ replicas, wanted, overBudget = 0 }) =>
          `${replicas.filter(({ state }) => state === 'ready').length}/${wanted + overBudget}`
      },
      {
        head: 'IN FLIGHT',
        leaveOut: 2,
        right: true,
        cell: ({ replicas }) => replicas.reduce((sum, { outstanding }) => sum + outstanding, 0)
      },
      ...costColumn(services),
      { head: 'STARTED', leaveOut: 1, cell: ({ openedAt }) => ago(openedAt, Date.now()) },
      { head: 'NOW', wraps: true, cell: (view) => serviceActivityText(view, Date.now()) }
    ])
  for (const { name, peer, models, places: own } of joined)
    output.out.line(
      own === undefined
        ? `${plain(name)}, from node …${peer.slice(-8)}: ${models.map(plain).join(', ')}`
        : `${plain(name)} was not found on ${listed(own.map((on) => places.label(on)))}`
    )
  for (const batch of batches) output.out.line(`batch ${batchText(batch)}`)
  if (first !== undefined) return printAddress(output.err, list, first)
  output.err.line(`  export OPENAI_BASE_URL=${list.address} OPENAI_API_KEY=${list.key}`)
}

export async function scaleService(invocation: Invocation<PlaceFlags>): Promise<void> {
  const { flags, output, args } = invocation
  const param = { service: args[0] ?? '' }
  const json = { replicas: readReplicas('<replicas>', args[1] ?? '', 0) }
  await using places = await openPlaces(invocation)
  const [on] = places.meant(param.service, flags.on)
  const view = await places.ask(on, (client) => responseJson(client.services[':service'].$patch({ param, json })))
  if (output.json) return printJson(output, places.placed(on, view))
  const isPlaceNamed = on !== HERE || places.of(view.name).length > 1
  const name = plain(view.name) + (isPlaceNamed ? ` on ${places.label(on)}` : '')
  if (json.replicas === 0) {
    const scale = `swarm serve scale ${view.name} 1${isPlaceNamed ? ` --on ${on}` : ''}`
    output.err.line(`${name} is scaled to zero: its replicas stop after finishing their current requests`)
    return output.err.line(`  ${scale}    scale it back up; its address and keys stay the same`)
  }
  if (view.changedData !== undefined) warn(output.err, plain(view.note))
  output.err.line(`${name} will have ${replicasText(json.replicas)}; see swarm serve show ${view.name}`)
}

export async function stopService(invocation: Invocation<PlaceFlags>): Promise<void> {
  const { flags, output, args } = invocation
  const [name = ''] = args
  await using places = await openPlaces(invocation)
  const responses = await places.stop(name, places.meant(name, flags.on))
  const { answered, failed } = responses
  const isPlaceNamed = places.of(name).length > 1 || answered.some(({ on }) => on !== HERE)
  for (const { on, value } of output.json ? [] : answered) {
    const where = isPlaceNamed ? ` on ${places.label(on)}` : ''
    output.err.line(`${plain(name)} is stopped${where}; its replicas are shutting down`)
    if (value.cost !== undefined) output.err.line(`it has cost about ${spentText(value)}`)
  }
  assertConfirmed(places, failed, `${plain(name)} is stopped`)
  assertAnswered(responses)
  const cost = answered.flatMap(({ value }) => value.cost ?? [])
  if (output.json) printJson(output, { stopped: true, ...(cost.length > 0 && { cost }) })
}

export async function showServiceSchema({ output }: Invocation<object>): Promise<void> {
  const { serviceJsonSchema } = await import('../../engines/service/service-schema.ts')
  output.out.line(JSON.stringify(serviceJsonSchema(), null, 2))
}

/** With `--json`, the first place's view has those of the others as `standbys`. */
export async function showService(invocation: Invocation<PlaceFlags>): Promise<void> {
  const { flags, output, args } = invocation
  const param = { service: args[0] ?? '' }
  await using places = await openPlaces(invocation)
  const responses = await places.askEach(places.meant(param.service, flags.on), async (client, on) =>
    places.placed(on, await responseJson(client.services[':service'].$get({ param })))
  )
  assertAnswered(responses)
  const unreachable = reportUnreachable(output.err, places, responses.failed)
  const [first, ...standbys] = responses.answered.map(({ value }) => value)
  if (output.json) return printJson(output, { ...first, ...(standbys.length > 0 && { standbys }), ...unreachable })
  const order = places.of(param.service)
  const whereOf = (on: string): string => {
    if (order.indexOf(on) > 0) return `${places.label(on)}, as a standby`
    return on === HERE && order.length === 1 ? '' : places.label(on)
  }
  output.out.line(responses.answered.map(({ on, value }) => serviceText(output, value, whereOf(on))).join('\n\n'))
}

function serviceText(output: Output, view: ServiceView, where: string): string {
  const fields = fieldList(output.out, {
    service: `${plain(view.name)}, ${view.state}`,
    where,
    note: plain(view.note),
    'last change':
      view.takenBack === undefined ? '' : `was rolled back because it failed to run: ${plain(view.takenBack)}`,
    replicas: autoscalingText(view),
    warm: `${warmText(view)}\n${warmUntilText(view)}`.trim(),
    price: priceField(view),
    'fine-tuning': priceLines(view.fineTuning ?? {}).join('\n'),
    ...costFields(view),
    budget: view.budget === undefined ? '' : budgetText(view.budget),
    ends: view.endsAt === undefined ? '' : dateTime(view.endsAt),
    batch: (view.batches ?? []).map(batchText).join('\n'),
    models: view.models.map(plain).join(', '),
    address: view.url,
    started: ago(view.openedAt, Date.now())
  })
  const replicas = tableOf(output.out, view.replicas, [
    { head: 'JOB', cell: ({ job }) => job },
    {
      head: 'STATE',
      cell: ({ state, generation }) => (generation === view.generation ? state : `${state}, previous version`)
    },
    { head: 'PROVIDER', least: 8, cell: ({ providers }) => providers.map(plain).join(' and ') },
    { head: 'IN FLIGHT', leaveOut: 1, right: true, cell: ({ outstanding }) => outstanding },
    { head: 'ANSWERED', leaveOut: 2, right: true, cell: ({ answered }) => answered },
    { head: 'FIRST BYTE', leaveOut: 3, right: true, cell: timeToFirstByteText },
    { head: 'NOW', wraps: true, cell: (replica) => replicaActivityText(replica, Date.now()) }
  ])
  const splits = view.replicas.flatMap(splitLines).join('\n')
  const parts = [
    fields,
    view.replicas.length === 0 ? '' : replicas,
    splits,
    keyUsageTable(output.out, view.figures ?? [])
  ]
  return parts.filter((part) => part !== '').join('\n\n')
}

/** The autoscaler's target replica count, and its reason. */
function autoscalingText({ wanted, range, reason = '' }: ServiceView): string {
  if (range === undefined) return ''
  return [`${wanted} of ${range.min} to ${range.max}`, ...(reason === '' ? [] : [plain(reason)])].join(': ')
}

function budgetText({ spentMicroPerHour, mostMicroPerHour, currency }: NonNullable<ServiceView['budget']>): string {
  return `${priceText(spentMicroPerHour, currency)} of ${formatAmount(mostMicroPerHour, currency)} per hour`
}
