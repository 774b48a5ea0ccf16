/**
 * `swarm provider price`: shows the prices of similar machines, and how many jobs skipped this one because of its
 * price.
 */
import type { ProviderListing } from '../../../jobs/node.ts'
import type { MissedJobs } from '../../../jobs/hosted/passed-by.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { count, priceText } from '../../format/units.ts'
import { printJson } from '../../terminal/output.ts'
import { readNeeds } from '../../submit/job/needs.ts'
import { withoutPoolProviders } from '../../format/pools.ts'
import { chargeText } from '../../../core/offering/price.ts'

/** How many days back to count the jobs that skipped this machine. */
const LOOKBACK_DAYS = 30
const MAX_PROVIDERS = 1024

/** Other providers' prices per GPU hour, in millionths of this machine's currency. */
interface Market {
  model: string
  providers: number
  lowMicro: number
  middleMicro: number
  highMicro: number
}

export async function showPrice(invocation: Invocation<object>): Promise<void> {
  const { output } = invocation
  const client = await connect(invocation)
  const { settings } = await responseJson(client.provider.$get())
  const { currency } = settings
  const models = [...new Set(settings.units.map(({ model }) => model))]
  const hasGpus = settings.units.some(({ vramMib }) => vramMib > 0)
  const needs = { ...readNeeds(hasGpus ? { gpus: '1' } : {}), cpus: 0, memoryMib: 0, termMs: 1 }
  const found = await responseJson(client.providers.search.$post({ json: { needs, limit: MAX_PROVIDERS } }))
  const others = withoutPoolProviders(found.providers).filter(
    ({ self, advert }) => !self && advert.payment?.currency === currency
  )
  const markets = models.flatMap((model) => marketOf(model, others))
  const missed = await responseJson(client.provider.missed.$get({ query: { days: String(LOOKBACK_DAYS) } }))
  const priceMicro = settings.priceMicroPerGpuHour
  if (output.json)
    return printJson(output, { priceMicro, currency, markets, missed: { days: LOOKBACK_DAYS, ...missed } })
  const { out, err } = output
  out.line(`this machine charges ${chargeText(settings)}`)
  if (markets.length > 0)
    printTable(out, markets, [
      { head: 'OTHERS WITH', least: 8, cell: ({ model }) => plain(model) },
      { head: 'PROVIDERS', right: true, cell: ({ providers }) => providers },
      { head: 'LOWEST', right: true, cell: ({ lowMicro }) => priceText(lowMicro, currency) },
      { head: 'MIDDLE', right: true, cell: ({ middleMicro }) => priceText(middleMicro, currency) },
      { head: 'HIGHEST', right: true, cell: ({ highMicro }) => priceText(highMicro, currency) }
    ])
  else err.line(`no other provider with similar hardware and a price in ${currency ?? 'credits'} is online`)
  for (const line of missedLines(missed, currency)) err.line(line)
  err.line('to change it: swarm provider set --price AMOUNT')
}

/**
 * Describes the jobs that skipped this machine because of its price. `bestMicro` is the most that one would have paid.
 * `withoutLimit` counts those that had no spending limit in this currency, and so could not pay in it.
 */
function missedLines({ jobs, withoutLimit = 0, bestMicro }: MissedJobs, currency: string | undefined): string[] {
  if (jobs === 0) return [`no job skipped this machine because of its price in the last ${LOOKBACK_DAYS} days`]
  const skipped = `${count(jobs, 'job')} skipped it because of its price in the last ${LOOKBACK_DAYS} days`
  const bestOfferText = `would have paid up to ${priceText(bestMicro, currency)}`
  if (withoutLimit === 0) return [`${skipped}; they ${bestOfferText}`]
  const cannotPayText =
    currency === undefined
      ? 'had a cost limit in money, and could spend no credits'
      : `could spend no ${currency}: their node had no \`swarm limit\` in ${currency}, or the job's own limit was in credits`
  return [
    skipped,
    `  ${withoutLimit} ${cannotPayText}`,
    ...(jobs > withoutLimit ? [`  ${jobs - withoutLimit} ${bestOfferText}`] : [])
  ]
}

function marketOf(model: string, others: readonly ProviderListing[]): Market[] {
  const prices = others
    .filter(({ advert }) => advert.units.some((unit) => unit.model === model))
    .map(({ advert }) => advert.priceMicroPerGpuHour)
    .sort((a, b) => a - b)
  const quantile = (share: number): number => prices[Math.floor(share * (prices.length - 1))] ?? 0
  if (prices.length === 0) return []
  return [
    { model, providers: prices.length, lowMicro: quantile(0), middleMicro: quantile(0.5), highMicro: quantile(1) }
  ]
}
