/**
 * Long-term storage for this node's ended jobs. The protocol's state drops them after minutes, so that transitions and
 * snapshots do not get slower as jobs accumulate.
 *
 * Database keys: `at/TIME/JOB` → the job, `id/JOB` → the time in its key, `log/TIME/JOB` → its log's disk usage.
 */
import type { SeenRun } from '../../../protocol/market/speeds.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { JobView, ListedJob } from '../job.ts'
import { type Section, timeKey, storedJson } from '../../core/store/database.ts'
import { type Entry, entrySlices } from '../../core/store/slices.ts'
import { type Parent, parentNoteKey, parentOfOrigin } from '../parent.ts'
import { ParentIndex } from './parent-index.ts'
import type { Position } from './query.ts'
import type { JobRecord } from '../../files/transfer/job-files.ts'

/** The stored data of a job: its API view and the locations of its files. Never its environment variables. */
export interface HistoryEntry {
  view: JobView
  record: JobRecord | undefined
  /** Its log's disk usage when the job ended. */
  diskBytes: number
  /** The provider speed observed in this job. */
  run?: SeenRun | undefined
}

/**
 * How many entries are read or written per event loop iteration, so that the node stays responsive. An entry is about 1
 * kB.
 */
export const ENTRIES_PER_SLICE = 200

export class History {
  #section: Section
  #index: Promise<ParentIndex> | undefined

  constructor(section: Section) {
    this.#section = section
  }

  /** Stores or replaces a batch of entries, atomically. */
  async put(entries: readonly HistoryEntry[]): Promise<void> {
    await this.#section.batch(
      entries.flatMap((entry) => [
        { type: 'put' as const, key: entryKey(entry.view), value: Buffer.from(JSON.stringify(entry)) },
        { type: 'put' as const, key: `id/${entry.view.job}`, value: Buffer.from(timeKey(entry.view.submittedAt)) },
        { type: 'put' as const, key: logKey(entry.view), value: Buffer.from(String(entry.diskBytes)) }
      ])
    )
    this.#updateIndex((index) => {
      for (const entry of entries) index.put(toListedJob(entry))
    })
  }

  /**
   * Returns the index of jobs by parent workload. The first call reads the whole history. After that, the index is
   * updated with each change.
   */
  async index(): Promise<ParentIndex> {
    this.#index ??= this.#readIndex()
    try {
      return await this.#index
    } catch (error) {
      this.#index = undefined
      throw error
    }
  }

  async #readIndex(): Promise<ParentIndex> {
    const index = new ParentIndex()
    for await (const rows of this.#slices({ gt: 'at/', lt: 'at/~' }))
      for (const [, bytes] of rows) index.put(toListedJob(decode(bytes)))
    return index
  }

  /** A write does not wait for an index that is still being read. */
  #updateIndex(change: (index: ParentIndex) => void): void {
    this.#index?.then(change).catch(() => {
      this.#index = undefined
    })
  }

  async get(job: JobId): Promise<HistoryEntry | undefined> {
    const time = await this.#section.get(`id/${job}`)
    const bytes = time && (await this.#section.get(`at/${textOf(time)}/${job}`))
    return bytes && decode(bytes)
  }

  /** The parent workloads of jobs that are still in the protocol's state, in the order of `jobs`. */
  async notedParents(jobs: readonly JobId[]): Promise<Array<Parent | undefined>> {
    const notes = await this.#section.getMany(jobs.map(parentNoteKey))
    return notes.map((bytes) => bytes && storedJson<Parent>(bytes))
  }

  async has(job: JobId): Promise<boolean> {
    return (await this.#section.get(`id/${job}`)) !== undefined
  }

  /** Whether a job was submitted at this time or later. */
  async hasSince(at: number): Promise<boolean> {
    const keys = await this.#section.keys({ gte: `at/${timeKey(at)}`, lt: 'at/~', limit: 1 }).all()
    return keys.length > 0
  }

  /** The ids that begin with `prefix`, in order, at most `limit`. */
  async idsWithPrefix(prefix: string, limit: number): Promise<JobId[]> {
    const keys = await this.#section.keys({ gte: `id/${prefix}`, lt: `id/${prefix}~`, limit }).all()
    return keys.map((key) => key.slice(3))
  }

  /** All entries in slices, the newest first, or those older than `before`. */
  async *newestFirst(before?: Position): AsyncGenerator<HistoryEntry[]> {
    const lt = before === undefined ? 'at/~' : entryKey(before)
    for await (const rows of this.#slices({ gt: 'at/', lt, reverse: true }))
      yield rows.map(([, bytes]) => decode(bytes))
  }

  /**
   * Removes the oldest logs until the rest use at most `maxBytes`. The entries stay.
   * @param remove resolves with false if the log is still needed
   */
  async trimLogs(maxBytes: number, remove: (job: JobId) => Promise<boolean>): Promise<void> {
    let total = 0
    for await (const rows of this.#slices({ gt: 'log/', lt: 'log/~', reverse: true })) {
      for (const [key, bytes] of rows) {
        total += Number(textOf(bytes))
        if (total > maxBytes && (await remove(key.slice(key.lastIndexOf('/') + 1)))) await this.#section.del(key)
      }
    }
  }

  /** Removes the jobs that were submitted before `at`. `remove` deletes their files. */
  async forgetBefore(at: number, remove: (job: JobId) => Promise<unknown>): Promise<void> {
    for await (const rows of this.#slices({ gt: 'at/', lt: `at/${timeKey(at)}` })) {
      const entries = rows.map(([, bytes]) => decode(bytes))
      for (const { view } of entries) await remove(view.job)
      await this.#section.batch(
        entries.flatMap(({ view }) =>
          [entryKey(view), `id/${view.job}`, logKey(view)].map((key) => ({ type: 'del' as const, key }))
        )
      )
      this.#updateIndex((index) => {
        for (const { view } of entries) index.delete(view.job)
      })
    }
  }

  #slices(range: { gt: string; lt: string; reverse?: boolean }): AsyncGenerator<Entry[]> {
    return entrySlices(this.#section, ENTRIES_PER_SLICE, { ...range, highWaterMarkBytes: 256 * 1024 })
  }
}

export function toListedJob({ view, record }: HistoryEntry): ListedJob {
  const parent = parentOfOrigin(record?.origin)
  return parent === undefined ? view : { ...view, parent }
}

function entryKey({ submittedAt, job }: Position): string {
  return `at/${timeKey(submittedAt)}/${job}`
}

function logKey({ endedAt = 0, job }: Pick<JobView, 'endedAt' | 'job'>): string {
  return `log/${timeKey(endedAt)}/${job}`
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString()
}

function decode(bytes: Uint8Array): HistoryEntry {
  return storedJson<HistoryEntry>(bytes)
}
