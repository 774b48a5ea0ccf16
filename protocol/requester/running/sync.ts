/**
 * Records the status that training processes report in a job with `needs.sync`, in which Swarm rather than the program
 * synchronizes them (README, section 9.6).
 */
import { type MessageOf, EndCause, type Outcome, type Output, type Result } from '../../messages/messages.ts'
import { mergeSync, NO_SYNC, type SyncState } from '../../messages/sync.ts'
import { gangOf, type Job, memberOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { Transition } from '../transition.ts'
import { outcomeOf } from '../../messages/make.ts'
import { isOriginal, revisionOf } from '../../messages/roster.ts'
import { hasNewLead } from './amendment.ts'
import { recordLosses } from './recovery.ts'

export function onSyncStatus(transition: Transition, { from, body }: MessageOf<'syncStatus'>): void {
  const job = transition.state.jobs[body.job]
  const gang = gangOf(job)
  const member = memberOf(gang, from)
  if (job?.attempt !== body.attempt || member?.epoch !== body.epoch || job.state === JobState.ended) return
  if (gang === undefined || gang.lost?.[from] !== undefined) return
  const attemptFields = { job: job.job, attempt: job.attempt }
  transition.updateLive(job.job, { revisions: { ...transition.live(job.job).revisions, [from]: body.revision } })
  // Follow the log of a new lead (`driver`) only once it has acknowledged its role. Until then it serves only the log
  // of its own rank.
  const isConfirmedNewLead = from === gang.driver && hasNewLead(gang) && body.revision === revisionOf(gang.commit)
  if (isConfirmedNewLead && job.state === JobState.running)
    transition.effects.push({ type: 'followLogs', ...attemptFields, from })
  if (isOriginal(member)) return applySync(transition, job, body.sync)
  if (!body.sync.started || member.hasJoined) return
  transition.record({ type: 'requester/joined', ...attemptFields, peer: from })
  transition.emit(job, 'job:member-joined', { peer: from, name: member.name, rank: member.replaces })
}

/** Catches up on training state from the Result, in case this peer was offline. */
export function takeResultSync(transition: Transition, job: Job, { sync }: Result): void {
  const gang = gangOf(job)
  if (sync === undefined || gang === undefined) return
  applySync(transition, job, sync)
  const losses = [...new Set(sync.lost)].map((peer) => ({ peer, cause: EndCause.providerLost, detail: '' }))
  if (gang.commit !== undefined) recordLosses(transition, job, gang, losses)
}

/**
 * The job's outcome. If rank 0 was lost, the job has succeeded only if the weights that another member saved were
 * downloaded.
 */
export function checkedOutcome(job: Job, { outcome, outputs, sync }: Result, missing: readonly Output[]): Outcome {
  const gang = gangOf(job)
  const rankZeroPeer = gang?.members[0]?.peer ?? ''
  if (outcome.cause !== EndCause.succeeded || gang?.commit === undefined || gang.lost?.[rankZeroPeer] === undefined)
    return outcome
  const hasWeights = ({ peer }: Output): boolean => peer === (sync?.savedBy || rankZeroPeer)
  if (outputs.some(hasWeights) && !missing.some(hasWeights)) return outcome
  return outcomeOf(
    EndCause.providerLost,
    'it had rank 0, and the weights that another provider saved did not arrive',
    rankZeroPeer
  )
}

function applySync(transition: Transition, job: Job, update: SyncState): void {
  const current = { ...NO_SYNC, ...gangOf(job)?.sync }
  const { started, notes } = mergeSync(current, update)
  if (job.spec.needs.sync === undefined || (started === current.started && notes.length === current.notes.length))
    return
  transition.record({ type: 'requester/synced', job: job.job, attempt: job.attempt, sync: { started, notes } })
  if (started !== current.started) transition.emit(job, 'job:sync-started')
}
