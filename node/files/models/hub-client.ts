/** An HTTP client for a Hugging Face-compatible model hub. Only a node's owner chooses its hub. */
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import {
  contentOf,
  release,
  type WebResponse,
  WebClient,
  type WebContent,
  type WebOptions,
  type WebRequest
} from '../web/web-client.ts'
import { WebSource } from '../web/web-source.ts'
import { parsePinned } from './address.ts'
import { HubRequestError, ModelError, ModelErrorCode } from './errors.ts'

/** Connection options for a hub. */
export interface HubOptions extends Omit<WebOptions, 'chosen'> {
  /** The user's token. It is sent only to the hub, never to a host that the hub redirects to. */
  token?: () => string | undefined
  /** Called with a token that has expired or was revoked. */
  onRejected?: (token: string) => void
}

/** Close it after use. */
export class HubClient extends WebClient {
  /** The hub's URL, without a trailing slash. */
  readonly hub: string
  readonly #token: () => string | undefined
  readonly #onRejected: (token: string) => void
  #hasRejectedToken = false

  constructor(hub: string, { token = () => undefined, onRejected = () => {}, ...options }: HubOptions = {}) {
    const { host } = new URL(hub)
    super(host, { ...options, chosen: host })
    this.hub = hub.replace(/\/+$/, '')
    this.#token = token
    this.#onRejected = onRejected
  }

  /** Whether the hub has rejected the user's token, and no other has replaced it. */
  get hasRejectedToken(): boolean {
    return this.#hasRejectedToken && !this.hasToken
  }

  /** Whether requests are authenticated. */
  get hasToken(): boolean {
    return this.#token() !== undefined
  }

  /** The download URL of a repository's file. */
  fileUrl(repository: string, commit: string, path: string): string {
    return `${this.hub}/${repository}/resolve/${commit}/${path.split('/').map(encodeURIComponent).join('/')}`
  }

  override async get(from: string | URL, request: WebRequest): Promise<WebResponse> {
    const token = new URL(from).origin === new URL(this.hub).origin ? this.#token() : undefined
    const response = await this.#getWith(token, from, request)
    if (token === undefined || response.status !== 401 || response.url.origin !== new URL(from).origin) return response
    // The hub refuses a dead token even for public repositories. Only Hugging Face's client can renew one.
    release(response.body)
    const anonymous = await this.#getWith(undefined, from, request)
    // A mirror may answer 401 to a good token that lacks access, as it does without one.
    const isTokenAtFault =
      anonymous.status < 400 || (errorCodeOf(anonymous) === 'GatedRepo' && errorCodeOf(response) !== 'GatedRepo')
    if (isTokenAtFault) {
      this.#hasRejectedToken = true
      this.#onRejected(token)
    }
    return anonymous
  }

  async #getWith(token: string | undefined, from: string | URL, request: WebRequest): Promise<WebResponse> {
    return await super.get(from, {
      ...request,
      authorization: token && `Bearer ${token}`,
      // Treat a redirect with `x-linked-etag` as the final response to a HEAD request. It has the file's metadata,
      // which the redirect's target lacks.
      isAnswer: (headers) => request.method === 'HEAD' && headers['x-linked-etag'] !== undefined
    })
  }

  /**
   * The hub as a source of a model's chunks, in addition to the job's other members. Throws `malformed` if the manifest
   * does not name a repository and commit.
   */
  source(manifest: Manifest): BlobSource {
    const pinned = parsePinned(manifest.hub ?? '')
    if (pinned !== undefined)
      return new WebSource(this, manifest, ({ path }) => this.fileUrl(pinned.repository, pinned.commit, path))
    throw new BlobError(BlobErrorCode.malformed, `'${manifest.hub}' is not a valid model hub repository and commit`)
  }
}

function errorCodeOf({ body }: WebResponse): unknown {
  return body.headers['x-error-code']
}

const MAX_RESPONSE_BYTES = 32 * 1024 * 1024

/**
 * Reads one repository on a hub, and turns failures into user-friendly errors. All methods reject with `ModelError`.
 */
export class Repository {
  /** The repository's name for messages: `hf:OWNER/MODEL`. */
  readonly wanted: string
  /** The repository's URL in the hub's API. */
  readonly api: string
  readonly #client: HubClient
  readonly #name: string
  readonly #signal: AbortSignal

