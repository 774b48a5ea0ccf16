/**
 * Caches large wheels as `wheels/<SHA-256>/<wheel file name>`, so that the next environment with the same package needs
 * no download, and other members of a job can fetch them. Each wheel's hash is verified before it is stored. Wheels use
 * only the cache space that environments leave free.
 */
import { chmod, chown, lstat, mkdir, readdir, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob, Digest } from '../../../../protocol/messages/messages.ts'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { moveIntoPlace } from '../../../core/disk/sync.ts'
import { DIGEST_PATTERN } from '../../../../protocol/messages/shape.ts'

/** A wheel in the store. */
export interface StoredWheel extends Blob {
  /** Contains only this wheel. */
  folder: string
  file: string
  /** Wall clock in ms. */
  usedAt: number
}

/** The wheels in one folder of environments. All nodes of a user share them. */
export class WheelStore {
  readonly #dir: string

  /** @param layersDir the folder of all environments */
  constructor(layersDir: string) {
    this.#dir = join(layersDir, 'wheels')
  }

  /** @param sizeBytes if given, a file of another size is ignored, since a power failure can truncate a new file */
  async find(sha256: Digest, sizeBytes?: number): Promise<StoredWheel | undefined> {
    const folder = join(this.#dir, sha256)
    try {
      const [name = ''] = await readdir(folder)
      const file = join(folder, name)
      const [fileStats, { mtimeMs }] = await Promise.all([stat(file), stat(folder)])
      if (!fileStats.isFile() || (sizeBytes !== undefined && fileStats.size !== sizeBytes)) return undefined
      return { sha256, folder, file, sizeBytes: fileStats.size, usedAt: mtimeMs }
    } catch {
      return undefined
    }
  }

  /** Marks a wheel as recently used, so that others are evicted first. */
  async touch({ folder }: StoredWheel): Promise<void> {
    const now = new Date()
    await utimes(folder, now, now).catch(() => {})
  }

  /**
   * Verifies a file's size and hash, and moves it into the store. No process may still be able to write to it.
   * @returns whether the file was valid
   */
  async adopt(file: string, { sha256, sizeBytes }: Blob, name: string): Promise<boolean> {
    // A build created the file, so it may be a symlink to anything.
    const fileStats = await lstat(file).catch(() => undefined)
    if (fileStats?.isFile() !== true || fileStats.size !== sizeBytes || (await digestOfFile(file)) !== sha256)
      return false
    if (process.getuid?.() === 0) await chown(file, 0, 0)
    await chmod(file, 0o644)
    const folder = join(this.#dir, sha256)
    if ((await this.find(sha256, sizeBytes)) !== undefined) return true
    await rm(folder, { recursive: true, force: true })
    await mkdir(folder, { recursive: true, mode: 0o755 })
    await moveIntoPlace(file, join(folder, name))
    return true
  }

  /** Removes the least recently used wheels until the others fit into `maxBytes`. */
  async prune(maxBytes: number): Promise<void> {
    // The user chooses the directory and may keep other files in it.
    const names = (await readdir(this.#dir).catch(() => [])).filter((name) => DIGEST_PATTERN.test(name))
    const found = await Promise.all(names.map(async (name) => ({ name, wheel: await this.find(name) })))
    let leftBytes = maxBytes
    for (const { name, wheel } of found.sort((a, b) => (b.wheel?.usedAt ?? 0) - (a.wheel?.usedAt ?? 0))) {
      leftBytes -= wheel?.sizeBytes ?? 0
      if (wheel === undefined || leftBytes < 0) await rm(join(this.#dir, name), { recursive: true, force: true })
    }
  }
}
