/** Reads numbers, frames and blob chunks from a byte stream. */
import { BlobError, BlobErrorCode } from './errors.ts'
import { takeBuffer } from './buffer-pool.ts'

/** A buffer of any size, as delivered by libp2p streams and HTTP bodies. */
export type StreamBuffer = Uint8Array | { subarray: () => Uint8Array; length: number }

/**
 * A sequence of buffers. A source with `fill` can write directly into the destination, and reuses the memory of its
 * buffers.
 */
export interface StreamBufferSource {
  next: () => Promise<IteratorResult<StreamBuffer, unknown>>
  /** Fills all of `target`. Rejects if the stream ends first. */
  fill?: (target: Uint8Array) => Promise<void>
}

/** Shorter reads use `next` instead of `fill`. */
const MIN_FILL_BYTES = 16 * 1024

/** Reads throw a `BlobError` with the code `cut` if the stream ends early. */
export class ByteReader {
  #source: StreamBufferSource
  #buffered: Uint8Array = new Uint8Array(0)
  #onData: () => void

  /** `onData` is called whenever data arrives. */
  constructor(source: AsyncIterable<StreamBuffer> | StreamBufferSource, onData: () => void = () => {}) {
    this.#source = Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source
    this.#onData = onData
  }

  /** Reads exactly `length` bytes into a separate buffer, which can be released with `returnBuffer`. */
  async bytes(length: number): Promise<Uint8Array<ArrayBuffer>> {
    const bytes = takeBuffer(length)
    for (let filled = 0; filled < length; ) {
      if (this.#buffered.length === 0) {
        if (this.#source.fill !== undefined && length - filled >= MIN_FILL_BYTES) {
          await this.#source.fill(bytes.subarray(filled))
          return bytes
        }
        if (!(await this.#next())) throw new BlobError(BlobErrorCode.cut, 'the answer ended early')
      }
      const part = this.#take(length - filled)
      bytes.set(part, filled)
      filled += part.length
    }
    return bytes
  }

  /** Reads a big-endian 32-bit unsigned integer. */
  async uint32(): Promise<number> {
    const [a = 0, b = 0, c = 0, d = 0] = this.#buffered.length >= 4 ? this.#take(4) : await this.bytes(4)
    return ((a << 24) | (b << 16) | (c << 8) | d) >>> 0
  }

  /** Reads a frame with a varint length prefix. Throws `malformed` if it is longer than `maxBytes`. */
  async frame(maxBytes: number): Promise<Uint8Array<ArrayBuffer>> {
    let length = 0
    for (let shift = 0; ; shift += 7) {
      const [byte = 0] = await this.bytes(1)
      length += (byte & 0x7f) * 2 ** shift
      if (length > maxBytes || shift > 28)
        throw new BlobError(BlobErrorCode.malformed, `the frame has more than ${maxBytes} bytes`)
      if (byte < 0x80) return await this.bytes(length)
    }
  }

  /** Reads all remaining bytes. Throws `malformed` if there are more than `maxBytes`. */
  async all(maxBytes: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = []
    let length = 0
    for (;;) {
      if (this.#buffered.length === 0 && !(await this.#next())) return Buffer.concat(parts)
      parts.push(new Uint8Array(this.#buffered))
      length += this.#buffered.length
      this.#buffered = new Uint8Array(0)
      if (length > maxBytes) throw new BlobError(BlobErrorCode.malformed, `the answer has more than ${maxBytes} bytes`)
    }
  }

  /** Checks that nothing is left. Throws `malformed`. */
  async end(): Promise<void> {
    if (this.#buffered.length > 0 || (await this.#next()))
      throw new BlobError(BlobErrorCode.malformed, 'the answer has more bytes than were asked for')
  }

  /** Consumes buffered bytes, which stay valid only until the next read. */
  #take(maxLength: number): Uint8Array {
    const part = this.#buffered.subarray(0, maxLength)
    this.#buffered = this.#buffered.subarray(part.length)
    return part
  }

  async #next(): Promise<boolean> {
    const next = await this.#source.next()
    if (next.done === true) return false
    this.#buffered = next.value.subarray()
    this.#onData()
    return true
  }
}
