/**
 * In a large open network, a search asks samples of providers directly, and only some searches gossip. Gossip costs
 * every node bandwidth, and a sample only the nodes in it (README, section 5).
 */
import { nodesToSeek } from '../../fit/total.ts'
import { MAX_DIRECT_OFFERS } from '../../limits.ts'
import type { Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { Transition } from '../transition.ts'
import { busyRefusals, waitLeftMs } from '../waiting.ts'

/** In a smaller network, gossip costs a node about as much as its adverts. */
const MIN_SAMPLED_NODES = 512
/** Failed samples lead to about as much gossip as a network of this size has, however large the real one is. */
const GOSSIP_NODES = 128
/** With the neighbors, about 100 providers. At a load of 95%, they are all busy for fewer than 1% of the jobs. */
const MAX_LOOKUPS = 4
/** If this many requesters wait at most providers, hardly any is idle. */
const LONG_QUEUE = 3
const MAX_JOBS_AT_NEIGHBORS = 2
const UNPLACED_STATES: readonly JobState[] = [JobState.offered, JobState.planned, JobState.awarding]

/** What a search does after its samples have brought no gang, or one that could be better. */
export type SamplingStep = 'lookUp' | 'gossip' | 'settle'

/** Whether a search begins with a sample instead of gossip. */
export function beginsWithSample({ state, context }: Transition, { spec }: Job): boolean {
  if (state.networkNodes < MIN_SAMPLED_NODES) return false
  // People who know each other also find closed providers by gossip, and fair share needs a job in all their queues.
  const { mine, friends } = state.contacts
  const knowsOthers = Object.keys(friends).length > 0 || mine.some((peer) => peer !== context.self)
  return state.policy?.isPrivate !== true && !knowsOthers && spec.bidsWanted === undefined
}

/** All jobs of a requester share its neighbors, so those of a sweep would award the same providers. */
export function asksNeighbors({ state }: Transition): boolean {
  const isPlacing = ({ job, state: phase }: Job): boolean =>
    UNPLACED_STATES.includes(phase) && state.live[job]?.waits === undefined
  return Object.values(state.jobs).filter(isPlacing).length <= MAX_JOBS_AT_NEIGHBORS
}

/** How many providers a lookup returns. */
export function sampleSize({ spec }: Job): number {
  return Math.max(MAX_DIRECT_OFFERS, 4 * nodesToSeek(spec.needs))
}

/** @param hasGang whether the `bids` so far can start the job */
export function nextSamplingStep(transition: Transition, job: Job, bids: number, hasGang: boolean): SamplingStep {
  const { matched, lookups = 0 } = transition.live(job.job)
  // Lookups can miss a rare provider among many others under the same key. Gossip cannot.
  if (matched < MAX_DIRECT_OFFERS) return 'gossip'
  if (lookups < MAX_LOOKUPS && !hasLongQueues(transition, job)) return 'lookUp'
  if (!hasGang && !canQueue(transition, job, bids)) return 'gossip'
  // A larger gang is less likely to form in a sample, and fewer such jobs fill a network.
  const isDrawn = transition.at.rng.below(transition.state.networkNodes) < GOSSIP_NODES * nodesToSeek(job.spec.needs)
  return isDrawn ? 'gossip' : 'settle'
}

export function hasLongQueues(transition: Transition, { job }: Job): boolean {
  const queues = busyRefusals(transition, job).map(([, { line = 0 }]) => line)
  return queues.filter((length) => length >= LONG_QUEUE).length > queues.length / 2
}

/** Whether the job may wait, and the sample has enough providers to wait for. Otherwise it is about to fail. */
function canQueue(transition: Transition, job: Job, bids: number): boolean {
  const providers = busyRefusals(transition, job.job).length + bids
  return (
    providers >= Math.max(MAX_DIRECT_OFFERS / 2, nodesToSeek(job.spec.needs)) && waitLeftMs(transition, job, true) > 0
  )
}
