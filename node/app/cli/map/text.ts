/** Formats a map's progress and summary. A worker is a job that processes the map's pieces. */
import type { MapView } from '../../../workloads/maps/setup.ts'
import { tableOf } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { count, duration, listed, roughly } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'
import { MapState } from '../../../workloads/maps/state.ts'
import { formatTotal } from '../../../core/text/money.ts'
import { costFields, costText } from '../../format/cost.ts'
import { priceField } from '../../job-text/prices.ts'

/** `412 of 1000 done, 3 failed; 8 providers; about 2 min left` */
export function progressText(view: MapView): string {
  const { pieces, done, failed, workers, leftMs, note } = view
  const ready = workers.filter(({ state }) => state === 'ready')
  const providers = new Set(ready.map(({ provider }) => provider)).size
  const workersPrefix = ready.length > providers ? `${count(ready.length, 'worker')} on ` : ''
  const noProviderText = pieces > 0 && done + failed === pieces ? 'finishing' : startText(workers, note)
  const parts = [
    `${done} of ${pieces} done${failed === 0 ? '' : `, ${failed} failed`}`,
    providers === 0 ? noProviderText : `${workersPrefix}${count(providers, 'provider')}`,
    ...(leftMs === undefined ? [] : [`about ${roughly(leftMs)} left`]),
    ...progressCost(view),
    ...(note === '' ? [] : [plain(note)])
  ]
  return parts.join('; ')
}

function checksText({ checked, redone, wrongProviders }: MapView): string {
  const checkedText = `${count(checked, 'result')} cross-checked on other providers`
  if (wrongProviders.length === 0) return checkedText
  return `${checkedText}; results from ${listed(wrongProviders.map(plain))} were wrong, so ${count(redone, 'piece')} ran again elsewhere`
}

function progressCost(view: MapView): string[] {
  const estimates = [...(view.money ?? []), { leftMicro: view.leftMicro, currency: undefined }]
  const remainingCosts = estimates.flatMap(({ leftMicro = 0, currency }) =>
    leftMicro === 0 ? [] : formatTotal(leftMicro, currency)
  )
  const parts = [costText(view), remainingCosts.length === 0 ? '' : `about ${listed(remainingCosts)} more`]
  return parts.filter((part) => part !== '')
}

function startText(workers: MapView['workers'], note: string): string {
  if (workers.some(({ state, provider }) => state === 'loading' || (state === 'placing' && provider !== '')))
    return 'starting on providers'
  if (workers.some(({ state }) => state === 'waiting'))
    return note === '' ? 'all providers are busy; retrying' : 'waiting'
  return 'looking for providers'
}

export function summary(sink: Sink, view: MapView): string {
  const { name, state, reason, pieces, done, failed, workers, output, openedAt, endedAt, failures } = view
  const { colors } = sink
  const durationText = endedAt === undefined ? '' : `, after ${duration(endedAt - openedAt)}`
  const lines = [
    `map      ${colors.bold(plain(name))}, ${state}${reason === '' ? '' : `: ${plain(reason)}`}${durationText}`,
    `pieces   ${state === MapState.running ? progressText(view) : `${done} of ${pieces} done${failed === 0 ? '' : `, ${failed} failed`}`}`,
    `results  ${plain(output)}`
  ]
  const price = state === MapState.completed ? '' : priceField(view)
  if (price !== '') lines.push(`price    ${price.replaceAll('\n', '\n         ')}`)
  const { cost, limit } = costFields(view)
  if (cost !== '' && state !== MapState.running) lines.push(`cost     ${cost}`)
  if (limit !== '') lines.push(`limit    ${limit}`)
  if (view.checked > 0) lines.push(`checks   ${checksText(view)}`)
  for (const warning of view.warnings ?? []) lines.push(`${colors.yellow('warning')}  ${plain(warning)}`)
  if (workers.length > 0)
    lines.push(
      '',
      tableOf(sink, workers, [
        { head: 'PROVIDER', least: 10, cell: ({ provider }) => plain(provider) },
        { head: 'STATE', cell: (worker) => worker.state },
        { head: 'DONE', right: true, cell: (worker) => worker.done },
        { head: 'JOB', leaveOut: 1, cell: ({ job }) => job }
      ])
    )
  if (failures.length > 0)
    lines.push(
      '',
      tableOf(sink, failures, [
        { head: 'PIECE', right: true, cell: ({ piece }) => piece },
        { head: 'INPUT', least: 12, cell: ({ input }) => plain(input) },
        { head: 'ERROR', least: 20, cell: (failure) => plain(failure.reason) }
      ])
    )
  if (failures.length > 0 && failed > failures.length)
    lines.push(`and ${failed - failures.length} more; pieces.csv lists all`)
  return lines.join('\n')
}
