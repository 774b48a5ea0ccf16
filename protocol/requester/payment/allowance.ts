/** Computes how much more may be spent at a provider, and which paid bids a job can accept. */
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
import { billedGraceMs } from '../../fit/paid-grace.ts'
import { JobState } from '../job-states.ts'
import { advanceFor, remainingCostMicro, type Priced } from './max-cost.ts'

/**
 * The minimum run time that a new job must be able to pay for. It is more than a job leaves unspent when it is stopped
 * at a limit, so that the next job does not start only to be stopped.
 */
const MIN_PAID_MS = 2 * MAX_UNPAID_MS

export type Unpayable = Mismatch & { field: Obstacle }

export type Payer = Pick<Transition, 'state'>
export type PayingJob = { spec: Pick<JobSpec, 'needs' | 'only'> }

/** The job's requirements, with `pays` set to how this node can pay now, whatever the submission claimed. */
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

/** The rest of the monthly limit after spending and reserves. Negative if the limit was lowered. */
export function remainingLimitMicro(
  transition: Payer & { at: Pick<Transition['at'], 'wallMs'> },
  currency: Currency
): number {
  const leases = openLeases(transition.state).filter(({ member }) => member.payment.currency === currency)
  return (
    limitMicro(transition, currency) -
    spentMicro(transition.state, monthOf(transition.at.wallMs), currency) -
    reserveMicro(leases)
  )
}

/**
 * The rest of a provider's trust ceiling (the most that it may be paid in total) after payments and reserves. Payment
 * by monthly statement, which has no `chain`, has no ceiling, since the user decides whether to pay each statement.
 */
export function remainingTrustMicro({ state }: Transition, peer: PeerId, { currency, chain }: Payment): number {
  if (chain === undefined) return Infinity
  const ceiling = state.trust?.ceilingsMicro[peer] ?? state.trust?.newcomerMicro ?? 0
  const leases = openLeases(state).filter(({ member }) => member.peer === peer && member.payment.chain === chain)
  return ceiling - paidMicro(state, peer, currency) - reserveMicro(leases)
}

/** The total of deposits, including requested ones, that are not spent, reserved or being withdrawn. */
export function idleMicro(
  { state }: Transition,
  currency: Currency,
  isIncluded: (account: ChannelAccount) => boolean
): number {
  return outgoingChannels(state)
    .filter((account) => account.currency === currency && !account.isWithdrawing && isIncluded(account))
    .reduce((sum, { channel, balanceMicro, signedMicro }) => {
      const unspent = Math.max(balanceMicro, state.funding?.[channelKey(channel)]?.balanceMicro ?? 0) - signedMicro
      return unspent <= 0 ? sum : sum + Math.max(0, unspent - reserveMicro(leasesOn(state, channel)))
    }, 0)
}

/** The idle deposits in a provider's newest channel, and in all other channels. */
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

/** The most that may still be spent at a provider, and which limit sets that amount (`by`). */
export function allowanceAt(transition: Transition, peer: PeerId, payment: Payment): Allowance {
  const { currency, chain } = payment
  const limit: Allowance = { micro: remainingLimitMicro(transition, currency), by: 'limit' }
  if (chain === undefined) return limit
  const { hereMicro, elsewhereMicro } = idleDeposits(transition, peer, currency, chain)
  const others: Allowance[] = [
    { micro: remainingTrustMicro(transition, peer, payment), by: 'trust' },
    { micro: Math.max(hereMicro, limit.micro - elsewhereMicro), by: 'deposits' }
  ]
  return others.reduce((least, each) => (each.micro < least.micro ? each : least), limit)
}

/** Why this node will not pay for a bid or grant, or undefined if it will. */
export function paymentMismatch(transition: Transition, job: Job, peer: PeerId, bid: Priced): Unpayable | undefined {
  if (!isPaid(bid)) return ceilingMismatch(job, bid)
  const { currency, chain } = bid.payment
  const termsMismatch = methodMismatch(transition, job, peer, bid.payment) ?? ceilingMismatch(job, bid)
  if (termsMismatch !== undefined) return termsMismatch
  if (chain === undefined) return limitMismatch(transition, job, [bid])
  if (newestAccount(transition.state, peer, chain)?.isWithdrawing === true)
    return unpayable('withdrawal', '', 'pending')
  const budgetMismatch =
    limitMismatch(transition, job, [bid]) ?? shortfall(allowanceAt(transition, peer, bid.payment), job, [bid], currency)
  if (budgetMismatch !== undefined) return budgetMismatch
  const check = transition.state.trust === undefined ? 'pending' : gpuCheck(transition.state.trust, peer, bid.units)
  return check === 'passed' ? undefined : unpayable('gpuCheck', '', check)
}

