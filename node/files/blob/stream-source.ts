/**
 * A source that reads a peer's blobs over libp2p. Requests are pipelined on one stream, and the replies arrive in the
 * same order.
 */
import { addAbortListener } from 'node:events'
import type { Stream } from '@libp2p/interface'
import { encode } from 'it-length-prefixed'
import type { Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { isOutdated } from '../../network/p2p/direct/direct.ts'
import { chunks as piecesOf } from '../../network/p2p/frames.ts'
import { ByteReader } from './byte-reader.ts'
import { BlobError, BlobErrorCode, sourceError } from './errors.ts'
import type { BlobSource, ReceivedChunk, WantedChunk } from './source.ts'
import {
  type BlobReply,
  type BlobRequest,
  type BlobScope,
  decodeReply,
  encodeRequest,
  MAX_REPLY_BYTES,
  PEER_LIMITS,
  receiveChunks
} from './wire.ts'
import { Queue } from '../../core/queues.ts'

/** The stream is aborted if a reply is pending and the peer sends nothing for this long. */
const STALL_TIMEOUT_MS = 20_000
/** A peer allows only a few streams at once, so one without requests is closed after this long. */
const IDLE_CLOSE_MS = 5_000

export interface StreamSourceOptions {
  peer: PeerId
  /** Whether the peer has all chunks, see `BlobSource`. */
  isComplete?: boolean
  scope: BlobScope
  /** Opens a stream of `/swarm/blob/1.0.0` to the peer: `P2p.openBlobStream`. */
  open: (peer: PeerId, signal: AbortSignal) => Promise<Stream>
}

/** An open stream. */
interface Connection {
  stream: Stream
  reader: ByteReader
  /** Replies are read in the order of the requests. */
  replies: Queue
  /** The number of requests that await a reply. */
  pending: number
  stall: NodeJS.Timeout
  idle: NodeJS.Timeout
}

/** The stream is closed when it is idle, or if a reply is not read to its end. The next request opens another. */
export class StreamSource implements BlobSource {
  readonly id: PeerId
  readonly isComplete: boolean
  readonly limits = PEER_LIMITS
  #options: StreamSourceOptions
  #connection: Promise<Connection> | undefined
  #stream: Stream | undefined

  constructor(options: StreamSourceOptions) {
    this.id = options.peer
    this.isComplete = options.isComplete ?? false
    this.#options = options
  }

  async manifest(address: Digest, signal: AbortSignal): Promise<Uint8Array> {
    return (await this.#send({ ...this.#baseRequest(address), manifest: true }, signal)).manifest
  }

  async have(address: Digest, signal: AbortSignal): Promise<Uint8Array> {
    return (await this.#send({ ...this.#baseRequest(address), have: true }, signal)).have
  }

  async links(address: Digest, files: readonly number[], signal: AbortSignal): Promise<string[]> {
    return (await this.#send({ ...this.#baseRequest(address), links: [...files] }, signal)).links ?? []
  }

  async *read(address: Digest, chunks: readonly WantedChunk[], signal: AbortSignal): AsyncGenerator<ReceivedChunk> {
    const request = { ...this.#baseRequest(address), chunks: chunks.map(({ index }) => index) }
    for await (const reply of this.#exchange(request, signal)) yield* receiveChunks(reply.reader, chunks, this.id)
  }

  /** Closes the stream. The next request opens another. */
  close(): void {
    void this.#connection?.then(
      ({ stream }) => void stream.close().catch(() => {}),
      () => {}
    )
    this.#connection = undefined
    this.#stream = undefined
  }

  #baseRequest(address: Digest): BlobRequest {
    return { ...this.#options.scope, address, manifest: false, have: false, chunks: [] }
  }

  async #send(request: BlobRequest, signal: AbortSignal): Promise<BlobReply> {
    let response: BlobReply | undefined
    // The loop runs to its end, since leaving it early would close the stream.
    for await (const { reply } of this.#exchange(request, signal)) response = reply
    if (response === undefined) throw new BlobError(BlobErrorCode.cut, `${this.id} did not answer`)
    return response
  }

  /**
   * Sends a request and yields its reply once, with the reader positioned just after it. The caller must read the
   * chunks that follow before resuming the generator.
   */
  async *#exchange(
    request: BlobRequest,
    signal: AbortSignal
  ): AsyncGenerator<{ reply: BlobReply; reader: ByteReader }> {
    signal.throwIfAborted()
    const connection = await this.#open(signal)
    signal.throwIfAborted()
    const earlierRepliesRead = connection.replies.idle()
    const replyRead = Promise.withResolvers<void>()
    void connection.replies.run(() => replyRead.promise)
    using _ = addAbortListener(signal, () => connection.stream.abort(new Error('no longer wanted')))
    let isReplyConsumed = false
    try {
      if (connection.pending++ === 0) connection.stall.refresh()
      connection.stream.send(encode.single(encodeRequest(request)))
      await earlierRepliesRead
      connection.stall.refresh()
      const frame = await connection.reader.frame(MAX_REPLY_BYTES)
      isReplyConsumed = true
      const reply = decodeReply(frame, this.id)
      isReplyConsumed = false
      yield { reply, reader: connection.reader }
      isReplyConsumed = true
    } catch (error) {
      throw sourceError(error, this.id, signal)
    } finally {
      connection.pending -= 1
      connection.idle.refresh()
      if (!isReplyConsumed) connection.stream.abort(new Error('the reply was not read to its end'))
      replyRead.resolve()
    }
  }

  #open(signal: AbortSignal): Promise<Connection> {
    // Move the rest of a long transfer to a direct connection once there is one. Pending replies still arrive on the
    // old stream.
    if (this.#stream !== undefined && isOutdated(this.#stream)) this.close()
    if (this.#connection !== undefined) return this.#connection
    const connection = this.#dial(signal)
    const forget = (): void => {
      if (this.#connection === connection) this.#connection = undefined
    }
    this.#connection = connection
    connection.then(({ stream }) => {
      // libp2p updates its peer store before it returns a stream. On a busy machine, the stream can be closed by then.
      if (stream.status !== 'open') return forget()
      if (this.#connection === connection) this.#stream = stream
      stream.addEventListener('close', forget)
    }, forget)
    return connection
  }

  async #dial(signal: AbortSignal): Promise<Connection> {
    const { open, peer } = this.#options
    const stream = await open(peer, signal).catch((cause: unknown) => {
      signal.throwIfAborted()
      const error = cause as Error & { cause?: Error }
      const isBusy = error.cause?.name === 'TooManyOutboundProtocolStreamsError'
      throw new BlobError(isBusy ? BlobErrorCode.busy : BlobErrorCode.unavailable, error.message, { cause })
    })
    const onStall = (): void => {
      if (connection.pending > 0) stream.abort(new Error(`no data received for ${STALL_TIMEOUT_MS / 1000} s`))
    }
    const onIdle = (): void => {
      if (connection.pending === 0 && this.#stream === stream) this.close()
    }
    const connection: Connection = {
      stream,
      reader: new ByteReader(piecesOf(stream), () => connection.stall.refresh()),
      replies: new Queue(),
      pending: 0,
      stall: setTimeout(onStall, STALL_TIMEOUT_MS).unref(),
      idle: setTimeout(onIdle, IDLE_CLOSE_MS).unref()
    }
    stream.addEventListener('close', () => {
      clearTimeout(connection.stall)
      clearTimeout(connection.idle)
    })
    return connection
  }
}
