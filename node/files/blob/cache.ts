/**
 * The node's size-limited cache of complete and partial blobs, such as datasets. A holder, such as a lease, pins a
 * blob. Blobs without holders are evicted in LRU order when space is needed. A kept blob (see `keep`) is a job result
 * that is retained until an expiry time even without holders.
 *
 * Each blob is a folder `KEY.DISKBYTES` with its `manifest`, its bitfield `have`, and its files by index. Files are
 * written in place, so a complete one can be linked into a lease and served without a copy. A blob of many files also
 * has their `fingerprints`, and the `tree` of links that its last lease used.
 *
 * Knowing a digest does not prove access, since model hubs publish the digests of gated files. So a blob that is held
 * for a `requester` is private to that peer. A blob without one is shared, and must never be filled with private files.
 * A job that splits a model across its members caches only byte ranges, which are private too. Their folder grows, so
 * its name has no size.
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
import { type Manifest, decodeBlobManifest } from './manifest.ts'
import { findOverlappingBlobs, fingerprintsOf, ifFew, mayShareFiles, saveFingerprints } from './overlap.ts'
import { Queue } from '../../core/queues.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { syncToDisk, syncTree } from '../../core/disk/sync.ts'

const MIB = 1024 * 1024
/** The fraction of the cache that kept blobs may use. Jobs need the rest for their own datasets. */
const MAX_KEPT_SHARE = 0.5
/** The file in a kept blob's folder that stores its expiry time. */
const EXPIRY_FILE = 'kept-until'
/** Free disk space to maintain beyond the disk reserve, so that the node can still get jobs. */
const HEADROOM_BYTES = 1024 * MIB
const RANGES_SUFFIX = '-ranges'
const FOLDER_NAME_PATTERN = /^([0-9a-f]{64}(?:-[0-9a-f]{64}(?:-ranges)?|-public))\.(\d{1,15})$/

export interface BlobCacheOptions {
  /** A folder for the exclusive use of the cache. Created by `open`. */
  dir: string
  /** Setting `blobCacheMib`, in bytes. */
  maxBytes: number
  /** Returns the usable space on the cache's disk. Defaults to querying the file system. */
  freeBytes?: () => Promise<number>
}

interface Entry {
  /** Includes the manifest and a per-file overhead, since even empty files take up space. */
  diskBytes: number
  /** The time of the last hold or release, in epoch ms. Strictly increasing across entries. */
  usedAt: number
  holders: Set<string>
  /** The blob is retained until this time (epoch ms) even without holders. 0 for most blobs. */
  keptUntilAt: number
  blob: Promise<CachedBlob> | undefined
  /** Set instead of `blob` if only byte ranges are cached. It tracks its own size. */
  ranges?: CachedRanges | undefined
  /** Of a blob with few files, once its manifest has been read. */
  fingerprints?: readonly number[] | undefined
}

/** Call `open` first. A partially downloaded blob counts with its full size, which reserves space for the rest. */
export class BlobCache {
  readonly maxBytes: number
  /** The next `open` deletes any foreign files in it. */
  readonly dir: string
  #freeBytes: () => Promise<number>
  /** Keyed by the result of `keyOf`. */
  #entries = new Map<string, Entry>()
  #pendingDeletions = new Map<string, Entry>()
  /** Serializes holds, releases and deletions. */
  #mutationQueue = new Queue()

  constructor({ dir, maxBytes, freeBytes = async () => await usableBytes(dir) }: BlobCacheOptions) {
    this.dir = dir
    this.maxBytes = maxBytes
    this.#freeBytes = freeBytes
  }

