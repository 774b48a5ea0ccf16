/** Formats a service's request and token usage per API key, as a table. */
import type { MetricsRow } from '../../../workloads/serving/metrics.ts'
import { table, type TableSink } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { duration } from '../../format/units.ts'
import { isOwnerKey } from '../../remote/services/access.ts'

/**
 * On a narrow terminal, a column is truncated to no less than `least` characters, or dropped in order of `leaveOut`.
 */
const COLUMNS = [
  { head: 'WHO', least: 8 },
  { head: 'MODEL', least: 8, leaveOut: 1 },
  { head: 'REQUESTS', right: true },
  { head: 'NOW', leaveOut: 3 },
  { head: 'TOKENS IN', right: true },
  { head: 'OUT', right: true },
  { head: 'FIRST TOKEN', leaveOut: 2, right: true },
  { head: 'TOKENS/S', leaveOut: 2, right: true }
]

/** Returns an empty string if there have been no requests. */
export function keyUsageTable(sink: TableSink, metrics: readonly MetricsRow[]): string {
  const groups = Map.groupBy(metrics, ({ key, model }) => `${key ?? ''}\n${model}`)
  const rows = [...groups.values()]
    .map((rows) => rowOf(rows))
    .filter(([, , requests, inFlight]) => requests !== '0' || inFlight !== '')
  return rows.length === 0 ? '' : table(sink, COLUMNS, rows)
}

function rowOf(rows: readonly MetricsRow[]): string[] {
  const [first] = rows
  const sum = (field: 'requests' | 'running' | 'waiting' | 'promptTokens' | 'completionTokens'): number =>
    rows.reduce((total, row) => total + row[field], 0)
  /** The mean across replicas, weighted by their request counts. */
  const mean = (field: 'firstTokenMs' | 'tokensPerSecond'): number | undefined => {
    const samples = rows.flatMap(({ requests, [field]: value }) => (value === undefined ? [] : [{ requests, value }]))
    const requests = samples.reduce((total, row) => total + row.requests, 0)
    return requests === 0 ? undefined : samples.reduce((total, row) => total + row.value * row.requests, 0) / requests
  }
  const running = sum('running')
  const waiting = sum('waiting')
  const meanFirstTokenMs = mean('firstTokenMs')
  const speed = mean('tokensPerSecond')
  const inFlight = [...(running > 0 ? [`${running} running`] : []), ...(waiting > 0 ? [`${waiting} waiting`] : [])]
  return [
    holderText(first?.key),
    plain(first?.model ?? ''),
    String(sum('requests')),
    inFlight.join(', '),
    String(sum('promptTokens')),
    String(sum('completionTokens')),
    meanFirstTokenMs === undefined ? '' : duration(meanFirstTokenMs),
    speed === undefined ? '' : speed.toFixed(speed < 10 ? 1 : 0)
  ]
}

function holderText(key: string | undefined): string {
  if (key === undefined) return 'this machine'
  return isOwnerKey(key) ? 'you' : plain(key)
}
