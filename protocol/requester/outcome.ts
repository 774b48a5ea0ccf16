/** Outcomes, and what their causes mean for a job. */
import { Feature } from '../fit/features.ts'
import type { JobSpec } from '../job-spec.ts'
import { EndCause, type Outcome, ReasonCode } from '../messages/messages.ts'
import { outcomeOf } from '../messages/make.ts'
import type { Job } from './job.ts'
import { unpaidReason } from './payment/obstacles.ts'

const ATTEMPT_CAUSES: readonly EndCause[] = [
  EndCause.notStarted,
  EndCause.released,
  EndCause.withdrawn,
  EndCause.preparing,
  EndCause.environmentFailed,
  EndCause.lapsed,
  EndCause.unpaid
]

/** Whether an outcome ends only the attempt: the program never ran, or the requester gave the attempt up. */
export function endsAttemptOnly(outcome: Outcome): boolean {
  return ATTEMPT_CAUSES.includes(outcome.cause)
}

/** Whether an outcome says that the program never ran. Then nothing is billed, and no Result follows. */
export function neverStarted({ cause }: Outcome): boolean {
  return cause === EndCause.notStarted || cause === EndCause.environmentFailed
}

/**
 * Whether the job's own packages, image or data are at fault, so that a retry would fail too. The claim is ignored if
 * the job has no such input.
 */
export function isFinalFault({ cause, diagnosis }: Pick<Outcome, 'cause' | 'diagnosis'>, spec: JobSpec): boolean {
  const { requirements, image, data = [], needs, alternatives = [] } = spec
  // An index or its mirror may lack the user's build of torch.
  if (diagnosis?.isTorchBuild === true && alternatives.some(({ concessions }) => concessions.pypiTorch)) return false
  if (cause === EndCause.environmentFailed && hasOptionalPackages(spec)) return false
  // Nearly every job is strict, so that feature counts only if the provider has found differences.
  const hasFeatureAtFault = (needs.features ?? []).some(
    (feature) => feature !== Feature.strict || diagnosis?.differences !== undefined
  )
  if (cause === EndCause.environmentFailed)
    return requirements !== undefined || image !== undefined || hasFeatureAtFault
  return cause === EndCause.dataFailed && data.length > 0
}

/**
 * If the job was stopped because it could no longer be paid for, puts that reason into the outcome. Providers see only
 * an ordinary stop. A program that exited by itself keeps its outcome.
 */
export function withUnpaidReason({ unpaid, unpaidCode, spec }: Job, outcome: Outcome): Outcome {
  const isAdvanceOver = outcome.cause === EndCause.unpaid && outcome.reasonCode === ReasonCode.advanceUsedUp
  if (isAdvanceOver && spec.needs.minNodes === 0) return outcomeOf(EndCause.unpaid, unpaidReason('maxCost'))
  const isStopped = outcome.cause === EndCause.stopped || outcome.cause === EndCause.unpaid
  if (unpaid === undefined || !isStopped) return outcome
  return outcomeOf(EndCause.unpaid, { detail: unpaid, reasonCode: unpaidCode })
}

/** Whether the job may run without its packages if they cannot be installed. */
export function hasOptionalPackages({ requirements, otherwise = [] }: JobSpec): boolean {
  return requirements !== undefined && otherwise.some(({ withoutPackages }) => withoutPackages)
}

/** Whether the cause says that this provider cannot run the job. Then it is not asked again. */
export function isHardFailure(cause: EndCause): boolean {
  const providerFaults: EndCause[] = [
    EndCause.preparing,
    EndCause.runtimeFailed,
    EndCause.environmentFailed,
    EndCause.dataFailed
  ]
  return providerFaults.includes(cause)
}

/**
 * Whether the job's program did not exit on its own. Its output may then be a checkpoint, which a retry must not
 * delete.
 */
export function wasInterrupted(outcome: Pick<Outcome, 'cause'> | undefined): boolean {
  return outcome?.cause !== EndCause.succeeded && outcome?.cause !== EndCause.failed
}
