/**
 * An HTTP client for model hubs and container registries. These often redirect to other hosts for large files. So that
 * no redirect leads into the owner's network, only public addresses are allowed, except for the host that the node's
 * owner configured. If that host is on a private network, its redirect targets may be too.
 */
import http, {
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestOptions
} from 'node:http'
import https from 'node:https'
import { isIP, type LookupFunction } from 'node:net'
import { tmpdir } from 'node:os'
import { createSecureContext, type SecureContext } from 'node:tls'
import { ByteReader } from '../blob/byte-reader.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { BusyServers } from './busy.ts'
import { isGlobalAddress, isPublicAddress, notPublic, publicLookup } from './public-address.ts'
import type { HostAccess } from './host-policy.ts'
import { meterRequest } from '../../core/usage/web-meter.ts'

const MAX_REDIRECTS = 5
/** The default idle timeout of a connection. */
const IDLE_TIMEOUT_MS = 30_000
/** More connections would not be faster, and servers limit them. */
const MAX_CONNECTIONS = 8
const REDIRECTS = [301, 302, 303, 307, 308]

/** The error code for a server that sends no data, or sends it too slowly. */
export const STALLED = 'ERR_WEB_STALLED'

function stalledError(message: string): Error {
  return Object.assign(new Error(message), { code: STALLED })
}

/** Node ends a body at its `Content-Length`, and reports the bytes after it only to the request, as a parse error. */
function failOnExcessBytes(request: ClientRequest, host: string): void {
  request.on('response', (body) =>
    request.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (!body.complete || code?.startsWith('HPE_') !== true) return
      body.destroy(
        new BlobError(BlobErrorCode.refused, `${host} sends more bytes than it announced: check that server`)
      )
    })
  )
}

/** The final response, after redirects. Its body must be read or destroyed. */
export interface WebResponse {
  status: number
  body: IncomingMessage
  /** The final URL, after all redirects. */
  url: URL
}

/** A response with its body, which is read only if the status is 200. */
export interface WebContent {
  status: number
  headers: IncomingHttpHeaders
  bytes: Buffer
}

/** Reads a response's entire body. Rejects if it is larger than `maxBytes`, or takes longer than `timeoutMs`. */
export async function contentOf(
  { status, body }: WebResponse,
  maxBytes: number,
  timeoutMs = Infinity
): Promise<WebContent> {
  const reason = `its answer did not end within ${timeoutMs / 1000} s`
  using _ = timeoutMs === Infinity ? undefined : setTimeout(() => body.destroy(stalledError(reason)), timeoutMs)
  try {
    const bytes = Buffer.from(status === 200 ? await new ByteReader(body).all(maxBytes) : '')
    return { status, headers: body.headers, bytes }
  } finally {
    release(body)
  }
}

/** Keeps the connection for reuse if the response is complete, and closes it otherwise. */
export function release(body: IncomingMessage): void {
  if (body.complete) body.resume()
  else body.destroy()
}

export interface WebRequest {
  /** @default 'GET' */
  method?: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE'
  /** Bytes [start, end) of a file. */
  range?: { start: number; end: number } | undefined
  headers?: Record<string, string>
  /** The `Authorization` header. It is dropped on cross-origin redirects. */
  authorization?: string | undefined
  /**
   * The body of a POST or PUT. It is never sent to a cross-origin redirect target, since it may contain credentials.
   */
  content?: string | Buffer | undefined
  /** Whether to return a redirect with these headers instead of following it. */
  isAnswer?: (headers: IncomingHttpHeaders) => boolean
  /** Called before every send, including retries after rate limiting. Throw to cancel the request. */
  onSend?: () => void
  signal: AbortSignal
}

/** Connection options. */
export interface WebOptions {
  /** The host and port that the node's owner configured. It may have a private address. */
  chosen?: string | undefined
  /** Used instead of `chosen` if the URL comes from a job. Checked for each request and redirect. */
  access?: (url: URL) => HostAccess
  /** Whether this node is acting as a requester. Such requests are not recorded in the provider's history. */
  isRequester?: boolean
  /** The idle timeout of a connection. */
  silentMs?: number
  /** Where a file is stored temporarily if the server ignores `Range`. */
  spoolDir?: string
  /** Certificates that are trusted instead of the usual ones. */
  ca?: string[]
  /** Replaces `ca` where a client certificate is needed, or some hosts are not verified. */
  tls?: (url: URL) => { secureContext: SecureContext; rejectUnauthorized: boolean }
  /** Proxy environment variables. With a proxy, the proxy resolves host names. */
  proxyEnv?: NodeJS.ProcessEnv
  /** Called with a message for the user when waiting for a rate-limited server. */
  onWait?: ((text: string) => void) | undefined
}

/** Cached, because parsing hundreds of certificates would take 100 ms for each connection. */
const contexts = new WeakMap<readonly string[], SecureContext>()

function secureContextFor(ca: string[]): SecureContext {
  const context = contexts.get(ca) ?? createSecureContext({ ca })
  contexts.set(ca, context)
  return context
}

/** A client for one server and its redirect targets. Close it after use. */
export class WebClient {
  /** The server's name, for messages. */
  readonly name: string
  readonly spoolDir: string
  readonly #configuredHost: string | undefined
  readonly #access: WebOptions['access']
  readonly #isRequester: boolean
  readonly #isPublic: (address: string) => boolean
  readonly #lookup: LookupFunction | undefined
  readonly #tls: WebOptions['tls']
  readonly #idleTimeoutMs: number
  readonly #agents: { 'http:': http.Agent; 'https:': https.Agent }
  /**
   * Replaces the HTTPS agent if the proxy changed. An agent reads the proxy variables only once. But in a cluster, the
   * proxy may be a relay on the login node, which gets a new address at each restart.
   */
  readonly #refreshProxyAgent: () => void
  /** Whether the configured server has a private address. Known after its first response. */
  #isPrivate = false
  readonly #busy: BusyServers

