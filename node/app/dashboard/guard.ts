/**
 * Access control for web pages served on loopback. The cookie keeps out other users of this machine, the Origin check
 * keeps out other websites, and the Host check stops DNS rebinding.
 */
import { randomBytes, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'

/** Returns the reason to refuse a request because of its Host or Origin header, or undefined if both are valid. */
export function checkHostAndOrigin(req: IncomingMessage, port: number, command: string): string | undefined {
  const { host = '', origin } = req.headers
  const [name = '', hostPort = ''] = host.split(':')
  // Subdomains of localhost are safe: browsers do not resolve them through DNS, so they cannot be rebound.
  if (hostPort !== String(port) || !/^(?:127\.0\.0\.1|(?:[\w-]+\.)?localhost)$/.test(name))
    return `this address is not the one that \`${command}\` printed`
  return origin === undefined || origin === `http://${host}` ? undefined : 'cross-origin requests are refused'
}

/** Compares in constant time. */
export function isSecret(value: string, secret: string): boolean {
  const bytes = Buffer.from(value)
  const expected = Buffer.from(secret)
  return bytes.length === expected.length && timingSafeEqual(bytes, expected)
}

/** How many unused login URLs stay valid. The oldest expire first. */
const MAX_KEYS = 16

/** Authenticates browsers. Each login URL contains a single-use key, which is exchanged for a session cookie. */
export class BrowserAuth {
  readonly #keys = new Set<string>()
  readonly #secret = randomBytes(32).toString('hex')

  /** Returns the path and query of a new login URL. */
  newPath(): string {
    const key = randomBytes(24).toString('base64url')
    this.#keys.add(key)
    for (const old of this.#keys) if (this.#keys.size > MAX_KEYS) this.#keys.delete(old)
    return `/?key=${key}`
  }

  /** Consumes the request's login key. Returns whether it was valid and unused. */
  redeemKey({ method, url = '/' }: IncomingMessage): boolean {
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    return method === 'GET' && pathname === '/' && this.#keys.delete(searchParams.get('key') ?? '')
  }

  /** The `name=value` pair for the `set-cookie` header. */
  cookie(name: string): string {
    return `${name}=${this.#secret}`
  }

  hasCookie(req: IncomingMessage, name: string): boolean {
    return (req.headers.cookie ?? '').split(';').some((part) => {
      const [key = '', value = ''] = part.trim().split('=')
      return key === name && isSecret(value, this.#secret)
    })
  }
}
