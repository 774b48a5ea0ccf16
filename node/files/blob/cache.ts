/**
 * The node's cache of fetched data sets, complete or in part, up to a limit. Blobs that nobody holds are deleted when
 * room is needed, the least recently used first. Each blob is a folder `KEY.DISKBYTES` with its `manifest`, its
 * bitfield `have`, and its files by index. Files are written in place, so a complete one can be linked into a lease and
 * served without a copy.
 *
 * Knowing a digest does not prove access, since hubs publish those of gated files. So a blob that is held for a
 * `requester` is private to that peer. A blob without one is shared, and must never be filled with private files.
 * The ranges that split jobs have read are private too. Their folder grows, so its name has no size.
 * Up to 0.4.0, a key could be a bare digest, which does not tell whether the blob is public. `open` deletes those.
 */
import { hash } from 'node:crypto'
import { readdir, readFile, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { usableBytes } from '../../core/disk/disk-space.ts'
import { CachedBlob, diskBytesOf } from './cached-blob.ts'
import { CachedRanges, type ChunkRange, diskBytesOfRange, type StoredRange } from './cached-ranges.ts'
import { asDiskError } from './file-io.ts'
import { BlobError, BlobErrorCode } from './errors.ts'
import { type Manifest, openManifest } from './manifest.ts'
import { overlapping } from './overlap.ts'
import { Queue } from '../../core/queues.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { syncToDisk, syncTree } from '../../core/disk/sync.ts'

const MIB = 1024 * 1024
/** Jobs need room for their own data sets. */
const MAX_KEPT_SHARE = 0.5
/** In the folder of a blob that is kept: until when. */
const KEPT = 'kept-until'
/** What is free beyond the reserve, so that jobs come at all. */
const ROOM_BYTES = 1024 * MIB
const RANGES = '-ranges'
const FOLDER = /^([0-9a-f]{64}(?:-[0-9a-f]{64}(?:-ranges)?|-public)?)\.(\d{1,15})$/

export interface BlobCacheOptions {
  /** Its folder, which nothing else uses. Created by `open`. */
  dir: string
  /** Setting `blobCacheMib`, in bytes. */
  maxBytes: number
  /** Bytes that may be written to its disk. By default the file system is asked. */
  freeBytes?: () => Promise<number>
}

interface Entry {
  /** Counts files and manifest too, since a data set of empty files takes room as well. */
  diskBytes: number
  /** Wall clock in ms of the last hold or release. Later than that of every earlier one. */
  usedAt: number
  holders: Set<string>
  /** Until then it stays although nobody holds it, wall clock in ms. 0 for most blobs. */
  keptUntilAt: number
  blob: Promise<CachedBlob> | undefined
  /** In place of a blob. They count their own bytes. */
  ranges?: CachedRanges | undefined
}

/** Call `open` first. A blob that has arrived in part counts with its full size, so that there is room for the rest. */
export class BlobCache {
  readonly maxBytes: number
  /** Files that others put there are deleted by the next `open`. */
  readonly dir: string
  #freeBytes: () => Promise<number>
  /** By `keyOf`. */
  #entries = new Map<string, Entry>()
  #undeleted = new Map<string, Entry>()
  /** Holds, releases and deletions run one after the other. */
  #changes = new Queue()

  constructor({ dir, maxBytes, freeBytes = async () => await usableBytes(dir) }: BlobCacheOptions) {
    this.dir = dir
    this.maxBytes = maxBytes
    this.#freeBytes = freeBytes
  }

  /** Finds the blobs from before a restart, deletes everything else, and shrinks to the limit. */
  async open(): Promise<void> {
    await makeFolder(this.dir, 0o700)
    for (const name of await readdir(this.dir)) {
      const [, key = '', diskBytes = ''] = FOLDER.exec(name) ?? []
      const found = key === '' ? undefined : await stat(join(this.dir, name, 'manifest')).catch(() => undefined)
      if (found === undefined) await rm(join(this.dir, name), { recursive: true, force: true })
      else
        this.#entries.set(key, {
          diskBytes: Number(diskBytes),
          usedAt: found.mtimeMs,
          holders: new Set(),
          keptUntilAt: Number(await readFile(join(this.dir, name, KEPT), 'utf8').catch(() => 0)),
          blob: undefined,
          ranges: key.endsWith(RANGES) ? await CachedRanges.load(join(this.dir, name), found.size) : undefined
        })
    }
    await this.#changes.run(async () => {
      for (const [key, entry] of this.#entries)
        if (key === digestOf(key) && !isKept(entry)) await this.#drop(key, entry)
      await this.#evict(0, 0)
    })
  }

  /** Deletes blobs that nobody holds while the disk has no room for jobs. */
  async makeRoom(): Promise<void> {
    await this.#changes.run(() => this.#evict(0, ROOM_BYTES))
  }

  /** Bytes that blobs take, or will take once they are complete. */
  get usedBytes(): number {
    return sum(this.#entries.values())
  }

  /** The same for data sets of jobs alone, which have to leave the room of what is kept. */
  get forJobs(): { usedBytes: number; maxBytes: number } {
    const keptBytes = this.#keptBytes()
    return { usedBytes: this.usedBytes - keptBytes, maxBytes: this.maxBytes - keptBytes }
  }

  #keptBytes(): number {
    return sum([...this.#entries.values()].filter(isKept))
  }

  /** The requester's blob, or else the shared one. It may be deleted at any time unless somebody holds it. */
  async find(digest: Digest, requester?: PeerId): Promise<CachedBlob | undefined> {
    const key = [keyOf(digest, requester), this.#keyOf(digest, undefined)].find((each) => this.#entries.has(each))
    if (key === undefined) return undefined
    return await this.#load(key, this.#entries.get(key)!).catch(() => undefined)
  }

  /** A kept result with a bare digest may be the only copy, so it stays readable until it expires. */
  #keyOf(digest: Digest, requester: PeerId | undefined): string {
    return requester === undefined && this.#keptCopy(digest)?.[0] === digest ? digest : keyOf(digest, requester)
  }

  /**
   * A blob to fetch into and to read from. It stays until `release(holder)`; several holders share it, with the chunks
   * that it has. Rejects with `cache-full` if the limit leaves no room even without the blobs that nobody holds.
   */
  async hold(manifest: Manifest, holder: string, requester?: PeerId): Promise<CachedBlob> {
    const key = this.#keyOf(manifest.digest, requester)
    const entry = await this.#changes.run(async () => {
      const there = this.#entries.get(key) ?? (await this.#create(key, manifest, requester))
      there.holders.add(holder)
      await this.#touch(key, there)
      return there
    })
    // The blob is held from here on, so nothing deletes it. Verifying it after a restart of the machine takes long, and
    // happens outside the queue so that other blobs do not wait.
    return await this.#load(key, entry, manifest).catch((error: unknown) => {
      entry.holders.delete(holder)
      throw error
    })
  }

  async #create(key: string, manifest: Manifest, requester: PeerId | undefined): Promise<Entry> {
    const diskBytes = diskBytesOf(manifest)
    const folder = this.#folder(key, diskBytes)
    try {
      const blob = await CachedBlob.create(folder, manifest)
      await this.#linkFromOthers(blob, requester)
      await this.#evict(diskBytes, blob.missingBytes)
      const entry = { diskBytes, usedAt: 0, holders: new Set<string>(), keptUntilAt: 0, blob: Promise.resolve(blob) }
      this.#entries.set(key, entry)
      return entry
    } catch (error) {
      await rm(folder, { recursive: true, force: true })
      throw error
    }
  }

  /** Holds the copy that `find` returns, if it is complete. */
  async holdComplete(manifest: Manifest, holder: string, requester: PeerId): Promise<CachedBlob | undefined> {
    if ((await this.find(manifest.digest, requester))?.missingBytes !== 0) return undefined
    const isOwn = this.#entries.has(keyOf(manifest.digest, requester))
    return await this.hold(manifest, holder, isOwn ? requester : undefined)
  }

  /** Like `hold`, for a blob of which only some ranges are needed. They count as they are added. */
  async holdRanges(manifest: Manifest, holder: string, requester: PeerId): Promise<CachedRanges> {
    const key = keyOf(manifest.digest, requester) + RANGES
    const folder = this.#folder(key, 0)
    return await this.#changes.run(async () => {
      if (!this.#entries.has(key)) await this.#evict(manifest.bytes.length, 0)
      await makeFolder(folder, 0o700)
      await replaceFile(join(folder, 'manifest'), manifest.bytes).catch(asDiskError)
      const entry: Entry = this.#entries.get(key) ?? {
        diskBytes: 0,
        usedAt: 0,
        holders: new Set(),
        keptUntilAt: 0,
        blob: undefined
      }
      entry.ranges ??= await CachedRanges.load(folder, manifest.bytes.length)
      if (entry.holders.size === 0) entry.ranges.markUnused()
      entry.holders.add(holder)
      this.#entries.set(key, entry)
      return entry.ranges
    })
  }

  /** Adds to ranges that are held. Rejects with `cache-full` or `disk-full`. */
  async addRange(ranges: CachedRanges, range: ChunkRange, bytes: Uint8Array): Promise<StoredRange> {
    return await this.#changes.run(async () => {
      await this.#evict(diskBytesOfRange(range), bytes.length)
      return await ranges.add(range, bytes)
    })
  }

  /** How much `keep` could take in now. @param leastBytes for so much, blobs are deleted that nobody holds */
  async roomToKeep(leastBytes: number): Promise<number> {
    await this.#changes.run(() => this.#evict(0, leastBytes))
    return Math.min(MAX_KEPT_SHARE * this.maxBytes - this.#keptBytes(), await this.#freeBytes())
  }

  /**
   * Takes in a blob whose files lie in a folder on the same disk, and keeps it until `untilAt` although nobody holds it.
   * Rejects with `cache-full` if too little would be left for the data sets of jobs.
   */
  async keep(manifest: Manifest, folder: string, untilAt: number, requester?: PeerId): Promise<void> {
    const key = this.#keyOf(manifest.digest, requester)
    const holder = `keep ${key}`
    const blob = await this.hold(manifest, holder, requester)
    try {
      for (const [file, { path }] of manifest.files.entries())
        if (!blob.hasFile(file)) await blob.takeFile(file, join(folder, path))
      await blob.save()
      // This may be the only copy from now on.
      await syncTree(this.#folder(key, diskBytesOf(manifest)))
      await syncToDisk(this.dir)
      await this.#changes.run(async () => {
        const entry = this.#entries.get(key)!
        const keptBytes = this.#keptBytes() - (isKept(entry) ? entry.diskBytes : 0)
        if (keptBytes + entry.diskBytes > MAX_KEPT_SHARE * this.maxBytes)
          throw full(entry.diskBytes, keptBytes, MAX_KEPT_SHARE * this.maxBytes, 'results that later jobs need')
        await replaceFile(join(this.#folder(key, entry.diskBytes), KEPT), String(untilAt))
        entry.keptUntilAt = untilAt
      })
    } finally {
      await this.release(holder)
    }
  }

  /** A blob that `keep` has taken in, until its time is over. */
  async findKept(digest: Digest): Promise<CachedBlob | undefined> {
    const kept = this.#keptCopy(digest)
    return kept && (await this.#load(...kept).catch(() => undefined))
  }

  #keptCopy(digest: Digest): [string, Entry] | undefined {
    return [...this.#entries].find(([key, entry]) => isKept(entry) && digestOf(key) === digest)
  }

  /**
   * Links the files that other versions of a data set have in common with this one, so that only changed files are
   * fetched. Other requesters' blobs are left out, and so are blobs that would have to be verified first.
   */
  async #linkFromOthers(blob: CachedBlob, requester: PeerId | undefined): Promise<void> {
    for (const [key, entry] of this.#entries) {
      const digest = digestOf(key)
      if (key !== keyOf(digest, undefined) && key !== keyOf(digest, requester)) continue
      if (!(await CachedBlob.isKnown(this.#folder(key, entry.diskBytes)))) continue
      const other = await this.#load(key, entry).catch(() => undefined)
      if (other !== undefined) await blob.linkFrom(other)
      if (entry.holders.size === 0) await this.#unload(entry)
    }
    await blob.save()
  }

  /** Releases all blobs of this holder. Never rejects. */
  async release(holder: string): Promise<void> {
    await this.#changes
      .run(async () => {
        for (const [key, entry] of this.#entries) {
          if (!entry.holders.delete(holder)) continue
          await this.#touch(key, entry)
          if (entry.holders.size === 0) await this.#unload(entry)
        }
      })
      .catch(() => {})
  }

  has(digest: Digest): boolean {
    return this.#copies(digest).length > 0
  }

  #copies(digest: Digest): Array<[string, Entry]> {
    return [...new Map([...this.#undeleted, ...this.#entries])].filter(([key]) => digestOf(key) === digest)
  }

  isKept(digest: Digest): boolean {
    return this.#keptCopy(digest) !== undefined
  }

  /** The other blobs that have a file of this one. */
  async overlapping(digest: Digest): Promise<Digest[]> {
    // A half-deleted blob can have files but no manifest.
    await this.#changes.run(async () => {
      for (const [each, entry] of this.#undeleted) if (!this.#entries.has(each)) await this.#drop(each, entry)
    })
    const folders = new Map(
      [...this.#entries].map(([key, { diskBytes }]) => [digestOf(key), this.#folder(key, diskBytes)])
    )
    return await overlapping(digest, folders)
  }

  /** Deletes all copies of a blob unless somebody holds one. Resolves with whether it is gone. */
  async remove(digest: Digest): Promise<boolean> {
    return await this.#changes.run(async () => {
      const copies = this.#copies(digest)
      if (copies.some(([, entry]) => entry.holders.size > 0)) return false
      for (const [key, entry] of copies) await this.#drop(key, entry)
      return true
    })
  }

  /** Saves which chunks have arrived. Idempotent. */
  async close(): Promise<void> {
    await this.#changes.run(async () => {
      for (const entry of this.#entries.values()) await this.#unload(entry)
    })
  }

  /** Deletes blobs to make room for one of `diskBytes`, of which `missingBytes` are not on the disk yet. */
  async #evict(diskBytes: number, missingBytes: number): Promise<void> {
    const idle = [...this.#entries].filter(([, entry]) => entry.holders.size === 0 && !isKept(entry))
    const partial = [...this.#entries.values()].flatMap(({ holders, ranges }) => (holders.size > 0 && ranges) || [])
    const unusedBytes = partial.reduce((total, ranges) => total + ranges.unusedBytes, 0)
    const held = this.usedBytes - sum(idle.map(([, entry]) => entry)) - unusedBytes
    const hasRoom = async (): Promise<boolean> =>
      this.usedBytes + diskBytes <= this.maxBytes && (await this.#freeBytes()) >= missingBytes
    if (diskBytes > 0 && held + diskBytes > this.maxBytes) throw full(diskBytes, held, this.maxBytes)
    idle.sort(([, a], [, b]) => a.usedAt - b.usedAt)
    for (const [key, entry] of idle) {
      if (await hasRoom()) return
      await this.#drop(key, entry)
    }
    for (const ranges of partial) while (!(await hasRoom())) if (!(await ranges.dropUnused())) break
  }

  async #drop(key: string, entry: Entry): Promise<void> {
    this.#entries.delete(key)
    // If this fails, also in an eviction, the blob must not be reported as gone.
    this.#undeleted.set(key, entry)
    await this.#unload(entry)
    await rm(this.#folder(key, entry.diskBytes), { recursive: true, force: true })
    this.#undeleted.delete(key)
  }

  async #unload(entry: Entry): Promise<void> {
    const blob = await entry.blob?.catch(() => undefined)
    entry.blob = undefined
    await blob?.close()
  }

  #load(key: string, entry: Entry, manifest?: Manifest): Promise<CachedBlob> {
    const folder = this.#folder(key, entry.diskBytes)
    entry.blob ??= (async () => {
      const known = manifest ?? openManifest(await readFile(join(folder, 'manifest')), digestOf(key))
      return await CachedBlob.load(folder, known)
    })()
    entry.blob.catch(() => {
      entry.blob = undefined
    })
    return entry.blob
  }

  async #touch(key: string, entry: Entry): Promise<void> {
    const last = Math.max(...[...this.#entries.values()].map(({ usedAt }) => usedAt))
    entry.usedAt = Math.max(Date.now(), last + 1)
    const at = new Date(entry.usedAt)
    // Only the order of deletions after a restart depends on this time.
    await utimes(join(this.#folder(key, entry.diskBytes), 'manifest'), at, at).catch(() => {})
  }

  #folder(key: string, diskBytes: number): string {
    return join(this.dir, `${key}.${diskBytes}`)
  }
}

/** The peer ID is hashed because the key becomes a directory's name. */
function keyOf(digest: Digest, requester: PeerId | undefined): string {
  return `${digest}-${requester === undefined ? 'public' : hash('sha256', requester)}`
}

function digestOf(key: string): Digest {
  return key.split('-')[0]!
}

function isKept({ keptUntilAt }: Entry): boolean {
  return keptUntilAt > Date.now()
}

function sum(entries: Iterable<Entry>): number {
  let total = 0
  for (const { diskBytes, ranges } of entries) total += ranges?.diskBytes ?? diskBytes
  return total
}

function full(sizeBytes: number, held: number, maxBytes: number, by = 'running jobs'): BlobError {
  const mib = (bytes: number): string => `${Math.ceil(bytes / MIB)} MiB`
  const used = held === 0 ? '' : `, of which ${mib(held)} are used by ${by}`
  return new BlobError(
    BlobErrorCode.cacheFull,
    `cache full: ${mib(sizeBytes)} more would exceed the limit of ${mib(maxBytes)}${used}; raise SWARM_BLOB_CACHE_MIB (--blob-cache)`
  )
}
