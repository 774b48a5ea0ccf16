/**
 * Applies changes to friends, bans and audience rules (which providers may run a job) to the jobs that have not started
 * yet.
 */
import type { Contacts } from '../../contacts.ts'
import type { AudienceRule } from '../../job-spec.ts'
import { outcomeOf } from '../../messages/make.ts'
import { EndCause, type JobId, type PeerId } from '../../messages/messages.ts'
import { failAttempt } from '../attempt.ts'
import { gangOf, type Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { Transition } from '../transition.ts'

export function onContacts(transition: Transition, contacts: Contacts): void {
  transition.record({ type: 'requester/viewChanged', volatile: true, change: { contacts } })
  failDisallowedAttempts(transition)
}

export function onJobRules(transition: Transition, id: JobId, rules: readonly AudienceRule[]): void {
  const { jobs, addedRules } = transition.state
  const added = rules.filter(({ label }) => jobs[id]?.spec.only?.some((existing) => existing.label === label) !== true)
  if (added.length === 0) return
  const rulesOfKnownJobs = Object.entries({ ...addedRules, [id]: added }).filter(([job]) => jobs[job] !== undefined)
  transition.record({
    type: 'requester/viewChanged',
    volatile: true,
    change: { addedRules: Object.fromEntries(rulesOfKnownJobs) }
  })
  failDisallowedAttempts(transition)
}

function failDisallowedAttempts(transition: Transition): void {
  for (const job of Object.values(transition.state.jobs)) {
    if (chosenProviders(job).every((peer) => transition.allows(job, peer))) continue
    const outcome = outcomeOf(EndCause.noProvider, 'a chosen provider is no longer allowed to run this job')
    failAttempt(transition, job.job, { outcome, soft: [], hard: [], counted: false, settled: false })
  }
}

function chosenProviders(job: Job): PeerId[] {
  if (job.state === JobState.planned || job.state === JobState.awarding)
    return job.plan.filter(({ role }) => role !== 'reserve').map(({ peer }) => peer)
  const isStarting = job.state === JobState.committing || job.state === JobState.forming
  return isStarting ? (gangOf(job)?.members.map(({ peer }) => peer) ?? []) : []
}
