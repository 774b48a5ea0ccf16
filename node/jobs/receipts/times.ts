/**
 * An index of a node's receipts by lease end time, in its own section of the store. It also records whether each
 * receipt's signatures were checked.
 */
import type { ReceiptView } from '../job.ts'
import type { Section } from '../../core/store/database.ts'
import { entrySlices } from '../../core/store/slices.ts'

/**
 * How many receipts one iteration of the event loop handles. Checking the signatures of one takes up to half a
 * millisecond.
 */
export const RECEIPTS_PER_SLICE = 16
const UNCHECKED = Buffer.alloc(0)
const CHECKED = Buffer.from('1')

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
  readonly #section: Section

  constructor(section: Section) {
    this.#section = section
  }

  async add(receipts: readonly IndexFields[], { checked }: { checked: boolean }): Promise<void> {
    const value = checked ? CHECKED : UNCHECKED
    await this.#section.batch(receipts.map((receipt) => ({ type: 'put', key: timeKey(receipt), value })))
  }

  /** For each receipt, whether its signatures were checked; undefined if it is not indexed. */
  async checked(receipts: readonly IndexFields[]): Promise<Array<boolean | undefined>> {
    const values = await this.#section.getMany(receipts.map(timeKey))
    return values.map((value) => value && value.length > 0)
  }

  /** Yields the `timeKey`s of receipts in slices. */
  async *keys({ sinceAt = 0, oldestFirst = false, after }: TimesQuery): AsyncGenerator<string[]> {
    const since = timeKey({ endedAt: sinceAt, id: '' })
    const range = oldestFirst
      ? { gt: after !== undefined && after > since ? after : since }
      : { gt: since, ...(after !== undefined && { lt: after }) }
    for await (const slice of entrySlices(this.#section, RECEIPTS_PER_SLICE, { ...range, reverse: !oldestFirst }))
      yield slice.map(([key]) => key)
  }
}
