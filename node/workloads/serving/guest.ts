/** A guest is a user with their own API key. Tracks the key's permissions, rate limits and usage. */
import type * as z from 'zod'
import { DAY_MS, MINUTE_MS } from '../../core/text/duration.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { limitHeaders, type Refusal } from '../base/api-errors.ts'
import { bodyLimits } from '../base/body-limits.ts'
import type { KeyPlanSchema, KeySchema } from './schema.ts'

/** The retry delay for a client with too many concurrent requests. */
const CONCURRENCY_RETRY_MS = 1000

/** What a key allows. */
export type KeyPlan = z.infer<typeof KeyPlanSchema>

/** Token counts, as the engines report them. */
export type Tokens = KeyRecord['tokens']

/** The stored record of a key. The key itself is not stored, so reading the file does not reveal it. */
export interface KeyRecord extends z.infer<typeof KeySchema> {
  /** SHA-256 of the key. */
  digest: string
  /** Token usage in the current one-day window. */
  day?: WindowUsage
}

export class Guest {
  /** The memory quota for this guest's request bodies, in bytes. */
  readonly bodies = new Semaphore(bodyLimits().guestBytes)
  readonly record: KeyRecord
  readonly #now: () => number
  readonly #onUse: () => void
  readonly #requestLimit: WindowLimit
  readonly #tokenLimit: WindowLimit
  /** The requests in progress. */
  readonly #running = new Set<AbortController>()
  readonly #revoked = new AbortController()

  /** @param now the wall clock, in ms */
  constructor(record: KeyRecord, now: () => number, onUse: () => void) {
    this.record = record
    this.#now = now
    this.#onUse = onUse
    this.#requestLimit = new WindowLimit(record.requestsPerMinute ?? Number.POSITIVE_INFINITY, MINUTE_MS)
    this.#tokenLimit = new WindowLimit(record.tokensPerDay ?? Number.POSITIVE_INFINITY, DAY_MS, record.day)
  }

  get isExpired(): boolean {
    return this.#now() >= (this.record.expiresAt ?? Number.POSITIVE_INFINITY)
  }

  /** Aborts when the key is removed. */
  get revoked(): AbortSignal {
    return this.#revoked.signal
  }

  mayUse(service: string): boolean {
    const { services } = this.record
    return services.length === 0 || services.includes(service)
  }

  /** Whether this node may connect. An invitation is bound to the first node that uses it. */
  admit(node: PeerId): boolean {
    const { kind, node: boundNode = node } = this.record
    if (kind !== 'invitation' || boundNode !== node || this.isExpired) return false
    if (this.record.node === undefined) {
      this.record.node = node
      this.#onUse()
    }
    return true
  }

  /** The error for the rate limit that currently blocks this key, if any. */
  get refusal(): Refusal | undefined {
    const now = this.#now()
    const { requestsPerMinute, tokensPerDay, maxRequests = Number.POSITIVE_INFINITY } = this.record
    const tokensMs = this.#tokenLimit.waitMs(now)
    if (tokensMs > 0) return rateLimitError(`${tokensPerDay} tokens per day`, tokensMs)
    const requestsMs = this.#requestLimit.waitMs(now)
    if (requestsMs > 0) return rateLimitError(`${requestsPerMinute} requests per minute`, requestsMs)
    if (this.#running.size < maxRequests) return undefined
    return { ...rateLimitError(`${maxRequests} concurrent requests`, CONCURRENCY_RETRY_MS), mostRequests: maxRequests }
  }

  /**
   * Starts counting a request, or returns the error if a limit is reached.
   * @param controller is aborted with a `Refusal` if the key is removed before it is passed to `end`
   */
  begin(controller = new AbortController()): Refusal | undefined {
    const { refusal } = this
    if (refusal !== undefined) return refusal
    const now = this.#now()
    this.#running.add(controller)
    this.#requestLimit.spend(1, now)
    this.record.requests += 1
    this.record.usedAt = now
    this.#onUse()
    return undefined
  }

  /** Marks a request as finished. */
  end(controller: AbortController): void {
    this.#running.delete(controller)
  }

  /** Aborts all requests in progress, because the key was removed. */
  revoke(): void {
    this.#revoked.abort()
    for (const controller of this.#running) controller.abort(REVOKED)
  }

  /** Rate limit headers, for clients that throttle themselves. */
  get limits(): Record<string, string> {
    const now = this.#now()
    const { requestsPerMinute, tokensPerDay } = this.record
    const headersOf = (unit: 'requests' | 'tokens', limit: number | undefined, window: WindowLimit) => {
      if (limit === undefined) return {}
      const { amount, resetMs } = window.left(now)
      return limitHeaders(unit, limit, amount, resetMs)
    }
    return {
      ...headersOf('requests', requestsPerMinute, this.#requestLimit),
      ...headersOf('tokens', tokensPerDay, this.#tokenLimit)
    }
  }

  /** Records the token usage of a response. */
  count({ prompt, completion }: Tokens): void {
    const { tokens } = this.record
    this.record.tokens = { prompt: tokens.prompt + prompt, completion: tokens.completion + completion }
    this.#tokenLimit.spend(prompt + completion, this.#now())
    this.record.day = this.#tokenLimit.spent
    this.#onUse()
  }
}

const REVOKED: Refusal = {
  status: 401,
  code: 'invalid_api_key',
  message: 'this API key is no longer valid: ask the owner of this service for a new one'
}

function rateLimitError(limit: string, retryAfterMs: number): Refusal {
  const message = `this key is limited to ${limit}; try again in ${Math.ceil(retryAfterMs / 1000)} s`
  return { status: 429, code: 'rate_limit_exceeded', message, retryAfterMs }
}

/** Usage since the start of a window. */
interface WindowUsage {
  startedAt: number
  amount: number
}

/** A fixed-window rate limit. */
class WindowLimit {
  readonly #limit: number
  readonly #periodMs: number
  #spent: WindowUsage

  /** @param spent the saved usage of the current window, if any */
  constructor(
    limit: number,
    periodMs: number,
    spent: WindowUsage = { startedAt: Number.NEGATIVE_INFINITY, amount: 0 }
  ) {
    this.#limit = limit
    this.#periodMs = periodMs
    this.#spent = spent
  }

  get spent(): WindowUsage {
    return this.#spent
  }

  /** How long until quota is available, or 0 if it is available now. */
  waitMs(now: number): number {
    const { amount, resetMs } = this.left(now)
    return amount > 0 ? 0 : resetMs
  }

  /** The remaining quota, and the time until the window resets. */
  left(now: number): { amount: number; resetMs: number } {
    this.#renew(now)
    const { startedAt, amount } = this.#spent
    return { amount: this.#limit - amount, resetMs: startedAt + this.#periodMs - now }
  }

  /** Usage can exceed the quota, because a response's tokens are known only when it ends. */
  spend(amount: number, now: number): void {
    this.#renew(now)
    this.#spent = { ...this.#spent, amount: this.#spent.amount + amount }
  }

  #renew(now: number): void {
    const { startedAt } = this.#spent
    // Also reset if the clock was set back, which must not lock anyone out.
    if (now >= startedAt + this.#periodMs || now < startedAt) this.#spent = { startedAt: now, amount: 0 }
  }
}
