/** Signed requests to one bucket of an S3-compatible store. */
import type { IncomingHttpHeaders } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { parseXml, XmlElement } from '@rgrove/parse-xml'
import aws4 from 'aws4'
import { ByteReader } from '../blob/byte-reader.ts'
import { release, STALLED, type WebClient, type WebRequest } from '../web/web-client.ts'
import { type BucketError, DeniedError, refused, bucketServerError } from './errors.ts'
import type { BucketLogin } from './logins.ts'
import { PRESIGNED_URL_TTL_MS } from './object-source.ts'

const DEFAULT_TRIES = 3
const RETRY_MS = 250
const MAX_RESPONSE_BYTES = 16 * 2 ** 20
const PUT_URL_TTL_MS = 15 * 60_000
const RESPONSE_TIMEOUT_MS = 60_000
/** A store may take minutes to join the parts of a large object. */
const MULTIPART_TIMEOUT_MS = 20 * 60_000

export interface S3Request extends Pick<WebRequest, 'method' | 'headers' | 'content' | 'signal'> {
  key?: string
  query?: Record<string, string>
  /** `x-amz-meta-` headers. Unlike `headers`, they must be signed. */
  metadata?: Record<string, string>
  /** The maximum number of attempts after server or connection errors. */
  tries?: number
}

export interface S3Response {
  status: number
  headers: IncomingHttpHeaders
  xml: XmlElement | undefined
}

export function childrenOf(parent: XmlElement | undefined, name: string): XmlElement[] {
  return (parent?.children ?? []).filter((node) => node instanceof XmlElement).filter((node) => node.name === name)
}

export function textOf(parent: XmlElement | undefined, name: string): string {
  return childrenOf(parent, name)[0]?.text ?? ''
}

export class S3Client {
  readonly #bucket: string
  readonly #login: () => BucketLogin
  readonly #webClientFor: (host: string) => WebClient
  /** The bucket's region, if the server reported a different one than the login has. */
  #region: string | undefined

  /** @param login is read for each request, since a later command can renew the keys */
  constructor(bucket: string, login: () => BucketLogin, webClientFor: (host: string) => WebClient) {
    this.#bucket = bucket
    this.#login = login
    this.#webClientFor = webClientFor
  }

  /** The unsigned URL of a key. */
  urlOf(key = '', query: Record<string, string> = {}): URL {
    const { endpoint, addressing } = this.#login()
    const region = this.#region ?? this.#login().region
    const base = endpoint || `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
    // The certificates of AWS do not cover bucket names with dots.
    const style = addressing ?? (endpoint === '' && /^[a-z\d-]+$/.test(this.#bucket) ? 'virtual' : 'path')
    const root = style === 'virtual' ? base.replace('://', `://${this.#bucket}.`) : `${base}/${this.#bucket}`
    const url = new URL(key === '' ? root : `${root}/${key.split('/').map(encode).join('/')}`)
    url.search = Object.entries(query)
      .map(([name, value]) => `${name}=${encode(value)}`)
      .join('&')
    return url
  }

  /** A presigned URL for reading this object. */
  presign(key: string): string {
    const url = this.urlOf(key, { 'X-Amz-Expires': String(PRESIGNED_URL_TTL_MS / 1000) })
    return `${url.origin}${this.#sign(url, { signQuery: true })?.path ?? url.pathname}`
  }

  /** A presigned URL for writing this object or part, with exactly these headers. */
  presignPut(key: string, query: Record<string, string>, headers: Record<string, string>): string {
    const url = this.urlOf(key, { ...query, 'X-Amz-Expires': String(PUT_URL_TTL_MS / 1000) })
    const signed = this.#sign(url, { method: 'PUT', headers, signQuery: true })
    return signed === undefined ? this.urlOf(key, query).href : `${url.origin}${signed.path}`
  }

  /** Like `send`, but also throws on a status of 300 or above. @throws BucketError */
  async sendOrThrow(request: S3Request): Promise<S3Response> {
    const response = await this.send(request)
    if (response.status >= 300) throw this.#errorFor(response)
    return response
  }

