/** Downloads single ranges of a dataset: from the hub, or else from the requester, or else from a member that has all of it. */
import { setTimeout as delay } from 'node:timers/promises'
import type { ChunkRange } from '../blob/cached-ranges.ts'
import { BlobError, BlobErrorCode, isTransient, sourceError } from '../blob/errors.ts'
import { sha256Now } from '../blob/file-io.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { type ArrivingSetOptions, OTHERS_PATIENCE_MS, PATIENCE_MS } from './arriving-set.ts'

const RETRY_MS = 200
const MAX_RETRY_MS = 15_000
/** After a failure, a source is asked last for this many times as long as the failure took. */
const PENALTY = 10

type Options = Pick<ArrivingSetOptions, 'hub' | 'sources' | 'requester' | 'signal' | 'onBadSource'>

/** At least the bytes that were asked for. */
interface Downloaded {
  range: ChunkRange
  bytes: Uint8Array
}

/** Close it after use. Sources that are added to `sources` later are asked too. */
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
    const deadline = performance.now() + (this.#hub === undefined ? PATIENCE_MS : OTHERS_PATIENCE_MS)
    for (let waitMs = RETRY_MS; ; waitMs = Math.min(MAX_RETRY_MS, 2 * waitMs)) {
      for (const source of this.#sourcesFor(range)) {
        const startMonoMs = performance.now()
        try {
          return await this.#ask(source, range)
        } catch (error) {
          signal.throwIfAborted()
          const untilMonoMs = startMonoMs + PENALTY * (performance.now() - startMonoMs)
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
    // A member must not be able to alter the weights of later jobs. llama.cpp finds its tensors by rank 0's hashes.
    const isCheckable = this.#manifest.chunks[range.index]!.sha256 !== '' || /\.gguf$/i.test(this.#pathOf(range))
    const nodes = sources.filter(({ id }) => isCheckable || id === requester)
    const now = performance.now()
    const penaltyOf = (source: BlobSource): number => Number((this.#failures.get(source)?.untilMonoMs ?? 0) > now)
    return [...(this.#hub === undefined ? [] : [this.#hub]), ...nodes]
      .filter((source) => !this.#failures.has(source) || isTransient(this.#failures.get(source)?.error))
      .sort((a, b) => penaltyOf(a) - penaltyOf(b))
  }

  async #ask(source: BlobSource, wanted: ChunkRange): Promise<Downloaded> {
    const { index, length, sha256: expected } = this.#manifest.chunks[wanted.index]!
    // Nodes send only whole chunks, and only a whole chunk can be checked against its digest.
    const range = source === this.#hub && expected === '' ? wanted : { index, start: 0, end: length }
    const asked = { index, length: range.end - range.start, skipBytes: range.start }
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(PATIENCE_MS)])
    const [chunk] = await Array.fromAsync(source.read(this.#manifest.digest, [asked], signal))
    const bytes = chunk?.bytes
    if (bytes === undefined) {
      const code = source.isComplete === true ? BlobErrorCode.refused : BlobErrorCode.gone
      throw new BlobError(code, `${source.id} does not have it`)
    }
    this.fetchedBytes += bytes.length
    if (source !== this.#hub && source.id !== this.#options.requester) this.fromMembersBytes += bytes.length
    const got = expected === '' ? '' : sha256Now(bytes)
    if (got === expected && bytes.length === asked.length) return { range, bytes }
    this.#options.onBadSource?.({ type: 'banned', source: source.id, index, expected, got })
    throw new BlobError(BlobErrorCode.digest, `${source.id} sent corrupt data`)
  }

  #pathOf({ index }: ChunkRange): string {
    const { files, chunks } = this.#manifest
    return files[chunks[index]!.file]!.path
  }
}
