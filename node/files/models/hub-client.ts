/** Asks a model hub, which speaks HTTP as Hugging Face's does. Only the owner of a node chooses its hub. */
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import {
  contentOf,
  release,
  type WebAnswer,
  WebClient,
  type WebContent,
  type WebOptions,
  type WebRequest
} from '../web/web-client.ts'
import { WebSource } from '../web/web-source.ts'
import { parsePinned } from './address.ts'
import { ModelError, ModelErrorCode } from './errors.ts'

/** How a hub is reached. */
export interface HubOptions extends Omit<WebOptions, 'chosen'> {
  /** The person's token, which goes to the hub itself and to no host that it redirects to. */
  token?: () => string | undefined
}

/** Close it after use. */
export class HubClient extends WebClient {
  /** The hub's address, without a slash at its end. */
  readonly hub: string
  readonly #token: () => string | undefined

  constructor(hub: string, { token = () => undefined, ...options }: HubOptions = {}) {
    const { host } = new URL(hub)
    super(host, { ...options, chosen: host })
    this.hub = hub.replace(/\/+$/, '')
    this.#token = token
  }

  /** Whether it asks in a person's name. */
  get hasToken(): boolean {
    return this.#token() !== undefined
  }

  /** Where a file of a repository is. */
  fileUrl(repository: string, commit: string, path: string): string {
    return `${this.hub}/${repository}/resolve/${commit}/${path.split('/').map(encodeURIComponent).join('/')}`
  }

  override async get(from: string | URL, request: WebRequest): Promise<WebAnswer> {
    const token = new URL(from).origin === new URL(this.hub).origin ? this.#token() : undefined
    return await super.get(from, {
      ...request,
      authorization: token && `Bearer ${token}`,
      // Such a redirect tells what was asked about a file. Where it leads knows only the bytes.
      isAnswer: (headers) => request.method === 'HEAD' && headers['x-linked-etag'] !== undefined
    })
  }

  /**
   * The hub as a source of a model's chunks, beside the other members of a job. Throws `malformed` if the manifest does not
   * say which repository and commit it belongs to.
   */
  source(manifest: Manifest): BlobSource {
    const pinned = parsePinned(manifest.hub ?? '')
    if (pinned !== undefined)
      return new WebSource(this, manifest, ({ path }) => this.fileUrl(pinned.repository, pinned.commit, path))
    throw new BlobError(BlobErrorCode.malformed, `'${manifest.hub}' is not a valid model hub repository and commit`)
  }
}

const MAX_ANSWER_BYTES = 32 * 1024 * 1024

/** Asks a hub about one repository, and says in the user's words what went wrong. All methods reject with `ModelError`. */
export class Repository {
  /** How messages call it. */
  readonly wanted: string
  /** Its address in the hub's API. */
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

  /** Whether the hub is asked in a person's name. */
  get hasToken(): boolean {
    return this.#client.hasToken
  }

  /** Where a file is. */
  fileUrl(commit: string, path: string): string {
    return this.#client.fileUrl(this.#name, commit, path)
  }

  /** Any answer of the hub. */
  async ask(url: string | URL, method: 'GET' | 'HEAD' = 'GET'): Promise<WebContent> {
    const request = { method, signal: this.#signal }
    return await this.#named(async () => await contentOf(await this.#client.get(url, request), MAX_ANSWER_BYTES))
  }

  /** Rejects unless the hub would send this file. */
  async checkAccess(url: string): Promise<void> {
    const { status, headers } = await this.ask(url, 'HEAD')
    if (status >= 400) throw this.#refusal(status, headers['x-error-code'])
  }

  /** The hub as a source for a manifest with one file. */
  source(manifest: Manifest, url: string): BlobSource {
    return new WebSource(this.#client, manifest, () => url)
  }

  /** Passes a successful answer to `read`. */
  async read<T>(url: string, read: (answer: WebAnswer) => Promise<T>): Promise<T> {
    return await this.#named(async () => {
      const answer = await this.#client.get(url, { signal: this.#signal })
      try {
        if (answer.status === 200) return await read(answer)
        throw this.#refusal(answer.status, answer.body.headers['x-error-code'])
      } finally {
        release(answer.body)
      }
    })
  }

  /** The text of a successful answer. */
  async text(url: string): Promise<string> {
    const { bytes } = await this.read(url, async (answer) => await contentOf(answer, MAX_ANSWER_BYTES))
    return bytes.toString()
  }

  /** What the hub sends is not what a hub has to send. */
  fault(what: string): ModelError {
    return new ModelError(ModelErrorCode.hub, `${this.#client.name} ${what}`)
  }

  /** The hub shows it only to people who have accepted its terms. */
  gated(): ModelError {
    return this.#hidden('is gated: accept its terms at', 'GatedRepo')
  }

  /** @param why what comes before the address of its page */
  #hidden(why: string, code?: string): ModelError {
    const fix = this.hasToken
      ? 'your token has no access to it'
      : "log in with `hf auth login` or set HF_TOKEN. This machine then sends the model's files to the providers; they never receive your token"
    const page = `${this.#client.hub}/${this.#name}`
    return new ModelError(ModelErrorCode.unknown, `${this.wanted} ${why} ${page}; ${fix}`, { cause: code })
  }

  #refusal(status: number, code: unknown): ModelError {
    const { name, waitsFor } = this.#client
    if (status === 404)
      return new ModelError(
        ModelErrorCode.unknown,
        `${name} has no ${this.wanted} with this revision: check both names`,
        { cause: code }
      )
    if (code === 'GatedRepo') return this.gated()
    if (status === 401 || status === 403) return this.#hidden('does not exist, or is private: check its name at')
    return this.fault(
      `returned HTTP ${status} for ${this.wanted}: ${waitsFor === undefined ? '' : `${waitsFor}; `}try again later`
    )
  }

  async #named<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (cause) {
      if (cause instanceof ModelError) throw cause
      const { message } = cause as Error
      throw new ModelError(
        ModelErrorCode.hub,
        `${this.#client.name} does not answer for ${this.wanted}: ${message}; set SWARM_MODEL_HUB to a mirror, or use a directory with the model's files`,
        { cause }
      )
    }
  }
}
