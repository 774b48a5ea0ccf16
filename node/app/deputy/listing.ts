/** The deputy's rows of `swarm ps` and of the other lists, for its report. */
import type { DeputyList, Section } from '../../deputies/list.ts'
import { type GroupedPage, rowsOf } from '../../workloads/list/page.ts'
import { type ApiClient, responseJson } from '../http/client.ts'

const MAX_JOBS = 200
/** All sections together must stay well below `MAX_LINE_CHARS`. */
const MAX_SECTION_CHARS = 256 << 10

/** Never rejects, since the rest of the report matters more. */
export async function listingOf(client: ApiClient): Promise<DeputyList> {
  const fetchPage = async (group: 'true' | 'false'): Promise<GroupedPage> =>
    (await responseJson(client.jobs.$get({ query: { group, limit: String(MAX_JOBS) } }))) as GroupedPage
  const [rows, jobs, maps, studies, steps, services] = await Promise.all([
    fetchPage('true').then((page) => bounded(rowsOf([page]), page.next), unknownSection),
    fetchPage('false').then((page) => bounded(page.jobs, page.next), unknownSection),
    responseJson(client.maps.$get()).then((list) => bounded(list.maps), unknownSection),
    responseJson(client.studies.$get()).then((list) => bounded(list.studies), unknownSection),
    responseJson(client.steps.$get()).then((list) => bounded(list.steps), unknownSection),
    responseJson(client.services.$get()).then((list) => bounded(list.services), unknownSection)
  ])
  return { rows, jobs, maps, studies, steps, services } as DeputyList
}

/** @param next set if the node has older rows */
function bounded<Row>(all: readonly Row[], next?: string): Section<Row> {
  const rows: Row[] = []
  let chars = 0
  for (const row of all) {
    chars += JSON.stringify(row).length
    if (chars > MAX_SECTION_CHARS) break
    rows.push(row)
  }
  return { rows, lacks: rows.length < all.length || next !== undefined ? 'older' : 'none' }
}

function unknownSection(): Section<never> {
  return { rows: [], lacks: 'any' }
}