  /** @throws BucketError if all retries fail */
  async send(request: S3Request): Promise<S3Response> {
    const { signal, tries = DEFAULT_TRIES } = request
    for (let attempt = 1, stalls = 0; ; attempt++) {
      try {
        const response = await this.#sendInRegion(request)
        // A long-running request gets status 200 even if it fails later.
        const hasFailed = response.status >= 500 || (response.status < 300 && response.xml?.name === 'Error')
        if (hasFailed || textOf(response.xml, 'Code') === 'RequestTimeout')
          throw new Error(`it answers ${statusOf(response)}`)
        return response
      } catch (error) {
        signal.throwIfAborted()
        const { code, message } = error as NodeJS.ErrnoException
        if (code === STALLED) stalls += 1
        if (attempt >= tries || stalls >= tries / 2) throw bucketServerError(this.urlOf().host, message || String(code))
      }
      await delay(RETRY_MS * 2 ** (attempt - 1), undefined, { signal })
    }
  }

  async #sendInRegion(request: S3Request): Promise<S3Response> {
    const requestRegion = this.#region ?? this.#login().region
    const response = await this.#send(request)
    const region = String(response.headers['x-amz-bucket-region'] ?? textOf(response.xml, 'Region'))
    if (response.status < 300 || region === requestRegion || !/^[\w-]+$/.test(region)) return response
    this.#region = region
    return await this.#send(request)
  }

  async #send({
    method = 'GET',
    key,
    query,
    headers: unsigned,
    metadata,
    content,
    signal
  }: S3Request): Promise<S3Response> {
    const url = this.urlOf(key, query)
    const own = { ...metadata, ...(content !== undefined && { 'Content-Type': 'application/octet-stream' }) }
    const headers = (this.#sign(url, { method, headers: own, body: content })?.headers ?? own) as Record<string, string>
    // `isAnswer` accepts every status as final, so redirects are not followed. They would leak the session token to
    // another host.
    const webRequest = { method, headers: { ...unsigned, ...headers }, content, signal, isAnswer: () => true }
    const { status, body } = await this.#webClientFor(url.host).get(url, webRequest)
    using _ = setTimeout(
      () => body.destroy(new Error('its answer does not end')),
      method === 'POST' ? MULTIPART_TIMEOUT_MS : RESPONSE_TIMEOUT_MS
    )
    try {
      return { status, headers: body.headers, xml: tryParseXml(await new ByteReader(body).all(MAX_RESPONSE_BYTES)) }
    } finally {
      release(body)
    }
  }

  #sign({ host, pathname, search }: URL, request: aws4.Request): aws4.Request | undefined {
    const { keys, region } = this.#login()
    const target = { service: 's3', region: this.#region ?? region, host, path: pathname + search }
    return keys && aws4.sign({ ...request, ...target }, keys)
  }

  #errorFor(response: S3Response): BucketError {
    const code = textOf(response.xml, 'Code')
    const summary = `${this.urlOf().host} answers ${statusOf(response)}`
    if (code === 'RequestTimeTooSkewed') return refused(`${summary}: set this machine's clock`)
    if (response.status !== 401 && response.status !== 403 && !code.includes('Token'))
      return refused(`${summary}: check the bucket's name, AWS_ENDPOINT_URL and AWS_REGION`)
    const settings = 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE'
    return this.#login().keys === undefined
      ? new DeniedError(`${summary}, and no credentials were found: set ${settings}`)
      : new DeniedError(`${summary}: the credentials are wrong, have expired or lack permission; check ${settings}`)
  }
}

/** Returns only the status and error code. The rest of an error body can echo the request, including its token. */
function statusOf({ status, xml }: S3Response): string {
  return `${status} ${/^\w{0,64}/.exec(textOf(xml, 'Code'))?.[0]}`.trim()
}

function tryParseXml(bytes: Uint8Array): XmlElement | undefined {
  try {
    return parseXml(Buffer.from(bytes).toString().trim()).root ?? undefined
  } catch {
    return undefined
  }
}

function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)
}
