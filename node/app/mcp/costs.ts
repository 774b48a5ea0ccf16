/**
 * The actual and worst-case costs of AI agents' jobs and services. `mostMicro` is an expense's maximum cost, and
 * `isOver` means that a cost is final.
 */
import { queuedAt } from '../../../protocol/requester/job.ts'
import type { JobView } from '../../jobs/job.ts'
import { hourlyCost } from '../../workloads/base/replicas/budget.ts'
import { responseJson, type ApiClient, NodeAnswerError } from '../http/client.ts'
import { HOUR_MS } from '../format/units.ts'
import { type CostOf, BILLED_SHUTDOWN_MS, type Expense } from './spending.ts'

/** A receipt that has not arrived within this time is assumed never to arrive. */
const RECEIPT_TIMEOUT_MS = 10 * 60_000
const MAX_JOBS = 1000

export function costsOf(client: () => Promise<ApiClient>): CostOf {
  return async (expense) => {
    const node = await client()
    try {
      return await (expense.kind === 'job' ? costOfJob(node, expense) : costOfService(node, expense))
    } catch (error) {
      // The node no longer has a record of it, so assume the maximum cost.
      if (error instanceof NodeAnswerError && error.status === 404) return { micro: expense.mostMicro, isOver: true }
      throw error
    }
  }
}

async function costOfJob(client: ApiClient, expense: Expense): ReturnType<CostOf> {
  const view = await responseJson(client.jobs[':job'].$get({ param: { job: expense.name } }))
  const delayMs = (view.waitsFor === undefined ? queuedAt(view) : Date.now()) - view.submittedAt
  return { ...(await costOfView(client, expense, view)), delayMs }
}

async function costOfView(client: ApiClient, expense: Expense, view: JobView): ReturnType<CostOf> {
  const { startedAt, endsAt, mostMicro, currency, isElastic = false } = expense
  if (view.phase === 'ended') return await costOfEndedJob(client, view, currency)
  // Until the program starts, the providers and their prices can still change.
  if (view.startedAt === undefined || isElastic) return { micro: mostMicro, isOver: false }
  const worstCaseMicro = (hourlyCost(view.members, currency) * (endsAt - startedAt + BILLED_SHUTDOWN_MS)) / HOUR_MS
  return { micro: Math.min(mostMicro, Math.ceil(worstCaseMicro)), isOver: false }
}

/** The amount billed for an ended job. A provider without a receipt is counted for the job's full duration. */
async function costOfEndedJob(client: ApiClient, view: JobView, currency: Expense['currency']): ReturnType<CostOf> {
  const { receipts } = await responseJson(client.receipts.$get({ query: { job: view.job } }))
  const billed = receipts
    .filter(({ payment }) => payment?.currency === currency)
    .reduce((sum, { amountMicro }) => sum + amountMicro, 0)
  if (view.startedAt === undefined) return { micro: billed, isOver: true }
  const endedAt = view.endedAt ?? Date.now()
  const withoutReceipt = view.members.filter(
    ({ peer, epoch, added, formerStays }) =>
      added !== 'not-joined' &&
      !receipts.some((receipt) => receipt.provider === peer && (formerStays === undefined || receipt.epoch === epoch))
  )
  const unbilledMicro = (hourlyCost(withoutReceipt, currency) * (endedAt - queuedAt(view))) / HOUR_MS
  return {
    micro: billed + Math.ceil(unbilledMicro),
    isOver: unbilledMicro === 0 || Date.now() > endedAt + RECEIPT_TIMEOUT_MS
  }
}

async function costOfService(client: ApiClient, { name, startedAt, endsAt, currency }: Expense): ReturnType<CostOf> {
  const query = { name, sinceAt: String(startedAt), limit: String(MAX_JOBS) }
  const { jobs } = await responseJson(client.jobs.$get({ query }))
  const costs = await Promise.all(
    jobs.map(async (view) => {
      if (view.phase === 'ended') return await costOfEndedJob(client, view, currency)
      return { micro: (hourlyCost(view.members, currency) * (Date.now() - queuedAt(view))) / HOUR_MS, isOver: false }
    })
  )
  const spentMicro = Math.ceil(costs.reduce((sum, { micro }) => sum + micro, 0))
  const microPerHour = await maxHourlyCost(client, name)
  const futureMicro =
    microPerHour === 0 ? 0 : (microPerHour * Math.max(0, endsAt + BILLED_SHUTDOWN_MS - Date.now())) / HOUR_MS
  return {
    micro: spentMicro + Math.ceil(futureMicro),
    isOver: microPerHour === 0 && costs.every(({ isOver }) => isOver)
  }
}

/** A service's maximum hourly cost from now on. 0 if it has ended, failed or scaled to zero (`resting`). */
async function maxHourlyCost(client: ApiClient, service: string): Promise<number> {
  const { services } = await responseJson(client.services.$get())
  const view = services.find(({ name }) => name === service)
  return view === undefined || view.state === 'resting' || view.state === 'failed'
    ? 0
    : (view.budget?.mostMicroPerHour ?? 0)
}
