import test from 'ava'
import {
  type Bench,
  type Measurement,
  median,
  medianInterval,
  pickQuantile,
  quantile,
  meetsGoal,
  takeMeasurements
} from './bench.ts'

const spec = { name: 'x_ms', unit: 'ms', goal: 10, better: 'less' } as const

test('quantiles interpolate between ranks, and the order of the numbers does not matter', (t) => {
  t.is(median([3, 1, 2]), 2)
  t.is(median([4, 1, 2, 3]), 2.5)
  t.is(quantile([10, 0], 0.99), 9.9)
  t.is(quantile([7], 0.99), 7)
  t.true(Number.isNaN(median([])))
})

test('the interval of a median is that of the sign test', (t) => {
  const upTo = (n: number): number[] => Array.from({ length: n }, (_, at) => n - at)
  t.deepEqual(medianInterval(upTo(5)), [1, 5], 'five numbers are too few for a smaller interval')
  // Published tables of the sign test say: ranks 4 and 12 of 15, and ranks 6 and 16 of 21.
  t.deepEqual(medianInterval(upTo(15)), [4, 12])
  t.deepEqual(medianInterval(upTo(21)), [6, 16])
  t.true(Number.isNaN(medianInterval([])[0]))
})

test('a measurement is the median of its runs unless its bench has a `pick`, and it keeps all runs', async (t) => {
  const bench: Bench = {
    measurements: [spec, { ...spec, name: 'x_ms_p99', pick: pickQuantile(1) }],
    run: async () => ({ x_ms: [1, 5, 3], x_ms_p99: [1, 5, 3] })
  }
  const [mid, high] = await takeMeasurements(bench, () => {})
  t.like(mid, { name: 'x_ms', value: 3, runs: [1, 5, 3], reason: '' })
  t.like(high, { value: 5 })
})

test('if a bench fails or cannot run, each of its measurements has the reason', async (t) => {
  const failing: Bench = { measurements: [spec], run: () => Promise.reject(new Error('no device')) }
  t.like((await takeMeasurements(failing, () => {}))[0], { value: undefined, reason: 'no device' })
  t.like((await takeMeasurements({ ...failing, missing: () => 'root' }, () => {}))[0], {
    value: undefined,
    reason: 'needs root'
  })
})

test('whether a goal is reached depends on whether more or less is better', (t) => {
  const measurement: Measurement = { ...spec, runs: [10], value: 10, reason: '' }
  t.true(meetsGoal(measurement))
  t.false(meetsGoal({ ...measurement, value: 11 }))
  t.true(meetsGoal({ ...measurement, value: 11, better: 'more' }))
  t.is(meetsGoal({ ...measurement, value: undefined }), undefined)
  const { goal: _, ...baseline } = measurement
  t.is(meetsGoal(baseline), undefined)
})
