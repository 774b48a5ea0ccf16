/**
 * Keeps others away from pages on loopback: other users of this machine lack the cookie, other web pages have another Origin,
 * and after DNS rebinding the Host differs.
 */
import { randomBytes, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'

/** Why a request is refused because of its Host or Origin. Undefined if both are right. */
export function checkSource(req: IncomingMessage, port: number, command: string): string | undefined {
  const { host = '', origin } = req.headers
  const [name = '', at = ''] = host.split(':')
  // No name server can send a browser to this machine under a name below localhost.
  if (at !== String(port) || !/^(?:127\.0\.0\.1|(?:[\w-]+\.)?localhost)$/.test(name))
    return `this address is not the one that \`${command}\` printed`
  return origin === undefined || origin === `http://${host}` ? undefined : 'cross-origin requests are refused'
}

/** How many unused addresses stay valid. The oldest ones expire first. */
const MAX_KEYS = 16

/** The way into a page: a printed address has a key, which works once and is turned into a cookie. */
export class Entrance {
  readonly #keys = new Set<string>()
  readonly #secret = randomBytes(32).toString('hex')

  /** What follows the origin in a new address. */
  newPath(): string {
    const key = randomBytes(24).toString('base64url')
    this.#keys.add(key)
    for (const old of this.#keys) if (this.#keys.size > MAX_KEYS) this.#keys.delete(old)
    return `/?key=${key}`
  }

  /** Whether this request is the first one with such an address. */
  opensWith({ method, url = '/' }: IncomingMessage): boolean {
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    return method === 'GET' && pathname === '/' && this.#keys.delete(searchParams.get('key') ?? '')
  }

  /** For the header `set-cookie`. */
  cookie(name: string): string {
    return `${name}=${this.#secret}`
  }

  hasCookie(req: IncomingMessage, name: string): boolean {
    const wanted = Buffer.from(this.#secret)
    return (req.headers.cookie ?? '').split(';').some((part) => {
      const [key = '', given = ''] = part.trim().split('=')
      const bytes = Buffer.from(given)
      return key === name && bytes.length === wanted.length && timingSafeEqual(bytes, wanted)
    })
  }
}
