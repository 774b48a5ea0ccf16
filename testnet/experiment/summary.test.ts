import test from 'ava'
import type { DistributionValue, MetricValues } from '../sim/metrics/values.ts'
import type { Cell } from './cells.ts'
import { compareCells } from './difference.ts'
import type { RunOutcome } from './outcome.ts'
import { ScenarioSchema } from './schema.ts'
import { type Measurements, summarize, unmeasuredSeries } from './summary.ts'
import { withInterval } from './table.ts'
import { metricsCsvLines } from './metrics-csv.ts'

const file = ScenarioSchema.parse({ name: 'x', phases: { measure: '1h' }, population: 3, workload: {} })
const cell: Cell = { index: 0, parameters: {}, file }

function distribution(value: number): DistributionValue {
  const all = {
    min: value,
    max: value,
    p5: value,
    p25: value,
    p50: value,
    p75: value,
    p90: value,
    p95: value,
    p99: value
  }
  return { n: 2, sum: 2 * value, mean: value, ...all, cdf: [[value, 1]] }
}

function outcome(rep: number, latency: number, success: number | null, more: Partial<RunOutcome> = {}): RunOutcome {
  const metrics: MetricValues = {
    counters: { lookups: 10 * (rep + 1) },
    distributions: { lookup_latency: distribution(latency) },
    series: {
      nodes_online: {
        bucketMs: 1000,
        points: [
          [0, 1],
          [1000, 3],
          [2000, 5]
        ]
      }
    },
    ratios: { lookup_success: success }
  }
  const rest = {
    traceHash: 'f',
    scheduleHash: 's',
    events: 5,
    endedMs: 3000,
    partial: false,
    violations: [],
    ends: {},
    wallMs: 1,
    cpuMs: 1
  }
  return { cell: 0, rep, seed: rep + 7, metrics, ...rest, ...more }
}

const summary = (outcomes: RunOutcome[], planned = outcomes.length): Measurements =>
  summarize({ name: 'x' }, [cell], outcomes, planned, () => 1000)
const row = ({ cells }: Measurements, metric: string, statistic: string) =>
  cells[0]?.rows.find((each) => each.metric === metric && each.statistic === statistic)

test("means have Student's t interval over runs, and means of series are those of the measured phase", (t) => {
  const values = [10, 12, 14, 10, 12, 14]
  const made = summary(values.map((value, rep) => outcome(rep, value, 1)))
  const latency = row(made, 'lookup_latency', 'mean')
  // Variance 3.2, 6 runs, t = 2.571: 2.571 * sqrt(3.2 / 6) = 1.8776.
  t.like(latency, { value: 12, n: 6, values, unit: 'ms', least: 10, most: 14 })
  t.true(Math.abs((latency?.high ?? 0) - 12 - 1.8776) < 1e-3)
  t.is(row(made, 'nodes_online', 'mean')?.value, 4)
  t.is(row(made, 'lookups', 'value')?.value, 35)
  t.like(made, { partial: false, runs: { planned: 6, finished: 6 }, events: 30 })
})

test('fewer than six runs show their range and no interval', (t) => {
  const outcomes = [10, 12, 14].map((value, rep) => outcome(rep, value, 1))
  const latency = row(summary(outcomes), 'lookup_latency', 'mean')
  t.like(latency, { value: 12, low: null, high: null, least: 10, most: 14 })
  t.is(latency && withInterval(latency), '12 (10 to 14)')
})

test('a ratio that is 1 in all runs has a bound that follows from the number of trials', (t) => {
  const success = row(summary([0, 1, 2].map((rep) => outcome(rep, 10, 1))), 'lookup_success', 'value')
  // 10 + 20 + 30 look-ups, none of which failed: less than 3 of 60 do.
  t.like(success, { value: 1, bound: 0.05 })
  t.is(success && withInterval(success), '1 (> 0.95)')
  t.is(success && withInterval({ ...success, bound: 1.94e-5 }), '1 (> 0.99998)')
  t.is(row(summary([outcome(0, 10, 0.5)]), 'lookup_success', 'value')?.bound, undefined)
  t.is(row(summary([outcome(0, 10, 1)]), 'lookup_latency', 'mean')?.bound, undefined)
})

