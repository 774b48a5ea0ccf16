/** The routes of a job API server, and helpers that all of them need. */
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { reserveBody } from './body-memory.ts'
import { JobApiRefusal } from './refusal.ts'

export { JobApiRefusal }

/**
 * A route of a job API server. If `handle` throws a `JobApiRefusal`, the client gets its status and message, and after
 * any other error a 500.
 */
export interface JobApiRoute {
  /** A path such as `/report`, which also matches all its subpaths. The longest matching prefix wins. */
  prefix: string
  /** Maximum concurrent requests. Further ones are queued briefly. Default 32. */
  maxRequests?: number
  handle(request: IncomingMessage, response: ServerResponse): Promise<void> | void
}

/** The decoded path of a request without its query. Throws a `JobApiRefusal` 400 if it is not valid. */
export function pathOf(request: IncomingMessage): string {
  const [path = ''] = (request.url ?? '').split('?')
  try {
    return decodeURIComponent(path.replace(/^\/+/, '/'))
  } catch {
    throw new JobApiRefusal(400, 'the path is not percent-encoded UTF-8')
  }
}

/** The query of a request. */
export function queryOf(request: IncomingMessage): URLSearchParams {
  const url = request.url ?? ''
  const at = url.indexOf('?')
  return new URLSearchParams(at < 0 ? '' : url.slice(at + 1))
}

/** The request's Content-Length, or undefined if it has none. */
export function lengthOf({ headers }: IncomingMessage): number | undefined {
  const length = headers['content-length']
  return length === undefined ? undefined : Number(length)
}

/**
 * Reads a body into memory. Rejects with a `JobApiRefusal`: 413 if it is larger than `maxBytes`, 400 if it is
 * truncated, and 503 if the job API has no memory left for it.
 */
export async function bodyOf(request: IncomingMessage, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  try {
    // The end of the loop must not destroy the request, because the response uses the same connection.
    for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      size += chunk.length
      if (size > maxBytes) break
      reserveBody(request, chunk.length)
      chunks.push(chunk)
    }
  } catch (error) {
    if (error instanceof JobApiRefusal) throw error
    throw new JobApiRefusal(400, 'the request body is incomplete')
  }
  if (size > maxBytes) throw new JobApiRefusal(413, `the body is larger than ${maxBytes} bytes`)
  return Buffer.concat(chunks)
}

/** Reads a body of JSON. Rejects with a `JobApiRefusal`. */
export async function jsonOf(request: IncomingMessage, maxBytes: number): Promise<unknown> {
  const body = await bodyOf(request, maxBytes)
  try {
    return JSON.parse(body.toString('utf8')) as unknown
  } catch {
    throw new JobApiRefusal(400, 'the body is not JSON')
  }
}

/** Sends a response with a JSON body, or without a body if `value` is undefined. */
export function reply(response: ServerResponse, status: number, value?: unknown): void {
  const body = value === undefined ? '' : JSON.stringify(value)
  response.writeHead(status, {
    'content-length': Buffer.byteLength(body),
    ...(body === '' ? {} : { 'content-type': 'application/json' })
  })
  response.end(body)
}

/**
 * Writes part of a response, with backpressure: resolves when the client can accept more data or has disconnected.
 * Always yields to the event loop.
 */
export async function sendPart(response: ServerResponse, chunk: Uint8Array | string): Promise<void> {
  if (response.write(chunk)) return await yieldToEventLoop()
  if (response.destroyed) return
  const disconnected = new AbortController()
  const onClose = (): void => disconnected.abort()
  response.once('close', onClose)
  await once(response, 'drain', { signal: disconnected.signal }).catch(() => {})
  response.off('close', onClose)
}

/** The size of the parts in which a long list is sent. */
const PART_CHARS = 32 * 1024

/**
 * Streams a JSON array, so that it is never entirely in memory. The last parameter is the text before the first row and
 * after the last one.
 */
export async function replyRows(
  response: ServerResponse,
  rows: Iterable<unknown>,
  [prefix, suffix]: readonly [string, string] = ['[', ']']
): Promise<void> {
  response.writeHead(200, { 'content-type': 'application/json' })
  let chunk = prefix
  let separator = ''
  for (const row of rows) {
    chunk += separator + JSON.stringify(row)
    separator = ','
    if (chunk.length < PART_CHARS) continue
    await sendPart(response, chunk)
    if (response.destroyed) return
    chunk = ''
  }
  response.end(chunk + suffix)
}
