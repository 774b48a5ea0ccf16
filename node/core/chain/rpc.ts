/**
 * A JSON-RPC client for the user's configured Ethereum endpoint. Redirects are not followed. A probe is a request that
 * the endpoint may decline, such as a wide log range.
 */
import { addAbortListener } from 'node:events'
import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { unescape } from 'node:querystring'
import { retrySeconds } from '../text/retry-after.ts'
import { trustedCertificates } from '../trusted-certificates.ts'
import { pause } from '../waiting.ts'
import { ChainError, ChainErrorCode } from './errors.ts'

const TIMEOUT_MS = 15_000
/** The backoff for failures without a `Retry-After` header. */
const RETRY_DELAYS_MS = [300, 1000, 2000, 4000] as const
/** Caps `Retry-After`, so that one bogus header cannot disable the wallet indefinitely. */
const MAX_RETRY_AFTER_MS = 600_000
const MAX_RESPONSE_BYTES = 4 << 20
/** HTTP statuses that may carry a JSON-RPC body, since endpoints also send errors with 400 and 413. */
const JSON_STATUSES = new Set([200, 400, 413])
const REVERTED = /revert/i
/**
 * Rate limit errors, which are retried even for a probe. Matched by message, since code -32005 also means that a log
 * range is too large.
 */
const OVERLOADED =
  /rate.?limit|too many requests|request (?:rate|limit)|per second|credits limited|no backend|temporarily/i
/** Errors from a load-balanced server that lacks the newest block. These are retried for a probe too. */
const LAGGING =
  /(?:header|block) not found|unknown block|unsupported block number|block ?(?:is )?out ?of ?range|beyond current head/i

/** A failure that a retry would not fix. */
class PermanentRpcError extends Error {}

/** A response with `Retry-After`. */
class RetryAfterError extends Error {}

export interface RpcOptions {
  rpcUrl: string
  /**
   * The environment with proxy and certificate settings.
   * @default process.env
   */
  env?: NodeJS.ProcessEnv
  /** The timeout of one call, including its retries. */
  timeoutMs?: number
}

export class Rpc {
  readonly #url: URL
  readonly #protocol: typeof http | typeof https
  readonly #agent: http.Agent
  readonly #timeoutMs: number
  readonly #closed = new AbortController()
  /** A `Retry-After` received by one call delays all calls until this monotonic time. */
  #busyUntilMono = 0

