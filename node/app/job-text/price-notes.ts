/** Prints the price of work that has just been submitted, and how much time the user's limits buy at that price. */
import { setTimeout as sleep } from 'node:timers/promises'
import { MAX_UNPAID_MS } from '../../../protocol/payment/channel.ts'
import { highestPriceMicro } from '../../../protocol/payment/prices.ts'
import { formatAmount, formatTotal } from '../../core/text/money.ts'
import { lastingMs } from '../../jobs/costs/lasting.ts'
import type { LimitView } from '../../jobs/limit/monthly-limit.ts'
import type { MapView } from '../../workloads/maps/setup.ts'
import { paysFor } from '../format/cost.ts'
import { answer, type ApiClient } from '../http/client.ts'
import { currentPriceLines, type Priced, partPriceLines } from './prices.ts'
import type { Sink } from '../terminal/output.ts'

const NO_PRICE =
  'no provider has stated a price, so there is no price ceiling; only `swarm limit` applies, and any limit like --max-price'
const BIDS_MS = 10_000
const POLL_MS = 200

/** A workload, or one of its steps. */
type Part = Priced & Pick<MapView, 'name' | 'money' | 'limitUnit'> & { noun?: JobNoun }

/** What the work calls one of its jobs. */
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

export function priceNotes(parts: readonly Part[], month: LimitView | undefined, noun: JobNoun = 'job'): string[] {
  return partPriceLines(parts, (part) => [...currentPriceLines(part), ...limitLines(part, month, noun)])
}

/** Names the limit that is reached first. */
function limitLines(part: Part, month: LimitView | undefined, noun: JobNoun): string[] {
  const { prices, unitsPerJob = 1, maxCostMicro = Infinity, money = [] } = part
  if (month?.limit === undefined) return []
  const { currency } = month.limit
  if ((part.limitUnit ?? currency) !== currency) return []
  if (prices === undefined) return [NO_PRICE]
  const priceMicro = highestPriceMicro(prices, currency) * unitsPerJob
  if (priceMicro <= 0) return []
  const monthMicro = month.limit.micro - (month.spent.find((spent) => spent.currency === currency)?.micro ?? 0)
  // The earlier runs of a map count against its limit.
  const usedMicro = money.find((spent) => spent.currency === currency)?.spentMicro ?? 0
  const micro = Math.max(0, Math.min(monthMicro, maxCostMicro - usedMicro))
  const own = usedMicro > 0 ? 'the rest of --max-cost' : '--max-cost'
  const bound = `${micro < monthMicro ? own : 'the rest of your monthly limit'} (${formatTotal(micro, currency)})`
  const time = paysFor(lastingMs(micro, priceMicro, MAX_UNPAID_MS))
  return [`at ${formatAmount(priceMicro, currency)} per hour for one ${part.noun ?? noun}, ${bound} ${time}`]
}

/**
 * A job learns its prices from the first bids. Only a node that may spend money waits for them.
 * This never fails: the job is submitted, and a script that tried again would pay twice.
 */
export async function detachedPrices(client: ApiClient, job: string): Promise<SubmittedPrices> {
  const month = await limitOf(client)
  const maySpend = month?.limit !== undefined
  const init = { signal: AbortSignal.timeout(BIDS_MS) }
  const unknown = `its price is not known yet; \`swarm job show ${job}\` will show it`
  for (;;) {
    const view = await answer(client.jobs[':job'].$get({ param: { job } }, { init })).catch(() => undefined)
    if (view?.prices !== undefined) {
      const { prices, unitsPerJob, isPriceCeiling, maxCostMicro } = view
      return { priced: { prices, unitsPerJob, isPriceCeiling, maxCostMicro }, lines: priceNotes([view], month) }
    }
    // Nodes up to 0.5.0 report neither prices nor a ceiling.
    const isOldNode = view !== undefined && view.isPriceCeiling === undefined
    if (!maySpend || isOldNode) return { priced: {}, lines: [] }
    if (view?.phase !== 'offered') return { priced: {}, lines: [unknown] }
    await sleep(POLL_MS)
  }
}

/** Nodes up to 0.4.0 have no limit. */
async function limitOf(client: ApiClient): Promise<LimitView | undefined> {
  return await answer(client.limit.$get()).catch(() => undefined)
}
