/** Whole networks of nodes behind routers. */
import test from 'ava'
import { simulate } from './run.ts'
import { testScenario } from './_world.ts'
import { type NodeClass, UNCONSTRAINED_NODE, type WorkloadSpec } from './scenario/scenario.ts'
import { DEFAULT_JOBS_SPEC } from './workload/jobs.ts'

const MINUTE_MS = 60_000
const GPU = { model: 'a100', vramMib: 80_000, units: 1, microPerGpuHour: 1 }

/** Runs public nodes, and others behind routers, for ten minutes. */
async function run(publics: number, home: Partial<NodeClass>, workload: WorkloadSpec) {
  const population = [
    { ...UNCONSTRAINED_NODE, name: 'public', count: publics },
    { ...UNCONSTRAINED_NODE, name: 'home', count: 40, ...home }
  ]
  const phases = { initMs: MINUTE_MS, transitionMs: MINUTE_MS, measureMs: 10 * MINUTE_MS }
  const { metrics, violations } = await simulate(testScenario(1, { population, workload, phases }), 1)
  const values: Record<string, unknown> = { ...metrics.counters, ...metrics.ratios, violations }
  return values
}

test('gossip reaches nodes behind routers over relays, and nobody if there is none', async (t) => {
  const gossip = { everyMs: 5_000, sizeBytes: 1_000 }
  t.is((await run(0, { nat: 'relay' }, { gossip }))['gossip_delivery'], 0)
  t.is((await run(1, { nat: 'easy' }, { gossip }))['gossip_delivery'], 1)
  t.is((await run(1, { nat: 'blocked' }, { gossip }))['gossip_delivery'], 1)
})

test('members of a job mesh directly, over relays or not at all, as their routers allow', async (t) => {
  const jobs = { ...DEFAULT_JOBS_SPEC, everyMs: 20_000, nodes: { least: 2, most: 2 } }
  const easy = await run(5, { nat: 'easy', gpu: GPU }, { jobs })
  t.like(easy, { direct_rate: 1, relayed_rate: 0, job_completion: 1, violations: [] })
  t.is(easy['member_pairs_direct'], easy['member_pairs'])
  const hard = await run(5, { nat: 'hard', gpu: GPU }, { jobs })
  t.like(hard, { direct_rate: 0, relayed_rate: 1, job_completion: 1, violations: [] })
  t.is(hard['member_pairs_relayed'], hard['member_pairs'])
  const blocked = await run(5, { nat: 'blocked', gpu: GPU }, { jobs })
  t.falsy(blocked['job_completion'])
  t.is(blocked['member_pairs_apart'], blocked['member_pairs'])
  t.deepEqual(blocked['violations'], [])
  const alone = await run(5, { nat: 'blocked', gpu: GPU }, { jobs: { ...jobs, nodes: { least: 1, most: 1 } } })
  t.is(alone['job_completion'], 1)
})
