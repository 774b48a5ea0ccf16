/** Streams a replica's response to the client. A truncated response never looks complete. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { errorBody, type Refusal } from '../../base/api-errors.ts'
import type { ReplicaRequest } from '../../base/replicas/connections.ts'
import type { RequestMetrics } from '../metrics.ts'
import { eachPart } from './each-part.ts'
import type { LlamaCppChecks } from './llama-cpp.ts'
import type { Meter } from './meter.ts'

/** Hop-by-hop headers. */
const HOP_BY_HOP_HEADERS = [
  'connection',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade'
]
/**
 * Request headers that are not forwarded. The API key must stay on this machine, cookies are private, `CorsPolicy`
 * handles CORS, and `Connections` sets the content length.
 */
const DROPPED_REQUEST_HEADERS = [
  ...HOP_BY_HOP_HEADERS,
  ...['authorization', 'x-api-key', 'cookie', 'host', 'origin', 'expect', 'content-length']
]
const DROPPED_RESPONSE_HEADERS = [...HOP_BY_HOP_HEADERS, 'set-cookie', 'location']
/** CORS headers, which `CorsPolicy` sets instead of the replica. */
const CORS_HEADER = /^access-control-/
const NEWLINE = 0x0a
const NOTHING = Buffer.alloc(0)
/** A longer line in an event stream is forwarded in parts. */
const MAX_LINE_BYTES = 1024 * 1024
/** How long a client has to read the final error event of a broken stream. */
const ERROR_EVENT_TIMEOUT_MS = 10_000

/** The request details needed to relay its response. */
export interface RelayContext extends Omit<LlamaCppChecks, 'refusal'> {
  /** `path` is the path on the replica. `prefix` precedes it in the client's URL. */
  path: string
  prefix: string
  /** Counts tokens. */
  meter?: Meter | undefined
  metrics?: RequestMetrics | undefined
  signal: AbortSignal
}

/** @param isMetered whether the response must be uncompressed, so that its tokens can be counted */
export function headersForReplica(headers: IncomingHttpHeaders, isMetered = false): ReplicaRequest['headers'] {
  const names = isMetered ? [...DROPPED_REQUEST_HEADERS, 'accept-encoding'] : DROPPED_REQUEST_HEADERS
  return { ...omitHeaders(headers, names), host: 'localhost' }
}

/**
 * Relays a response, and resolves when it is complete. Headers are held back until the first body byte, so that until
 * then the request can be retried on another replica.
 * @param onFirstByte called on the first byte
 * @param isReachable checks whether the replica is still reachable
 * @returns without having sent anything, if `toolCall` is still awaited
 * @throws if the response was truncated
 */
export async function relayResponse(
  upstream: IncomingMessage,
  res: ServerResponse,
  context: RelayContext,
  onFirstByte: () => void,
  isReachable: () => Promise<boolean>
): Promise<void> {
  const { meter, marker, toolCall, metrics } = context
  const sendHeaders = (): void => {
    onFirstByte()
    res.writeHead(upstream.statusCode ?? 502, headersForClient(upstream.headers, context, res))
  }
  const isStream = isEventStream(upstream)
  let partialLine: Buffer = Buffer.alloc(0)
  const end = (): void => {
    let rest: Buffer = Buffer.concat([partialLine, meter?.end(isStream) ?? NOTHING, marker?.end(isStream) ?? NOTHING])
    rest = toolCall?.read(rest) ?? rest
    if (toolCall?.isAwaited === true) return
    if (!res.headersSent) sendHeaders()
    res.end(rest)
  }
  const onChunk = (chunk: Buffer): void => {
    if (isStream) metrics?.received()
    let output = meter?.read(chunk, isStream) ?? chunk
    output = marker?.read(output, isStream) ?? output
    output = toolCall?.read(output) ?? output
    if (toolCall?.isAwaited === true) return
    corkBriefly(res.socket)
    if (!res.headersSent) sendHeaders()
    if (isStream) [output, partialLine] = splitAtLastNewline(partialLine, output)
    if (output.length === 0) res.flushHeaders()
    else if (!res.write(output)) {
      upstream.pause()
      res.once('drain', () => upstream.resume())
    }
  }
  if (hasExplicitEnd(upstream)) return await eachPart(upstream, onChunk, end)
  await eachPart(upstream, onChunk)
  // This response ends when its connection closes, which also happens if the server dies.
  if (!(await isReachable())) throw new Error('its connection closed')
  end()
}

