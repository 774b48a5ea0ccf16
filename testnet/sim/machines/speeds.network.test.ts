import test from 'ava'
import type { SpeedsSpec } from '../scenario/speeds-spec.ts'
import { fleet } from './_fleet.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const MINUTE = 60_000
const PLAIN: SpeedsSpec = { families: [{ name: 'resnet', speeds: { A100: 0.5 } }], providerSpread: 0, learns: true }

test('a program takes the time that follows from its speed, and that counts as useful', (t) => {
  const jobs = { atMs: [1_000], nodes: { least: 2, most: 2 }, speeds: PLAIN }
  const { world, end } = fleet({ seed, jobs })
  t.deepEqual(end(5 * MINUTE), [])
  const [jobMs = 0] = world.metrics.sampled('job_time')
  t.true(jobMs > 60_000 && jobMs < 75_000, `${jobMs} ms for 30 s of work at half the speed`)
  t.is(world.metrics.counted('work_useful_ms'), 2 * 60_000)
})

test('requesters learn from reports which providers are fast', (t) => {
  const meanMs = (learns: boolean): number => {
    const jobs = { everyMs: MINUTE, nodes: { least: 1, most: 1 }, speeds: { ...PLAIN, providerSpread: 1, learns } }
    // Always the same seed, because how much there is to gain depends on which speeds are drawn.
    const { world, end } = fleet({ seed: 3, jobs, requesters: 2, crashes: false })
    t.deepEqual(end(60 * MINUTE), [])
    const times = world.metrics.sampled('job_time')
    return times.reduce((sum, ms) => sum + ms, 0) / times.length
  }
  const learned = meanMs(true)
  const blind = meanMs(false)
  t.true(learned < 0.7 * blind, `${learned} ms with what was learned, ${blind} ms without`)
})
