/**
 * Retries one request of a batch (one line of its input file) until it has a result. It survives lost replicas, and
 * detects requests that crash them.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { Queue } from '../../core/queues.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { errorBody } from '../base/api-errors.ts'
import { isConnectionLimitError } from '../base/replicas/connections.ts'
import type { Tokens } from '../serving/guest.ts'
import type { BatchRequest } from './input.ts'
import type { Result } from './results.ts'

/** The HTTP statuses after which a retry can succeed. */
const RETRYABLE_STATUSES = new Set([408, 409, 425, 429, 500, 502, 503, 504])
/** The maximum number of attempts for a request that gets such statuses. */
const MAX_TRIES = 8
/** The initial and maximum exponential backoff between attempts. */
const FIRST_WAIT_MS = 500
const MAX_WAIT_MS = 60_000
/**
 * If this many replicas were lost while handling a request, it may be crashing them. Such suspect requests are then
 * sent one at a time.
 */
const SUSPECT_AFTER_LOSSES = 2
const MAX_LOSSES = 5

/** A replica's response. */
export interface LineResponse {
  status: number
  body: Buffer
  tokens: Tokens
  /** The delay from the replica's `retry-after` header. */
  retryAfterMs?: number
}

/** A slot at a replica for one request. */
export interface Admission {
  /** Sends the request. Rejects if no complete response arrives. */
  ask: (body: Buffer) => Promise<LineResponse>
  /** Whether the request was preempted, because another one needed the slot. */
  isLost: () => boolean
}

/** Assigns a batch's requests to replicas. */
export interface RequestRouter {
  /** Waits for a slot. Resolves with undefined if the batch ends first. */
  admit: () => Promise<Admission | undefined>
  /** Aborts when the batch ends. */
  signal: AbortSignal
}

export class LineRun {
  readonly #router: RequestRouter
  readonly #suspects: Queue
  #tries = 0
  #losses = 0

  /** @param suspects the batch-wide queue that serializes suspect requests */
  constructor(router: RequestRouter, suspects: Queue) {
    this.#router = router
    this.#suspects = suspects
  }

  /**
   * Resolves with the result, or with undefined if the batch ends first.
   * @param admission the slot for the first attempt
   */
  async run(request: BatchRequest, admission: Admission): Promise<Result | undefined> {
    let result = await this.#attempt(request, admission)
    while (result === undefined && !this.#router.signal.aborted) {
      const retry = async (): Promise<Result | undefined> => {
        const next = await this.#router.admit()
        return next && (await this.#attempt(request, next))
      }
      result = await (this.#losses < SUSPECT_AFTER_LOSSES ? retry() : this.#suspects.run(retry))
    }
    return result
  }

  /** @returns undefined if the request must be retried */
  async #attempt({ customId, body }: BatchRequest, admission: Admission): Promise<Result | undefined> {
    try {
      const { status, body: bytes, retryAfterMs = 0 } = await admission.ask(body)
      const response = { status, ...toJsonLine(bytes, status) }
      this.#tries += 1
      if (!RETRYABLE_STATUSES.has(status) || this.#tries >= MAX_TRIES) return { customId, response }
      const waitMs = Math.min(MAX_WAIT_MS, Math.max(retryAfterMs, FIRST_WAIT_MS * 2 ** this.#tries))
      await this.#wait(waitMs)
    } catch (error) {
      if (admission.isLost() || this.#router.signal.aborted) return undefined
      if (!isConnectionLimitError(error)) this.#losses += 1
      const message = `${this.#losses} replicas were lost while handling this request; the last one: ${(error as Error).message}`
      if (this.#losses >= MAX_LOSSES) return { customId, error: { code: 'replica_lost', message } }
      await this.#wait(FIRST_WAIT_MS)
    }
    return undefined
  }

  async #wait(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.#router.signal }).catch(() => {})
  }
}

/**
 * Returns the body as single-line JSON. An error body that is not JSON is wrapped in an error object.
 * @throws if a successful response is not JSON
 */
function toJsonLine(bytes: Buffer, status: number): { body: string; fields: object } {
  const text = bytes.toString('utf8')
  const fields = tryParseJsonObject(text)
  // A response without a content length may have been truncated.
  if (fields === undefined && status < 400) throw new Error('the response is not valid JSON')
  // In valid JSON, a raw newline can occur only between tokens, so replacing it is safe.
  if (fields !== undefined) return { body: text.replace(/[\r\n]+/g, ' '), fields }
  const body = errorBody({ status, code: 'no_json', message: text.slice(0, 1000) })
  return { body, fields: {} }
}
