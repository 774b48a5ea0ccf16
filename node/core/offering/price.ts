/** Parses and formats a provider's own price. */
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import { formatAmount, parseAmount } from '../text/money.ts'

export type OwnPrice = Pick<ProviderSettings, 'priceMicroPerGpuHour' | 'currency'>

export const MAX_PRICE_MICRO = 1_000_000_000_000
/** Describes the accepted values in error messages. */
export const PRICE = 'an amount with a currency, like 0.40USD, or a number of credits, like 0.5'

export function parsePrice(text: string): OwnPrice | undefined {
  const amount = parseAmount(text)
  if (amount === undefined || amount.micro > MAX_PRICE_MICRO) return undefined
  const { micro, ...currency } = amount
  return { priceMicroPerGpuHour: micro, ...currency }
}

/**
 * The `price` setting overrides `priceMicroPerGpuHour`. It holds both amount and currency, so that an amount in credits
 * from a flag never picks up the currency of a saved price.
 */
export function configuredPrice(config: { price?: string | undefined; priceMicroPerGpuHour: number }): OwnPrice {
  return parsePrice(config.price ?? '') ?? { priceMicroPerGpuHour: config.priceMicroPerGpuHour }
}

export function isPaid({ priceMicroPerGpuHour, currency }: OwnPrice): boolean {
  return currency !== undefined && priceMicroPerGpuHour > 0
}

export function chargeText(price: OwnPrice & Pick<ProviderSettings, 'chargeFriends'>): string {
  const amount = formatAmount(price.priceMicroPerGpuHour, price.currency)
  if (!isPaid(price)) return `${amount} per hour`
  return `${amount} per GPU hour, ${price.chargeFriends === true ? 'also' : 'free'} for friends`
}
