/** Prints the price of work that has just been submitted, and how much time the user's limits buy at that price. */
import { setTimeout as sleep } from 'node:timers/promises'
import { MAX_UNPAID_MS } from '../../../protocol/payment/channel.ts'
import { highestPriceMicro } from '../../../protocol/payment/prices.ts'
import { formatAmount, formatTotal } from '../../core/text/money.ts'
import { budgetDurationMs } from '../../jobs/costs/lasting.ts'
import type { LimitView } from '../../jobs/limit/monthly-limit.ts'
import type { MapView } from '../../workloads/maps/setup.ts'
import { paysForText } from '../format/cost.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import { currentPriceLines, type Priced, partPriceLines } from './prices.ts'
import type { Sink } from '../terminal/output.ts'

const NO_PRICE =
  'no provider has stated a price, so there is no price ceiling; only `swarm limit` applies, and any limit like --max-price'
const BIDS_TIMEOUT_MS = 10_000
const POLL_MS = 200

/** A workload, or one of its steps. */
type Part = Priced & Pick<MapView, 'name' | 'money' | 'limitUnit'> & { noun?: JobNoun }

/** The noun for one of a workload's jobs. */
type JobNoun = 'job' | 'replica' | 'worker' | 'trial'

export interface SubmittedPrices {
  priced: Priced
  lines: string[]
}

export async function printPrices(
  client: ApiClient,
  err: Pick<Sink, 'line'>,
  parts: readonly Part[],
  noun: JobNoun = 'job'
): Promise<void> {
  for (const line of priceNotes(parts, await limitOf(client), noun)) err.line(line)
}

export function priceNotes(
  parts: readonly Part[],
  monthlyLimit: LimitView | undefined,
  noun: JobNoun = 'job'
): string[] {
  return partPriceLines(parts, (part) => [...currentPriceLines(part), ...limitLines(part, monthlyLimit, noun)])
}

/** Says how long the job can run until the first spending limit is reached. */
function limitLines(part: Part, monthlyLimit: LimitView | undefined, noun: JobNoun): string[] {
  const { prices, unitsPerJob = 1, maxCostMicro = Infinity, money = [] } = part
  if (monthlyLimit?.limit === undefined) return []
  const { currency } = monthlyLimit.limit
  if ((part.limitUnit ?? currency) !== currency) return []
  if (prices === undefined) return [NO_PRICE]
  const priceMicro = highestPriceMicro(prices, currency) * unitsPerJob
  if (priceMicro <= 0) return []
  const monthMicro =
    monthlyLimit.limit.micro - (monthlyLimit.spent.find((spent) => spent.currency === currency)?.micro ?? 0)
  // The earlier runs of a map count against its limit.
  const usedMicro = money.find((spent) => spent.currency === currency)?.spentMicro ?? 0
  const micro = Math.max(0, Math.min(monthMicro, maxCostMicro - usedMicro))
  const maxCostLabel = usedMicro > 0 ? 'the rest of --max-cost' : '--max-cost'
  const limitText = `${micro < monthMicro ? maxCostLabel : 'the rest of your monthly limit'} (${formatTotal(micro, currency)})`
  const time = paysForText(budgetDurationMs(micro, priceMicro, MAX_UNPAID_MS))
  return [`at ${formatAmount(priceMicro, currency)} per hour for one ${part.noun ?? noun}, ${limitText} ${time}`]
}

/**
 * Returns the prices of a detached job. They are known only after the first bids, and this waits for those only if the
 * node may spend money. It never throws: the job is already submitted, and a script that retried would pay twice.
 */
export async function detachedPrices(client: ApiClient, job: string): Promise<SubmittedPrices> {
  const monthlyLimit = await limitOf(client)
  const maySpend = monthlyLimit?.limit !== undefined
  const init = { signal: AbortSignal.timeout(BIDS_TIMEOUT_MS) }
  const unknownPriceNote = `its price is not known yet; \`swarm job show ${job}\` will show it`
  for (;;) {
    const view = await responseJson(client.jobs[':job'].$get({ param: { job } }, { init })).catch(() => undefined)
    if (view?.prices !== undefined) {
      const { prices, unitsPerJob, isPriceCeiling, maxCostMicro } = view
      return { priced: { prices, unitsPerJob, isPriceCeiling, maxCostMicro }, lines: priceNotes([view], monthlyLimit) }
    }
    if (!maySpend) return { priced: {}, lines: [] }
    if (view?.phase !== 'offered') return { priced: {}, lines: [unknownPriceNote] }
    await sleep(POLL_MS)
  }
}

/** Undefined if the request fails: the work is already submitted, so the command must not. */
async function limitOf(client: ApiClient): Promise<LimitView | undefined> {
  return await responseJson(client.limit.$get()).catch(() => undefined)
}
