/**
 * Cursor pagination for OpenAI's list endpoints. Clients request the items `after` the last ID that they received, but
 * a loop that deletes what it lists has deleted that item by then. So each list remembers the positions of its deleted
 * items.
 */
import { RecentMap } from '../../core/recent-map.ts'
import { RefusedError } from '../base/api-errors.ts'

/** The maximum page size. */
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
  /** The page size if the query has no `limit`. Default: 20. */
  fallback?: number
  isReversed?: boolean
  isShown?: (item: T) => boolean
}

/** The order of a list when it was last read, with its deleted items. */
interface Order {
  ids: string[]
  /** In the order in which their deletion was noticed. */
  deleted: string[]
}

export class Pages {
  readonly #orders = new RecentMap<string, Order>(MAX_LISTS)

  /**
   * Returns the page that the query requests.
   * @param listKey a unique key for the list, which must also differ between API keys
   * @throws RefusedError if the list never contained the item in `after`
   */
  page<T extends { id: string }>(
    listKey: string,
    items: readonly T[],
    query: Record<string, string>,
    { fallback = 20, isReversed = false, isShown = () => true }: PageOptions<T> = {}
  ): Page<T> {
    const requestedLimit = Number(query['limit'] ?? fallback)
    const limit = Number.isInteger(requestedLimit) && requestedLimit > 0 ? Math.min(requestedLimit, MAX_PAGE) : fallback
    const byId = new Map(items.map((item) => [item.id, item]))
    const knownIds = this.#update(listKey, [...byId.keys()])
    const ids = isReversed ? knownIds.toReversed() : knownIds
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
    const boundaryIds = { first_id: data[0]?.id ?? null, last_id: data.at(-1)?.id ?? null }
    return { object: 'list', data, ...boundaryIds, has_more: rest.length > limit }
  }

  /** Returns a list's IDs, with each deleted ID reinserted before the item that followed it. */
  #update(listKey: string, present: readonly string[]): string[] {
    const previousOrder = this.#orders.get(listKey) ?? { ids: [], deleted: [] }
    const presentIds = new Set(present)
    const missing = [...new Set([...previousOrder.deleted, ...previousOrder.ids])].filter((id) => !presentIds.has(id))
    const deleted = new Set(missing.slice(-MAX_DELETED))
    const deletedBefore = new Map<string, string[]>()
    let pendingDeleted: string[] = []
    for (const id of previousOrder.ids) {
      if (deleted.has(id)) pendingDeleted.push(id)
      else if (presentIds.has(id) && pendingDeleted.length > 0) {
        deletedBefore.set(id, pendingDeleted)
        pendingDeleted = []
      }
    }
    const ids = [...present.flatMap((id) => [...(deletedBefore.get(id) ?? []), id]), ...pendingDeleted]
    this.#orders.set(listKey, { ids, deleted: [...deleted] })
    return ids
  }
}
