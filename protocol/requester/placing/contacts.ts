/** Applies a change of friends, bans and rules to the jobs that have not started yet. */
import type { Contacts } from '../../contacts.ts'
import type { AudienceRule } from '../../job-spec.ts'
import { outcomeOf } from '../../messages/make.ts'
import { EndCause, type JobId, type PeerId } from '../../messages/messages.ts'
import { failAttempt } from '../attempt.ts'
import { gangOf, type Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { Turn } from '../turn.ts'

export function onContacts(turn: Turn, contacts: Contacts): void {
  turn.record({ type: 'requester/viewChanged', volatile: true, change: { contacts } })
  leaveExcluded(turn)
}

export function onJobRules(turn: Turn, id: JobId, rules: readonly AudienceRule[]): void {
  const { jobs, addedRules } = turn.state
  const added = rules.filter(({ label }) => jobs[id]?.spec.only?.some((own) => own.label === label) !== true)
  if (added.length === 0) return
  const kept = Object.entries({ ...addedRules, [id]: added }).filter(([job]) => jobs[job] !== undefined)
  turn.record({ type: 'requester/viewChanged', volatile: true, change: { addedRules: Object.fromEntries(kept) } })
  leaveExcluded(turn)
}

function leaveExcluded(turn: Turn): void {
  for (const job of Object.values(turn.state.jobs)) {
    if (chosenProviders(job).every((peer) => turn.allows(job, peer))) continue
    const outcome = outcomeOf(EndCause.noProvider, 'a chosen provider is no longer allowed to run this job')
    failAttempt(turn, job.job, { outcome, soft: [], hard: [], counted: false, settled: false })
  }
}

function chosenProviders(job: Job): PeerId[] {
  if (job.state === JobState.planned || job.state === JobState.awarding)
    return job.plan.filter(({ role }) => role !== 'reserve').map(({ peer }) => peer)
  const isStarting = job.state === JobState.committing || job.state === JobState.forming
  return isStarting ? (gangOf(job)?.members.map(({ peer }) => peer) ?? []) : []
}
