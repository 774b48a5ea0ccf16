import test from 'ava'
import { type Cell, cellName, makeCells, type Sweep } from './cells.ts'
import { type ScenarioFile, ScenarioSchema } from './schema.ts'

const base: ScenarioFile = ScenarioSchema.parse({
  name: 'base',
  phases: { measure: '1h' },
  population: [
    { class: 'a', count: 5, churn: 'ipfs-2022' },
    { class: 'b', count: 5 }
  ],
  workload: { lookups: { every: '5m' } },
  adversary: [{ kind: 'liar', part: 0.1 }]
})

const cells = (sweep: Sweep, zip = false): Cell[] => makeCells(base, sweep, zip, (field) => `sweep.${field}`)

test('a sweep has a cell for every combination, and the last field varies fastest', (t) => {
  const made = cells([
    ['protocol.kad.k', [8, 20]],
    ['network.loss', ['0%', '1%']]
  ])
  t.deepEqual(made.map(cellName), ['k = 8, loss = 0%', 'k = 8, loss = 1%', 'k = 20, loss = 0%', 'k = 20, loss = 1%'])
  t.deepEqual(
    made.map(({ file }) => [file.protocol?.kad?.k, file.network?.loss]),
    [
      [8, '0%'],
      [8, '1%'],
      [20, '0%'],
      [20, '1%']
    ]
  )
  t.is(base.protocol, undefined, 'the base stays as it was')
})

test('zip takes lists side by side, and refuses lists of different lengths', (t) => {
  const made = cells(
    [
      ['protocol.kad.k', [8, 20]],
      ['network.loss', ['0%', '1%']]
    ],
    true
  )
  t.deepEqual(made.map(cellName), ['k = 8, loss = 0%', 'k = 20, loss = 1%'])
  const uneven: Sweep = [
    ['protocol.kad.k', [8, 20]],
    ['network.loss', ['0%']]
  ]
  t.throws(() => cells(uneven, true), { message: /sweep\.network\.loss: 1 values instead of 2/ })
})

test('an element of a list is named by class, kind or index, and a single word becomes the map that it is short for', (t) => {
  const [made] = cells(
    [
      ['population.a.churn.scale', [0.5]],
      ['population.1.count', [9]],
      ['adversary.liar.part', [0.3]],
      ['network.latency.jitter', [0]]
    ].slice(0, 3) as unknown as Sweep
  )
  t.like(made?.file, {
    population: { 0: { churn: { model: 'ipfs-2022', scale: 0.5 } }, 1: { count: 9 } },
    adversary: { 0: { part: 0.3 } }
  })
})

for (const [field, value, message] of [
  [
    'protocol.kad.k',
    500,
    /sweep\.protocol\.kad\.k: protocol\.kad\.k: 500 is not accepted; use a whole number from 1 to 256/
  ],
  ['protocol.kad.z', 5, /an existing field/],
  ['population.a.cuont', 5, /an existing field: count$/],
  ['population.c.count', 5, /no c; use one of a, b/],
  ['population', 50, /population: this is a list; use one of a, b, followed by a field/],
  ['name.length', 5, /name is "base" and has no field length/]
] as const) {
  test(`${field} = ${value} is refused, with the name of the field`, (t) => {
    t.throws(() => cells([[field, [value]]]), { name: 'UsageError', message })
  })
}

test('the name of a cell has as much of each path as it takes to tell the fields apart', (t) => {
  t.is(cellName({ parameters: { population: 1000, 'protocol.kad.k': 8 } }), 'population = 1000, k = 8')
  t.is(
    cellName({ parameters: { 'population.stable.count': 5, 'population.churny.count': 6 } }),
    'stable.count = 5, churny.count = 6'
  )
})
