/** A step result that is stored only on its provider. */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { StepPhase } from '../../../protocol/steps/order.ts'
import { resultsReadBy } from './order.ts'
import type { SavedStep } from './setup.ts'

interface StoredResult {
  job: JobId
  /**
   * Whether it is stored only for other steps to read. False with `result: provider`, where the user wants it to stay
   * there.
   */
  isIntermediate: boolean
  /** A step that reads it has not succeeded yet. */
  isNeeded: boolean
}

export function storedResults(steps: readonly SavedStep[]): StoredResult[] {
  return steps.flatMap(({ name, job, jobId, isOnlyAtProvider }) => {
    if (jobId === undefined || isOnlyAtProvider !== true) return []
    const readers = steps.filter((other) => resultsReadBy(other).includes(name))
    return {
      job: jobId,
      isIntermediate: job.result === undefined && readers.length > 0,
      isNeeded: readers.some(({ phase }) => phase !== StepPhase.done)
    }
  })
}
