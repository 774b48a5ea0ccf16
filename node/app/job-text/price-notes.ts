/** Prints the price of work that has just been submitted, and how much time the user's limits buy at that price. */
import { setTimeout as sleep } from 'node:timers/promises'
import { highestPriceMicro } from '../../../protocol/payment/prices.ts'
import { formatAmount, formatTotal } from '../../core/text/money.ts'
import { lastingMs } from '../../jobs/costs/lasting.ts'
import type { LimitView } from '../../jobs/limit/monthly-limit.ts'
import { aboutTime } from '../format/cost.ts'
import { plain } from '../format/text.ts'
import { answer, type ApiClient } from '../http/client.ts'
import { type Priced, partPriceLines } from './prices.ts'
import type { Sink } from '../terminal/output.ts'

const NO_PRICE =
  'no provider has stated a price, so there is no price ceiling; only `swarm limit` applies, and any limit like --max-price'
const BIDS_MS = 10_000
const POLL_MS = 200

/** @param parts a workload, or its steps. `maxCostMicro` is in the currency of the monthly limit */
export async function printPrices(
  client: ApiClient,
  err: Pick<Sink, 'line'>,
  parts: ReadonlyArray<Priced & { name: string }>,
  maxCostMicro?: number
): Promise<void> {
  for (const line of partPriceLines(parts)) err.line(line)
  const month = await limitOf(client)
  if (month?.limit === undefined) return
  const unpriced = parts.filter(({ prices }) => prices === undefined).map(({ name }) => plain(name))
  if (unpriced.length > 0) err.line(parts.length === 1 ? NO_PRICE : `${unpriced.join(', ')}: ${NO_PRICE}`)
  const { currency } = month.limit
  const priceMicro = Math.max(...parts.map(({ prices = [] }) => highestPriceMicro(prices, currency)))
  if (priceMicro <= 0) return
  const spentMicro = month.spent.find((spent) => spent.currency === currency)?.micro ?? 0
  const leftMicro = Math.max(0, month.limit.micro - spentMicro)
  const micro = Math.min(leftMicro, maxCostMicro ?? Infinity)
  const bound = `${micro < leftMicro ? '--max-cost' : 'the rest of your monthly limit'} (${formatTotal(micro, currency)})`
  const time = aboutTime(lastingMs(micro, priceMicro))
  err.line(`at ${formatAmount(priceMicro, currency)} per hour, ${bound} pays for ${time} on one GPU or CPU machine`)
}

/** A job learns its prices from the first bids. Only a node that may spend money waits for them. */
export async function printDetachedPrices(client: ApiClient, err: Pick<Sink, 'line'>, job: string): Promise<void> {
  if ((await limitOf(client))?.limit === undefined) return
  const deadline = performance.now() + BIDS_MS
  for (;;) {
    const view = await answer(client.jobs[':job'].$get({ param: { job } }))
    if (view.prices !== undefined) return await printPrices(client, err, [view])
    if (view.phase !== 'offered' || performance.now() > deadline)
      return err.line(`no provider has stated a price yet; \`swarm job show ${job}\` will show it`)
    await sleep(POLL_MS)
  }
}

/** Nodes up to 0.4.0 have no limit. */
async function limitOf(client: ApiClient): Promise<LimitView | undefined> {
  return await answer(client.limit.$get()).catch(() => undefined)
}
