/** What a running job's providers report about the jobs that wait for its units (README, section 5.7). */
import type { WorkerLease } from '../../map/yielding.ts'
import type { Contention, Heartbeat, JobId, Signed } from '../../messages/messages.ts'
import { isReturned } from '../../messages/roster.ts'
import { type Gang, gangOf, type Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { liveOf, type RequesterState } from '../state.ts'
import type { Transition } from '../transition.ts'
import { unitsInUse } from '../turn.ts'
import { presentMembers } from './amendment.ts'

export function noteContention(transition: Transition, job: Job, gang: Gang, { from, body }: Signed<Heartbeat>): void {
  const { contention: { [from]: previous, ...others } = {}, maxMembers } = transition.live(job.job)
  if (previous === undefined && body.contention === undefined && maxMembers === undefined) return
  transition.updateLive(job.job, { contention: { ...others, ...(body.contention && { [from]: body.contention }) } })
  if (job.spec.needs.maxNodes === undefined) return
  const inUse = unitsInUse(transition.state, job.spec.needs)
  const rivals = reportsOf(transition.state, job).flatMap((report) => report.rivals)
  const unreturned = gang.members.filter(({ peer }) => !isReturned(gang.lost?.[peer]))
  const size = Math.min(maxMembers ?? presentMembers(job, gang).length, unreturned.length)
  transition.updateLive(job.job, {
    maxMembers: rivals.some(({ aboveUnits = 0 }) => aboveUnits < inUse) ? size : undefined
  })
}

function reportsOf(state: RequesterState, job: Job): Contention[] {
  const { contention, unreachableSinceAt } = liveOf(state, job.job)
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running || unreachableSinceAt !== undefined) return []
  return presentMembers(job, gang).flatMap(({ peer }) => contention?.[peer] ?? [])
}

/** How many jobs of other users wait for this job's GPUs. One job can wait at several providers. */
export function othersWaiting(state: RequesterState, job: Job): number {
  return job.spec.needs.gpus === undefined ? 0 : Math.max(0, ...reportsOf(state, job).map(({ jobs }) => jobs))
}

/** Undefined unless the worker has rivals. */
export function contestedLease(state: RequesterState, id: JobId): WorkerLease | undefined {
  const job = state.jobs[id]
  const [{ rivals = [] } = {}] = job === undefined ? [] : reportsOf(state, job)
  if (job === undefined || rivals.length === 0) return undefined
  return {
    provider: gangOf(job)?.driver ?? '',
    inUse: unitsInUse(state, job.spec.needs),
    rivals: rivals.map((rival) => ({ ...rival, isOwn: Object.hasOwn(state.jobs, rival.job) }))
  }
}
