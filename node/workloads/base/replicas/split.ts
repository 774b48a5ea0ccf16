/** Replicas whose model is split over several providers. */
import type { Stage } from '../../../../protocol/fit/split.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { JobView } from '../../../jobs/job.ts'
import type { ProgramJob } from '../program-job.ts'
import type { ReplicaView } from './plan.ts'

export function splitView(
  { trustsMembers }: ProgramJob,
  job: JobView | undefined
): Pick<ReplicaView, 'layers' | 'tokenRate' | 'strangers'> {
  const { members = [], tokenRate } = job ?? {}
  const layers = members.flatMap((member) => member.layers ?? [])
  const strangers = members.flatMap(({ name, relation }) => (relation === 'stranger' ? name : []))
  return {
    ...(layers.length > 0 && { layers, ...omitUndefined({ tokenRate }) }),
    ...(trustsMembers === true && strangers.length > 0 && { strangers })
  }
}

/**
 * The layer assignment of the most recent split replica whose providers no other replica uses. Those providers still
 * have their layers on disk.
 * @param jobs the service's jobs, newest first
 * @param activeJobIds the jobs of the replicas that keep running
 */
export function vacantStages(jobs: readonly JobView[], activeJobIds: readonly string[]): Stage[] | undefined {
  const usedPeers = jobs.flatMap(({ job, members }) =>
    activeJobIds.includes(job) ? members.map(({ peer }) => peer) : []
  )
  return jobs
    .map(({ members }) => members.flatMap(({ peer, layers }) => (layers === undefined ? [] : { peer, layers })))
    .find((stages) => stages.length > 0 && stages.every(({ peer }) => !usedPeers.includes(peer)))
}
