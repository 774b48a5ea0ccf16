/** The prices that providers stated when a job or workload was submitted, and its ceiling. */
import type { PriceRange } from '../../../protocol/payment/prices.ts'
import { formatAmount } from '../../core/text/money.ts'
import { plain } from '../format/text.ts'
import type { LogEvent } from '../../core/events/events.ts'

export interface Priced {
  prices?: readonly PriceRange[] | undefined
  unitsPerJob?: number | undefined
  isPriceCeiling?: boolean | undefined
  maxCostMicro?: number | undefined
  /** Of a job or step. */
  phase?: string
  /** Of a workload. */
  state?: string
}

const FINISHED = new Set(['ended', 'done', 'skipped', 'completed', 'failed', 'stopped'])

/** The value of a row `price`. Empty if no price is known, and if all is free on a node that spends no money. */
export function priceField(view: Priced): string {
  const isFinished = FINISHED.has(view.phase ?? '') || FINISHED.has(view.state ?? '')
  // Work with a limit of its own may pay more by now.
  return pricesText(isFinished ? { ...view, isPriceCeiling: false } : view, ' at submission')
}

export function priceLines(view: Priced): string[] {
  return labelled(priceField(view))
}

/** For work that has just been submitted. */
export function currentPriceLines(view: Priced): string[] {
  return labelled(pricesText(view, ''))
}

function labelled(field: string): string[] {
  return field === '' ? [] : `price: ${field}`.split('\n')
}

function pricesText({ prices = [], unitsPerJob = 1, isPriceCeiling = false }: Priced, when: string): string {
  const charged = chargedOf(prices)
  if (charged.length === 0) {
    const maySpend = prices.some(({ currency }) => currency !== undefined)
    if (!maySpend) return ''
    return isPriceCeiling ? 'free; to use providers that charge, set --max-price' : `free${when}`
  }
  const isSomeFree = prices.some(({ currency, lowestMicro }) => currency === undefined && lowestMicro === 0)
  const total = unitsPerJob > 1 ? `, so ${rangesText(charged, unitsPerJob)} for ${unitsPerJob}` : ''
  const asked = `${rangesText(charged, 1)} ${PER_HOUR}${when}${total}${isSomeFree ? '; some providers are free' : ''}`
  return isPriceCeiling ? `${asked}\n${ceilingLine(charged, total === '' ? '' : ' each')}` : asked
}

/** A plan names the prices of its providers, so it needs only the ceiling, or else the range. */
export function planPriceLines(planned: Partial<LogEvent>): string[] {
  const view = planned as Priced
  const charged = chargedOf(view.prices ?? [])
  return view.isPriceCeiling === true && charged.length > 0
    ? [ceilingLine(charged, ` ${PER_HOUR}`)]
    : currentPriceLines(view)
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
  const highest = charged.map(({ highestMicro, currency }) => amountText(highestMicro, currency)).join(' or ')
  return `price ceiling: ${highest}${unit}, also after a wait or a restart; --max-price replaces it`
}

const PER_HOUR = 'per hour for each GPU or CPU machine'

function rangesText(charged: readonly PriceRange[], units: number): string {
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
