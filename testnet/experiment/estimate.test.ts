import test from 'ava'
import { Purpose, Stream } from '../sim/math/random.ts'
import { ascending, mean, meanInterval, quantile } from '../sim/math/statistics.ts'
import { estimate, MIN_RUNS_FOR_INTERVAL } from './estimate.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)

/** The p95 of many runs with 200 look-ups each. */
function manyRuns(latency: () => number): number[] {
  const one = (): number => quantile(Array.from({ length: 200 }, latency).sort(ascending), 0.95)
  return Array.from({ length: 4_000 }, () => one())
}

/** Part of the experiments with so many runs whose interval has the true mean in it. */
function coverage(all: readonly number[], runs: number, stream: Stream): number {
  const truth = mean(all)
  const held = Array.from({ length: 4_000 }, () => {
    const values = Array.from({ length: runs }, () => all[stream.below(all.length)] as number)
    const { low, high } = meanInterval(values)
    return low <= truth && truth <= high ? 1 : 0
  })
  return mean(held)
}

test('intervals of a p95 over runs have the true mean in them nine times in ten, which those of three runs had not', (t) => {
  t.log(`seed ${seed}`)
  const stream = new Stream(seed, Purpose.probe)
  const smooth = manyRuns(() => stream.exponential())
  // One look-up in twenty waits for a time limit, so the p95 of a run jumps between a round trip and that.
  const jumping = manyRuns(() => (stream.uniform() < 0.048 ? 10_000 : 50))
  for (const runs of [MIN_RUNS_FOR_INTERVAL, 10, 20]) {
    const usual = coverage(smooth, runs, stream)
    const worst = coverage(jumping, runs, stream)
    t.log(`${runs} runs: ${usual}, and ${worst} if the p95 jumps`)
    t.true(usual > 0.92 && usual < 0.98)
    t.true(worst > 0.88)
  }
  t.true(coverage(jumping, 3, stream) < 0.8)
})

test('few runs have a range and no interval', (t) => {
  t.like(estimate([3, 1, 2]), { value: 2, low: null, high: null, least: 1, most: 3, n: 3 })
  t.like(estimate([3, 1, 2, 3, 1, 2]), { value: 2, least: 1, most: 3, n: 6 })
  t.true((estimate([3, 1, 2, 3, 1, 2]).low ?? 0) > 1)
})
