/** Options and result of a run. */
import type { Violation } from '../../protocol/checker/checker.ts'
import type { Schedule } from './churn/schedule.ts'
import type { MetricValues } from './metrics/values.ts'
import type { Part } from './part.ts'
import type { LoadedModules } from './scenario/modules.ts'
import type { JobRow } from './workload/job-row.ts'

/**
 * One entry of a run's trace: a kernel event, a fact (an outcome that a simulator component added to the trace hash),
 * or a readable note.
 */
export interface TraceEntry {
  atMs: number
  node: number
  /** For example `kad.request` or `churn.change`. */
  name: string
  /** An event's two payload numbers, or a fact's value. Empty for a note. */
  values: number[]
  /** The text of a note. */
  text?: string
}

export interface SimulateOptions {
  /** Overrides the simulator components that the scenario would create. */
  parts?: readonly Part[] | (() => readonly Part[])
  /** Preloaded modules. By default, the modules named in the scenario are loaded. */
  modules?: LoadedModules
  /** Overrides the generated churn schedule. Its node count must match the scenario's. */
  schedule?: Schedule
  /** Called about every 200,000 events, and at the end. */
  onProgress?: (nowMs: number, endMs: number, events: number) => void
  /** Ends the run early, with a partial result. */
  signal?: AbortSignal
  /**
   * Receives every event and fact, of one node or of all, for replays. That is slow, and changes nothing in the result.
   */
  keepTrace?: { node?: number; fromMs?: number; untilMs?: number; onEntry: (entry: TraceEntry) => void }
  /** Stops at this virtual time, with a partial result; for replays. */
  untilMs?: number
  /** Memory that the run may use. @default what the machine has free */
  memoryBytes?: number
}

/** The result of a run, as plain data that can be sent to another thread. */
export interface RunResult {
  seed: number
  metrics: MetricValues
  /** A hash over everything that happened: 64 bits as 16 hexadecimal digits. */
  traceHash: string
  /** The number of events that the kernel ran. */
  events: number
  /** Invariant violations. A correct run has none. */
  violations: Violation[]
  /** The number of jobs that ended in the measured phase, by cause. Empty if there were none. */
  ends: Record<string, number>
  jobs: JobRow[]
  /** Whether the run was stopped before its end. */
  partial: boolean
  /** Virtual time at which it ended. */
  endedMs: number
  /** The churn that was applied, faults included. */
  schedule: Schedule
}
