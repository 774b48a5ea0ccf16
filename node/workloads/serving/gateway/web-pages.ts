/**
 * CORS for the services. A browser sends a preflight request without the API key, and sends the real request only if
 * that succeeds. Local origins are allowed, and those that the owner lists.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { type Refusal, refuse } from '../../base/api-errors.ts'

/** The entry in `SWARM_WEB_ORIGINS` that allows every origin. */
const ANY_ORIGIN = '*'
const LOCAL_ORIGIN = /^https?:\/\/(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/
const METHODS = 'GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS'
/** How long a browser may cache a preflight response. This is Chrome's maximum. */
const MAX_AGE_S = '7200'
/** The response headers that a page may read. Older browsers do not support the wildcard. */
const EXPOSED_HEADERS = [
  '*',
  'retry-after',
  'retry-after-ms',
  'x-should-retry',
  'x-request-id',
  ...['limit', 'remaining', 'reset'].flatMap((field) => [
    `x-ratelimit-${field}-requests`,
    `x-ratelimit-${field}-tokens`
  ])
].join(', ')

export class CorsPolicy {
  readonly #origins: readonly string[]

  /** @param origins such as `https://chat.example`, or `*` for all */
  constructor(origins: readonly string[]) {
    this.#origins = origins
  }

  /** Sets the CORS headers that let an allowed origin read the response, including error responses. */
  setHeaders({ headers: { origin } }: IncomingMessage, res: ServerResponse): void {
    if (origin === undefined) return
    res.setHeader('vary', 'Origin')
    if (!this.#isAllowed(origin)) return
    res.setHeader('access-control-allow-origin', origin)
    res.setHeader('access-control-expose-headers', EXPOSED_HEADERS)
  }

  /**
   * Responds to a preflight request.
   * @returns false if the request is not a preflight
   */
  answer({ method, headers }: IncomingMessage, res: ServerResponse): boolean {
    const { origin, 'access-control-request-method': requestedMethod, authorization, 'x-api-key': key } = headers
    // An OPTIONS request that has a key and is not a preflight is forwarded, since a custom server may handle it.
    if (method !== 'OPTIONS' || (requestedMethod === undefined && (authorization ?? key) !== undefined)) return false
    if (origin !== undefined && !this.#isAllowed(origin)) {
      refuse(res, originNotAllowed(origin))
      return true
    }
    const requestedHeaders = headers['access-control-request-headers']
    res.writeHead(204, {
      allow: METHODS,
      'access-control-allow-methods': METHODS,
      ...(requestedHeaders === undefined ? {} : { 'access-control-allow-headers': requestedHeaders }),
      // Public sites send this header before they access a private network.
      ...(headers['access-control-request-private-network'] === 'true'
        ? { 'access-control-allow-private-network': 'true' }
        : {}),
      'access-control-max-age': MAX_AGE_S
    })
    res.end()
    return true
  }

  #isAllowed(origin: string): boolean {
    return (
      LOCAL_ORIGIN.test(origin) || this.#origins.includes(ANY_ORIGIN) || this.#origins.includes(origin.toLowerCase())
    )
  }
}

function originNotAllowed(origin: string): Refusal {
  const message = `web pages from ${origin} may not use these services: start the node with --web-origins ${origin}`
  return { status: 403, code: 'origin_not_allowed', message }
}
