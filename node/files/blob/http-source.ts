/** A source that reads another member's blobs over the job's mesh, using plain HTTP with keep-alive. */
import { addAbortListener } from 'node:events'
import type { Socket } from 'node:net'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { ByteReader } from './byte-reader.ts'
import { sourceError } from './errors.ts'
import { MeshConnection } from './mesh-connection.ts'
import { MAX_ENCODED_BYTES, MAX_MANIFEST_BYTES } from './manifest.ts'
import type { BlobSource, ReceivedChunk, WantedChunk } from './source.ts'
import { PEER_LIMITS, receiveChunks, peerReplyError, writeRanges } from './wire.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import { tryParseJsonObject, stringOrEmpty } from '../../core/text/json.ts'

/**
 * Other responses keep arriving while one is verified, so more connections would not be faster over a single tunnel.
 */
const MAX_CONNECTIONS = 4
/** The timeout for getting a free connection. It is the maximum timer value, because the fetch has its own timeouts. */
const SLOT_WAIT_MS = 2 ** 31 - 1
const MAX_ERROR_BYTES = 4096

export interface HttpSourceOptions {
  /** Peer id of the member. */
  id: string
  /** Whether the member has all chunks, see `BlobSource`. */
  isComplete?: boolean
  /** Connects to the member's job API: `connect(name, port, host)` of `node/machine/privileged`. */
  connect: () => Promise<Socket>
  /** Additional headers for each request. */
  headers?: () => Record<string, string>
}

/** Close it after use: its connections keep the job's namespace alive. */
export class HttpSource implements BlobSource {
  readonly id: string
  readonly isComplete: boolean
  readonly limits = { ...PEER_LIMITS, requests: MAX_CONNECTIONS }
  #connect: () => Promise<Socket>
  #slots = new Semaphore(MAX_CONNECTIONS)
  #connections = new Set<MeshConnection>()
  #idleConnections: MeshConnection[] = []
  #isClosed = false
  #headers: () => Record<string, string>

  constructor({ id, isComplete = false, connect, headers = () => ({}) }: HttpSourceOptions) {
    this.#headers = headers
    this.id = id
    this.isComplete = isComplete
    this.#connect = connect
  }

  async manifest(address: Digest, signal: AbortSignal): Promise<Uint8Array> {
    return await this.#getBody(`/blob/${address}/manifest`, MAX_ENCODED_BYTES, signal)
  }

  async have(address: Digest, signal: AbortSignal): Promise<Uint8Array> {
    return await this.#getBody(`/blob/${address}/have`, MAX_MANIFEST_BYTES, signal)
  }

  async *read(address: Digest, chunks: readonly WantedChunk[], signal: AbortSignal): AsyncGenerator<ReceivedChunk> {
    const path = `/blob/${address}/chunks?ranges=${writeRanges(chunks.map(({ index }) => index))}`
    yield* this.#request(path, signal, (reader) => receiveChunks(reader, chunks, this.id))
  }

  close(): void {
    this.#isClosed = true
    for (const connection of this.#connections) connection.close()
  }

  async #getBody(path: string, maxBytes: number, signal: AbortSignal): Promise<Uint8Array> {
    const [bytes] = await Array.fromAsync(
      this.#request(path, signal, async function* (reader) {
        yield await reader.all(maxBytes)
      })
    )
    return bytes!
  }

  /** Sends a request, and yields the values that `read` parses from the response. */
  async *#request<T>(
    path: string,
    signal: AbortSignal,
    read: (reader: ByteReader) => AsyncIterable<T>
  ): AsyncGenerator<T> {
    if (!(await this.#slots.acquire(1, SLOT_WAIT_MS, signal))) throw signal.reason
    let connection: MeshConnection | undefined
    using _ = addAbortListener(signal, () => connection?.close())
    try {
      connection = this.#takeIdle() ?? (await this.#openConnection(signal))
      signal.throwIfAborted()
      const { status, body } = await connection.get(path, this.#headers())
      const reader = new ByteReader(body)
      if (status !== 200) {
        const { code, message } = tryParseJsonObject(await reader.all(MAX_ERROR_BYTES)) ?? {}
        throw peerReplyError(stringOrEmpty(code), stringOrEmpty(message) || `status ${status}`, this.id)
      }
      yield* read(reader)
      // Read the response to its end, so that the connection can be reused.
      await reader.end()
    } catch (error) {
      throw sourceError(error, this.id, signal)
    } finally {
      this.#release(connection)
    }
  }

  /** Keeps a connection for the next request, or closes it. */
  #release(connection: MeshConnection | undefined): void {
    if (connection?.isFree === true && !this.#isClosed) {
      connection.clearIdleTimeout()
      this.#idleConnections.push(connection)
    } else connection?.close()
    this.#slots.release()
  }

  #takeIdle(): MeshConnection | undefined {
    for (let next = this.#idleConnections.pop(); next !== undefined; next = this.#idleConnections.pop())
      if (next.isFree) return next
    return undefined
  }

  /** Opens a connection. Rejects as soon as the signal aborts, and closes a connection that completes later. */
  async #openConnection(signal: AbortSignal): Promise<MeshConnection> {
    const connecting = this.#connect().then((socket) => {
      const connection = new MeshConnection(socket, (closed) => this.#connections.delete(closed))
      this.#connections.add(connection)
      if (this.#isClosed || signal.aborted) connection.close()
      return connection
    })
    return await unlessAborted(connecting, signal)
  }
}
