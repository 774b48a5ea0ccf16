/**
 * A socket that reads directly into the caller's buffer. A Node stream allocates fresh memory for every 64 KiB, and the
 * page faults, garbage collection and copies cost 0.9 ms of CPU per MiB on loopback. This costs 0.25 ms.
 */
import { Socket, type SocketConstructorOpts } from 'node:net'
import { BlobError, BlobErrorCode } from './errors.ts'

/**
 * Size of the buffer for bytes that arrive before the reader has supplied a target: response headers and chunk headers.
 */
const SCRATCH_BYTES = 64 * 1024
const NEWLINE = 10
/** The property in which Node keeps the handle that a socket reads from. */
const HANDLE = '_handle'
const EMPTY = new Uint8Array(0)

interface Waiter {
  resolve: () => void
  reject: (error: Error) => void
}

/** Supports only one reader at a time. */
export class DirectSocket {
  #socket: Socket
  #scratch: Uint8Array = Buffer.allocUnsafeSlow(SCRATCH_BYTES)
  /** Unread bytes in the scratch buffer. The socket is paused until they are consumed. */
  #buffered: Uint8Array = EMPTY
  #target: Uint8Array = EMPTY
  #waiter: Waiter | undefined
  #closeError: Error | undefined

  /** Takes over the connection of a socket that has not been read from. Closing either socket closes the other. */
  constructor(from: Socket, onClosed: () => void) {
    const onread = {
      buffer: () => this.#nextReadBuffer(),
      callback: (length: number, into: Uint8Array) => this.#onRead(length, into)
    }
    this.#socket = takeOver(from, onread)
    this.#socket.once('error', (error) => {
      this.#closeError = error
    })
    this.#socket.once('close', () => {
      this.#closeError ??= new BlobError(BlobErrorCode.cut, 'the connection ended early')
      this.#waiter?.reject(this.#closeError)
      onClosed()
    })
  }

  get isClosed(): boolean {
    return this.#closeError !== undefined
  }

  write(text: string): void {
    this.#socket.write(text)
  }

  /**
   * Reads a line without its terminator. Rejects with `malformed` if it is longer than `maxBytes`. Also rejects if the
   * connection ends first.
   */
  async readLine(maxBytes: number): Promise<string> {
    let text = ''
    while (text.length <= maxBytes) {
      if (this.#buffered.length === 0) await this.#wait()
      const end = this.#buffered.indexOf(NEWLINE)
      const part = this.#buffered.subarray(0, end < 0 ? undefined : end + 1)
      text += Buffer.from(part).toString('latin1')
      this.#buffered = this.#buffered.subarray(part.length)
      if (end >= 0 && text.length <= maxBytes) return text.trimEnd()
    }
    throw new BlobError(BlobErrorCode.malformed, `the answer has a line of more than ${maxBytes} bytes`)
  }

  /** Reads 1 to `maxBytes` bytes, or none at the end of the stream. The next call reuses their memory. */
  async readSome(maxBytes: number): Promise<Uint8Array> {
    if (this.#buffered.length === 0)
      await this.#wait().catch((error: unknown) => {
        if (!(error instanceof BlobError)) throw error
      })
    const part = this.#buffered.subarray(0, maxBytes)
    this.#buffered = this.#buffered.subarray(part.length)
    return part
  }

  /** Fills all of `target`. Rejects if the connection ends first. */
  async fill(target: Uint8Array): Promise<void> {
    const part = this.#buffered.subarray(0, target.length)
    target.set(part)
    this.#buffered = this.#buffered.subarray(part.length)
    this.#target = target.subarray(part.length)
    if (this.#target.length > 0) await this.#wait()
  }

  /** Closes the connection if nothing arrives for `ms`. 0 disables the timeout. */
  setIdleTimeout(ms: number): void {
    const timeoutError = new Error(`no data received for ${ms / 1000} s`)
    this.#socket.removeAllListeners('timeout').setTimeout(ms, () => this.#socket.destroy(timeoutError))
  }

  destroy(): void {
    this.#socket.destroy()
  }

  async #wait(): Promise<void> {
    if (this.#closeError !== undefined) throw this.#closeError
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiter = { resolve, reject }
    this.#socket.resume()
    await promise
  }

  #nextReadBuffer(): Uint8Array {
    return this.#target.length > 0 ? this.#target : this.#scratch
  }

  /** Returns whether the socket should keep reading. */
  #onRead(length: number, into: Uint8Array): boolean {
    if (into.buffer === this.#scratch.buffer) {
      const part = into.subarray(0, Math.min(length, this.#target.length))
      this.#target.set(part)
      this.#target = this.#target.subarray(part.length)
      this.#buffered = into.subarray(part.length, length)
    } else this.#target = this.#target.subarray(length)
    if (this.#target.length > 0) return true
    this.#waiter?.resolve()
    this.#waiter = undefined
    return this.#buffered.length === 0
  }
}

/**
 * Moves the handle of a connected socket into a new socket with `onread`. Node accepts that option only when it opens
 * the connection itself, but these sockets are passed from another process already connected.
 */
function takeOver(from: Socket, onread: NonNullable<SocketConstructorOpts['onread']>): Socket {
  const socketInternals = from as unknown as Record<typeof HANDLE, { readStop: () => number; reading: boolean } | null>
  const handle = socketInternals[HANDLE]
  if (handle === null) throw new BlobError(BlobErrorCode.cut, 'the connection is closed')
  handle.readStop()
  handle.reading = false
  socketInternals[HANDLE] = null
  const socket = new Socket({ handle, onread } as object)
  // The owner of the original socket may close it, or wait for it to close.
  from.once('close', () => socket.destroy())
  socket.once('close', () => from.destroy())
  return socket
}