  constructor(
    name: string,
    {
      chosen,
      access,
      isRequester = false,
      silentMs = IDLE_TIMEOUT_MS,
      spoolDir = tmpdir(),
      ca,
      tls,
      proxyEnv,
      onWait
    }: WebOptions = {}
  ) {
    this.name = name
    this.spoolDir = spoolDir
    this.#configuredHost = chosen
    this.#access = access
    this.#isRequester = isRequester
    // The usual check also rejects global addresses that are routed on this machine's own networks. Skip that part for
    // a server that the owner configured: a VPN or campus network may have its own route to that server's CDN, and
    // there is no other way to reach it.
    this.#isPublic = chosen === undefined ? isPublicAddress : isGlobalAddress
    this.#tls = tls
    this.#busy = new BusyServers(onWait)
    this.#lookup = proxyEnv === undefined ? publicLookup(undefined, this.#isPublic) : undefined
    this.#idleTimeoutMs = silentMs
    const options = { keepAlive: true, maxSockets: MAX_CONNECTIONS, ...(proxyEnv === undefined ? {} : { proxyEnv }) }
    const secure = { ...options, ...(ca === undefined ? {} : { secureContext: secureContextFor(ca) }) }
    this.#agents = { 'http:': new http.Agent(options), 'https:': new https.Agent(secure) }
    let proxy = proxyEnv?.['https_proxy']
    this.#refreshProxyAgent = () => {
      if (proxy === proxyEnv?.['https_proxy']) return
      proxy = proxyEnv?.['https_proxy']
      this.#agents['https:'].destroy()
      this.#agents['https:'] = new https.Agent(secure)
    }
  }

  /** Why requests are currently waiting, or undefined. */
  get waitsFor(): string | undefined {
    return this.#busy.text
  }

  /** Sends a request, following redirects and waiting out rate limits. Rejects if there is no response. */
  async get(from: string | URL, request: WebRequest): Promise<WebResponse> {
    const initialUrl = new URL(from)
    let url = initialUrl
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const target = url
      const authorization = target.origin === initialUrl.origin ? request.authorization : undefined
      const body = await this.#busy.sendWithRetry(
        target.host,
        request.signal,
        async () => await this.#send(target, { ...request, authorization })
      )
      const { statusCode: status = 0, headers } = body
      if (url.host === this.#configuredHost) this.#isPrivate = !this.#isPublic(body.socket.remoteAddress ?? '')
      const isRedirect = REDIRECTS.includes(status) && headers.location !== undefined
      if (!isRedirect || request.isAnswer?.(headers) === true) return { status, body, url }
      body.resume()
      const next = new URL(headers.location!, url)
      if (next.protocol !== 'https:' && (next.protocol !== 'http:' || url.protocol === 'https:'))
        throw new Error(`it redirects to ${next.protocol}//${next.host}, which does not use TLS`)
      if (request.content !== undefined && next.origin !== initialUrl.origin)
        throw new Error(
          `it redirects to ${next.host}, and requests meant for ${initialUrl.host} are not forwarded there`
        )
      url = next
    }
    throw new Error('too many redirects')
  }

  close(): void {
    for (const agent of Object.values(this.#agents)) agent.destroy()
  }

  async #send(
    url: URL,
    { method = 'GET', range, headers, authorization, content, onSend, signal }: WebRequest
  ): Promise<IncomingMessage> {
    const access = this.#access?.(url)
    if (access === 'refused') throw new BlobError(BlobErrorCode.refused, `SWARM_DATA_HOSTS excludes ${url.host}`)
    const mustBePublic = access !== 'listed' && url.host !== this.#configuredHost && !this.#isPrivate
    const host = url.hostname.replace(/^\[|\]$/g, '')
    if (mustBePublic && isIP(host) !== 0 && !this.#isPublic(host)) throw notPublic(host)
    const protocol = url.protocol === 'https:' ? 'https:' : 'http:'
    this.#refreshProxyAgent()
    const options: RequestOptions = {
      method,
      agent: this.#agents[protocol],
      signal,
      timeout: this.#idleTimeoutMs,
      headers: {
        'user-agent': 'swarm',
        'accept-encoding': 'identity',
        ...headers,
        ...(authorization === undefined ? {} : { authorization }),
        ...(range === undefined ? {} : { range: `bytes=${range.start}-${range.end - 1}` })
      },
      ...(protocol === 'https:' ? this.#tls?.(url) : {}),
      ...(mustBePublic && this.#lookup !== undefined ? { lookup: this.#lookup } : {})
    }
    for (;;) {
      onSend?.()
      const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
      const request = (protocol === 'https:' ? https : http).request(url, options, resolve).end(content)
      if (!this.#isRequester) meterRequest(request, url.host)
      // Once the response has begun, destroy its body instead of the request, or its reader would only see `aborted`.
      let stream: { destroy: (error: Error) => unknown } = request
      request.on('response', (body) => (stream = body.on('error', () => {})))
      request.on('timeout', () => stream.destroy(stalledError(`no data received for ${this.#idleTimeoutMs / 1000} s`)))
      request.on('error', reject)
      if (method === 'GET') failOnExcessBytes(request, url.host)
      try {
        return await promise
      } catch (error) {
        // Retry if the server had just closed an idle keep-alive connection. Each such connection fails only once.
        if (!request.reusedSocket || (error as NodeJS.ErrnoException).code !== 'ECONNRESET') throw error
      }
    }
  }
}
