/** Estimates a job's start and run time from earlier runs, before there are any bids. */
import { queuedAt } from '../../../../protocol/requester/job.ts'
import { transferMs } from '../../../../protocol/market/ranker.ts'
import { expectedRun, type RunTime } from '../../../../protocol/market/run-time.ts'
import { learnSpeeds, type SeenRun } from '../../../../protocol/market/speeds.ts'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { ASSUMED_BYTES_PER_SECOND } from '../../../../protocol/provider/bidding/offer.ts'
import type { Forecast, IntendedRun, JobView } from '../../job.ts'
import { familyOf } from './family.ts'
import { given } from '../../../core/given.ts'

/** The number of recent starts that the estimate uses. */
const STARTS = 15

/** @param jobs the newest first @param runs the speeds measured in them */
export function forecastOf(
  intended: IntendedRun,
  jobs: readonly Pick<JobView, 'job' | 'command' | 'submittedAt' | 'readyAt' | 'startedAt'>[],
  runs: ReadonlyMap<JobId, SeenRun>
): Forecast {
  const program = programOf(intended.command)
  const same = jobs.filter(({ command }) => programOf(command) === program)
  const run = runOf(intended, same.map(({ job }) => runs.get(job)?.family).find(Boolean), [...runs.values()])
  // Prefer runs of the same program: their uploads and package builds are similar.
  const startMs = medianStart(same) ?? addTo(medianStart(jobs), transferMs(intended.bytes, ASSUMED_BYTES_PER_SECOND))
  return given({ run, startMs })
}

/** The family comes from an earlier run, because it depends on packages that have not been detected yet. */
function runOf({ gpu, gpus, nodes }: IntendedRun, family: string | undefined, runs: SeenRun[]): RunTime | undefined {
  if (family === undefined) return undefined
  const each = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: gpus }
  return expectedRun({ family, nodes, durationMs: 0, gpus: each }, gpu, learnSpeeds(runs))
}

function programOf(command: readonly string[]): string {
  return familyOf({ command, requirements: '' }, '')
}

/** The median, since some jobs were queued. */
function medianStart(jobs: readonly Pick<JobView, 'submittedAt' | 'readyAt' | 'startedAt'>[]): number | undefined {
  const starts = jobs.flatMap((job) => (job.startedAt === undefined ? [] : job.startedAt - queuedAt(job)))
  const newest = starts.slice(0, STARTS).sort((a, b) => a - b)
  return newest[newest.length >> 1]
}

function addTo(ms: number | undefined, more: number): number | undefined {
  return ms === undefined ? undefined : ms + more
}
