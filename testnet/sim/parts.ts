/** Creates the simulator components (parts) that a scenario's workload, adversaries and modules need. */
import { EDITION } from './edition.ts'
import { GOSSIPSUB, SWARM_GOSSIPSUB } from './scenario/gossip-options.ts'
import { GossipPart } from './gossip/part.ts'
import { MachinesPart } from './machines/part.ts'
import { GossipOffers } from './offers-over-gossip.ts'
import type { Part } from './part.ts'
import type { Scenario } from './scenario/scenario.ts'
import { KadPartWithNotes } from './kad/part-with-notes.ts'

/**
 * Creates the parts for one run, in start order. The gossip part comes before the state machines, because they publish
 * through it.
 * @param edition the version of the metric definitions
 */
export function createParts({ workload, adversaries, modules }: Scenario, edition = EDITION): Part[] {
  const isAttacked = (kinds: readonly string[]): boolean => adversaries.some(({ kind }) => kinds.includes(kind))
  const hasCustomWorkload = modules.workload !== undefined
  const parts: Part[] = []
  if (
    workload.lookups !== undefined ||
    workload.records !== undefined ||
    hasCustomWorkload ||
    isAttacked(['sybil', 'eclipse'])
  )
    parts.push(new KadPartWithNotes())
  if (
    workload.gossip === undefined &&
    workload.jobs === undefined &&
    !hasCustomWorkload &&
    !isAttacked(['silent-mesh'])
  )
    return parts
  // Runs with jobs use Swarm's GossipSub settings. Other runs use the GossipSub package's defaults.
  const gossip = new GossipPart(workload.jobs === undefined ? GOSSIPSUB : SWARM_GOSSIPSUB, edition)
  parts.push(gossip)
  if (workload.jobs !== undefined)
    parts.push(new MachinesPart({ pubsub: (_world, onOffer) => new GossipOffers(gossip, onOffer) }))
  return parts
}
