/** Options and result of a run. */
import type { Violation } from '../../protocol/checker/checker.ts'
import type { Schedule } from './churn/schedule.ts'
import type { Edition } from './edition.ts'
import type { MetricValues } from './metrics/values.ts'
import type { Part } from './part.ts'
import type { LoadedModules } from './scenario/modules.ts'

/** One entry of a run's trace: an event of the kernel, a fact that a part added to the hash, or a remark for people. */
export interface TraceEntry {
  atMs: number
  node: number
  /** For example `kad.request` or `churn.change`. */
  name: string
  /** The two numbers of an event or the value of a fact; empty for a remark. */
  values: number[]
  /** The words of a remark. */
  text?: string
}

export interface SimulateOptions {
  /** Replaces the parts that the scenario needs. */
  parts?: readonly Part[] | (() => readonly Part[])
  /** Modules that are loaded already. By default those that the scenario names are loaded. */
  modules?: LoadedModules
  /** Replaces the schedule that the scenario's churn draws. It has as many places as the scenario has nodes. */
  schedule?: Schedule
  /** Edition of the metrics. @default the current one */
  edition?: Edition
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

/** What a run gives back. Plain data, which can be sent to another thread. */
export interface RunResult {
  seed: number
  metrics: MetricValues
  /** A hash over everything that happened: 64 bits as 16 hexadecimal digits. */
  traceHash: string
  /** Events that the kernel ran. */
  events: number
  /** Broken invariants. A correct run has none. */
  violations: Violation[]
  /** How many jobs ended in the measured phase, by the cause. Empty if there were none. */
  ends: Record<string, number>
  /** Whether the run was stopped before its end. */
  partial: boolean
  /** Virtual time at which it ended. */
  endedMs: number
  /** The churn that was applied, faults included. */
  schedule: Schedule
}
