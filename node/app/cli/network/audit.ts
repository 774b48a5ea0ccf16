/** `swarm network audit` prints who admitted, removed and limited whom. */
import { requestCommand } from '../../connection/connect.ts'
import { OUTDATED_MEMBERS_WARNING } from '../../format/machines.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { dateTime, shortPeer } from '../../format/units.ts'
import { warn } from '../../terminal/output.ts'
import { subjectText } from './limit.ts'

export const auditMembers = requestCommand((client) => client.audit.members.$get()).telling(
  ({ decisions, mayBeOutdated }, { out, err }) => {
    printTable(out, decisions, [
      { head: 'WHEN', cell: ({ at }) => dateTime(at) },
      { head: 'ADMIN', least: 8, cell: ({ byName }) => plain(byName) },
      { head: 'ACTION', cell: ({ action }) => action },
      { head: 'NAME', least: 8, cell: subjectText },
      { head: 'MACHINES', wraps: true, cell: ({ machines }) => machines.map((peer) => shortPeer(peer)).join(' ') }
    ])
    if (mayBeOutdated) warn(err, OUTDATED_MEMBERS_WARNING)
  }
)