/**
 * Corks the socket, so that data that arrived in one packet leaves in one packet, including the end of the response,
 * which Node emits a tick after the last chunk.
 */
function corkBriefly(client: Socket | null): void {
  client?.cork()
  process.nextTick(() => process.nextTick(() => client?.uncork()))
}

/**
 * Aborts a response midway. An event stream first gets an error event with the reason. The connection is always
 * destroyed.
 */
export function abortResponse(res: ServerResponse, upstream: IncomingMessage, refusal: Refusal, path: string): void {
  if (!isEventStream(upstream)) return void res.destroy()
  const body = errorBody(refusal)
  // Anthropic's clients expect a different error format.
  const event = /\/messages\b/.test(path) ? `event: error\ndata: {"type":"error",${body.slice(1)}` : `data: ${body}`
  const timer = setTimeout(() => res.destroy(), ERROR_EVENT_TIMEOUT_MS)
  res.once('close', () => clearTimeout(timer))
  res.write(`${event}\n\n`, () => res.destroy())
}

/**
 * Splits the data into complete lines and the start of the next line. A partial event would corrupt an error event that
 * follows it.
 */
function splitAtLastNewline(partialLine: Buffer, chunk: Buffer): [Buffer, Buffer] {
  const all = partialLine.length === 0 ? chunk : Buffer.concat([partialLine, chunk])
  const end = all.lastIndexOf(NEWLINE) + 1
  return all.length - end > MAX_LINE_BYTES ? [all, all.subarray(0, 0)] : [all.subarray(0, end), all.subarray(end)]
}

function hasExplicitEnd({ headers, statusCode = 200 }: IncomingMessage): boolean {
  return (
    headers['content-length'] !== undefined ||
    headers['transfer-encoding'] !== undefined ||
    statusCode === 204 ||
    statusCode === 304
  )
}

/**
 * Filters the response headers. A redirect within the replica is rewritten to the client's URL. Other redirects are
 * dropped: many clients follow them automatically, so a provider could point them at any server on this machine.
 */
function headersForClient(
  headers: IncomingHttpHeaders,
  { path, prefix, marker }: RelayContext,
  res: ServerResponse
): Record<string, string | string[]> {
  const clientHeaders = omitHeaders(headers, DROPPED_RESPONSE_HEADERS)
  for (const name of Object.keys(clientHeaders)) if (CORS_HEADER.test(name)) delete clientHeaders[name]
  if (marker !== undefined) delete clientHeaders['content-length']
  const { location, vary } = headers
  if (vary !== undefined && res.hasHeader('vary')) clientHeaders['vary'] = `${vary}, Origin`
  const target = location === undefined ? null : URL.parse(location, `http://localhost${path}`)
  if (target?.hostname !== 'localhost') return clientHeaders
  return { ...clientHeaders, location: `${prefix}${target.pathname}${target.search}${target.hash}` }
}

function isEventStream({ headers }: IncomingMessage): boolean {
  return headers['content-type']?.startsWith('text/event-stream') === true
}

function omitHeaders(headers: IncomingHttpHeaders, names: readonly string[]): Record<string, string | string[]> {
  const kept: Record<string, string | string[]> = {}
  for (const name of Object.keys(headers)) {
    const value = headers[name]
    if (value !== undefined && !names.includes(name)) kept[name] = value
  }
  return kept
}
