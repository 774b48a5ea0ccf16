/** `sim metrics`: lists the metrics of a run. */
import { table } from '../../../node/app/format/table.ts'
import { METRICS } from '../../sim/metrics/metrics.ts'
import { runAction } from './action.ts'

/** Runs the command. */
export function listMetrics(flags: { json?: true }): Promise<void> {
  return runAction(flags.json, async ({ out, json }) => {
    if (json) {
      out.line(JSON.stringify(METRICS, undefined, 2))
      return
    }
    const rows = Object.entries(METRICS).map(([name, { kind, unit, label, what }]) => [
      label === undefined ? name : `${name}[/${label}]`,
      kind,
      unit === '1' ? '' : unit,
      what
    ])
    out.line(
      table(
        out,
        [
          { head: 'metric' },
          { head: 'kind', leaveOut: 1 },
          { head: 'unit', leaveOut: 2 },
          { head: 'description', wraps: true }
        ],
        rows
      )
    )
  })
}
