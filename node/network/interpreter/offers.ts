/**
 * Drops repeated job offers. They arrive on several topics and from several peers, and each is handled once
 * (protocol/README.md).
 */
import type { Message, Signed } from '../../../protocol/messages/messages.ts'
import { MAX_SKEW_MS } from '../../../protocol/limits.ts'
import type { Clock } from '../../core/clock.ts'
import { RecentMap } from '../../core/recent-map.ts'

const MAX_OFFERS = 4096

/** Remembers offers for as long as their envelopes are valid. */
export class OfferFilter {
  #clock: Clock
  #seen = new RecentMap<string, number>(MAX_OFFERS)

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Deduplicates by requester, job and attempt. An offer to all providers is not a duplicate of an earlier one that
   * only a sample of them (`oneIn`) should answer.
   */
  isNew(message: Signed<Message>): boolean {
    if (message.body.type !== 'jobOffer') return true
    const { job, attempt, oneIn } = message.body
    const id = `${message.from}/${job}/${attempt}/${oneIn > 1 ? 'some' : 'all'}`
    if ((this.#seen.get(id) ?? 0) > this.#clock.wallMs()) return false
    this.#seen.set(id, message.expiresAt + MAX_SKEW_MS)
    return true
  }
}
