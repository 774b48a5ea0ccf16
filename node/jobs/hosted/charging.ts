/** Returns why this node cannot charge a price in a currency, or undefined if it can. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import { isExempt, configuredPrice } from '../../../protocol/provider/price.ts'
import type { ProviderLive } from '../../../protocol/provider/state.ts'
import { ConfigError } from '../../core/config/errors.ts'
import type { Config } from '../../core/config/index.ts'
import { membershipIn } from '../../core/config/membership.ts'
import { EVERYBODY, FRIENDS, ME } from '../../core/offering/allowed.ts'
import { isPaid, type OwnPrice } from '../../core/offering/price.ts'

export function whyNotChargeable(config: Config, price: OwnPrice): string | undefined {
  if (!isPaid(price) || (config.pool === undefined && membershipIn(config) === undefined)) return undefined
  return 'pools and providers with a join token cannot charge money, because their receipts are lost when they exit'
}

/** @throws ConfigError if the node could not collect this price */
export function checkChargeable(config: Config, price: Partial<OwnPrice>): void {
  const problem = whyNotChargeable(config, { priceMicroPerGpuHour: 0, ...price })
  if (problem !== undefined) throw new ConfigError('price', '', 'a price in credits', { problem })
}

/** Warns about a price that applies to nobody, or that some of the allowed requesters cannot pay. */
export function priceWarnings(live: ProviderLive, self: PeerId): string[] {
  const { settings, isPrivate = false } = live
  const { payment } = configuredPrice(live)
  if (settings?.offering !== true || payment === undefined) return []
  const payers = settings.allow.filter((entry) => ![self, ME, FRIENDS].includes(entry) && !isExempt(settings, entry))
  if (payers.length === 0 && settings.chargeFriends !== true)
    return [
      'nobody pays the price: only you and your friends can run jobs here; to charge friends: swarm provider set --charge-friends on'
    ]
  const needsChannel = payment.currency === TEST_CURRENCY || (payers.includes(EVERYBODY) && !isPrivate)
  if (!needsChannel || payment.chain !== undefined) return []
  const refusedJobs = payment.currency === TEST_CURRENCY ? 'paid jobs' : "strangers' jobs"
  return [
    `${refusedJobs} are refused: this node has no wallet with a payout address for ${payment.currency} (channels pay USD or TEST); see: swarm wallet setup --help`
  ]
}
