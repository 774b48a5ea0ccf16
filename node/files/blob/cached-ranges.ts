/**
 * The byte ranges of a blob that a member of a split job has read. Each is a file `CHUNK-START-END-SHA256` and is verified
 * at every read, so there is no index that a crash could outdate. Offsets count from the start of the chunk.
 */
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { FILE_BYTES } from './cached-blob.ts'
import { asDiskError, sha256, sha256Now } from './file-io.ts'

const NAME = /^(\d+)-(\d+)-(\d+)-([0-9a-f]{64})$/

/** Bytes [start, end) of a chunk. */
export interface ChunkRange {
  index: number
  start: number
  end: number
}

export interface StoredRange extends ChunkRange {
  sha256: Digest
}

/** Made by `BlobCache.holdRanges`. */
export class CachedRanges {
  readonly #folder: string
  /** By chunk. */
  readonly #stored = new Map<number, Set<StoredRange>>()
  /** What no current holder has asked for, such as the layers of an earlier partition. */
  readonly #unused = new Set<StoredRange>()
  #diskBytes: number

  private constructor(folder: string, manifestBytes: number) {
    this.#folder = folder
    this.#diskBytes = manifestBytes + FILE_BYTES
  }

  static async load(folder: string, manifestBytes: number): Promise<CachedRanges> {
    const ranges = new CachedRanges(folder, manifestBytes)
    for (const name of await readdir(folder)) {
      const [, index, start, end, digest] = NAME.exec(name) ?? []
      if (digest !== undefined)
        ranges.#count({ index: Number(index), start: Number(start), end: Number(end), sha256: digest })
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

  /** The stored range that has the first of these bytes, which counts as used from now on. Otherwise the gap up to the next one. */
  first({ index, start, end }: ChunkRange): StoredRange | ChunkRange {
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

  /** Undefined if its file is missing or damaged. The range is then a gap again. */
  async read(range: StoredRange): Promise<Uint8Array | undefined> {
    const bytes = await readFile(this.#path(range)).catch(() => undefined)
    if (bytes?.length === range.end - range.start && (await sha256(bytes)) === range.sha256) return bytes
    await this.#drop(range)
    return undefined
  }

  /** Only for `BlobCache.addRange`, which makes room first. */
  async add(range: ChunkRange, bytes: Uint8Array): Promise<StoredRange> {
    // Another lease may have downloaded it at the same time.
    const known = this.first(range)
    if ('sha256' in known && known.end >= range.end) return known
    const stored = { ...range, sha256: sha256Now(bytes) }
    await writeFile(this.#path(stored), bytes, { mode: 0o600 }).catch(async (error: unknown) => {
      await rm(this.#path(stored), { force: true })
      asDiskError(error)
    })
    this.#count(stored)
    return stored
  }

  #count(range: StoredRange): void {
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
  return end - start + FILE_BYTES
}
