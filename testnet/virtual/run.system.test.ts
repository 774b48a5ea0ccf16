import test from 'ava'
import type { ChurnEvent, Schedule } from '../sim/churn/schedule.ts'
import { UNCONSTRAINED_NODE, type Scenario } from '../sim/scenario/scenario.ts'
import { DEFAULT_JOBS_SPEC } from '../sim/workload/jobs.ts'
import { calibrationScenario } from './calibration-scenario.ts'
import { runVirtual } from './run.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const NODES = 6
const phases = { initMs: 8_000, transitionMs: 2_000, measureMs: 20_000 }

/** A scenario in which nodes 0 to 3 stay, 4 leaves and returns with a new identity, and 5 hangs and later crashes. */
function churning(): Scenario {
  const scenario = calibrationScenario(NODES, phases)
  const places = [0, 1, 2, 3, 4, 5]
  const events: ChurnEvent[] = [
    { t: 12_000, node: 4, event: 'leave', identity: 0 },
    { t: 14_000, node: 5, event: 'hang', identity: 0 },
    { t: 18_000, node: 5, event: 'resume', identity: 0 },
    { t: 19_000, node: 4, event: 'up', identity: 1 },
    { t: 24_000, node: 5, event: 'crash', identity: 0 }
  ]
  const schedule: Schedule = {
    format: 'swarm-churn/1',
    model: 'by hand',
    seed,
    nodes: NODES,
    durationMs: 30_000,
    online: places,
    classes: places.map(() => 0),
    zones: places.map(() => -1),
    events
  }
  const { workload } = scenario
  return {
    ...scenario,
    churn: [{ type: 'schedule', schedule }],
    workload: { lookups: { everyMs: 5_000 }, gossip: { everyMs: 500, sizeBytes: workload.gossip?.sizeBytes ?? 600 } }
  }
}

test('real nodes follow a churn schedule in virtual time, and two runs with one seed are equal', async (t) => {
  const first = await runVirtual(churning(), seed)
  const second = await runVirtual(churning(), seed)
  t.log(`seed ${seed}; ${first.timers} timers, ${first.arrivals} arrivals, order ${first.order}`)
  t.is(second.order, first.order)
  t.deepEqual(second, first)
  t.deepEqual(first.failures, [])
  t.is(first.endedMs, 30_000)
  const { counters, ratios, distributions } = first.metrics
  t.deepEqual(
    ['node_arrivals', 'node_leaves', 'node_hangs', 'node_resumes', 'node_crashes'].map((name) => counters[name]),
    [1, 1, 1, 1, 1]
  )
  t.is(first.online, NODES - 1, 'all nodes but the crashed one are online')
  t.true((counters['gossip_published'] ?? 0) > 20)
  // A node misses the messages of the seconds in which it joins.
  t.true((ratios['gossip_delivery'] ?? 0) > 0.9, `delivered ${ratios['gossip_delivery']}`)
  t.true((distributions['gossip_latency']?.min ?? 0) >= 2, 'nothing is faster than the shortest distance')
  t.true((counters['lookups'] ?? 0) > 5)
  t.is(ratios['lookup_success'], 1)
})

test('another seed gives another run', async (t) => {
  const scenario = calibrationScenario(3, { initMs: 3_000, transitionMs: 1_000, measureMs: 1_000 })
  const runs = await Promise.all([runVirtual(scenario, seed), runVirtual(scenario, seed + 1)])
  t.not(runs[0]?.order, runs[1]?.order)
})

test("the project's machines run jobs on real libp2p, through a provider's crash, and break no invariant", async (t) => {
  const base = calibrationScenario(5, { initMs: 6_000, transitionMs: 0, measureMs: 50_000 })
  const place = { ...UNCONSTRAINED_NODE, region: 2 }
  const gpu = { model: 'a100', vramMib: 81_920, units: 1, microPerGpuHour: 1_000_000 }
  const scenario: Scenario = {
    ...base,
    population: [
      { name: 'provider', count: 4, gpu, ...place },
      { name: 'requester', count: 1, ...place }
    ],
    churn: [],
    faults: [{ kind: 'mass-leave', atMs: 30_000, part: 0.2, how: 'crash' }],
    workload: {
      jobs: {
        ...DEFAULT_JOBS_SPEC,
        everyMs: 8_000,
        atMs: [100, 12_000],
        nodes: { least: 2, most: 2 },
        durationMs: { meanMs: 4_000, shape: 'constant' }
      }
    }
  }
  const { metrics, violations, failures, online } = await runVirtual(scenario, seed)
  t.deepEqual([violations, failures], [[], []])
  t.is(online, 4)
  t.is(metrics.counters['offers'], 2)
  t.is(metrics.counters['offers_matched'], 2)
  t.is(metrics.counters['jobs_completed'], 2)
  t.true((metrics.distributions['match_time']?.max ?? Infinity) < 5_000)
})