  constructor({ rpcUrl, env = process.env, timeoutMs = TIMEOUT_MS }: RpcOptions) {
    const url = URL.parse(rpcUrl)
    if (url === null || !['http:', 'https:'].includes(url.protocol))
      throw new ChainError(ChainErrorCode.unreachable, 'the RPC endpoint must be an https:// or http:// URL')
    this.#url = url
    this.#timeoutMs = timeoutMs
    this.#protocol = url.protocol === 'https:' ? https : http
    const isLoopback = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(url.hostname)
    this.#agent = new this.#protocol.Agent({
      keepAlive: true,
      maxSockets: 4,
      ...(isLoopback ? {} : { proxyEnv: env }),
      ...(url.protocol === 'https:' ? trustedCertificates(env) : {})
    })
  }

  /** Rejects with the code `refused` only for a revert. Any other error is retried, and ends as `unreachable`. */
  async call(method: string, ...params: unknown[]): Promise<unknown> {
    return await this.#request(method, params, false)
  }

  /**
   * Like `call`, for a request that an endpoint may decline, such as a wide log range. If declined, it rejects at once
   * with the code `refused`.
   */
  async probe(method: string, ...params: unknown[]): Promise<unknown> {
    return await this.#request(method, params, true)
  }

  async #request(method: string, params: unknown[], isProbe: boolean): Promise<unknown> {
    const refusal = (message: string): ChainError =>
      this.error(ChainErrorCode.refused, `refused ${method}: ${this.#sanitize(message)}`)
    const deadline = AbortSignal.timeout(this.#timeoutMs)
    const signal = AbortSignal.any([deadline, this.#closed.signal])
    const deadlineMono = performance.now() + this.#timeoutMs
    const delaysMs: number[] = [...RETRY_DELAYS_MS]
    for (;;) {
      await this.#waitWhileBusy(deadlineMono)
      try {
        const { result, error } = await this.#post(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }), signal)
        if (result !== undefined && !error) return result
        const message = error?.message
        if (typeof message !== 'string') throw new PermanentRpcError('its response is not JSON-RPC')
        const isRefusal = isProbe ? !OVERLOADED.test(message) && !LAGGING.test(message) : REVERTED.test(message)
        throw isRefusal ? refusal(message) : new Error(message)
      } catch (error) {
        this.#closed.signal.throwIfAborted()
        if (error instanceof ChainError) throw error
        if (deadline.aborted) throw this.unusable(`no response within ${this.#timeoutMs / 1000} s`)
        if (error instanceof RetryAfterError) continue
        if (error instanceof PermanentRpcError && isProbe) throw refusal(error.message)
        const { message, code = '' } = error as NodeJS.ErrnoException
        const delayMs = error instanceof PermanentRpcError ? Infinity : (delaysMs.shift() ?? Infinity)
        // For proxy errors use only the code, because their message includes the proxy's URL and password.
        const reason = message === '' || code.startsWith('ERR_PROXY') ? code : message
        if (performance.now() + delayMs >= deadlineMono) throw this.unusable(this.#sanitize(reason))
        await this.pause(delayMs)
      }
    }
  }

  async #waitWhileBusy(deadlineMono: number): Promise<void> {
    while (this.#busyUntilMono > performance.now()) {
      const leftMs = Math.ceil(this.#busyUntilMono - performance.now())
      if (this.#busyUntilMono >= deadlineMono)
        throw this.unusable(`it is busy, and asks to wait ${Math.ceil(leftMs / 1000)} s`)
      await this.pause(leftMs)
    }
  }

  async number(method: string, ...params: unknown[]): Promise<bigint> {
    return this.quantity(await this.call(method, ...params))
  }

  /** Parses a JSON-RPC quantity, which is a hex integer. */
  quantity(value: unknown): bigint {
    if (typeof value === 'string' && /^0x[\da-f]{1,64}$/i.test(value)) return BigInt(value)
    throw this.unusable('its response is malformed')
  }

  error(code: ChainErrorCode, detail: string): ChainError {
    return new ChainError(code, `the RPC endpoint ${this.#url.host} ${detail}`)
  }

  /** Returns the error for an endpoint that has failed. */
  unusable(reason: string): ChainError {
    const advice = 'try again, or name another with `swarm wallet setup`'
    return this.error(ChainErrorCode.unreachable, `failed (${reason}): ${advice}`)
  }

  async pause(ms: number): Promise<void> {
    await pause(ms, this.#closed.signal)
  }

  close(): void {
    this.#closed.abort(new ChainError(ChainErrorCode.unreachable, 'the wallet was closed: try again'))
    this.#agent.destroy()
  }

  async #post(body: string, signal: AbortSignal): Promise<{ result?: unknown; error?: { message?: unknown } }> {
    signal.throwIfAborted()
    const headers = { 'content-type': 'application/json', 'user-agent': 'swarm' }
    const options = { method: 'POST', agent: this.#agent, headers, signal }
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
    // A request that is still waiting for a socket does not report an abort.
    using _ = addAbortListener(signal, () => reject(signal.reason))
    this.#protocol.request(this.#url, options, resolve).on('error', reject).end(body)
    const response = await promise
    let text = ''
    for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
      text += chunk
      if (text.length > MAX_RESPONSE_BYTES) throw new PermanentRpcError('its response is too large')
    }
    if (!JSON_STATUSES.has(response.statusCode ?? 0)) throw this.#statusError(response)
    try {
      return { ...(JSON.parse(text) as object) }
    } catch {
      if (response.statusCode !== 200) throw this.#statusError(response)
      return {}
    }
  }

  #statusError({ statusCode = 0, headers }: IncomingMessage): Error {
    const text = `HTTP ${statusCode}`
    if (statusCode !== 408 && statusCode !== 429 && statusCode < 500) return new PermanentRpcError(text)
    const seconds = retrySeconds(headers['retry-after'], Date.now()) ?? 0
    if (seconds === 0) return new Error(text)
    const waitMs = Math.min(Math.max(seconds * 1000, RETRY_DELAYS_MS[0]), MAX_RETRY_AFTER_MS)
    this.#busyUntilMono = Math.max(this.#busyUntilMono, performance.now() + waitMs)
    return new RetryAfterError(text)
  }

  /** Redacts and truncates an error message, since an endpoint may echo the API key from its URL. */
  #sanitize(text: string): string {
    const { username, password, pathname, searchParams } = this.#url
    return [username, password, ...pathname.split('/'), ...searchParams.values()]
      .flatMap((part) => (part.length < 6 ? [] : [part, unescape(part)]))
      .reduce((rest, secret) => rest.replaceAll(secret, '***'), text)
      .replaceAll(/[^ -~]+/g, ' ')
      .slice(0, 200)
  }
}

export function hex(value: bigint): string {
  return `0x${value.toString(16)}`
}

/** Whether a call failed because the endpoint is overloaded, so that a smaller request would fare no better. */
export function isRateLimit({ message }: ChainError): boolean {
  return OVERLOADED.test(message) || /HTTP 429|it is busy/.test(message)
}
