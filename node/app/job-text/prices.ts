/** The prices that providers stated when a job or workload was submitted, and its ceiling. */
import type { PriceRange } from '../../../protocol/payment/prices.ts'
import { formatAmount } from '../../core/text/money.ts'
import { plain } from '../format/text.ts'
import { listed } from '../format/units.ts'
import type { LogEvent } from '../../core/events/events.ts'

export interface Priced {
  prices?: readonly PriceRange[] | undefined
  isPriceCeiling?: boolean | undefined
  maxCostMicro?: number | undefined
}

/** The value of a row `price`. Empty if no price is known, and if all is free on a node that spends no money. */
export function priceField({ prices = [], isPriceCeiling = false }: Priced): string {
  const charged = chargedOf(prices)
  if (charged.length === 0) {
    const maySpend = prices.some(({ currency }) => currency !== undefined)
    if (!maySpend) return ''
    return isPriceCeiling ? 'free; to use providers that charge, set --max-price' : 'free'
  }
  const isSomeFree = prices.some(({ currency, lowestMicro }) => currency === undefined && lowestMicro === 0)
  const asked = `${listed(charged.map(rangeText))} ${PER_HOUR}${isSomeFree ? '; some providers are free' : ''}`
  return isPriceCeiling ? `${asked}\n${ceilingLine(charged)}` : asked
}

export function priceLines(view: Priced): string[] {
  const field = priceField(view)
  return field === '' ? [] : `price: ${field}`.split('\n')
}

/** A plan names the prices of its providers, so it needs only the ceiling, or else the range. */
export function planPriceLines(planned: Partial<LogEvent>): string[] {
  const view = planned as Priced
  const charged = chargedOf(view.prices ?? [])
  return view.isPriceCeiling === true && charged.length > 0 ? [ceilingLine(charged, ` ${PER_HOUR}`)] : priceLines(view)
}

/** The lines of several parts, such as steps. Each is printed once, and names its parts unless it holds for all. */
export function partPriceLines<Part extends Priced & { name: string }>(
  parts: readonly Part[],
  linesOf: (part: Part) => string[] = priceLines
): string[] {
  const all = parts.flatMap((part) => linesOf(part).map((line) => ({ line, name: plain(part.name) })))
  return [...Map.groupBy(all, ({ line }) => line)].map(([line, group]) =>
    group.length === parts.length ? line : `${group.map(({ name }) => name).join(', ')}: ${line}`
  )
}

function chargedOf(prices: readonly PriceRange[]): PriceRange[] {
  return prices.filter(({ highestMicro }) => highestMicro > 0)
}

function ceilingLine(charged: readonly PriceRange[], unit = ''): string {
  const highest = listed(charged.map(({ highestMicro, currency }) => amountText(highestMicro, currency)))
  return `price ceiling: ${highest}${unit}, also after a wait or a restart; --max-price replaces it`
}

const PER_HOUR = 'per hour for each GPU or CPU machine'

function rangeText({ lowestMicro, highestMicro, currency }: PriceRange): string {
  const highest = amountText(highestMicro, currency)
  if (lowestMicro === highestMicro) return highest
  return lowestMicro === 0 ? `up to ${highest}` : `${amountText(lowestMicro, currency)} to ${highest}`
}

function amountText(micro: number, currency: string | undefined): string {
  return formatAmount(micro, currency && plain(currency))
}
