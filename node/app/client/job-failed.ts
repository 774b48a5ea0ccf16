import { SwarmError } from '../../../protocol/errors.ts'
import type { JobState } from './types.ts'

/** Thrown when a job does not succeed. The message includes the reason and the last lines of the log. */
export class JobFailedError extends SwarmError<'ERR_JOB_FAILED'> {
  /** `state.outcome` contains the exit code. */
  readonly state: JobState

  constructor(reason: string, state: JobState) {
    const { cause, detail = '', lastLines = [] } = state.outcome ?? {}
    // For 'no-provider', the detail says how many providers got the offer and why none took the job.
    const detailSuffix = cause === 'no-provider' ? ` (${detail})` : ''
    const lines = lastLines.map((line) => `\n  ${line}`)
    super('JobFailedError', 'ERR_JOB_FAILED', `${state.job}: ${reason}${detailSuffix}${lines.join('')}`)
    this.state = state
  }
}
