/**
 * Requests price quotes from providers for work that starts later. The prices in their adverts (resource announcements)
 * are not enough: those can be stale, and only a provider knows whether it charges this requester.
 */
import { randomBytes } from 'node:crypto'
import { MAX_DIRECT_OFFERS } from '../../../protocol/limits.ts'
import type { JobId, JobOffer, Message, PeerId, Requirements, Signed } from '../../../protocol/messages/messages.ts'
import type { Answer } from '../../../protocol/requester/payment/prices.ts'

/**
 * How long to wait for the other providers after the first price arrives. An unresponsive provider delays a submission
 * by this much.
 */
const REMAINING_PRICES_MS = 2_000
/** How long to wait for the first price. Without one, the job has no price ceiling. */
const FIRST_PRICE_MS = 10_000

export interface PriceInquiriesOptions {
  jobIdOf: (trace: string) => JobId
  send: (to: PeerId, offer: JobOffer) => void
  /** Finds the providers whose adverts match. */
  lookup: (needs: Requirements, limit: number) => Promise<PeerId[]>
  /** Peers that are queried even without an advert, since adverts take a moment to appear. */
  nearby: () => PeerId[]
}

export class PriceInquiries {
  readonly #options: PriceInquiriesOptions
  readonly #listeners = new Map<JobId, (response: Answer) => void>()
  readonly #inFlight = new Map<string, Promise<Answer[]>>()

  constructor(options: PriceInquiriesOptions) {
    this.#options = options
  }

  /** Handles a received message. Returns whether it is a response to an inquiry. */
  take({ from, body }: Signed<Message>): boolean {
    if (body.type !== 'bid' && body.type !== 'refusal' && body.type !== 'poolStatus') return false
    const listener = this.#listeners.get(body.job)
    listener?.({ peer: from, body })
    return listener !== undefined
  }

  /**
   * Requests quotes by sending an offer that is never awarded, so it reserves nothing.
   * @param audience the only peers that may see the requirements
   */
  async ask(needs: Requirements, audience: readonly PeerId[] | undefined): Promise<Answer[]> {
    // Share identical inquiries, since most steps of a pipeline have the same requirements.
    const key = JSON.stringify([needs, audience])
    const responses =
      this.#inFlight.get(key) ?? this.#collect(needs, audience).finally(() => this.#inFlight.delete(key))
    this.#inFlight.set(key, responses)
    return await responses
  }

  async #collect(needs: Requirements, audience: readonly PeerId[] | undefined): Promise<Answer[]> {
    const { jobIdOf, send, lookup, nearby } = this.#options
    const trace = randomBytes(16).toString('hex')
    const job = jobIdOf(trace)
    const offer: JobOffer = { type: 'jobOffer', job, attempt: 1, name: '', needs, addrs: [], trace, oneIn: 0 }
    const queried = new Set<PeerId>()
    const responses = new Map<PeerId, Answer>()
    let onResponse = (): void => {}

    const queryAll = (peers: readonly PeerId[]): void => {
      for (const peer of peers) {
        if (queried.has(peer)) continue
        queried.add(peer)
        send(peer, { ...offer, asksPrice: true, isInquiry: true })
      }
    }
    const waitUntil = async (isDone: () => boolean, ms: number): Promise<void> =>
      await new Promise((resolve) => {
        const deadline = setTimeout(resolve, ms)
        onResponse = () => {
          if (!isDone()) return
          clearTimeout(deadline)
          resolve()
        }
        onResponse()
      })
    this.#listeners.set(job, (response) => {
      if (!queried.has(response.peer)) return
      responses.set(response.peer, response)
      onResponse()
    })
    try {
      queryAll(audience ?? nearby())
      if (audience === undefined) queryAll(await lookup(needs, MAX_DIRECT_OFFERS).catch(() => []))
      const isComplete = (): boolean => responses.size === queried.size
      await waitUntil(() => isComplete() || [...responses.values()].some(hasPrice), FIRST_PRICE_MS)
      await waitUntil(isComplete, REMAINING_PRICES_MS)
      return [...responses.values()]
    } finally {
      this.#listeners.delete(job)
    }
  }
}

function hasPrice({ body }: Answer): boolean {
  return body.type === 'bid' || body.price !== undefined
}
