/** Transport-independent interfaces for fetching and serving blob chunks. */
import type { Digest } from '../../../protocol/messages/messages.ts'
import { Bitfield } from './bitfield.ts'
import { returnBuffer, takeBuffer } from './buffer-pool.ts'
import type { Chunk, Manifest } from './manifest.ts'

/** A chunk to read, with its expected size. */
export interface WantedChunk extends Pick<Chunk, 'index' | 'length'> {
  /** Only for `WebSource`, which can read a part of a chunk. */
  skipBytes?: number
}

/** A chunk that has arrived and is not verified. `bytes` is undefined if the source does not have it. */
export interface ReceivedChunk {
  index: number
  bytes: Uint8Array<ArrayBuffer> | undefined
}

/** How much a source can be asked for at once. Within these limits, its measured throughput decides. */
export interface RequestLimits {
  /** Concurrent requests. */
  requests: number
  /** Chunks in one request. */
  chunks: number
  /** What may be pending before anything has arrived. Two chunks always may. */
  firstWindowBytes: number
}

/** For a server, where each request takes a connection, and each file a round trip. */
export const DEFAULT_LIMITS: RequestLimits = { requests: 4, chunks: 4, firstWindowBytes: 0 }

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
  /** @default DEFAULT_LIMITS */
  readonly limits?: RequestLimits
  /** The reason why its requests are currently blocked, if they are. */
  readonly waitsFor?: string | undefined
  /** Whether its last failure was an idle timeout. */
  readonly hasTimedOut?: boolean
  /** The encoded manifest, not verified. */
  manifest(address: Digest, signal: AbortSignal): Promise<Uint8Array>
  /** The bytes of its current bitfield. */
  have(address: Digest, signal: AbortSignal): Promise<Uint8Array>
  /** Chunks in the order of the request, each as soon as it is complete. */
  read(address: Digest, chunks: readonly WantedChunk[], signal: AbortSignal): AsyncIterable<ReceivedChunk>
  /** Download URLs for files. See `ServedBlob`. */
  links?(address: Digest, files: readonly number[], signal: AbortSignal): Promise<string[]>
  /** Releases its connections. Idempotent. */
  close?(): void
}

/** A complete or partial blob that this node can serve. */
export interface ServedBlob {
  /** The manifest. For an unnamed single file it is built on the first call, which may read the whole file. */
  manifest(): Promise<Manifest>
  /** The chunks that are currently present. */
  bitfield(): Bitfield | Promise<Bitfield>
  /**
   * Returns one chunk in a buffer that the caller owns, or undefined if it is not present. The receiver verifies it.
   * Rejects with `changed` if the file no longer matches the manifest.
   */
  read(index: number): Promise<Uint8Array | undefined>
  /** Temporary download URLs for these files, if they are in a bucket or on a web server. */
  links?(files: readonly number[]): Promise<string[]>
}

/** Receives the verified chunks of a fetch. */
export interface ChunkTarget {
  /** The chunks that are present. They were verified before they were written. */
  readonly have: Bitfield
  /**
   * Called once for each verified chunk, concurrently and in any order. The caller reuses the buffer once this
   * resolves. Rejects with `disk-full`.
   */
  write(index: number, bytes: Uint8Array): Promise<void>
}

/** A source for blobs on this node, since a node cannot dial itself. */
export class LocalSource implements BlobSource {
  readonly id: string
  readonly isComplete: boolean
  #find: (address: Digest) => Promise<ServedBlob>

  /** `find` rejects with `BlobError` if the blob is not here. */
  constructor(id: string, find: (address: Digest) => Promise<ServedBlob>, isComplete = false) {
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

/** The timeout for downloading one chunk, and how long the result of a slow download is cached. */
const READ_TIMEOUT_MS = 60_000
/** A download that takes longer counts as slow: the provider that requested it may have timed out. */
const SLOW_DOWNLOAD_MS = 10_000

/**
 * A dataset for which the requester has only the manifest, because providers download the files from a model hub. If
 * the hub is private or the model is gated, this node proxies the files to the providers that need them.
 */
export class RemoteDataset implements ServedBlob {
  readonly #manifest: Manifest
  readonly #hub: BlobSource | undefined
  /**
   * Shared downloads, keyed by chunk index. If each request started its own, no chunk from a slow server would ever
   * arrive in time.
   */
  readonly #downloads = new Map<number, Promise<Uint8Array | undefined>>()

  /** @param hub the source from which to proxy files that providers request */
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
    // Each caller gets its own copy.
    const copy = takeBuffer(bytes.length)
    copy.set(bytes)
    return copy
  }

  #start(index: number): Promise<Uint8Array | undefined> {
    const slowAfterMonoMs = performance.now() + SLOW_DOWNLOAD_MS
    const download = this.#download(index)
    const forget = (bytes?: Uint8Array): void => {
      this.#downloads.delete(index)
      // By then, all readers have their copies.
      if (bytes !== undefined) setImmediate(returnBuffer, bytes)
    }
    this.#downloads.set(index, download)
    download.then(
      (bytes) =>
        performance.now() < slowAfterMonoMs ? forget(bytes) : void setTimeout(forget, READ_TIMEOUT_MS, bytes).unref(),
      () => forget()
    )
    return download
  }

  async #download(index: number): Promise<Uint8Array | undefined> {
    const { digest, chunks } = this.#manifest
    const { length } = chunks[index]!
    const reply = this.#hub?.read(digest, [{ index, length }], AbortSignal.timeout(READ_TIMEOUT_MS))
    // Leaving a reply early would abort its stream, and with it the downloads of other chunks.
    const [chunk] = await Array.fromAsync(reply ?? [])
    return chunk?.bytes
  }
}
