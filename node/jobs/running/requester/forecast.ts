/** Estimates a job's start and run time from earlier runs, before there are any bids. */
import { queuedAt } from '../../../../protocol/requester/job.ts'
import { transferMs } from '../../../../protocol/market/ranker.ts'
import { expectedRun, type RunTime } from '../../../../protocol/market/run-time.ts'
import { learnSpeeds, type SeenRun } from '../../../../protocol/market/speeds.ts'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { ASSUMED_BYTES_PER_SECOND } from '../../../../protocol/provider/bidding/offer.ts'
import type { Forecast, IntendedRun, JobView } from '../../job.ts'
import { familyOf } from './family.ts'
import { omitUndefined } from '../../../core/given.ts'

/** The number of recent starts that the estimate uses. */
const MAX_START_SAMPLES = 15

/**
 * @param jobs earlier jobs, newest first
 * @param runs the speeds measured in those jobs
 */
export function forecastOf(
  intended: IntendedRun,
  jobs: readonly Pick<JobView, 'job' | 'command' | 'submittedAt' | 'readyAt' | 'startedAt'>[],
  runs: ReadonlyMap<JobId, SeenRun>
): Forecast {
  const program = programOf(intended.command)
  const sameProgramJobs = jobs.filter(({ command }) => programOf(command) === program)
  const run = estimateRunTime(intended, sameProgramJobs.map(({ job }) => runs.get(job)?.family).find(Boolean), [
    ...runs.values()
  ])
  // Prefer runs of the same program: their uploads and package builds are similar.
  const startMs =
    medianStartMs(sameProgramJobs) ??
    addIfDefined(medianStartMs(jobs), transferMs(intended.bytes, ASSUMED_BYTES_PER_SECOND))
  return omitUndefined({ run, startMs })
}

/**
 * A family is an ID that groups runs of the same program. It is taken from an earlier run, because it depends on
 * packages that have not been detected yet.
 */
function estimateRunTime(
  { gpu, gpus, nodes }: IntendedRun,
  family: string | undefined,
  runs: SeenRun[]
): RunTime | undefined {
  if (family === undefined) return undefined
  const gpuRequest = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: gpus }
  return expectedRun({ family, nodes, durationMs: 0, gpus: gpuRequest }, gpu, learnSpeeds(runs))
}

function programOf(command: readonly string[]): string {
  return familyOf({ command, requirements: '' }, '')
}

/** The median time from queueing to start. A mean would be skewed by jobs that waited long in a queue. */
function medianStartMs(jobs: readonly Pick<JobView, 'submittedAt' | 'readyAt' | 'startedAt'>[]): number | undefined {
  const starts = jobs.flatMap((job) => (job.startedAt === undefined ? [] : job.startedAt - queuedAt(job)))
  const newest = starts.slice(0, MAX_START_SAMPLES).sort((a, b) => a - b)
  return newest[newest.length >> 1]
}

function addIfDefined(ms: number | undefined, extraMs: number): number | undefined {
  return ms === undefined ? undefined : ms + extraMs
}
