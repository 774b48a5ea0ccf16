/** The types of `fetchBlob` (`fetch.ts`): its options and its events. */
import type { Digest } from '../../../protocol/messages/messages.ts'
import type { BlobSource, ChunkTarget } from './source.ts'
import type { Manifest } from './manifest.ts'

/** An event of a fetch. Indices are those of the manifest. */
export type FetchEvent =
  /** A chunk was verified and written. Not emitted for chunks that were already present. */
  | { type: 'chunk'; index: number; sizeBytes: number; source: string }
  /** A file is complete. Also emitted for empty files, and for those that were already complete. */
  | { type: 'file'; file: number }
  /** A source sent corrupt data and is not used again. `got` is the digest of that data. */
  | { type: 'banned'; source: string; index: number; expected: Digest; got: Digest }
  /** A source disconnected or is too slow. It is retried later unless `isFinal`. */
  | { type: 'dropped'; source: string; reason: string; isFinal: boolean }

export interface FetchOptions {
  manifest: Manifest
  /**
   * The address to request from the sources.
   * @default the manifest's digest. An unnamed single file is addressed by its content digest instead.
   */
  address?: Digest
  sources: readonly BlobSource[]
  /** Receives the verified chunks: a `CachedBlob` or a `FileTarget`. Chunks that it has are not requested. */
  into: ChunkTarget
  /** Called in order, and never before `fetchBlob` has returned. */
  onEvent?: ((event: FetchEvent) => void) | undefined
  /** Aborts the fetch. `BlobFetch.done` then rejects with the signal's reason. */
  signal?: AbortSignal
  /** Monotonic clock, for tests. */
  monoMs?: () => number
}

/** The state of one source. */
export interface SourceProgress {
  id: string
  /** Verified bytes from this source. */
  bytes: number
  state: 'active' | 'waiting' | 'banned' | 'gone'
}

export interface FetchProgress {
  /** Bytes that are verified and written, including those from before the fetch. */
  haveBytes: number
  /** Bytes that arrived over the network, including corrupt and duplicate ones. */
  receivedBytes: number
  sources: SourceProgress[]
}
