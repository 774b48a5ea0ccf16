/** Shows the data sets of a job: how much of them each provider has, and where it came from. */
import type { SetProgress } from '../../../files/data/progress.ts'
import { tableOf } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { bytes } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'
import type { JobDataView } from '../../../files/data/schema.ts'

/** A table with a row for each data set and provider. Empty for a job without data sets. */
export function dataTable(sink: Sink, data: readonly JobDataView[]): string {
  const rows = data.flatMap(({ name, sizeBytes, members }) =>
    members.map((member, at) => ({ ...member, ...(at === 0 ? { set: name, size: bytes(sizeBytes) } : {}) }))
  )
  if (rows.length === 0) return ''
  const known = (of: (progress: SetProgress) => number) => {
    return ({ progress }: { progress?: SetProgress | undefined }) =>
      progress === undefined ? '–' : bytes(of(progress))
  }
  return tableOf(sink, rows, [
    { head: 'DATA', least: 8, cell: ({ set = '' }) => set },
    { head: 'SIZE', right: true, cell: ({ size = '' }) => size },
    { head: 'PROVIDER', least: 8, cell: ({ name }) => plain(name) },
    { head: 'HERE', right: true, cell: ({ progress }) => here(sink, progress) },
    { head: 'FETCHED', leaveOut: 3, right: true, cell: known(({ fetchedBytes }) => fetchedBytes) },
    { head: 'FROM PROVIDERS', leaveOut: 2, right: true, cell: known(({ fromMembersBytes }) => fromMembersBytes) },
    { head: 'CACHED', leaveOut: 1, right: true, cell: known(({ cachedBytes }) => cachedBytes) }
  ])
}

function here({ colors }: Sink, progress: SetProgress | undefined): string {
  if (progress === undefined) return '–'
  const { haveBytes, sizeBytes, state } = progress
  if (state === 'failed') return colors.red('failed')
  if (state === 'complete') return colors.green('all')
  return `${sizeBytes === 0 ? 100 : Math.floor((haveBytes / sizeBytes) * 100)} %`
}
