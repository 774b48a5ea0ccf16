/**
 * The wire format between a confined node and its monitor. Requests use a dedicated socket, each as a four-byte length
 * followed by JSON. Root parses them, so their size and depth are limited. Responses use Node's IPC channel, which can
 * carry sockets.
 */
import type { PrivilegedErrorCode } from '../../error.ts'

/** The node's end of the socket for requests. */
export const REQUEST_FD = 4

/** Twice what Linux allows for a program's arguments and environment by default. */
export const MAX_REQUEST_BYTES: number = 4 * 2 ** 20
/** Limits the number of arrays and objects: once parsed, even an empty array takes many times its JSON size. */
const MAX_CONTAINERS = 50_000
const MAX_DEPTH = 12
const HEADER_BYTES = 4

export interface Request {
  /** Strictly increasing. It also identifies any long-lived object that the call creates, such as a process. */
  id: number
  /** The name of the RPC method. */
  verb: string
  /** Selects the variant without WireGuard. */
  device?: 'none' | undefined
  args: unknown[]
}

export type MonitorResponse =
  | { type: 'result'; id: number; value: unknown }
  | { type: 'error'; id: number; code: PrivilegedErrorCode; message: string }
  /** An event for a listener of the request `id`. */
  | { type: 'event'; id: number; event: string; args: unknown[] }
  /** Carries a descriptor, to which a later message refers. */
  | { type: 'handle'; id: number }

/** A socket that is being transferred to the node. */
export interface SentSocket {
  /** Absent if it has been closed. */
  handle: number | undefined
  /** Bytes that the monitor had already read from it. */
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

/**
 * Extends JSON with bytes, `undefined` and non-finite numbers. Every array gets a leading tag, so user data cannot be
 * mistaken for a tagged value.
 */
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

/** Splits a stream into requests. Buffers at most one request. */
export class RequestReader {
  readonly #header = Buffer.alloc(HEADER_BYTES)
  #frameBuffer = this.#header
  #filled = 0
  #lastId = 0

  /** @throws WireError, after which the stream must be closed */
  read(chunk: Buffer, onRequest: (request: Request, bytes: number) => void): void {
    for (let offset = 0; offset < chunk.length; ) {
      const buffer = this.#frameBuffer
      const count = chunk.copy(buffer, this.#filled, offset)
      offset += count
      this.#filled += count
      if (this.#filled < buffer.length) return
      this.#filled = 0
      if (buffer === this.#header) {
        this.#frameBuffer = Buffer.alloc(checkLength(buffer.readUInt32BE()))
        continue
      }
      this.#frameBuffer = this.#header
      const request = decodeRequest(buffer)
      if (request.id <= this.#lastId) throw new WireError('a request has an earlier id')
      this.#lastId = request.id
      onRequest(request, buffer.length)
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

/** Checks nesting depth and container count before the JSON is parsed. */
function checkNesting(body: Buffer): void {
  let depth = 0
  let containers = 0
  let isInString = false
  for (let offset = 0; offset < body.length; offset++) {
    const byte = body[offset]
    if (byte === BACKSLASH) offset++
    else if (byte === QUOTE) isInString = !isInString
    else if (isInString) continue
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth--
    else if ((byte === OPEN_ARRAY || byte === OPEN_OBJECT) && (++depth > MAX_DEPTH || ++containers > MAX_CONTAINERS))
      throw new WireError('a request has too many arrays and objects, or nests them too deeply')
  }
}
