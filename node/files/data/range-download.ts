/**
 * Downloads individual ranges of a dataset. Tries the hub first, then the requester, then members that have the whole
 * dataset.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { ChunkRange } from '../blob/cached-ranges.ts'
import { BlobError, BlobErrorCode, isTransient, sourceError } from '../blob/errors.ts'
import { sha256Sync } from '../blob/file-io.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { type ArrivingSetOptions, ORIGIN_STALL_TIMEOUT_MS, DATA_STALL_TIMEOUT_MS } from './arriving-set.ts'

const RETRY_MS = 200
const MAX_RETRY_MS = 15_000
/** After a failure, a source is deprioritized for this multiple of the failed request's duration. */
const PENALTY_FACTOR = 10

type Options = Pick<ArrivingSetOptions, 'hub' | 'sources' | 'requester' | 'signal' | 'onBadSource'>

/** A downloaded range. It contains at least the requested bytes. */
interface Downloaded {
  range: ChunkRange
  bytes: Uint8Array
}

/** Close it after use. It also uses sources that are added to `sources` later. */
export class RangeDownloader {
  fetchedBytes = 0
  fromMembersBytes = 0
  readonly #manifest: Manifest
  readonly #options: Options
  readonly #hub: BlobSource | undefined
  readonly #failures = new Map<BlobSource, { error: Error; untilMonoMs: number }>()

  constructor(manifest: Manifest, options: Options) {
    this.#manifest = manifest
    this.#options = options
    this.#hub = manifest.hub === undefined ? undefined : options.hub?.(manifest)
  }

  async download(range: ChunkRange): Promise<Downloaded> {
    const { signal } = this.#options
    const deadline = performance.now() + (this.#hub === undefined ? DATA_STALL_TIMEOUT_MS : ORIGIN_STALL_TIMEOUT_MS)
    for (let waitMs = RETRY_MS; ; waitMs = Math.min(MAX_RETRY_MS, 2 * waitMs)) {
      for (const source of this.#sourcesFor(range)) {
        const startMonoMs = performance.now()
        try {
          return await this.#downloadFrom(source, range)
        } catch (error) {
          signal.throwIfAborted()
          const untilMonoMs = startMonoMs + PENALTY_FACTOR * (performance.now() - startMonoMs)
          this.#failures.set(source, { error: sourceError(error, source.id), untilMonoMs })
        }
      }
      if (performance.now() > deadline || this.#sourcesFor(range).length === 0) {
        const reasons = [...this.#failures.values()].map(({ error }) => error.message).join('; ')
        throw new BlobError(BlobErrorCode.unavailable, `cannot download ${this.#pathOf(range)}: ${reasons}`)
      }
      await delay(waitMs, undefined, { signal })
    }
  }

  close(): void {
    this.#hub?.close?.()
  }

  #sourcesFor(range: ChunkRange): BlobSource[] {
    const { sources, requester } = this.#options
    // Use other members only for verifiable data, so that they cannot alter the cached weights that later jobs load.
    // GGUF counts as verifiable, because llama.cpp looks up each tensor by the hash that the member with rank 0 sends.
    const isVerifiable = this.#manifest.chunks[range.index]!.sha256 !== '' || /\.gguf$/i.test(this.#pathOf(range))
    const nodes = sources.filter(({ id }) => isVerifiable || id === requester)
    const now = performance.now()
    const penaltyOf = (source: BlobSource): number => Number((this.#failures.get(source)?.untilMonoMs ?? 0) > now)
    return [...(this.#hub === undefined ? [] : [this.#hub]), ...nodes]
      .filter((source) => !this.#failures.has(source) || isTransient(this.#failures.get(source)?.error))
      .sort((a, b) => penaltyOf(a) - penaltyOf(b))
  }

  async #downloadFrom(source: BlobSource, wanted: ChunkRange): Promise<Downloaded> {
    const { index, length, sha256: expected } = this.#manifest.chunks[wanted.index]!
    // Nodes send only whole chunks, and only a whole chunk can be checked against its digest.
    const range = source === this.#hub && expected === '' ? wanted : { index, start: 0, end: length }
    const request = { index, length: range.end - range.start, skipBytes: range.start }
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(DATA_STALL_TIMEOUT_MS)])
    const [chunk] = await Array.fromAsync(source.read(this.#manifest.digest, [request], signal))
    const bytes = chunk?.bytes
    if (bytes === undefined) {
      const code = source.isComplete === true ? BlobErrorCode.refused : BlobErrorCode.gone
      throw new BlobError(code, `${source.id} does not have it`)
    }
    this.fetchedBytes += bytes.length
    if (source !== this.#hub && source.id !== this.#options.requester) this.fromMembersBytes += bytes.length
    const got = expected === '' ? '' : sha256Sync(bytes)
    if (got === expected && bytes.length === request.length) return { range, bytes }
    this.#options.onBadSource?.({ type: 'banned', source: source.id, index, expected, got })
    throw new BlobError(BlobErrorCode.digest, `${source.id} sent corrupt data`)
  }

  #pathOf({ index }: ChunkRange): string {
    const { files, chunks } = this.#manifest
    return files[chunks[index]!.file]!.path
  }
}
