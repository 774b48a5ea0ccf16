/** Serves blobs over streams of `/swarm/blob/1.0.0`. `find` decides who may have what. */
import { addAbortListener } from 'node:events'
import type { Stream } from '@libp2p/interface'
import { encode } from 'it-length-prefixed'
import type { Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { Slots } from '../../core/slots.ts'
import { readFrames, sendAll } from '../../network/p2p/frames.ts'
import { type BlobError, BlobErrorCode, unreadable } from './errors.ts'
import type { Holding } from './source.ts'
import { type BlobRequest, decodeRequest, encodeReply, MAX_REPLY_BYTES, MAX_REQUEST_BYTES, sendChunks } from './wire.ts'

/** Most streams that are served at the same time, for one peer and for all. */
const MAX_PER_PEER = 16
const MAX_STREAMS = 256
/**
 * Most answers with chunks at the same time, for one peer and for all. Each has two chunks in memory; the others wait.
 */
const MAX_ANSWERS_PER_PEER = 8
const MAX_ANSWERS = 64
/** Time until a stream's first answer. Peers without rights must not occupy streams for longer. */
const FIRST_ANSWER_MS = 10_000
/** Time from the first to the last byte of a request, and longest silence between two requests. */
const REQUEST_MS = 10_000
const IDLE_MS = 120_000

/**
 * A refusal with one of these codes ends the stream. After others the peer may ask again: a member that has nothing yet
 * may get it later.
 */
const FINAL_CODES: readonly BlobErrorCode[] = [BlobErrorCode.refused, BlobErrorCode.malformed, BlobErrorCode.changed]

export interface BlobServerOptions {
  /**
   * Finds what a peer may have. Rejects with `refused` if the peer has no right to it, whether or not it exists, so
   * that strangers cannot tell. Rejects with `gone` if it is not here.
   */
  find: (from: PeerId, request: BlobRequest) => Promise<Holding>
  /** Called with the bytes of each chunk that was sent. */
  onSent?: (request: BlobRequest, bytes: number) => void
  /** Called at most once for each stream, and never for `gone`. */
  onRefused?: (from: PeerId, error: BlobError) => void
}

/** `serve` never rejects, whatever a peer sends. */
export class BlobServer {
  #options: BlobServerOptions
  #streams = new Slots(MAX_PER_PEER, MAX_STREAMS)
  #clients = new Set<Client>()
  #answers = new Semaphore(MAX_ANSWERS)
  #stopping = new AbortController()

  constructor(options: BlobServerOptions) {
    this.#options = options
  }

  async serve(stream: Stream, from: PeerId): Promise<void> {
    using slot = this.#stopping.signal.aborted ? undefined : this.#streams.take(from)
    if (slot === undefined) {
      stream.abort(new Error('too many concurrent streams'))
      return
    }
    const earlier = [...this.#clients].find((client) => client.from === from)
    const answers = earlier?.answers ?? new Semaphore(MAX_ANSWERS_PER_PEER)
    const closed = new AbortController()
    stream.addEventListener('close', () => closed.abort(), { once: true })
    const abort = (): void => stream.abort(new Error('no request arrived'))
    using first = setTimeout(abort, FIRST_ANSWER_MS).unref()
    using idle = setTimeout(abort, IDLE_MS).unref()
    const onUse = (): void => {
      clearTimeout(first)
      idle.refresh()
    }
    const client: Client = { from, answers, onUse, closed: closed.signal, sending: new Set() }
    this.#clients.add(client)
    using _ = addAbortListener(this.#stopping.signal, () => stream.abort(new Error('this node is stopping')))
    try {
      await readFrames(stream, { maxBytes: MAX_REQUEST_BYTES, withinMs: REQUEST_MS }, async (frame) => {
        // Finding a file can take long, if it has to be assembled.
        onUse()
        await this.#answer(stream, client, frame)
        onUse()
      })
      await stream.close()
    } catch (error) {
      stream.abort(error as Error)
    } finally {
      this.#clients.delete(client)
    }
  }

  /**
   * Whether bytes of a file may still be on their way. What was sent has arrived for certain only when the peer closes the
   * stream, which it does once it has the file.
   */
  isSending(address: Digest): boolean {
    return [...this.#clients].some(({ sending }) => sending.has(address))
  }

  /** Ends all answers. */
  stop(): void {
    this.#stopping.abort()
  }

  async #answer(stream: Stream, client: Client, frame: Uint8Array): Promise<void> {
    const { from } = client
    const { signal } = this.#stopping
    let request: BlobRequest
    let holding: Holding
    let reply: Uint8Array
    try {
      request = decodeRequest(frame)
      holding = await this.#options.find(from, request)
      client.onUse()
      reply = encodeReply({
        manifest: request.manifest ? (await holding.manifest()).bytes : new Uint8Array(0),
        have: request.have ? (await holding.bitfield()).bytes : new Uint8Array(0),
        links: (await holding.links?.(request.links ?? [])) ?? []
      })
    } catch (cause) {
      const error = unreadable(cause)
      await sendAll(stream, framed(encodeReply({ code: error.code, message: error.message })), signal)
      if (!FINAL_CODES.includes(error.code)) return
      // Reported once. To ask again, the peer needs another stream.
      this.#options.onRefused?.(from, error)
      await stream.close()
      throw error
    }
    if (request.chunks.length === 0) return await sendAll(stream, framed(reply), signal)
    await this.#enqueue(client, async () => {
      await sendAll(stream, framed(reply), signal)
      for await (const bytes of sendChunks(holding, request.chunks)) {
        await sendAll(stream, bytes, signal)
        client.onUse()
        client.sending.add(request.address)
        this.#options.onSent?.(request, bytes.length)
      }
    })
  }

  /** Waits for a free place of the peer and then for one of all. A peer that asks for much only waits for itself. */
  async #enqueue({ answers, closed }: Client, work: () => Promise<void>): Promise<void> {
    const acquired: Semaphore[] = []
    try {
      for (const semaphore of [answers, this.#answers]) {
        if (!(await semaphore.acquire(1, IDLE_MS, closed))) throw new Error('the request timed out in the queue')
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
  /** All streams of a peer share it. */
  answers: Semaphore
  /** To be called for each sign of life, or the stream is aborted. */
  onUse: () => void
  /** Aborts when the stream is closed. */
  closed: AbortSignal
  /** Files of which this stream has carried chunks. */
  sending: Set<Digest>
}

function framed(reply: Uint8Array): ReturnType<typeof encode.single> {
  return encode.single(reply, { maxDataLength: MAX_REPLY_BYTES })
}
