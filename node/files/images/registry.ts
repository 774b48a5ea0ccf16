/**
 * Asks one registry of container images, with the protocol of Docker and OCI (`/v2/…`). It answers after a login, or after
 * somebody without one has fetched a token from a server that it names.
 */
import { unlessAborted } from '../../core/shared-work.ts'
import { fieldsIn, textIn } from '../../core/text/json.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { contentOf, release, type WebAnswer, WebClient, type WebOptions, type WebRequest } from '../web/web-client.ts'
import { WebSource } from '../web/web-source.ts'
import { MANIFEST_TYPES } from './image-manifest.ts'
import type { Login } from './login.ts'
import { DOCKER_HUB, parsePinnedAddress } from './name.ts'

const MAX_TOKEN_BYTES = 1024 * 1024
/** For a token, a manifest or a config, which are a few KiB. A server that drips them is never silent. */
export const SMALL_FILE_MS = 60_000
/** What registries answer to a token that has expired: most of them 401, ECR 403, and ECR Public 400. */
const REFUSALS = [400, 401, 403]
/** What can stand in a header. */
const TOKEN = /^[\x21-\x7e]{1,65536}$/

export interface RegistryOptions extends Omit<WebOptions, 'chosen'> {
  /** Whether it may be in a private network, since the owner of this node or its user chose it. */
  isChosen: boolean
  /** Whether it is asked without encryption. */
  isPlain: boolean
  /**
   * The person's logins for a repository. The next one is only asked for if the registry refuses the one before. They go to
   * the registry and its token server alone.
   */
  logins?: (repository: string, onProblem: (problem: string) => void) => AsyncIterable<Login> | Iterable<Login>
}

/** What opens a repository: the header `Authorization`. */
type Pass = string

/** Close it after use. */
export class Registry extends WebClient {
  /** Without a slash at its end. */
  readonly url: string
  readonly #logins: NonNullable<RegistryOptions['logins']>
  /** By repository. Undefined if nothing opens it. */
  readonly #passes = new Map<string, Promise<Pass | undefined>>()
  /** Repositories for which a login was tried. */
  readonly #withLogin = new Set<string>()
  /** By repository. */
  readonly #loginProblems = new Map<string, string>()

  constructor(host: string, { isChosen, isPlain, logins = () => [], ...options }: RegistryOptions) {
    const url = `${isPlain ? 'http' : 'https'}://${host === DOCKER_HUB ? 'registry-1.docker.io' : host}`
    super(host, { ...options, chosen: isChosen ? new URL(url).host : undefined })
    this.url = url
    this.#logins = logins
  }

  /**
   * The registry as a source of an image's layers, beside the other members of a job. Throws `malformed` if the list does not
   * say which of its images it belongs to.
   */
  source(list: Manifest): BlobSource {
    const pinned = parsePinnedAddress(list.hub ?? '')
    if (pinned === undefined || pinned.host !== this.name)
      throw new BlobError(BlobErrorCode.malformed, `'${list.hub}' is not an image on ${this.name}`)
    return new WebSource(this, list, ({ sha256, firstChunk }) =>
      // The digest of a file with one chunk is that of the chunk.
      this.blobUrl(pinned.repository, sha256 ?? list.chunks[firstChunk]!.sha256)
    )
  }

  blobUrl(repository: string, sha256: string): string {
    return `${this.url}/v2/${repository}/blobs/sha256:${sha256}`
  }

  manifestUrl(repository: string, reference: string): string {
    return `${this.url}/v2/${repository}/manifests/${reference}`
  }

  tagsUrl(repository: string): string {
    return `${this.url}/v2/${repository}/tags/list`
  }

