/**
 * A connection whose bytes the kernel writes directly into the reader's buffer. A Node stream delivers each 64 KiB in
 * fresh memory. The page faults, garbage collection and copies cost 0.9 ms of CPU for each MiB on loopback; this costs
 * 0.25 ms.
 */
import { Socket, type SocketConstructorOpts } from 'node:net'
import { BlobError, BlobErrorCode } from './errors.ts'

/** Buffer for bytes that arrive before a reader has named one: heads of answers, and the headers of chunks. */
const SCRATCH_BYTES = 64 * 1024
const NEWLINE = 10
/** The property in which Node keeps the handle that a socket reads from. */
const HANDLE = '_handle'
const NOTHING = new Uint8Array(0)

interface Waiting {
  resolve: () => void
  reject: (error: Error) => void
}

/** One reader at a time. */
export class DirectSocket {
  #socket: Socket
  #scratch: Uint8Array = Buffer.allocUnsafeSlow(SCRATCH_BYTES)
  /** Bytes of the scratch buffer that are not read yet. Nothing more is taken from the kernel until they are. */
  #rest: Uint8Array = NOTHING
  #target: Uint8Array = NOTHING
  #waiting: Waiting | undefined
  #closed: Error | undefined

  /** Takes the connection over from a socket that nobody has read from. Each of the two closes with the other. */
  constructor(from: Socket, onClosed: () => void) {
    const onread = {
      buffer: () => this.#next(),
      callback: (length: number, into: Uint8Array) => this.#onRead(length, into)
    }
    this.#socket = takeOver(from, onread)
    this.#socket.once('error', (error) => {
      this.#closed = error
    })
    this.#socket.once('close', () => {
      this.#closed ??= new BlobError(BlobErrorCode.cut, 'the connection ended early')
      this.#waiting?.reject(this.#closed)
      onClosed()
    })
  }

  get isClosed(): boolean {
    return this.#closed !== undefined
  }

  write(text: string): void {
    this.#socket.write(text)
  }

  /**
   * A line without its end. Rejects with `malformed` if it is longer than `maxBytes`, or if the connection ends before.
   */
  async line(maxBytes: number): Promise<string> {
    let text = ''
    while (text.length <= maxBytes) {
      if (this.#rest.length === 0) await this.#wait()
      const end = this.#rest.indexOf(NEWLINE)
      const part = this.#rest.subarray(0, end < 0 ? undefined : end + 1)
      text += Buffer.from(part).toString('latin1')
      this.#rest = this.#rest.subarray(part.length)
      if (end >= 0 && text.length <= maxBytes) return text.trimEnd()
    }
    throw new BlobError(BlobErrorCode.malformed, `the answer has a line of more than ${maxBytes} bytes`)
  }

  /** At least one and at most `maxBytes` bytes; none at the end. Their memory is used again at the next call. */
  async some(maxBytes: number): Promise<Uint8Array> {
    if (this.#rest.length === 0)
      await this.#wait().catch((error: unknown) => {
        if (!(error instanceof BlobError)) throw error
      })
    const part = this.#rest.subarray(0, maxBytes)
    this.#rest = this.#rest.subarray(part.length)
    return part
  }

  /** Fills all of `target`. Rejects if the connection ends before. */
  async fill(target: Uint8Array): Promise<void> {
    const part = this.#rest.subarray(0, target.length)
    target.set(part)
    this.#rest = this.#rest.subarray(part.length)
    this.#target = target.subarray(part.length)
    if (this.#target.length > 0) await this.#wait()
  }

  /** Closes the connection if nothing arrives for `ms`. 0 removes the limit. */
  limitSilence(ms: number): void {
    const late = new Error(`no data received for ${ms / 1000} s`)
    this.#socket.removeAllListeners('timeout').setTimeout(ms, () => this.#socket.destroy(late))
  }

  destroy(): void {
    this.#socket.destroy()
  }

  async #wait(): Promise<void> {
    if (this.#closed !== undefined) throw this.#closed
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiting = { resolve, reject }
    this.#socket.resume()
    await promise
  }

  #next(): Uint8Array {
    return this.#target.length > 0 ? this.#target : this.#scratch
  }

  /** Returns whether the socket may read on. */
  #onRead(length: number, into: Uint8Array): boolean {
    if (into.buffer === this.#scratch.buffer) {
      const part = into.subarray(0, Math.min(length, this.#target.length))
      this.#target.set(part)
      this.#target = this.#target.subarray(part.length)
      this.#rest = into.subarray(part.length, length)
    } else this.#target = this.#target.subarray(length)
    if (this.#target.length > 0) return true
    this.#waiting?.resolve()
    this.#waiting = undefined
    return this.#rest.length === 0
  }
}

/**
 * Moves the handle of a connected socket into a new one with `onread`. Node only takes that option when it makes a
 * connection itself, but these sockets come connected from another process.
 */
function takeOver(from: Socket, onread: NonNullable<SocketConstructorOpts['onread']>): Socket {
  const hollow = from as unknown as Record<typeof HANDLE, { readStop: () => number; reading: boolean } | null>
  const handle = hollow[HANDLE]
  if (handle === null) throw new BlobError(BlobErrorCode.cut, 'the connection is closed')
  handle.readStop()
  handle.reading = false
  hollow[HANDLE] = null
  const socket = new Socket({ handle, onread } as object)
  // The creator of the first socket may close it, or wait for its end.
  from.once('close', () => socket.destroy())
  socket.once('close', () => from.destroy())
  return socket
}
