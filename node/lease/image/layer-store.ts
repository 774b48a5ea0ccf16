/**
 * The on-disk cache of unpacked image layers, shared across jobs and images. When space is short, the least recently
 * used layers are evicted, but never one that a lease uses.
 *
 * `layers/KEY`: a layer, owned by root. Keys are short because the kernel limits the combined length of a job's layer
 * paths.
 * `images/DIGEST`: the `StoredImage` of a complete image, keyed by the digest of its file list.
 * `sizes/KEY`: a layer's size in bytes. The file's mtime is the layer's last use.
 */
import { createHash, randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { usableBytes } from '../../core/disk/disk-space.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { SharedWork } from '../../core/shared-work.ts'
import { readJson } from '../../core/text/json.ts'
import { Queue } from '../../core/queues.ts'
import { emptyTrash, removeFolder } from '../../machine/privileged/host/remove-folder.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import { MissingLinkTargetsError } from './hard-links.ts'
import { type PackedLayer, type PackedPackages, unpackLayer } from './unpack.ts'

/** Unpacking continues for this long after its job has ended, because another attempt may follow. */
const LINGER_MS = 5_000
/** More would only contend for the disk and CPU. */
const MAX_CONCURRENT_UNPACKS = 3
/** The maximum timer delay, so effectively no timeout. Jobs have their own deadlines. */
const SLOT_WAIT_MS = 2 ** 31 - 1
/** Debian packages usually unpack to less than this multiple of their size. */
const TYPICAL_EXPANSION_RATIO = 3
/** Legitimate packages never unpack to more than this multiple of their size, unless they are small. */
const MAX_EXPANSION_RATIO = 20
const MIN_PACKAGES_LIMIT_BYTES = 256 * 2 ** 20
const UNPACKING_DIR_PREFIX = 'unpacking-'
const FOLDERS = ['layers', 'images', 'sizes'] as const

/** A complete image. */
export interface StoredImage {
  /** The keys of its layers, bottom first. */
  layers: string[]
  /** Its own `config.json`. */
  config: string
  /** For a private image, the requesters that have each supplied all its files. */
  requesters?: PeerId[] | undefined
  /** Every requester may use it. */
  isPublic?: boolean
}

interface Layer {
  sizeBytes: number
  usedAt: number
}

export interface LayerStoreOptions {
  dir: string
  maxBytes: number
  /** Without it, layers can only be deleted. */
  privileged: Pick<Privileged, 'build' | 'destroy'> | undefined
  /** Called when an image becomes complete or is removed. */
  onChange?: () => void
}

/** Call `open` first. */
export class LayerStore {
  readonly #options: LayerStoreOptions
  readonly #layers = new Map<string, Layer>()
  readonly #images = new Map<Digest, StoredImage>()
  readonly #unpacking = new SharedWork<void>(LINGER_MS)
  readonly #mutationQueue = new Queue()
  readonly #slots = new Semaphore(MAX_CONCURRENT_UNPACKS)
  /** The layer keys that each holder, such as a lease, uses or waits for. Held layers are never evicted. */
  readonly #held = new Map<string, Set<string>>()
  readonly #unpackRuns = new Map<string, Promise<void>>()
  /** The space reserved so far by each layer that is being unpacked. */
  readonly #reservations = new Set<{ bytes: number }>()

  constructor(options: LayerStoreOptions) {
    this.#options = options
  }

  /** The host directory that contains the layers, named by key. */
  get folder(): string {
    return join(this.#options.dir, 'layers')
  }

  get maxBytes(): number {
    return this.#options.maxBytes
  }

  get usedBytes(): number {
    return [...this.#layers.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  }

  /** The file list digests of all complete images. */
  get images(): Digest[] {
    return [...this.#images.keys()]
  }

  /** Loads the layers from before a restart, and deletes incomplete ones. */
  async open(): Promise<void> {
    const { dir } = this.#options
    for (const name of FOLDERS) await mkdir(join(dir, name), { recursive: true, mode: 0o700 })
    await emptyTrash(this.#trash)
    for (const name of await readdir(dir))
      if (name.startsWith(UNPACKING_DIR_PREFIX)) await removeFolder(join(dir, name), this.#trash)
    const complete = new Set(await readdir(join(dir, 'sizes')))
    for (const name of await readdir(this.folder))
      if (!complete.has(name)) await removeFolder(join(this.folder, name), this.#trash)
    for (const key of complete) {
      const file = join(dir, 'sizes', key)
      const [sizeBytes, { mtimeMs }] = await Promise.all([readFile(file, 'utf8').then(Number), stat(file)])
      if (sizeBytes > 0) this.#layers.set(key, { sizeBytes, usedAt: mtimeMs })
    }
    for (const digest of await readdir(join(dir, 'images'))) {
      const image = await readJson<StoredImage>(join(dir, 'images', digest))
      // An image whose record does not say who may use it may be private, so a requester must supply it again.
      const hasVisibility = image?.isPublic === true || image?.requesters !== undefined
      if (hasVisibility && image.layers.every((key) => this.#layers.has(key))) this.#images.set(digest, image)
      else await rm(join(dir, 'images', digest), { force: true })
    }
  }

  /** Returns a complete image, unless it is private to other requesters. Holds its layers until `release(holder)`. */
  async find(listDigest: Digest, holder: string, requester?: PeerId): Promise<StoredImage | undefined> {
    return await this.#mutationQueue.run(async () => {
      const image = this.#images.get(listDigest)
      if (image?.requesters?.every((other) => other !== requester)) return undefined
      for (const key of image?.layers ?? []) await this.#hold(key, holder)
      return image
    })
  }

  /**
   * Unpacks a layer unless it is cached, and returns its key. Holds the layer until `release(holder)`.
   * @param content digests that identify the layer. All requesters share layers, so the caller must have verified them.
   * @throws ImageUseError
   */
  async add(
    content: string,
    layer: PackedLayer | PackedPackages,
    holder: string,
    signal: AbortSignal
  ): Promise<string> {
    const key = createHash('sha256').update(content).digest().subarray(0, 12).toString('base64url')
    for (;;) {
      signal.throwIfAborted()
      const isCached = await this.#mutationQueue.run(async () => await this.#hold(key, holder))
      if (isCached) return key
      const run = { isOwn: false }
      const start = async (runSignal: AbortSignal): Promise<void> => {
        run.isOwn = true
        await this.#unpack(key, layer, runSignal)
      }
      await this.#unpacking.join(key, start, signal).catch((error: unknown) => {
        // Retry if the failed run was another lease's, since its files may have been deleted when that lease ended.
        if (run.isOwn) throw error
      })
    }
  }

  /**
   * Like `add`, for an image layer. A layer with hard links into lower layers is unpacked again once those are
   * available.
   * @param below the keys of the lower layers, bottom first
   */
  async addAbove(
    below: ReadonlyArray<Promise<string>>,
    content: string,
    layer: PackedLayer,
    holder: string,
    signal: AbortSignal
  ): Promise<string> {
    try {
      return await this.add(content, layer, holder, signal)
    } catch (error) {
      if (!(error instanceof MissingLinkTargetsError)) throw error
      const keys = await Promise.all(below)
      const targets = { paths: error.targets, layers: keys.map((key) => join(this.folder, key)).toReversed() }
      return await this.add([content, ...keys].join(' '), { ...layer, targets }, holder, signal)
    }
  }

  /**
   * Records a complete image.
   * @param privateTo the requester, unless the image is public
   */
  async save(listDigest: Digest, image: StoredImage, privateTo?: PeerId): Promise<void> {
    await this.#mutationQueue.run(async () => {
      const previousRequesters = this.#images.get(listDigest)?.requesters ?? []
      const saved = {
        ...image,
        isPublic: privateTo === undefined,
        requesters: privateTo === undefined ? undefined : [...new Set([...previousRequesters, privateTo])]
      }
      await replaceFile(join(this.#options.dir, 'images', listDigest), JSON.stringify(saved))
      this.#images.set(listDigest, saved)
    })
    this.#options.onChange?.()
  }

  async release(holder: string): Promise<void> {
    await this.#mutationQueue.run(async () => {
      if (this.#held.delete(holder)) await this.#evictFor(0)
    })
  }

  /** Returns the other images that share a layer with this one. */
  overlapping(listDigest: Digest): Digest[] {
    const layerKeys = this.#images.get(listDigest)?.layers ?? []
    return this.images.filter(
      (other) => other !== listDigest && this.#images.get(other)?.layers.some((key) => layerKeys.includes(key))
    )
  }

  /**
   * Removes an image's record; `removeOrphans` deletes its layers. Returns false if a lease holds a layer that only
   * this image has.
   */
  async removeImage(listDigest: Digest): Promise<boolean> {
    return await this.#mutationQueue.run(async () => {
      const otherImagesLayers = [...this.#images].flatMap(([other, { layers }]) => (other === listDigest ? [] : layers))
      if (this.#images.get(listDigest)?.layers.some((key) => this.#isHeld(key) && !otherImagesLayers.includes(key)))
        return false
      await rm(join(this.#options.dir, 'images', listDigest), { force: true })
      if (this.#images.delete(listDigest)) this.#options.onChange?.()
      return true
    })
  }

  /** Deletes the layers that belong to no image or lease. Resolves with false while such a layer is being unpacked. */
  async removeOrphans(): Promise<boolean> {
    return await this.#mutationQueue.run(async () => {
      if ([...this.#unpackRuns.keys()].some((key) => !this.#isHeld(key))) return false
      const used = new Set([...this.#images.values()].flatMap(({ layers }) => layers))
      for (const key of await readdir(this.folder)) if (!used.has(key) && !this.#isHeld(key)) await this.#remove(key)
      return true
    })
  }

  #isHeld(key: string): boolean {
    return [...this.#held.values()].some((keys) => keys.has(key))
  }

  async close(): Promise<void> {
    await this.#unpacking.settle()
  }

  get #reservedBytes(): number {
    return [...this.#reservations].reduce((sum, { bytes }) => sum + bytes, 0)
  }

  get #trash(): string {
    return join(this.#options.dir, 'removed')
  }

  /** Protects a layer from eviction, even if it is not unpacked yet. Returns whether it is already cached. */
  async #hold(key: string, holder: string): Promise<boolean> {
    this.#held.set(holder, (this.#held.get(holder) ?? new Set<string>()).add(key))
    const layer = this.#layers.get(key)
    if (layer === undefined) return false
    layer.usedAt = Date.now()
    const at = new Date(layer.usedAt)
    await utimes(join(this.#options.dir, 'sizes', key), at, at).catch(() => {})
    return true
  }

  /** First waits for any abandoned run, which may still be writing to the same directory. */
  async #unpack(key: string, layer: PackedLayer | PackedPackages, signal: AbortSignal): Promise<void> {
    const run = Promise.allSettled([this.#unpackRuns.get(key)]).then(async () => {
      if (this.#layers.has(key)) return
      // Packages are unpacked while they download. They take no slot, since a slow download would hold it too long.
      if (!('file' in layer)) return await this.#unpackNow(key, layer, signal)
      if (!(await this.#slots.acquire(1, SLOT_WAIT_MS, signal))) throw signal.reason
      await this.#unpackNow(key, layer, signal).finally(() => this.#slots.release())
    })
    this.#unpackRuns.set(key, run)
    await run.finally(() => this.#unpackRuns.get(key) === run && this.#unpackRuns.delete(key))
  }

  /** Reserves disk space incrementally, since a layer's unpacked size is not known in advance. */
  async #unpackNow(key: string, layer: PackedLayer | PackedPackages, signal: AbortSignal): Promise<void> {
    const { dir, privileged } = this.#options
    if (privileged === undefined) throw new Error('this host does not unpack images')
    const target = join(this.folder, key)
    const claimed = { bytes: 0 }
    this.#reservations.add(claimed)
    const claim = async (bytes: number): Promise<boolean> =>
      await this.#mutationQueue.run(async () => {
        if ((await this.#evictFor(bytes)) < bytes) return false
        claimed.bytes += bytes
        return true
      })
    try {
      let { maxBytes } = this.#options
      if (!('file' in layer)) {
        // The script that unpacks packages enforces the size limit itself, so reserve their space up front.
        const expectedBytes = TYPICAL_EXPANSION_RATIO * layer.sizeBytes
        const freeBytes = await this.#mutationQueue.run(async () => await this.#evictFor(expectedBytes))
        maxBytes = Math.max(
          0,
          Math.min(freeBytes, Math.max(MIN_PACKAGES_LIMIT_BYTES, MAX_EXPANSION_RATIO * layer.sizeBytes))
        )
        await claim(Math.min(expectedBytes, maxBytes))
      }
      // A run that failed in its last step may have left the directory behind.
      if (existsSync(target)) await removeFolder(target, this.#trash)
      const folder = join(dir, `${UNPACKING_DIR_PREFIX}${randomUUID()}`)
      const sizeBytes = await unpackLayer(layer, { privileged, folder, target, maxBytes, claim, signal })
      await replaceFile(join(dir, 'sizes', key), String(sizeBytes))
      this.#layers.set(key, { sizeBytes, usedAt: Date.now() })
    } finally {
      this.#reservations.delete(claimed)
    }
  }

  /** Evicts unused layers until `newBytes` more fit. Returns the free space in bytes. */
  async #evictFor(newBytes: number): Promise<number> {
    const { dir, maxBytes } = this.#options
    for (;;) {
      const freeBytes = Math.min(await usableBytes(dir), maxBytes - this.usedBytes - this.#reservedBytes)
      if (freeBytes >= newBytes) return freeBytes
      const [oldest] = [...this.#layers]
        .filter(([key]) => !this.#isHeld(key))
        .sort(([, a], [, b]) => a.usedAt - b.usedAt)
      if (oldest === undefined) return freeBytes
      await this.#remove(oldest[0])
    }
  }

  async #remove(key: string): Promise<void> {
    const { dir } = this.#options
    this.#layers.delete(key)
    await rm(join(dir, 'sizes', key), { force: true })
    await removeFolder(join(this.folder, key), this.#trash)
    for (const [listDigest, { layers }] of this.#images) {
      if (!layers.includes(key)) continue
      this.#images.delete(listDigest)
      await rm(join(dir, 'images', listDigest), { force: true })
    }
    this.#options.onChange?.()
  }
}