  /** Loads existing blobs from disk, deletes everything else, and evicts down to the limit. */
  async open(): Promise<void> {
    await makeFolder(this.dir, 0o700)
    for (const name of await readdir(this.dir)) {
      const [, key = '', diskBytes = ''] = FOLDER_NAME_PATTERN.exec(name) ?? []
      const manifestStats = key === '' ? undefined : await stat(join(this.dir, name, 'manifest')).catch(() => undefined)
      if (manifestStats === undefined) await rm(join(this.dir, name), { recursive: true, force: true })
      else
        this.#entries.set(key, {
          diskBytes: Number(diskBytes),
          usedAt: manifestStats.mtimeMs,
          holders: new Set(),
          keptUntilAt: Number(await readFile(join(this.dir, name, EXPIRY_FILE), 'utf8').catch(() => 0)),
          blob: undefined,
          ranges: key.endsWith(RANGES_SUFFIX)
            ? await CachedRanges.load(join(this.dir, name), manifestStats.size)
            : undefined
        })
    }
    await this.#mutationQueue.run(() => this.#evict(0, 0))
  }

  /** Evicts unheld blobs until the disk has enough free space for jobs. */
  async makeRoom(): Promise<void> {
    await this.#mutationQueue.run(() => this.#evict(0, HEADROOM_BYTES))
  }

  /** Bytes that blobs take, or will take once they are complete. */
  get usedBytes(): number {
    return totalDiskBytes(this.#entries.values())
  }

  /** The usage and limit for job datasets, excluding the space taken by kept blobs. */
  get forJobs(): { usedBytes: number; maxBytes: number } {
    const keptBytes = this.#keptBytes()
    return { usedBytes: this.usedBytes - keptBytes, maxBytes: this.maxBytes - keptBytes }
  }

  #keptBytes(): number {
    return totalDiskBytes([...this.#entries.values()].filter(isKept))
  }

  /** The requester's blob, or else the shared one. It may be deleted at any time unless somebody holds it. */
  async find(digest: Digest, requester?: PeerId): Promise<CachedBlob | undefined> {
    const key = [keyOf(digest, requester), keyOf(digest, undefined)].find((each) => this.#entries.has(each))
    if (key === undefined) return undefined
    return await this.#load(key, this.#entries.get(key)!).catch(() => undefined)
  }

  /**
   * Pins a blob for downloading and reading until `release(holder)`. Multiple holders share the blob and its chunks.
   * Rejects with `cache-full` if it would not fit even after evicting all unheld blobs.
   */
  async hold(manifest: Manifest, holder: string, requester?: PeerId): Promise<CachedBlob> {
    const key = keyOf(manifest.digest, requester)
    const entry = await this.#mutationQueue.run(async () => {
      const heldEntry = this.#entries.get(key) ?? (await this.#create(key, manifest, requester))
      heldEntry.holders.add(holder)
      await this.#touch(key, heldEntry)
      return heldEntry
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
      const fingerprints = fingerprintsOf(manifest)
      await saveFingerprints(folder, fingerprints)
      const needsCopies = await this.#linkFromOthers(blob, fingerprints, requester)
      await this.#evict(diskBytes, blob.missingBytes)
      if (needsCopies) await this.#linkFromOthers(blob, fingerprints, requester, true)
      const entry: Entry = { diskBytes, usedAt: 0, holders: new Set(), keptUntilAt: 0, blob: Promise.resolve(blob) }
      entry.fingerprints = ifFew(fingerprints)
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
    const hasPrivateCopy = this.#entries.has(keyOf(manifest.digest, requester))
    return await this.hold(manifest, holder, hasPrivateCopy ? requester : undefined)
  }

  /**
   * Like `hold`, for a blob of which only some ranges are needed. Each range counts towards the limit once it is added.
   */
  async holdRanges(manifest: Manifest, holder: string, requester: PeerId): Promise<CachedRanges> {
    const key = keyOf(manifest.digest, requester) + RANGES_SUFFIX
    const folder = this.#folder(key, 0)
    return await this.#mutationQueue.run(async () => {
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

  /** Stores a range in a held `CachedRanges`. Rejects with `cache-full` or `disk-full`. */
  async addRange(ranges: CachedRanges, range: ChunkRange, bytes: Uint8Array): Promise<StoredRange> {
    return await this.#mutationQueue.run(async () => {
      await this.#evict(diskBytesOfRange(range), bytes.length)
      return await ranges.add(range, bytes)
    })
  }

  /**
   * Returns how many bytes `keep` could accept now. @param minFreeBytes unheld blobs are evicted to free this much disk
   * space
   */
  async roomToKeep(minFreeBytes: number): Promise<number> {
    await this.#mutationQueue.run(() => this.#evict(0, minFreeBytes))
    return Math.min(MAX_KEPT_SHARE * this.maxBytes - this.#keptBytes(), await this.#freeBytes())
  }

  /**
   * Imports a blob from a folder on the same disk, and retains it until `expiresAt` even without holders. Rejects with
   * `cache-full` if too little space would be left for job datasets.
   */
  async keep(manifest: Manifest, folder: string, expiresAt: number, requester?: PeerId): Promise<void> {
    const key = keyOf(manifest.digest, requester)
    const holder = `keep ${key}`
    const blob = await this.hold(manifest, holder, requester)
    try {
      for (const [file, { path }] of manifest.files.entries())
        if (!blob.hasFile(file)) await blob.takeFile(file, join(folder, path))
      await blob.save()
      // This may be the only copy from now on.
      await syncTree(this.#folder(key, diskBytesOf(manifest)))
      await syncToDisk(this.dir)
      await this.#mutationQueue.run(async () => {
        const entry = this.#entries.get(key)!
        const keptBytes = this.#keptBytes() - (isKept(entry) ? entry.diskBytes : 0)
        if (keptBytes + entry.diskBytes > MAX_KEPT_SHARE * this.maxBytes)
          throw cacheFullError(
            entry.diskBytes,
            keptBytes,
            MAX_KEPT_SHARE * this.maxBytes,
            'results that later jobs need'
          )
        await replaceFile(join(this.#folder(key, entry.diskBytes), EXPIRY_FILE), String(expiresAt))
        entry.keptUntilAt = expiresAt
      })
    } finally {
      await this.release(holder)
    }
  }

  /** Retains a blob imported by `keep` for longer, unless it has expired. */
  async prolong(digest: Digest, expiresAt: number): Promise<void> {
    await this.#mutationQueue.run(async () => {
      const [key, entry] = this.#keptCopy(digest) ?? []
      if (key === undefined || entry === undefined || entry.keptUntilAt >= expiresAt) return
      await replaceFile(join(this.#folder(key, entry.diskBytes), EXPIRY_FILE), String(expiresAt))
      entry.keptUntilAt = expiresAt
    })
  }

  /** Returns a blob imported by `keep`, unless it has expired. */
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
   * Resolves with whether some can only be copied, which needs room.
   */
  async #linkFromOthers(
    blob: CachedBlob,
    fingerprints: ReadonlySet<number>,
    requester: PeerId | undefined,
    mayCopy = false
  ): Promise<boolean> {
    let needsCopies = false
    for (const [key, entry] of this.#entries) {
      if (entry.fingerprints?.some((each) => fingerprints.has(each)) === false) continue
      const digest = digestOf(key)
      if (key !== keyOf(digest, undefined) && key !== keyOf(digest, requester)) continue
      const folder = this.#folder(key, entry.diskBytes)
      if (!(await mayShareFiles(folder, fingerprints)) || !(await CachedBlob.isTrusted(folder))) continue
      const other = await this.#load(key, entry).catch(() => undefined)
      entry.fingerprints = other && ifFew(fingerprintsOf(other.sealed))
      if (await (other && blob.linkFrom(other, mayCopy))) needsCopies = true
      if (entry.holders.size === 0) await this.#unload(entry)
    }
    await blob.save()
    return needsCopies
  }

  /** Releases all blobs of this holder. Never rejects. */
  async release(holder: string): Promise<void> {
    await this.#mutationQueue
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
    return [...new Map([...this.#pendingDeletions, ...this.#entries])].filter(([key]) => digestOf(key) === digest)
  }

  isKept(digest: Digest): boolean {
    return this.#keptCopy(digest) !== undefined
  }

  /** Returns the other blobs that share a file with this one. */
  async overlapping(digest: Digest): Promise<Digest[]> {
    // A half-deleted blob can have files but no manifest.
    await this.#mutationQueue.run(async () => {
      for (const [each, entry] of this.#pendingDeletions) if (!this.#entries.has(each)) await this.#drop(each, entry)
    })
    const folders = new Map(
      [...this.#entries].map(([key, { diskBytes }]) => [digestOf(key), this.#folder(key, diskBytes)])
    )
    return await findOverlappingBlobs(digest, folders)
  }

  /** Deletes all copies of a blob unless somebody holds one. Resolves with whether it is gone. */
  async remove(digest: Digest): Promise<boolean> {
    return await this.#mutationQueue.run(async () => {
      const copies = this.#copies(digest)
      if (copies.some(([, entry]) => entry.holders.size > 0)) return false
      for (const [key, entry] of copies) await this.#drop(key, entry)
      return true
    })
  }

  /** Saves which chunks have arrived. Idempotent. */
  async close(): Promise<void> {
    await this.#mutationQueue.run(async () => {
      for (const entry of this.#entries.values()) await this.#unload(entry)
    })
  }

  /** Evicts blobs to make space for one of `diskBytes`, of which `missingBytes` are not on disk yet. */
  async #evict(diskBytes: number, missingBytes: number): Promise<void> {
    const idle = [...this.#entries].filter(([, entry]) => entry.holders.size === 0 && !isKept(entry))
    const heldRanges = [...this.#entries.values()].flatMap(({ holders, ranges }) => (holders.size > 0 && ranges) || [])
    const unusedBytes = heldRanges.reduce((total, ranges) => total + ranges.unusedBytes, 0)
    const pinnedBytes = this.usedBytes - totalDiskBytes(idle.map(([, entry]) => entry)) - unusedBytes
    const hasRoom = async (): Promise<boolean> =>
      this.usedBytes + diskBytes <= this.maxBytes && (await this.#freeBytes()) >= missingBytes
    if (diskBytes > 0 && pinnedBytes + diskBytes > this.maxBytes)
      throw cacheFullError(diskBytes, pinnedBytes, this.maxBytes)
    idle.sort(([, a], [, b]) => a.usedAt - b.usedAt)
    for (const [key, entry] of idle) {
      if (await hasRoom()) return
      await this.#drop(key, entry)
    }
    for (const ranges of heldRanges) while (!(await hasRoom())) if (!(await ranges.dropUnused())) break
  }

  async #drop(key: string, entry: Entry): Promise<void> {
    this.#entries.delete(key)
    // If the deletion fails, even during an eviction, the blob must not be reported as gone.
    this.#pendingDeletions.set(key, entry)
    await this.#unload(entry)
    await rm(this.#folder(key, entry.diskBytes), { recursive: true, force: true })
    this.#pendingDeletions.delete(key)
  }

  async #unload(entry: Entry): Promise<void> {
    const blob = await entry.blob?.catch(() => undefined)
    entry.blob = undefined
    await blob?.close()
  }

  #load(key: string, entry: Entry, manifest?: Manifest): Promise<CachedBlob> {
    const folder = this.#folder(key, entry.diskBytes)
    entry.blob ??= (async () => {
      const resolvedManifest = manifest ?? decodeBlobManifest(await readFile(join(folder, 'manifest')), digestOf(key))
      return await CachedBlob.load(folder, resolvedManifest)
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
    // This mtime only determines the eviction order after a restart.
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

function totalDiskBytes(entries: Iterable<Entry>): number {
  let total = 0
  for (const { diskBytes, ranges } of entries) total += ranges?.diskBytes ?? diskBytes
  return total
}

function cacheFullError(sizeBytes: number, pinnedBytes: number, maxBytes: number, usedBy = 'running jobs'): BlobError {
  const mib = (bytes: number): string => `${Math.ceil(bytes / MIB)} MiB`
  const used = pinnedBytes === 0 ? '' : `, of which ${mib(pinnedBytes)} are used by ${usedBy}`
  return new BlobError(
    BlobErrorCode.cacheFull,
    `cache full: ${mib(sizeBytes)} more would exceed the limit of ${mib(maxBytes)}${used}; raise SWARM_BLOB_CACHE_MIB (--blob-cache)`
  )
}
