/**
 * Asks servers on the web for files: model hubs and registries of container images. Large files often lie on other hosts,
 * to which these servers redirect. So that no answer leads into the owner's network, every host is reached at public
 * addresses alone, except for one that the owner of this node chose. If that one is in a private network, the hosts that it
 * leads to may be there too.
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
/** A connection that is silent for this long is given up. */
const SILENT_MS = 30_000
/** More connections would not be faster, and servers limit them. */
const MAX_CONNECTIONS = 8
const REDIRECTS = [301, 302, 303, 307, 308]

/** The code of the error for a server that is silent, or nearly so. */
export const STALLED = 'ERR_WEB_STALLED'

function stalled(message: string): Error {
  return Object.assign(new Error(message), { code: STALLED })
}

/** Node ends a body at its `Content-Length`, and reports the bytes after it only to the request, as a parse error. */
function failOnSurplus(request: ClientRequest, host: string): void {
  request.on('response', (body) =>
    request.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (!body.complete || code?.startsWith('HPE_') !== true) return
      body.destroy(
        new BlobError(BlobErrorCode.refused, `${host} sends more bytes than it announced: check that server`)
      )
    })
  )
}

/** An answer that is no redirect. Its body has to be read or destroyed. */
export interface WebAnswer {
  status: number
  body: IncomingMessage
  /** Where it came from, after all redirects. */
  url: URL
}

/** An answer with its content, which is only read if the status is 200. */
export interface WebContent {
  status: number
  headers: IncomingHttpHeaders
  bytes: Buffer
}

/** Reads an answer to its end. Rejects if its content is larger than `maxBytes`, or takes longer than `withinMs`. */
export async function contentOf(
  { status, body }: WebAnswer,
  maxBytes: number,
  withinMs = Infinity
): Promise<WebContent> {
  const reason = `its answer did not end within ${withinMs / 1000} s`
  using _ = withinMs === Infinity ? undefined : setTimeout(() => body.destroy(stalled(reason)), withinMs)
  try {
    const bytes = Buffer.from(status === 200 ? await new ByteReader(body).all(maxBytes) : '')
    return { status, headers: body.headers, bytes }
  } finally {
    release(body)
  }
}

/** Lets the connection be used again if all of an answer has arrived, and closes it otherwise. */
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
  /** The header of this name. It goes to the server that is asked, and to no other to which that redirects. */
  authorization?: string | undefined
  /** What a POST or PUT sends. It goes to no server to which the asked one redirects, since it may be a login. */
  content?: string | Buffer | undefined
  /** Whether a redirect with these headers is already the answer. */
  isAnswer?: (headers: IncomingHttpHeaders) => boolean
  /** Called each time before it is sent, also to a server that was busy. Throws to prevent that. */
  onSend?: () => void
  signal: AbortSignal
}

/** How servers are reached. */
export interface WebOptions {
  /** Host and port that the owner of this node chose, which are reached wherever they are. */
  chosen?: string | undefined
  /** Replaces `chosen` where a job names the URL. It decides on each request and redirect. */
  access?: (url: URL) => HostAccess
  /** Whether this node asks as a requester. Such requests stay out of the provider's history. */
  isRequester?: boolean
  /** For how long a connection may be silent. */
  silentMs?: number
  /** Where a file is kept for a while if the server ignores `Range`. */
  spoolDir?: string
  /** Certificates that are trusted instead of the usual ones. */
  ca?: string[]
  /** Replaces `ca` where a client certificate is needed, or some hosts are not verified. */
  tls?: (url: URL) => { secureContext: SecureContext; rejectUnauthorized: boolean }
  /** Variables that name proxies. A proxy finds the hosts itself. */
  proxyEnv?: NodeJS.ProcessEnv
  /** Called with a text for people when a busy server has to be waited for. */
  onWait?: ((text: string) => void) | undefined
}

/** To read hundreds of certificates takes 100 ms, which each connection would take anew. */
const contexts = new WeakMap<readonly string[], SecureContext>()

function trusting(ca: string[]): SecureContext {
  const context = contexts.get(ca) ?? createSecureContext({ ca })
  contexts.set(ca, context)
  return context
}

/** One server, with all to which it redirects. Close it after use. */
export class WebClient {
  /** For messages. */
  readonly name: string
  readonly spoolDir: string
  readonly #chosen: string | undefined
  readonly #access: WebOptions['access']
  readonly #isRequester: boolean
  readonly #isPublic: (address: string) => boolean
  readonly #lookup: LookupFunction | undefined
  readonly #tls: WebOptions['tls']
  readonly #silentMs: number
  readonly #agents: { 'http:': http.Agent; 'https:': https.Agent }
  /** An agent reads the variables once, but a login node's relay has a new address after each restart. */
  readonly #followProxy: () => void
  /** Whether the chosen server is not on the internet. Known after its first answer. */
  #isPrivate = false
  readonly #busy: BusyServers

