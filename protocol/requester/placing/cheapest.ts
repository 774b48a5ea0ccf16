/** How a job that prefers a low cost finds the cheap providers, which are rarely among the first to bid. */
import { comparePrices } from '../../fit/price.ts'
import { GOSSIP_GRACE_MS } from '../../limits.ts'
import { Preference, type RankedBid } from '../../market/ranker.ts'
import type { Job } from '../job.ts'
import type { Transition } from '../transition.ts'
import { isAwaited } from './answers.ts'
import { busyRefusals } from '../waiting.ts'
import { payingNeeds } from '../payment/allowance.ts'

/**
 * Whether this search goes by price. A queued job takes what becomes free: a reservation is shorter than the bidding
 * window, and such jobs should not all queue at the same few providers.
 */
export function seeksCheapest(transition: Transition, { job, spec }: Job): boolean {
  if (spec.prefer !== Preference.cheap) return false
  return transition.live(job).waits === undefined
}

/** Whether a provider that is cheaper than a chosen one may still answer. The bidding window limits the wait. */
export function awaitsCheaperBid(
  transition: Transition,
  job: Job,
  { ranked = [], nodes }: { ranked: RankedBid[] | undefined; nodes: number }
): boolean {
  if (!seeksCheapest(transition, job)) return false
  const charging = ranked.slice(0, nodes).filter(({ bid }) => bid.priceMicroPerGpuHour > 0)
  if (charging.length === 0) return false
  const live = transition.live(job.job)
  if (!live.lookupDone) return true
  return live.asked.filter(isAwaited(live)).some((peer) => {
    const price = live.advertPrices?.[peer]
    // Without an advert, as with `--only`, nothing suggests that a long wait pays off.
    if (price === undefined) return transition.at.monoMs - live.publishedMonoMs < GOSSIP_GRACE_MS
    return charging.some(({ bid }) => comparePrices(price, bid) < 0)
  })
}

/**
 * Looks up other providers if all the cheapest have refused for good. Busy ones do not answer gossip, so the job would
 * fail instead of queueing. Returns whether it did.
 */
export function lookUpOthers(transition: Transition, job: Job): boolean {
  const { job: id, attempt } = job
  const { advertPrices = {}, matched } = transition.live(id)
  const limit = Object.keys(advertPrices).length
  if (limit === 0 || matched <= limit || busyRefusals(transition, id).length > 0) return false
  transition.updateLive(id, { advertPrices: undefined, lookupDone: false })
  transition.effects.push({ type: 'lookup', job: id, attempt, needs: payingNeeds(transition, job), limit })
  transition.startPhaseTimer(id)
  return true
}
