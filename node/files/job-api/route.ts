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
  /**
   * A path such as `/report`, which stands for everything below it too. The route with the longest matching prefix is
   * used.
   */
  prefix: string
  /** How many requests are handled at a time. Further ones wait for a moment. Default 32. */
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

/** The length of a request's body according to its headers. Undefined if they do not contain it. */
export function lengthOf({ headers }: IncomingMessage): number | undefined {
  const length = headers['content-length']
  return length === undefined ? undefined : Number(length)
}

/**
 * Reads a body into memory. Rejects with a `JobApiRefusal`: 413 if it is larger than `maxBytes`, 400 if it breaks off,
 * and 503 if the job API has no memory left for it.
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
 * Writes a part of a response. Resolves when the client can take the next part, or has left. The event loop runs
 * meanwhile.
 */
export async function sendPart(response: ServerResponse, piece: Uint8Array | string): Promise<void> {
  if (response.write(piece)) return await yieldToEventLoop()
  if (response.destroyed) return
  const left = new AbortController()
  const leave = (): void => left.abort()
  response.once('close', leave)
  await once(response, 'drain', { signal: left.signal }).catch(() => {})
  response.off('close', leave)
}

/** The size of the parts in which a long list is sent. */
const PART_CHARS = 32 * 1024

/**
 * Sends a JSON list in parts, so that it is never in memory as a whole.
 * @param around the text before the first row and after the last one
 */
export async function replyRows(
  response: ServerResponse,
  rows: Iterable<unknown>,
  [before, after]: readonly [string, string] = ['[', ']']
): Promise<void> {
  response.writeHead(200, { 'content-type': 'application/json' })
  let piece = before
  let separator = ''
  for (const row of rows) {
    piece += separator + JSON.stringify(row)
    separator = ','
    if (piece.length < PART_CHARS) continue
    await sendPart(response, piece)
    if (response.destroyed) return
    piece = ''
  }
  response.end(piece + after)
}
