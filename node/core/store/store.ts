/** Everything that a node stores across restarts: one LevelDB database in the data folder, with named sections. */
import { readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFolder } from '../disk/folder.ts'
import { compact, flush } from './compact.ts'
import {
  type Change,
  createDatabase,
  type Database,
  section,
  type Section,
  SectionName,
  writeSynced
} from './database.ts'
import { dumpDatabase } from './dump.ts'
import { codeOf, damagedStore, StoreError, StoreErrorCode, storeFolder } from './errors.ts'
import { holderOf } from './holder.ts'
import { Journal, type Replay } from './journal.ts'
import { type Fold, foldAll, latestSnapshot, replaceHistory, writeSnapshot } from './snapshot.ts'

/** Records between two snapshots. 10,000 are replayed within a second (`recover_10k_ms`). */
export const SNAPSHOT_EVERY = 10_000

/** Records that a replay collects before it applies them. */
const RECORDS_PER_FOLD = 2_000

/** All but `dir` is for tests. */
export interface StoreOptions {
  dir: string
  version?: number
  migrations?: Migrations
  snapshotEvery?: number
}

/** The recovered state, and how it was found. */
export interface Recovered<S> {
  state: S
  replay: Replay
}

/** An open store. Close it before the process ends. After a crash, the journal has everything. */
export class Store {
  readonly journal: Journal
  readonly receipts: Section
  readonly receiptTimes: Section
  readonly jobs: Section
  readonly history: Section
  readonly hosted: Section
  readonly claims: Section
  readonly audit: Section
  readonly paidReceipts: Section
  readonly blobs: Section
  readonly data: Section
  /** Raises the store to `PAID_STORE_VERSION`. */
  readonly paidStamp: Change
  #db: Database
  #snapshots: Section
  #pidFile: string
  #every: number
  #sinceSnapshot = 0
  #snapshotting: Promise<void> | undefined

  constructor(db: Database, dir: string, pidFile: string, every: number) {
    this.#db = db
    this.#pidFile = pidFile
    this.#every = every
    this.#snapshots = section(db, SectionName.snapshots)
    this.receipts = section(db, SectionName.receipts)
    this.receiptTimes = section(db, SectionName.receiptTimes)
    this.jobs = section(db, SectionName.jobs)
    this.history = section(db, SectionName.history)
    this.hosted = section(db, SectionName.hosted)
    this.claims = section(db, SectionName.claims)
    this.paidReceipts = section(db, SectionName.paidReceipts)
    this.audit = section(db, SectionName.audit)
    this.blobs = section(db, SectionName.blobs)
    this.data = section(db, SectionName.data)
    this.paidStamp = stampOf(section(db, SectionName.meta), PAID_STORE_VERSION)
    this.journal = new Journal(db, section(db, SectionName.journal), dir)
  }

