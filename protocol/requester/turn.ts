/** A job's rank in the providers' queues (README, section 5.1). */
import { isSameKind, restartsAge, sizeOf } from '../market/turn.ts'
import type { JobOffer, Requirements, Turn } from '../messages/messages.ts'
import { gangOf, type Job, queuedAt } from './job.ts'
import { JobState } from './job-states.ts'
import type { RequesterState } from './state.ts'
import type { Transition } from './transition.ts'

const LEASED_STATES: readonly JobState[] = [JobState.committing, JobState.forming, JobState.running]

/** The GPUs that this requester holds, or for a job without GPUs, its leases without GPUs. */
export function unitsInUse(state: RequesterState, needs: Requirements): number {
  return leasedUnits(Object.values(state.jobs).filter(({ spec }) => isSameKind(spec.needs, needs)))
}

export function leasedUnits(jobs: readonly Job[]): number {
  return jobs
    .filter(({ state }) => LEASED_STATES.includes(state))
    .reduce((sum, job) => {
      const { members = [], lost = {} } = gangOf(job) ?? {}
      return sum + members.flatMap(({ peer, units }) => (lost[peer] === undefined ? units : [])).length
    }, 0)
}

/** By how many GPUs a new member makes a running job grow. One that takes the place of a present member adds none. */
export function addedGpus(job: Job): number {
  const { needs } = job.spec
  const missing = (needs.maxNodes === undefined ? sizeOf(needs) : Infinity) - leasedUnits([job])
  return Math.max(0, Math.min(missing, sizeOf(needs, 1)))
}

/** A job leaves room for an earlier, larger one, which her small jobs would otherwise keep above the limit for good. */
function addsField(state: RequesterState, job: Job): Pick<Turn, 'adds'> {
  if (LEASED_STATES.includes(job.state)) return { adds: addedGpus(job) }
  const size = sizeOf(job.spec.needs)
  const earlierSizes = queuedGpuJobs(state)
    .filter((other) => queuedAt(other) < queuedAt(job))
    .map(({ spec }) => sizeOf(spec.needs))
  const largest = Math.max(0, ...earlierSizes)
  return largest > size ? { adds: size + largest } : {}
}

/** The jobs that are in a provider's queue for GPUs. A map's workers only take what is left. */
export function queuedGpuJobs(state: RequesterState): Job[] {
  return Object.entries(state.live)
    .flatMap(([id, { waits }]) => (waits?.queue?.resource === 'gpu' && state.jobs[id]) || [])
    .filter(({ spec }) => spec.needs.divisible !== true)
}

/** Outside a private network, only a job that may claim has a turn, and it does not reveal what its requester holds. */
export function turnField(transition: Transition, job: Job): Pick<JobOffer, 'turn'> {
  const { state } = transition
  const { needs } = job.spec
  const isPrivate = state.policy?.isPrivate === true
  if (!isPrivate && sizeOf(needs) === 1) return {}
  let sinceAt = transition.live(job.job).turnSinceAt ?? queuedAt(job)
  for (const other of Object.values(state.jobs)) {
    const hasRun = gangOf(other)?.startedAt !== undefined && !LEASED_STATES.includes(other.state)
    if (hasRun && other.state !== JobState.waiting && restartsAge(other.spec.needs, needs))
      sinceAt = Math.max(sinceAt, other.endedAt ?? transition.at.wallMs)
  }
  const adds = state.hasGpuLimit === true && addsField(state, transition.job(job.job))
  return { turn: { queuedAt: queuedAt(job), sinceAt, inUse: isPrivate ? unitsInUse(state, needs) : 0, ...adds } }
}
