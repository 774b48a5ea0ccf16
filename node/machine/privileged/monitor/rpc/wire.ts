/**
 * The messages between a confined node and its monitor. Requests come over a socket of their own, each as its length in
 * four bytes and then JSON. Root parses them, so their size and depth are limited. Answers go over Node's IPC channel,
 * which can carry sockets.
 */
import type { PrivilegedErrorCode } from '../../error.ts'

/** The node's end of the socket for requests. */
export const REQUEST_FD = 4

/** Twice what Linux allows for a program's arguments and environment by default. */
export const MAX_REQUEST_BYTES: number = 4 * 2 ** 20
/** Parsed, an empty array takes many times its size. */
const MAX_CONTAINERS = 50_000
const MAX_DEPTH = 12
const HEADER_BYTES = 4

export interface Request {
  /** Greater than that of each earlier request. It also names the process or gate that the call makes. */
  id: number
  verb: string
  /** Selects the variant without WireGuard. */
  device?: 'none' | undefined
  args: unknown[]
}

export type Answer =
  | { type: 'result'; id: number; value: unknown }
  | { type: 'error'; id: number; code: PrivilegedErrorCode; message: string }
  /** A callback of the request `id`. */
  | { type: 'event'; id: number; event: string; args: unknown[] }
  /** Carries a descriptor, to which a later answer refers. */
  | { type: 'handle'; id: number }

/** A socket on its way to the node. */
export interface SentSocket {
  /** Absent if it has been closed. */
  handle: number | undefined
  /** What the monitor had read from it already. */
  head: Uint8Array
}

export interface SentProcess {
  pid: number
  stdin: SentSocket
  stdout: SentSocket | undefined
}

export class WireError extends Error {
  override readonly name: string = 'WireError'
}

/** Adds bytes, `undefined` and infinite numbers to JSON. Every array begins with a tag, so no data can pass for one. */
export function pack(value: unknown): unknown {
  if (value === undefined) return ['undefined']
  if (typeof value === 'number' && !Number.isFinite(value)) return ['number', String(value)]
  if (typeof value !== 'object' || value === null) return value
  if (value instanceof Uint8Array) return ['bytes', Buffer.from(value).toString('base64')]
  if (Array.isArray(value)) return ['array', ...value.map(pack)]
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, pack(each)]))
}

/** @throws WireError */
export function unpack(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (!Array.isArray(value)) return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, unpack(each)]))
  const [tag, text] = value as unknown[]
  if (tag === 'array') return value.slice(1).map(unpack)
  if (tag === 'undefined') return undefined
  if (tag === 'number' && typeof text === 'string') return Number(text)
  if (tag === 'bytes' && typeof text === 'string') return Buffer.from(text, 'base64')
  throw new WireError('a value has no known tag')
}

/** @throws WireError if the monitor would not accept it */
export function encodeRequest(request: Request): Buffer {
  const body = Buffer.from(JSON.stringify(pack(request)))
  checkLength(body.length)
  checkNesting(body)
  const header = Buffer.alloc(HEADER_BYTES)
  header.writeUInt32BE(body.length)
  return Buffer.concat([header, body])
}

/** Splits a stream into requests. It holds at most one. */
export class RequestReader {
  readonly #header = Buffer.alloc(HEADER_BYTES)
  #part = this.#header
  #filled = 0
  #lastId = 0

  /** @throws WireError, after which the stream is useless */
  read(chunk: Buffer, onRequest: (request: Request, bytes: number) => void): void {
    for (let at = 0; at < chunk.length; ) {
      const part = this.#part
      const count = chunk.copy(part, this.#filled, at)
      at += count
      this.#filled += count
      if (this.#filled < part.length) return
      this.#filled = 0
      if (part === this.#header) {
        this.#part = Buffer.alloc(checkLength(part.readUInt32BE()))
        continue
      }
      this.#part = this.#header
      const request = decodeRequest(part)
      if (request.id <= this.#lastId) throw new WireError('a request has an earlier id')
      this.#lastId = request.id
      onRequest(request, part.length)
    }
  }
}

/** @throws WireError */
export function decodeRequest(body: Buffer): Request {
  checkNesting(body)
  const { id, verb, device, args } = (unpack(parseJson(body)) ?? {}) as Record<string, unknown>
  if (typeof id !== 'number' || !Number.isSafeInteger(id)) throw new WireError('a request has no id')
  if (typeof verb !== 'string' || !/^[a-zA-Z]{1,32}$/.test(verb)) throw new WireError('a request has no verb')
  if (device !== undefined && device !== 'none') throw new WireError('a request names an unknown device')
  if (!Array.isArray(args) || args.length > 8) throw new WireError('a request has no list of arguments')
  return { id, verb, device, args }
}

function parseJson(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString())
  } catch {
    // The error would quote the text, which may hold a key.
    throw new WireError('a request is not JSON')
  }
}

function checkLength(bytes: number): number {
  if (bytes > 0 && bytes <= MAX_REQUEST_BYTES) return bytes
  throw new WireError(`a request has ${bytes} bytes, and 1 to ${MAX_REQUEST_BYTES} are allowed`)
}

const [QUOTE, BACKSLASH, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('"\\[]{}')

/** Runs before anything is built from the text. */
function checkNesting(body: Buffer): void {
  let depth = 0
  let containers = 0
  let isText = false
  for (let at = 0; at < body.length; at++) {
    const byte = body[at]
    if (byte === BACKSLASH) at++
    else if (byte === QUOTE) isText = !isText
    else if (isText) continue
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth--
    else if ((byte === OPEN_ARRAY || byte === OPEN_OBJECT) && (++depth > MAX_DEPTH || ++containers > MAX_CONTAINERS))
      throw new WireError('a request has too many arrays and objects, or nests them too deeply')
  }
}
