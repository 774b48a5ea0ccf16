/** A peer that chunks can be fetched from, whatever the transport. */
import type { Digest } from '../../../protocol/messages/messages.ts'
import { Bitfield } from './bitfield.ts'
import { returnBuffer, takeBuffer } from './buffer-pool.ts'
import type { Chunk, Manifest } from './manifest.ts'

/** A chunk to read, with the size that it must have. */
export interface WantedChunk extends Pick<Chunk, 'index' | 'length'> {
  /** Only for `WebSource`, which can read a part of a chunk. */
  skipBytes?: number
}

/** A chunk that has arrived and is not verified. `bytes` is undefined if the source does not have it. */
export interface ReceivedChunk {
  index: number
  bytes: Uint8Array<ArrayBuffer> | undefined
}

/**
 * A peer that may have a blob. `address` is the digest of a manifest, or of a file without a name. All methods reject
 * with `BlobError` (`refused`, `gone`, `busy`, `cut`, `malformed`) or the signal's reason, and support concurrent
 * calls.
 */
export interface BlobSource {
  /** Peer id, for errors and events. */
  readonly id: string
  /**
   * Whether the source is known to have all chunks, as the owner of a blob does. Its bitfield is then not requested.
   * @default false
   */
  readonly isComplete?: boolean
  /** Why it sends nothing at the moment, if the requests wait for something. */
  readonly waitsFor?: string | undefined
  /** Whether its last failure was a connection that stayed silent. */
  readonly hasTimedOut?: boolean
  /** The encoded manifest, not verified. */
  manifest(address: Digest, signal: AbortSignal): Promise<Uint8Array>
  /** The bytes of its current bitfield. */
  have(address: Digest, signal: AbortSignal): Promise<Uint8Array>
  /** Chunks in the order of the request, each as soon as it is complete. */
  read(address: Digest, chunks: readonly WantedChunk[], signal: AbortSignal): AsyncIterable<ReceivedChunk>
  /** See `Holding`. */
  links?(address: Digest, files: readonly number[], signal: AbortSignal): Promise<string[]>
  /** Releases its connections. Idempotent. */
  close?(): void
}

/** A blob, complete or in part, that others can read. */
export interface Holding {
  /** The manifest. For a file without a name it is made at the first call, which may read the whole file. */
  manifest(): Promise<Manifest>
  /** The chunks that are here now. */
  bitfield(): Bitfield | Promise<Bitfield>
  /**
   * One chunk in memory that nobody else uses, or undefined if it is not here. The reader verifies it. Rejects with
   * `changed` if the file no longer matches the manifest.
   */
  read(index: number): Promise<Uint8Array | undefined>
  /** URLs from which these files can be downloaded for a while, if they are in a bucket or on a web server. */
  links?(files: readonly number[]): Promise<string[]>
}

/** Receives the verified chunks of a fetch. */
export interface ChunkTarget {
  /** The chunks that are there, verified by whoever wrote them. */
  readonly have: Bitfield
  /**
   * Called once for each chunk with verified bytes, in any order and several at a time. The caller uses the buffer
   * again when this has resolved. Rejects with `disk-full`.
   */
  write(index: number, bytes: Uint8Array): Promise<void>
}

/** A source for blobs on this node, since a node cannot dial itself. */
export class LocalSource implements BlobSource {
  readonly id: string
  readonly isComplete: boolean
  #find: (address: Digest) => Promise<Holding>

  /** `find` rejects with `BlobError` if the blob is not here. */
  constructor(id: string, find: (address: Digest) => Promise<Holding>, isComplete = false) {
    this.id = id
    this.isComplete = isComplete
    this.#find = find
  }

  async manifest(address: Digest): Promise<Uint8Array> {
    return (await (await this.#find(address)).manifest()).bytes
  }

  async have(address: Digest): Promise<Uint8Array> {
    return (await (await this.#find(address)).bitfield()).copy().bytes
  }

  async *read(address: Digest, chunks: readonly WantedChunk[]): AsyncGenerator<ReceivedChunk> {
    const holding = await this.#find(address)
    for (const { index } of chunks)
      yield { index, bytes: (await holding.read(index)) as Uint8Array<ArrayBuffer> | undefined }
  }
}

/** The longest download of one chunk, and for how long a slow one is kept. */
const READ_MS = 60_000
/** A provider may have given up its stream during a download that takes longer. */
const SLOW_MS = 10_000

/**
 * A data set that its job's owner does not have: a list of files, which providers fetch from a hub. If not everybody can get
 * them there, since it is the hub of a company or the model is gated, this node passes them on to the providers that need it.
 */
export class ListedSet implements Holding {
  readonly #manifest: Manifest
  readonly #hub: BlobSource | undefined
  /** By chunk. If each request started its own download, no chunk of a slow server would ever arrive in time. */
  readonly #downloads = new Map<number, Promise<Uint8Array | undefined>>()

  /** @param hub where files come from if a provider asks for them */
  constructor(manifest: Manifest, hub?: BlobSource) {
    this.#manifest = manifest
    this.#hub = hub
  }

  async manifest(): Promise<Manifest> {
    return this.#manifest
  }

  bitfield(): Bitfield {
    const { length } = this.#manifest.chunks
    return this.#hub === undefined ? new Bitfield(length) : Bitfield.full(length)
  }

  async read(index: number): Promise<Uint8Array | undefined> {
    const bytes = await (this.#downloads.get(index) ?? this.#start(index))
    if (bytes === undefined) return undefined
    // Each reader owns what it gets.
    const copy = takeBuffer(bytes.length)
    copy.set(bytes)
    return copy
  }

  #start(index: number): Promise<Uint8Array | undefined> {
    const slowMonoMs = performance.now() + SLOW_MS
    const download = this.#download(index)
    const forget = (bytes?: Uint8Array): void => {
      this.#downloads.delete(index)
      // By then, all readers have their copies.
      if (bytes !== undefined) setImmediate(returnBuffer, bytes)
    }
    this.#downloads.set(index, download)
    download.then(
      (bytes) => (performance.now() < slowMonoMs ? forget(bytes) : void setTimeout(forget, READ_MS, bytes).unref()),
      () => forget()
    )
    return download
  }

  async #download(index: number): Promise<Uint8Array | undefined> {
    const { digest, chunks } = this.#manifest
    const { length } = chunks[index]!
    for await (const { bytes } of this.#hub?.read(digest, [{ index, length }], AbortSignal.timeout(READ_MS)) ?? [])
      return bytes
    return undefined
  }
}
