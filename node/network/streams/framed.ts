/**
 * Frames one proxied TCP connection over a carrier: a TLS socket or a libp2p stream. Both report a lost connection as a
 * normal close, so data is length-prefixed, and only an empty frame means EOF.
 */
import { Duplex, finished } from 'node:stream'
import { errorsWith } from '../../../protocol/errors.ts'

export class StreamError extends errorsWith('StreamError', 'ERR_MESH_STREAM') {}

const HEADER_BYTES = 4
export const BUFFER_BYTES: number = 256 << 10
/** How long buffered data may take to flush after a reset. */
const RESET_MS = 60_000

type Done = (error?: Error | null) => void

export interface Traffic {
  receivedBytes: number
  sentBytes: number
}

export class FramedStream extends Duplex {
  readonly #carrier: Duplex
  readonly #traffic: Traffic
  readonly #header = Buffer.alloc(HEADER_BYTES)
  #headerBytes = 0
  #remainingFrameBytes = 0
  #hasReceivedEnd = false
  #hasSentEnd = false

  /** @param traffic counters that this stream adds its bytes to */
  constructor(carrier: Duplex, traffic: Traffic) {
    super({ highWaterMark: BUFFER_BYTES })
    this.#carrier = carrier
    this.#traffic = traffic
    // An error can occur before the caller adds a listener. The caller then finds the stream destroyed.
    this.on('error', () => {})
    carrier.on('data', (chunk: Buffer) => this.#receive(chunk))
    finished(carrier, { writable: false }, (cause) => {
      if (!this.#isComplete) this.destroy(new StreamError('the connection was reset', { cause }))
    })
  }

  async readExactly(count: number): Promise<Buffer> {
    for (;;) {
      const bytes = this.read(count) as Buffer | null
      if (bytes?.length === count) return bytes
      if (this.destroyed || this.#hasReceivedEnd) throw this.errored ?? new StreamError('the connection was closed')
      const { promise, resolve } = Promise.withResolvers<void>()
      this.on('readable', resolve).on('close', resolve)
      await promise
      this.off('readable', resolve).off('close', resolve)
      // After a `readable` listener is removed, Node.js allows flowing mode only from the next tick.
      await new Promise((next) => process.nextTick(next))
    }
  }

  override _read(): void {
    this.#carrier.resume()
  }

  override _writev(chunks: Array<{ chunk: Buffer }>, done: Done): void {
    const frame = Buffer.concat([Buffer.alloc(HEADER_BYTES), ...chunks.map(({ chunk }) => chunk)])
    if (frame.length === HEADER_BYTES) return done()
    frame.writeUInt32BE(frame.length - HEADER_BYTES)
    this.#traffic.sentBytes += frame.length
    this.#carrier.write(frame, done)
  }

  override _final(done: Done): void {
    this.#hasSentEnd = true
    this.#carrier.write(Buffer.alloc(HEADER_BYTES), done)
  }

  override _destroy(error: Error | null, done: Done): void {
    const carrier = this.#carrier
    carrier.end().resume()
    if (!this.#isComplete) {
      const timer = setTimeout(() => carrier.destroy(), RESET_MS).unref()
      finished(carrier, () => clearTimeout(timer))
    }
    done(error)
  }

  get #isComplete(): boolean {
    return this.#hasReceivedEnd && this.#hasSentEnd
  }

  #receive(chunk: Buffer): void {
    this.#traffic.receivedBytes += chunk.length
    for (let offset = 0; offset < chunk.length && !this.#hasReceivedEnd && !this.destroyed; ) {
      if (this.#remainingFrameBytes > 0) {
        const data = chunk.subarray(offset, offset + this.#remainingFrameBytes)
        offset += data.length
        this.#remainingFrameBytes -= data.length
        if (!this.push(data)) this.#carrier.pause()
        continue
      }
      this.#header[this.#headerBytes++] = chunk.readUInt8(offset++)
      if (this.#headerBytes < HEADER_BYTES) continue
      this.#headerBytes = 0
      this.#remainingFrameBytes = this.#header.readUInt32BE()
      this.#hasReceivedEnd = this.#remainingFrameBytes === 0
      if (this.#hasReceivedEnd) this.push(null)
    }
    // Keep draining the carrier, or it would never emit `end`.
    if (this.#hasReceivedEnd || this.destroyed) this.#carrier.resume()
  }
}
