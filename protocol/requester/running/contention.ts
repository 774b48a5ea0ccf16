/** What a running job's providers report about the jobs that wait for its units (README, section 5.7). */
import type { WorkerLease } from '../../map/yielding.ts'
import { sizeOf } from '../../market/turn.ts'
import type { Contention, Heartbeat, JobId, PeerId, Rival, Signed } from '../../messages/messages.ts'
import { isReturned } from '../../messages/roster.ts'
import { type Gang, gangOf, type Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { liveOf, type RequesterState } from '../state.ts'
import type { Transition } from '../transition.ts'
import { queuedGpuJobs, unitsInUse } from '../turn.ts'
import { presentMembers } from './amendment.ts'

/** The first heartbeat that a requester gets after the start has the count 2. */
const REPORT_EVERY_BEATS = 10

export function noteContention(transition: Transition, job: Job, gang: Gang, { from, body }: Signed<Heartbeat>): void {
  if (job.spec.needs.divisible === true && from !== transition.context.self) reportUnits(transition, job, from, body)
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

/** A provider must know whether a map would yield before a large job asks when it could start. */
function reportUnits(
  transition: Transition,
  { job, spec }: Job,
  to: PeerId,
  { attempt, epoch, count }: Heartbeat
): void {
  const { state } = transition
  if (state.policy?.isPrivate !== true || count % REPORT_EVERY_BEATS !== 2) return
  transition.send(to, { type: 'heartbeat', job, attempt, epoch, count: 0, unitsInUse: unitsInUse(state, spec.needs) })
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

/** The user's own jobs that wait for her GPU limit. No provider names them, since free units would not help them. */
function rivalsAtLimit(state: RequesterState, worker: Job): Rival[] {
  const { needs } = worker.spec
  if (state.hasGpuLimit !== true || needs.gpus === undefined || worker.state !== JobState.running) return []
  return queuedGpuJobs(state).flatMap(({ job, spec }) => {
    const gpuLimit = liveOf(state, job).waits?.queue?.gpuLimit
    if (gpuLimit === undefined) return []
    const excess = unitsInUse(state, needs) + sizeOf(spec.needs) - gpuLimit
    return { job, nodes: 1, aboveUnits: 0, ageMs: 0, leaseCount: Math.max(1, Math.ceil(excess / sizeOf(needs))) }
  })
}

/** Undefined unless the worker has rivals. */
export function contestedLease(state: RequesterState, id: JobId): WorkerLease | undefined {
  const job = state.jobs[id]
  if (job === undefined) return undefined
  const [{ rivals: reported = [] } = {}] = reportsOf(state, job)
  const rivals = [...reported, ...rivalsAtLimit(state, job)]
  if (rivals.length === 0) return undefined
  return {
    provider: gangOf(job)?.driver ?? '',
    inUse: unitsInUse(state, job.spec.needs),
    rivals: rivals.map((rival) => ({ ...rival, isOwn: Object.hasOwn(state.jobs, rival.job) }))
  }
}
