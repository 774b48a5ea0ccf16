/**
 * A client for one container registry, using the Docker/OCI distribution API (`/v2/…`). Requests need either a login,
 * or an anonymous token from the token server that the registry names.
 */
import { unlessAborted } from '../../core/shared-work.ts'
import { tryParseJsonObject, stringOrEmpty } from '../../core/text/json.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { contentOf, release, type WebResponse, WebClient, type WebOptions, type WebRequest } from '../web/web-client.ts'
import { WebSource } from '../web/web-source.ts'
import { MANIFEST_TYPES } from './image-manifest.ts'
import type { Login } from './login.ts'
import { DOCKER_HUB, parsePinnedAddress } from './name.ts'

const MAX_TOKEN_BYTES = 1024 * 1024
/**
 * The total timeout for a token, manifest or config, each a few KiB. A server that trickles bytes would never hit the
 * idle timeout.
 */
export const SMALL_FILE_TIMEOUT_MS = 60_000
/** The statuses for an expired token: 401 from most registries, 403 from ECR, and 400 from ECR Public. */
const AUTH_FAILURE_STATUSES = [400, 401, 403]
/** Matches tokens that are valid in a header. */
const TOKEN_PATTERN = /^[\x21-\x7e]{1,65536}$/

export interface RegistryOptions extends Omit<WebOptions, 'chosen'> {
  /** Whether this node's owner or user chose the registry, in which case it may be in a private network. */
  isChosen: boolean
  /** Whether to use plain HTTP. */
  isPlain: boolean
  /**
   * The user's logins for a repository. The next one is fetched only if the registry rejects the previous one. They are
   * sent only to the registry and its token server.
   */
  logins?: (repository: string, onProblem: (problem: string) => void) => AsyncIterable<Login> | Iterable<Login>
}

/** The value of the `Authorization` header for a repository. */
type AuthHeader = string

/** Close it after use. */
export class Registry extends WebClient {
  /** Has no trailing slash. */
  readonly url: string
  readonly #logins: NonNullable<RegistryOptions['logins']>
  /** Keyed by repository. Resolves to undefined if no credentials were accepted. */
  readonly #authHeaders = new Map<string, Promise<AuthHeader | undefined>>()
  /** Repositories for which a login was tried. */
  readonly #loginTried = new Set<string>()
  /** Errors from looking up logins, keyed by repository. */
  readonly #loginProblems = new Map<string, string>()

  constructor(host: string, { isChosen, isPlain, logins = () => [], ...options }: RegistryOptions) {
    const url = `${isPlain ? 'http' : 'https'}://${host === DOCKER_HUB ? 'registry-1.docker.io' : host}`
    super(host, { ...options, chosen: isChosen ? new URL(url).host : undefined })
    this.url = url
    this.#logins = logins
  }

