/**
 * Fallback requirements for a job that cannot start: any Python version instead of the project's, or wheels instead of
 * a conda environment. Packages are dropped only if the job was submitted with that fallback.
 * As a last resort, a job takes one of its alternatives: PyPI's build of torch, or an older driver.
 */
import { needsConda } from '../fit/features.ts'
import { meetsMinVersion } from '../fit/nvidia.ts'
import type { Alternative, Demands } from '../job-spec.ts'
import { EndCause, type JobId, type Outcome, type Reason, RefusalCode, ReasonCode } from '../messages/messages.ts'
import { type Job, keepsPackages } from './job.ts'
import { lastStarted } from './losses.ts'
import { hasOptionalPackages } from './outcome.ts'
import type { Transition } from './transition.ts'
import { asUnsplit } from './split.ts'

/**
 * Switches to the next fallback, if there is one and the job has never started.
 * @param why the reason shown to the user
 * @returns whether it switched, in which case the caller starts another attempt
 */
export function relax(transition: Transition, id: JobId, why: string, funnel?: Job['funnel']): boolean {
  const job = asUnsplit(transition.job(id))
  const [next] = job.spec.otherwise ?? []
  if (job.stopAsked || lastStarted(job) > 0 || next === undefined) return false
  if (needsConda(job.spec.needs)) {
    const dropsConda = !needsConda(next.needs)
    transition.record({ type: 'requester/relaxed', job: id, attempt: job.attempt })
    // A conda environment includes its own Python, so a change of the provider's version is not worth reporting.
    if (dropsConda) transition.emit(job, 'job:relaxed', { why, packages: true, conda: false })
    return true
  }
  if (!keepsPackages(job, next))
    return (
      takeAlternative(transition, id, why, funnel) ||
      (blamesPackages(job, next, funnel) && dropPackages(transition, id, why))
    )
  transition.record({ type: 'requester/relaxed', job: id, attempt: job.attempt })
  transition.emit(job, 'job:relaxed', { why, packages: true })
  return true
}

/**
 * Switches to the first alternative that removes a reason for which providers did not take the job. Call it only if
 * the job cannot wait for one that is merely busy.
 * @returns whether it switched, in which case the caller starts another attempt
 */
export function takeAlternative(transition: Transition, id: JobId, why: string, funnel?: Job['funnel']): boolean {
  const job = asUnsplit(transition.job(id))
  const { alternatives = [], withoutPackages } = job.spec
  if (job.stopAsked || lastStarted(job) > 0 || withoutPackages === true) return false
  const index = alternatives.findIndex((each) => mayHelp(job, each, funnel))
  const { pypiTorch, driverBelow } = alternatives[index]?.concessions ?? {}
  if (index < 0) return false
  const losesTorch = pypiTorch !== job.concessions?.pypiTorch
  transition.record({ type: 'requester/relaxed', job: id, attempt: job.attempt, alternative: index })
  transition.emit(job, 'job:relaxed', {
    why: (losesTorch ? failedInstallation(job) : failuresOf(job).findLast(lacksPtxDriver))?.detail ?? why,
    packages: true,
    ...(losesTorch ? { pypiTorch } : { driverBelow })
  })
  return true
}

function mayHelp(job: Job, { concessions, choices: [next] }: Alternative, funnel: Job['funnel'] | undefined): boolean {
  const wasRefused = (code: RefusalCode): boolean =>
    funnel?.refused[code] !== undefined || funnel?.unfit.some((each) => each.code === code) === true
  if (concessions.pypiTorch === job.concessions?.pypiTorch)
    return (
      (job.spec.needs.gpus?.ptx !== undefined && wasRefused(RefusalCode.driver)) || failuresOf(job).some(lacksPtxDriver)
    )
  const acceptsOlderDrivers = !meetsMinVersion(next.needs.gpus?.minDriver, job.spec.needs.gpus?.minDriver)
  return (
    wasRefused(RefusalCode.gpuCompute) ||
    (wasRefused(RefusalCode.environment) && funnel?.mismatches?.[RefusalCode.environment]?.field !== 'requirements') ||
    (wasRefused(RefusalCode.driver) && acceptsOlderDrivers) ||
    failedInstallation(job) !== undefined
  )
}

function failuresOf({ ends, lastFailure }: Job): Reason[] {
  return [...(lastFailure === undefined ? [] : [lastFailure]), ...Object.values(ends).map(({ end }) => end)]
}

/** Whether a provider's driver cannot compile the kernels in the job's lock. */
function lacksPtxDriver({ reasonCode }: Reason): boolean {
  return reasonCode === ReasonCode.ptxDriver
}

/** The latest failure that may come from the packages. */
function failedInstallation(job: Job): Reason | undefined {
  return failuresOf(job).findLast(
    ({ reasonCode }) => reasonCode === ReasonCode.environment || reasonCode === ReasonCode.packages
  )
}

/** Skips to the job's fallback with wheels if its conda environment cannot be solved. */
export function relaxUnsolved(transition: Transition, id: JobId, failure: Outcome | undefined): boolean {
  if (failure?.reasonCode !== ReasonCode.condaUnsolved) return false
  const wheelsIndex = transition.job(id).spec.otherwise?.findIndex(({ needs }) => !needsConda(needs)) ?? -1
  if (!needsConda(transition.job(id).spec.needs) || wheelsIndex < 0) return false
  for (let step = 0; step <= wheelsIndex; step++) if (!relax(transition, id, failure.detail)) return false
  return true
}

/** Skips to the job's fallback without packages. Returns whether it has one. */
export function dropPackages(transition: Transition, id: JobId, why: string): boolean {
  const job = transition.job(id)
  if (lastStarted(job) > 0 || !hasOptionalPackages(job.spec)) return false
  while (transition.job(id).spec.withoutPackages !== true)
    transition.record({ type: 'requester/relaxed', job: id, attempt: job.attempt, lostPackages: why })
  transition.emit(job, 'job:relaxed', { why, packages: false })
  return true
}

/**
 * Whether the packages may be the obstacle: their installation failed, or their requirements exclude providers.
 * `driverReason` is set if the packages need a minimum GPU driver version.
 */
function blamesPackages({ spec, lastFailure }: Job, next: Demands, funnel: Job['funnel'] | undefined): boolean {
  if (lastFailure?.cause === EndCause.preparing || lastFailure?.cause === EndCause.notStarted) return true
  if (spec.driverReason !== undefined || spec.needs.features?.length !== next.needs.features?.length) return true
  return funnel?.refused[RefusalCode.environment] !== undefined
}
