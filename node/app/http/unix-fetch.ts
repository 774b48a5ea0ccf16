/** `fetch` over a unix socket. Node's own `fetch` would need the package undici for that, which every command would load. */
import type { IncomingMessage } from 'node:http'
import { lstatSync } from 'node:fs'
import { dirname } from 'node:path'
import { Readable } from 'node:stream'
import { SwarmError } from '../../../protocol/errors.ts'
import { tokenHeaders } from './api-token.ts'
import { callerHeaders } from '../../core/caller-env.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'

/** An `import` of `node:http` would also load Node's `fetch`, which costs every command 70 ms of CPU time. */
export const { request } = process.getBuiltinModule('node:http')

/** No node answers at the socket, because it is not running, is still starting, or hangs. */
export class NodeUnreachableError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('NodeUnreachableError', 'ERR_NODE_UNREACHABLE', message, options)
  }
}

/**
 * Returns a `fetch` that sends every request to the socket and ignores the host and port of the URL. A request's body is sent
 * as a whole, that of a response is streamed. There is no timeout, since event streams stay open; pass a signal to end one.
 * The `fetch` rejects with NodeUnreachableError if nothing listens at the socket.
 */
export function unixFetch(socketPath: string): typeof fetch {
  return async (input, init) => {
    const asked = new Request(input, init)
    const body = asked.body === null ? undefined : Buffer.from(await asked.arrayBuffer())
    // The TypeScript client lacks the protection of `command/no-links.ts`.
    if (hasRootSettings(dirname(socketPath)) && lstatSync(socketPath, { throwIfNoEntry: false })?.isSymbolicLink())
      throw new NodeUnreachableError(`${socketPath} is a link, which the confined node may have made: remove it`)
    const response = await send(socketPath, asked, body)
    return new Response(
      hasBody(asked.method, response) ? (Readable.toWeb(response) as ReadableStream<Uint8Array>) : null,
      {
        status: response.statusCode ?? 500,
        headers: headersOf(response)
      }
    )
  }
}

function send(socketPath: string, asked: Request, body: Buffer | undefined): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
  const { pathname, search } = new URL(asked.url)
  const headers: Record<string, string> = {
    ...Object.fromEntries(asked.headers),
    ...tokenHeaders(socketPath),
    ...callerHeaders()
  }
  if (body !== undefined) headers['content-length'] = String(body.length)
  const outgoing = request(
    { socketPath, path: `${pathname}${search}`, method: asked.method, headers, signal: asked.signal, agent: false },
    resolve
  )
  outgoing.on('error', (cause) =>
    reject(asked.signal.aborted ? (asked.signal.reason as Error) : unreachable(socketPath, cause))
  )
  outgoing.end(body)
  return promise
}

export function unreachable(socketPath: string, cause: Error): NodeUnreachableError {
  return new NodeUnreachableError(
    `no node answers at ${socketPath} (${cause.message}); start one with \`swarm start\``,
    { cause }
  )
}

function hasBody(method: string, response: IncomingMessage): boolean {
  return method !== 'HEAD' && response.statusCode !== 204 && response.statusCode !== 304
}

function headersOf(response: IncomingMessage): Headers {
  const headers = new Headers()
  for (let at = 0; at < response.rawHeaders.length; at += 2) {
    headers.append(response.rawHeaders[at] ?? '', response.rawHeaders[at + 1] ?? '')
  }
  return headers
}