  /** @param name `OWNER/MODEL`, or `datasets/OWNER/NAME` */
  constructor(client: HubClient, name: string, signal: AbortSignal) {
    this.wanted = `hf:${name}`
    this.api = `${client.hub}/api/${name.startsWith('datasets/') ? '' : 'models/'}${name}`
    this.#client = client
    this.#name = name
    this.#signal = signal
  }

  /** Whether requests are authenticated. */
  get hasToken(): boolean {
    return this.#client.hasToken
  }

  /** The download URL of a file. */
  fileUrl(commit: string, path: string): string {
    return this.#client.fileUrl(this.#name, commit, path)
  }

  /** Sends a request and returns the response, whatever its status. */
  async ask(url: string | URL, method: 'GET' | 'HEAD' = 'GET'): Promise<WebContent> {
    const request = { method, signal: this.#signal }
    return await this.#withModelError(
      async () => await contentOf(await this.#client.get(url, request), MAX_RESPONSE_BYTES)
    )
  }

  /** Rejects unless the hub allows downloading this file. */
  async checkAccess(url: string): Promise<void> {
    const { status, headers } = await this.ask(url, 'HEAD')
    if (status >= 400) throw this.#errorForStatus(status, headers['x-error-code'])
  }

  /** The hub as a source for a manifest with one file. */
  source(manifest: Manifest, url: string): BlobSource {
    return new WebSource(this.#client, manifest, () => url)
  }

  /** Passes a successful response to `read`. */
  async read<T>(url: string, read: (response: WebResponse) => Promise<T>): Promise<T> {
    return await this.#withModelError(async () => {
      const response = await this.#client.get(url, { signal: this.#signal })
      try {
        if (response.status === 200) return await read(response)
        throw this.#errorForStatus(response.status, errorCodeOf(response))
      } finally {
        release(response.body)
      }
    })
  }

  /** The body of a successful response, as text. */
  async text(url: string): Promise<string> {
    const { bytes } = await this.read(url, async (response) => await contentOf(response, MAX_RESPONSE_BYTES))
    return bytes.toString()
  }

  /** The error for an invalid response from the hub. */
  hubError(problem: string): ModelError {
    return new ModelError(ModelErrorCode.hub, `${this.#client.name} ${problem}`)
  }

  /** The error for a gated repository, which requires accepting its terms. */
  gatedError(): ModelError {
    return this.#noAccessError('is gated: accept its terms at', 'GatedRepo')
  }

  /**
   * The error for an inaccessible repository.
   * @param reason the message text that precedes the repository's URL
   */
  #noAccessError(reason: string, code?: string): ModelError {
    const repositoryUrl = `${this.#client.hub}/${this.#name}`
    const message = `${this.wanted} ${reason} ${repositoryUrl}; ${this.#loginAdvice}`
    return new ModelError(ModelErrorCode.unknown, message, { cause: code })
  }

  get #loginAdvice(): string {
    const renew = 'run `hf auth login` again, or set a new HF_TOKEN'
    if (this.#client.hasRejectedToken) return `your token has expired or was revoked: ${renew}`
    return this.hasToken
      ? `your token has no access to it. If it has expired, ${renew}`
      : "log in with `hf auth login` or set HF_TOKEN. This machine then sends the model's files to the providers; they never receive your token"
  }

  #errorForStatus(status: number, code: unknown): ModelError {
    const { name, waitsFor } = this.#client
    if (status === 404)
      return new ModelError(
        ModelErrorCode.unknown,
        `${name} has no ${this.wanted} with this revision: check both names`,
        { cause: code }
      )
    if (code === 'GatedRepo') return this.gatedError()
    if (status === 401 || status === 403) return this.#noAccessError('does not exist, or is private: check its name at')
    return new HubRequestError(
      `${name} returned HTTP ${status} for ${this.wanted}: ${waitsFor === undefined ? '' : `${waitsFor}; `}try again later`,
      { status }
    )
  }

  async #withModelError<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (cause) {
      if (cause instanceof ModelError) throw cause
      const { message } = cause as Error
      throw new HubRequestError(
        `${this.#client.name} does not answer for ${this.wanted}: ${message}; set SWARM_MODEL_HUB to a mirror, or use a directory with the model's files`,
        { cause }
      )
    }
  }
}
