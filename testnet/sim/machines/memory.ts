/** Estimates how much memory the simulated nodes will need. */
import { durationMs, nodeCount, type Scenario } from '../scenario/scenario.ts'

/**
 * Memory for the directory's tables, and for each node's models. Measured as the heap size after garbage collection,
 * with 10,000 and 50,000 idle nodes.
 */
const TABLES_BYTES = 5e6
const MODEL_BYTES = 200
/**
 * Memory for one state machine with its invariant checker, log and bids. Measured with 500 identical nodes in their
 * first 10 minutes; with 10,000 nodes it is 15 kB (`scripts/bench/sim/machines.ts`).
 */
const STATE_MACHINE_BYTES = 20_000
/**
 * Memory that the checker and the journals retain for each job member until the run ends. Measured with the same 500
 * nodes over 50 minutes.
 */
const MEMBER_BYTES = 20_000

export function memoryBytes(scenario: Scenario): number {
  const { jobs } = scenario.workload
  const nodes = nodeCount(scenario)
  const idleBytes = TABLES_BYTES + nodes * MODEL_BYTES
  if (jobs === undefined) return idleBytes
  const jobCount = jobs.atMs?.length ?? (jobs.everyMs > 0 ? durationMs(scenario) / jobs.everyMs : 0)
  return idleBytes + nodes * STATE_MACHINE_BYTES + jobCount * ((jobs.nodes.least + jobs.nodes.most) / 2) * MEMBER_BYTES
}
