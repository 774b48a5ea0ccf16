/**
 * The storage of a running attempt, on the head's member. It takes the files of the job's processes and confirms them
 * once a second member has them too.
 */
import type { Readable } from 'node:stream'
import type { Clock } from '../../core/clock.ts'
import { JobApiRefusal } from '../job-api/route.ts'
import type { StorageEntry, StorageOp } from './entry.ts'
import { type Listed, listFolder } from './listing.ts'
import type { Replicas } from './replicas.ts'
import { MAX_ENTRIES, type DiskStore } from './disk-store.ts'
import { Queue } from '../../core/queues.ts'

export interface PrimaryStorageOptions {
  store: DiskStore
  replicas: Pick<Replicas, 'apply' | 'replicate' | 'sendRestored'>
  clock: Clock
  /** Limit for all objects together. */
  maxBytes: number
  /** See `StorageRoom`. */
  sparesDisk?: boolean
  /** Resolves when the files of earlier attempts are here; until then every call waits. */
  restored: Promise<void>
  /** Called after each change with how many there were in all attempts. */
  onChange?: (changes: number) => void
  /** Fetches a missing object from another holder. Rejects with the reason. */
  fetch: (entry: StorageEntry) => Promise<void>
}

/** The caller checks the keys (`checkKey`). */
export class PrimaryStorage {
  readonly #options: PrimaryStorageOptions
  /** Missing objects that are being fetched, by digest. */
  readonly #fetching = new Map<string, Promise<void>>()
  readonly #changing = new Queue()

  constructor(options: PrimaryStorageOptions) {
    this.#options = options
  }

  /** How many changes there were in all attempts. */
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
    this.#checkPlace(key)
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

  /** Creates a folder, which exists while it is empty too. Resolves like `put`. */
  async makeFolder(key: string): Promise<number> {
    await this.#options.restored
    const folder = key.endsWith('/') ? key : `${key}/`
    this.#checkPlace(folder)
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
   * Has another member copy what is here, without waiting for the next change. Resolves with whether one has
   * everything.
   */
  async replicate(): Promise<boolean> {
    const { restored, store, replicas } = this.#options
    await restored
    return await this.#changing.run(async () => store.entries().length === 0 || (await replicas.replicate()))
  }

  /**
   * The entry of a key, with its bytes on this disk. Rejects with `JobApiRefusal` 503 if they are missing and no holder
   * can send them now.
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

  /** What is at a key: a file, or a folder that was created or has something in it. */
  async stat(key: string): Promise<Listed | undefined> {
    await this.#options.restored
    const { store } = this.#options
    const bare = key.replace(/\/$/, '')
    const file = bare === key ? store.get(key) : undefined
    if (file !== undefined) return { name: bare, type: 'file', size: file.sizeBytes, mtime: file.at }
    if (bare !== '' && !store.hasBelow(`${bare}/`)) return undefined
    return { name: bare, type: 'directory', size: 0, mtime: store.get(`${bare}/`)?.at ?? 0 }
  }

  /** The contents of a folder, with `deep` everything below it. Names are whole keys, sorted. */
  async list(key: string, deep: boolean): Promise<Iterable<Listed>> {
    await this.#options.restored
    const folder = key === '' || key.endsWith('/') ? key : `${key}/`
    return listFolder(this.#options.store, folder, deep)
  }

  /** Fetches a missing object for its reader, once for all who are reading it now. */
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

  /** Refuses a key below a file, a file in the place of a folder, and a folder in the place of a file. */
  #checkPlace(key: string): void {
    const { store } = this.#options
    const bare = key.replace(/\/$/, '')
    const parts = bare.split('/')
    const above = parts.map((_, at) => parts.slice(0, at).join('/')).find((each) => store.get(each) !== undefined)
    if (above !== undefined) throw new JobApiRefusal(409, `${above} is a file`)
    if (key === bare && store.hasBelow(`${bare}/`)) throw new JobApiRefusal(409, `${bare} is a directory`)
    if (key !== bare && store.get(bare) !== undefined) throw new JobApiRefusal(409, `${bare} is a file`)
  }

  /** Makes a change at the other member first, then here. */
  #commit(op: StorageOp): Promise<number> {
    const { store, replicas } = this.#options
    return this.#changing.run(async () => {
      // Another file may have taken the place while the bytes arrived.
      if (op.op === 'put') this.#checkPlace(op.entry.key)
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
