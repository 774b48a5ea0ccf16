/**
 * Asks providers what they would charge for work that starts later. Adverts would not do: they can be stale, and only a
 * provider knows whether it charges this requester.
 */
import { randomBytes } from 'node:crypto'
import { MAX_ASKED } from '../../../protocol/limits.ts'
import type { JobId, JobOffer, Message, PeerId, Requirements, Signed } from '../../../protocol/messages/messages.ts'
import type { Answer } from '../../../protocol/requester/payment/prices.ts'

/** How long a silent provider is awaited once another has stated a price. A submission takes this much longer then. */
const OTHERS_MS = 2_000
/** How long the first price is awaited. Without one, there is no ceiling. */
const FIRST_PRICE_MS = 10_000

export interface PriceInquiriesOptions {
  jobIdOf: (trace: string) => JobId
  send: (to: PeerId, offer: JobOffer) => void
  /** The providers whose adverts fit. */
  lookup: (needs: Requirements, limit: number) => Promise<PeerId[]>
  /** Peers that are asked even without an advert, which takes a moment to appear. */
  nearby: () => PeerId[]
}

export class PriceInquiries {
  readonly #options: PriceInquiriesOptions
  readonly #listeners = new Map<JobId, (answer: Answer) => void>()
  readonly #open = new Map<string, Promise<Answer[]>>()

  constructor(options: PriceInquiriesOptions) {
    this.#options = options
  }

  /** Returns whether the message answers an inquiry. */
  take({ from, body }: Signed<Message>): boolean {
    if (body.type !== 'bid' && body.type !== 'refusal' && body.type !== 'poolStatus') return false
    const listener = this.#listeners.get(body.job)
    listener?.({ peer: from, body })
    return listener !== undefined
  }

  /**
   * Sends an offer that no Award follows, so it reserves nothing.
   * @param audience the only peers that may see the requirements
   */
  async ask(needs: Requirements, audience: readonly PeerId[] | undefined): Promise<Answer[]> {
    // Most steps of a pipeline ask the same.
    const key = JSON.stringify([needs, audience])
    const answers = this.#open.get(key) ?? this.#collect(needs, audience).finally(() => this.#open.delete(key))
    this.#open.set(key, answers)
    return await answers
  }

  async #collect(needs: Requirements, audience: readonly PeerId[] | undefined): Promise<Answer[]> {
    const { jobIdOf, send, lookup, nearby } = this.#options
    const trace = randomBytes(16).toString('hex')
    const job = jobIdOf(trace)
    const offer: JobOffer = { type: 'jobOffer', job, attempt: 1, name: '', needs, addrs: [], trace, oneIn: 0 }
    const asked = new Set<PeerId>()
    const answers = new Map<PeerId, Answer>()
    let onAnswer = (): void => {}

    const askAll = (peers: readonly PeerId[]): void => {
      for (const peer of peers) {
        if (asked.has(peer)) continue
        asked.add(peer)
        send(peer, { ...offer, asksPrice: true, isInquiry: true })
      }
    }
    const until = async (isDone: () => boolean, ms: number): Promise<void> =>
      await new Promise((resolve) => {
        const deadline = setTimeout(resolve, ms)
        onAnswer = () => {
          if (!isDone()) return
          clearTimeout(deadline)
          resolve()
        }
        onAnswer()
      })
    this.#listeners.set(job, (answer) => {
      if (!asked.has(answer.peer)) return
      answers.set(answer.peer, answer)
      onAnswer()
    })
    try {
      askAll(audience ?? nearby())
      if (audience === undefined) askAll(await lookup(needs, MAX_ASKED).catch(() => []))
      const isComplete = (): boolean => answers.size === asked.size
      await until(() => isComplete() || [...answers.values()].some(hasPrice), FIRST_PRICE_MS)
      await until(isComplete, OTHERS_MS)
      return [...answers.values()]
    } finally {
      this.#listeners.delete(job)
    }
  }
}

function hasPrice({ body }: Answer): boolean {
  return body.type === 'bid' || body.price !== undefined
}
