/**
 * Checks the privacy settings (`--only` and `--forget`) of fine-tuning jobs when their service is updated. An update
 * replaces the service's replicas, but not the fine-tuning jobs that it has already submitted.
 */
import { JobPhase, type JobView } from '../../jobs/job.ts'
import { WorkloadError } from '../base/errors.ts'
import { inheritPrivacy, assertRestrictionsKept, mayBeStricter } from '../base/privacy.ts'
import type { ProgramJob } from '../base/program-job.ts'

interface TunedService {
  name: string
  job: ProgramJob
  tuning?: { job: ProgramJob } | undefined
}

export function trainingName(service: string): string {
  return `tune-${service}`.slice(0, 32)
}

/**
 * Checks that an update keeps the privacy settings of fine-tuning jobs.
 * @throws WorkloadError DIFFERS if the update drops a setting, or an unfinished job would violate a new one
 */
export function checkTrainingPrivacy(
  updated: TunedService,
  existing: TunedService,
  jobs: ReadonlyArray<Pick<JobView, 'job' | 'name' | 'phase'>>
): void {
  if (existing.tuning === undefined) return
  const previousJob = inheritPrivacy(existing.job, existing.tuning.job)
  const nextJob = inheritPrivacy(updated.job, updated.tuning?.job ?? updated.job)
  if (updated.tuning !== undefined)
    assertRestrictionsKept('service', `${updated.name} (fineTuning)`, nextJob, [previousJob])
  const unfinished = jobs.find(({ name, phase }) => name === trainingName(updated.name) && phase !== JobPhase.ended)
  if (unfinished === undefined || !mayBeStricter(nextJob, previousJob)) return
  const message = `a fine-tuning job of ${updated.name} still has the earlier --only and --forget, so nothing was changed: wait for it, or stop it with \`swarm job stop ${unfinished.job}\``
  throw new WorkloadError('service', 'DIFFERS', message)
}
