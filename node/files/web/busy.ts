/** Waits for busy servers as long as they ask for. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { retrySeconds } from '../../core/text/retry-after.ts'

/** For how long a request waits for a busy server in all. Hubs count requests in windows of 5 minutes. */
const MAX_BUSY_MS = 10 * 60_000

/** Waiting times where the server names none. They double. */
const FIRST_WAIT_MS = 1000
const MAX_WAIT_MS = 8000
/** Servers count in whole seconds. */
const ROUNDING_MS = 1000

/** The servers that want no requests before some time. What one request was told counts for the others too. */
export class BusyServers {
  /** Monotonic times by host. */
  readonly #until = new Map<string, number>()
  readonly #onWait: ((text: string) => void) | undefined

  /** @param onWait called with a text for people when a server has to be waited for */
  constructor(onWait?: (text: string) => void) {
    this.#onWait = onWait
  }

  /** Which one has to be waited for, and for how long. Undefined if none has. */
  get text(): string | undefined {
    for (const [host, until] of this.#until) {
      const ms = until - performance.now()
      if (ms > 0) return `${host} is busy for ${Math.ceil(ms / 1000)} s`
    }
    return undefined
  }

  /** Sends a request again while the server is busy, unless that takes too long. */
  async ask(host: string, signal: AbortSignal, send: () => Promise<IncomingMessage>): Promise<IncomingMessage> {
    const endMonoMs = performance.now() + MAX_BUSY_MS
    for (let tries = 0; ; tries++) {
      const until = this.#until.get(host) ?? 0
      if (until < endMonoMs) await delay(Math.max(0, until - performance.now()), undefined, { signal })
      const answer = await send()
      const { statusCode = 0, headers } = answer
      if (!isBusy(statusCode, headers)) return answer
      const next = performance.now() + waitMsOf(headers, tries, Date.now())
      const isKnown = this.text !== undefined
      this.#until.set(host, Math.max(next, this.#until.get(host) ?? 0))
      if (next > endMonoMs) return answer
      if (!isKnown) this.#onWait?.(this.text ?? '')
      answer.resume()
    }
  }
}

/** Answers after which the same request may work a little later. 503 also stands for other troubles, without a time. */
export function isBusy(status: number, headers: IncomingHttpHeaders): boolean {
  return status === 429 || (status === 503 && headers['retry-after'] !== undefined)
}

/**
 * The time to wait before the request is sent again: as `RateLimit` says (`"resolvers";r=0;t=123`, a draft of the IETF),
 * `Retry-After`, or else the whole time for which Docker Hub counts (`ratelimit-remaining: 0;w=21600`).
 * @param tries how often this request was refused before
 */
export function waitMsOf(headers: IncomingHttpHeaders, tries: number, wallMs: number): number {
  const seconds =
    resetSeconds(headers['ratelimit']) ??
    retrySeconds(headers['retry-after'], wallMs) ??
    windowSeconds(headers['ratelimit-remaining'])
  return seconds === undefined ? Math.min(MAX_WAIT_MS, FIRST_WAIT_MS * 2 ** tries) : seconds * 1000 + ROUNDING_MS
}

/** The longest time among the limits that are used up. */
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
