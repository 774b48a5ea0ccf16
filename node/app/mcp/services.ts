/** The `swarm mcp` tool that serves a model, and service status text for agents. */
import * as z from 'zod'
import { paidUnits } from '../../jobs/prices/units.ts'
import { responseJson } from '../http/client.ts'
import { waitForProviders } from '../connection/background.ts'
import { dateTime } from '../format/units.ts'
import { withHubNotices } from '../connection/hub-notices.ts'
import type { ServeFlags } from '../engines/flags.ts'
import { fetchModelMetadata } from '../engines/service/model.ts'
import { readService } from '../engines/service/submission.ts'
import { serviceActivityText } from '../format/service.ts'
import { changesOfJobs } from '../job-text/package-changes.ts'
import { CostShape, MachineShape, microOf } from './jobs.ts'
import { nameText, quoted } from './program-output.ts'
import { openPlaces, type Session } from './session.ts'
import { findExposure } from '../connection/strangers.ts'
import { agentOnly, PrivacyShape } from './privacy.ts'
import { formatAmount } from '../../core/text/money.ts'
import { omitUndefined } from '../../core/given.ts'
import { costText, spentText } from '../format/cost.ts'
import { priceLines } from '../job-text/prices.ts'
import { HERE } from '../remote/commands.ts'
import type { PlacedService, ServicePlaces } from '../remote/services/places.ts'

export const ServeShape = z.object({
  model: z.string().describe('a Hugging Face model, like Qwen/Qwen3-0.6B'),
  gpus: MachineShape.gpus,
  memory: MachineShape.memory,
  minutes: z.number().positive().max(1440).default(60).describe('the service stops after this time'),
  ...CostShape,
  ...PrivacyShape,
  name: z.string().optional().describe("name of the service (default: the model's name)")
})

export async function serve(session: Session, input: z.output<typeof ServeShape>): Promise<string> {
  const { invocation, place, spending } = session
  const { minutes, max_cost: maxCost, gpus, memory, name, forget } = input
  const only = await agentOnly(session, input.only)
  const model = input.model.startsWith('hf:') ? input.model : `hf:${input.model}`
  const flags: ServeFlags = { maxTime: '24h', gpus, memory, name, only, forget }
  const { env, output } = invocation
  const request = readService(flags, [model], env, await fetchModelMetadata([model], place.config, env, flags))
  const client = await session.client()
  await using places = await openPlaces(session)
  // A service of this machine that has failed or scaled to zero (`resting`) may be replaced.
  const existing = places.list.services.find((service) => service.name === request.name)
  const isElsewhere = places.of(request.name).some((on) => on !== HERE)
  if (isElsewhere || (existing !== undefined && existing.state !== 'resting' && existing.state !== 'failed'))
    return `a service named ${request.name} already exists:\n${await serviceText(places, request.name)}`
  await waitForProviders(client, place, output.err)
  // A model needs no warning about strangers, but the call also compares the job's rule with SWARM_ONLY.
  await findExposure(client, [{ job: request.job, variables: [] }])
  const units = paidUnits(request.job.needs)
  const forMs = minutes * 60_000
  const reservation = { kind: 'service', units, forMs, requestedMicro: microOf(maxCost) } as const
  await spending.spend(reservation, async ({ perHourMicro }) => {
    const job = { ...request.job, needs: { ...request.job.needs, ...omitUndefined({ limitUnit: spending.currency }) } }
    const body = { ...request, job, budgetMicroPerHour: perHourMicro, endsAt: Date.now() + forMs }
    const send = async () => await responseJson(client.services.$post({ json: body }))
    await withHubNotices(client, body.job, (text) => output.err.line(text), send)
    return { name: request.name }
  })
  return await serviceText(places, request.name)
}

/** The service in the first of its places that responds. */
export async function findService(places: ServicePlaces, name: string): Promise<PlacedService | undefined> {
  const { services, failed } = await places.services(places.meant(name))
  const view = services.find((service) => service.name === name && service.seenAt === undefined)
  if (view === undefined && failed[0] !== undefined) throw failed[0].error
  return view
}

export async function serviceLines(places: ServicePlaces): Promise<string[]> {
  const { services, failed } = await places.services(places.all)
  return [
    ...services.map((view) => serviceLine(places, view)),
    ...failed.map((failure) => `services may be missing: ${nameText(places.problemText(failure))}`)
  ]
}

/** @throws CliError if a place has not confirmed */
export async function stopService(places: ServicePlaces, name: string): Promise<string> {
  const { answered, failed } = await places.stop(name, places.of(name))
  if (failed.length > 0) throw places.unconfirmedError(failed, `service ${name} is stopped`)
  const cost = answered.flatMap(({ value }) => value.cost ?? [])
  return `service ${name} is stopped${cost.length === 0 ? '' : `; it has cost about ${spentText({ cost })}`}`
}

export function serviceLine(places: ServicePlaces, view: PlacedService): string {
  const { name, state, endsAt, budget } = view
  const where = view.on === undefined ? '' : ` on ${nameText(places.whereText(view))}`
  const activity = serviceActivityText(view, Date.now())
  const endText = endsAt === undefined ? '' : `; it stops at ${dateTime(endsAt)}`
  const cost =
    budget === undefined ? '' : `; costs ${formatAmount(budget.mostMicroPerHour, budget.currency)} per hour at most`
  const spent = view.cost === undefined ? '' : `; cost: ${costText(view)}`
  return `service ${name}${where} is ${state}${activity === '' ? '' : `: ${nameText(activity)}`}${endText}${cost}${spent}`
}

export async function serviceText(places: ServicePlaces, name: string): Promise<string> {
  const view = await findService(places, name)
  if (view === undefined) return `there is no service ${name}`
  const head = [serviceLine(places, view), ...priceLines(view)].join('\n')
  if (view.state !== 'ready') return `${head}\nnext: wait for ${name}; logs shows its output`
  const { address, key } = await responseJson(places.client.services.$get())
  const client = await places.connect(view.on ?? HERE)
  return [
    head,
    ...quoted('warning: differences from the project', await changesOfJobs(client, view.replicas)),
    `it serves an OpenAI-compatible API at ${address} with the key ${key}; the model name is ${name}`,
    `next: call it from any program on this machine, and stop ${name} when it is no longer needed`
  ].join('\n')
}
