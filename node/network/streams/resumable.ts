/**
 * A byte stream that outlives its carrier, a libp2p stream. It keeps each frame until the peer acknowledges it, and
 * sends the rest again on the next carrier. A frame has the count of frames received, its own index, and data. One
 * without data only acknowledges, and an empty one ends the stream.
 */
import type { Stream } from '@libp2p/interface'
import { AbstractMessageStream, type SendResult } from '@libp2p/utils'
import { encode } from 'it-length-prefixed'
import { OUTAGE_TIMEOUT_MS } from '../../core/outage.ts'
import { readFrames, WINDOW_BYTES } from '../p2p/frames.ts'
import { StreamError } from './framed.ts'

const COUNT_BYTES = 6
const HEADER_BYTES = 2 * COUNT_BYTES
const MAX_DATA_BYTES = 64 << 10
const ACKNOWLEDGE_BYTES = 128 << 10
/** More than the carrier's window, so that waiting for acknowledgments costs no throughput. */
const MAX_UNACKNOWLEDGED_BYTES = 2 * WINDOW_BYTES
const LIMITS = { maxBytes: HEADER_BYTES + MAX_DATA_BYTES, withinMs: OUTAGE_TIMEOUT_MS, bufferBytes: 2 * WINDOW_BYTES }
const CLOSE_MS = 10_000

export class ResumableStream extends AbstractMessageStream {
  #carrier: Stream | undefined
  #expiry: NodeJS.Timeout | undefined
  readonly #unacknowledged: Uint8Array[] = []
  #unacknowledgedBytes = 0
  #acknowledgedFrames = 0
  #receivedFrames = 0
  #bytesToAcknowledge = 0

  constructor(carrier: Stream) {
    super({ log: carrier.log, direction: carrier.direction, maxMessageSize: MAX_DATA_BYTES })
    this.attach(carrier)
  }

  /** Undefined while the stream waits for a new one. */
  get carrier(): Stream | undefined {
    return this.#carrier
  }

  attach(carrier: Stream): void {
    if (this.status !== 'open') return end(carrier)
    clearTimeout(this.#expiry)
    this.#carrier?.abort(new StreamError('the session has moved'))
    this.#carrier = carrier
    carrier.maxWriteBufferLength = 4 * MAX_UNACKNOWLEDGED_BYTES
    const detach = (): void => this.#detach(carrier)
    readFrames(carrier, LIMITS, async (frame) => this.#receive(frame)).then(detach, detach)
    this.#sendFrame()
    for (const [at, data] of this.#unacknowledged.entries()) this.#sendFrame(this.#acknowledgedFrames + at, data)
  }

  sendData(list: Parameters<AbstractMessageStream['sendData']>[0]): SendResult {
    const data = list.slice()
    this.#sendFrame(this.#acknowledgedFrames + this.#unacknowledged.length, data)
    this.#unacknowledged.push(data)
    this.#unacknowledgedBytes += data.length
    return { sentBytes: data.length, canSendMore: this.#unacknowledgedBytes < MAX_UNACKNOWLEDGED_BYTES }
  }

  sendReset(): void {
    clearTimeout(this.#expiry)
    if (this.#carrier !== undefined) end(this.#carrier)
    this.#carrier = undefined
  }

  /** The muxer above never pauses. */
  sendPause(): void {}

  sendResume(): void {}

  async close(): Promise<void> {
    this.abort(new StreamError('the session is over'))
  }

  #detach(carrier: Stream): void {
    carrier.abort(new StreamError('the connection was lost'))
    if (this.#carrier !== carrier) return
    this.#carrier = undefined
    this.#expiry = setTimeout(() => void this.close(), OUTAGE_TIMEOUT_MS).unref()
  }

  #sendFrame(index = 0, data: Uint8Array = new Uint8Array()): void {
    const carrier = this.#carrier
    if (carrier === undefined) return
    const header = Buffer.alloc(HEADER_BYTES)
    header.writeUIntBE(this.#receivedFrames, 0, COUNT_BYTES)
    header.writeUIntBE(index, COUNT_BYTES, COUNT_BYTES)
    this.#bytesToAcknowledge = 0
    try {
      carrier.send(encode.single(Buffer.concat([header, data])))
    } catch {
      this.#detach(carrier)
    }
  }

  #receive(frame: Uint8Array): void {
    if (frame.length < HEADER_BYTES) return void this.close()
    const header = Buffer.from(frame.subarray(0, HEADER_BYTES))
    const index = header.readUIntBE(COUNT_BYTES, COUNT_BYTES)
    if (index > this.#receivedFrames) return this.abort(new StreamError('a frame is missing'))
    this.#onAcknowledged(header.readUIntBE(0, COUNT_BYTES))
    if (frame.length === HEADER_BYTES || index < this.#receivedFrames) return
    this.#receivedFrames++
    this.#bytesToAcknowledge += frame.length
    this.onData(frame.subarray(HEADER_BYTES))
    if (this.#bytesToAcknowledge >= ACKNOWLEDGE_BYTES) this.#sendFrame()
  }

  #onAcknowledged(count: number): void {
    for (const data of this.#unacknowledged.splice(0, count - this.#acknowledgedFrames)) {
      this.#acknowledgedFrames++
      this.#unacknowledgedBytes -= data.length
    }
    if (this.writableNeedsDrain && this.#unacknowledgedBytes < MAX_UNACKNOWLEDGED_BYTES) this.safeDispatchEvent('drain')
  }
}

/** Tells the peer not to wait for another carrier. */
function end(carrier: Stream): void {
  const close = async (): Promise<void> => {
    carrier.send(encode.single(new Uint8Array()))
    await carrier.close({ signal: AbortSignal.timeout(CLOSE_MS) })
  }
  close().catch((error: Error) => carrier.abort(error))
}
