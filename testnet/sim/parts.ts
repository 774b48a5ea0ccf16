/** Creates the simulator components (parts) that a scenario's workload, adversaries and modules need. */
import { CentralPart } from './central/part.ts'
import { GOSSIPSUB, SWARM_GOSSIPSUB } from './scenario/gossip-options.ts'
import { GossipPart } from './gossip/part.ts'
import { KadDirectory } from './machines/kad-directory.ts'
import type { MachineModels } from './machines/models.ts'
import { MachinesPart } from './machines/part.ts'
import { GossipOffers } from './offers-over-gossip.ts'
import type { Part } from './part.ts'
import { KAD_DHT, swarmKadWith } from './scenario/kad-options.ts'
import { type Scenario, runsSwarm } from './scenario/scenario.ts'
import { KadPartWithNotes } from './kad/part-with-notes.ts'

/**
 * Creates the parts for one run, in start order. Kademlia and gossip come before the state machines, which use them.
 * @param hooks for tests and benchmarks
 */
export function createParts({ workload, adversaries, modules, protocol }: Scenario, hooks: MachineModels = {}): Part[] {
  const { jobs, lookups, records } = workload
  const isAttacked = (...kinds: string[]): boolean => adversaries.some(({ kind }) => kinds.includes(kind))
  const hasCustomWorkload = modules.workload !== undefined
  const hasNodes = runsSwarm({ workload })
  const walksDht = hasNodes && jobs?.discovery === 'kademlia'
  // Runs with jobs use the settings of Swarm's nodes. Other runs use the defaults of libp2p's packages.
  const kad = new KadPartWithNotes(jobs?.discovery === 'kademlia' ? swarmKadWith(protocol.kad) : KAD_DHT)
  const gossip = new GossipPart(jobs === undefined ? GOSSIPSUB : SWARM_GOSSIPSUB)
  const models: MachineModels = { pubsub: (_world, onOffer) => new GossipOffers(gossip, onOffer), ...hooks }
  if (walksDht) models.directory = (world, later) => new KadDirectory(world, kad, later)
  const parts: Part[] = []
  if (walksDht || (lookups ?? records) !== undefined || hasCustomWorkload || isAttacked('sybil', 'eclipse'))
    parts.push(kad)
  if (hasNodes || workload.gossip !== undefined || hasCustomWorkload || isAttacked('silent-mesh')) parts.push(gossip)
  if (hasNodes) parts.push(new MachinesPart(models))
  if (jobs?.central !== undefined) parts.push(new CentralPart(jobs.central))
  return parts
}
