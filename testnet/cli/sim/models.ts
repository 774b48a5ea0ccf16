/**
 * `sim models`: lists the churn models that a scenario can use, with their mean online and offline times and their
 * sources.
 */
import { type Column, table } from '../../../node/app/format/table.ts'
import { formatSpan } from '../../experiment/format.ts'
import { CHURN_MODELS, type ChurnClass, type ChurnModel } from '../../sim/churn/model.ts'
import { runAction } from './action.ts'

const COLUMNS: readonly Column[] = [
  { head: 'model' },
  { head: 'who', wraps: true },
  { head: 'there (mean)' },
  { head: 'away (mean)' },
  { head: 'same identity', leaveOut: 3 },
  { head: 'crashes', leaveOut: 2 },
  { head: 'source', wraps: true, leaveOut: 1 }
]

/**
 * One row, in the order of `COLUMNS`, for each node class of each model, and for each zone or gang (nodes that fail
 * together).
 */
export function modelRows(): string[][] {
  return Object.values(CHURN_MODELS).flatMap((model) =>
    rowsOfModel(model).map((row, index) => [index === 0 ? model.name : '', ...row, index === 0 ? model.source : ''])
  )
}

/** Runs the command. With `--json`, times are in ms. */
export function listModels(flags: { json?: true }): Promise<void> {
  return runAction(flags.json, async ({ out, json }) => {
    if (json) return out.line(JSON.stringify(CHURN_MODELS, undefined, 2))
    return out.line(table(out, COLUMNS, modelRows()))
  })
}

function rowsOfModel({ classes, zones = [], gang }: ChurnModel): string[][] {
  const failureDomains = gang === undefined ? zones : [{ ...gang, name: `gang of ${gang.size}` }]
  return [
    ...classes.map(classRow),
    ...failureDomains.map(({ name, up, down }) => [name, formatDuration(up.mean), formatDuration(down.mean), '', ''])
  ]
}

function classRow({ name, share, on, off, returns, crashes }: ChurnClass): string[] {
  const label = share === 1 ? name : `${name}, ${percent(share)} of those there`
  if (on === undefined || off === undefined) return [label, 'always', '', '', '']
  return [label, formatDuration(on.mean), formatDuration(off.mean), percent(returns), percent(crashes)]
}

function formatDuration(ms: number): string {
  return formatSpan(Math.round(ms / 60_000) * 60_000)
}

function percent(fraction: number): string {
  return `${Math.round(fraction * 100)} %`
}
