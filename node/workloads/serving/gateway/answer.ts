/** Passes the answer of a replica on to a client while it comes. One that was cut short never looks whole. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { errorBody, type Refusal } from '../../base/api-errors.ts'
import type { Asked } from '../../base/replicas/connections.ts'
import type { RequestMetrics } from '../metrics.ts'
import { eachPart } from './each-part.ts'
import type { Meter } from './meter.ts'

/** Headers that belong to one connection. */
const OF_CONNECTION = ['connection', 'keep-alive', 'proxy-connection', 'te', 'trailer', 'transfer-encoding', 'upgrade']
/**
 * The key is for this machine alone, cookies are nobody's business, and `WebPages` answers for web pages. `Connections` sets the
 * length.
 */
const NOT_FOR_REPLICAS = [
  ...OF_CONNECTION,
  ...['authorization', 'x-api-key', 'cookie', 'host', 'origin', 'expect', 'content-length']
]
const NOT_FOR_CLIENTS = [...OF_CONNECTION, 'set-cookie', 'location']
/** What `WebPages` has said. */
const FOR_PAGES = /^access-control-/
const NEWLINE = 0x0a
/** A line of a stream that is longer is passed on in parts. */
const MAX_LINE_BYTES = 1024 * 1024
/** How long a client has to take the last event of a stream that broke. */
const LAST_WORDS_MS = 10_000

/** What an answer needs to know of its question. */
export interface Passed {
  /** The path at the program, and what stands before it in the address for clients. */
  path: string
  prefix: string
  /** Counts tokens. */
  meter?: Meter | undefined
  metrics?: RequestMetrics | undefined
  signal: AbortSignal
}

/** @param isMetered whether the answer has to be readable here */
export function headersForReplica(headers: IncomingHttpHeaders, isMetered = false): Asked['headers'] {
  const names = isMetered ? [...NOT_FOR_REPLICAS, 'accept-encoding'] : NOT_FOR_REPLICAS
  return { ...without(headers, names), host: 'localhost' }
}

/**
 * Resolves when the answer is complete. The head waits for the first byte: until then another replica can be asked.
 * @param onFirst called with the first byte
 * @param isThere whether the replica can still be reached
 * @throws if the answer was cut short
 */
export async function pass(
  answer: IncomingMessage,
  res: ServerResponse,
  asked: Passed,
  onFirst: () => void,
  isThere: () => Promise<boolean>
): Promise<void> {
  const { meter, metrics } = asked
  const begin = (): void => {
    onFirst()
    res.writeHead(answer.statusCode ?? 502, headersForClient(answer.headers, asked, res))
  }
  const isStream = isEvents(answer)
  let rest: Buffer = Buffer.alloc(0)
  const end = (): void => {
    if (!res.headersSent) begin()
    res.end(Buffer.concat([rest, meter?.end(isStream) ?? rest.subarray(0, 0)]))
  }
  const take = (chunk: Buffer): void => {
    hold(res.socket)
    if (!res.headersSent) begin()
    if (isStream) metrics?.received()
    let passed = meter?.read(chunk, isStream) ?? chunk
    if (isStream) [passed, rest] = atLastLine(rest, passed)
    if (passed.length === 0) res.flushHeaders()
    else if (!res.write(passed)) {
      answer.pause()
      res.once('drain', () => answer.resume())
    }
  }
  if (saysItsEnd(answer)) return await eachPart(answer, take, end)
  await eachPart(answer, take)
  // Such an answer ends with its connection, which also ends if the program is lost.
  if (!(await isThere())) throw new Error('its connection closed')
  end()
}

/** Sends what comes in one packet in one packet too, with the end of the answer, which Node tells a tick after the last part. */
function hold(client: Socket | null): void {
  client?.cork()
  process.nextTick(() => process.nextTick(() => client?.uncork()))
}

/** Ends an answer that cannot go on. Clients of streams read the reason there, and all of them see that the connection breaks. */
export function breakOff(res: ServerResponse, answer: IncomingMessage, refusal: Refusal, path: string): void {
  if (!isEvents(answer)) return void res.destroy()
  const body = errorBody(refusal)
  // Anthropic's clients look for another shape.
  const event = /\/messages\b/.test(path) ? `event: error\ndata: {"type":"error",${body.slice(1)}` : `data: ${body}`
  const late = setTimeout(() => res.destroy(), LAST_WORDS_MS)
  res.once('close', () => clearTimeout(late))
  res.write(`${event}\n\n`, () => res.destroy())
}

/** All whole lines, and the beginning of the next one. A half event before an error would hide it. */
function atLastLine(rest: Buffer, piece: Buffer): [Buffer, Buffer] {
  const all = rest.length === 0 ? piece : Buffer.concat([rest, piece])
  const end = all.lastIndexOf(NEWLINE) + 1
  return all.length - end > MAX_LINE_BYTES ? [all, all.subarray(0, 0)] : [all.subarray(0, end), all.subarray(end)]
}

function saysItsEnd({ headers, statusCode = 200 }: IncomingMessage): boolean {
  return (
    headers['content-length'] !== undefined ||
    headers['transfer-encoding'] !== undefined ||
    statusCode === 204 ||
    statusCode === 304
  )
}

/**
 * The headers of an answer. A redirect within the program gets its address for clients, and others are left out: many clients
 * follow them at once, and a provider could send them to any program of this machine.
 */
function headersForClient(
  headers: IncomingHttpHeaders,
  { path, prefix }: Passed,
  res: ServerResponse
): Record<string, string | string[]> {
  const kept = without(headers, NOT_FOR_CLIENTS)
  for (const name of Object.keys(kept)) if (FOR_PAGES.test(name)) delete kept[name]
  const { location, vary } = headers
  if (vary !== undefined && res.hasHeader('vary')) kept['vary'] = `${vary}, Origin`
  const target = location === undefined ? null : URL.parse(location, `http://localhost${path}`)
  if (target?.hostname !== 'localhost') return kept
  return { ...kept, location: `${prefix}${target.pathname}${target.search}${target.hash}` }
}

function isEvents({ headers }: IncomingMessage): boolean {
  return headers['content-type']?.startsWith('text/event-stream') === true
}

function without(headers: IncomingHttpHeaders, names: readonly string[]): Record<string, string | string[]> {
  const kept = Object.entries(headers).filter(([name, value]) => value !== undefined && !names.includes(name))
  return Object.fromEntries(kept) as Record<string, string | string[]>
}
