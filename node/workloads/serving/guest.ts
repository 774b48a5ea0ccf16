/** Somebody with a key of their own: what they may use, and what they have used. */
import type * as z from 'zod'
import { DAY_MS, MINUTE_MS } from '../../core/text/duration.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { limitHeaders, type Refusal } from '../base/api-errors.ts'
import type { KeyPlanSchema, KeySchema } from './schema.ts'

/** When a client with too many requests at one time may try again. */
const SOON_MS = 1000

/** What a key allows. */
export type KeyPlan = z.infer<typeof KeyPlanSchema>

/** As the engines count them. */
export type Tokens = KeyRecord['tokens']

/** A key as it is stored. The key itself is not: who reads the file cannot use it. */
export interface KeyRecord extends z.infer<typeof KeySchema> {
  /** SHA-256 of the key. */
  digest: string
  /** The tokens of the current day. */
  day?: Spent
}

/** The bodies of one guest's requests under way: a quarter of the room that there is for all. */
const MAX_BODIES_BYTES = 128 * 1024 * 1024

export class Guest {
  readonly bodies = new Semaphore(MAX_BODIES_BYTES)
  readonly record: KeyRecord
  readonly #now: () => number
  readonly #onUse: () => void
  readonly #minute: Allowance
  readonly #day: Allowance
  /** The requests under way. */
  readonly #running = new Set<AbortController>()
  readonly #revoked = new AbortController()

  /** @param now wall clock, ms */
  constructor(record: KeyRecord, now: () => number, onUse: () => void) {
    this.record = record
    this.#now = now
    this.#onUse = onUse
    this.#minute = new Allowance(record.requestsPerMinute ?? Number.POSITIVE_INFINITY, MINUTE_MS)
    this.#day = new Allowance(record.tokensPerDay ?? Number.POSITIVE_INFINITY, DAY_MS, record.day)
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

  /** Whether this node may come in. An invitation is for the first one that does. */
  admit(node: PeerId): boolean {
    const { kind, node: first = node } = this.record
    if (kind !== 'invitation' || first !== node || this.isExpired) return false
    if (this.record.node === undefined) {
      this.record.node = node
      this.#onUse()
    }
    return true
  }

  /** Which limit keeps it from asking at the moment. */
  get refusal(): Refusal | undefined {
    const now = this.#now()
    const { requestsPerMinute, tokensPerDay, maxRequests = Number.POSITIVE_INFINITY } = this.record
    const tokensMs = this.#day.waitMs(now)
    if (tokensMs > 0) return exceeded(`${tokensPerDay} tokens per day`, tokensMs)
    const requestsMs = this.#minute.waitMs(now)
    if (requestsMs > 0) return exceeded(`${requestsPerMinute} requests per minute`, requestsMs)
    if (this.#running.size < maxRequests) return undefined
    return { ...exceeded(`${maxRequests} concurrent requests`, SOON_MS), mostRequests: maxRequests }
  }

  /**
   * Counts a request, unless a limit is reached.
   * @param running aborted with a refusal if the key is removed before `end` is called with it
   */
  begin(running = new AbortController()): Refusal | undefined {
    const { refusal } = this
    if (refusal !== undefined) return refusal
    const now = this.#now()
    this.#running.add(running)
    this.#minute.spend(1, now)
    this.record.requests += 1
    this.record.usedAt = now
    this.#onUse()
    return undefined
  }

  /** The request is over. */
  end(running: AbortController): void {
    this.#running.delete(running)
  }

  /** Ends all requests under way, because the key was removed. */
  revoke(): void {
    this.#revoked.abort()
    for (const running of this.#running) running.abort(REVOKED)
  }

  /** What is left of the limits, for clients that keep to them by themselves. */
  get limits(): Record<string, string> {
    const now = this.#now()
    const { requestsPerMinute, tokensPerDay } = this.record
    const headersOf = (of: 'requests' | 'tokens', most: number | undefined, allowance: Allowance) => {
      if (most === undefined) return {}
      const { amount, resetMs } = allowance.left(now)
      return limitHeaders(of, most, amount, resetMs)
    }
    return {
      ...headersOf('requests', requestsPerMinute, this.#minute),
      ...headersOf('tokens', tokensPerDay, this.#day)
    }
  }

  /** Counts the tokens of an answer. */
  count({ prompt, completion }: Tokens): void {
    const { tokens } = this.record
    this.record.tokens = { prompt: tokens.prompt + prompt, completion: tokens.completion + completion }
    this.#day.spend(prompt + completion, this.#now())
    this.record.day = this.#day.spent
    this.#onUse()
  }
}

const REVOKED: Refusal = {
  status: 401,
  code: 'invalid_api_key',
  message: 'this API key is no longer valid: ask the owner of this service for a new one'
}

function exceeded(limit: string, retryAfterMs: number): Refusal {
  const message = `this key is limited to ${limit}; try again in ${Math.ceil(retryAfterMs / 1000)} s`
  return { status: 429, code: 'rate_limit_exceeded', message, retryAfterMs }
}

/** What was used since the time began. */
interface Spent {
  startedAt: number
  amount: number
}

/** How much a key may use in some time. It counts anew whenever the time is over. */
class Allowance {
  readonly #most: number
  readonly #periodMs: number
  #spent: Spent

  /** @param spent what was used before, if that is known */
  constructor(most: number, periodMs: number, spent: Spent = { startedAt: Number.NEGATIVE_INFINITY, amount: 0 }) {
    this.#most = most
    this.#periodMs = periodMs
    this.#spent = spent
  }

  get spent(): Spent {
    return this.#spent
  }

  /** How long to wait until something is left. 0 if something is left now. */
  waitMs(now: number): number {
    const { amount, resetMs } = this.left(now)
    return amount > 0 ? 0 : resetMs
  }

  /** What is left now, and how long until all of it is there again. */
  left(now: number): { amount: number; resetMs: number } {
    this.#renew(now)
    const { startedAt, amount } = this.#spent
    return { amount: this.#most - amount, resetMs: startedAt + this.#periodMs - now }
  }

  /** It can take more than is left, because the tokens of an answer are known at its end. */
  spend(amount: number, now: number): void {
    this.#renew(now)
    this.#spent = { ...this.#spent, amount: this.#spent.amount + amount }
  }

  #renew(now: number): void {
    const { startedAt } = this.#spent
    // A clock that was set back must not lock anybody out.
    if (now >= startedAt + this.#periodMs || now < startedAt) this.#spent = { startedAt: now, amount: 0 }
  }
}
