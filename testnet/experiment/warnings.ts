/** Warnings about results that could be misread: metrics without a value, and values that reflect only short jobs. */
import { formatSpan } from './format.ts'
import { durationMs, measuredFromMs, type Scenario } from '../sim/scenario/scenario.ts'
import type { RunOutcome } from './outcome.ts'
import { type Measurements, unmeasuredSeries } from './summary.ts'
import type { JobRow } from '../sim/workload/job-row.ts'

/** When job durations vary, 99 % of jobs are shorter than this multiple of the mean. */
const LONGEST_JOB_FACTOR = 6
const MAX_MISSING_PERCENT = 5

/** The warnings for all scenarios of a sweep, without duplicates. */
export function warningsOf(
  scenarios: readonly Scenario[],
  measurements: Measurements,
  outcomes: readonly RunOutcome[]
): string[] {
  if (measurements.runs.finished === 0) return []
  const runs = measurements.cells.reduce((most, { seeds }) => Math.max(most, seeds.length), 0)
  const warnings = [
    unmeasuredWarning(scenarios, measurements, outcomes),
    ...unfinishedWarnings(scenarios, outcomes),
    ...scenarios.map(longJobsWarning),
    ...scenarios.flatMap((scenario) => shortTraceWarnings(scenario, runs))
  ]
  return [...new Set(warnings.filter((text) => text !== undefined))]
}

/** Means over the jobs that started or succeeded flatter a scheduler that leaves many waiting. */
function unfinishedWarnings(scenarios: readonly Scenario[], outcomes: readonly RunOutcome[]): string[] {
  const jobsByCell = [...Map.groupBy(outcomes, ({ cell }) => cell).values()].map((runs) =>
    runs.flatMap((run) => run.jobs ?? []).filter(({ isMeasured }) => isMeasured)
  )
  const warning = (isMissing: (job: JobRow) => boolean, text: string): string[] => {
    const percent = Math.max(...jobsByCell.map((jobs) => (100 * jobs.filter(isMissing).length) / (jobs.length || 1)))
    return percent < MAX_MISSING_PERCENT
      ? []
      : [`up to ${Math.round(percent)} % of a cell's jobs ${text}; see jobs.csv`]
  }
  // For generated jobs, `longJobsWarning` knows whether those that still run are the long ones.
  const hasTrace = scenarios.some(({ workload }) => workload.jobs?.trace !== undefined)
  const withoutGpus = outcomes.filter(({ metrics }) => metrics.counters['gpu_online_ms'] === 0).length
  return [
    ...(withoutGpus === 0 ? [] : [`${withoutGpus} runs had no GPU online, and are missing from utilization`]),
    ...warning(
      ({ outcome }) => outcome === 'no-provider',
      'found no provider: their wait ran out, or too few were online for Swarm to wait'
    ),
    ...warning(({ startedMs }) => startedMs === undefined, 'never started, and are missing from job_wait'),
    ...warning(
      ({ endedMs }) => hasTrace && endedMs === undefined,
      'had not ended, and are missing from job_time and job_slowdown'
    )
  ]
}

/** Lists metrics that are missing from the table because they have no measurements. */
function unmeasuredWarning(
  scenarios: readonly Scenario[],
  measurements: Measurements,
  outcomes: readonly RunOutcome[]
): string | undefined {
  const isProbeTooRare = scenarios.some(
    ({ workload, phases }) => (workload.records?.probeEveryMs ?? 0) > phases.measureMs
  )
  const names = [...(isProbeTooRare ? ['record_available'] : []), ...unmeasuredSeries(measurements, outcomes)]
  if (names.length === 0) return undefined
  return `no value in the measured phase: ${names.join(', ')}; measure for longer, or probe more often`
}

/**
 * Warns if a churn trace is too short to give each replication its own window. Runs that share churn are correlated, so
 * their confidence intervals are too narrow.
 */
export function shortTraceWarnings(scenario: Scenario, runs: number): string[] {
  const lengthMs = durationMs(scenario)
  return scenario.churn.flatMap((spec) => {
    if (spec.type !== 'trace' || runs < 2 || spec.schedule.durationMs >= runs * lengthMs) return []
    const { model, durationMs: coveredMs } = spec.schedule
    const overlapText = coveredMs === lengthMs ? 'all runs have the same churn' : 'runs share a part of their churn'
    return [
      `${model} covers ${formatSpan(coveredMs)}, and each of ${runs} runs takes ${formatSpan(lengthMs)} of it: ${overlapText}, so intervals are too narrow; use a longer trace or shorter phases`
    ]
  })
}

/**
 * Warns if the results are biased towards short jobs. Metrics like `job_time` are recorded when a job ends, and a job
 * of length L cannot end before time L. The warning appears if this excludes the longest jobs for more than a quarter
 * of the measured phase. There is no such bias if all jobs have the same length.
 */
export function longJobsWarning(scenario: Scenario): string | undefined {
  const { phases, workload } = scenario
  if (workload.jobs === undefined) return undefined
  const { meanMs, shape } = workload.jobs.durationMs
  if (shape === 'constant') return undefined
  const longestMs = LONGEST_JOB_FACTOR * meanMs
  const measureStartMs = measuredFromMs(scenario)
  if (longestMs <= measureStartMs + phases.measureMs / 4) return undefined
  const transition = `${Math.ceil((longestMs - phases.initMs) / 60_000)}m`
  return `job_time and job_restarts are those of short jobs: jobs take up to ${formatSpan(longestMs)}, and the measured phase begins after ${formatSpan(measureStartMs)}; set phases.transition to ${transition}, or use shorter jobs`
}
