import test from 'ava'
import { Purpose, Stream } from '../math/random.ts'
import { arrivals, drawPlan, type JobsSpec, specOf } from './jobs.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const SPEC: JobsSpec = {
  everyMs: 10_000,
  nodes: { least: 2, most: 5 },
  durationMs: { meanMs: 60_000, shape: 'exponential' },
  minNodesPart: 0.5,
  checkpointEveryMs: 1_000,
  checkpointMs: 10,
  restoreMs: 20
}

function stream(): Stream {
  return new Stream(seed, Purpose.workload)
}

test('jobs arrive as a Poisson process with the given mean time between them', (t) => {
  const moments = arrivals(SPEC, stream())
  const gaps: number[] = []
  for (let at = 0, before = 0; at < 20_000; at++) {
    const { value } = moments.next()
    gaps.push((value as number) - before)
    before = value as number
  }
  const mean = gaps.reduce((sum, gap) => sum + gap, 0) / gaps.length
  const deviation = Math.sqrt(gaps.reduce((sum, gap) => sum + (gap - mean) ** 2, 0) / gaps.length)
  t.true(Math.abs(mean / 10_000 - 1) < 0.03, `seed ${seed}: ${mean}`)
  t.true(Math.abs(deviation / 10_000 - 1) < 0.05, `seed ${seed}: ${deviation}`)
})

test('a trace gives arrivals in ascending order, and a mean time of 0 gives none', (t) => {
  t.deepEqual([...arrivals({ ...SPEC, atMs: [5, 1, 3] }, stream())], [1, 3, 5])
  t.deepEqual([...arrivals({ ...SPEC, everyMs: 0 }, stream())], [])
})

test('numbers of nodes cover the whole range, and each shape of durations has the given mean', (t) => {
  for (const shape of ['constant', 'exponential', 'lognormal'] as const) {
    const draws = stream()
    const plans = Array.from({ length: 20_000 }, (_, number) =>
      drawPlan({ ...SPEC, durationMs: { meanMs: 60_000, shape } }, number, draws)
    )
    t.deepEqual([...new Set(plans.map(({ nodes }) => nodes))].toSorted(), [2, 3, 4, 5])
    t.true(plans.every(({ nodes, minNodes }) => minNodes === Math.ceil(nodes / 2)))
    const mean = plans.reduce((sum, { durationMs }) => sum + durationMs, 0) / plans.length
    t.true(Math.abs(mean / 60_000 - 1) < 0.05, `seed ${seed}, ${shape}: ${mean}`)
  }
})

test('a workload module can set the number of nodes and the duration', (t) => {
  const own = drawPlan(SPEC, 0, stream(), { nodes: 9, durationMs: 1_234 })
  t.like(own, { nodes: 9, durationMs: 1_234, minNodes: 5 })
})

test('the specification of a job has its nodes, a long enough term, and GPUs only if wanted', (t) => {
  const plan = drawPlan(SPEC, 255, stream())
  const { needs } = specOf(plan)
  t.is(needs.nodes, plan.nodes)
  t.is(needs.minNodes, plan.minNodes)
  t.true(needs.termMs > 6 * plan.durationMs)
  t.is(specOf({ ...plan, gpus: 0 }).needs.gpus, undefined)
})
