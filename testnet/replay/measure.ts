/** Computes the simulator's job metrics from the event logs of a testnet, with the simulator's code. */
import type { ChurnEvent } from '../sim/churn/schedule.ts'
import { JobMetrics } from '../sim/machines/job-metrics.ts'
import { Collector } from '../sim/metrics/collector.ts'
import { JOB_METRICS } from '../sim/metrics/metrics.ts'
import { withZeroCounters } from '../sim/metrics/zeros.ts'
import { type PartitionChange, Partitions } from '../sim/net/partitions.ts'
import type { RunResult } from '../sim/result.ts'
import { measuredFromMs, type Scenario } from '../sim/scenario/scenario.ts'
import type { Recording } from './play.ts'

/** Event logs do not say how much of a program's work was useful. */
const unknownWork = (): { usefulMs: number; wastedMs: number } => ({ usefulMs: 0, wastedMs: 0 })

export function measure(
  scenario: Scenario,
  { seed, schedule, endedMs }: Pick<RunResult, 'seed' | 'schedule' | 'endedMs'>,
  { churn, partitions, jobs, logs, wireBytes }: Recording
): Pick<RunResult, 'metrics' | 'jobs'> {
  const kernel = { now: 0 }
  const metrics = new Collector(endedMs, () => kernel.now)
  const sides = new Partitions(logs.length, seed)
  const isCut = (a: number, b: number): boolean => sides.isCut(a, b)
  const world = { scenario, schedule, kernel, metrics, isCut, measuring: false, trace: () => {} }
  const nodesByPeer = new Map(logs.flatMap((lines, node) => lines.map((line) => [line.node, node] as const)))
  const awaySince = logs.map((_, node): number => (schedule.online.includes(node) ? -1 : 0))
  const nodes = {
    nodeOf: (peer: string) => nodesByPeer.get(peer) ?? -1,
    awaySince: (node: number) => awaySince[node] ?? -1
  }
  const jobMetrics = new JobMetrics(world, { settle: unknownWork, workOf: unknownWork }, nodes, () => {})
  const beginMeasuring = (): void => {
    world.measuring = metrics.isMeasuring = true
    jobMetrics.onMeasure()
  }
  const applyChurn = ({ t, node, event }: ChurnEvent): void => {
    awaySince[node] = event === 'up' || event === 'resume' ? -1 : t
    if (event === 'hang' || event === 'resume') jobMetrics.onHang(node, event === 'hang')
    if (event === 'crash' || event === 'leave') jobMetrics.onDown(node)
  }
  const applyPartition = (change: PartitionChange): void => {
    sides.apply(change)
    jobMetrics.onPartition(change.begins)
  }
  // Nodes also run jobs of their own, which test GPUs.
  const ids = new Set(jobs.flatMap(({ id }) => id ?? []))
  const steps = [
    { t: measuredFromMs(scenario), apply: beginMeasuring },
    ...churn.map((event) => ({ t: event.t, apply: () => applyChurn(event) })),
    ...partitions.map((change) => ({ t: change.t, apply: () => applyPartition(change) })),
    ...jobs.map(({ t, id, plan, node }) => ({ t, apply: () => jobMetrics.table.add(id, plan, node) })),
    ...logs.flatMap((lines, node) =>
      lines
        .filter(({ job = '' }) => ids.has(job))
        .map((line) => ({ t: line.t, apply: () => jobMetrics.add(line, node) }))
    )
  ]
  for (const { t, apply } of steps.filter((step) => step.t <= endedMs).sort((a, b) => a.t - b.t)) {
    kernel.now = t
    apply()
  }
  kernel.now = endedMs
  jobMetrics.finish([])
  for (const bytes of wireBytes) metrics.sample('wire_bytes_sent', bytes)
  return { metrics: withZeroCounters(metrics.values(), JOB_METRICS), jobs: jobMetrics.table.rows }
}
