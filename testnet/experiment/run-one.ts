/** Executes one run of an experiment on the calling thread. */
import { createHash } from 'node:crypto'
import { closeSync, openSync, writeSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { nodesOnlineSeries } from './nodes-online.ts'
import type { RunOutcome, RunTask } from './outcome.ts'
import { presenceOf } from './presence.ts'
import { fieldPath, resolveScenario } from './resolve.ts'
import type { Schedule } from '../sim/churn/schedule.ts'
import { scheduleLines } from '../sim/churn/schedule-file.ts'
import type { SimulateOptions } from '../sim/result.ts'
import { simulate } from '../sim/run.ts'

/**
 * Resolves the task's scenario and simulates it.
 * @param options passed on to `simulate`
 */
export async function runOne(task: RunTask, options: SimulateOptions = {}): Promise<RunOutcome> {
  const { scenario } = resolveScenario(task.file, task.folder, fieldPath)
  const { memoryBytes, untilMs } = task
  const limits = {
    ...(memoryBytes === undefined ? {} : { memoryBytes }),
    ...(untilMs === undefined ? {} : { untilMs })
  }
  const startedAt = performance.now()
  const cpuAtStart = process.threadCpuUsage()
  const result = await simulate(scenario, task.seed, { ...limits, ...options })
  const cpu = process.threadCpuUsage(cpuAtStart)
  const { metrics, traceHash, events, endedMs, partial, violations, ends, jobs, schedule } = result
  return {
    cell: task.cell,
    rep: task.rep,
    seed: task.seed,
    metrics: { ...metrics, series: { ...metrics.series, ...nodesOnlineSeries(scenario, schedule, endedMs) } },
    traceHash,
    scheduleHash: hashSchedule(schedule, task.scheduleTo),
    events,
    endedMs,
    partial,
    violations,
    ends,
    ...(scenario.workload.jobs === undefined ? {} : { jobs }),
    wallMs: Math.round(performance.now() - startedAt),
    cpuMs: Math.round((cpu.user + cpu.system) / 1000),
    ...(task.presenceOf === undefined ? {} : { presence: presenceOf(schedule, task.presenceOf, endedMs) })
  }
}

/**
 * SHA-256 of a schedule's lines.
 * @param path if given, the lines are also written to this file
 */
function hashSchedule(schedule: Schedule, path: string | undefined): string {
  const hash = createHash('sha256')
  const file = path === undefined ? undefined : openSync(path, 'w')
  let text = ''
  const flush = (): void => {
    hash.update(text)
    if (file !== undefined) writeSync(file, text)
    text = ''
  }
  for (const line of scheduleLines(schedule)) {
    text += `${line}\n`
    if (text.length > 1 << 16) flush()
  }
  flush()
  if (file !== undefined) closeSync(file)
  return hash.digest('hex')
}
