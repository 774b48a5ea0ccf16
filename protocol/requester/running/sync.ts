/** Keeps what the training processes of a job with `needs.sync` report (README, section 9.6). */
import type { MessageOf } from '../../messages/messages.ts'
import { mergeSync, NO_SYNC, type SyncState } from '../../messages/sync.ts'
import { gangOf, type Job, memberOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { Turn } from '../turn.ts'

export function onSyncStatus(turn: Turn, { from, body }: MessageOf<'syncStatus'>): void {
  const job = turn.state.jobs[body.job]
  const member = memberOf(gangOf(job), from)
  if (job?.attempt !== body.attempt || member?.epoch !== body.epoch || job.state === JobState.ended) return
  takeSync(turn, job, body.sync)
}

export function takeSync(turn: Turn, job: Job, news: SyncState): void {
  const known = { ...NO_SYNC, ...gangOf(job)?.sync }
  const { started, notes } = mergeSync(known, news)
  if (job.spec.needs.sync === undefined || (started === known.started && notes.length === known.notes.length)) return
  turn.record({ type: 'requester/synced', job: job.job, attempt: job.attempt, sync: { started, notes } })
  if (started !== known.started) turn.emit(job, 'job:sync-started')
}
