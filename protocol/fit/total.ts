/**
 * Jobs that ask for a total of GPUs, whose members lease unequal counts (README, section 5.6). Their requirements have
 * `nodes` 1 and one GPU, and each Award has the gang's size and that member's count instead.
 */
import type { Commit, Requirements } from '../messages/messages.ts'
import { Feature, withFeature } from './features.ts'

/** Older providers would derive wrong ranks from their own count, so a job with ranks needs the feature. */
export function withTotalGpus<Needs extends Pick<Requirements, 'gpus' | 'perNode' | 'features'>>(
  needs: Needs,
  totalGpus: number
): Needs {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, ...needs.gpus, count: 1 }
  const total = { ...needs, nodes: 1, gpus, totalGpus }
  return needs.perNode ? withFeature(total, Feature.totalGpus) : total
}

/** The number of GPUs of each member, in the order of ranks. Undefined unless the job asks for a total. */
export function gpusByRank({ members, totalGpus }: Pick<Commit, 'members' | 'totalGpus'>): number[] | undefined {
  return totalGpus === undefined ? undefined : members.map(({ grant }) => grant.body.units.length)
}

/** Whether the job has, or may get, more than one member at its start. */
export function maySpanNodes({ nodes, totalGpus = 1 }: Pick<Requirements, 'nodes' | 'totalGpus'>): boolean {
  return nodes > 1 || totalGpus > 1
}
