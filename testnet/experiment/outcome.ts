/** Tasks and outcomes of single runs, as plain data: they are sent between threads and written to files. */
import type { Violation } from '../../protocol/checker/checker.ts'
import type { MetricValues } from '../sim/metrics/values.ts'
import type { ScenarioFile } from './schema.ts'
import type { JobRow } from '../sim/workload/job-row.ts'

/** One run of one cell (a parameter combination of the sweep) with one seed. */
export interface RunTask {
  /** Index of the cell. */
  cell: number
  /** Index of the seed among the replications. */
  rep: number
  seed: number
  file: ScenarioFile
  folder: string
  /** The run's memory limit. Default: the machine's free memory. */
  memoryBytes?: number
  /** Ends the run at this virtual time. */
  untilMs?: number
  /** File to which the churn schedule is written. */
  scheduleTo?: string
  /** The nodes whose online sessions are recorded for a plot. */
  presenceOf?: readonly number[]
}

/** The online sessions of each node in `presenceOf`, in ms since the run began. */
export type Presence = Array<Array<[fromMs: number, toMs: number]>>

/** The result of one run. */
export interface RunOutcome {
  cell: number
  rep: number
  seed: number
  metrics: MetricValues
  traceHash: string
  /** SHA-256 of the churn schedule's lines. Paired runs have the same hash. */
  scheduleHash: string
  events: number
  /** Virtual time of the run's end. */
  endedMs: number
  /** True if the run was stopped early. */
  partial: boolean
  violations: Violation[]
  /** The number of jobs that ended in the measured phase, keyed by cause. */
  ends: Record<string, number>
  jobs?: JobRow[]
  wallMs: number
  cpuMs: number
  presence?: Presence
}

/** What the main thread sends to a worker. */
export type ToWorker = { task: RunTask; id: number }
/** What a worker sends to the main thread. */
export type FromWorker =
  | { id: number; kind: 'progress'; nowMs: number; endMs: number; events: number }
  | { id: number; kind: 'done'; outcome: RunOutcome }
  | { id: number; kind: 'failed'; error: { name: string; code: string; message: string; stack: string } }
