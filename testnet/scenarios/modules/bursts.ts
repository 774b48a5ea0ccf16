/**
 * A workload module: every ten minutes, a random node makes a hundred lookups within one second. Usage in a scenario:
 * `modules: { workload: modules/bursts.ts }`
 */
import type { TimedRequest, WorkloadCrowd } from '../../sim/scenario/modules.ts'

const EVERY_MS = 600_000
const LOOKUPS_PER_BURST = 100

/** Yields the requests in time order. The simulator drops requests from nodes that are offline. */
export function* workload({ nodes, durationMs, stream }: WorkloadCrowd): Generator<TimedRequest> {
  const random = stream()
  for (let begin = EVERY_MS; begin < durationMs; begin += EVERY_MS) {
    const node = random.below(nodes)
    for (let i = 0; i < LOOKUPS_PER_BURST; i++)
      yield { kind: 'lookup', atMs: begin + i * 10, node, target: random.uint32() }
  }
}
