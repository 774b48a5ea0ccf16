import { join } from 'node:path'
import test from 'ava'
import { readSingleScenario } from '../experiment/read.ts'
import { SCENARIOS } from '../experiment/trace-hashes.ts'
import { simulate } from '../sim/run.ts'

/** What real nodes sent in this scenario, see `docs/performance.md`. */
const MEASURED_BYTES_PER_MS = 2.65

test('wire bytes are within 25% of real nodes, and the edition before them is otherwise the same', async (t) => {
  const { scenario } = readSingleScenario(join(SCENARIOS, 'wire.yaml'))
  const current = await simulate(scenario, 1)
  const earlier = await simulate(scenario, 1, { edition: 3 })
  const { wire_bytes_sent: wire, ...distributions } = current.metrics.distributions
  const ratio = (wire?.mean ?? 0) / scenario.phases.measureMs / MEASURED_BYTES_PER_MS
  t.true(Math.abs(ratio - 1) <= 0.25, `${ratio}`)
  t.is(earlier.traceHash, current.traceHash)
  t.deepEqual(earlier.metrics, { ...current.metrics, distributions })
})
