/** The results of steps that only their providers have. */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { StepPhase } from '../../../protocol/steps/order.ts'
import { readBy } from './order.ts'
import type { SavedStep } from './setup.ts'

interface StoredResult {
  job: JobId
  /** It is stored only for other steps. With `result: provider`, the user wants it to stay there. */
  isIntermediate: boolean
  /** A step that reads it has not succeeded yet. */
  isNeeded: boolean
}

export function storedResults(steps: readonly SavedStep[]): StoredResult[] {
  return steps.flatMap(({ name, job, jobId, isOnlyAtProvider }) => {
    if (jobId === undefined || isOnlyAtProvider !== true) return []
    const readers = steps.filter((other) => readBy(other).includes(name))
    return {
      job: jobId,
      isIntermediate: job.result === undefined && readers.length > 0,
      isNeeded: readers.some(({ phase }) => phase !== StepPhase.done)
    }
  })
}
