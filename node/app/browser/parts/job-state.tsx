/** A short badge with a job's state. The CSS class `rest` is the neutral color. */
import type { JSX } from 'preact'
import type { JobView } from '../../../jobs/job.ts'
import { othersWaitingText } from '../../../core/text/others-waiting.ts'
import { causeText } from '../../../core/text/end-cause.ts'
import { outageText } from '../../format/members.ts'

export function JobState({ job }: { job: JobView }): JSX.Element {
  const { phase, outcome, waiting, dryRun } = job
  const outage = outageText(job)
  if (outage !== '') return <span class="state warn">{outage}</span>
  if (job.othersWaiting !== undefined)
    return (
      <span class="state warn" title={othersWaitingText(job.othersWaiting)}>
        running, others wait
      </span>
    )
  if (phase !== 'ended' || outcome === undefined) {
    const isWaiting = waiting !== undefined || phase === 'waiting'
    return <span class={`state ${phase === 'running' ? 'good' : 'rest'}`}>{isWaiting ? 'waiting' : phase}</span>
  }
  if (dryRun === true) return <span class="state rest">dry run</span>
  const colorClass = outcome.cause === 'succeeded' ? 'good' : outcome.cause === 'stopped' ? 'rest' : 'bad'
  return <span class={`state ${colorClass}`}>{causeText(outcome)}</span>
}
