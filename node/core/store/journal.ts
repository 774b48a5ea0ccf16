/**
 * The journal of all durable records of a node, as a hash chain of entries. It uses group commit: the first write
 * starts at once, and entries that arrive meanwhile are written together in the next synced batch.
 */
import { checkEntry, decodeEntry, encodeEntry, entryHash, FIRST_HASH, sequenceKey } from './entry.ts'
import { damagedStore, StoreError, StoreErrorCode } from './errors.ts'
import { type Change, type Database, type Section, writeSynced } from './database.ts'
import { entrySlices } from './slices.ts'
import { diskProblem } from '../disk/unwritable.ts'

/** A position in the journal: the last entry, and its hash. */
export interface JournalPosition {
  seq: number
  hash: Uint8Array
}

/** The result of a replay. */
export interface Replay {
  position: JournalPosition
  entries: number
  records: number
  truncated: boolean
}

interface QueuedEntry {
  seq: number
  bytes: Buffer
  changes: Change[]
  resolve: () => void
  reject: (error: unknown) => void
}

const READ_AHEAD = 512

/** Created by `openStore`. */
export class Journal {
  #db: Database
  #section: Section
  #dir: string
  #seq = 0
  #hash: Uint8Array = FIRST_HASH
  #queue: QueuedEntry[] = []
  #writing: Promise<void> | undefined
  #failure: StoreError | undefined

  constructor(db: Database, section: Section, dir: string) {
    this.#db = db
    this.#section = section
    this.#dir = dir
  }

  /** Sequence number of the last entry, whether it is on the disk yet or not. */
  get seq(): number {
    return this.#seq
  }

  /** Position after the last entry. */
  get position(): JournalPosition {
    return { seq: this.#seq, hash: this.#hash }
  }

  /**
   * Reads all entries after `from`, in order, and finds the end of the journal. An incomplete last entry is removed.
   * Throws ERR_STORE_DAMAGED for any other fault.
   */
  async replay(from: JournalPosition, onRecords: (records: unknown[]) => void): Promise<Replay> {
    const result: Replay = { position: from, entries: 0, records: 0, truncated: false }
    let expected = from.seq + 1
    let hash = from.hash
    for await (const rows of entrySlices(this.#section, READ_AHEAD, { gt: sequenceKey(from.seq) }))
      for (const [key, bytes] of rows) {
        const fault = key === sequenceKey(expected) ? checkEntry(expected, bytes, hash) : 'gap'
        if (fault !== undefined) {
          // `#truncate` throws unless this is the last entry.
          await this.#truncate(key, expected, fault)
          result.truncated = true
          break
        }
        const records = decodeEntry(bytes)
        onRecords(records)
        hash = entryHash(bytes)
        result.entries += 1
        result.records += records.length
        expected += 1
      }
    this.#seq = expected - 1
    this.#hash = hash
    result.position = { seq: this.#seq, hash }
    return result
  }

  /** Removes a broken entry if it is the last one. Throws otherwise. */
  async #truncate(key: string, expected: number, fault: string): Promise<void> {
    const [last] = await this.#section.keys({ reverse: true, limit: 1 }).all()
    if (fault === 'checksum' && last === key) {
      await writeSynced(this.#db, [{ type: 'del', sublevel: this.#section, key }])
      return
    }
    throw damagedStore(this.#dir, `journal entry ${expected}, which is not the last: ${fault}; nothing was changed`)
  }

  /**
   * Appends the records of one state machine transition. Resolves when they are on the disk. After the first failure,
   * all calls reject with ERR_STORE_WRITE.
   * @param changes are written atomically with the entry
   */
  append(records: readonly unknown[], changes: Change[] = []): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure)
    const seq = this.#seq + 1
    const entry = encodeEntry(seq, this.#hash, records)
    this.#seq = seq
    this.#hash = entry.hash
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#queue.push({ seq, bytes: entry.bytes, changes, resolve, reject })
    this.#writing ??= this.#write()
    return promise
  }

  async #write(): Promise<void> {
    while (this.#queue.length > 0) {
      const group = this.#queue
      this.#queue = []
      try {
        await writeSynced(
          this.#db,
          group.flatMap(({ seq, bytes, changes }): Change[] => [
            ...changes,
            { type: 'put', sublevel: this.#section, key: sequenceKey(seq), value: bytes }
          ])
        )
      } catch (cause) {
        const rest = this.#queue
        this.#queue = []
        const disk = diskProblem(this.#dir)
        const advice =
          disk === undefined
            ? 'Check the disk and start again'
            : `Before you start it again: ${disk.problem}; ${disk.fix}`
        this.#failure ??= new StoreError(
          StoreErrorCode.write,
          `cannot write to the journal in ${this.#dir} (${(cause as Error).message}): the node is stopping because it cannot persist its state. ${advice}`,
          { cause }
        )
        for (const entry of [...group, ...rest]) entry.reject(this.#failure)
        break
      }
      for (const entry of group) entry.resolve()
    }
    this.#writing = undefined
  }

  /** Resolves when nothing is being written. */
  async settled(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing
  }

  /** Deletes the entries up to and including `seq`, which a snapshot covers. */
  async forget(seq: number): Promise<void> {
    await this.#section.clear({ lte: sequenceKey(seq) })
  }
}
