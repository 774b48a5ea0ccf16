/**
 * `swarm serve list`, `show`, `scale`, `stop` and `schema`. `requestCommand` builds a command from one API request, and
 * its `telling` callback prints the response as text.
 */
import { responseJson } from '../../http/client.ts'
import type { JoinedView } from '../../../workloads/serving/joined.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import type { Invocation } from '../../command/command.ts'
import { requestCommand, connect } from '../../connection/connect.ts'
import { fieldList, printTable, tableOf } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago, dateTime, priceText } from '../../format/units.ts'
import { printJson, warn } from '../../terminal/output.ts'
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

export const listServices = requestCommand((client) => client.services.$get()).telling((list, output) => {
  const services = list.services as ServiceView[]
  const [first] = services
  const joined = list.joined as JoinedView[]
  const { batches = [], damaged = [] } = list
  for (const { message } of damaged) warn(output.err, plain(message))
  if (first === undefined && joined.length + batches.length === 0)
    return damaged.length > 0 ? undefined : output.err.line('no services yet; start one: swarm serve -- COMMAND')
  if (services.length > 0)
    printTable(output.out, services, [
      { head: 'SERVICE', least: 8, cell: ({ name }) => plain(name) },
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
  for (const { name, peer, models } of joined)
    output.out.line(`${plain(name)}, from node …${peer.slice(-8)}: ${models.map(plain).join(', ')}`)
  for (const batch of batches) output.out.line(`batch ${batchText(batch)}`)
  if (first !== undefined) return printAddress(output.err, list, first)
  output.err.line(`  export OPENAI_BASE_URL=${list.address} OPENAI_API_KEY=${list.key}`)
})

export async function scaleService(invocation: Invocation<object>): Promise<void> {
  const { output, args } = invocation
  const json = { replicas: readReplicas('<replicas>', args[1] ?? '', 0) }
  const client = await connect(invocation)
  const view = await responseJson(client.services[':service'].$patch({ param: { service: args[0] ?? '' }, json }))
  if (output.json) return printJson(output, view)
  if (json.replicas === 0) {
    output.err.line(`${plain(view.name)} is scaled to zero: its replicas stop after finishing their current requests`)
    return output.err.line(`  swarm serve scale ${view.name} 1    scale it back up; its address and keys stay the same`)
  }
  if (view.changedData !== undefined) warn(output.err, plain(view.note))
  output.err.line(`${plain(view.name)} will have ${replicasText(json.replicas)}; see swarm serve show ${view.name}`)
}

export async function stopService(invocation: Invocation<object>): Promise<void> {
  const { output, args } = invocation
  const param = { service: args[0] ?? '' }
  const client = await connect(invocation)
  // Fetch the cost first, since the node deletes it with the service. A failure here must not prevent the stop.
  const { cost } = await responseJson(client.services[':service'].$get({ param })).catch(() => ({ cost: undefined }))
  const stopped = await responseJson(client.services[':service'].$delete({ param }))
  if (output.json) return printJson(output, { ...stopped, cost })
  output.err.line(`${plain(param.service)} is stopped; its replicas are shutting down`)
  if (cost !== undefined) output.err.line(`it has cost about ${spentText({ cost })}`)
}

export async function showServiceSchema({ output }: Invocation<object>): Promise<void> {
  const { serviceJsonSchema } = await import('../../engines/service/service-schema.ts')
  output.out.line(JSON.stringify(serviceJsonSchema(), null, 2))
}

export const showService = requestCommand((client, service) =>
  client.services[':service'].$get({ param: { service } })
).telling((view, output) => {
  const fields = fieldList(output.out, {
    service: `${plain(view.name)}, ${view.state}`,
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
  output.out.line(parts.filter((part) => part !== '').join('\n\n'))
})

/** The autoscaler's target replica count, and its reason. */
function autoscalingText({ wanted, range, reason = '' }: ServiceView): string {
  if (range === undefined) return ''
  return [`${wanted} of ${range.min} to ${range.max}`, ...(reason === '' ? [] : [plain(reason)])].join(': ')
}

function budgetText({ spentMicroPerHour, mostMicroPerHour, currency }: NonNullable<ServiceView['budget']>): string {
  return `${priceText(spentMicroPerHour, currency)} of ${formatAmount(mostMicroPerHour, currency)} per hour`
}
