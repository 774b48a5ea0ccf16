import test from 'ava'
import { Purpose, Stream } from './random.ts'
import {
  ksDistance,
  leastSignificantDifference,
  mean,
  meanInterval,
  quantile,
  tQuantile95,
  variance
} from './statistics.ts'

const near = (a: number, b: number, by = 1e-3): boolean => Math.abs(a - b) < by

test('mean, variance, interval and quantiles agree with values from textbooks', (t) => {
  const values = [2, 4, 4, 4, 5, 5, 7, 9]
  t.true(near(variance(values), 4.5714))
  const { value, low, high, n } = meanInterval(values)
  t.true(value === 5 && n === 8 && near(low, 3.2125) && near(high, 6.7875), `${low} ${high}`)
  t.deepEqual([quantile([1, 2, 3, 4], 0.5), quantile([1, 2, 3, 4], 0.25), quantile([1], 0.9)], [2.5, 1.75, 1])
  t.true(Number.isNaN(meanInterval([3]).low) && Number.isNaN(quantile([], 0.5)))
})

test('a 95 % interval contains the true mean in about 95 of 100 samples', (t) => {
  const seed = Number(process.env['SWARM_SEED'] ?? 1)
  t.log(`seed ${seed}`)
  const stream = new Stream(seed, Purpose.protocol)
  let held = 0
  for (let i = 0; i < 2000; i++) {
    const { low, high } = meanInterval(Array.from({ length: 10 }, () => 7 + stream.normal()))
    if (low <= 7 && 7 <= high) held++
  }
  t.true(held > 1860 && held < 1940, `${held} of 2000`)
})

test('two of many cells seldom differ by more than the least clear difference if nothing but chance separates them', (t) => {
  const stream = new Stream(11, Purpose.protocol)
  let clear = 0
  for (let i = 0; i < 1000; i++) {
    // Runs differ much, and their cells little.
    const ofRun = Array.from({ length: 4 }, () => 100 * stream.normal())
    const cells = Array.from({ length: 6 }, () => ofRun.map((value) => value + stream.normal()))
    const difference = Math.abs(mean(cells[0] as number[]) - mean(cells[1] as number[]))
    if (difference > (leastSignificantDifference(cells) ?? 0)) clear++
  }
  t.true(clear > 30 && clear < 70, `${clear} of 1000`)
  t.is(leastSignificantDifference([[1], [2]]), undefined)
  t.is(leastSignificantDifference([[1, 2, 3]]), undefined)
  t.is(
    leastSignificantDifference([
      [1, 2],
      [1, 2]
    ]),
    0
  )
})

test('t quantiles and KS distance agree with known values', (t) => {
  t.true(tQuantile95(9) === 2.262 && near(tQuantile95(100), 1.984, 1e-3) && Number.isNaN(tQuantile95(0)))
  t.true(
    near(
      ksDistance([0.25, 0.5, 0.75, 1], (x) => x),
      0.25
    )
  )
})
