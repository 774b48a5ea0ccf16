/**
 * Reads and writes libp2p streams as bytes or length-prefixed frames, with limits that make it safe for untrusted
 * peers.
 */
import type { Stream } from '@libp2p/interface'
import { decode, encode } from 'it-length-prefixed'
import { pipe } from 'it-pipe'

type Chunk = Stream extends AsyncIterable<infer C> ? C : never
type Uint8ArrayList = Exclude<Chunk, Uint8Array>

/**
 * Iterates over a stream with backpressure. libp2p's own iterator buffers without limit, and loses a paused stream's
 * buffered data when the peer closes. Throws if the stream is reset. A lost connection looks like a normal close.
 */
export async function* chunks(stream: Stream): AsyncGenerator<Chunk> {
  const buffered: Chunk[] = []
  // Protocol negotiation pushes back bytes that it over-read, so even an ended stream may have buffered data.
  let hasEnded =
    (stream.readableEnded && stream.readBufferLength === 0) || stream.status === 'aborted' || stream.status === 'reset'
  let failure: Error | undefined
  let isResuming = false
  let wake = (): void => undefined
  const pause = (): void => {
    if (!isResuming && stream.readStatus === 'readable') stream.pause()
  }
  const onMessage = (event: { data: Chunk }): void => {
    buffered.push(event.data)
    hasEnded ||= stream.readableEnded
    pause()
    wake()
  }
  // `stream.resume` flushes buffered data first and then unblocks the sender, which undoes any pause made during the
  // flush. So pause afterwards; otherwise the stream would be aborted once 4 MiB are buffered.
  const resume = (): void => {
    if (stream.readStatus !== 'paused') return
    isResuming = true
    try {
      stream.resume()
    } catch {
      // The connection is closed, so the window update failed. Buffered data was already delivered.
    }
    isResuming = false
    if (buffered.length > 0) pause()
  }
  const onEnd = (): void => {
    hasEnded = true
    wake()
  }
  const onClose = (event: { error?: Error }): void => {
    failure = event.error
    if (failure !== undefined || stream.readBufferLength === 0) onEnd()
  }
  stream.addEventListener('message', onMessage)
  stream.addEventListener('end', onEnd)
  stream.addEventListener('close', onClose)
  try {
    for (;;) {
      const chunk = buffered.shift()
      if (chunk !== undefined) {
        yield chunk
        continue
      }
      if (failure !== undefined) throw failure
      if (hasEnded) return
      const dataAvailable = new Promise<void>((resolve) => (wake = resolve))
      resume()
      await dataAvailable
    }
  } finally {
    stream.removeEventListener('message', onMessage)
    stream.removeEventListener('end', onEnd)
    stream.removeEventListener('close', onClose)
  }
}

export interface FrameLimits {
  /** Larger frames end the stream with an error. */
  maxBytes: number
  /** Timeout from a frame's length prefix to its last byte. There is no timeout between frames. */
  withinMs: number
  /** The read buffer's limit, beyond which the stream is aborted. @default maxBytes + 64 KiB */
  bufferBytes?: number
}

type OnFrame = (frame: Uint8Array) => Promise<void>

/** The maximum flow-control window of a stream. A reader that pauses must be able to buffer this much. */
export const WINDOW_BYTES: number = 2 << 20

/** Yield to the event loop after this many frames, because a peer can send thousands of empty ones at once. */
const FRAMES_PER_TICK = 256

/**
 * Calls `handle` for each frame, one after the other. Returns when the stream ends, and throws if a frame breaks the
 * limits.
 */
export async function readFrames(stream: Stream, limits: FrameLimits, handle: OnFrame): Promise<void> {
  stream.maxReadBufferLength = limits.bufferBytes ?? limits.maxBytes + 65_536
  let frameTimer: NodeJS.Timeout | undefined
  let frames = 0
  const onLength = (): void => {
    clearTimeout(frameTimer)
    frameTimer = setTimeout(
      () => stream.abort(new Error(`a frame took longer than ${limits.withinMs} ms`)),
      limits.withinMs
    )
  }
  try {
    await pipe(
      chunks(stream),
      (source) => decode(source, { maxDataLength: limits.maxBytes, maxLengthLength: 5, onLength }),
      async (source) => {
        for await (const frame of source) {
          clearTimeout(frameTimer)
          await handle(frame.subarray())
          if (++frames % FRAMES_PER_TICK === 0) await new Promise((resolve) => setImmediate(resolve))
        }
      }
    )
  } finally {
    clearTimeout(frameTimer)
  }
}

/** Handles the frames of an inbound stream, then closes it. Errors abort the stream and are not rethrown. */
export async function serveFrames(stream: Stream, limits: FrameLimits, handle: OnFrame): Promise<void> {
  try {
    await readFrames(stream, limits, handle)
    await stream.close({ signal: AbortSignal.timeout(limits.withinMs) })
  } catch (error) {
    stream.abort(error as Error)
  }
}

/** Writing resumes once the send buffer is down to this size, which is enough to keep the connection busy. */
const LOW_WATER_BYTES = 256 * 1024

/**
 * Sends with backpressure. Throws if the stream ends or the signal aborts.
 *
 * It avoids `onDrain`: @libp2p/utils 7.4.1 never resets the promise of the first drain, so later waits return at once
 * and the buffer grows until the stream is aborted (128 MiB were measured on loopback).
 */
export async function sendAll(stream: Stream, bytes: Uint8Array | Uint8ArrayList, signal?: AbortSignal): Promise<void> {
  const { byteLength } = bytes
  if (byteLength <= WINDOW_BYTES) return await sendChunk(stream, bytes, signal)
  // libp2p aborts a stream with more than 4 MiB unsent.
  for (let offset = 0; offset < byteLength; offset += WINDOW_BYTES)
    await sendChunk(stream, bytes.subarray(offset, Math.min(offset + WINDOW_BYTES, byteLength)), signal)
}

async function sendChunk(
  stream: Stream,
  bytes: Uint8Array | Uint8ArrayList,
  signal: AbortSignal | undefined
): Promise<void> {
  stream.send(bytes)
  if (stream.writeBufferLength <= LOW_WATER_BYTES) return
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  // After `drain` the stream continues in a microtask, so the length is checked after that.
  const check = (): void => void setImmediate(() => stream.writeBufferLength <= LOW_WATER_BYTES && resolve())
  const end = (event: { error?: Error }): void => reject(event.error ?? new Error('the stream was closed'))
  const abort = (): void => reject(signal?.reason as Error)
  stream.addEventListener('drain', check)
  stream.addEventListener('idle', check)
  stream.addEventListener('close', end)
  signal?.addEventListener('abort', abort)
  try {
    if (signal?.aborted === true) abort()
    check()
    await promise
  } finally {
    stream.removeEventListener('drain', check)
    stream.removeEventListener('idle', check)
    stream.removeEventListener('close', end)
    signal?.removeEventListener('abort', abort)
  }
}

/** Sends a length-prefixed frame with backpressure. */
export async function sendFrame(stream: Stream, frame: Uint8Array, signal: AbortSignal): Promise<void> {
  await sendAll(stream, encode.single(frame), signal)
}
