/**
 * An index of a node's receipts by lease end time. It also records whether each receipt's signatures were checked. The
 * index has its own section of the store. Stores from release 0.1.0 lack it, and a crash can leave entries missing; it
 * is completed on first use.
 */
import type { ReceiptView } from '../job.ts'
import type { Section } from '../../core/store/database.ts'
import type { Journal } from '../../core/store/journal.ts'
import { type Entry, entrySlices } from '../../core/store/slices.ts'

/**
 * How many receipts one iteration of the event loop handles. Checking the signatures of one takes up to half a
 * millisecond.
 */
export const RECEIPTS_PER_SLICE = 16
const UNCHECKED = Buffer.alloc(0)
const CHECKED = Buffer.from('1')
/** The key that stores the journal position up to which the index is complete. It sorts before all times. */
const COMPLETE_TO_KEY = '!complete'
/** Sorts after all digits. */
const AFTER_ALL = ':'

export interface ReceiptTimeIndexOptions {
  times: Section
  receipts: Section
  journal: Pick<Journal, 'seq' | 'settled'>
  network: string
  /**
   * Reads a stored receipt without checking its signatures. Returns undefined for a receipt in credits from another
   * network.
   */
  read: (value: Uint8Array) => ReceiptView | undefined
}

/** Selects a range of the index. `after` is the `timeKey` of the last receipt that the caller has. */
export interface TimesQuery {
  sinceAt?: number | undefined
  oldestFirst?: boolean | undefined
  after?: string | undefined
}

/** The fields that determine a receipt's index key. */
type IndexFields = Pick<ReceiptView, 'endedAt' | 'id'>

/** An index key that sorts by time. Timestamps on the wire have at most 19 digits. */
export function timeKey({ endedAt, id }: IndexFields): string {
  return `${String(endedAt).padStart(19, '0')}/${id}`
}

export class ReceiptTimeIndex {
  #options: ReceiptTimeIndexOptions
  #isComplete = false
  #completing: Promise<void> | undefined

  constructor(options: ReceiptTimeIndexOptions) {
    this.#options = options
  }

  /** Call this after the journal was replayed, and before it is written. */
  async open(): Promise<void> {
    const found = await this.#options.times.get(COMPLETE_TO_KEY)
    this.#isComplete = found !== undefined && Buffer.from(found).toString() === this.#position()
  }

  /** Call this after the journal was written for the last time. */
  async close(): Promise<void> {
    await this.#completing?.catch(() => {})
    await this.#options.journal.settled()
    // If this write fails, the index is completed again after the next start.
    if (this.#isComplete) await this.#options.times.put(COMPLETE_TO_KEY, Buffer.from(this.#position())).catch(() => {})
  }

  async add(receipts: readonly IndexFields[], { checked }: { checked: boolean }): Promise<void> {
    const value = checked ? CHECKED : UNCHECKED
    await this.#options.times.batch(receipts.map((receipt) => ({ type: 'put', key: timeKey(receipt), value })))
  }

  /** For each receipt, whether its signatures were checked; undefined if it is not indexed. */
  async checked(receipts: readonly IndexFields[]): Promise<Array<boolean | undefined>> {
    const values = await this.#options.times.getMany(receipts.map(timeKey))
    return values.map((value) => value && value.length > 0)
  }

  /** Yields the `timeKey`s of receipts in slices. */
  async *keys({ sinceAt = 0, oldestFirst = false, after }: TimesQuery): AsyncGenerator<string[]> {
    await this.#complete()
    const since = timeKey({ endedAt: sinceAt, id: '' })
    const range = oldestFirst
      ? { gt: after !== undefined && after > since ? after : since, lt: AFTER_ALL }
      : { gt: since, lt: after ?? AFTER_ALL }
    for await (const slice of entrySlices(this.#options.times, RECEIPTS_PER_SLICE, { ...range, reverse: !oldestFirst }))
      yield slice.map(([key]) => key)
  }

  async #complete(): Promise<void> {
    if (this.#isComplete) return
    this.#completing ??= this.#addMissing().finally(() => {
      this.#completing = undefined
    })
    await this.#completing
  }

  async #addMissing(): Promise<void> {
    for await (const slice of entrySlices(this.#options.receipts, RECEIPTS_PER_SLICE, {})) {
      const receipts = slice.flatMap(([, value]: Entry) => this.#options.read(value) ?? [])
      const checked = await this.checked(receipts)
      await this.add(
        receipts.filter((_, at) => checked[at] === undefined),
        { checked: false }
      )
    }
    this.#isComplete = true
  }

  /**
   * The current journal position. It reveals whether another version of Swarm has used the store since the index was
   * completed.
   */
  #position(): string {
    return `${this.#options.network} ${this.#options.journal.seq}`
  }
}