  /**
   * Gets an address of the registry, or one that it redirected to earlier. Asks again with a new token or login if the
   * registry wants one. Rejects if there is no answer.
   */
  override async get(from: string | URL, request: WebRequest): Promise<WebAnswer> {
    const url = new URL(from)
    const [, repository] = /^\/v2\/(.+)\/(?:blobs|manifests|tags)\//.exec(url.pathname) ?? []
    if (url.origin !== new URL(this.url).origin || repository === undefined) return await super.get(url, request)
    const ask = async (pass?: Pass): Promise<WebAnswer> => await super.get(url, { ...request, authorization: pass })
    const isRefused = (answer: WebAnswer): boolean =>
      REFUSALS.includes(answer.status) && answer.url.origin === url.origin
    const known = this.#passes.get(repository)
    const old = known && (await unlessAborted(known, request.signal))
    let answer = await ask(old)
    if (old !== undefined && isRefused(answer)) {
      // The refusal of an old token has no challenge, or (NGC) one that only works with a login.
      release(answer.body)
      answer = await ask()
      if (answer.status !== 401 && this.#passes.get(repository) === known) this.#passes.delete(repository)
    }
    if (answer.status !== 401 || !isRefused(answer)) return answer
    answer.body.resume()

    // Of several requests that are refused together, one renews the token.
    const renewed = this.#passes.get(repository)
    if (renewed !== undefined && renewed !== known) {
      const pass = await unlessAborted(renewed, request.signal)
      if (this.#passes.get(repository) !== renewed) return await this.get(url, request)
      return pass === undefined ? answer : await ask(pass)
    }
    const fresh = Promise.withResolvers<Pass | undefined>()
    this.#passes.set(repository, fresh.promise)
    try {
      for await (const pass of this.#candidates(repository, answer.body.headers['www-authenticate'], request.signal)) {
        answer = await ask(pass)
        if (!isRefused(answer)) {
          fresh.resolve(pass)
          break
        }
        release(answer.body)
      }
      return answer
    } catch (error) {
      // The others share a failure of the token server. If only this request was given up, one of them goes on.
      fresh.promise.catch(() => {})
      if (!request.signal.aborted) fresh.reject(error)
      this.#passes.delete(repository)
      throw error
    } finally {
      fresh.resolve(undefined)
    }
  }

  /** Whether it serves an image to this client. False if it does not answer. A HEAD request does not count as a pull. */
  async serves(repository: string, digest: string, signal: AbortSignal): Promise<boolean> {
    const request = { method: 'HEAD', headers: { accept: MANIFEST_TYPES }, signal } as const
    const answer = await this.get(this.manifestUrl(repository, digest), request).catch(() => undefined)
    answer?.body.destroy()
    return answer?.status === 200
  }

  /** Whether the person has a login that was tried for a repository, with or without success. */
  hasLogin(repository: string): boolean {
    return this.#withLogin.has(repository)
  }

  /** What went wrong in the last search for a repository's login, as a sentence. */
  loginProblem(repository: string): string | undefined {
    return this.#loginProblems.get(repository)
  }

  /** From now on, another login counts for a repository. */
  forget(repository: string): void {
    this.#passes.delete(repository)
  }

  /** What may open a repository, the best first. */
  async *#candidates(repository: string, header: string | undefined, signal: AbortSignal): AsyncGenerator<Pass> {
    const [challenge] = parseChallenges(header)
    if (challenge === undefined) return
    const asked = { ...challenge, scope: challenge.scope || `repository:${repository}:pull` }
    const isBasic = challenge.scheme === 'basic'
    this.#loginProblems.delete(repository)
    for await (const login of this.#logins(repository, (problem) => this.#loginProblems.set(repository, problem))) {
      this.#withLogin.add(repository)
      if (isBasic && 'password' in login) yield basicAuthorization(login)
      const token = isBasic ? undefined : await this.#token(asked, login, signal)
      if (token !== undefined) yield `Bearer ${token}`
    }
    // A login that has expired must not close what everybody can read.
    const token = isBasic ? undefined : await this.#token(asked, undefined, signal)
    if (token !== undefined) yield `Bearer ${token}`
  }

  /** Undefined if the server refuses it. */
  async #token(
    { realm, service, scope }: Challenge,
    login: Login | undefined,
    signal: AbortSignal
  ): Promise<string | undefined> {
    const url = new URL(realm)
    if (url.protocol !== 'https:' && !this.url.startsWith('http:'))
      throw new Error(`it asks for a token from ${url.origin}, which does not use TLS`)
    const request = tokenRequest(url, { service, scope }, login, signal)
    const { status, bytes } = await contentOf(await super.get(url, request), MAX_TOKEN_BYTES, SMALL_FILE_MS)
    if (status >= 500) throw new Error(`its token server ${url.host} returned HTTP ${status}`)
    if (status !== 200) return undefined
    const { token, access_token: other } = fieldsIn(bytes) ?? {}
    const found = textIn(token) || textIn(other)
    if (TOKEN.test(found)) return found
    throw new Error(`${url.host} returned no token`)
  }
}

/** An identity token is exchanged by a form, a password stands in a header. Both may be absent. */
function tokenRequest(
  url: URL,
  asked: { service: string; scope: string },
  login: Login | undefined,
  signal: AbortSignal
): WebRequest {
  const fields = new URLSearchParams(asked)
  if (login !== undefined && 'identityToken' in login) {
    fields.set('grant_type', 'refresh_token')
    fields.set('client_id', 'swarm')
    fields.set('refresh_token', login.identityToken)
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    return { method: 'POST', headers, content: fields.toString(), signal }
  }
  for (const [name, value] of fields) if (value !== '') url.searchParams.set(name, value)
  return { authorization: login && basicAuthorization(login), signal }
}

function basicAuthorization({ username, password }: { username: string; password: string }): string {
  return `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`
}

/** What a registry wants to see before it answers, as its header `WWW-Authenticate` says. */
interface Challenge {
  scheme: 'basic' | 'bearer'
  /** Where a token for `bearer` is to be had. */
  realm: string
  service: string
  scope: string
}

/** A value, with the scheme in front of the first one of each challenge. The lookbehind keeps a long word from taking quadratic time. */
const VALUE = /(?<![\w-])(?:([A-Za-z]+)\s+)?([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s",]*))/g
const MAX_CHARS = 2048

/** Reads the challenges that Swarm can answer. One with a token comes first. */
export function parseChallenges(header = ''): Challenge[] {
  const found: Array<{ scheme: string; values: Record<string, string> }> = []
  for (const [, scheme, name = '', quoted, bare = ''] of header.slice(0, MAX_CHARS).matchAll(VALUE)) {
    if (scheme !== undefined) found.push({ scheme: scheme.toLowerCase(), values: {} })
    const last = found.at(-1)
    if (last !== undefined) last.values[name.toLowerCase()] = quoted ?? bare
  }
  return ['bearer', 'basic'].flatMap((scheme) =>
    found
      .filter((each) => each.scheme === scheme)
      .map(({ values: { realm = '', service = '', scope = '' } }) => ({
        scheme: scheme as Challenge['scheme'],
        realm,
        service,
        scope
      }))
  )
}
