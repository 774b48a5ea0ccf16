/**
 * What this node remembers of the images and packages of its jobs, so that they go on after a restart: the list of files, and for image
 * files where on the disk these lie. Tar archives that it has unpacked or built stay here too until no job needs them.
 */
import { randomUUID } from 'node:crypto'
import { readdir, readFile, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { DAY_MS } from '../../core/text/duration.ts'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { readJson } from '../../core/text/json.ts'
import { type Manifest, openManifest } from '../blob/manifest.ts'
import type { PlacedFile } from '../data/in-place.ts'
import type { ImageConfig } from './image-manifest.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'

const LIST = '.list'
const PLACES = '.json'
const TAR = '.tar'
const NEW = 'new-'

/** An image of which this machine has the files. */
export interface PlacedImage {
  /** Where it came from, with all that changes if its content does. */
  origin: string
  /** In the order of the list. */
  files: PlacedFile[]
  digest: string
  config: ImageConfig
  diskBytes: number
}

export interface StoredImage {
  list: Manifest
  /** Absent if a registry has the files. */
  placed?: PlacedImage | undefined
}

/** An image whose files are on this disk. */
export type LocalImage = StoredImage & { placed: PlacedImage }

export class StoredImages {
  readonly #dir: string
  readonly #keptMs: number
  /** Archives that are being written. */
  readonly #arriving = new Set<string>()

  /** @param keptMs for how long they stay after their last use. @default a day */
  constructor(dir: string, keptMs = DAY_MS) {
    this.#dir = dir
    this.#keptMs = keptMs
  }

  async save({ list, placed }: StoredImage): Promise<void> {
    await this.#make()
    if (placed !== undefined) await replaceFile(this.#path(list.digest, PLACES), JSON.stringify(placed))
    await replaceFile(this.#path(list.digest, LIST), list.bytes)
  }

  /** Undefined if it is not here, or damaged. */
  async read(digest: Digest): Promise<StoredImage | undefined> {
    try {
      const list = openManifest(await readFile(this.#path(digest, LIST)), digest)
      return { list, placed: await readJson<PlacedImage>(this.#path(digest, PLACES)) }
    } catch {
      return undefined
    }
  }

  /** The image that came from there before, if it is still here. */
  async find(origin: string): Promise<LocalImage | undefined> {
    return await this.#search(({ placed }) => placed.origin === origin)
  }

  /** The image with this digest, if its archive is one of those here, which never change. */
  async findOwn(digest: string): Promise<LocalImage | undefined> {
    return await this.#search(
      ({ list, placed }) => placed.digest === digest && placed.files[0]?.file === this.#path(list.digest, TAR)
    )
  }

  /**
   * Lets `work` write an archive of its own.
   * @param work returns the image in the archive, or rejects; then nothing is left
   */
  async withArchive(work: (file: string) => Promise<LocalImage>): Promise<LocalImage> {
    await this.#make()
    const name = `${NEW}${randomUUID()}${TAR}`
    const fresh = join(this.#dir, name)
    this.#arriving.add(name)
    try {
      const { list, placed } = await work(fresh)
      const file = this.#path(list.digest, TAR)
      await moveIntoPlace(fresh, file)
      const stored = {
        list,
        placed: { ...placed, files: placed.files.map((each) => ({ ...each, file })) }
      }
      await this.save(stored)
      return stored
    } finally {
      await rm(fresh, { force: true })
      this.#arriving.delete(name)
    }
  }

  /**
   * Forgets all images but these, some time after they were used last: the next replica of a service, or the next run of the same
   * program, then finds its image here.
   */
  async retain(digests: ReadonlySet<Digest>, wallMs: number): Promise<void> {
    for (const name of await this.#files()) {
      const file = join(this.#dir, name)
      const [, digest = ''] = /^([0-9a-f]{64})\.\w+$/.exec(name) ?? []
      if (digests.has(digest)) await utimes(file, wallMs / 1000, wallMs / 1000).catch(() => {})
      else if (digest !== '' || (name.startsWith(NEW) && !this.#arriving.has(name)))
        if ((await usedAtMs(file)) + this.#keptMs < wallMs) await rm(file, { force: true })
    }
  }

  async #search(isWanted: (image: LocalImage) => boolean): Promise<LocalImage | undefined> {
    for (const file of await this.#files()) {
      if (!/^[0-9a-f]{64}\.json$/.test(file)) continue
      const { list, placed } = (await this.read(file.slice(0, -PLACES.length))) ?? {}
      if (list !== undefined && placed !== undefined && isWanted({ list, placed })) return { list, placed }
    }
    return undefined
  }

  async #files(): Promise<string[]> {
    return await readdir(this.#dir).catch(() => [])
  }

  async #make(): Promise<void> {
    await makeFolder(this.#dir, 0o700)
  }

  #path(digest: Digest, ending: string): string {
    return join(this.#dir, `${digest}${ending}`)
  }
}

/** Of a file that is gone: never. */
async function usedAtMs(file: string): Promise<number> {
  return await stat(file).then(
    ({ mtimeMs }) => mtimeMs,
    () => 0
  )
}
