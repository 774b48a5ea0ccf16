/**
 * A persistent connection to another member's job API, for sequential requests. It uses HTTP/1.0 with keep-alive, so a
 * body either has a length or ends with the connection, and never uses chunked encoding.
 */
import type { Socket } from 'node:net'
import type { StreamBufferSource } from './byte-reader.ts'
import { DirectSocket } from './direct-socket.ts'
import { BlobError, BlobErrorCode } from './errors.ts'

/** Limits for response headers. */
const MAX_LINES = 64
const MAX_LINE_BYTES = 1024
/** A connection on which nothing arrives for this long is closed. */
const IDLE_TIMEOUT_MS = 20_000

export class MeshConnection {
  #socket: DirectSocket
  /** The body of the last response. The connection can be reused only after it is read to its end. */
  #body: MeshBody | undefined
  #isKeepAlive = true

  /** @param socket connected, and not read from yet */
  constructor(socket: Socket, onClosed: (connection: MeshConnection) => void) {
    this.#socket = new DirectSocket(socket, () => onClosed(this))
  }

  /** Whether the connection is ready for another request. */
  get isFree(): boolean {
    return this.#isKeepAlive && !this.#socket.isClosed && (this.#body === undefined || this.#body.left === 0)
  }

  /**
   * Sends a request and resolves once the response headers have arrived. Read the body to its end, or close the
   * connection. Rejects with the connection's error, or a `BlobError` with the code `cut`.
   */
  async get(path: string, headers: Readonly<Record<string, string>>): Promise<{ status: number; body: MeshBody }> {
    const lines = Object.entries({ ...headers, host: 'member', connection: 'keep-alive' })
    const head = lines.map(([name, value]) => `${name}: ${value}\r\n`).join('')
    this.#isKeepAlive = false
    this.#socket.setIdleTimeout(IDLE_TIMEOUT_MS)
    this.#socket.write(`GET ${path} HTTP/1.0\r\n${head}\r\n`)
    const { status, fields } = parseHead(await this.#readHeaderLines())
    this.#isKeepAlive = fields.get('connection') === 'keep-alive'
    this.#body = new MeshBody(this.#socket, Number(fields.get('content-length') ?? Infinity))
    return { status, body: this.#body }
  }

  /** Disables the idle timeout until the next request. */
  clearIdleTimeout(): void {
    this.#socket.setIdleTimeout(0)
  }

  close(): void {
    this.#socket.destroy()
  }

  async #readHeaderLines(): Promise<string[]> {
    const lines: string[] = []
    while (lines.at(-1) !== '') {
      if (lines.length > MAX_LINES)
        throw new BlobError(BlobErrorCode.malformed, `the answer has more than ${MAX_LINES} header lines`)
      lines.push(await this.#socket.readLine(MAX_LINE_BYTES))
    }
    return lines
  }
}

/** The body of a response. */
export class MeshBody implements StreamBufferSource {
  /** Bytes that are not read yet. Infinity if the body ends with the connection. */
  left: number
  #socket: DirectSocket

  constructor(socket: DirectSocket, left: number) {
    this.#socket = socket
    this.left = left
  }

  async next(): Promise<IteratorResult<Uint8Array, undefined>> {
    const value = this.left > 0 ? await this.#socket.readSome(this.left) : new Uint8Array(0)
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

function parseHead([statusLine = '', ...lines]: readonly string[]): { status: number; fields: Map<string, string> } {
  const [, status] = /^HTTP\/1\.[01] (\d{3})/.exec(statusLine) ?? []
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
