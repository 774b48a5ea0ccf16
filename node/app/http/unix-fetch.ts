/**
 * `fetch` over a Unix socket. Node's own `fetch` would need the undici package for that, which every command would have
 * to load.
 */
import type { IncomingMessage } from 'node:http'
import { lstatSync } from 'node:fs'
import { dirname } from 'node:path'
import { Readable } from 'node:stream'
import { arrayBuffer, json, text } from 'node:stream/consumers'
import { SwarmError } from '../../../protocol/errors.ts'
import { tokenHeaders } from './api-token.ts'
import { callerHeaders } from '../../core/caller-env.ts'
import { hasRootSettings } from '../../core/config/root-settings.ts'

/** An `import` of `node:http` would also load Node's `fetch`, which costs every command 70 ms of CPU time. */
export const { request } = process.getBuiltinModule('node:http')

/** No node responds on the socket, because it is not running, is still starting, or hangs. */
export class NodeUnreachableError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('NodeUnreachableError', 'ERR_NODE_UNREACHABLE', message, options)
  }
}

export interface NodeRequest {
  method?: string
  headers?: Readonly<Record<string, string>>
  body?: string | Uint8Array<ArrayBuffer>
  signal?: AbortSignal | null
}

/** The part of a `Response` that clients of the node use. */
export interface NodeResponse extends Pick<Response, 'ok' | 'status' | 'text' | 'json' | 'arrayBuffer'> {
  headers: Pick<Headers, 'get'> & Iterable<[string, string]>
  body: AsyncIterable<Uint8Array> | null
}

/** Like `unixFetch`, but avoids the `fetch` classes, which are slow to load. */
export async function unixRequest(socketPath: string, url: string, options: NodeRequest): Promise<NodeResponse> {
  const response = await send(socketPath, url, options)
  const status = response.statusCode ?? 500
  const headers = new Map(Object.entries(response.headers).map(([name, value]) => [name, String(value)]))
  return {
    status,
    ok: status >= 200 && status < 300,
    headers: { get: (name) => headers.get(name.toLowerCase()) ?? null, [Symbol.iterator]: () => headers.entries() },
    body: response,
    text: async () => await text(response),
    json: async () => await json(response),
    arrayBuffer: async () => await arrayBuffer(response)
  }
}

/**
 * Returns a `fetch` that sends every request to the socket, ignoring the URL's host and port. Request bodies are
 * buffered, and response bodies are streamed. There is no timeout, since event streams stay open; pass a signal to end
 * one. It rejects with NodeUnreachableError if nothing is listening on the socket.
 */
export function unixFetch(socketPath: string): typeof fetch {
  return async (input, init) => {
    const fetchRequest = new Request(input, init)
    const { url, method, signal } = fetchRequest
    const content = fetchRequest.body === null ? {} : { body: new Uint8Array(await fetchRequest.arrayBuffer()) }
    const headers = Object.fromEntries(fetchRequest.headers)
    const response = await send(socketPath, url, { method, signal, headers, ...content })
    return new Response(hasBody(method, response) ? (Readable.toWeb(response) as ReadableStream<Uint8Array>) : null, {
      status: response.statusCode ?? 500,
      headers: headersOf(response)
    })
  }
}

async function send(socketPath: string, url: string, options: NodeRequest): Promise<IncomingMessage> {
  // Root-owned settings mark the directory of a confined node, which could replace its socket with a symlink. The CLI
  // is protected by `command/no-links.ts`, but the TypeScript client is not, so check here.
  if (hasRootSettings(dirname(socketPath)) && lstatSync(socketPath, { throwIfNoEntry: false })?.isSymbolicLink())
    throw new NodeUnreachableError(`${socketPath} is a link, which the confined node may have made: remove it`)
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
  const { pathname, search } = new URL(url)
  const { method, body } = options
  const signal = options.signal ?? undefined
  const headers: Record<string, string> = { ...options.headers, ...tokenHeaders(socketPath), ...callerHeaders() }
  if (body !== undefined) headers['content-length'] = String(Buffer.byteLength(body))
  const outgoing = request({ socketPath, path: `${pathname}${search}`, method, headers, signal, agent: false }, resolve)
  outgoing.on('error', (cause) =>
    reject(signal?.aborted ? (signal.reason as Error) : nodeUnreachableError(socketPath, cause))
  )
  // Send a Buffer. With a string body, Node would encode the headers as UTF-8 too.
  outgoing.end(typeof body === 'string' ? Buffer.from(body) : body)
  return await promise
}

export function nodeUnreachableError(socketPath: string, cause: Error): NodeUnreachableError {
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
