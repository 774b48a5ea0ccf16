/**
 * Jobs that ask for a total of GPUs, whose members lease unequal counts (README, section 5.8). Their requirements have
 * `nodes` 1 and one GPU. Each Award and claim has the gang's size and that member's count instead.
 */
import type { Commit, Requirements } from '../messages/messages.ts'

export function withTotalGpus<Needs extends Pick<Requirements, 'gpus'>>(needs: Needs, totalGpus: number): Needs {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, ...needs.gpus, count: 1 }
  return { ...needs, nodes: 1, gpus, totalGpus }
}

/** The number of GPUs of each member, in the order of ranks. Undefined unless the job asks for a total. */
export function gpusByRank({ members, totalGpus }: Pick<Commit, 'members' | 'totalGpus'>): number[] | undefined {
  return totalGpus === undefined ? undefined : members.map(({ grant }) => grant.body.units.length)
}

/** Whether the job has, or may get, more than one member at its start. */
export function maySpanNodes(needs: Pick<Requirements, 'nodes' | 'totalGpus'>): boolean {
  return nodesToSeek(needs) > 1
}

/** How many providers a search may have to find. Each may have only one GPU. */
export function nodesToSeek({ nodes, totalGpus }: Pick<Requirements, 'nodes' | 'totalGpus'>): number {
  return totalGpus ?? nodes
}

/**
 * The requirements of a member that leases `count` GPUs. Those of any other job stay as they are.
 * @param members the size of the gang. Before the plan, it is only known whether there are several
 */
export function memberNeeds(needs: Requirements, count: number, members?: number): Requirements {
  const { gpus, totalGpus, minNodes } = needs
  if (gpus === undefined || totalGpus === undefined) return needs
  const nodes = members ?? (count < totalGpus ? 2 : 1)
  return { ...needs, nodes, gpus: { ...gpus, count }, minNodes: minNodes > 0 ? nodes : 0 }
}

/** The `totalGpus` field of events and messages. */
export function totalField({ totalGpus }: Pick<Requirements, 'totalGpus'>): { totalGpus?: number } {
  return totalGpus === undefined ? {} : { totalGpus }
}