  constructor(
    name: string,
    {
      chosen,
      access,
      isRequester = false,
      silentMs = SILENT_MS,
      spoolDir = tmpdir(),
      ca,
      tls,
      proxyEnv,
      onWait
    }: WebOptions = {}
  ) {
    this.name = name
    this.spoolDir = spoolDir
    this.#chosen = chosen
    this.#access = access
    this.#isRequester = isRequester
    // A VPN or a campus may have a route to the CDN of the owner's hub or index, for which there is no other way.
    this.#isPublic = chosen === undefined ? isPublicAddress : isGlobalAddress
    this.#tls = tls
    this.#busy = new BusyServers(onWait)
    this.#lookup = proxyEnv === undefined ? publicLookup(undefined, this.#isPublic) : undefined
    this.#silentMs = silentMs
    const options = { keepAlive: true, maxSockets: MAX_CONNECTIONS, ...(proxyEnv === undefined ? {} : { proxyEnv }) }
    const secure = { ...options, ...(ca === undefined ? {} : { secureContext: trusting(ca) }) }
    this.#agents = { 'http:': new http.Agent(options), 'https:': new https.Agent(secure) }
    let proxy = proxyEnv?.['https_proxy']
    this.#followProxy = () => {
      if (proxy === proxyEnv?.['https_proxy']) return
      proxy = proxyEnv?.['https_proxy']
      this.#agents['https:'].destroy()
      this.#agents['https:'] = new https.Agent(secure)
    }
  }

  /** Why requests wait, if they do. */
  get waitsFor(): string | undefined {
    return this.#busy.text
  }

  /** Waits for a busy server as long as it asks for. Rejects if there is no answer. */
  async get(from: string | URL, request: WebRequest): Promise<WebAnswer> {
    const first = new URL(from)
    let url = first
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const to = url
      const authorization = to.origin === first.origin ? request.authorization : undefined
      const body = await this.#busy.ask(
        to.host,
        request.signal,
        async () => await this.#ask(to, { ...request, authorization })
      )
      const { statusCode: status = 0, headers } = body
      if (url.host === this.#chosen) this.#isPrivate = !this.#isPublic(body.socket.remoteAddress ?? '')
      const isRedirect = REDIRECTS.includes(status) && headers.location !== undefined
      if (!isRedirect || request.isAnswer?.(headers) === true) return { status, body, url }
      body.resume()
      const next = new URL(headers.location!, url)
      if (next.protocol !== 'https:' && (next.protocol !== 'http:' || url.protocol === 'https:'))
        throw new Error(`it redirects to ${next.protocol}//${next.host}, which does not use TLS`)
      if (request.content !== undefined && next.origin !== first.origin)
        throw new Error(`it redirects to ${next.host}, and requests meant for ${first.host} are not forwarded there`)
      url = next
    }
    throw new Error('too many redirects')
  }

  close(): void {
    for (const agent of Object.values(this.#agents)) agent.destroy()
  }

  async #ask(
    url: URL,
    { method = 'GET', range, headers, authorization, content, onSend, signal }: WebRequest
  ): Promise<IncomingMessage> {
    const access = this.#access?.(url)
    if (access === 'refused') throw new BlobError(BlobErrorCode.refused, `SWARM_DATA_HOSTS excludes ${url.host}`)
    const isElsewhere = access !== 'listed' && url.host !== this.#chosen && !this.#isPrivate
    const host = url.hostname.replace(/^\[|\]$/g, '')
    if (isElsewhere && isIP(host) !== 0 && !this.#isPublic(host)) throw notPublic(host)
    const protocol = url.protocol === 'https:' ? 'https:' : 'http:'
    this.#followProxy()
    const options: RequestOptions = {
      method,
      agent: this.#agents[protocol],
      signal,
      timeout: this.#silentMs,
      headers: {
        'user-agent': 'swarm',
        'accept-encoding': 'identity',
        ...headers,
        ...(authorization === undefined ? {} : { authorization }),
        ...(range === undefined ? {} : { range: `bytes=${range.start}-${range.end - 1}` })
      },
      ...(protocol === 'https:' ? this.#tls?.(url) : {}),
      ...(isElsewhere && this.#lookup !== undefined ? { lookup: this.#lookup } : {})
    }
    for (;;) {
      onSend?.()
      const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
      const request = (protocol === 'https:' ? https : http).request(url, options, resolve).end(content)
      if (!this.#isRequester) meterRequest(request, url.host)
      // Once the answer has begun, its reader would only be told `aborted`.
      let stream: { destroy: (error: Error) => unknown } = request
      request.on('response', (body) => (stream = body.on('error', () => {})))
      request.on('timeout', () => stream.destroy(stalled(`no data received for ${this.#silentMs / 1000} s`)))
      request.on('error', reject)
      if (method === 'GET') failOnSurplus(request, url.host)
      try {
        return await promise
      } catch (error) {
        // The other side had just closed a connection that was idle. Each such one fails only once.
        if (!request.reusedSocket || (error as NodeJS.ErrnoException).code !== 'ECONNRESET') throw error
      }
    }
  }
}
