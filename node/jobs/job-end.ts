/** Translates the end of a job into the end of its trial. */
import { EndCause, type Outcome } from '../../protocol/messages/messages.ts'
import type { JobEnd } from '../../protocol/tune/decide.ts'
import { reasonIn } from '../core/text/last-words.ts'
import type { JobMember } from './job.ts'
import { causeText } from '../core/text/end-cause.ts'

/** All other ends are losses. */
const ENDS: Readonly<Partial<Record<EndCause, JobEnd>>> = Object.freeze({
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

/** A cause that only newer versions know counts as a loss. The trial then gets another job, but only a limited number of times. */
export function jobEnd({ cause }: Outcome): JobEnd {
  return ENDS[cause] ?? 'lost'
}

/** The reason in a few words. If the program failed, this is its exit code and the line of its log that says why. */
export function endDetail(outcome: Outcome): string {
  const { cause, exitCode, signal, detail, lastLines } = outcome
  const reason = reasonIn(lastLines)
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
