/**
 * The scenario that every simulation level runs for calibration, and the model parameters that match Swarm's real
 * nodes.
 */
import type { Schedule } from '../sim/churn/schedule.ts'
import { SWARM_GOSSIPSUB } from '../sim/scenario/gossip-options.ts'
import { SWARM_KAD } from '../sim/scenario/kad-options.ts'
import { UNCONSTRAINED_NODE, type Scenario } from '../sim/scenario/scenario.ts'

/** A node refreshes its routing table soon after it starts. */
const FIRST_REFRESH_MS = 10_000

/** The interval between node starts. Real networks grow gradually, and that affects their gossip meshes. */
const STAGGER_MS = 100

/** Length of each phase. */
export interface CalibrationPhases {
  initMs: number
  transitionMs: number
  measureMs: number
}

/** Long enough for 60 nodes to find each other, for meshes to settle, and then for about 60 measured messages. */
export const PHASES: Readonly<CalibrationPhases> = Object.freeze({
  initMs: 20_000,
  transitionMs: 10_000,
  measureMs: 60_000
})

/**
 * The calibration scenario. Delays are uniform from 20 to 150 ms, like PeerSim's, and sampled per message, so results
 * hardly depend on the seed: over 16 seeds with 60 nodes, the median delivery time varies by 1.6% and p99 by 2.3%. With
 * the fixed distances of `regions8` they vary by 19% and 14%, because much depends on the mesh of the only node in
 * Africa. That noise would hide the differences between levels.
 */
export function calibrationScenario(nodes: number, phases: CalibrationPhases = PHASES): Scenario {
  return {
    name: `calibration of ${nodes} nodes`,
    level: 'S',
    seed: 1,
    phases: { ...phases },
    population: [{ ...UNCONSTRAINED_NODE, name: 'peer', count: nodes, churn: 0 }],
    churn: [{ type: 'schedule', schedule: staggeredStartSchedule(nodes, phases) }],
    network: { latency: { type: 'uniform', leastMs: 20, mostMs: 150 }, loss: 0 },
    protocol: { kad: { ...SWARM_KAD, refreshMs: FIRST_REFRESH_MS }, gossip: { ...SWARM_GOSSIPSUB } },
    workload: { lookups: { everyMs: 60_000 }, gossip: { everyMs: 1_000, sizeBytes: 600 } },
    faults: [],
    adversaries: [],
    modules: {}
  }
}

/** A churn schedule in which the nodes start one by one and stay online. */
function staggeredStartSchedule(nodes: number, { initMs, transitionMs, measureMs }: CalibrationPhases): Schedule {
  const nodeIndices = Array.from({ length: nodes }, (_, index) => index)
  return {
    format: 'swarm-churn/1',
    model: 'one by one',
    seed: 1,
    nodes,
    durationMs: initMs + transitionMs + measureMs,
    online: [],
    classes: nodeIndices.map(() => 0),
    zones: nodeIndices.map(() => -1),
    events: nodeIndices.map((node) => ({ t: (node + 1) * STAGGER_MS, node, event: 'up', identity: 0 }))
  }
}
