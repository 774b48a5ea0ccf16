/** Backoff for rate-limited servers, honoring the delay that they request. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { retrySeconds } from '../../core/text/retry-after.ts'

/** The longest total wait for one request. Model hubs use rate limit windows of 5 minutes. */
const MAX_BUSY_MS = 10 * 60_000

/** Exponential backoff, used if the server specifies no delay. */
const FIRST_WAIT_MS = 1000
const MAX_WAIT_MS = 8000
/** Added to a server's delay, which is rounded to whole seconds. */
const ROUNDING_MS = 1000

/** Tracks rate-limited servers. A delay given to one request applies to all requests to that host. */
export class BusyServers {
  /** When each host may be contacted again, on the monotonic clock. */
  readonly #until = new Map<string, number>()
  readonly #onWait: ((text: string) => void) | undefined

  /** @param onWait called with a message for the user when a wait begins */
  constructor(onWait?: (text: string) => void) {
    this.#onWait = onWait
  }

  /** A message that names a rate-limited server and the remaining wait. Undefined if there is none. */
  get text(): string | undefined {
    for (const [host, until] of this.#until) {
      const ms = until - performance.now()
      if (ms > 0) return `${host} is busy for ${Math.ceil(ms / 1000)} s`
    }
    return undefined
  }

  /** Sends a request, and retries while the server is rate limiting, for up to `MAX_BUSY_MS`. */
  async sendWithRetry(
    host: string,
    signal: AbortSignal,
    send: () => Promise<IncomingMessage>
  ): Promise<IncomingMessage> {
    const endMonoMs = performance.now() + MAX_BUSY_MS
    for (let tries = 0; ; tries++) {
      const until = this.#until.get(host) ?? 0
      if (until < endMonoMs) await delay(Math.max(0, until - performance.now()), undefined, { signal })
      const response = await send()
      const { statusCode = 0, headers } = response
      if (!isBusy(statusCode, headers)) return response
      const retryAt = performance.now() + waitMsOf(headers, tries, Date.now())
      const wasWaiting = this.text !== undefined
      this.#until.set(host, Math.max(retryAt, this.#until.get(host) ?? 0))
      if (retryAt > endMonoMs) return response
      if (!wasWaiting) this.#onWait?.(this.text ?? '')
      response.resume()
    }
  }
}

/** Whether a response indicates rate limiting. A 503 without `Retry-After` can have other causes. */
export function isBusy(status: number, headers: IncomingHttpHeaders): boolean {
  return status === 429 || (status === 503 && headers['retry-after'] !== undefined)
}

/**
 * The delay before a retry, taken from `RateLimit` (`"resolvers";r=0;t=123`, an IETF draft), `Retry-After`, or else
 * Docker Hub's entire rate limit window (`ratelimit-remaining: 0;w=21600`).
 * @param tries how many times this request was already refused
 */
export function waitMsOf(headers: IncomingHttpHeaders, tries: number, wallMs: number): number {
  const seconds =
    resetSeconds(headers['ratelimit']) ??
    retrySeconds(headers['retry-after'], wallMs) ??
    windowSeconds(headers['ratelimit-remaining'])
  return seconds === undefined ? Math.min(MAX_WAIT_MS, FIRST_WAIT_MS * 2 ** tries) : seconds * 1000 + ROUNDING_MS
}

/** The longest reset time among the exhausted limits. */
function resetSeconds(header: string | string[] | undefined): number | undefined {
  const limits = String(header ?? '').split(',')
  const resets = limits.flatMap((limit) => {
    const value = (name: string): number => Number(new RegExp(`;\\s*${name}\\s*=\\s*(\\d{1,9})`).exec(limit)?.[1])
    return value('r') === 0 && value('t') >= 0 ? [value('t')] : []
  })
  return resets.length === 0 ? undefined : Math.max(...resets)
}

function windowSeconds(header: string | string[] | undefined): number | undefined {
  const [, seconds] = /^0;w=(\d{1,9})$/.exec(String(header ?? '')) ?? []
  return seconds === undefined ? undefined : Number(seconds)
}