test('a series without a value in the measured phase is named', (t) => {
  const outcomes = [outcome(0, 10, 1), outcome(1, 12, 1)]
  const from = (ms: number): Measurements => summarize({ name: 'x' }, [cell], outcomes, 2, () => ms)
  t.deepEqual(unmeasuredSeries(from(2000), outcomes), [])
  t.deepEqual(unmeasuredSeries(from(2001), outcomes), ['nodes_online'])
  t.deepEqual(unmeasuredSeries(from(2001), [outcome(0, 10, 1, { partial: true })]), [])
})

test('runs without a value are left out of the mean, and a single run has no interval', (t) => {
  const made = summary([outcome(0, 10, null), outcome(1, 12, 0.5)])
  t.like(row(made, 'lookup_success', 'value'), { value: 0.5, n: 1, low: null, high: null, values: [null, 0.5] })
})

test('missing and stopped runs make a summary partial', (t) => {
  t.true(summary([outcome(0, 1, 1)], 2).partial)
  t.true(summary([outcome(0, 1, 1, { partial: true })]).partial)
})

test('metrics.csv has a line for every value, and only values of series have a time', (t) => {
  const lines = [...metricsCsvLines([outcome(1, 10, 0.5)], () => 1000, [])]
  t.is(lines[0], 'cell,rep,t,metric,value,seed')
  t.true(lines.includes('0,1,,lookup_success,0.5,8'))
  t.true(lines.includes('0,1,,lookup_latency.p95,10,8'))
  t.true(lines.includes('0,1,2,nodes_online,5,8'))
  t.false(lines.some((line) => line.includes('nodes_online.')))
  t.true(lines.every((line) => line.split(',').length === 6))
})

test('metrics.csv says the seed and the swept values of each line', (t) => {
  const cells = [{ parameters: { 'protocol.kad.k': 8, churn: 'weibull(0.6, 3h)' } }]
  const lines = [...metricsCsvLines([outcome(1, 10, 0.5)], () => 1000, cells)]
  t.is(lines[0], 'cell,rep,t,metric,value,seed,protocol.kad.k,churn')
  t.true(lines.includes('0,1,,lookup_success,0.5,8,8,"weibull(0.6, 3h)"'), lines[1])
})

test('differences are B minus A of runs with the same seed', (t) => {
  const a = summary([outcome(0, 10, 1), outcome(1, 20, 1), outcome(2, 30, 1)]).cells[0]
  const b = summary([outcome(1, 21, 1), outcome(2, 32, 1), outcome(3, 99, 1)]).cells[0]
  if (a === undefined || b === undefined) return t.fail()
  const { seeds, rows } = compareCells(a, b)
  t.deepEqual(seeds, [8, 9])
  const latency = rows.find(({ metric, statistic }) => metric === 'lookup_latency' && statistic === 'mean')
  const range = { low: null, high: null, least: 1, most: 2 }
  t.like(latency, { a: 25, b: 26.5, difference: 1.5, n: 2, ...range, isClear: false, verdict: '' })
  t.throws(() => compareCells(a, { ...b, seeds: [1, 2, 3] }), { message: /no seed in common/ })
})

test('a clear difference says which cell is better, as the metric defines it', (t) => {
  const cells = [
    summary([0, 1, 2, 3, 4, 5].map((rep) => outcome(rep, 10 + rep, 0.5 + rep / 100))).cells[0],
    summary([0, 1, 2, 3, 4, 5].map((rep) => outcome(rep, 20 + rep, 0.9 + rep / 100))).cells[0]
  ] as const
  if (cells[0] === undefined || cells[1] === undefined) return t.fail()
  const verdict = (metric: string): string | undefined =>
    compareCells(cells[0] as never, cells[1] as never).rows.find(
      (each) => each.metric === metric && each.statistic !== 'n'
    )?.verdict
  t.is(verdict('lookup_latency'), 'A better')
  t.is(verdict('lookup_success'), 'B better')
})
