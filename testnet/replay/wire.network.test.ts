import { join } from 'node:path'
import test from 'ava'
import { readSingleScenario } from '../experiment/read.ts'
import { SCENARIOS } from '../experiment/trace-hashes.ts'
import { simulate } from '../sim/run.ts'

/** What real nodes sent in this scenario, see `docs/performance.md`. */
const MEASURED_BYTES_PER_MS = 2.65

test('wire bytes are within 25% of real nodes', async (t) => {
  const { scenario } = readSingleScenario(join(SCENARIOS, 'wire.yaml'))
  const wire = (await simulate(scenario, 1)).metrics.distributions['wire_bytes_sent']
  const ratio = (wire?.mean ?? 0) / scenario.phases.measureMs / MEASURED_BYTES_PER_MS
  t.true(Math.abs(ratio - 1) <= 0.25, `${ratio}`)
})
