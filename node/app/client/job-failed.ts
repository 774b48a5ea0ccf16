import { SwarmError } from '../../../protocol/errors.ts'
import type { JobState } from './types.ts'

/** Thrown when a job does not succeed. The message includes the reason and the last lines of the log. */
export class JobFailedError extends SwarmError<'ERR_JOB_FAILED'> {
  /** `state.outcome` contains the exit code. */
  readonly state: JobState

  constructor(why: string, state: JobState) {
    const { cause, detail = '', lastLines = [] } = state.outcome ?? {}
    // How many providers were asked, and why none of them took it.
    const more = cause === 'no-provider' ? ` (${detail})` : ''
    const lines = lastLines.map((line) => `\n  ${line}`)
    super('JobFailedError', 'ERR_JOB_FAILED', `${state.job}: ${why}${more}${lines.join('')}`)
    this.state = state
  }
}
