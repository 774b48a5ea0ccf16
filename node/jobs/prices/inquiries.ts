/**
 * Asks providers what they would charge for work that starts later. Adverts would not do: they can be stale, and only a
 * provider knows whether it charges this requester.
 */
import { randomBytes } from 'node:crypto'
import { BID_WINDOW_MS, GOSSIP_GRACE_MS, MAX_ASKED } from '../../../protocol/limits.ts'
import type { JobId, JobOffer, Message, PeerId, Requirements, Signed } from '../../../protocol/messages/messages.ts'
import type { Answer } from '../../../protocol/requester/payment/prices.ts'

export interface PriceInquiriesOptions {
  jobIdOf: (trace: string) => JobId
  send: (to: PeerId, offer: JobOffer) => void
  /** The providers whose adverts fit. */
  lookup: (needs: Requirements, limit: number, signal: AbortSignal) => Promise<PeerId[]>
  /** Peers that are asked even without an advert, which takes a moment to appear. */
  nearby: () => PeerId[]
}

export class PriceInquiries {
  readonly #options: PriceInquiriesOptions
  readonly #listeners = new Map<JobId, (message: Signed<Message>) => void>()
  readonly #open = new Map<string, Promise<Answer[]>>()

  constructor(options: PriceInquiriesOptions) {
    this.#options = options
  }

  /** Returns whether the message answers an inquiry. */
  take(message: Signed<Message>): boolean {
    const { body } = message
    const isAnswer = body.type === 'bid' || body.type === 'refusal' || body.type === 'poolStatus'
    const listener = isAnswer ? this.#listeners.get(body.job) : undefined
    listener?.(message)
    return listener !== undefined
  }

  /**
   * Sends an offer that no Award follows, so it reserves nothing. It waits for answers as long as a dry run does.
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
    const awaited = new Set<PeerId>()
    const answers: Answer[] = []
    const over = new AbortController()
    const end = (): void => over.abort()
    const timers = [setTimeout(end, BID_WINDOW_MS)]
    let isLookupDone = false

    const askAll = (peers: readonly PeerId[]): void => {
      const fresh = new Set(peers.filter((peer) => !asked.has(peer)))
      for (const peer of fresh) {
        asked.add(peer)
        awaited.add(peer)
      }
      for (const peer of fresh) send(peer, { ...offer, asksPrice: true })
    }
    const endIfComplete = (): void => {
      if (isLookupDone && awaited.size === 0) end()
    }
    this.#listeners.set(job, ({ from, body }) => {
      if (!awaited.delete(from)) return
      if (body.type === 'poolStatus') askAll([...body.idle, ...body.busy])
      if (body.type === 'bid' || (body.type === 'refusal' && body.price !== undefined)) {
        if (answers.length === 0) timers.push(setTimeout(end, GOSSIP_GRACE_MS))
        answers.push({ peer: from, body })
      }
      endIfComplete()
    })

    const ended = new Promise((resolve) => over.signal.addEventListener('abort', resolve, { once: true }))
    try {
      askAll(audience ?? nearby())
      const finding =
        audience === undefined ? lookup(needs, MAX_ASKED, over.signal).catch(() => []) : Promise.resolve([])
      void finding.then((found) => {
        if (over.signal.aborted) return
        askAll(found)
        isLookupDone = true
        endIfComplete()
      })
      await ended
      return answers
    } finally {
      for (const timer of timers) clearTimeout(timer)
      this.#listeners.delete(job)
    }
  }
}
