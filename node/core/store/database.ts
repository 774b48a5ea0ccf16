/** The LevelDB database of a node, and its sections. Keys are text, values are bytes. */
import { type BatchOperation, Level } from 'level'
import { within } from '../waiting.ts'

type Resource = Parameters<Level['attachResource']>[0]

const READERS_MS = 30_000

/** Knows its open iterators and snapshots, because they keep deleted values on the disk. */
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

  /** Waits for those that are open now. */
  async readersClosed(): Promise<void> {
    const closed = Promise.all([...this.#readers.values()].map(({ promise }) => promise))
    if ((await within(READERS_MS, closed)) === undefined)
      throw new Error('a long read keeps the store from being compacted')
  }
}

/** The sections. Each key belongs to one of them. A name is never used for something else later. */
export const SectionName = {
  /** sequence number → journal entry */
  journal: 'journal',
  /** sequence number → state after that entry */
  snapshots: 'snapshots',
  /** `version`, and values that are written once */
  meta: 'meta',
  /** receipt id → receipt with its envelopes */
  receipts: 'receipts',
  /** time and receipt id → whether its signatures were checked */
  receiptTimes: 'receipt-times',
  /** receipt id → id of the statement that has paid it */
  paidReceipts: 'paid-receipts',
  /** job → what its user asked for and received, without secrets */
  jobs: 'jobs',
  /** Jobs that have ended, for years; `node/jobs/history/history.ts` has the keys */
  history: 'history',
  /** end and job → what others have run here, for years: `node/jobs/hosted/hosted-jobs.ts` */
  hosted: 'hosted',
  /** Which requester brought which content: `node/jobs/hosted/claims.ts` */
  claims: 'claims',
  /** Which providers got this node's jobs: `node/jobs/audit/trail.ts` */
  audit: 'audit',
  /** SHA-256 → owners of a file in `blobs/` */
  blobs: 'blobs',
  /**
   * `name NAME` → path of a data set; `file PATH` → digests of its chunks, and the file's stamp when they were made;
   * `set DIGEST ROOT` → manifest of a set that a job uses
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

/** A time as a key. Its fixed width makes keys sort like numbers. */
export function timeKey(at: number): string {
  return String(Math.max(0, Math.floor(at))).padStart(16, '0')
}

/** Creates the database object, which still has to be opened. */
export function createDatabase(location: string): Database {
  return new Database(location, { keyEncoding: 'utf8', valueEncoding: 'view' })
}

/** Options for a write to one section that has to be on the disk when it resolves. */
export const SYNCED = { keyEncoding: 'utf8', sync: true } as const

export type Change = BatchOperation<Database, string, Uint8Array>

/**
 * Writes all changes or none. Resolves once they are on the disk: without `sync`, a write survives a crash of the
 * process, but not of the host.
 */
export async function writeSynced(db: Database, changes: Change[]): Promise<void> {
  await db.batch(changes, { sync: true })
}
