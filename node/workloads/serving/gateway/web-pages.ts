/**
 * Lets web pages call the services. A browser first asks without the key whether it may (CORS), and sends the request with the
 * key only then. Pages of this machine may, and those of the origins that the owner names.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { type Refusal, refuse } from '../../base/api-errors.ts'

/** Means all pages, as an origin of `SWARM_WEB_ORIGINS`. */
const ALL = '*'
const OWN_ORIGIN = /^https?:\/\/(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/
const METHODS = 'GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS'
/** So long a browser remembers that it may. Chrome takes no longer time. */
const REMEMBERED_S = '7200'
/** What a page may read of the head of an answer. Older browsers do not know the star. */
const READABLE = [
  '*',
  'retry-after',
  'retry-after-ms',
  'x-should-retry',
  'x-request-id',
  ...['limit', 'remaining', 'reset'].flatMap((word) => [`x-ratelimit-${word}-requests`, `x-ratelimit-${word}-tokens`])
].join(', ')

export class WebPages {
  readonly #origins: readonly string[]

  /** @param origins such as `https://chat.example`, or `*` for all */
  constructor(origins: readonly string[]) {
    this.#origins = origins
  }

  /** Marks an answer, errors too, as one that the page which has asked may read. */
  mark({ headers: { origin } }: IncomingMessage, res: ServerResponse): void {
    if (origin === undefined) return
    res.setHeader('vary', 'Origin')
    if (!this.#mayAsk(origin)) return
    res.setHeader('access-control-allow-origin', origin)
    res.setHeader('access-control-expose-headers', READABLE)
  }

  /** Answers a browser that asks whether a page may send a request. @returns false if the request is none of that kind */
  answer({ method, headers }: IncomingMessage, res: ServerResponse): boolean {
    const { origin, 'access-control-request-method': wanted, authorization, 'x-api-key': key } = headers
    // A program of the user's own may have an answer to OPTIONS, for those who have the key.
    if (method !== 'OPTIONS' || (wanted === undefined && (authorization ?? key) !== undefined)) return false
    if (origin !== undefined && !this.#mayAsk(origin)) {
      refuse(res, notFor(origin))
      return true
    }
    const asked = headers['access-control-request-headers']
    res.writeHead(204, {
      allow: METHODS,
      'access-control-allow-methods': METHODS,
      ...(asked === undefined ? {} : { 'access-control-allow-headers': asked }),
      // Pages of the internet ask this before they reach for a private network.
      ...(headers['access-control-request-private-network'] === 'true'
        ? { 'access-control-allow-private-network': 'true' }
        : {}),
      'access-control-max-age': REMEMBERED_S
    })
    res.end()
    return true
  }

  #mayAsk(origin: string): boolean {
    return OWN_ORIGIN.test(origin) || this.#origins.includes(ALL) || this.#origins.includes(origin.toLowerCase())
  }
}

function notFor(origin: string): Refusal {
  const message = `web pages from ${origin} may not use these services: start the node with --web-origins ${origin}`
  return { status: 403, code: 'origin_not_allowed', message }
}
