/** What becomes of steps when their work has ended. */
import { EndCause } from '../../../protocol/messages/messages.ts'
import { StepPhase } from '../../../protocol/steps/order.ts'
import type { JobResult, JobView } from '../../jobs/job.ts'
import type { MapView } from '../maps/setup.ts'
import { endDetail, jobEnd } from '../../jobs/job-end.ts'
import { readBy } from './order.ts'
import type { SavedStep } from './setup.ts'
import { providerOf } from './view.ts'
import { MapState } from '../maps/state.ts'
import { unpayableText } from '../base/replicas/replica-progress.ts'

/** So often a step starts again that was lost with its provider. */
const MAX_LOSSES = 3
/** For these ends, somebody else can be asked at once. */
const ANEW = ['lost', 'unplaced']
const BEYOND_MAX_COST = "a new job could exceed the step's maxCost, so run the pipeline again to retry"

export function afterJob(step: SavedStep, view: JobView, { providers }: JobResult): SavedStep {
  const { outcome } = view
  if (outcome === undefined) return failed(step, 'its job has no outcome')
  const known = { ...step, provider: providerOf(view), endedAt: Date.now() }
  const end = jobEnd(outcome)
  const lost = providers.find(({ missing, reason }) => missing || reason !== '')
  if (end === 'succeeded' && lost !== undefined) return failed(known, `its result is incomplete: ${lost.reason}`)
  // A provider can decline to keep a result, as those of pools do. Then it was downloaded.
  const isOnlyAtProvider = step.isOnlyAtProvider && providers.every(({ folder }) => folder === '')
  if (end === 'succeeded') return { ...known, phase: StepPhase.done, losses: 0, isOnlyAtProvider }
  if (end === 'stopped') return { ...known, phase: StepPhase.stopped, reason: 'its job was stopped' }
  const reason = endDetail(outcome)
  // This node has stopped paying. Another job would pay for the same work again.
  if (outcome.cause === EndCause.unpaid && outcome.peer === '') return failed(known, reason)
  const obstacle = outcome.cause === EndCause.noProvider ? unpayableText(view.funnel) : ''
  if (obstacle !== '') return failed(known, `${reason}; ${obstacle}`)
  // If data did not arrive, the next submission finds out whether the provider that had it is gone.
  const isLost = outcome.cause === EndCause.dataFailed ? readBy(step).length > 0 : ANEW.includes(end)
  if (isLost && step.job.maxCostMicro !== undefined && view.startedAt !== undefined)
    return failed(known, `${reason}; ${BEYOND_MAX_COST}`)
  return isLost && outcome.cause !== EndCause.noProvider ? again(known, reason) : failed(known, reason)
}

/** What becomes of a step when the result of `source` is gone. If it waits, `source` runs again. */
export function afterLostInput(step: SavedStep, source: SavedStep | undefined, reason: string): SavedStep {
  if (source === undefined) return failed(step, reason)
  return source.job.maxCostMicro === undefined ? again(step, reason) : failed(step, `${reason}; ${BEYOND_MAX_COST}`)
}

/** Whether a step whose program has started gets a new job if its provider is lost. */
export function isRetried({ job, losses }: SavedStep): boolean {
  return job.maxCostMicro === undefined && losses < MAX_LOSSES
}

/** Whether its program did not end by itself. What it saved then may be a checkpoint, which no retry may delete. */
export function wasInterrupted({ outcome }: JobView): boolean {
  return outcome?.cause !== EndCause.succeeded && outcome?.cause !== EndCause.failed
}

/** What becomes of a step when its map has ended. */
export function afterMap(step: SavedStep, view: MapView): SavedStep {
  const { state, pieces, done, failed, failures } = view
  const ended = { ...step, pieces: { pieces, done, failed }, endedAt: Date.now() }
  if (state === MapState.stopped) return { ...ended, phase: StepPhase.stopped, reason: 'its map was stopped' }
  if (state === MapState.completed && failed === 0) return { ...ended, phase: StepPhase.done }
  const [first] = failures
  const why = first === undefined ? '' : `, the first of them ${first.input}: ${first.reason}`
  const reason = state === MapState.failed ? view.reason : `${failed} of ${pieces} pieces failed${why}`
  return { ...ended, phase: StepPhase.failed, reason }
}

export function again(step: SavedStep, reason: string): SavedStep {
  if (step.losses >= MAX_LOSSES) return failed(step, `${reason}, and this was the ${MAX_LOSSES + 1}th time`)
  return { ...step, phase: StepPhase.waiting, reason, losses: step.losses + 1 }
}

export function failed(step: SavedStep, reason: string): SavedStep {
  return { ...step, phase: StepPhase.failed, reason, endedAt: Date.now() }
}
