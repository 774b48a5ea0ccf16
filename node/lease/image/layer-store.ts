/**
 * The unpacked layers of images on this disk. Jobs share them, also those of different images. The least recently used go when
 * room is short, and never one that a lease uses.
 *
 *     layers/KEY        a layer, which belongs to root; the key is short, since the kernel limits the names of all layers of a job
 *     images/DIGEST     what a complete image needs beside them, by the digest of its list: a `StoredImage`
 *     sizes/KEY         the size of a layer in bytes; its modification time is that of the last use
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
import { MissingTargets } from './hard-links.ts'
import { type PackedLayer, type PackedPackages, unpackLayer } from './unpack.ts'

/** Unpacking goes on for this long after its job has ended, because another attempt may follow. */
const LINGER_MS = 5_000
/** More would only wait for the disk and the processor. */
const UNPACKED_AT_ONCE = 3
/** The longest that a timer can have. A job has deadlines of its own. */
const SLOT_WAIT_MS = 2 ** 31 - 1
/** Packages usually unpack to less than this many times their size. */
const USUAL_RATIO = 3
/** No honest packages unpack to more than this, unless they are small. */
const MOST_RATIO = 20
const LEAST_ROOM_BYTES = 256 * 2 ** 20
const UNPACKING = 'unpacking-'
const FOLDERS = ['layers', 'images', 'sizes'] as const

/** A complete image. */
export interface StoredImage {
  /** The keys of its layers, the lowest first. */
  layers: string[]
  /** Its own `config.json`. */
  config: string
  /** Who has supplied all files of a private image. */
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
  /** Called when an image has become complete, or no longer is. */
  onChange?: () => void
}

/** Call `open` first. */
export class LayerStore {
  readonly #options: LayerStoreOptions
  readonly #layers = new Map<string, Layer>()
  readonly #images = new Map<Digest, StoredImage>()
  readonly #unpacking = new SharedWork<void>(LINGER_MS)
  readonly #changes = new Queue()
  readonly #slots = new Semaphore(UNPACKED_AT_ONCE)
  /** The keys that each holder uses or waits for. */
  readonly #held = new Map<string, Set<string>>()
  readonly #lastRuns = new Map<string, Promise<void>>()
  /** What each layer that is being unpacked takes so far. */
  readonly #arriving = new Set<{ bytes: number }>()

  constructor(options: LayerStoreOptions) {
    this.#options = options
  }

