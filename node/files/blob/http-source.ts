/** A source that reads another member's blobs over the job's mesh, with plain HTTP on connections that stay open. */
import { addAbortListener } from 'node:events'
import type { Socket } from 'node:net'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { ByteReader } from './byte-reader.ts'
import { sourceError } from './errors.ts'
import { MeshConnection } from './mesh-connection.ts'
import { MAX_MANIFEST_BYTES } from './manifest.ts'
import type { BlobSource, ReceivedChunk, WantedChunk } from './source.ts'
import { receiveChunks, refusalOf, writeRanges } from './wire.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import { fieldsIn, textIn } from '../../core/text/json.ts'

/**
 * Most connections. Other answers arrive while the chunks of one are verified, so more would not be faster over one
 * tunnel.
 */
const MAX_CONNECTIONS = 4
/** Longest wait for a free connection: the longest that a timer can have, since the fetch has limits of its own. */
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
  #connect: () => Promise<Socket>
  #slots = new Semaphore(MAX_CONNECTIONS)
  #open = new Set<MeshConnection>()
  #free: MeshConnection[] = []
  #isClosed = false
  #headers: () => Record<string, string>

  constructor({ id, isComplete = false, connect, headers = () => ({}) }: HttpSourceOptions) {
    this.#headers = headers
    this.id = id
    this.isComplete = isComplete
    this.#connect = connect
  }

  async manifest(address: Digest, signal: AbortSignal): Promise<Uint8Array> {
    return await this.#all(`/blob/${address}/manifest`, MAX_MANIFEST_BYTES, signal)
  }

  async have(address: Digest, signal: AbortSignal): Promise<Uint8Array> {
    return await this.#all(`/blob/${address}/have`, MAX_MANIFEST_BYTES, signal)
  }

  async *read(address: Digest, chunks: readonly WantedChunk[], signal: AbortSignal): AsyncGenerator<ReceivedChunk> {
    const path = `/blob/${address}/chunks?ranges=${writeRanges(chunks.map(({ index }) => index))}`
    yield* this.#ask(path, signal, (reader) => receiveChunks(reader, chunks, this.id))
  }

  close(): void {
    this.#isClosed = true
    for (const connection of this.#open) connection.close()
  }

  async #all(path: string, maxBytes: number, signal: AbortSignal): Promise<Uint8Array> {
    const [bytes] = await Array.fromAsync(
      this.#ask(path, signal, async function* (reader) {
        yield await reader.all(maxBytes)
      })
    )
    return bytes!
  }

  /** Sends a request and yields what `read` makes of its answer. */
  async *#ask<T>(path: string, signal: AbortSignal, read: (reader: ByteReader) => AsyncIterable<T>): AsyncGenerator<T> {
    if (!(await this.#slots.acquire(1, SLOT_WAIT_MS, signal))) throw signal.reason
    let connection: MeshConnection | undefined
    using _ = addAbortListener(signal, () => connection?.close())
    try {
      connection = this.#takeFree() ?? (await this.#connected(signal))
      signal.throwIfAborted()
      const { status, body } = await connection.get(path, this.#headers())
      const reader = new ByteReader(body)
      if (status !== 200) {
        const { code, message } = fieldsIn(await reader.all(MAX_ERROR_BYTES)) ?? {}
        throw refusalOf(textIn(code), textIn(message) || `status ${status}`, this.id)
      }
      yield* read(reader)
      // The answer is read to its end, so that the connection can be used again.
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
      connection.rest()
      this.#free.push(connection)
    } else connection?.close()
    this.#slots.release()
  }

  #takeFree(): MeshConnection | undefined {
    for (let next = this.#free.pop(); next !== undefined; next = this.#free.pop()) if (next.isFree) return next
    return undefined
  }

  /** Connects. Rejects as soon as the signal aborts; a connection that is made after that is closed. */
  async #connected(signal: AbortSignal): Promise<MeshConnection> {
    const connecting = this.#connect().then((socket) => {
      const connection = new MeshConnection(socket, (closed) => this.#open.delete(closed))
      this.#open.add(connection)
      if (this.#isClosed || signal.aborted) connection.close()
      return connection
    })
    return await unlessAborted(connecting, signal)
  }
}
