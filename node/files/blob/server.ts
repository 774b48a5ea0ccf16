/** Serves blobs over streams of `/swarm/blob/1.0.0`. The `find` option handles authorization. */
import { addAbortListener } from 'node:events'
import type { Stream } from '@libp2p/interface'
import { encode } from 'it-length-prefixed'
import type { Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { Slots } from '../../core/slots.ts'
import { readFrames, sendAll } from '../../network/p2p/frames.ts'
import { BlobError, BlobErrorCode, blobReadError } from './errors.ts'
import type { ServedBlob } from './source.ts'
import { type BlobRequest, decodeRequest, encodeReply, MAX_REPLY_BYTES, MAX_REQUEST_BYTES, sendChunks } from './wire.ts'

/** Maximum concurrent streams, per peer and in total. Further ones get the reply `busy`, and are closed. */
const MAX_STREAMS_PER_PEER = 16
const MAX_STREAMS = 256
/**
 * Maximum concurrent chunk responses, per peer and in total. Each holds two chunks in memory. Further ones are queued.
 */
const MAX_RESPONSES_PER_PEER = 8
const MAX_RESPONSES = 64
/** The deadline for a stream's first request, so that unauthorized peers cannot hold idle streams for longer. */
const FIRST_REQUEST_TIMEOUT_MS = 10_000
/** The timeout for receiving a request once it has started, and the idle timeout between requests. */
const REQUEST_TIMEOUT_MS = 10_000
const IDLE_TIMEOUT_MS = 120_000

/**
 * An error with one of these codes closes the stream. After other errors the peer may retry: a member that lacks the
 * blob now may get it later.
 */
const FINAL_CODES: readonly BlobErrorCode[] = [BlobErrorCode.refused, BlobErrorCode.malformed, BlobErrorCode.changed]

export interface BlobServerOptions {
  /**
   * Looks up a blob for a peer. Rejects with `refused` if the peer is not authorized, whether or not the blob exists,
   * so that its existence does not leak. Rejects with `gone` if this node does not have it.
   */
  find: (from: PeerId, request: BlobRequest) => Promise<ServedBlob>
  /** Called with the bytes of each chunk that was sent. */
  onSent?: (request: BlobRequest, bytes: number) => void
  /** Called at most once for each stream, and never for `gone`. */
  onRefused?: (from: PeerId, error: BlobError) => void
}

/** `serve` never rejects, whatever a peer sends. */
export class BlobServer {
  #options: BlobServerOptions
  #streams = new Slots(MAX_STREAMS_PER_PEER, MAX_STREAMS)
  #clients = new Set<Client>()
  #globalResponseSlots = new Semaphore(MAX_RESPONSES)
  #stopping = new AbortController()

  constructor(options: BlobServerOptions) {
    this.#options = options
  }

  async serve(stream: Stream, from: PeerId): Promise<void> {
    if (this.#stopping.signal.aborted) return stream.abort(new Error('this node is stopping'))
    using slot = this.#streams.take(from)
    const samePeerClient = [...this.#clients].find((client) => client.from === from)
    const responseSlots = samePeerClient?.responseSlots ?? new Semaphore(MAX_RESPONSES_PER_PEER)
    const closed = new AbortController()
    stream.addEventListener('close', () => closed.abort(), { once: true })
    const abort = (): void => stream.abort(new Error('no request arrived'))
    using firstRequestTimer = setTimeout(abort, FIRST_REQUEST_TIMEOUT_MS).unref()
    using idleTimer = setTimeout(abort, IDLE_TIMEOUT_MS).unref()
    const onActivity = (): void => {
      clearTimeout(firstRequestTimer)
      idleTimer.refresh()
    }
    const hasSlot = slot !== undefined
    const client: Client = { from, hasSlot, responseSlots, onActivity, closed: closed.signal, sending: new Set() }
    this.#clients.add(client)
    using _ = addAbortListener(this.#stopping.signal, () => stream.abort(new Error('this node is stopping')))
    try {
      await readFrames(stream, { maxBytes: MAX_REQUEST_BYTES, withinMs: REQUEST_TIMEOUT_MS }, async (frame) => {
        // Reset the timeouts first: finding an archive can take long if it has to be assembled from a patch.
        onActivity()
        await this.#respond(stream, client, frame)
        onActivity()
      })
      await stream.close()
    } catch (error) {
      stream.abort(error as Error)
    } finally {
      this.#clients.delete(client)
    }
  }

  /**
   * Whether a file may still be in transit. Delivery is certain only when the peer closes the stream, which it does
   * only once it has all that it asked for.
   */
  isSending(address: Digest): boolean {
    return [...this.#clients].some(({ sending }) => sending.has(address))
  }

  /** Aborts all responses. */
  stop(): void {
    this.#stopping.abort()
  }

  async #respond(stream: Stream, client: Client, frame: Uint8Array): Promise<void> {
    const { from } = client
    const { signal } = this.#stopping
    let request: BlobRequest
    let holding: ServedBlob
    let reply: Uint8Array
    try {
      if (!client.hasSlot) throw new BlobError(BlobErrorCode.busy, 'too many concurrent streams')
      request = decodeRequest(frame)
      holding = await this.#options.find(from, request)
      client.onActivity()
      reply = encodeReply({
        manifest: request.manifest ? (await holding.manifest()).bytes : new Uint8Array(0),
        have: request.have ? (await holding.bitfield()).bytes : new Uint8Array(0),
        links: (await holding.links?.(request.links ?? [])) ?? []
      })
    } catch (cause) {
      const error = blobReadError(cause)
      await sendAll(stream, framed(encodeReply({ code: error.code, message: error.message })), signal)
      if (client.hasSlot && !FINAL_CODES.includes(error.code)) return
      // Reported once per stream. To retry, the peer must open a new stream.
      this.#options.onRefused?.(from, error)
      await stream.close()
      throw error
    }
    if (request.chunks.length === 0) return await sendAll(stream, framed(reply), signal)
    await this.#enqueue(client, async () => {
      await sendAll(stream, framed(reply), signal)
      for await (const bytes of sendChunks(holding, request.chunks)) {
        await sendAll(stream, bytes, signal)
        client.onActivity()
        client.sending.add(request.address)
        this.#options.onSent?.(request, bytes.length)
      }
    })
  }

  /** Acquires a per-peer slot and then a global one, so that a peer with many requests delays only itself. */
  async #enqueue({ responseSlots, closed }: Client, work: () => Promise<void>): Promise<void> {
    const acquired: Semaphore[] = []
    try {
      for (const semaphore of [responseSlots, this.#globalResponseSlots]) {
        if (!(await semaphore.acquire(1, IDLE_TIMEOUT_MS, closed)))
          throw new Error('the request timed out in the queue')
        acquired.push(semaphore)
      }
      await work()
    } finally {
      for (const semaphore of acquired) semaphore.release()
    }
  }
}

interface Client {
  from: PeerId
  /** False for a stream beyond the limits. */
  hasSlot: boolean
  /** Limits concurrent responses. Shared by all streams of a peer. */
  responseSlots: Semaphore
  /** Resets the stream's timeouts. Must be called on any activity. */
  onActivity: () => void
  /** Aborts when the stream is closed. */
  closed: AbortSignal
  /** The addresses of the blobs whose chunks this stream has sent. */
  sending: Set<Digest>
}

function framed(reply: Uint8Array): ReturnType<typeof encode.single> {
  return encode.single(reply, { maxDataLength: MAX_REPLY_BYTES })
}
