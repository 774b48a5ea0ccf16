/**
 * The stores on this node's disk, one for each job. They are in use while a lease of the job runs. Afterwards they stay
 * for as long as the job's result is kept, so that a later attempt of the job can continue from them.
 */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import { DiskStore } from './disk-store.ts'
import { readJson } from '../../core/text/json.ts'
import { KeyedQueue } from '../../core/queues.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { makeFolder } from '../../core/disk/folder.ts'

/** What is recorded about a store beside its content, in `note.json`. */
export interface StoreNote {
  requester: PeerId
  retentionMs: number
  /** Wall clock when a lease last had it open. */
  usedAt: number
  /** Size when it was closed. Absent while it is open, and in notes that older versions wrote. */
  bytes?: number
}

/** Limits for the stores of ended runs, whatever their requesters ask for. */
export interface RetentionLimits {
  /** For all of them together; the least recently used ones are deleted first. */
  maxBytes: number
  retentionMs: number
}

interface Opened {
  store: DiskStore
  users: number
}

/** A job has one store here, whatever the number of its attempts. */
export class StoreRegistry {
  readonly #dir: string
  readonly #clock: Clock
  readonly #limits: RetentionLimits
  readonly #open = new Map<JobId, Opened>()
  /** In which the store of a job is opened, closed and deleted. */
  readonly #queues = new KeyedQueue()

  constructor(dir: string, clock: Clock, limits: RetentionLimits = { maxBytes: Infinity, retentionMs: Infinity }) {
    this.#dir = dir
    this.#clock = clock
    this.#limits = limits
  }

  /** Opens the store of a job. Each `acquire` needs a `release`. */
  async acquire(job: JobId, about: Omit<StoreNote, 'usedAt'>): Promise<DiskStore> {
    return await this.#queues.run(job, async () => await this.#acquire(job, about))
  }

  async release(job: JobId): Promise<void> {
    const hasNewSize = await this.#queues.run(job, async () => {
      const opened = this.#open.get(job)
      if (opened === undefined || --opened.users > 0) return false
      this.#open.delete(job)
      return await this.#close(job, opened.store)
    })
    if (hasNewSize) await this.sweep()
  }

  /** Runs `work` with a store if it is here; resolves with undefined otherwise. */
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

  /** Reads a store's note; undefined if the store is not here. */
  async note(job: JobId): Promise<StoreNote | undefined> {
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
      return !this.#open.has(job)
    })
  }

  /** Deletes closed stores that are past their retention time, or that exceed the limit for all. */
  async sweep(): Promise<void> {
    const { maxBytes, retentionMs } = this.#limits
    const jobs = await readdir(this.#dir).catch(() => [])
    const closed = jobs.filter((each) => !this.#open.has(each))
    const notes = await Promise.all(closed.map(async (job) => ({ job, note: await this.note(job) })))
    let room = maxBytes
    for (const { job, note } of notes.sort((a, b) => (b.note?.usedAt ?? 0) - (a.note?.usedAt ?? 0))) {
      const age = this.#clock.wallMs() - (note?.usedAt ?? 0)
      const isOver = note === undefined || age > Math.min(note.retentionMs, retentionMs)
      if (!isOver) room -= note.bytes ?? 0
      if (!isOver && room >= 0) continue
      const removing = this.#queues.run(job, async () => {
        // An attempt may have used it since its note was read.
        if ((await this.note(job))?.usedAt === note?.usedAt) await this.#remove(job)
      })
      // What cannot be deleted now is left for the next sweep. The lease that has just ended must not fail for it.
      await removing.catch(() => {})
    }
  }

  async #acquire(job: JobId, about: Omit<StoreNote, 'usedAt'>): Promise<DiskStore> {
    const opened = this.#open.get(job) ?? { store: await this.#begin(job, about), users: 0 }
    opened.users += 1
    this.#open.set(job, opened)
    return opened.store
  }

  /** Resolves with whether the size of the store has changed since it was opened. */
  async #close(job: JobId, store: DiskStore): Promise<boolean> {
    await store.close()
    const note = await this.note(job)
    if (note === undefined) return false
    // An empty store is deleted, folder and all.
    if (store.entries().length === 0) await this.#remove(job)
    else await this.#write(job, { ...note, usedAt: this.#clock.wallMs(), bytes: store.bytes })
    return store.bytes !== note.bytes
  }

  async #remove(job: JobId): Promise<void> {
    if (!this.#open.has(job)) await rm(join(this.#dir, job), { recursive: true, force: true })
  }

  async #begin(job: JobId, about: Omit<StoreNote, 'usedAt'>): Promise<DiskStore> {
    // A store that could not be closed or deleted cleanly is opened as it is: it finds out itself which objects are
    // missing.
    await makeFolder(join(this.#dir, job), 0o700)
    await this.#write(job, { ...about, usedAt: this.#clock.wallMs() })
    return await DiskStore.open(join(this.#dir, job))
  }

  async #write(job: JobId, { requester, retentionMs, usedAt, bytes }: StoreNote): Promise<void> {
    const note = JSON.stringify({ requester, retentionMs, usedAt, bytes })
    await replaceFile(join(this.#dir, job, 'note.json'), note)
  }
}
