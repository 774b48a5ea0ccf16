/** Builds a job's JobOffer. */
import { maxBytesOf, sealedBytesOf } from '../messages/codec.ts'
import type { JobOffer } from '../messages/messages.ts'
import type { Job } from './job.ts'
import type { Transition } from './transition.ts'
import { mayWait } from './waiting.ts'
import { payingNeeds } from './payment/allowance.ts'
import { lacksPrices } from './payment/prices.ts'
import { turnField } from './turn.ts'
import { sizeOf } from '../market/turn.ts'
import { memberNeeds } from '../fit/total.ts'

/** The size budget for addresses, which keeps an offer within 1 KiB (README, section 5). */
const OFFER_ADDRS_CHARS = 384
/** Bytes reserved for `oneIn` (one in N providers should answer), which is set when the offer is gossiped. */
const ONE_IN_BYTES = 6

/** The current attempt's offer, in the form that is sent directly to one provider. */
export function offerOf(transition: Transition, job: Job): JobOffer {
  // For a total of GPUs, the offer states the least that a member leases.
  const needs = memberNeeds(payingNeeds(transition, job), 1)
  const addrs = takeWithinLength(transition.state.addrs, OFFER_ADDRS_CHARS)
  const { job: id, attempt, trace } = job
  // A job must not claim a provider above its price ceiling.
  const checksCeiling = job.spec.hasCeiling === true && sizeOf(needs) > 1
  const priceField = (lacksPrices(job) || checksCeiling) && { asksPrice: true }
  const offer = { type: 'jobOffer', job: id, attempt, needs, addrs, trace, oneIn: 0, ...priceField } as const
  // Offers are public, so the job's name is revealed only in Awards.
  return trimOffer({
    ...offer,
    name: '',
    ...turnField(transition, job),
    ...(mayWait(transition, job) && { waits: true })
  })
}

/**
 * Trims an offer to the size limit, above which peers silently drop it. The similarity sketches of the archive and
 * packages are removed first, since they only improve the ranking.
 */
export function trimOffer(offer: JobOffer): JobOffer {
  if (sealedBytesOf(offer) + ONE_IN_BYTES <= maxBytesOf('jobOffer')) return offer
  const { addrs, introduceAt = [] } = offer
  for (const field of ['archiveSketch', 'packageSketch'] as const) {
    const { [field]: sketch, ...needs } = offer.needs
    if (sketch !== undefined) return trimOffer({ ...offer, needs })
  }
  // The requester checks bids against `ptx` anyway, and the Award has both fields.
  if (offer.needs.gpus?.ptx !== undefined || offer.needs.gpus?.ptxFromLock !== undefined) {
    const { ptx: _, ptxFromLock: _fromLock, ...gpus } = offer.needs.gpus
    return trimOffer({ ...offer, needs: { ...offer.needs, gpus } })
  }
  if (introduceAt.length > 1) return trimOffer({ ...offer, introduceAt: introduceAt.slice(0, -1) })
  return addrs.length === 0 ? offer : trimOffer({ ...offer, addrs: addrs.slice(0, -1) })
}

/** The leading strings whose combined length is at most `chars`. */
function takeWithinLength(texts: readonly string[], chars: number): string[] {
  let remainingChars = chars
  return texts.filter((text) => (remainingChars -= text.length) >= 0)
}