  /** Host folder with the layers by their keys. */
  get folder(): string {
    return join(this.#options.dir, 'layers')
  }

  get maxBytes(): number {
    return this.#options.maxBytes
  }

  get usedBytes(): number {
    return [...this.#layers.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  }

  /** The lists of all images that are complete here. */
  get images(): Digest[] {
    return [...this.#images.keys()]
  }

  /** Finds the layers from before a restart, and deletes what was not finished. */
  async open(): Promise<void> {
    const { dir } = this.#options
    for (const name of FOLDERS) await mkdir(join(dir, name), { recursive: true, mode: 0o700 })
    await emptyTrash(this.#trash)
    for (const name of await readdir(dir))
      if (name.startsWith(UNPACKING)) await removeFolder(join(dir, name), this.#trash)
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
      // Up to 0.4.0, a record could have neither. Its image may be private, so it has to be supplied again.
      const hasAudience = image?.isPublic === true || image?.requesters !== undefined
      if (hasAudience && image.layers.every((key) => this.#layers.has(key))) this.#images.set(digest, image)
      else await rm(join(dir, 'images', digest), { force: true })
    }
  }

  /** An image whose layers are all here, unless it is private to other requesters. They stay until `release(holder)`. */
  async find(list: Digest, holder: string, requester?: PeerId): Promise<StoredImage | undefined> {
    return await this.#changes.run(async () => {
      const image = this.#images.get(list)
      if (image?.requesters?.every((other) => other !== requester)) return undefined
      for (const key of image?.layers ?? []) await this.#hold(key, holder)
      return image
    })
  }

  /**
   * Unpacks a layer unless it is here. Returns its key. It stays until `release(holder)`. @throws ImageUseError
   * @param content identifies it by digests. All requesters share layers, so the caller must have verified them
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
      const isHere = await this.#changes.run(async () => await this.#hold(key, holder))
      if (isHere) return key
      const run = { isOwn: false }
      const start = async (ended: AbortSignal): Promise<void> => {
        run.isOwn = true
        await this.#unpack(key, layer, ended)
      }
      await this.#unpacking.join(key, start, signal).catch((error: unknown) => {
        // The run of another lease fails if that lease's files go with it.
        if (run.isOwn) throw error
      })
    }
  }

  /**
   * Like `add`, for a layer of an image. One with hard links to lower layers is unpacked again once those are here.
   * @param below the keys of the lower layers, the lowest first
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
      if (!(error instanceof MissingTargets)) throw error
      const keys = await Promise.all(below)
      const targets = { paths: error.targets, layers: keys.map((key) => join(this.folder, key)).toReversed() }
      return await this.add([content, ...keys].join(' '), { ...layer, targets }, holder, signal)
    }
  }

  /** Remembers what a complete image consists of. @param privateTo the requester, unless the image is public */
  async save(list: Digest, image: StoredImage, privateTo?: PeerId): Promise<void> {
    await this.#changes.run(async () => {
      const earlier = this.#images.get(list)?.requesters ?? []
      const saved = {
        ...image,
        isPublic: privateTo === undefined,
        requesters: privateTo === undefined ? undefined : [...new Set([...earlier, privateTo])]
      }
      await replaceFile(join(this.#options.dir, 'images', list), JSON.stringify(saved))
      this.#images.set(list, saved)
    })
    this.#options.onChange?.()
  }

  async release(holder: string): Promise<void> {
    await this.#changes.run(async () => {
      if (this.#held.delete(holder)) await this.#makeRoom(0)
    })
  }

  /** The other images that have a layer of this one. */
  overlapping(list: Digest): Digest[] {
    const own = this.#images.get(list)?.layers ?? []
    return this.images.filter(
      (other) => other !== list && this.#images.get(other)?.layers.some((key) => own.includes(key))
    )
  }

  /** Resolves with false if a lease holds one of its layers that no other image has. `removeOrphans` deletes the layers. */
  async removeImage(list: Digest): Promise<boolean> {
    return await this.#changes.run(async () => {
      const others = [...this.#images].flatMap(([other, { layers }]) => (other === list ? [] : layers))
      if (this.#images.get(list)?.layers.some((key) => this.#isHeld(key) && !others.includes(key))) return false
      await rm(join(this.#options.dir, 'images', list), { force: true })
      if (this.#images.delete(list)) this.#options.onChange?.()
      return true
    })
  }

  /** Deletes the layers that belong to no image or lease. Resolves with false while such a layer is being unpacked. */
  async removeOrphans(): Promise<boolean> {
    return await this.#changes.run(async () => {
      if ([...this.#lastRuns.keys()].some((key) => !this.#isHeld(key))) return false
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

  get #arrivingBytes(): number {
    return [...this.#arriving].reduce((sum, { bytes }) => sum + bytes, 0)
  }

  get #trash(): string {
    return join(this.#options.dir, 'removed')
  }

  /** Returns whether the layer is here. One that comes later is held too. */
  async #hold(key: string, holder: string): Promise<boolean> {
    this.#held.set(holder, (this.#held.get(holder) ?? new Set<string>()).add(key))
    const layer = this.#layers.get(key)
    if (layer === undefined) return false
    layer.usedAt = Date.now()
    const at = new Date(layer.usedAt)
    await utimes(join(this.#options.dir, 'sizes', key), at, at).catch(() => {})
    return true
  }

  /** A run that was given up may still be at work on the same folder, so this waits for it. */
  async #unpack(key: string, layer: PackedLayer | PackedPackages, signal: AbortSignal): Promise<void> {
    const run = Promise.allSettled([this.#lastRuns.get(key)]).then(async () => {
      if (this.#layers.has(key)) return
      // Packages are unpacked as they arrive, and would hold a slot for as long as a slow download takes.
      if (!('file' in layer)) return await this.#unpackNow(key, layer, signal)
      if (!(await this.#slots.acquire(1, SLOT_WAIT_MS, signal))) throw signal.reason
      await this.#unpackNow(key, layer, signal).finally(() => this.#slots.release())
    })
    this.#lastRuns.set(key, run)
    await run.finally(() => this.#lastRuns.get(key) === run && this.#lastRuns.delete(key))
  }

  /** Takes room piece by piece, since nobody knows to how much a layer unpacks. */
  async #unpackNow(key: string, layer: PackedLayer | PackedPackages, signal: AbortSignal): Promise<void> {
    const { dir, privileged } = this.#options
    if (privileged === undefined) throw new Error('this host does not unpack images')
    const target = join(this.folder, key)
    const claimed = { bytes: 0 }
    this.#arriving.add(claimed)
    const claim = async (bytes: number): Promise<boolean> =>
      await this.#changes.run(async () => {
        if ((await this.#makeRoom(bytes)) < bytes) return false
        claimed.bytes += bytes
        return true
      })
    try {
      let { maxBytes } = this.#options
      if (!('file' in layer)) {
        // Their program counts by itself, so they get their room ahead.
        const usualBytes = USUAL_RATIO * layer.sizeBytes
        const leftBytes = await this.#changes.run(async () => await this.#makeRoom(usualBytes))
        maxBytes = Math.max(0, Math.min(leftBytes, Math.max(LEAST_ROOM_BYTES, MOST_RATIO * layer.sizeBytes)))
        await claim(Math.min(usualBytes, maxBytes))
      }
      // A run that failed at its very end has left its folder.
      if (existsSync(target)) await removeFolder(target, this.#trash)
      const folder = join(dir, `${UNPACKING}${randomUUID()}`)
      const sizeBytes = await unpackLayer(layer, { privileged, folder, target, maxBytes, claim, signal })
      await replaceFile(join(dir, 'sizes', key), String(sizeBytes))
      this.#layers.set(key, { sizeBytes, usedAt: Date.now() })
    } finally {
      this.#arriving.delete(claimed)
    }
  }

  /** Removes layers that nobody uses until there is room for so many more bytes. Returns the room that is left. */
  async #makeRoom(newBytes: number): Promise<number> {
    const { dir, maxBytes } = this.#options
    for (;;) {
      const leftBytes = Math.min(await usableBytes(dir), maxBytes - this.usedBytes - this.#arrivingBytes)
      if (leftBytes >= newBytes) return leftBytes
      const [oldest] = [...this.#layers]
        .filter(([key]) => !this.#isHeld(key))
        .sort(([, a], [, b]) => a.usedAt - b.usedAt)
      if (oldest === undefined) return leftBytes
      await this.#remove(oldest[0])
    }
  }

  async #remove(key: string): Promise<void> {
    const { dir } = this.#options
    this.#layers.delete(key)
    await rm(join(dir, 'sizes', key), { force: true })
    await removeFolder(join(this.folder, key), this.#trash)
    for (const [list, { layers }] of this.#images) {
      if (!layers.includes(key)) continue
      this.#images.delete(list)
      await rm(join(dir, 'images', list), { force: true })
    }
    this.#options.onChange?.()
  }
}
