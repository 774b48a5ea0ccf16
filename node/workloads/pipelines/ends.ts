/** Computes a step's next state when its job or map has ended. */
import { EndCause } from '../../../protocol/messages/messages.ts'
import { StepPhase } from '../../../protocol/steps/order.ts'
import { verdictText } from '../../jobs/hazards.ts'
import type { JobResult, JobView } from '../../jobs/job.ts'
import type { MapView } from '../maps/setup.ts'
import { endDetail, jobEnd } from '../../jobs/job-end.ts'
import { resultsReadBy } from './order.ts'
import type { SavedStep } from './setup.ts'
import { providerOf } from './view.ts'
import { MapState } from '../maps/state.ts'
import { unpayableText } from '../base/replicas/replica-progress.ts'
import { isOwnerStop, MAX_OWNER_STOPS } from '../../../protocol/messages/owner-stop.ts'

/** How many times a step is retried after its provider is lost. */
const MAX_LOSSES = 3
/**
 * The job outcomes after which the step can be retried on another provider immediately. `unplaced` means that the job
 * never started.
 */
const RETRYABLE_ENDS = ['lost', 'unplaced']
const BEYOND_MAX_COST = "a new job could exceed the step's maxCost, so run the pipeline again to retry"

export function afterJob(step: SavedStep, view: JobView, result: JobResult): SavedStep {
  const { providers } = result
  const { outcome } = view
  if (outcome === undefined) return markFailed(step, 'its job has no outcome')
  const endedStep = { ...step, provider: providerOf(view), endedAt: Date.now() }
  const end = jobEnd(outcome)
  const verdict = verdictText(result)
  if (end === 'succeeded' && verdict !== '') return markFailed(endedStep, verdict)
  // A provider can decline to keep a result, as pool providers do. The result was then downloaded instead.
  const isOnlyAtProvider = step.isOnlyAtProvider && providers.every(({ folder }) => folder === '')
  if (end === 'succeeded') return { ...endedStep, phase: StepPhase.done, losses: 0, isOnlyAtProvider }
  if (end === 'stopped') return { ...endedStep, phase: StepPhase.stopped, reason: 'its job was stopped' }
  const reason = endDetail(outcome)
  // This node stopped paying. A new job would pay for the same work again.
  if (outcome.cause === EndCause.unpaid && outcome.peer === '') return markFailed(endedStep, reason)
  const paymentProblem = outcome.cause === EndCause.noProvider ? unpayableText(view.funnel) : ''
  if (paymentProblem !== '') return markFailed(endedStep, `${reason}; ${paymentProblem}`)
  // If another step's result failed to transfer, retry: the next submission detects whether the provider that held it
  // is gone.
  const isLost = outcome.cause === EndCause.dataFailed ? resultsReadBy(step).length > 0 : RETRYABLE_ENDS.includes(end)
  const { ownerStops = 0 } = step
  const isExcused = isLost && isOwnerStop(outcome) && ownerStops < MAX_OWNER_STOPS
  if (isExcused && (step.job.maxCostMicro === undefined || wasFree(step, view)))
    return { ...endedStep, phase: StepPhase.waiting, reason, ownerStops: ownerStops + 1 }
  if (isLost && step.job.maxCostMicro !== undefined && view.startedAt !== undefined)
    return markFailed(endedStep, `${reason}; ${BEYOND_MAX_COST}`)
  return isLost && outcome.cause !== EndCause.noProvider
    ? markForRetry(endedStep, reason)
    : markFailed(endedStep, reason)
}

/** A job that can restart may have paid other providers before these. */
function wasFree({ job }: SavedStep, { members }: JobView): boolean {
  return job.needs.minNodes === 0 && members.every(({ priceMicroPerGpuHour }) => priceMicroPerGpuHour === 0)
}

/** A step's next state when the result of `source` is lost. If that state is `waiting`, `source` is run again. */
export function afterLostInput(step: SavedStep, source: SavedStep | undefined, reason: string): SavedStep {
  if (source === undefined) return markFailed(step, reason)
  return source.job.maxCostMicro === undefined
    ? markForRetry(step, reason)
    : markFailed(step, `${reason}; ${BEYOND_MAX_COST}`)
}

/** Whether a step whose program has started gets a new job if its provider is lost. */
export function isRetried({ job, losses }: SavedStep): boolean {
  return job.maxCostMicro === undefined && losses < MAX_LOSSES
}

/** A step's next state when its map has ended. */
export function afterMap(step: SavedStep, view: MapView): SavedStep {
  const { state, pieces, done, failed, failures } = view
  const ended = { ...step, pieces: { pieces, done, failed }, endedAt: Date.now() }
  if (state === MapState.stopped) return { ...ended, phase: StepPhase.stopped, reason: 'its map was stopped' }
  if (state === MapState.completed && failed === 0)
    return verdictText(view) === '' ? { ...ended, phase: StepPhase.done } : markFailed(ended, verdictText(view))
  const [firstFailure] = failures
  const firstFailureText =
    firstFailure === undefined ? '' : `, the first of them ${firstFailure.input}: ${firstFailure.reason}`
  const reason = state === MapState.failed ? view.reason : `${failed} of ${pieces} pieces failed${firstFailureText}`
  return { ...ended, phase: StepPhase.failed, reason }
}

export function markForRetry(step: SavedStep, reason: string): SavedStep {
  if (step.losses >= MAX_LOSSES) return markFailed(step, `${reason}, and this was the ${MAX_LOSSES + 1}th time`)
  return { ...step, phase: StepPhase.waiting, reason, losses: step.losses + 1 }
}

export function markFailed(step: SavedStep, reason: string): SavedStep {
  return { ...step, phase: StepPhase.failed, reason, endedAt: Date.now() }
}
