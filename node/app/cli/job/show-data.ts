/** Shows a job's datasets: how much of each every provider has, and where the data came from. */
import type { SetProgress } from '../../../files/data/progress.ts'
import { tableOf } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { bytes } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'
import type { JobDataView } from '../../../files/data/schema.ts'

/** Returns a table with one row per dataset and provider, or an empty string if the job has no datasets. */
export function dataTable(sink: Sink, data: readonly JobDataView[]): string {
  const rows = data.flatMap(({ name, sizeBytes, members }) =>
    members.map((member, index) => ({ ...member, ...(index === 0 ? { set: name, size: bytes(sizeBytes) } : {}) }))
  )
  if (rows.length === 0) return ''
  const bytesCell = (getBytes: (progress: SetProgress) => number) => {
    return ({ progress }: { progress?: SetProgress | undefined }) =>
      progress === undefined ? '–' : bytes(getBytes(progress))
  }
  return tableOf(sink, rows, [
    { head: 'DATA', least: 8, cell: ({ set = '' }) => set },
    { head: 'SIZE', right: true, cell: ({ size = '' }) => size },
    { head: 'PROVIDER', least: 8, cell: ({ name }) => plain(name) },
    { head: 'HERE', right: true, cell: ({ progress }) => progressCell(sink, progress) },
    { head: 'FETCHED', leaveOut: 3, right: true, cell: bytesCell(({ fetchedBytes }) => fetchedBytes) },
    { head: 'FROM PROVIDERS', leaveOut: 2, right: true, cell: bytesCell(({ fromMembersBytes }) => fromMembersBytes) },
    { head: 'CACHED', leaveOut: 1, right: true, cell: bytesCell(({ cachedBytes }) => cachedBytes) }
  ])
}

function progressCell({ colors }: Sink, progress: SetProgress | undefined): string {
  if (progress === undefined) return '–'
  const { haveBytes, sizeBytes, state } = progress
  if (state === 'failed') return colors.red('failed')
  if (state === 'complete') return colors.green('all')
  return `${sizeBytes === 0 ? 100 : Math.floor((haveBytes / sizeBytes) * 100)} %`
}
