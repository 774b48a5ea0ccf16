/**
 * Persists the bucket listings of workloads, so that their later jobs use the same files even after a dataset has grown
 * or the node has restarted.
 */
import { mkdir, readdir, readFile, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Queue } from '../../core/queues.ts'
import { contentDigestOf, type Manifest, decodeBlobManifest } from '../blob/manifest.ts'

/** The least recently used listings are deleted first. */
const MAX_LISTINGS = 100

export class PinnedListings {
  readonly #dir: string
  readonly #writes = new Queue()

  constructor(dir: string) {
    this.#dir = dir
  }

  /** Resolves with its key, which leaves out times and modes, so that touching a file repeats no work. */
  async add({ bytes }: Manifest): Promise<Digest> {
    const digest = contentDigestOf({ bytes })
    await this.#writes.run(async () => {
      await mkdir(this.#dir, { recursive: true, mode: 0o700 })
      await replaceFile(join(this.#dir, digest), bytes)
      const paths = (await readdir(this.#dir)).map((name) => join(this.#dir, name))
      const files = await Promise.all(paths.map(async (path) => ({ path, usedAt: (await stat(path)).mtimeMs })))
      for (const { path } of files.sort((a, b) => b.usedAt - a.usedAt).slice(MAX_LISTINGS)) await rm(path)
    })
    return digest
  }

  /** Undefined if it is gone or damaged. */
  async get(digest: Digest): Promise<Manifest | undefined> {
    const path = join(this.#dir, digest)
    try {
      const manifest = decodeBlobManifest(await readFile(path))
      if (contentDigestOf(manifest) !== digest) return undefined
      await utimes(path, new Date(), new Date())
      return manifest
    } catch {
      return undefined
    }
  }
}
