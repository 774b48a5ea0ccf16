/**
 * A job outside the full sandbox may run as the node's user. Landlock stops it from reading the node's files, but not
 * from connecting to the API socket. So such a node also requires a bearer token, which clients read from the socket's
 * path + `.token`.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import { readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { basename, dirname, join } from 'node:path'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { ApiError } from '../schema/errors.ts'

/** Returns the error with which to refuse a request, or undefined to allow it. */
export type Guard = (request: IncomingMessage) => ApiError | undefined

/** The headers for a request to this socket. The token changes each time the node starts. */
export function tokenHeaders(socket: string): { authorization?: string } {
  try {
    const token = readFileSync(`${socket}.token`, 'utf8').trim()
    // Check the format, so that a planted symlink cannot make a client send the contents of another file.
    return /^swarm-api-[\w-]+$/.test(token) ? { authorization: `Bearer ${token}` } : {}
  } catch {
    return {}
  }
}

/**
 * Writes a new token into the data directory. If the socket is elsewhere, a symlink to the token is created next to it.
 */
export function createApiToken(socket: string, dataDir: string): Guard {
  const token = `swarm-api-${randomBytes(32).toString('base64url')}`
  const file = join(realpathSync(dataDir), 'swarm.sock.token')
  const link = join(realpathSync(dirname(socket)), `${basename(socket)}.token`)
  removeApiToken(socket)
  replaceFileSync(file, `${token}\n`, { isDurable: false })
  if (link !== file) symlinkSync(file, link)
  const hint = `use a current Swarm client, or send the header "Authorization: Bearer TOKEN" with the token in ${file}`
  return (request) =>
    hasAuthorization(request, `Bearer ${token}`)
      ? undefined
      : new ApiError(401, 'ERR_API_TOKEN', "this node's API needs a token, because its sandbox is not full", hint)
}

export function removeApiToken(socket: string): void {
  rmSync(`${socket}.token`, { force: true })
}

export function hasAuthorization({ headers }: IncomingMessage, expected: string): boolean {
  const digest = (text = ''): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(digest(headers.authorization), digest(expected))
}
