/** Converts a change to the provider's settings into the configuration to save for later starts. */
import { omitUndefined } from '../core/given.ts'
import type { Config } from '../core/config/index.ts'
import type { ProviderPatch } from './node.ts'
import { decimalOf } from '../core/text/money.ts'

export function savedOffer({
  offering,
  maxArchiveBytes,
  priceMicroPerGpuHour,
  currency,
  endIdleMs,
  ...otherSettings
}: ProviderPatch): Partial<Config> {
  return {
    ...otherSettings,
    ...(endIdleMs !== undefined && { endIdleMs: endIdleMs || undefined }),
    ...(priceMicroPerGpuHour !== undefined && savedPrice(priceMicroPerGpuHour, currency)),
    ...omitUndefined({ offer: offering, maxArchiveMib: maxArchiveBytes && Math.ceil(maxArchiveBytes / 2 ** 20) })
  }
}

/** Sets both settings, so that the other one does not keep an earlier price. */
function savedPrice(priceMicro: number, currency: string | undefined): Partial<Config> {
  if (currency === undefined) return { priceMicroPerGpuHour: priceMicro, price: undefined }
  return { priceMicroPerGpuHour: 0, price: `${decimalOf(priceMicro)}${currency}` }
}
