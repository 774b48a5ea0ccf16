/** Maps a job's outcome to the outcome of the study trial that it ran, and describes why the job ended. */
import { EndCause, type Outcome } from '../../protocol/messages/messages.ts'
import type { JobEnd } from '../../protocol/tune/decide.ts'
import { failureReasonIn } from '../core/text/last-words.ts'
import type { JobMember } from './job.ts'
import { causeText } from '../core/text/end-cause.ts'

/** All other causes map to `lost`. */
const END_BY_CAUSE: Readonly<Partial<Record<EndCause, JobEnd>>> = Object.freeze({
  [EndCause.succeeded]: 'succeeded',
  [EndCause.failed]: 'failed',
  [EndCause.outOfMemory]: 'failed',
  [EndCause.termOver]: 'failed',
  [EndCause.environmentFailed]: 'failed',
  [EndCause.dataFailed]: 'failed',
  [EndCause.stopped]: 'stopped',
  [EndCause.notStarted]: 'unplaced',
  [EndCause.noProvider]: 'unplaced',
  [EndCause.preparing]: 'unplaced'
})

/** A `lost` trial is retried, a limited number of times. */
export function jobEnd({ cause }: Outcome): JobEnd {
  return END_BY_CAUSE[cause] ?? 'lost'
}

/** A short reason. If the program failed, this is its exit code and the log line that explains the failure. */
export function endDetail(outcome: Outcome): string {
  const { cause, exitCode, signal, detail, lastLines } = outcome
  const reason = failureReasonIn(lastLines)
  if (cause === EndCause.failed)
    return `${signal === '' ? `exit code ${exitCode}` : signal}${reason === undefined ? '' : `: ${reason}`}`
  if (detail.startsWith(`${cause} `)) return detail
  return `${causeText(outcome)}${detail === '' ? '' : `, ${detail}`}`
}

/** Like `endDetail`, with the name of the member that caused the end if the job has several. */
export function namedEndDetail(outcome: Outcome, members: readonly JobMember[] = []): string {
  const member = members.length > 1 ? members.find(({ peer }) => peer === outcome.peer) : undefined
  return member === undefined ? endDetail(outcome) : `on ${member.name}: ${endDetail(outcome)}`
}
