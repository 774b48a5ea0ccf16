/**
 * A content-addressed store for archives, outputs and logs. Each file is owned by one or more job attempts, and is
 * deleted when its last owner drops it. Downloads are written to `NAME.part`, so that they can resume even after a
 * restart.
 */
import { copyFile, link, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob, Digest, JobId } from '../../../protocol/messages/messages.ts'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { type Section, SYNCED, storedJson } from '../../core/store/database.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { digestOfFile } from '../../core/disk/file-bytes.ts'
import { moveIntoPlace, syncAll } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'

/** Partial downloads that have not been resumed for this long are deleted. */
const PART_RETENTION_MS = 86_400_000

interface Ownership {
  sizeBytes: number
  /** When the owner acquired the file, in epoch ms. */
  sinceAt: number
}

/** The owner ID for a provider's blobs of an attempt. */
export function attemptOwner(job: JobId, attempt: number): string {
  return `${job}/${attempt}`
}

/** The owner ID for a job's archive on the requester. */
export const archiveOwner = (job: JobId): string => job

/** Call `open` first. Owners are strings like `j-…/1`. */
export class BlobStore {
  readonly dir: string
  #section: Section
  #owners = new Map<Digest, Map<string, Ownership>>()
  /**
   * One queue per digest, because one owner may add a file while its last other owner drops it. Downloads are queued by
   * digest and owner.
   */
  #queues = new KeyedQueue()

  constructor(dir: string, section: Section) {
    this.dir = dir
    this.#section = section
  }

  /**
   * Loads the owners and deletes unowned files. A file with the wrong size is dropped, since a power failure may have
   * lost unflushed bytes.
   */
  async open(wallMs: number): Promise<void> {
    await makeFolder(this.dir, 0o700)
    for await (const [key, value] of this.#section.iterator()) {
      const [sha256 = '', owner = ''] = key.split(' ')
      const ownership = storedJson<Ownership>(value)
      const { size } = await stat(this.path(sha256)).catch(() => ({ size: -1 }))
      if (size === ownership.sizeBytes) this.#setOwner(sha256, owner, ownership)
      else await this.#section.del(key)
    }
    for (const name of await readdir(this.dir)) {
      const file = join(this.dir, name)
      const isStale = name.endsWith('.part')
        ? wallMs - (await stat(file)).mtimeMs > PART_RETENTION_MS
        : !this.#owners.has(name)
      if (isStale) await rm(file, { recursive: true, force: true })
    }
  }

  path(sha256: Digest): string {
    return join(this.dir, sha256)
  }

  /** The size of a file if `owner` owns it or, without `owner`, if anyone does. */
  sizeOf(sha256: Digest, owner?: string): number | undefined {
    const owners = this.#owners.get(sha256)
    const ownership = owner === undefined ? owners?.values().next().value : owners?.get(owner)
    return ownership?.sizeBytes
  }

  /** Moves a file into the store. The caller knows its digest. */
  async adopt(file: string, blob: Blob, owner: string, wallMs: number): Promise<void> {
    await this.#queues.run(blob.sha256, async () => {
      await moveIntoPlace(file, this.path(blob.sha256))
      await this.#addOwner(blob, owner, wallMs)
    })
  }

  /**
   * Downloads a file unless the owner already has it. `fetch` receives the path of the partial file, which may have
   * data from an earlier try, and completes it. Concurrent calls share one download. The file is durable when this
   * resolves, so its sources may delete their copies. If `fetch` has used the file up, it resolves with `discard`,
   * and the next call downloads it again.
   */
  async obtain(
    blob: Blob,
    owner: string,
    wallMs: number,
    fetch: (partialPath: string) => Promise<void | 'discard'>
  ): Promise<void> {
    await this.#queues.run(`${blob.sha256} ${owner}`, async () => {
      if (this.sizeOf(blob.sha256, owner) !== undefined) return
      const partialPath = join(this.dir, `${blob.sha256}.${owner.replaceAll('/', '.')}.part`)
      if ((await fetch(partialPath)) === 'discard') await rm(partialPath, { force: true })
      else await this.adopt(partialPath, blob, owner, wallMs)
    })
  }

  /** Copies a file into the store, and returns its digest and size. */
  async copyIn(file: string, owner: string, wallMs: number): Promise<Blob> {
    const blob = { sha256: await digestOfFile(file), sizeBytes: (await stat(file)).size }
    const path = this.path(blob.sha256)
    await this.#queues.run(blob.sha256, async () => {
      await link(file, path).catch(async (error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') await copyFile(file, path)
      })
      await syncAll(this.dir, [path, this.dir])
      await this.#addOwner(blob, owner, wallMs)
    })
    return blob
  }

  async #addOwner(blob: Blob, owner: string, wallMs: number): Promise<void> {
    const ownership = { sizeBytes: blob.sizeBytes, sinceAt: wallMs }
    this.#setOwner(blob.sha256, owner, ownership)
    await this.#section.put(`${blob.sha256} ${owner}`, Buffer.from(JSON.stringify(ownership)), SYNCED)
  }

  /** Drops this owner's reference to one file. */
  async release(sha256: Digest, owner: string): Promise<void> {
    if (this.sizeOf(sha256, owner) !== undefined) await this.#drop(sha256, owner)
  }

  /** Drops all of this owner's references. */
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

  /** Drops references created before `sinceAt`, unless `isKept` returns true for them. */
  async sweep(sinceAt: number, isKept: (owner: string, sinceAt: number) => boolean): Promise<void> {
    for (const [sha256, owners] of this.#owners) {
      for (const [owner, ownership] of owners)
        if (ownership.sinceAt < sinceAt && !isKept(owner, ownership.sinceAt)) await this.#drop(sha256, owner)
    }
  }

  #setOwner(sha256: Digest, owner: string, ownership: Ownership): void {
    const owners = this.#owners.get(sha256) ?? new Map<string, Ownership>()
    owners.set(owner, ownership)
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
