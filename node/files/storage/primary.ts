/**
 * The primary copy of a running attempt's storage, the file store for its checkpoints. It lives on the head member,
 * which hosts the job's shared services such as the Ray head node. It accepts files from the job's processes, and
 * acknowledges them once a second member has them too.
 */
import type { Readable } from 'node:stream'
import type { Clock } from '../../core/clock.ts'
import { JobApiRefusal } from '../job-api/route.ts'
import type { StorageEntry, StorageOp } from './entry.ts'
import { type StorageListingRow, listFolder } from './listing.ts'
import type { Replicas } from './replicas.ts'
import { MAX_ENTRIES, type DiskStore } from './disk-store.ts'
import { Queue } from '../../core/queues.ts'

export interface PrimaryStorageOptions {
  store: DiskStore
  replicas: Pick<Replicas, 'apply' | 'replicate' | 'sendRestored'>
  clock: Clock
  /** Limit for all objects together. */
  maxBytes: number
  /** Whether to reject files that would leave too little disk space for programs. See `StorageSpec`. */
  sparesDisk?: boolean
  /** Resolves when the files of earlier attempts are restored. All calls wait for it. */
  restored: Promise<void>
  /** Called after each change, with the total number of changes across all attempts. */
  onChange?: (changes: number) => void
  /** Fetches a missing object from another node that has a copy. Rejects with the reason. */
  fetch: (entry: StorageEntry) => Promise<void>
}

/** The caller must validate keys with `checkKey`. */
export class PrimaryStorage {
  readonly #options: PrimaryStorageOptions
  /** Missing objects that are being fetched, by digest. */
  readonly #fetching = new Map<string, Promise<void>>()
  readonly #changeQueue = new Queue()

  constructor(options: PrimaryStorageOptions) {
    this.#options = options
  }

  /** The total number of changes across all attempts. */
  get changes(): number {
    return this.#options.store.version.seq
  }

  /**
   * Stores a file. Resolves with the number of members that have it. Rejects with `JobApiRefusal`.
   * @param sizeBytes length of the body if known; that much space is reserved before the first byte is read
   */
  async put(key: string, body: Readable, sizeBytes?: number): Promise<number> {
    const { store, maxBytes, sparesDisk, clock } = this.#options
    await this.#options.restored
    this.#checkNoConflict(key)
    if (sparesDisk === true) await store.spareDisk(sizeBytes)
    const received = await store.receive(body, maxBytes, { sizeBytes })
    try {
      const { sha256 } = received
      const entry = { key, sha256, sizeBytes: received.sizeBytes, at: clock.wallMs() }
      return await this.#commit({ op: 'put', entry })
    } finally {
      await received.release()
    }
  }

  /** Creates a folder, which may stay empty. Resolves like `put`. */
  async makeFolder(key: string): Promise<number> {
    await this.#options.restored
    const folder = key.endsWith('/') ? key : `${key}/`
    this.#checkNoConflict(folder)
    if (this.#options.store.get(folder) !== undefined) return 1
    const at = this.#options.clock.wallMs()
    return await this.#commit({ op: 'put', entry: { key: folder, sha256: '', sizeBytes: 0, at } })
  }

  /** Resolves with whether there was anything to delete. */
  async remove(key: string, deep: boolean): Promise<boolean> {
    await this.#options.restored
    const found = await this.stat(key)
    if (found === undefined) return false
    await this.#commit({ op: 'delete', key, deep })
    return true
  }

  /**
   * Replicates the current contents to another member, without waiting for the next change. Resolves with whether one
   * has a full copy.
   */
  async replicate(): Promise<boolean> {
    const { restored, store, replicas } = this.#options
    await restored
    return await this.#changeQueue.run(async () => store.entries().length === 0 || (await replicas.replicate()))
  }

  /**
   * Returns a key's entry, after making sure that its object is on this disk. Rejects with `JobApiRefusal` 503 if the
   * object is missing and no other node can send it now.
   */
  async get(key: string): Promise<StorageEntry | undefined> {
    await this.#options.restored
    const { store } = this.#options
    const entry = store.get(key)
    if (entry !== undefined && entry.sha256 !== '' && !store.has(entry.sha256)) await this.#fetchObject(entry)
    return entry
  }

  path(entry: StorageEntry): string {
    return this.#options.store.path(entry.sha256)
  }

  /** Describes the file or folder at a key. A folder exists if it was created explicitly or is not empty. */
  async stat(key: string): Promise<StorageListingRow | undefined> {
    await this.#options.restored
    const { store } = this.#options
    const trimmedKey = key.replace(/\/$/, '')
    const file = trimmedKey === key ? store.get(key) : undefined
    if (file !== undefined) return { name: trimmedKey, type: 'file', size: file.sizeBytes, mtime: file.at }
    if (trimmedKey !== '' && !store.hasBelow(`${trimmedKey}/`)) return undefined
    return { name: trimmedKey, type: 'directory', size: 0, mtime: store.get(`${trimmedKey}/`)?.at ?? 0 }
  }

  /** Lists a folder, recursively if `deep` is set. Names are full keys, sorted. */
  async list(key: string, deep: boolean): Promise<Iterable<StorageListingRow>> {
    await this.#options.restored
    const folder = key === '' || key.endsWith('/') ? key : `${key}/`
    return listFolder(this.#options.store, folder, deep)
  }

  /** Fetches a missing object. Concurrent readers share one fetch. */
  async #fetchObject(entry: StorageEntry): Promise<void> {
    const { fetch, replicas } = this.#options
    const { sha256, key } = entry
    const fetching = this.#fetching.get(sha256) ?? fetch(entry).finally(() => this.#fetching.delete(sha256))
    this.#fetching.set(sha256, fetching)
    await fetching.catch((error: unknown) => {
      throw new JobApiRefusal(
        503,
        `${key} is in the storage, but no node that holds it can send it now (${(error as Error).message}); the next read will retry`
      )
    })
    void replicas.sendRestored(sha256)
  }

  /** Rejects a key below a file, a file that would replace a folder, and a folder that would replace a file. */
  #checkNoConflict(key: string): void {
    const { store } = this.#options
    const trimmedKey = key.replace(/\/$/, '')
    const parts = trimmedKey.split('/')
    const ancestorFile = parts
      .map((_, at) => parts.slice(0, at).join('/'))
      .find((each) => store.get(each) !== undefined)
    if (ancestorFile !== undefined) throw new JobApiRefusal(409, `${ancestorFile} is a file`)
    if (key === trimmedKey && store.hasBelow(`${trimmedKey}/`))
      throw new JobApiRefusal(409, `${trimmedKey} is a directory`)
    if (key !== trimmedKey && store.get(trimmedKey) !== undefined)
      throw new JobApiRefusal(409, `${trimmedKey} is a file`)
  }

  /** Applies a change on the replica first, then locally. */
  #commit(op: StorageOp): Promise<number> {
    const { store, replicas } = this.#options
    return this.#changeQueue.run(async () => {
      // Check again, because a conflicting key may have been created during the upload.
      if (op.op === 'put') this.#checkNoConflict(op.entry.key)
      const isNew = op.op === 'put' && store.get(op.entry.key) === undefined
      if (isNew && store.entries().length >= MAX_ENTRIES)
        throw new JobApiRefusal(507, `the storage already holds ${MAX_ENTRIES} files; delete old checkpoints first`)
      const isReplicated = await replicas.apply(op)
      await store.apply(op)
      this.#options.onChange?.(store.version.seq)
      return isReplicated ? 2 : 1
    })
  }
}
