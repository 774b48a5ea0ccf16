/** The `swarm mcp` tool that serves a model, and service status text for agents. */
import * as z from 'zod'
import { paidUnits } from '../../jobs/prices/units.ts'
import type { ServiceView } from '../../workloads/serving/setup.ts'
import { answer, type ApiClient } from '../http/client.ts'
import { waitForProviders } from '../connection/background.ts'
import { dateTime } from '../format/units.ts'
import { withHubNotices } from '../connection/hub-notices.ts'
import type { ServeFlags } from '../engines/flags.ts'
import { knownModel } from '../engines/service/model.ts'
import { readService } from '../engines/service/submission.ts'
import { nowText } from '../format/service.ts'
import { changesOfJobs } from '../job-text/package-changes.ts'
import { CostShape, MachineShape, microOf } from './jobs.ts'
import { nameText, quoted } from './program-output.ts'
import type { Session } from './session.ts'
import { findExposure } from '../connection/strangers.ts'
import { agentOnly, PrivacyShape } from './privacy.ts'
import { formatAmount } from '../../core/text/money.ts'
import { given } from '../../core/given.ts'
import { costText } from '../format/cost.ts'
import { priceLines } from '../job-text/prices.ts'

export const ServeShape = z.object({
  model: z.string().describe('a Hugging Face model, like Qwen/Qwen3-0.6B'),
  gpus: MachineShape.gpus,
  memory: MachineShape.memory,
  minutes: z.number().positive().max(1440).default(60).describe('the service stops after this time'),
  ...CostShape,
  ...PrivacyShape,
  name: z.string().optional().describe("name of the service (default: the model's name)")
})

export async function serve(session: Session, asked: z.output<typeof ServeShape>): Promise<string> {
  const { invocation, place, spending } = session
  const { minutes, max_cost: maxCost, gpus, memory, name, forget } = asked
  const only = await agentOnly(session, asked.only)
  const model = asked.model.startsWith('hf:') ? asked.model : `hf:${asked.model}`
  const flags: ServeFlags = { maxTime: '24h', gpus, memory, name, only, forget }
  const { env, output } = invocation
  const read = readService(flags, [model], env, await knownModel([model], place.config, env, flags))
  const client = await session.client()
  const known = (await servicesOf(client)).services.find((service) => service.name === read.name)
  if (known !== undefined && known.state !== 'resting' && known.state !== 'failed')
    return `a service named ${read.name} already exists:\n${await serviceText(client, read.name)}`
  await waitForProviders(client, place, output.err)
  // A model needs no privacy warning, but this call also ensures that an old node does not ignore `forget`.
  await findExposure(client, [{ job: read.job, variables: [] }])
  const units = paidUnits(read.job.needs)
  const forMs = minutes * 60_000
  const plan = { kind: 'service', units, forMs, requestedMicro: microOf(maxCost) } as const
  await spending.spend(plan, async ({ perHourMicro }) => {
    const job = { ...read.job, needs: { ...read.job.needs, ...given({ limitUnit: spending.currency }) } }
    const body = { ...read, job, budgetMicroPerHour: perHourMicro, endsAt: Date.now() + forMs }
    const send = async () => await answer(client.services.$post({ json: body }))
    await withHubNotices(client, body.job, (text) => output.err.line(text), send)
    return { name: read.name }
  })
  return await serviceText(client, read.name)
}

export async function servicesOf(
  client: ApiClient
): Promise<{ address: string; key: string; services: ServiceView[] }> {
  const { address, key, services } = await answer(client.services.$get())
  return { address, key, services: services as ServiceView[] }
}

export function serviceLine(view: ServiceView): string {
  const { name, state, endsAt, budget } = view
  const now = nowText(view, Date.now())
  const end = endsAt === undefined ? '' : `; it stops at ${dateTime(endsAt)}`
  const cost =
    budget === undefined ? '' : `; costs ${formatAmount(budget.mostMicroPerHour, budget.currency)} per hour at most`
  const spent = view.cost === undefined ? '' : `; cost: ${costText(view)}`
  return `service ${name} is ${state}${now === '' ? '' : `: ${nameText(now)}`}${end}${cost}${spent}`
}

export async function serviceText(client: ApiClient, name: string): Promise<string> {
  const { address, key, services } = await servicesOf(client)
  const view = services.find((service) => service.name === name)
  if (view === undefined) return `there is no service ${name}`
  const head = [serviceLine(view), ...priceLines(view)].join('\n')
  if (view.state !== 'ready') return `${head}\nnext: wait for ${name}; logs shows its output`
  return [
    head,
    ...quoted('warning: differences from the project', await changesOfJobs(client, view.replicas)),
    `it serves an OpenAI-compatible API at ${address} with the key ${key}; the model name is ${name}`,
    `next: call it from any program on this machine, and stop ${name} when it is no longer needed`
  ].join('\n')
}
