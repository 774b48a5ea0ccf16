/**
 * Simulates eight-hour jobs that cannot restart, on four providers behind NAT. Each provider's link drops for 10 to
 * 120 s, twice a day on average. Prints how the jobs end.
 *
 * Usage: `node scripts/bench/outages.ts [--seeds 300] [--hour-ms 300000]`. To save CPU time, an hour lasts five
 * minutes by default. Outages and timeouts keep their length.
 */
import { parseArgs } from 'node:util'
import { describeViolation } from '../../protocol/checker/checker.ts'
import { MachinesPart } from '../../testnet/sim/machines/part.ts'
import { Purpose, Stream } from '../../testnet/sim/math/random.ts'
import { Run } from '../../testnet/sim/run.ts'
import { type Scenario, UNCONSTRAINED_NODE } from '../../testnet/sim/scenario/scenario.ts'
import { DEFAULT_JOBS_SPEC } from '../../testnet/sim/workload/jobs.ts'

const { values } = parseArgs({
  options: { seeds: { type: 'string', default: '300' }, 'hour-ms': { type: 'string', default: '300000' } }
})
const SEEDS = Number(values.seeds)
const HOUR_MS = Number(values['hour-ms'])
if (![SEEDS, HOUR_MS].every((value) => Number.isInteger(value) && value > 0))
  throw new Error('--seeds and --hour-ms take positive integers')

const PROVIDERS = 4
const SHORTEST_OUTAGE_MS = 10_000
const LONGEST_OUTAGE_MS = 120_000
const END_MS = 8 * HOUR_MS + 1_800_000
const GPU = { model: 'RTX-4090', vramMib: 24_576, units: 1, microPerGpuHour: 0 }

const SCENARIO: Scenario = {
  name: 'outages',
  level: 'S',
  seed: 1,
  phases: { initMs: 0, transitionMs: 0, measureMs: END_MS },
  population: [
    { ...UNCONSTRAINED_NODE, name: 'home', count: PROVIDERS, gpu: GPU, nat: 'easy' },
    { ...UNCONSTRAINED_NODE, name: 'requester and relay', count: 1 }
  ],
  churn: [],
  network: { latency: { type: 'regions8', jitter: 0.1 }, loss: 0 },
  protocol: { kad: {}, gossip: {} },
  workload: {
    jobs: {
      ...DEFAULT_JOBS_SPEC,
      atMs: [1_000],
      nodes: { least: PROVIDERS, most: PROVIDERS },
      durationMs: { meanMs: 8 * HOUR_MS, shape: 'constant' }
    }
  },
  faults: [],
  adversaries: [],
  modules: {}
}

interface LinkChange {
  atMs: number
  node: number
  isUp: boolean
}

function linkChanges(seed: number): LinkChange[] {
  const changes: LinkChange[] = []
  for (let node = 0; node < PROVIDERS; node++) {
    const stream = new Stream(seed, Purpose.churn, node)
    for (let atMs = 0; atMs < END_MS; ) {
      atMs += Math.ceil(12 * HOUR_MS * stream.exponential())
      changes.push({ atMs, node, isUp: false })
      atMs += SHORTEST_OUTAGE_MS + stream.below(LONGEST_OUTAGE_MS - SHORTEST_OUTAGE_MS)
      changes.push({ atMs, node, isUp: true })
    }
  }
  return changes.filter(({ atMs }) => atMs < END_MS).sort((a, b) => a.atMs - b.atMs)
}

function outcomeOf(seed: number): string {
  const run = new Run(SCENARIO, seed, { parts: [new MachinesPart()] })
  for (const { atMs, node, isUp } of linkChanges(seed)) {
    run.advance(atMs)
    if (isUp) run.world.partitions.end(node)
    else run.world.partitions.split(node, (each) => each === node)
  }
  run.advance(END_MS)
  const { ends, violations } = run.finish()
  if (violations.length > 0) throw new Error(`seed ${seed}: ${violations.map(describeViolation).join('; ')}`)
  return Object.keys(ends)[0] ?? 'unfinished'
}

const counts: Record<string, number> = {}
for (let seed = 1; seed <= SEEDS; seed++) {
  const outcome = outcomeOf(seed)
  counts[outcome] = (counts[outcome] ?? 0) + 1
  if (outcome !== 'succeeded') console.log(`seed ${seed}: ${outcome}`)
  if (seed % 50 === 0 || seed === SEEDS) console.log(counts)
}
