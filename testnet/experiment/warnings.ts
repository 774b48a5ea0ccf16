/**
 * Warnings about results that could be misread: metrics without a value, and values that come from short jobs alone.
 * Their text is a part of summary.json, and `sim verify` compares the hash of that file. Keep it, so that old results
 * can be verified.
 */
import { formatSpan } from './format.ts'
import { EDITION } from '../sim/edition.ts'
import { durationMs, measuredFromMs, type Scenario } from '../sim/scenario/scenario.ts'
import type { RunOutcome } from './outcome.ts'
import { type Measurements, unmeasuredSeries } from './summary.ts'

/** If jobs differ in length, 99 % of them are shorter than this many times their mean. */
const LONGEST_JOB_MEANS = 6

/** The warnings of all cells, each once. */
export function warningsOf(
  scenarios: readonly Scenario[],
  measurements: Measurements,
  outcomes: readonly RunOutcome[],
  edition = EDITION
): string[] {
  if (measurements.runs.finished === 0) return []
  const runs = measurements.cells.reduce((most, { seeds }) => Math.max(most, seeds.length), 0)
  const warnings = [
    unmeasuredWarning(scenarios, measurements, outcomes),
    ...scenarios.map((scenario) => longJobsWarning(scenario, edition)),
    ...scenarios.flatMap((scenario) => shortTraceWarnings(scenario, runs))
  ]
  return [...new Set(warnings.filter((text) => text !== undefined))]
}

/** Names metrics that people may miss in the table, because nothing was measured of them. */
function unmeasuredWarning(
  scenarios: readonly Scenario[],
  measurements: Measurements,
  outcomes: readonly RunOutcome[]
): string | undefined {
  const isUnprobed = scenarios.some(({ workload, phases }) => (workload.records?.probeEveryMs ?? 0) > phases.measureMs)
  const names = [...(isUnprobed ? ['record_available'] : []), ...unmeasuredSeries(measurements, outcomes)]
  if (names.length === 0) return undefined
  return `no value in the measured phase: ${names.join(', ')}; measure for longer, or probe more often`
}

/**
 * Warns if a trace is too short for the runs of a cell to have windows of their own. Runs that share churn are more alike
 * than they should be, and their intervals are too narrow.
 */
export function shortTraceWarnings(scenario: Scenario, runs: number): string[] {
  const lengthMs = durationMs(scenario)
  return scenario.churn.flatMap((spec) => {
    if (spec.type !== 'trace' || runs < 2 || spec.schedule.durationMs >= runs * lengthMs) return []
    const { model, durationMs: coveredMs } = spec.schedule
    const shared = coveredMs === lengthMs ? 'all runs have the same churn' : 'runs share a part of their churn'
    return [
      `${model} covers ${formatSpan(coveredMs)}, and each of ${runs} runs takes ${formatSpan(lengthMs)} of it: ${shared}, so intervals are too narrow; use a longer trace or shorter phases`
    ]
  })
}

/**
 * Warns if long jobs are missing from the results. Metrics like `job_time` are counted when a job ends, and a job
 * cannot end before the run is as old as the job is long. The warning comes if this leaves out the longest jobs for
 * more than a quarter of the measured phase. If all jobs are equally long, none is a short one.
 */
export function longJobsWarning(scenario: Scenario, edition = EDITION): string | undefined {
  const { phases, workload } = scenario
  if (workload.jobs === undefined) return undefined
  const { meanMs, shape } = workload.jobs.durationMs
  if (shape === 'constant' && edition > 1) return undefined
  const longestMs = shape === 'constant' ? meanMs : LONGEST_JOB_MEANS * meanMs
  const beforeMs = measuredFromMs(scenario)
  if (longestMs <= beforeMs + phases.measureMs / 4) return undefined
  const transition = `${Math.ceil((longestMs - phases.initMs) / 60_000)}m`
  return `job_time and job_restarts are those of short jobs: jobs take up to ${formatSpan(longestMs)}, and the measured phase begins after ${formatSpan(beforeMs)}; set phases.transition to ${transition}, or use shorter jobs`
}