  /**
   * The registry as a source of an image's layers, in addition to the job's other members. Throws `malformed` if the
   * manifest does not refer to an image on this registry.
   */
  source(manifest: Manifest): BlobSource {
    const pinned = parsePinnedAddress(manifest.hub ?? '')
    if (pinned === undefined || pinned.host !== this.name)
      throw new BlobError(BlobErrorCode.malformed, `'${manifest.hub}' is not an image on ${this.name}`)
    return new WebSource(this, manifest, ({ sha256, firstChunk }) =>
      // The digest of a file with one chunk is that of the chunk.
      this.blobUrl(pinned.repository, sha256 ?? manifest.chunks[firstChunk]!.sha256)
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
   * Requests a registry URL, or one that it redirected to earlier. Retries with a new token or login if the registry
   * requires one. Rejects if there is no response.
   */
  override async get(from: string | URL, request: WebRequest): Promise<WebResponse> {
    const url = new URL(from)
    const [, repository] = /^\/v2\/(.+)\/(?:blobs|manifests|tags)\//.exec(url.pathname) ?? []
    if (url.origin !== new URL(this.url).origin || repository === undefined) return await super.get(url, request)
    const send = async (authHeader?: AuthHeader): Promise<WebResponse> =>
      await super.get(url, { ...request, authorization: authHeader })
    const isRefused = (response: WebResponse): boolean =>
      AUTH_FAILURE_STATUSES.includes(response.status) && response.url.origin === url.origin
    const cachedAuth = this.#authHeaders.get(repository)
    const cachedHeader = cachedAuth && (await unlessAborted(cachedAuth, request.signal))
    let response = await send(cachedHeader)
    if (cachedHeader !== undefined && isRefused(response)) {
      // Retry without the token to get a challenge. The response to an expired token has none, or (on NGC) one that
      // only works with a login.
      release(response.body)
      response = await send()
      if (response.status !== 401 && this.#authHeaders.get(repository) === cachedAuth)
        this.#authHeaders.delete(repository)
    }
    if (response.status !== 401 || !isRefused(response)) return response
    response.body.resume()

    // If several requests are rejected concurrently, only one renews the token.
    const latestAuth = this.#authHeaders.get(repository)
    if (latestAuth !== undefined && latestAuth !== cachedAuth) {
      const authHeader = await unlessAborted(latestAuth, request.signal)
      if (this.#authHeaders.get(repository) !== latestAuth) return await this.get(url, request)
      return authHeader === undefined ? response : await send(authHeader)
    }
    const renewal = Promise.withResolvers<AuthHeader | undefined>()
    this.#authHeaders.set(repository, renewal.promise)
    try {
      for await (const authHeader of this.#authCandidates(
        repository,
        response.body.headers['www-authenticate'],
        request.signal
      )) {
        response = await send(authHeader)
        if (!isRefused(response)) {
          renewal.resolve(authHeader)
          break
        }
        release(response.body)
      }
      return response
    } catch (error) {
      // Waiting requests share a token server failure. If this request was merely aborted, one of them takes over the
      // renewal.
      renewal.promise.catch(() => {})
      if (!request.signal.aborted) renewal.reject(error)
      this.#authHeaders.delete(repository)
      throw error
    } finally {
      renewal.resolve(undefined)
    }
  }

  /**
   * Whether the registry serves an image to this client. False if it does not respond. A HEAD request does not count as
   * a pull.
   */
  async serves(repository: string, digest: string, signal: AbortSignal): Promise<boolean> {
    const request = { method: 'HEAD', headers: { accept: MANIFEST_TYPES }, signal } as const
    const response = await this.get(this.manifestUrl(repository, digest), request).catch(() => undefined)
    response?.body.destroy()
    return response?.status === 200
  }

  /** Whether a login was tried for a repository, successfully or not. */
  hasLogin(repository: string): boolean {
    return this.#loginTried.has(repository)
  }

  /** The error message from the last lookup of a repository's login. */
  loginProblem(repository: string): string | undefined {
    return this.#loginProblems.get(repository)
  }

  /** Drops a repository's cached authorization, after its login has changed. */
  forget(repository: string): void {
    this.#authHeaders.delete(repository)
  }

  /** Yields the `Authorization` values to try, best first. */
  async *#authCandidates(
    repository: string,
    header: string | undefined,
    signal: AbortSignal
  ): AsyncGenerator<AuthHeader> {
    const [challenge] = parseChallenges(header)
    if (challenge === undefined) return
    const scopedChallenge = { ...challenge, scope: challenge.scope || `repository:${repository}:pull` }
    const isBasic = challenge.scheme === 'basic'
    this.#loginProblems.delete(repository)
    for await (const login of this.#logins(repository, (problem) => this.#loginProblems.set(repository, problem))) {
      this.#loginTried.add(repository)
      if (isBasic && 'password' in login) yield basicAuthorization(login)
      const token = isBasic ? undefined : await this.#fetchToken(scopedChallenge, login, signal)
      if (token !== undefined) yield `Bearer ${token}`
    }
    // Fall back to an anonymous token, so that an expired login does not block public images.
    const token = isBasic ? undefined : await this.#fetchToken(scopedChallenge, undefined, signal)
    if (token !== undefined) yield `Bearer ${token}`
  }

  /** Requests a bearer token. Returns undefined if the server refuses. */
  async #fetchToken(
    { realm, service, scope }: Challenge,
    login: Login | undefined,
    signal: AbortSignal
  ): Promise<string | undefined> {
    const url = new URL(realm)
    if (url.protocol !== 'https:' && !this.url.startsWith('http:'))
      throw new Error(`it asks for a token from ${url.origin}, which does not use TLS`)
    const request = tokenRequest(url, { service, scope }, login, signal)
    const { status, bytes } = await contentOf(await super.get(url, request), MAX_TOKEN_BYTES, SMALL_FILE_TIMEOUT_MS)
    if (status >= 500) throw new Error(`its token server ${url.host} returned HTTP ${status}`)
    if (status !== 200) return undefined
    const { token, access_token: accessToken } = tryParseJsonObject(bytes) ?? {}
    const bearerToken = stringOrEmpty(token) || stringOrEmpty(accessToken)
    if (TOKEN_PATTERN.test(bearerToken)) return bearerToken
    throw new Error(`${url.host} returned no token`)
  }
}

/** Builds a token request: a form POST for an identity token, Basic auth for a password, or anonymous. */
function tokenRequest(
  url: URL,
  params: { service: string; scope: string },
  login: Login | undefined,
  signal: AbortSignal
): WebRequest {
  const fields = new URLSearchParams(params)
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

/** An authentication challenge from the `WWW-Authenticate` header. */
interface Challenge {
  scheme: 'basic' | 'bearer'
  /** The token server's URL, for `bearer`. */
  realm: string
  service: string
  scope: string
}

/**
 * Matches one `name=value` parameter. The first of each challenge is preceded by its scheme. The lookbehind avoids
 * quadratic time on a long word.
 */
const CHALLENGE_PARAM_PATTERN = /(?<![\w-])(?:([A-Za-z]+)\s+)?([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s",]*))/g
const MAX_HEADER_CHARS = 2048

/** Parses the challenges that Swarm supports, `bearer` first. */
export function parseChallenges(header = ''): Challenge[] {
  const challenges: Array<{ scheme: string; values: Record<string, string> }> = []
  for (const [, scheme, name = '', quoted, bare = ''] of header
    .slice(0, MAX_HEADER_CHARS)
    .matchAll(CHALLENGE_PARAM_PATTERN)) {
    if (scheme !== undefined) challenges.push({ scheme: scheme.toLowerCase(), values: {} })
    const last = challenges.at(-1)
    if (last !== undefined) last.values[name.toLowerCase()] = quoted ?? bare
  }
  return ['bearer', 'basic'].flatMap((scheme) =>
    challenges
      .filter((each) => each.scheme === scheme)
      .map(({ values: { realm = '', service = '', scope = '' } }) => ({
        scheme: scheme as Challenge['scheme'],
        realm,
        service,
        scope
      }))
  )
}
