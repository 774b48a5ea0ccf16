/** The LevelDB database of a node, and its sections. Keys are text, values are bytes. */
import { type BatchOperation, Level } from 'level'
import { within } from '../waiting.ts'
import { addChecksum } from './checksums.ts'
import { tryParseJson } from '../text/json.ts'
import { damagedStore } from './errors.ts'

type Resource = Parameters<Level['attachResource']>[0]

const READERS_TIMEOUT_MS = 30_000

/** Tracks its open iterators and snapshots, because they keep deleted values on disk. */
export class Database extends Level<string, Uint8Array> {
  readonly #readers = new Map<Resource, PromiseWithResolvers<void>>()

  override attachResource(resource: Resource): void {
    super.attachResource(resource)
    if ('nextv' in resource || 'ref' in resource) this.#readers.set(resource, Promise.withResolvers())
  }

  override detachResource(resource: Resource): void {
    super.detachResource(resource)
    this.#readers.get(resource)?.resolve()
    this.#readers.delete(resource)
  }

  /** Waits until the currently open iterators and snapshots are closed. */
  async readersClosed(): Promise<void> {
    const closed = Promise.all([...this.#readers.values()].map(({ promise }) => promise))
    if ((await within(READERS_TIMEOUT_MS, closed)) === undefined)
      throw new Error('a long read keeps the store from being compacted')
  }
}

/**
 * The database's sections (sublevels). Each key belongs to one. A section name must never be reused for something else.
 * `checksums.ts` has one more.
 */
export const SectionName = {
  /** sequence number → journal entry */
  journal: 'journal',
  /** sequence number → state after that entry */
  snapshots: 'snapshots',
  /** See `version.ts`. */
  meta: 'meta',
  /** receipt id → receipt with its envelopes */
  receipts: 'receipts',
  /** time and receipt id → whether its signatures were checked */
  receiptTimes: 'receipt-times',
  /** receipt id → id of the payment statement that covered it */
  paidReceipts: 'paid-receipts',
  /** job → its submission and result, without secrets */
  jobs: 'jobs',
  /** Finished jobs, kept for years. See `node/jobs/history/history.ts` for the keys. */
  history: 'history',
  /** end time and job → a job that another user ran here, kept for years. See `node/jobs/hosted/hosted-jobs.ts`. */
  hosted: 'hosted',
  /** Which requester supplied which content. See `node/jobs/hosted/claims.ts`. */
  claims: 'claims',
  /** Which providers received this node's jobs. See `node/jobs/audit/trail.ts`. */
  audit: 'audit',
  /** SHA-256 → owners of a file in `blobs/` */
  blobs: 'blobs',
  /**
   * `name NAME` → path of a dataset
   * `file PATH` → digests of its chunks, and the file's metadata when they were computed
   * `set DIGEST ROOT` → manifest of a dataset that a job uses
   */
  data: 'data'
} as const
export type SectionName = (typeof SectionName)[keyof typeof SectionName]

/** A part of the database with its own prefix. */
export type Section = ReturnType<typeof section>

/** Opens a section of an open database. */
export function section(db: Database, name: SectionName) {
  return db.sublevel<string, Uint8Array>(name, { keyEncoding: 'utf8', valueEncoding: 'view' })
}

/** Encodes a timestamp as a fixed-width key, so that keys sort numerically. */
export function timeKey(at: number): string {
  return String(Math.max(0, Math.floor(at))).padStart(16, '0')
}

/** Creates the database object, which still has to be opened. */
export function createDatabase(location: string): Database {
  const db = new Database(location, { keyEncoding: 'utf8', valueEncoding: 'view' })
  db.hooks.prewrite.add(addChecksum)
  return db
}

/** Parses a value of the database. @throws StoreError damaged */
export function storedJson<T>(bytes: Uint8Array): T {
  const value = tryParseJson(Buffer.from(bytes).toString())
  if (value === undefined) throw damagedStore(undefined, 'a record is not valid JSON')
  return value as T
}

/** Options for a durable (fsynced) write to one section. */
export const SYNCED = { keyEncoding: 'utf8', sync: true } as const

export type Change = BatchOperation<Database, string, Uint8Array>

/**
 * Writes all changes atomically and durably. Without `sync`, a write would survive a process crash, but not a host
 * crash.
 */
export async function writeSynced(db: Database, changes: Change[]): Promise<void> {
  await db.batch(changes, { sync: true })
}