/** Returns a mismatch if this node cannot use the provider's payment method. */
export function methodMismatch(
  payer: Payer,
  job: PayingJob,
  peer: PeerId,
  { currency, chain }: Payment
): Unpayable | undefined {
  const { pays } = payingNeeds(payer, job)
  if (pays?.currency !== currency) return unpayable('currency', pays?.currency ?? CREDITS, currency)
  if (chain !== undefined) return chain === pays.chain ? undefined : unpayable('chain', pays.chain ?? '', chain)
  return currency !== TEST_CURRENCY && isKnownProvider(payer, job, peer)
    ? undefined
    : unpayable('statement', '', currency)
}

/** Returns a mismatch if a price is above the highest that the user saw when submitting the job. */
export function ceilingMismatch({ spec }: Job, { priceMicroPerGpuHour, payment }: Price): Unpayable | undefined {
  const { prices = [], hasCeiling = false } = spec
  const highestMicro = highestPriceMicro(prices, payment?.currency)
  // A ceiling that was set only in a real currency does not apply to credits, which cost no money.
  const applies = payment === undefined ? prices.some(({ currency }) => currency === undefined) : prices.length > 0
  if (!hasCeiling || !applies || priceMicroPerGpuHour <= highestMicro) return undefined
  const unit = payment?.currency ?? CREDITS
  return unpayable('ceiling', `${highestMicro / 1e6} ${unit}`, `${priceMicroPerGpuHour / 1e6} ${unit}`)
}

/**
 * Returns a mismatch if these members together cost more than is left of the monthly limit, or of the job's own cost
 * limit.
 */
export function limitMismatch(transition: Transition, job: Job, members: readonly Priced[]): Unpayable | undefined {
  const paid = members.filter(isPaid)
  const currency = paid[0]?.payment.currency
  if (currency === undefined) return undefined
  const availableMicro = remainingLimitMicro(transition, currency)
  return (
    shortfall({ micro: availableMicro, by: 'limit' }, job, paid, currency) ??
    shortfall({ micro: remainingCostMicro(job), by: 'maxCost' }, job, paid, currency) ??
    advanceShortfall(availableMicro, job, paid, currency)
  )
}

function advanceShortfall(
  availableMicro: number,
  job: Job,
  bids: readonly Priced[],
  currency: Currency
): Unpayable | undefined {
  // A running job looks only for replacements, which get no advance payment.
  if (job.state === JobState.running) return undefined
  const neededMicro = costOfMs(bids, advanceFor(job, bids).advanceMs ?? 0)
  if (neededMicro <= availableMicro) return undefined
  return unpayable('advance', `${neededMicro / 1e6} ${currency}`, `${availableMicro / 1e6} ${currency}`)
}

function microToStart(job: Job, bids: readonly Priced[]): number {
  const graceMs = billedGraceMs(job.spec.times?.graceMs)
  return bids.reduce((sum, bid) => sum + costOfMs([bid], neededMs(job) + (isPaid(bid) ? graceMs : 0)), 0)
}

/**
 * The run time that a job must be able to pay for. After a restart its declared duration is ignored, because the
 * remaining part is unknown. So is that of a map's worker, which may be the time limit of its pieces.
 */
function neededMs(job: Job): number {
  const { durationMs, termMs, divisible } = job.spec.needs
  return Math.max(
    MIN_PAID_MS,
    lastStarted(job) > 0 || divisible === true ? 0 : Math.ceil(Math.min(durationMs, termMs)) + MAX_UNPAID_MS
  )
}

export function isKnownProvider({ state }: Payer, { spec }: PayingJob, peer: PeerId): boolean {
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
