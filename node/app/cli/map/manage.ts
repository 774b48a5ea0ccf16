/** `swarm map list`, `show`, `stop` and `remove`. */
import { requestCommand } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { ago } from '../../format/units.ts'
import { summary } from './text.ts'
import { costColumn } from '../../format/cost.ts'
import { placeColumn } from '../../format/place.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { workloadListCommand } from '../places/workload-list.ts'
import { warn } from '../../terminal/output.ts'

const fetchList = async (client: ApiClient) => await responseJson(client.maps.$get())

export const listMaps = workloadListCommand('maps', fetchList, (list, output, hasDeputy) => {
  const { maps, damaged = [] } = list
  for (const { message } of damaged) warn(output.err, plain(message))
  if (maps.length + damaged.length === 0) return output.err.line('no maps yet; start one: swarm map 1..10 -- echo {}')
  if (maps.length === 0) return
  printTable(output.out, maps, [
    { head: 'MAP', least: 8, cell: ({ name }) => plain(name) },
    ...placeColumn(hasDeputy),
    { head: 'STATE', cell: ({ state }) => state },
    { head: 'DONE', right: true, cell: ({ done, pieces }) => `${done}/${pieces}` },
    { head: 'FAILED', right: true, cell: ({ failed }) => failed || '' },
    ...costColumn(maps),
    { head: 'STARTED', leaveOut: 1, cell: ({ openedAt }) => ago(openedAt, Date.now()) }
  ])
})

export const showMap = requestCommand((client, map) => client.maps[':map'].$get({ param: { map } })).telling(
  (view, { out }) => out.line(summary(out, view))
)

export const stopMap = requestCommand((client, map) => client.maps[':map'].stop.$post({ param: { map } })).telling(
  (view, { out, err }) => {
    out.line(summary(out, view))
    err.line(`resume it with \`swarm map resume ${view.name}\``)
  }
)

export const removeMap = requestCommand((client, map) => client.maps[':map'].$delete({ param: { map } })).telling(
  (_removed, { err }, map) => err.line(`removed the map ${map}; its results were kept`)
)
