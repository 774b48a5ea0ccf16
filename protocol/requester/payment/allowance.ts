/** How much more may be spent at a provider, and which paid bids a job takes. */
import { type Mismatch, mismatch } from '../../fit/mismatch.ts'
import type { Price } from '../../fit/price.ts'
import type { JobSpec } from '../../job-spec.ts'
import { highestPriceMicro } from '../../payment/prices.ts'
import { gpuCheck } from '../../market/measured.ts'
import { type PeerId, RefusalCode, type Requirements } from '../../messages/messages.ts'
import type { Currency, Payment } from '../../messages/payment.ts'
import { channelKey, MAX_UNPAID_MS } from '../../payment/channel.ts'
import { CREDITS, monthOf, TEST_CURRENCY } from '../../payment/money.ts'
import { relationOf } from '../audience.ts'
import type { Allowance, Job } from '../job.ts'
import { lastStarted } from '../losses.ts'
import type { Transition } from '../transition.ts'
import {
  costOfMs,
  isPaid,
  leasesOn,
  newestAccount,
  openLeases,
  outgoingChannels,
  paidMicro,
  reserveMicro,
  spentMicro
} from './accounts.ts'
import type { Obstacle } from './obstacles.ts'
import type { ChannelAccount } from '../state.ts'
import { billedGraceMs, sellsGrace } from '../../fit/paid-grace.ts'
import { JobState } from '../job-states.ts'
import { advanceFor, costRoom, type Priced } from './max-cost.ts'

/** More than a job leaves when it is stopped at a limit, so that its successor does not start only to be stopped. */
const MIN_PAID_MS = 2 * MAX_UNPAID_MS

export type Unpayable = Mismatch & { field: Obstacle }

export type Payer = Pick<Transition, 'state'>
export type PayingJob = { spec: Pick<JobSpec, 'needs' | 'only'> }

/** The job's requirements with what this node can pay now, whatever the submission claimed. */
export function payingNeeds({ state: { policy, wallet } }: Payer, { spec }: PayingJob): Requirements {
  const { pays: _, ...needs } = spec.needs
  const currency = policy?.monthlyLimit?.currency
  const unit = needs.limitUnit ?? (needs.maxPriceMicroPerGpuHour > 0 ? CREDITS : currency)
  if (currency === undefined || unit !== currency) return needs
  return { ...needs, pays: { currency, ...(wallet?.currency === currency && { chain: wallet.chain }) } }
}

export function limitMicro({ state: { policy } }: Payer, currency: Currency): number {
  return policy?.monthlyLimit?.currency === currency ? policy.monthlyLimit.micro : 0
}

/** What is left of the month's limit after the reserves. Negative if the limit was lowered. */
export function limitRoom(transition: Payer & { at: Pick<Transition['at'], 'wallMs'> }, currency: Currency): number {
  const leases = openLeases(transition.state).filter(({ member }) => member.payment.currency === currency)
  return (
    limitMicro(transition, currency) -
    spentMicro(transition.state, monthOf(transition.at.wallMs), currency) -
    reserveMicro(leases)
  )
}

/** The same for a provider's ceiling. A statement has none, since its reader decides whether to pay. */
export function trustRoom({ state }: Transition, peer: PeerId, { currency, chain }: Payment): number {
  if (chain === undefined) return Infinity
  const ceiling = state.trust?.ceilingsMicro[peer] ?? state.trust?.newcomerMicro ?? 0
  const leases = openLeases(state).filter(({ member }) => member.peer === peer && member.payment.chain === chain)
  return ceiling - paidMicro(state, peer, currency) - reserveMicro(leases)
}

/** The deposits, also requested ones, that are neither spent nor reserved nor on their way back. */
export function idleMicro(
  { state }: Transition,
  currency: Currency,
  counts: (account: ChannelAccount) => boolean
): number {
  return outgoingChannels(state)
    .filter((account) => account.currency === currency && !account.isWithdrawing && counts(account))
    .reduce((sum, { channel, balanceMicro, signedMicro }) => {
      const unspent = Math.max(balanceMicro, state.funding?.[channelKey(channel)]?.balanceMicro ?? 0) - signedMicro
      return unspent <= 0 ? sum : sum + Math.max(0, unspent - reserveMicro(leasesOn(state, channel)))
    }, 0)
}

/** What is idle in a provider's newest channel, and in all other channels. */
export function idleDeposits(
  transition: Transition,
  peer: PeerId,
  currency: Currency,
  chain: string
): { hereMicro: number; elsewhereMicro: number } {
  const newest = newestAccount(transition.state, peer, chain)
  return {
    hereMicro: idleMicro(transition, currency, (account) => account === newest),
    elsewhereMicro: idleMicro(transition, currency, (account) => account !== newest)
  }
}

export function allowanceAt(transition: Transition, peer: PeerId, payment: Payment): Allowance {
  const { currency, chain } = payment
  const limit: Allowance = { micro: limitRoom(transition, currency), by: 'limit' }
  if (chain === undefined) return limit
  const { hereMicro, elsewhereMicro } = idleDeposits(transition, peer, currency, chain)
  const others: Allowance[] = [
    { micro: trustRoom(transition, peer, payment), by: 'trust' },
    { micro: Math.max(hereMicro, limit.micro - elsewhereMicro), by: 'deposits' }
  ]
  return others.reduce((least, each) => (each.micro < least.micro ? each : least), limit)
}

