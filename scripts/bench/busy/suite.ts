/** The benchmark's named cases, and the table and plot of their results. */
import { table } from '../../../node/app/format/table.ts'
import { processOutput } from '../../../node/app/terminal/output.ts'
import { linePlot } from '../../../testnet/report/line.ts'
import { mean, meanInterval } from '../../../testnet/sim/math/statistics.ts'
import type { Case } from './case.ts'
import type { Values } from './run.ts'

/** One run, as it is printed and saved. */
export interface Result {
  name: string
  spec: Case
  seed: number
  values: Values
}

const TABLE = { single: '', gangs: 'gang=4', cheap: 'cheap=0.05 load=0.02 age=0 minutes=30' }
const VARIED = 'churn=ipfs-2023 mixed=1'
/** The times for each number of providers. A larger network has enough jobs in less time, and its gossip costs more. */
const SIZES = {
  100: 'minutes=30',
  300: 'minutes=20',
  1000: 'minutes=10',
  3000: 'age=9.75 settle=0.25 minutes=2',
  10000: 'age=9.75 settle=0.25 minutes=0.5'
}
const COLUMNS = [
  'sentKBps',
  'withDialsKBps',
  'busiestKBps',
  'utilization',
  'waitMeanS',
  'waitMaxS',
  'cheapShare',
  'cpuSPerMinute'
]

export const SUITE = [
  ...Object.entries(TABLE).map(([name, words]) => ({
    name: `table/${name}`,
    words: `providers=1000 ${words}`,
    seeds: 5
  })),
  // Long enough to show whether a gang or a job for the rare GPU starves.
  { name: 'waits', words: `providers=300 ${VARIED} gang=4 minutes=120`, seeds: 1 },
  ...Object.entries(SIZES).flatMap(([providers, times]) => [
    { name: `scale/idle/${providers}`, words: `providers=${providers} ${VARIED} load=0 minutes=20`, seeds: 1 },
    { name: `scale/busy/${providers}`, words: `providers=${providers} ${VARIED} ${times}`, seeds: 1 }
  ])
]

export function round(value: number): number {
  return Number(value.toPrecision(3))
}

/** The runs of each case. Different parameters are never averaged: the latest ones replace the others. */
function byCase(results: readonly Result[]): Array<[string, Result[]]> {
  return [...Map.groupBy(results, ({ name }) => name)].map(([name, runs]) => {
    const latest = runs.filter(({ spec }) => JSON.stringify(spec) === JSON.stringify(runs.at(-1)?.spec))
    return [name, [...new Map(latest.map((run) => [run.seed, run])).values()]]
  })
}

function valuesOf(runs: readonly Result[], metric: string): number[] {
  return runs.flatMap(({ values }) => values[metric] ?? [])
}

/** Means over seeds, with 95% intervals. A case in `baseline` gets a second row, with the ratios of the means. */
export function tableOf(results: readonly Result[], baseline: readonly Result[]): string {
  const before = new Map(byCase(baseline))
  const rows = byCase(results).flatMap(([name, runs]) => {
    const cells = COLUMNS.map((metric) => {
      const { value, high, n } = meanInterval(valuesOf(runs, metric))
      return n === 0 ? '' : `${round(value)}${n > 1 ? ` ± ${Number((high - value).toPrecision(2))}` : ''}`
    })
    const row = [name, String(runs.length), ...cells]
    const others = before.get(name)
    if (others === undefined) return [row]
    const ratios = COLUMNS.map((metric) => {
      // Waits grow with the length of a run, and a baseline's runs may be shorter.
      const ratio = mean(valuesOf(runs, metric)) / mean(valuesOf(others, metric))
      return Number.isFinite(ratio) && !metric.startsWith('wait') ? `${round(ratio)}×` : ''
    })
    return [row, ['  over the baseline', String(others.length), ...ratios]]
  })
  const columns = ['case', 'seeds', ...COLUMNS].map((head) => ({ head }))
  return table(processOutput(false).out, columns, rows)
}

/** The cost per node over the size of the network, as SVG. */
export function plotOf(results: readonly Result[], baseline: readonly Result[]): string {
  const lineOf = (name: string, curve: string, source: readonly Result[]) => {
    const points = byCase(source.filter((result) => result.name.startsWith(`scale/${curve}/`))).map(([, runs]) => ({
      x: runs[0]?.spec.providers ?? 0,
      y: mean(valuesOf(runs, 'sentKBps'))
    }))
    return points.length === 0 ? [] : [{ name, points: points.sort((a, b) => a.x - b.x) }]
  }
  const lines = [
    ...lineOf('20% backlog', 'busy', results),
    ...lineOf('idle', 'idle', results),
    ...lineOf('20% backlog, baseline', 'busy', baseline)
  ]
  if (lines.length === 0) throw new Error('there is nothing to plot: run the part `scale` first')
  return linePlot({ name: 'Traffic per node', xName: 'providers', yName: 'kB/s sent per node', xKind: 'log', lines })
}
