/** The prices that providers stated when a job or workload was submitted, and its ceiling. */
import type { PriceRange } from '../../../protocol/payment/prices.ts'
import { formatAmount } from '../../core/text/money.ts'
import { plain } from '../format/text.ts'
import { listed } from '../format/units.ts'
import type { LogEvent } from '../../core/events/events.ts'

export interface Priced {
  prices?: readonly PriceRange[] | undefined
  isPriceCeiling?: boolean | undefined
}

/** Empty if no price is known, and if all is free on a node that spends no money. */
export function priceLines({ prices = [], isPriceCeiling = false }: Priced): string[] {
  const charged = prices.filter(({ highestMicro }) => highestMicro > 0)
  if (charged.length === 0) {
    const maySpend = prices.some(({ currency }) => currency !== undefined)
    if (!maySpend) return []
    return [isPriceCeiling ? 'price ceiling: free; to use providers that charge, set --max-price' : 'price: free']
  }
  const isSomeFree = prices.some(({ currency, lowestMicro }) => currency === undefined && lowestMicro === 0)
  const asked = `price: ${listed(charged.map(rangeText))} ${PER_HOUR}${isSomeFree ? '; some providers are free' : ''}`
  if (!isPriceCeiling) return [asked]
  const highest = listed(charged.map(({ highestMicro, currency }) => amountText(highestMicro, currency)))
  return [asked, `price ceiling: ${highest} ${PER_HOUR}, also after a wait or a restart; --max-price replaces it`]
}

/** The same as the value of a row `price`. */
export function priceField(view: Priced): string {
  return priceLines(view)
    .join('\n')
    .replace(/^price: /, '')
}

/** A plan names the prices of its providers, so it needs only the ceiling, or else the range. */
export function planPriceLines(planned: Partial<LogEvent>): string[] {
  return priceLines(planned as Priced).slice(-1)
}

/** The lines of several parts, such as steps. They are named unless all have the same prices. */
export function partPriceLines(parts: ReadonlyArray<Priced & { name: string }>): string[] {
  const groups = [...Map.groupBy(parts, (part) => priceLines(part).join('\n')).values()]
  return groups.flatMap((group) => {
    const names = groups.length === 1 ? '' : `${group.map(({ name }) => plain(name)).join(', ')}: `
    return priceLines(group[0] ?? {}).map((line) => `${names}${line}`)
  })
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
