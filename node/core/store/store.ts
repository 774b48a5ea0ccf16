/** The node's LevelDB database: the protocol's journal, and the records of jobs, receipts and datasets. */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFolder } from '../disk/folder.ts'
import { compact, flush } from './compact.ts'
import { createDatabase, type Database, section, type Section, SectionName } from './database.ts'
import { dumpDatabase } from './dump.ts'
import { codeOf, damagedStore, StoreError, StoreErrorCode, storeFolder } from './errors.ts'
import { holderOf } from './holder.ts'
import { Journal, type Replay } from './journal.ts'
import { type Fold, foldAll, latestSnapshot, replaceHistory, writeSnapshot } from './snapshot.ts'
import { checkContent, checkFiles } from './damage.ts'
import { readDataVersion, writeDataVersion } from './version.ts'

/** The number of records between snapshots. 10,000 replay within a second (benchmark `recover_10k_ms`). */
export const SNAPSHOT_EVERY = 10_000

/** The batch size in which a replay applies records. */
const RECORDS_PER_FOLD = 2_000

const LAST_WRITE_KEY = `!${SectionName.meta}!closed`

/** All options except `dir` are for tests. */
export interface StoreOptions {
  dir: string
  snapshotEvery?: number
}

/** The recovered state, and statistics of the replay. */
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
  #db: Database
  #dir: string
  #snapshots: Section
  #pidFile: string
  #snapshotEvery: number
  #recordsSinceSnapshot = 0
  #snapshotting: Promise<void> | undefined

  constructor(db: Database, dir: string, pidFile: string, snapshotEvery: number) {
    this.#db = db
    this.#dir = dir
    this.#pidFile = pidFile
    this.#snapshotEvery = snapshotEvery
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
    this.journal = new Journal(db, section(db, SectionName.journal), dir)
  }

  /** The store version whose shapes the data has. A node starts only once `node/jobs/migrations/` has raised it. */
  async dataVersion(): Promise<number> {
    return await readDataVersion(this.#db, this.#dir)
  }

  /** Also makes older releases refuse the store, whatever `version` is. */
  async setDataVersion(version: number): Promise<void> {
    await writeDataVersion(this.#db, version)
  }

  /** Loads the newest snapshot and the journal after it. Call this before the first append. */
  async recover<S>(fold: Fold<S>): Promise<Recovered<S>> {
    const snapshot = await latestSnapshot(this.#snapshots, fold)
    let { state } = snapshot
    let records: unknown[] = []
    const replay = await this.journal.replay(snapshot.position, (entryRecords) => {
      records.push(...entryRecords)
      if (records.length < RECORDS_PER_FOLD) return
      state = foldAll(fold, state, records)
      records = []
    })
    state = foldAll(fold, state, records)
    this.#recordsSinceSnapshot = replay.records
    return { state, replay }
  }

  /**
   * Counts written records, and takes a snapshot in the background once there are enough.
   * @param stateOf returns the state after the journal's last entry, without volatile parts
   */
  onRecordsWritten(records: number, stateOf: () => unknown, onError: (error: unknown) => void): void {
    this.#recordsSinceSnapshot += records
    if (this.#recordsSinceSnapshot < this.#snapshotEvery || this.#snapshotting !== undefined) return
    this.#snapshotting = this.snapshot(stateOf())
      .catch(onError)
      .finally(() => {
        this.#snapshotting = undefined
      })
  }

  /**
   * Writes a snapshot of the state after the journal's last entry. The previous one is kept, in case this one gets
   * corrupted.
   */
  async snapshot(state: unknown): Promise<void> {
    const { position } = this.journal
    this.#recordsSinceSnapshot = 0
    await this.journal.settled()
    const [previous = '0'] = await this.#snapshots.keys({ reverse: true, limit: 1 }).all()
    await writeSnapshot(this.#db, this.#snapshots, this.journal, { position, state }, Number(previous))
  }

  /** Replaces the journal and all snapshots by the state after the journal's last entry. Call `recover` first. */
  async replaceHistory(state: unknown): Promise<void> {
    await replaceHistory(this.#db, this.#snapshots, this.journal, { position: this.journal.position, state })
  }

  /**
   * Physically removes from the database's files all earlier protocol states, and the overwritten records of jobs that
   * others ran here (`hosted`).
   */
  async purge(stateOf: () => unknown): Promise<void> {
    while (this.#snapshotting !== undefined) await this.#snapshotting
    const purging = this.#purge(stateOf())
    const onEnd = (): void => void (this.#snapshotting = undefined)
    this.#snapshotting = purging.then(onEnd, onEnd)
    await purging
  }

  async #purge(state: unknown): Promise<void> {
    const { position } = this.journal
    this.#recordsSinceSnapshot = 0
    await this.journal.settled()
    // Flush first: a value and its tombstone in the same file would both be kept.
    await flush(this.#db)
    await replaceHistory(this.#db, this.#snapshots, this.journal, { position, state })
    await compact(this.#db, [SectionName.hosted, SectionName.journal, SectionName.snapshots])
  }

  /** A consistent dump of all sections, for a backup. */
  dump(): AsyncGenerator<Buffer> {
    return dumpDatabase(this.#db)
  }

  /** Waits for running writes and closes the database. Idempotent. */
  async close(): Promise<void> {
    await this.journal.settled()
    await this.#snapshotting
    // Damage to the last write looks like a power cut, so let that be one that does not matter.
    await this.#db.del(LAST_WRITE_KEY).catch(() => {})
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
 * Opens or creates the store in `dir/store`. Throws `StoreError`: locked (with the process id), newer, damaged, access.
 */
export async function openStore(options: StoreOptions): Promise<Store> {
  const { dir } = options
  const location = storeFolder(dir)
  const pidFile = join(dir, 'store.pid')
  await checkFiles(dir)
  let db: Database
  try {
    // The database library would create the directory itself, but it hangs forever if that is impossible.
    await makeFolder(location, 0o700)
    db = createDatabase(location)
    await db.open()
  } catch (cause) {
    throw openFailure(cause, dir)
  }
  try {
    await writeFile(pidFile, String(process.pid))
    await readDataVersion(db, dir)
    await checkContent(db, dir)
  } catch (error) {
    await db.close()
    await rm(pidFile, { force: true })
    throw codeOf(error).startsWith('LEVEL_') ? openFailure(error, dir) : error
  }
  return new Store(db, dir, pidFile, options.snapshotEvery ?? SNAPSHOT_EVERY)
}
