/**
 * Caches the byte ranges of a blob that one member has read, in a job that splits a model across its members. Each
 * range is a file `CHUNK-START-END-SHA256` and is verified on every read, so there is no index that a crash could leave
 * stale. Offsets are relative to the start of the chunk.
 */
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { FILE_OVERHEAD_BYTES } from './cached-blob.ts'
import { asDiskError, sha256, sha256Sync } from './file-io.ts'

const FILE_NAME_PATTERN = /^(\d+)-(\d+)-(\d+)-([0-9a-f]{64})$/

/** Bytes [start, end) of a chunk. */
export interface ChunkRange {
  index: number
  start: number
  end: number
}

export interface StoredRange extends ChunkRange {
  sha256: Digest
}

/** Created by `BlobCache.holdRanges`. */
export class CachedRanges {
  readonly #folder: string
  /** Keyed by chunk index. */
  readonly #stored = new Map<number, Set<StoredRange>>()
  /** Ranges that no current holder has requested, such as the model layers of an earlier partition. */
  readonly #unused = new Set<StoredRange>()
  #diskBytes: number

  private constructor(folder: string, manifestBytes: number) {
    this.#folder = folder
    this.#diskBytes = manifestBytes + FILE_OVERHEAD_BYTES
  }

  static async load(folder: string, manifestBytes: number): Promise<CachedRanges> {
    const ranges = new CachedRanges(folder, manifestBytes)
    for (const name of await readdir(folder)) {
      const [, index, start, end, digest] = FILE_NAME_PATTERN.exec(name) ?? []
      if (digest !== undefined)
        ranges.#register({ index: Number(index), start: Number(start), end: Number(end), sha256: digest })
    }
    return ranges
  }

  get diskBytes(): number {
    return this.#diskBytes
  }

  get unusedBytes(): number {
    return [...this.#unused].reduce((sum, range) => sum + diskBytesOfRange(range), 0)
  }

  markUnused(): void {
    for (const ranges of this.#stored.values()) for (const range of ranges) this.#unused.add(range)
  }

  /** Deletes one unused range. False if there is none. */
  async dropUnused(): Promise<boolean> {
    const [range] = this.#unused
    if (range !== undefined) await this.#drop(range)
    return range !== undefined
  }

  /**
   * Returns the stored range that contains `start`, and marks it as used. If there is none, returns the gap up to the
   * next stored range.
   */
  findRangeOrGap({ index, start, end }: ChunkRange): StoredRange | ChunkRange {
    let gapEnd = end
    for (const range of this.#stored.get(index) ?? []) {
      if (range.start > start) gapEnd = Math.min(gapEnd, range.start)
      else if (range.end > start) {
        this.#unused.delete(range)
        return range
      }
    }
    return { index, start, end: gapEnd }
  }

  /** Returns undefined and drops the range if its file is missing or damaged. */
  async read(range: StoredRange): Promise<Uint8Array | undefined> {
    const bytes = await readFile(this.#path(range)).catch(() => undefined)
    if (bytes?.length === range.end - range.start && (await sha256(bytes)) === range.sha256) return bytes
    await this.#drop(range)
    return undefined
  }

  /** Call only from `BlobCache.addRange`, which frees space first. */
  async add(range: ChunkRange, bytes: Uint8Array): Promise<StoredRange> {
    // Another lease may have downloaded it at the same time.
    const existing = this.findRangeOrGap(range)
    if ('sha256' in existing && existing.end >= range.end) return existing
    const stored = { ...range, sha256: sha256Sync(bytes) }
    await writeFile(this.#path(stored), bytes, { mode: 0o600 }).catch(async (error: unknown) => {
      await rm(this.#path(stored), { force: true })
      asDiskError(error)
    })
    this.#register(stored)
    return stored
  }

  #register(range: StoredRange): void {
    this.#stored.set(range.index, (this.#stored.get(range.index) ?? new Set()).add(range))
    this.#diskBytes += diskBytesOfRange(range)
  }

  async #drop(range: StoredRange): Promise<void> {
    if (this.#stored.get(range.index)?.delete(range) !== true) return
    this.#unused.delete(range)
    this.#diskBytes -= diskBytesOfRange(range)
    await rm(this.#path(range), { force: true })
  }

  #path({ index, start, end, sha256: digest }: StoredRange): string {
    return join(this.#folder, `${index}-${start}-${end}-${digest}`)
  }
}

export function diskBytesOfRange({ start, end }: ChunkRange): number {
  return end - start + FILE_OVERHEAD_BYTES
}
