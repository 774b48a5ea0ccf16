import test from 'ava'
import { jobIdOf } from '../job-id.ts'
import { createRng } from '../rng.ts'
import { hash, runSeed } from './_seeds.ts'
import { drawScenario, type JobPlan, type Scenario } from './scenario.ts'

/** One provider with one unit, which is away from second 20 to 50. Two jobs of a requester want it. */
function oneProvider(): Scenario {
  const drawn = Array.from({ length: 200 }, (_, seed) => drawScenario(seed, createRng(seed), false, hash)).find(
    ({ nodes: [provider], jobs: [job] }) => provider?.settings.units.length === 1 && job?.spec.dryRun === false
  )
  const job = drawn?.jobs[0]
  const provider = drawn?.nodes[0]
  const requester = drawn?.nodes.at(-1)
  if (drawn === undefined || job === undefined || provider === undefined || requester === undefined)
    throw new Error('no such scenario')
  const jobs = [0, 1].map((at): JobPlan => {
    const trace = `waiting ${at}`
    // The first job begins again after the loss of its provider.
    const needs = { ...job.spec.needs, nodes: 1, minNodes: 1 - at, perNode: false }
    const spec = { ...job.spec, needs, command: ['40000', '0'], waitMs: 600_000 }
    const id = jobIdOf(hash, requester.self, trace)
    return { ...job, atMs: 100 + at * 5_000, requester: requester.self, trace, job: id, spec }
  })
  const faults = [{ type: 'crash' as const, atMs: 20_000, peer: provider.self, downMs: 30_000 }]
  return { ...drawn, nodes: [provider, requester], jobs, faults, healAtMs: 60_000 }
}

test('a job that waits for a busy provider also waits while that restarts', (t) => {
  const scenario = oneProvider()
  for (let seed = 0; seed < 20; seed++) {
    const { outcomes } = runSeed(t, seed, false, { ...scenario, seed })
    t.deepEqual(Object.values(outcomes), ['succeeded', 'succeeded'], `seed ${seed}`)
  }
})
