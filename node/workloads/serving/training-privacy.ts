/** An update of a service replaces its replicas, but not the fine-tuning jobs that it has already submitted. */
import { JobPhase, type JobView } from '../../jobs/job.ts'
import { WorkloadError } from '../base/errors.ts'
import { asPrivateAs, checkPrivacyKept, mayBeStricter } from '../base/privacy.ts'
import type { ProgramJob } from '../base/program-job.ts'

interface TunedService {
  name: string
  job: ProgramJob
  tuning?: { job: ProgramJob } | undefined
}

export function trainingName(service: string): string {
  return `tune-${service}`.slice(0, 32)
}

/** @throws WorkloadError DIFFERS if the update omits a rule for training, or an unfinished job would break a new one */
export function checkTrainingPrivacy(
  now: TunedService,
  before: TunedService,
  jobs: ReadonlyArray<Pick<JobView, 'job' | 'name' | 'phase'>>
): void {
  if (before.tuning === undefined) return
  const earlier = asPrivateAs(before.job, before.tuning.job)
  const next = asPrivateAs(now.job, now.tuning?.job ?? now.job)
  if (now.tuning !== undefined) checkPrivacyKept('service', `${now.name} (fineTuning)`, next, [earlier])
  const unfinished = jobs.find(({ name, phase }) => name === trainingName(now.name) && phase !== JobPhase.ended)
  if (unfinished === undefined || !mayBeStricter(next, earlier)) return
  const message = `a fine-tuning job of ${now.name} still has the earlier --only and --forget, so nothing was changed: wait for it, or stop it with \`swarm job stop ${unfinished.job}\``
  throw new WorkloadError('service', 'DIFFERS', message)
}
