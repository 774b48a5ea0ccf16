/** What became of each job of a run, and the metrics that follow from that. */
import { EndCause } from '../../../protocol/messages/messages.ts'
import type { Schedule } from '../churn/schedule.ts'
import type { Recorder } from '../metrics/recorder.ts'
import type { Scenario } from '../scenario/scenario.ts'
import type { JobPlan } from './jobs.ts'

/** One job. Times are ms since the run began. */
export interface JobRow {
  plan: JobPlan
  /** The requester's node. */
  node: number
  /** Whether it arrived in the measured phase. */
  isMeasured: boolean
  submittedMs: number
  /** When its program first started. */
  startedMs?: number
  endedMs?: number
  outcome: EndCause | 'waiting' | 'running' | 'requester-offline'
  restarts: number
  /** Its leased GPU time within the measured phase. */
  leasedGpuMs: number
}

/** Shorter jobs count as this long, or they would dominate the mean slowdown (Feitelson's bounded slowdown). */
const SLOWDOWN_BOUND_MS = 10_000

/** The user in the trace, or else the requester's node. */
export function userOf({ plan, node }: JobRow): string {
  return plan.user ?? `n${node}`
}

/** The job's GPUs, rounded up to a power of two. */
export function sizeOf({ plan }: JobRow): number {
  return 2 ** (32 - Math.clz32(plan.nodes * plan.gpus - 1))
}

export function waitMsOf({ submittedMs, startedMs }: JobRow): number | undefined {
  return startedMs === undefined ? undefined : startedMs - submittedMs
}

/** Undefined unless the job has succeeded. */
export function slowdownOf({ plan, outcome, submittedMs, endedMs }: JobRow): number | undefined {
  if (outcome !== EndCause.succeeded || endedMs === undefined) return undefined
  return Math.max(1, (endedMs - submittedMs) / Math.max(plan.durationMs, SLOWDOWN_BOUND_MS))
}

/** Records utilization, wait and slowdown: in all, by job size and by user. */
export function recordJobRows(metrics: Recorder, rows: readonly JobRow[], onlineGpuMs: number): void {
  metrics.count('gpu_online_ms', onlineGpuMs)
  for (const row of rows) {
    const groups = [`_by_size/${sizeOf(row)}`, `_by_user/${userOf(row)}`]
    const sample = (name: string, value: number | undefined): void => {
      if (value !== undefined) for (const group of ['', ...groups]) metrics.sample(`${name}${group}`, value)
    }
    metrics.count('gpu_leased_ms', row.leasedGpuMs)
    if (onlineGpuMs > 0) for (const group of groups) metrics.count(`utilization${group}`, row.leasedGpuMs / onlineGpuMs)
    if (!row.isMeasured) continue
    if (row.startedMs === undefined) metrics.count('jobs_unstarted')
    sample('job_wait', waitMsOf(row))
    sample('job_slowdown', slowdownOf(row))
  }
}

/** The number of GPUs of each node. */
export function gpusByNode({ population }: Pick<Scenario, 'population'>): number[] {
  return population.flatMap(({ count, gpu }) => Array.from({ length: count }, () => gpu?.units ?? 0))
}

/** The GPU time of the nodes that were online between two moments. */
export function onlineGpuMsOf(
  gpus: readonly number[],
  { online, events }: Pick<Schedule, 'online' | 'events'>,
  [fromMs, toMs]: readonly [number, number]
): number {
  const untilEnd = (node: number, atMs: number): number =>
    (gpus[node] ?? 0) * Math.max(0, toMs - Math.max(fromMs, atMs))
  let total = online.reduce((sum, node) => sum + untilEnd(node, 0), 0)
  const current = new Set(online)
  for (const { t, node, event } of events) {
    if (event === 'up' || event === 'resume') {
      current.add(node)
      total += untilEnd(node, t)
    } else if (current.delete(node)) total -= untilEnd(node, t)
  }
  return total
}