  /** Loads the newest snapshot and the journal after it. Call this once, before the first append. */
  async recover<S>(fold: Fold<S>): Promise<Recovered<S>> {
    const snapshot = await latestSnapshot(this.#snapshots, fold)
    let { state } = snapshot
    let records: unknown[] = []
    const replay = await this.journal.replay(snapshot.position, (read) => {
      records.push(...read)
      if (records.length < RECORDS_PER_FOLD) return
      state = foldAll(fold, state, records)
      records = []
    })
    state = foldAll(fold, state, records)
    this.#sinceSnapshot = replay.records
    return { state, replay }
  }

  /**
   * Counts records that were written. Makes a snapshot in the background when there are enough.
   * @param stateOf returns the state after the journal's last entry, without volatile parts
   */
  written(records: number, stateOf: () => unknown, failed: (error: unknown) => void): void {
    this.#sinceSnapshot += records
    if (this.#sinceSnapshot < this.#every || this.#snapshotting !== undefined) return
    this.#snapshotting = this.snapshot(stateOf())
      .catch(failed)
      .finally(() => {
        this.#snapshotting = undefined
      })
  }

  /** Writes a snapshot of the state after the journal's last entry. The previous one stays, in case this is damaged. */
  async snapshot(state: unknown): Promise<void> {
    const { position } = this.journal
    this.#sinceSnapshot = 0
    await this.journal.settled()
    const [previous = '0'] = await this.#snapshots.keys({ reverse: true, limit: 1 }).all()
    await writeSnapshot(this.#db, this.#snapshots, this.journal, { position, state }, Number(previous))
  }

  /** Removes all earlier states of the protocol, and overwritten hosted jobs, from the database's files. */
  async purge(stateOf: () => unknown): Promise<void> {
    while (this.#snapshotting !== undefined) await this.#snapshotting
    const purging = this.#purge(stateOf())
    const onEnd = (): void => void (this.#snapshotting = undefined)
    this.#snapshotting = purging.then(onEnd, onEnd)
    await purging
  }

  async #purge(state: unknown): Promise<void> {
    const { position } = this.journal
    this.#sinceSnapshot = 0
    await this.journal.settled()
    // A value and its deletion in the same file would both be kept.
    await flush(this.#db)
    await replaceHistory(this.#db, this.#snapshots, this.journal, { position, state })
    await compact(this.#db, [SectionName.hosted, SectionName.journal, SectionName.snapshots])
  }

  /** All sections at one moment, for a backup. */
  dump(): AsyncGenerator<Buffer> {
    return dumpDatabase(this.#db)
  }

  /** Waits for running writes and closes the database. Idempotent. */
  async close(): Promise<void> {
    await this.journal.settled()
    await this.#snapshotting
    await this.#db.close()
    await rm(this.#pidFile, { force: true })
  }
}

function openFailure(cause: unknown, dir: string): StoreError {
  const code = codeOf(cause)
  if (code === 'LEVEL_LOCKED') {
    const pid = holderOf(dir)
    return new StoreError(
      StoreErrorCode.locked,
      `the data directory ${dir} is in use by ${pid === undefined ? 'another process' : `process ${pid}`}. ` +
        'Stop that node (`swarm status` shows it), or give this one its own data directory (SWARM_DATA_DIR)',
      { cause }
    )
  }
  const reason = cause instanceof Error && cause.cause instanceof Error ? cause.cause.message : String(cause)
  if (code === 'LEVEL_CORRUPTION' || /corrupt/i.test(reason)) {
    return damagedStore(dir, reason, cause)
  }
  return new StoreError(
    StoreErrorCode.access,
    `cannot open the database in ${dir} (${reason}). Check that this user has write access and that the disk has free space`,
    { cause }
  )
}

/**
 * Whether the file CURRENT is missing. LevelDB would then create an empty database and delete the files of the old one.
 */
async function isCurrentMissing(location: string): Promise<boolean> {
  const files = await readdir(location).catch((): string[] => [])
  return !files.includes('CURRENT') && files.some((name) => /\.(log|ldb)$/.test(name))
}

/**
 * Opens or creates the store in `dir/store`. Throws `StoreError`: locked (with the process id), newer, damaged, access.
 */
export async function openStore(options: StoreOptions): Promise<Store> {
  const { dir } = options
  const location = storeFolder(dir)
  const pidFile = join(dir, 'store.pid')
  if (await isCurrentMissing(location)) throw damagedStore(dir, 'its CURRENT file is missing')
  let db: Database
  try {
    // The database would create the folder itself, but wait for ever if that is impossible.
    await makeFolder(location, 0o700)
    db = createDatabase(location)
    await db.open()
  } catch (cause) {
    throw openFailure(cause, dir)
  }
  try {
    await writeFile(pidFile, String(process.pid))
    await ensureVersion(db, dir, options.version, options.migrations)
  } catch (error) {
    await db.close()
    await rm(pidFile, { force: true })
    throw error
  }
  return new Store(db, dir, pidFile, options.snapshotEvery ?? SNAPSHOT_EVERY)
}

/** For each version, the function that migrates a store to the next one. It must be repeatable after a crash. */
export type Migrations = ReadonlyMap<number, (db: Database) => Promise<void>>

/** The version that this code writes. Raise it and add a migration whenever an older Swarm could misread the store. */
export const STORE_VERSION = 2

/**
 * A store gets this version with its first paid lease: 0.4.0 would take money for credits, and drop the accounts from its
 * snapshots. Nodes that never use money can still be downgraded. The next `STORE_VERSION` must be higher.
 */
export const PAID_STORE_VERSION = 3

/**
 * Version 2 has kinds of journal entries that version 1 did not know: 0.1.0 would lose the job of such an entry. What version 1
 * wrote is read as it is.
 */
export const MIGRATIONS: Migrations = new Map([[1, async () => {}]])

const KEY = 'version'

/** The version's key in a dump. */
export const VERSION_DUMP_KEY: string = `!${SectionName.meta}!${KEY}`

function stampOf(meta: Section, version: number): Change {
  return { type: 'put', sublevel: meta, key: KEY, value: Buffer.from(String(version)) }
}

/** Checks the version of a store, and migrates it if needed. Throws ERR_STORE_NEWER or ERR_STORE_DAMAGED. */
export async function ensureVersion(
  db: Database,
  dir: string,
  version = STORE_VERSION,
  steps = MIGRATIONS
): Promise<void> {
  const meta = section(db, SectionName.meta)
  const put = (at: number): Promise<void> => writeSynced(db, [stampOf(meta, at)])
  const stamp = await meta.get(KEY)
  const text = stamp === undefined ? undefined : Buffer.from(stamp).toString()
  if (text === undefined) return put(version)
  const found = Number(text)
  if (!Number.isSafeInteger(found) || found < 1) {
    throw damagedStore(dir, `its version stamp is ${JSON.stringify(text)}, which no version of Swarm writes`)
  }
  const newest = Math.max(version, PAID_STORE_VERSION)
  if (found > newest) {
    throw new StoreError(
      StoreErrorCode.newer,
      `${dir} was written by a newer Swarm (store version ${found}, this one reads up to ${newest}). Update Swarm, or use another data directory (SWARM_DATA_DIR)`
    )
  }
  for (let at = found; at < version; at++) {
    const step = steps.get(at)
    if (step === undefined)
      throw new StoreError(
        StoreErrorCode.damaged,
        `there is no migration from store version ${at} to ${at + 1} (${dir})`
      )
    await step(db)
    await put(at + 1)
  }
}
