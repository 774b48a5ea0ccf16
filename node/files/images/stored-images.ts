/**
 * Persists the images and packages of this node's jobs across restarts: the blob manifest, and for local images the
 * locations of their files. Also stores the tar archives that the node has decompressed or built, until no job needs
 * them.
 */
import { randomUUID } from 'node:crypto'
import { readdir, readFile, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { DAY_MS } from '../../core/text/duration.ts'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { readJson } from '../../core/text/json.ts'
import { type Manifest, decodeBlobManifest } from '../blob/manifest.ts'
import type { PlacedFile } from '../data/in-place.ts'
import type { ImageConfig } from './image-manifest.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'

const MANIFEST_SUFFIX = '.list'
const METADATA_SUFFIX = '.json'
const TAR_SUFFIX = '.tar'
const TEMP_PREFIX = 'new-'

/** The location and metadata of a local image. */
export interface PlacedImage {
  /** A cache key: the image's source, plus metadata that changes whenever its content does. */
  origin: string
  /** In manifest order. */
  files: PlacedFile[]
  digest: string
  config: ImageConfig
  diskBytes: number
}

export interface StoredImage {
  /** The blob manifest of the image's files. */
  list: Manifest
  /** Absent if a registry has the files. */
  placed?: PlacedImage | undefined
}

/** An image whose files are on this disk. */
export type LocalImage = StoredImage & { placed: PlacedImage }

export class StoredImages {
  readonly #dir: string
  readonly #ttlMs: number
  /** Archives that are being written. */
  readonly #pendingArchives = new Set<string>()

  /** @param ttlMs how long images are retained after their last use. The default is a day */
  constructor(dir: string, ttlMs = DAY_MS) {
    this.#dir = dir
    this.#ttlMs = ttlMs
  }

  async save({ list, placed }: StoredImage): Promise<void> {
    await this.#ensureDir()
    if (placed !== undefined) await replaceFile(this.#path(list.digest, METADATA_SUFFIX), JSON.stringify(placed))
    await replaceFile(this.#path(list.digest, MANIFEST_SUFFIX), list.bytes)
  }

  /** Returns undefined if the image is missing or damaged. */
  async read(digest: Digest): Promise<StoredImage | undefined> {
    try {
      const list = decodeBlobManifest(await readFile(this.#path(digest, MANIFEST_SUFFIX)), digest)
      return { list, placed: await readJson<PlacedImage>(this.#path(digest, METADATA_SUFFIX)) }
    } catch {
      return undefined
    }
  }

  /** Finds a stored image by its `origin`. */
  async find(origin: string): Promise<LocalImage | undefined> {
    return await this.#search(({ placed }) => placed.origin === origin)
  }

  /**
   * Finds an image by digest, but only if its archive is in this store and therefore immutable. Images in the user's
   * own files are not returned.
   */
  async findOwn(digest: string): Promise<LocalImage | undefined> {
    return await this.#search(
      ({ list, placed }) => placed.digest === digest && placed.files[0]?.file === this.#path(list.digest, TAR_SUFFIX)
    )
  }

  /**
   * Calls `work` to write an archive, and adds it to the store.
   * @param work returns the image in the archive. If it rejects, the file is deleted
   */
  async withArchive(work: (file: string) => Promise<LocalImage>): Promise<LocalImage> {
    await this.#ensureDir()
    const name = `${TEMP_PREFIX}${randomUUID()}${TAR_SUFFIX}`
    const tempFile = join(this.#dir, name)
    this.#pendingArchives.add(name)
    try {
      const { list, placed } = await work(tempFile)
      const file = this.#path(list.digest, TAR_SUFFIX)
      await moveIntoPlace(tempFile, file)
      const stored = {
        list,
        placed: { ...placed, files: placed.files.map((each) => ({ ...each, file })) }
      }
      await this.save(stored)
      return stored
    } finally {
      await rm(tempFile, { force: true })
      this.#pendingArchives.delete(name)
    }
  }

  /**
   * Deletes all images except these, once their retention time has passed. Until then, a service's next replica or a
   * rerun of the program can reuse them.
   */
  async retain(digests: ReadonlySet<Digest>, wallMs: number): Promise<void> {
    for (const name of await this.#files()) {
      const file = join(this.#dir, name)
      const [, digest = ''] = /^([0-9a-f]{64})\.\w+$/.exec(name) ?? []
      if (digests.has(digest)) await utimes(file, wallMs / 1000, wallMs / 1000).catch(() => {})
      else if (digest !== '' || (name.startsWith(TEMP_PREFIX) && !this.#pendingArchives.has(name)))
        if ((await usedAtMs(file)) + this.#ttlMs < wallMs) await rm(file, { force: true })
    }
  }

  async #search(isWanted: (image: LocalImage) => boolean): Promise<LocalImage | undefined> {
    for (const file of await this.#files()) {
      if (!/^[0-9a-f]{64}\.json$/.test(file)) continue
      const { list, placed } = (await this.read(file.slice(0, -METADATA_SUFFIX.length))) ?? {}
      if (list !== undefined && placed !== undefined && isWanted({ list, placed })) return { list, placed }
    }
    return undefined
  }

  async #files(): Promise<string[]> {
    return await readdir(this.#dir).catch(() => [])
  }

  async #ensureDir(): Promise<void> {
    await makeFolder(this.#dir, 0o700)
  }

  #path(digest: Digest, suffix: string): string {
    return join(this.#dir, `${digest}${suffix}`)
  }
}

/** Returns 0 if the file no longer exists. */
async function usedAtMs(file: string): Promise<number> {
  return await stat(file).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0
  )
}
