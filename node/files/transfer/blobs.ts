/**
 * Files named by their SHA-256: archives, outputs and logs. Each is owned by one or more attempts of jobs, and deleted
 * with its last owner. A download is written to `NAME.part`, so that it can be continued, after a restart too.
 */
import { copyFile, link, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob, Digest, JobId } from '../../../protocol/messages/messages.ts'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { type Section, SYNCED } from '../../core/store/database.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { digestOfFile } from '../../core/disk/file-bytes.ts'
import { moveIntoPlace, syncAll } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'

/** Parts of downloads that nobody has continued for this long are deleted. */
const PART_RETENTION_MS = 86_400_000

interface Owned {
  sizeBytes: number
  sinceAt: number
}

/** Owner of a provider's blobs of an attempt. */
export function attemptOwner(job: JobId, attempt: number): string {
  return `${job}/${attempt}`
}

/** Owner of the archive of a requester's job. */
export const archiveOwner = (job: JobId): string => job

/** Call `open` first. Owners are texts like `j-…/1`. */
export class BlobStore {
  readonly dir: string
  #section: Section
  #owners = new Map<Digest, Map<string, Owned>>()
  /**
   * One queue for each digest: while one owner adds a file, another may be the last to drop it. Downloads are queued
   * by digest and owner.
   */
  #queues = new KeyedQueue()

  constructor(dir: string, section: Section) {
    this.dir = dir
    this.#section = section
  }

  /**
   * Reads the owners and deletes files without one. A file with the wrong size is forgotten: a power cut may have taken
   * bytes that were not on the disk yet.
   */
  async open(wallMs: number): Promise<void> {
    await makeFolder(this.dir, 0o700)
    for await (const [key, value] of this.#section.iterator()) {
      const [sha256 = '', owner = ''] = key.split(' ')
      const owned = JSON.parse(Buffer.from(value).toString()) as Owned
      const { size } = await stat(this.path(sha256)).catch(() => ({ size: -1 }))
      if (size === owned.sizeBytes) this.#setOwner(sha256, owner, owned)
      else await this.#section.del(key)
    }
    for (const name of await readdir(this.dir)) {
      const file = join(this.dir, name)
      const stale = name.endsWith('.part')
        ? wallMs - (await stat(file)).mtimeMs > PART_RETENTION_MS
        : !this.#owners.has(name)
      if (stale) await rm(file, { recursive: true, force: true })
    }
  }

  path(sha256: Digest): string {
    return join(this.dir, sha256)
  }

  /** Size of a file that `owner` has here; without an owner, of one that anybody has. */
  sizeOf(sha256: Digest, owner?: string): number | undefined {
    const owners = this.#owners.get(sha256)
    const owned = owner === undefined ? owners?.values().next().value : owners?.get(owner)
    return owned?.sizeBytes
  }

  /** Moves a file into the store. The caller knows its digest. */
  async adopt(file: string, blob: Blob, owner: string, wallMs: number): Promise<void> {
    await this.#queues.run(blob.sha256, async () => {
      await moveIntoPlace(file, this.path(blob.sha256))
      await this.#own(blob, owner, wallMs)
    })
  }

  /**
   * Downloads a file for an owner who does not have it. `fetch` gets the name of the partial file and completes it,
   * including what an earlier try left. Concurrent calls share one download. The file is on the disk when this
   * resolves, so its holders may delete theirs.
   */
  async obtain(blob: Blob, owner: string, wallMs: number, fetch: (part: string) => Promise<void>): Promise<void> {
    await this.#queues.run(`${blob.sha256} ${owner}`, async () => {
      if (this.sizeOf(blob.sha256, owner) !== undefined) return
      const part = join(this.dir, `${blob.sha256}.${owner.replaceAll('/', '.')}.part`)
      await fetch(part)
      await this.adopt(part, blob, owner, wallMs)
    })
  }

  /** Adds a copy of a file, which stays where it is, and returns its digest and size. */
  async copyIn(file: string, owner: string, wallMs: number): Promise<Blob> {
    const blob = { sha256: await digestOfFile(file), sizeBytes: (await stat(file)).size }
    const path = this.path(blob.sha256)
    await this.#queues.run(blob.sha256, async () => {
      await link(file, path).catch(async (error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') await copyFile(file, path)
      })
      await syncAll(this.dir, [path, this.dir])
      await this.#own(blob, owner, wallMs)
    })
    return blob
  }

  async #own(blob: Blob, owner: string, wallMs: number): Promise<void> {
    const owned = { sizeBytes: blob.sizeBytes, sinceAt: wallMs }
    this.#setOwner(blob.sha256, owner, owned)
    await this.#section.put(`${blob.sha256} ${owner}`, Buffer.from(JSON.stringify(owned)), SYNCED)
  }

  /** Drops one file that this owner has. */
  async release(sha256: Digest, owner: string): Promise<void> {
    if (this.sizeOf(sha256, owner) !== undefined) await this.#drop(sha256, owner)
  }

  /** Drops everything that this owner has. */
  async disown(owner: string): Promise<void> {
    for (const [sha256, owners] of this.#owners) if (owners.has(owner)) await this.#drop(sha256, owner)
  }

  /** Like `disown`, and also deletes the owner's partial downloads and files that an earlier drop has failed to delete. */
  async erase(owner: string): Promise<void> {
    await this.disown(owner)
    for (const name of await readdir(this.dir)) {
      const isPart = name.endsWith(`.${owner.replaceAll('/', '.')}.part`)
      if (!isPart && !DIGEST_PATTERN.test(name)) continue
      await this.#queues.run(name, async () => {
        if (!this.#owners.has(name)) await rm(join(this.dir, name), { force: true })
      })
    }
  }

  /** Drops what other owners than those to keep have had since before `sinceAt`. */
  async sweep(sinceAt: number, isKept: (owner: string, sinceAt: number) => boolean): Promise<void> {
    for (const [sha256, owners] of this.#owners) {
      for (const [owner, owned] of owners)
        if (owned.sinceAt < sinceAt && !isKept(owner, owned.sinceAt)) await this.#drop(sha256, owner)
    }
  }

  #setOwner(sha256: Digest, owner: string, owned: Owned): void {
    const owners = this.#owners.get(sha256) ?? new Map<string, Owned>()
    owners.set(owner, owned)
    this.#owners.set(sha256, owners)
  }

  async #drop(sha256: Digest, owner: string): Promise<void> {
    await this.#queues.run(sha256, async () => {
      const owners = this.#owners.get(sha256)
      owners?.delete(owner)
      if (owners?.size === 0) {
        this.#owners.delete(sha256)
        await rm(this.path(sha256), { force: true })
      }
      await this.#section.del(`${sha256} ${owner}`)
    })
  }
}
