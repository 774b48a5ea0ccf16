/** JSON-RPC to the endpoint that the user named. Redirects are not followed. */
import { addAbortListener } from 'node:events'
import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { unescape } from 'node:querystring'
import { trustedCertificates } from '../trusted-certificates.ts'
import { pause } from '../waiting.ts'
import { ChainError, ChainErrorCode } from './errors.ts'

const TIMEOUT_MS = 15_000
const RETRY_DELAYS_MS = [300, 1500]
const MAX_RESPONSE_BYTES = 4 << 20
/** Rate limits, and servers behind a load balancer that lack the newest block. */
const TRANSIENT = /rate limit|too many requests|(?:header|block) not found|unknown block/i

export interface RpcOptions {
  rpcUrl: string
  /** Names proxies and certificates. @default process.env */
  env?: NodeJS.ProcessEnv
  /** For one call, with its retries. */
  timeoutMs?: number
}

export class Rpc {
  readonly #url: URL
  readonly #protocol: typeof http | typeof https
  readonly #agent: http.Agent
  readonly #timeoutMs: number
  readonly #closed = new AbortController()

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

  /** Rejects with the code `refused` if the endpoint returns an error, and otherwise with `unreachable`. */
  async call(method: string, ...params: unknown[]): Promise<unknown> {
    const deadline = AbortSignal.timeout(this.#timeoutMs)
    const signal = AbortSignal.any([deadline, this.#closed.signal])
    for (let attempt = 0; ; attempt++) {
      try {
        const { result, error } = await this.#post(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }), signal)
        if (result !== undefined && !error) return result
        const message = error?.message
        if (typeof message !== 'string') throw new Error('its response is not JSON-RPC')
        if (TRANSIENT.test(message)) throw new Error(message)
        throw this.error(ChainErrorCode.refused, `refused ${method}: ${this.#printable(message)}`)
      } catch (error) {
        this.#closed.signal.throwIfAborted()
        if (error instanceof ChainError) throw error
        if (deadline.aborted) throw this.unusable(`no response within ${this.#timeoutMs / 1000} s`)
        const { message, code = '' } = error as NodeJS.ErrnoException
        const delayMs = RETRY_DELAYS_MS[attempt]
        // The errors of a proxy quote its URL with the password.
        const reason = message === '' || code.startsWith('ERR_PROXY') ? code : message
        if (delayMs === undefined) throw this.unusable(this.#printable(reason))
        await this.pause(delayMs)
      }
    }
  }

  async number(method: string, ...params: unknown[]): Promise<bigint> {
    return this.quantity(await this.call(method, ...params))
  }

  quantity(value: unknown): bigint {
    if (typeof value === 'string' && /^0x[\da-f]{1,64}$/i.test(value)) return BigInt(value)
    throw this.unusable('its response is malformed')
  }

  error(code: ChainErrorCode, predicate: string): ChainError {
    return new ChainError(code, `the RPC endpoint ${this.#url.host} ${predicate}`)
  }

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
    // A request that still waits for its socket does not report an abort.
    using _ = addAbortListener(signal, () => reject(signal.reason))
    this.#protocol.request(this.#url, options, resolve).on('error', reject).end(body)
    const response = await promise
    let text = ''
    for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
      text += chunk
      if (text.length > MAX_RESPONSE_BYTES) throw new Error('its response is too large')
    }
    // Some endpoints send JSON-RPC errors with 400.
    if (response.statusCode !== 200 && response.statusCode !== 400) throw new Error(`HTTP ${response.statusCode}`)
    try {
      return { ...(JSON.parse(text) as object) }
    } catch {
      return {}
    }
  }

  /** An endpoint may quote the API key from its URL. */
  #printable(text: string): string {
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
