/** Asks the provider's hub, and falls back to what it told this requester's earlier jobs while it is unreachable. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { AnswerKey, HubCache } from '../hub-cache.ts'
import { HubRequestError } from '../models/errors.ts'
import type { HubClient } from '../models/hub-client.ts'
import { type HubRetryOptions, refusalCode, retrying } from './failure.ts'

/** For this long after a fallback the cache answers at once, so that not every file waits for the hub. */
const OUTAGE_MS = 60_000

export interface HubAnswersOptions extends HubRetryOptions {
  /** A client without a token for the hub that the provider's owner configured. Undefined if the owner allows none. */
  client: HubClient | undefined
  requester: PeerId
  hubCache: HubCache
}

export class HubAnswers {
  readonly #options: HubAnswersOptions
  #outageUntilMs = 0

  constructor(options: HubAnswersOptions) {
    this.#options = options
  }

  /** @param request must use nothing but the provider's hub, so that its answer is public */
  async ask(
    repository: string,
    question: string,
    request: () => Promise<Buffer>
  ): Promise<{ bytes: Buffer; isCached: boolean }> {
    const { hubCache, signal } = this.#options
    const key = this.#keyOf(repository, question)
    const known = performance.now() < this.#outageUntilMs ? await hubCache.get(key) : undefined
    if (known !== undefined) return { bytes: known, isCached: true }
    try {
      const bytes = await retrying(this.#options, async () => await this.#forgettingIfRefused(key, request))
      this.#outageUntilMs = 0
      await this.remember(repository, question, bytes)
      return { bytes, isCached: false }
    } catch (error) {
      const isOutage = error instanceof HubRequestError && error.isOutage && !signal.aborted
      const bytes = isOutage ? await hubCache.get(key) : undefined
      if (bytes === undefined) throw error
      this.#outageUntilMs = performance.now() + OUTAGE_MS
      return { bytes, isCached: true }
    }
  }

  /** Never rejects. Datasets are left out, since their many files would evict all models. */
  async remember(repository: string, question: string, bytes: Buffer): Promise<void> {
    if (repository.startsWith('datasets/') || this.#options.signal.aborted) return
    await this.#options.hubCache.put(this.#keyOf(repository, question), bytes).catch(() => {})
  }

  /** What the hub has refused must not come back in a later outage, for any requester. */
  async #forgettingIfRefused({ repository, question }: AnswerKey, request: () => Promise<Buffer>): Promise<Buffer> {
    try {
      return await request()
    } catch (error) {
      const code = refusalCode(error)
      if (code !== undefined || (error instanceof HubRequestError && error.isRefusal))
        await this.#options.hubCache.forget({ repository, ...(code === 'RevisionNotFound' && { question }) })
      throw error
    }
  }

  #keyOf(repository: string, question: string): AnswerKey {
    const { requester, client } = this.#options
    return { requester, repository: `${client?.hub}/${repository.toLowerCase()}`, question }
  }
}
