/**
 * The checkpoint stores on this node's disk, one per job. A store is in use while a lease of its job runs. Afterwards
 * it is retained as long as the job's result, so that a later attempt can resume from it.
 */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import { DiskStore } from './disk-store.ts'
import type { StorageVersion } from './entry.ts'
import { readJson } from '../../core/text/json.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { makeFolder } from '../../core/disk/folder.ts'

/** A store's metadata, saved in `note.json`. */
export interface StoreMetadata {
  requester: PeerId
  retentionMs: number
  /**
   * `copy` is a requester's copy, which may be all that is left of its job, so no other store evicts it. `default` is
   * a provider's default backup, which gives way to anything.
   */
  kind?: 'copy' | 'default' | undefined
  /** When a lease last had it open, in epoch ms. */
  usedAt: number
  /** The size when it was closed. Absent while it is open, or if it was not recorded. */
  bytes?: number
}

/** Limits for closed stores, regardless of what their requesters ask for. */
export interface RetentionLimits {
  /** The limit for their total size. The least recently used ones are deleted first. */
  maxBytes: number
  retentionMs: number
}

interface OpenStore {
  store: DiskStore
  users: number
}

/** All attempts of a job share one store. */
export class StoreRegistry {
  readonly #dir: string
  readonly #clock: Clock
  readonly #limits: RetentionLimits
  readonly #openStores = new Map<JobId, OpenStore>()
  /** Serializes opening, closing and deleting each job's store. */
  readonly #queues = new KeyedQueue()

  constructor(dir: string, clock: Clock, limits: RetentionLimits = { maxBytes: Infinity, retentionMs: Infinity }) {
    this.#dir = dir
    this.#clock = clock
    this.#limits = limits
  }

  /** Opens the store of a job. Each `acquire` needs a `release`. */
  async acquire(job: JobId, metadata: Omit<StoreMetadata, 'usedAt'>): Promise<DiskStore> {
    return await this.#queues.run(job, async () => await this.#acquire(job, metadata))
  }

  async release(job: JobId): Promise<void> {
    const hasNewSize = await this.#queues.run(job, async () => {
      const opened = this.#openStores.get(job)
      if (opened === undefined || --opened.users > 0) return false
      this.#openStores.delete(job)
      return await this.#close(job, opened.store)
    })
    if (hasNewSize) await this.sweep()
  }

  /** Runs `work` with the job's store. Resolves with undefined if there is none. */
  async withStore<T>(job: JobId, work: (store: DiskStore) => Promise<T>): Promise<T | undefined> {
    const store = await this.#queues.run(job, async () => {
      const note = await this.note(job)
      return note && (await this.#acquire(job, note))
    })
    if (store === undefined) return undefined
    try {
      return await work(store)
    } finally {
      await this.release(job)
    }
  }

  /** The version of a job's store while it is open. A closed one cannot change. */
  openVersion(job: JobId): StorageVersion | undefined {
    return this.#openStores.get(job)?.store.version
  }

  /** Reads a store's metadata. Returns undefined if the store does not exist. */
  async note(job: JobId): Promise<StoreMetadata | undefined> {
    return await readJson(join(this.#dir, job, 'note.json'))
  }

  /** Deletes a store that no attempt will need, unless it is open. */
  async forget(job: JobId): Promise<void> {
    await this.#queues.run(job, async () => await this.#remove(job))
  }

  /** Deletes a store unless it is another requester's. Resolves with false if it is open. */
  async erase(job: JobId, requester: PeerId): Promise<boolean> {
    return await this.#queues.run(job, async () => {
      if (((await this.note(job))?.requester ?? requester) !== requester) return true
      await this.#remove(job)
      return !this.#openStores.has(job)
    })
  }

  /** Deletes the default backups, also those of running jobs, which take no more. Resolves with whether it found any. */
  async makeRoom(): Promise<boolean> {
    const evict = async (job: JobId): Promise<boolean> => {
      if ((await this.note(job))?.kind !== 'default') return false
      await this.#openStores.get(job)?.store.giveWay()
      await rm(join(this.#dir, job), { recursive: true, force: true })
      return true
    }
    const jobs = await readdir(this.#dir).catch(() => [])
    const evictions = jobs.map(async (job) => await this.#queues.run(job, () => evict(job)).catch(() => false))
    return (await Promise.all(evictions)).includes(true)
  }

  /** Deletes closed stores that are past their retention time, or that exceed the total size limit. */
  async sweep(): Promise<void> {
    const { maxBytes, retentionMs } = this.#limits
    const jobs = await readdir(this.#dir).catch(() => [])
    const closed = jobs.filter((each) => !this.#openStores.has(each))
    const notes = await Promise.all(closed.map(async (job) => ({ job, note: await this.note(job) })))
    let remainingBytes = maxBytes
    for (const { job, note } of notes.sort((a, b) => (b.note?.usedAt ?? 0) - (a.note?.usedAt ?? 0))) {
      const age = this.#clock.wallMs() - (note?.usedAt ?? 0)
      const isExpired = note === undefined || age > Math.min(note.retentionMs, retentionMs)
      if (!isExpired && note.kind === 'copy') continue
      if (!isExpired) remainingBytes -= note.bytes ?? 0
      if (!isExpired && remainingBytes >= 0) continue
      const removing = this.#queues.run(job, async () => {
        // An attempt may have used the store since its metadata was read.
        if ((await this.note(job))?.usedAt === note?.usedAt) await this.#remove(job)
      })
      // A failed deletion is retried in the next sweep, and must not fail the lease that has just ended.
      await removing.catch(() => {})
    }
  }

  async #acquire(job: JobId, metadata: Omit<StoreMetadata, 'usedAt'>): Promise<DiskStore> {
    const opened = this.#openStores.get(job) ?? { store: await this.#openStore(job, metadata), users: 0 }
    opened.users += 1
    this.#openStores.set(job, opened)
    return opened.store
  }

  /** Resolves with whether the size of the store has changed since it was opened. */
  async #close(job: JobId, store: DiskStore): Promise<boolean> {
    await store.close()
    const note = await this.note(job)
    if (note === undefined) return false
    // Delete an empty store, including its folder.
    if (store.entries().length === 0) await this.#remove(job)
    else await this.#writeMetadata(job, { ...note, usedAt: this.#clock.wallMs(), bytes: store.bytes })
    return store.bytes !== note.bytes
  }

  async #remove(job: JobId): Promise<void> {
    if (!this.#openStores.has(job)) await rm(join(this.#dir, job), { recursive: true, force: true })
  }

  async #openStore(job: JobId, metadata: Omit<StoreMetadata, 'usedAt'>): Promise<DiskStore> {
    // A store that was not closed or deleted cleanly can be opened as is: it detects missing objects itself.
    await makeFolder(join(this.#dir, job), 0o700)
    await this.#writeMetadata(job, { ...metadata, usedAt: this.#clock.wallMs() })
    return await DiskStore.open(join(this.#dir, job))
  }

  async #writeMetadata(job: JobId, { requester, retentionMs, kind, usedAt, bytes }: StoreMetadata): Promise<void> {
    const note = JSON.stringify({ requester, retentionMs, kind, usedAt, bytes })
    await replaceFile(join(this.#dir, job, 'note.json'), note)
  }
}
