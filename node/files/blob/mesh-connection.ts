/**
 * A persistent connection to another member's job API, for one request after the other. It speaks HTTP/1.0 with
 * keep-alive: a body then has a length or ends with the connection, and is never in chunked encoding.
 */
import type { Socket } from 'node:net'
import type { PieceSource } from './byte-reader.ts'
import { DirectSocket } from './direct-socket.ts'
import { BlobError, BlobErrorCode } from './errors.ts'

/** Limits for the head of an answer. */
const MAX_LINES = 64
const MAX_LINE_BYTES = 1024
/** A connection on which nothing arrives for this long is closed. */
const STALL_MS = 20_000

export class MeshConnection {
  #socket: DirectSocket
  /** Body of the last answer. If it is not read to its end, the connection cannot be used again. */
  #body: MeshBody | undefined
  #isKept = true

  /** @param socket connected, and not read from yet */
  constructor(socket: Socket, onClosed: (connection: MeshConnection) => void) {
    this.#socket = new DirectSocket(socket, () => onClosed(this))
  }

  /** Whether the connection is ready for another request. */
  get isFree(): boolean {
    return this.#isKept && !this.#socket.isClosed && (this.#body === undefined || this.#body.left === 0)
  }

  /**
   * Sends a request and resolves once the answer's head has arrived. Read its body to the end, or close the connection. Rejects
   * with the connection's error, or `cut`.
   */
  async get(path: string, headers: Readonly<Record<string, string>>): Promise<{ status: number; body: MeshBody }> {
    const lines = Object.entries({ ...headers, host: 'member', connection: 'keep-alive' })
    const head = lines.map(([name, value]) => `${name}: ${value}\r\n`).join('')
    this.#isKept = false
    this.#socket.limitSilence(STALL_MS)
    this.#socket.write(`GET ${path} HTTP/1.0\r\n${head}\r\n`)
    const { status, fields } = parseHead(await this.#head())
    this.#isKept = fields.get('connection') === 'keep-alive'
    this.#body = new MeshBody(this.#socket, Number(fields.get('content-length') ?? Infinity))
    return { status, body: this.#body }
  }

  /** Removes the time limit until the next request. */
  rest(): void {
    this.#socket.limitSilence(0)
  }

  close(): void {
    this.#socket.destroy()
  }

  async #head(): Promise<string[]> {
    const lines: string[] = []
    while (lines.at(-1) !== '') {
      if (lines.length > MAX_LINES)
        throw new BlobError(BlobErrorCode.malformed, `the answer has more than ${MAX_LINES} header lines`)
      lines.push(await this.#socket.line(MAX_LINE_BYTES))
    }
    return lines
  }
}

/** The body of an answer. */
export class MeshBody implements PieceSource {
  /** Bytes that are not read yet. Infinity if the body ends with the connection. */
  left: number
  #socket: DirectSocket

  constructor(socket: DirectSocket, left: number) {
    this.#socket = socket
    this.left = left
  }

  async next(): Promise<IteratorResult<Uint8Array, undefined>> {
    const value = this.left > 0 ? await this.#socket.some(this.left) : new Uint8Array(0)
    this.left -= value.length
    if (value.length > 0) return { done: false, value }
    if (this.left > 0 && this.left < Infinity) throw new BlobError(BlobErrorCode.cut, 'the answer ended early')
    return { done: true, value: undefined }
  }

  async fill(target: Uint8Array): Promise<void> {
    if (target.length > this.left) throw new BlobError(BlobErrorCode.cut, 'the answer ended early')
    await this.#socket.fill(target)
    this.left -= target.length
  }
}

function parseHead([first = '', ...lines]: readonly string[]): { status: number; fields: Map<string, string> } {
  const [, status] = /^HTTP\/1\.[01] (\d{3})/.exec(first) ?? []
  const fields = new Map(
    lines.map((line) => {
      const [name = '', ...value] = line.toLowerCase().split(':')
      return [name, value.join(':').trim()]
    })
  )
  const length = fields.get('content-length') ?? '0'
  if (status === undefined || !/^\d{1,15}$/.test(length) || fields.has('transfer-encoding'))
    throw new BlobError(BlobErrorCode.malformed, 'the answer is not valid HTTP/1.0')
  return { status: Number(status), fields }
}