/** Why this node does not pay for a bid or grant. Undefined if it does. */
export function paymentMismatch(transition: Transition, job: Job, peer: PeerId, bid: Priced): Unpayable | undefined {
  if (!isPaid(bid)) return ceilingMismatch(job, bid)
  const { currency, chain } = bid.payment
  const unwanted = methodMismatch(transition, job, peer, bid.payment) ?? ceilingMismatch(job, bid)
  if (unwanted !== undefined) return unwanted
  if (chain === undefined) return limitMismatch(transition, job, [bid])
  if (newestAccount(transition.state, peer, chain)?.isWithdrawing === true)
    return unpayable('withdrawal', '', 'pending')
  const tooMuch =
    limitMismatch(transition, job, [bid]) ?? shortfall(allowanceAt(transition, peer, bid.payment), job, [bid], currency)
  if (tooMuch !== undefined) return tooMuch
  const check = transition.state.trust === undefined ? 'pending' : gpuCheck(transition.state.trust, peer, bid.units)
  return check === 'passed' ? undefined : unpayable('gpuCheck', '', check)
}

/** Set if this node has no way to pay a provider like this. */
export function methodMismatch(
  payer: Payer,
  job: PayingJob,
  peer: PeerId,
  { currency, chain }: Payment
): Unpayable | undefined {
  const { pays } = payingNeeds(payer, job)
  if (pays?.currency !== currency) return unpayable('currency', pays?.currency ?? CREDITS, currency)
  if (chain !== undefined) return chain === pays.chain ? undefined : unpayable('chain', pays.chain ?? '', chain)
  return currency !== TEST_CURRENCY && isKnown(payer, job, peer) ? undefined : unpayable('statement', '', currency)
}

/** Set if a price is higher than all that the job's user saw at its submission. */
export function ceilingMismatch({ spec }: Job, { priceMicroPerGpuHour, payment }: Price): Unpayable | undefined {
  const { prices = [], hasCeiling = false } = spec
  const highestMicro = highestPriceMicro(prices, payment?.currency)
  // A ceiling in money alone says nothing about credits, which cost none.
  const applies = payment === undefined ? prices.some(({ currency }) => currency === undefined) : prices.length > 0
  if (!hasCeiling || !applies || priceMicroPerGpuHour <= highestMicro) return undefined
  const unit = payment?.currency ?? CREDITS
  return unpayable('ceiling', `${highestMicro / 1e6} ${unit}`, `${priceMicroPerGpuHour / 1e6} ${unit}`)
}

/** Set if these members together cost more than is left of the monthly limit, or of the job's own. */
export function limitMismatch(transition: Transition, job: Job, members: readonly Priced[]): Unpayable | undefined {
  const paid = members.filter(isPaid)
  const currency = paid[0]?.payment.currency
  if (currency === undefined) return undefined
  const roomMicro = limitRoom(transition, currency)
  return (
    shortfall({ micro: roomMicro, by: 'limit' }, job, paid, currency) ??
    shortfall({ micro: costRoom(job), by: 'maxCost' }, job, paid, currency) ??
    advanceShortfall(roomMicro, job, paid, currency)
  )
}

function advanceShortfall(
  roomMicro: number,
  job: Job,
  bids: readonly Priced[],
  currency: Currency
): Unpayable | undefined {
  // A running job looks only for replacements, which get no advance.
  if (job.state === JobState.running) return undefined
  const neededMicro = costOfMs(bids, advanceFor(job, bids).advanceMs ?? 0)
  if (neededMicro <= roomMicro) return undefined
  return unpayable('advance', `${neededMicro / 1e6} ${currency}`, `${roomMicro / 1e6} ${currency}`)
}

function microToStart(job: Job, bids: readonly Priced[]): number {
  const graceMs = billedGraceMs(job.spec.times?.graceMs)
  return bids.reduce((sum, bid) => sum + costOfMs([bid], neededMs(job) + (sellsGrace(bid) ? graceMs : 0)), 0)
}

/** A job that has run before needs only an unknown part of its declared duration. */
function neededMs(job: Job): number {
  const { durationMs, termMs } = job.spec.needs
  return Math.max(MIN_PAID_MS, lastStarted(job) > 0 ? 0 : Math.ceil(Math.min(durationMs, termMs)) + MAX_UNPAID_MS)
}

export function isKnown({ state }: Payer, { spec }: PayingJob, peer: PeerId): boolean {
  if (state.policy?.isPrivate === true || relationOf(state.contacts, peer) !== 'stranger') return true
  return spec.only?.some(({ peers }) => peers.includes(peer)) === true
}

function shortfall(
  { micro, by }: { micro: number; by: Obstacle },
  job: Job,
  bids: readonly Priced[],
  currency: Currency
): Unpayable | undefined {
  const neededMicro = microToStart(job, bids)
  if (neededMicro <= micro) return undefined
  const advice = costOfMs(bids, neededMs(job)) <= micro ? ' (less with a shorter --grace)' : ''
  return unpayable(by, `${neededMicro / 1e6} ${currency}${advice}`, `${Math.max(0, micro) / 1e6} ${currency}`)
}

function unpayable(field: Obstacle, asked: string, have: string): Unpayable {
  return { ...mismatch(RefusalCode.price, field, asked, have), field }
}
