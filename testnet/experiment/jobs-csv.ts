/** `jobs.csv`: one line for each job of each run. Times are in seconds. */
import { csvLine } from '../../node/core/text/csv.ts'
import { type JobRow, sizeOf, slowdownOf, userOf, waitMsOf } from '../sim/workload/job-row.ts'
import type { SweepValue } from './cells.ts'

const seconds = (ms: number | undefined): number | undefined => (ms === undefined ? ms : ms / 1000)

const COLUMNS: Readonly<Record<string, (row: JobRow) => string | number | undefined>> = {
  job: ({ plan }) => plan.id ?? plan.number,
  user: userOf,
  nodes: ({ plan }) => plan.nodes,
  gpus: ({ plan }) => plan.nodes * plan.gpus,
  size: sizeOf,
  duration: ({ plan }) => seconds(plan.durationMs),
  limit: ({ plan }) => seconds(plan.limitMs),
  measured: ({ isMeasured }) => String(isMeasured),
  submitted: ({ submittedMs }) => seconds(submittedMs),
  started: ({ startedMs }) => seconds(startedMs),
  ended: ({ endedMs }) => seconds(endedMs),
  outcome: ({ outcome }) => outcome,
  restarts: ({ restarts }) => restarts,
  wait: (row) => seconds(waitMsOf(row)),
  slowdown: slowdownOf,
  gpu_seconds: ({ leasedGpuMs }) => seconds(leasedGpuMs)
}

/** @param runs `key` has the columns that identify a run, such as its seed */
export function jobsCsv(runs: ReadonlyArray<{ key: Record<string, SweepValue>; jobs: readonly JobRow[] }>): string {
  const lines = runs.flatMap(({ key, jobs }) =>
    jobs.map((row) => [...Object.values(key).map(String), ...Object.values(COLUMNS).map((cell) => cell(row))])
  )
  const header = [...Object.keys(runs[0]?.key ?? {}), ...Object.keys(COLUMNS)]
  return `${[header, ...lines].map(csvLine).join('\n')}\n`
}
