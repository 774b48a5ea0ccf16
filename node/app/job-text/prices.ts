/** The prices that providers quoted when a job or workload was submitted, and its price ceiling. */
import type { PriceRange } from '../../../protocol/payment/prices.ts'
import { formatAmount } from '../../core/text/money.ts'
import { plain } from '../format/text.ts'
import type { LogEvent } from '../../core/events/events.ts'

export interface Priced {
  prices?: readonly PriceRange[] | undefined
  unitsPerJob?: number | undefined
  isPriceCeiling?: boolean | undefined
  maxCostMicro?: number | undefined
  /** Set for a job or a step. */
  phase?: string
  /** Set for a workload. */
  state?: string
}

const FINISHED = new Set(['ended', 'done', 'skipped', 'completed', 'failed', 'stopped'])

/**
 * The value of the `price` row. Empty if no price is known, or if everything is free and the node cannot spend money.
 */
export function priceField(view: Priced): string {
  const isFinished = FINISHED.has(view.phase ?? '') || FINISHED.has(view.state ?? '')
  // The price is labeled "at submission", because work with its own price limit may be paying more by now.
  return pricesText(isFinished ? { ...view, isPriceCeiling: false } : view, ' at submission')
}

export function priceLines(view: Priced): string[] {
  return withPriceLabel(priceField(view))
}

/** For work that has just been submitted. */
export function currentPriceLines(view: Priced): string[] {
  return withPriceLabel(pricesText(view, ''))
}

function withPriceLabel(field: string): string[] {
  return field === '' ? [] : `price: ${field}`.split('\n')
}

function pricesText({ prices = [], unitsPerJob = 1, isPriceCeiling = false }: Priced, timeSuffix: string): string {
  const charged = nonFreeRanges(prices)
  if (charged.length === 0) {
    const maySpend = prices.some(({ currency }) => currency !== undefined)
    if (!maySpend) return ''
    return isPriceCeiling ? 'free; to use providers that charge, set --max-price' : `free${timeSuffix}`
  }
  const isSomeFree = prices.some(({ currency, lowestMicro }) => currency === undefined && lowestMicro === 0)
  const total = unitsPerJob > 1 ? `, so ${rangesText(charged, unitsPerJob)} for ${unitsPerJob}` : ''
  const quoted = `${rangesText(charged, 1)} ${PER_HOUR}${timeSuffix}${total}${isSomeFree ? '; some providers are free' : ''}`
  return isPriceCeiling ? `${quoted}\n${ceilingLine(charged, total === '' ? '' : ' each')}` : quoted
}

/**
 * A plan already lists its providers' prices, so this adds only the ceiling, or the price range if there is no ceiling.
 */
export function planPriceLines(planned: Partial<LogEvent>): string[] {
  const view = planned as Priced
  const charged = nonFreeRanges(view.prices ?? [])
  return view.isPriceCeiling === true && charged.length > 0
    ? [ceilingLine(charged, ` ${PER_HOUR}`)]
    : currentPriceLines(view)
}

/**
 * The price lines of several parts, such as steps. Each distinct line is printed once, prefixed with the names of its
 * parts unless it applies to all.
 */
export function partPriceLines<Part extends Priced & { name: string }>(
  parts: readonly Part[],
  linesOf: (part: Part) => string[] = priceLines
): string[] {
  const all = parts.flatMap((part) => linesOf(part).map((line) => ({ line, name: plain(part.name) })))
  return [...Map.groupBy(all, ({ line }) => line)].map(([line, group]) =>
    group.length === parts.length ? line : `${group.map(({ name }) => name).join(', ')}: ${line}`
  )
}

export function nonFreeRanges(prices: readonly PriceRange[]): PriceRange[] {
  return prices.filter(({ highestMicro }) => highestMicro > 0)
}

function ceilingLine(charged: readonly PriceRange[], unit = ''): string {
  const highest = charged.map(({ highestMicro, currency }) => amountText(highestMicro, currency)).join(' or ')
  return `price ceiling: ${highest}${unit}, also after a wait or a restart; --max-price replaces it`
}

const PER_HOUR = 'per hour for each GPU or CPU machine'

export function rangesText(charged: readonly PriceRange[], units: number): string {
  return charged.map((range) => rangeText(range, units)).join(' or ')
}

function rangeText({ lowestMicro, highestMicro, currency }: PriceRange, units: number): string {
  const highest = amountText(highestMicro * units, currency)
  if (lowestMicro === highestMicro) return highest
  return lowestMicro === 0 ? `up to ${highest}` : `${amountText(lowestMicro * units, currency)} to ${highest}`
}

function amountText(micro: number, currency: string | undefined): string {
  return formatAmount(micro, currency && plain(currency))
}
