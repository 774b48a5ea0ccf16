/** What a change of the offer means for the settings of later starts. */
import { given } from '../core/given.ts'
import type { Config } from '../core/config/index.ts'
import type { ProviderPatch } from './node.ts'
import { decimalOf } from '../core/text/money.ts'

export function savedOffer({
  offering,
  maxArchiveBytes,
  priceMicroPerGpuHour,
  currency,
  ...same
}: ProviderPatch): Partial<Config> {
  return {
    ...same,
    ...(priceMicroPerGpuHour !== undefined && savedPrice(priceMicroPerGpuHour, currency)),
    ...given({ offer: offering, maxArchiveMib: maxArchiveBytes && Math.ceil(maxArchiveBytes / 2 ** 20) })
  }
}

/** Credits stay in the setting that older versions read. */
function savedPrice(micro: number, currency: string | undefined): Partial<Config> {
  if (currency === undefined) return { priceMicroPerGpuHour: micro, price: undefined }
  return { priceMicroPerGpuHour: 0, price: `${decimalOf(micro)}${currency}` }
}
