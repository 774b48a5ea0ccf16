/** States this node's GPUs in a network that limits how many each user holds (README, section 5.9). */
import { GPUS_STATED_EVERY_MS } from '../../limits.ts'
import type { Award } from '../../messages/messages.ts'
import type { Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { RequesterState } from '../state.ts'
import type { Transition } from '../transition.ts'
import { addedGpus, leasedUnits } from '../turn.ts'

export const GPUS_IN_USE_TIMER = 'requester/gpus-in-use'

function gpuJobs({ jobs }: RequesterState): Job[] {
  return Object.values(jobs).filter(({ spec }) => spec.needs.gpus !== undefined)
}

/** Tells the members if this transition has changed the number. Her other nodes may ask any of them next. */
export function watchGpusInUse(transition: Transition, previous: RequesterState): void {
  const { state } = transition
  if (state.hasGpuLimit !== true || (previous.hasGpuLimit === true && state.jobs === previous.jobs)) return
  if (leasedUnits(gpuJobs(state)) !== (state.statedGpus ?? 0)) stateGpusInUse(transition)
}

export function stateGpusInUse(transition: Transition): void {
  const { hasGpuLimit, contacts } = transition.state
  const gpus = hasGpuLimit === true ? leasedUnits(gpuJobs(transition.state)) : 0
  transition.record({ type: 'requester/viewChanged', volatile: true, change: { statedGpus: gpus } })
  const peers = Object.keys({ ...contacts.members, ...contacts.friendsProviders })
  for (const peer of peers) transition.send(peer, { type: 'gpusInUse', gpus })
  if (gpus > 0) transition.effects.push({ type: 'setTimer', key: GPUS_IN_USE_TIMER, afterMs: GPUS_STATED_EVERY_MS })
}

export function wouldHoldField({ state }: Transition, job: Job): Pick<Award, 'wouldHold'> {
  if (state.hasGpuLimit !== true || job.spec.needs.gpus === undefined) return {}
  const jobs = gpuJobs(state)
  const awardedGpus = (each: Job): number => {
    if (each.state === JobState.awarding)
      return each.plan.flatMap(({ role, units }) => (role === 'member' ? units : [])).length
    return state.live[each.job]?.search?.awarded === undefined ? 0 : addedGpus(each)
  }
  return { wouldHold: jobs.reduce((sum, each) => sum + awardedGpus(each), leasedUnits(jobs)) }
}
