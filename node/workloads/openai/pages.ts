/**
 * Pages of the lists of OpenAI's API. Clients ask for what comes `after` the last id that they got, and a loop that deletes what
 * it lists has deleted that item by then. So each list remembers where its deleted items stood.
 */
import { RecentMap } from '../../core/recent-map.ts'
import { RefusedError } from '../base/api-errors.ts'

/** The longest page of a list. */
export const MAX_PAGE = 10_000
/** How many deleted items a list remembers, and how many lists are remembered. */
const MAX_DELETED = 2 * MAX_PAGE
const MAX_LISTS = 1000

export interface Page<T> {
  object: 'list'
  data: T[]
  first_id: string | null
  last_id: string | null
  has_more: boolean
}

export interface PageOptions<T> {
  /** The length of a page if the query names none. Default: 20. */
  fallback?: number
  isReversed?: boolean
  isShown?: (item: T) => boolean
}

/** The order of a list when it was last read, with its deleted items. */
interface Order {
  ids: string[]
  /** In the order in which they were missed. */
  deleted: string[]
}

export class Pages {
  readonly #orders = new RecentMap<string, Order>(MAX_LISTS)

  /**
   * The part of a list that the query asks for.
   * @param list tells it from other lists, also from those of other keys
   * @throws RefusedError if the list has never had the item that `after` names
   */
  page<T extends { id: string }>(
    list: string,
    items: readonly T[],
    query: Record<string, string>,
    { fallback = 20, isReversed = false, isShown = () => true }: PageOptions<T> = {}
  ): Page<T> {
    const asked = Number(query['limit'] ?? fallback)
    const limit = Number.isInteger(asked) && asked > 0 ? Math.min(asked, MAX_PAGE) : fallback
    const byId = new Map(items.map((item) => [item.id, item]))
    const known = this.#update(list, [...byId.keys()])
    const ids = isReversed ? known.toReversed() : known
    const { after = '' } = query
    const start = ids.indexOf(after) + 1
    if (after !== '' && start === 0)
      throw new RefusedError(
        400,
        'invalid_value',
        `after: this list has no item ${after}; list again without after`,
        'after'
      )
    const rest = ids
      .slice(start)
      .flatMap((id) => byId.get(id) ?? [])
      .filter(isShown)
    const data = rest.slice(0, limit)
    const ends = { first_id: data[0]?.id ?? null, last_id: data.at(-1)?.id ?? null }
    return { object: 'list', data, ...ends, has_more: rest.length > limit }
  }

  /** The ids of a list, with each deleted one in front of the item that followed it. */
  #update(list: string, present: readonly string[]): string[] {
    const last = this.#orders.get(list) ?? { ids: [], deleted: [] }
    const isPresent = new Set(present)
    const missing = [...new Set([...last.deleted, ...last.ids])].filter((id) => !isPresent.has(id))
    const deleted = new Set(missing.slice(-MAX_DELETED))
    const inFrontOf = new Map<string, string[]>()
    let run: string[] = []
    for (const id of last.ids) {
      if (deleted.has(id)) run.push(id)
      else if (isPresent.has(id) && run.length > 0) {
        inFrontOf.set(id, run)
        run = []
      }
    }
    const ids = [...present.flatMap((id) => [...(inFrontOf.get(id) ?? []), id]), ...run]
    this.#orders.set(list, { ids, deleted: [...deleted] })
    return ids
  }
}
