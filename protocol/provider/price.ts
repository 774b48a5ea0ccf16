/** What a requester is charged, and how it pays. */
import { type Mismatch, mismatch } from '../fit/mismatch.ts'
import { currencyMismatch, type Price, priceMismatch } from '../fit/price.ts'
import { type MessageOf, type PeerId, RefusalCode, type Requirements } from '../messages/messages.ts'
import { ownValue } from '../own-value.ts'
import type { Channel } from '../payment/channel.ts'
import { CREDITS, TEST_CURRENCY } from '../payment/money.ts'
import { UNREADABLE_CHAIN_FIELD } from '../payment/policy.ts'
import { validBids } from './bids.ts'
import type { ProviderLive } from './state.ts'
import type { Transition } from './transition.ts'
import type { ProviderSettings } from '../provider-settings.ts'

/** The advertised price. It omits the chain if this node cannot read it. */
export function listPrice(live: ProviderLive): Price {
  return configuredPrice(live.wallet?.isChainUnreadable === true ? { ...live, wallet: undefined } : live)
}

/** The price that the owner has set. It names a chain if the wallet can receive the price's currency. */
export function configuredPrice({ settings, wallet }: ProviderLive): Price {
  const { priceMicroPerGpuHour = 0, currency } = settings ?? {}
  if (currency === undefined || priceMicroPerGpuHour === 0) return { priceMicroPerGpuHour }
  const hasChannels = wallet?.payee !== undefined && wallet.currency === currency
  return { priceMicroPerGpuHour, payment: { currency, ...(hasChannels && { chain: wallet.chain }) } }
}

/**
 * Whether the requester is exempt from prices in a currency. Owners are, and so are friends unless `chargeFriends` is
 * set.
 */
export function isExempt({ owners = [], friends = [], chargeFriends }: ProviderSettings, requester: PeerId): boolean {
  return owners.includes(requester) || (friends.includes(requester) && chargeFriends !== true)
}

/** The price for one requester. `chargeProblem` says whether it can pay that. */
export function priceFor(transition: Transition, requester: PeerId, { pays }: Requirements): Price {
  const listed = configuredPrice(transition.state.live)
  if (listed.payment === undefined) return listed
  const settings = transition.state.live.settings as ProviderSettings
  if (requester === transition.options.self || isExempt(settings, requester)) return { priceMicroPerGpuHour: 0 }
  const isFriend = settings.friends?.includes(requester) === true
  const { currency, chain } = listed.payment
  const usesChannel = chain === pays?.chain && (!isFriend || currency === TEST_CURRENCY)
  return usesChannel ? listed : { ...listed, payment: { currency } }
}

/** Why this requester cannot pay a price in a currency, or undefined. */
export function chargeProblem(transition: Transition, requester: PeerId, needs: Requirements): Mismatch | undefined {
  const price = priceFor(transition, requester, needs)
  if (price.payment === undefined) return undefined
  const { currency, chain } = price.payment
  // A deputy's host holds its key, and could otherwise run up a bill in its user's name.
  const isDeputy = ownValue(transition.state.live.settings?.deputyUsers, requester) !== undefined
  const pays = isDeputy ? undefined : needs.pays
  if (pays?.currency !== currency) return currencyMismatch(pays?.currency, currency)
  // Do not use the `price` refusal code here: released versions of the requester would advise a higher --max-price.
  if (chain !== undefined && transition.state.live.wallet?.isChainUnreadable === true)
    return (
      priceMismatch(needs, price) ??
      mismatch(RefusalCode.noRuntime, UNREADABLE_CHAIN_FIELD, `a channel on ${chain}`, 'no working RPC endpoint')
    )
  if (chain !== undefined || (currency !== TEST_CURRENCY && knowsRequester(transition, requester)))
    return priceMismatch(needs, price)
  return mismatch(
    RefusalCode.price,
    'chain',
    pays.chain ?? 'none',
    configuredPrice(transition.state.live).payment?.chain ?? 'none'
  )
}

/**
 * Whether the provider's owner knows this requester. Only such peers may be billed in a monthly statement, whose
 * payment nothing enforces, or leave a job unattended (running for its whole term while they are offline).
 */
export function knowsRequester({ state }: Transition, requester: PeerId): boolean {
  const { allow = [], friends = [] } = state.live.settings ?? {}
  return state.live.isPrivate === true || allow.includes(requester) || friends.includes(requester)
}

/** An Award must meet the current price or a valid bid for this job, which a later attempt may still use. */
export function awardPriceProblem(transition: Transition, award: MessageOf<'award'>): Mismatch | undefined {
  const { from, body } = award
  const { currency = CREDITS, chain } = body.payment ?? {}
  const current = priceFor(transition, from, body.needs)
  const prices = [current, ...validBids(transition.state.live.bids, from, body.job, transition.at.monoMs)]
  const inCurrency = prices.filter(({ payment }) => (payment?.currency ?? CREDITS) === currency)
  if (inCurrency.length === 0)
    return mismatch(RefusalCode.price, 'currency', currency, current.payment?.currency ?? CREDITS)
  const comparable = inCurrency.filter(({ payment }) => payment?.chain === chain)
  if (comparable.length === 0 || (chain !== undefined && channelOf(transition, award) === undefined))
    return mismatch(RefusalCode.price, 'chain', chain ?? 'none', current.payment?.chain ?? 'none')
  const minPriceMicro = Math.min(...comparable.map((price) => price.priceMicroPerGpuHour))
  if (body.priceMicroPerGpuHour >= minPriceMicro) return undefined
  return mismatch(RefusalCode.price, 'priceMicroPerGpuHour', body.priceMicroPerGpuHour, minPriceMicro)
}

/** The channel through which an Award is paid, if this node's wallet is on its chain. */
export function channelOf(
  transition: Transition,
  { from, body: { payment, payer } }: MessageOf<'award'>
): Channel | undefined {
  const { wallet } = transition.state.live
  if (payer === undefined || wallet?.payee === undefined || wallet.chain !== payment?.chain) return undefined
  return { chain: wallet.chain, payer, requester: from, provider: transition.options.self, ...wallet.payee }
}
