/** Signed requests to one bucket of an S3-compatible store. */
import type { IncomingHttpHeaders } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { parseXml, XmlElement } from '@rgrove/parse-xml'
import aws4 from 'aws4'
import { ByteReader } from '../blob/byte-reader.ts'
import { release, STALLED, type WebClient, type WebRequest } from '../web/web-client.ts'
import { type BucketError, DeniedError, refused, serverFault } from './errors.ts'
import type { BucketLogin } from './logins.ts'
import { LINK_MS } from './object-source.ts'

const TRIES = 3
const RETRY_MS = 250
const MAX_ANSWER_BYTES = 16 * 2 ** 20
const PUT_LINK_MS = 15 * 60_000
const ANSWER_MS = 60_000
/** A store may take minutes to join the parts of a large object. */
const JOIN_MS = 20 * 60_000

export interface S3Request extends Pick<WebRequest, 'method' | 'headers' | 'content' | 'signal'> {
  key?: string
  query?: Record<string, string>
  /** How often it is sent if the server or the connection fails. */
  tries?: number
}

export interface S3Answer {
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
  readonly #webOf: (host: string) => WebClient
  /** The bucket's region, if the server has named another than the login. */
  #region: string | undefined

  /** @param login is read for each request, since a later command can renew the keys */
  constructor(bucket: string, login: () => BucketLogin, webOf: (host: string) => WebClient) {
    this.#bucket = bucket
    this.#login = login
    this.#webOf = webOf
  }

  /** Without a signature. */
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

  /** A URL with which anybody can read this one object for a while. */
  presign(key: string): string {
    const url = this.urlOf(key, { 'X-Amz-Expires': String(LINK_MS / 1000) })
    return `${url.origin}${this.#sign(url, { signQuery: true })?.path ?? url.pathname}`
  }

  /** A URL with which anybody can write this one object or part for a while, with exactly these headers. */
  presignPut(key: string, query: Record<string, string>, headers: Record<string, string>): string {
    const url = this.urlOf(key, { ...query, 'X-Amz-Expires': String(PUT_LINK_MS / 1000) })
    const signed = this.#sign(url, { method: 'PUT', headers, signQuery: true })
    return signed === undefined ? this.urlOf(key, query).href : `${url.origin}${signed.path}`
  }

  /** Like `send`, but a refusal is an error too. @throws BucketError */
  async ask(request: S3Request): Promise<S3Answer> {
    const answer = await this.send(request)
    if (answer.status >= 300) throw this.#refusal(answer)
    return answer
  }

  /** @throws BucketError if the server fails again and again */
  async send(request: S3Request): Promise<S3Answer> {
    const { signal, tries = TRIES } = request
    for (let tried = 1, stalls = 0; ; tried++) {
      try {
        const answer = await this.#sendInRegion(request)
        // The answer to a long request begins with 200 even if it fails later.
        const hasFailed = answer.status >= 500 || (answer.status < 300 && answer.xml?.name === 'Error')
        if (hasFailed || textOf(answer.xml, 'Code') === 'RequestTimeout')
          throw new Error(`it answers ${statusOf(answer)}`)
        return answer
      } catch (error) {
        signal.throwIfAborted()
        const { code, message } = error as NodeJS.ErrnoException
        if (code === STALLED) stalls += 1
        if (tried >= tries || stalls >= tries / 2) throw serverFault(this.urlOf().host, message || String(code))
      }
      await delay(RETRY_MS * 2 ** (tried - 1), undefined, { signal })
    }
  }

  async #sendInRegion(request: S3Request): Promise<S3Answer> {
    const asked = this.#region ?? this.#login().region
    const answer = await this.#send(request)
    const region = String(answer.headers['x-amz-bucket-region'] ?? textOf(answer.xml, 'Region'))
    if (answer.status < 300 || region === asked || !/^[\w-]+$/.test(region)) return answer
    this.#region = region
    return await this.#send(request)
  }

  async #send({ method = 'GET', key, query, headers: unsigned, content, signal }: S3Request): Promise<S3Answer> {
    const url = this.urlOf(key, query)
    const type = content === undefined ? {} : { 'Content-Type': 'application/octet-stream' }
    const headers = (this.#sign(url, { method, headers: type, body: content })?.headers ?? type) as Record<
      string,
      string
    >
    // A redirect would take the session token to another host.
    const asked = { method, headers: { ...unsigned, ...headers }, content, signal, isAnswer: () => true }
    const { status, body } = await this.#webOf(url.host).get(url, asked)
    using _ = setTimeout(
      () => body.destroy(new Error('its answer does not end')),
      method === 'POST' ? JOIN_MS : ANSWER_MS
    )
    try {
      return { status, headers: body.headers, xml: xmlIn(await new ByteReader(body).all(MAX_ANSWER_BYTES)) }
    } finally {
      release(body)
    }
  }

  #sign({ host, pathname, search }: URL, request: aws4.Request): aws4.Request | undefined {
    const { keys, region } = this.#login()
    const target = { service: 's3', region: this.#region ?? region, host, path: pathname + search }
    return keys && aws4.sign({ ...request, ...target }, keys)
  }

  #refusal(answer: S3Answer): BucketError {
    const code = textOf(answer.xml, 'Code')
    const what = `${this.urlOf().host} answers ${statusOf(answer)}`
    if (code === 'RequestTimeTooSkewed') return refused(`${what}: set this machine's clock`)
    if (answer.status !== 401 && answer.status !== 403 && !code.includes('Token'))
      return refused(`${what}: check the bucket's name, AWS_ENDPOINT_URL and AWS_REGION`)
    const settings = 'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE'
    return this.#login().keys === undefined
      ? new DeniedError(`${what}, and no credentials were found: set ${settings}`)
      : new DeniedError(`${what}: the credentials are wrong, have expired or lack permission; check ${settings}`)
  }
}

/** The rest of an error can repeat the request with its token. */
function statusOf({ status, xml }: S3Answer): string {
  return `${status} ${/^\w{0,64}/.exec(textOf(xml, 'Code'))?.[0]}`.trim()
}

function xmlIn(bytes: Uint8Array): XmlElement | undefined {
  try {
    return parseXml(Buffer.from(bytes).toString().trim()).root ?? undefined
  } catch {
    return undefined
  }
}

function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)
}
