/**
 * Keeps large wheels as files, so that the next environment with the same package needs no download, and other members
 * of a job can have them. Each is named by its SHA-256, which was checked before it came here. They take only the room
 * that the environments leave.
 *
 *     wheels/<SHA-256>/<file name of the wheel>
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

  /** @param sizeBytes if given, a file of another size does not count. A power failure can cut a new one short. */
  async find(sha256: Digest, sizeBytes?: number): Promise<StoredWheel | undefined> {
    const folder = join(this.#dir, sha256)
    try {
      const [name = ''] = await readdir(folder)
      const file = join(folder, name)
      const [found, { mtimeMs }] = await Promise.all([stat(file), stat(folder)])
      if (!found.isFile() || (sizeBytes !== undefined && found.size !== sizeBytes)) return undefined
      return { sha256, folder, file, sizeBytes: found.size, usedAt: mtimeMs }
    } catch {
      return undefined
    }
  }

  /** Notes that a wheel was used, so that others go first. */
  async touch({ folder }: StoredWheel): Promise<void> {
    const now = new Date()
    await utimes(folder, now, now).catch(() => {})
  }

  /**
   * Moves a file here if it is the wheel that it should be. Nobody may be able to write to it any more.
   * @returns whether it is
   */
  async adopt(file: string, { sha256, sizeBytes }: Blob, name: string): Promise<boolean> {
    // A build made the file, so it may be a link to anything.
    const found = await lstat(file).catch(() => undefined)
    if (found?.isFile() !== true || found.size !== sizeBytes || (await digestOfFile(file)) !== sha256) return false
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
    // Other names are the user's, who chooses the directory.
    const names = (await readdir(this.#dir).catch(() => [])).filter((name) => DIGEST_PATTERN.test(name))
    const found = await Promise.all(names.map(async (name) => ({ name, wheel: await this.find(name) })))
    let leftBytes = maxBytes
    for (const { name, wheel } of found.sort((a, b) => (b.wheel?.usedAt ?? 0) - (a.wheel?.usedAt ?? 0))) {
      leftBytes -= wheel?.sizeBytes ?? 0
      if (wheel === undefined || leftBytes < 0) await rm(join(this.#dir, name), { recursive: true, force: true })
    }
  }
}
