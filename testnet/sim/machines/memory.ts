/** How much memory the simulated nodes will need. */
import { durationMs, nodeCount, type Scenario } from '../scenario/scenario.ts'

/**
 * Memory of the directory's tables, and of the models for each node. Measured with 10,000 and 50,000 idle nodes: heap
 * after a collection.
 */
const TABLES_BYTES = 5e6
const MODEL_BYTES = 200
/**
 * Memory of a machine with its checker, log and bids. Measured with 500 equal nodes in their first 10 minutes; with
 * 10,000 nodes it is 15 kB (`scripts/bench/sim/machines.ts`).
 */
const MACHINE_BYTES = 20_000
/**
 * Memory that each member of a gang leaves in the checker and in journals until the run ends. Measured with the same
 * 500 nodes over 50 minutes.
 */
const MEMBER_BYTES = 20_000

export function memoryBytes(scenario: Scenario): number {
  const { jobs } = scenario.workload
  const nodes = nodeCount(scenario)
  const idle = TABLES_BYTES + nodes * MODEL_BYTES
  if (jobs === undefined) return idle
  const count = jobs.atMs?.length ?? (jobs.everyMs > 0 ? durationMs(scenario) / jobs.everyMs : 0)
  return idle + nodes * MACHINE_BYTES + count * ((jobs.nodes.least + jobs.nodes.most) / 2) * MEMBER_BYTES
}
