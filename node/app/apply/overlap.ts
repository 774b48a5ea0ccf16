/** Finds the jobs that wrote a path after a job was submitted, so that this one has not seen their version. */
import { parentsOf } from '../../files/tree/disk.ts'
import { type Writer, writersOf, type Written } from './ledger.ts'
import { isInCache } from './loading.ts'
import type { Local, Overlap } from './plan.ts'
import { type JobRecord, readRecord } from './record.ts'

export class Overlaps {
  readonly #dataDir: string
  readonly #record: JobRecord
  readonly #ledger: ReadonlyMap<string, Written>
  readonly #submittedAt = new Map<string, number>()

  constructor(dataDir: string, record: JobRecord, ledger: ReadonlyMap<string, Written>) {
    this.#dataDir = dataDir
    this.#record = record
    this.#ledger = ledger
  }

  /** Undefined also for a cache, which any job's version serves. */
  at(path: string, local: ReadonlyMap<string, Local>): Overlap | undefined {
    if (this.#ledger.size === 0) return undefined
    const own = this.#unseenWriters(path, local)
    // A later job that removed the directory would have removed this file too.
    const above = local.has(path) ? [] : parentsOf(path).filter((parent) => !local.has(parent))
    const removers = above.flatMap((parent) => this.#unseenWriters(parent, local)).filter(this.#isLater)
    const writers = [...own, ...removers].toSorted((a, b) => this.#submissionOf(b) - this.#submissionOf(a))
    const [last] = writers
    if (last === undefined || isInCache(path.slice(this.#record.project.length))) return undefined
    const isRewrittenLater = writers.some((writer) => writer.isAppend !== true && this.#isLater(writer))
    return { job: last.job, isLater: this.#isLater(last), isRewrittenLater }
  }

  #unseenWriters(path: string, local: ReadonlyMap<string, Local>): Writer[] {
    const entry = this.#ledger.get(path)
    const { version = '', isChanged = false } = local.get(path) ?? {}
    // After an interrupted undo, the ledger still names the job that was undone.
    if (entry === undefined || !(entry.version === version || (entry.earlier === version && isChanged))) return []
    const { job, submittedAt, settledAt = Infinity, continues = [] } = this.#record
    return writersOf(entry).filter(
      (writer) =>
        writer.job !== job &&
        !continues.includes(writer.job) &&
        writer.appliedAt > submittedAt &&
        this.#submissionOf(writer) <= settledAt
    )
  }

  readonly #isLater = (writer: Writer): boolean => this.#submissionOf(writer) > this.#record.submittedAt

  #submissionOf({ job }: Writer): number {
    const at = this.#submittedAt.get(job) ?? readRecord(this.#dataDir, job)?.submittedAt ?? 0
    this.#submittedAt.set(job, at)
    return at
  }
}
