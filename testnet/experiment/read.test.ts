import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import test from 'ava'
import { KAD_NETWORKS } from '../sim/scenario/kad-networks.ts'
import { nodeCount } from '../sim/scenario/scenario.ts'
import { TEMPLATE } from '../cli/sim/init.ts'
import { cellsOf, readScenario, seedsOf } from './read.ts'
import { resolveScenario } from './resolve.ts'
import type { ScenarioFile } from './schema.ts'
import { longJobsWarning } from './warnings.ts'

const SCENARIOS = join(import.meta.dirname, '..', 'scenarios')
const folder = mkdtempSync(join(tmpdir(), 'swarm-scenario-'))
test.after.always(() => rmSync(folder, { recursive: true }))

/** A small scenario. Its lines are 1 name, 2 phases, 3 population, 4 workload, then `more`. */
const small = (more = '', population = '10'): string =>
  `name: small\nphases: {init: 1m, transition: 2m, measure: 1.5h}\npopulation: ${population}\nworkload: {lookups: {every: 5 min}}\n${more}`

/** A small scenario with providers and jobs. */
const withJobs = (more: string): string =>
  small('', '[{class: a, count: 3, gpu: "A100:80GB:1"}]').replace(
    'lookups: {every: 5 min}',
    `jobs: {every: 1h, duration: 1h${more}}`
  )

let files = 0
function file(text: string, name = `${files++}.yaml`): string {
  const path = join(folder, name)
  writeFileSync(path, text)
  return path
}

function resolved(text: string): ReturnType<typeof resolveScenario>['scenario'] {
  const read = readScenario(file(text))
  return resolveScenario(read.file, read.folder, read.at).scenario
}

test('a DHT can be like that of a named network, with some values of its own', (t) => {
  const { kad } = resolved(small('protocol: {kad: {like: ipfs-2022, k: 8}}')).protocol
  t.deepEqual(kad, { ...KAD_NETWORKS['ipfs-2022'], k: 8 })
  t.is(resolved(small('protocol: {kad: {like: ipfs-2022, resiliency: all}}')).protocol.kad.resiliency, Infinity)
  t.deepEqual(resolved(small('protocol: {kad: {resiliency: 3}}')).protocol.kad, { resiliency: 3 })
  t.throws(() => resolved(small('protocol: {kad: {like: bitcoin}}')), { message: /like.* use ipfs-2022/ })
})

test('units become ms, bytes and bytes per ms, and missing fields get their defaults', (t) => {
  const { phases, population, network, workload, protocol } = resolved(
    small(
      'network: {loss: 0.5%}\nprotocol: {gossip: {idontwant: never, heartbeat: 700ms}}',
      '[{class: a, count: 3, bandwidth: {up: 8Mbit, down: 1Gbit/s}, region: europe, gpu: "A100:80GB:2", price: 0.5}]'
    )
  )
  t.deepEqual(phases, { initMs: 60_000, transitionMs: 120_000, measureMs: 5_400_000 })
  const [only] = population
  t.like(only, {
    name: 'a',
    count: 3,
    upBytesPerMs: 1000,
    downBytesPerMs: 125_000,
    region: 2,
    nat: 'public',
    churn: -1
  })
  t.like(only?.gpu, { model: 'a100', units: 2, microPerGpuHour: 500_000 })
  t.deepEqual(network, { latency: { type: 'regions8', jitter: 0.1 }, loss: 0.005 })
  t.deepEqual(workload, { lookups: { everyMs: 300_000 } })
  t.deepEqual(protocol, { kad: {}, gossip: { idontwantBytes: Infinity, heartbeatMs: 700 } })
})

test('programs differ in speed if the scenario says how, and requesters learn unless told otherwise', (t) => {
  const jobs = (more: string): string =>
    `name: s\nphases: {measure: 1h}\npopulation: 3\nworkload: {jobs: {every: 1m, duration: 1h${more}}}`
  const { workload } = resolved(jobs(', speeds: {families: 8}'))
  t.deepEqual(workload.jobs?.speeds, { families: 8, providerSpread: 0.3, learns: true })
  t.false('speeds' in (resolved(jobs('')).workload.jobs ?? {}))
  t.throws(() => resolved(jobs(', speeds: {families: [{name: resnet, speeds: {K80: 0}}]}')), { message: /K80/ })
})

test('churn can be a named model, a scaled one or distributions, and classes with the same churn share one entry', (t) => {
  const classes = `
  - {class: a, count: 5, churn: ipfs-2022}
  - {class: b, count: 5, churn: {model: ipfs-2022, scale: 0.5}}
  - {class: c, count: 5, churn: {on: "weibull(0.5, 2h)", off: "exponential(1h)", stable: 25%, returns: 0.5}}
  - {class: d, count: 5, churn: ipfs-2022}
  - {class: e, count: 5}`
  const { churn, population } = resolved(small('', classes))
  t.deepEqual(
    population.map((each) => each.churn),
    [0, 1, 2, 0, -1]
  )
  const models = churn.map((spec) => (spec.type === 'model' ? spec.model : undefined))
  const [whole, half, free] = models
  t.is((half?.classes[1]?.on?.mean ?? 0) * 2, whole?.classes[1]?.on?.mean ?? -1)
  t.deepEqual(
    free?.classes.map(({ name, share }) => [name, share]),
    [
      ['stable', 0.25],
      ['node', 0.75]
    ]
  )
  // The mean of weibull(0.5, 2h) is 2 h times gamma(3), which is 2.
  t.true(Math.abs((free?.classes[1]?.on?.mean ?? 0) - 4 * 3_600_000) < 1)
})

test('a class can be behind routers of one kind or of several', (t) => {
  const classes = `
  - {class: cloud, count: 1, relays: 8Mbit}
  - {class: hotel, count: 1, nat: blocked}
  - {class: home, count: 10, nat: {easy: 70%, hard: 0.3}}`
  const [cloud, hotel, home] = resolved(small('', classes)).population
  t.like(cloud, { nat: 'public', relayBytesPerMs: 1000 })
  t.is(hotel?.nat, 'blocked')
  t.deepEqual(home?.nat, { public: 0, easy: 0.7, hard: 0.3, blocked: 0 })
})

for (const [what, text, message] of [
  [
    'a mix that is not whole',
    small('', '[{class: home, count: 10, nat: {easy: 70%, hard: 20%}}]'),
    /:3: population\.0\.nat: .* use parts that are 100% together/
  ],
  ['a wrong unit', small().replace('2m', '2x'), /:2: phases\.transition: "2x" is not accepted; use a time from 0ms/],
  ['out of range', small('', '0'), /:3: population: 0 is not accepted; use a whole number from 1 to 2000000/],
  [
    'an unknown field',
    small('protocol:\n  kad: {k: 8, alhpa: 3}'),
    /:6: protocol\.kad\.alhpa: .* did you mean alpha\?/
  ],
  [
    'inside of alternatives',
    small('churn: {model: ipfs-2022, scale: 0}'),
    /:5: churn\.scale: 0 is not accepted; use a number from 0\.001/
  ],
  ['no model', small('churn: ipfs-1999'), /:5: churn: "ipfs-1999" is not accepted; use none, ipfs-20\d\d/],
  [
    'a missing field',
    small('faults:\n  - {kind: partition, at: 1h, part: 20%}'),
    /:6: faults\.0\.for: nothing is not accepted; use a time/
  ],
  [
    'a part above 1',
    small('network: {loss: 150%}'),
    /:5: network\.loss: "150%" is not accepted; use a fraction from 0 to 1/
  ],
  [
    'most below least',
    small('network: {latency: {type: uniform, least: 9ms, most: 5ms}}'),
    /latency\.most: 5ms .* at least 9ms/
  ],
  ['no such file', small('churn: trace:gone.csv'), /:5: churn: .*gone\.csv cannot be read \(ENOENT\)/],
  ['two kinds of GPU', small('', '[{class: a, count: 1, gpu: "A100:80GB:1,H100:80GB:1"}]'), /:3: population\.0\.gpu: /],
  [
    'a fault after the end',
    small('faults: [{kind: mass-leave, at: 2h, part: 10%}]'),
    /:5: faults\.0\.at: 2h is not accepted; use a time before the run's end, 5580 s/
  ],
  [
    'an attack on jobs that are not there',
    small('adversary: [{kind: liar, part: 10%}]'),
    /:5: adversary\.0: a liar has no effect without jobs/
  ],
  [
    'jobs without GPUs',
    small().replace('lookups: {every: 5 min}', 'jobs: {every: 1h, duration: 1h}'),
    /:4: workload\.jobs: no node offers GPUs; .* gpu: A100:80GB:1/
  ],
  [
    'jobs that are too large for all',
    withJobs(', nodes: 4'),
    /:4: workload\.jobs\.nodes: 4 is not accepted; 3 nodes offer GPUs/
  ],
  [
    'prices that would not move before the end',
    withJobs('').replace('workload', 'prices: {every: 1h}\nworkload'),
    /:4: prices\.every: 1h is too long for this run; use at most 2760 s, or measure for longer/
  ],
  [
    'an exchange of a single member',
    withJobs(', exchange: {size: 1MB, every: 1s}'),
    /:4: workload\.jobs\.exchange: a job on one node exchanges nothing; set workload\.jobs\.nodes/
  ],
  [
    'an exchange over unlimited lines',
    withJobs(', nodes: 2, exchange: {size: 1MB, every: 1s}'),
    /:4: workload\.jobs\.exchange: it takes no time, .* like bandwidth: 1Gbit/
  ],
  [
    'a churn for all that no class has',
    small('churn: ipfs-2022', '[{class: a, count: 3, churn: none}]'),
    /:5: churn: every class defines its own churn; use population\.a\.churn/
  ],
  [
    'a distribution without its times',
    small('churn: weibull'),
    /:5: churn: "weibull" .* \{on: "weibull\(0\.608, 3\.66h\)"/
  ],
  [
    'a distribution without a mean',
    small('churn: {on: "lognormal(1h, 40)", off: "exponential(1h)"}'),
    /:5: churn\.on: "lognormal\(1h, 40\)" is not accepted; use a distribution with a mean of at most 100000d/
  ],
  ['no YAML', 'name: [', /:1: invalid YAML/],
  ['no map', '- 1', /a map of fields is expected, like/]
] as const) {
  test(`a mistake is reported with file, line and field: ${what}`, (t) => {
    t.throws(() => cellsOf(readScenario(file(text))), { name: 'UsageError', message })
  })
}

test('traces, matrices and arrivals are read relative to the scenario, and mistakes in them are reported with their line', (t) => {
  file('a,0,10\nb,5,20\n', 'trace.csv')
  file('0 100\n# a remark\n80 0\n', 'rtt.txt')
  file('arrival_s\n1\n2.5\n', 'jobs.txt')
  const jobs = '{trace: jobs.txt, duration: 1h}'
  const text = small(
    'churn: trace:trace.csv\nnetwork: {latency: {type: matrix, file: rtt.txt, of: rtt}}',
    '[{class: gpu, count: 2, gpu: "A100:80GB:1"}]'
  )
  const scenario = resolved(text.replace('{lookups: {every: 5 min}}', `{jobs: ${jobs}}`))
  t.is(scenario.churn[0]?.type, 'trace')
  t.deepEqual(scenario.network.latency, {
    type: 'matrix',
    jitter: 0.1,
    delaysMs: [
      [0, 50],
      [40, 0]
    ]
  })
  t.deepEqual(
    scenario.workload.jobs?.trace?.jobs.map(({ atMs }) => atMs),
    [1000, 2500]
  )
  file('a,0,10\na,5,20\n', 'overlap.csv')
  t.throws(() => resolved(small('churn: trace:overlap.csv')), {
    message: /overlap\.csv, line 2: node a: this time overlaps that of line 1/
  })
  file('0 1\n2\n', 'uneven.txt')
  const uneven = small('network: {latency: {type: matrix, file: uneven.txt}}')
  t.throws(() => resolved(uneven), { message: /uneven\.txt, line 2: 1 values where 2 are expected/ })
})

test('a trace with too few places, or one that ends before the run, is refused with its line', (t) => {
  file('a,0,9000\nb,5,20\n', 'two.csv')
  const cells = (text: string): unknown => cellsOf(readScenario(file(text)))
  t.notThrows(() => cells(small('churn: trace:two.csv', '2')))
  t.throws(() => cells(small('churn: trace:two.csv')), { message: /:5: churn: it has 2 slots for 10 nodes/ })
  const long = small('', '[{class: a, count: 2, churn: "trace:two.csv"}]').replace('1.5h', '3h')
  t.throws(() => cells(long), { message: /:3: population\.0\.churn: it covers 9000 s of a run of 10980 s/ })
})

test('seeds come from the file or the flag, and a wrong flag is refused', (t) => {
  const { file: content } = readScenario(file(small('seed: 7\nreplications: 2')))
  t.deepEqual(seedsOf({ file: content }, undefined), [7, 8])
  t.deepEqual(seedsOf({ file: content }, '0..3'), [0, 1, 2, 3])
  t.deepEqual(seedsOf({ file: content }, '5,1..2'), [5, 1, 2])
  for (const wrong of ['', '3..1', '1,1', 'a', '-1']) {
    t.throws(() => seedsOf({ file: content }, wrong), { message: /--seeds: '.*' is not accepted/ })
  }
})

for (const path of [...globSync('*.yaml', { cwd: SCENARIOS }).map((name) => join(SCENARIOS, name)), TEMPLATE]) {
  test(`${basename(path)} can be run`, (t) => {
    const read = readScenario(path)
    const cells = cellsOf(read)
    t.true(cells.length >= 1)
    const { scenario } = resolveScenario(cells[0]?.file ?? read.file, read.folder, read.at)
    t.true(nodeCount(scenario) > 0)
    t.is(longJobsWarning(scenario), undefined)
    if (path !== TEMPLATE)
      t.is(`${scenario.name}.yaml`, basename(path), 'the folder of its results has the name of the file')
  })
}

test('a sweep may compare an exchange with cells where it takes no time', (t) => {
  const text = withJobs(', exchange: {size: 1MB, every: 1s}').replace('count: 3', 'count: 3, bandwidth: 1Gbit')
  t.is(cellsOf(readScenario(file(`${text}sweep: {workload.jobs.nodes: [1, 2]}`))).length, 2)
})

test('providers, jobs and prices of the template can be used as they are', (t) => {
  const fields =
    '- class: provider|  (count|gpu|price|bandwidth|churn): |jobs:|  (every|nodes|exchange|duration): |prices: '
  const text = readFileSync(TEMPLATE, 'utf8').replaceAll(new RegExp(`^( *)# (?=${fields})`, 'gm'), '$1')
  const { scenario } = resolveScenario(cellsOf(readScenario(file(text)))[0]?.file as ScenarioFile, folder, String)
  t.truthy(scenario.prices)
  t.truthy(scenario.workload.jobs?.exchange)
  t.is(scenario.population.length, 2)
})

test('a comma for the point is refused with an example of what is accepted', (t) => {
  t.throws(() => resolved(small('network: {loss: "0,1%"}')), {
    message:
      /:5: network\.loss: "0,1%" is not accepted; use a fraction from 0 to 1, or a percentage, like 0\.15 or 15%$/
  })
  t.throws(() => resolved(small('network: {loss: 0,1}')), {
    message: /:5: network\.1: a comma ends a value; write numbers with a point, like 1\.5$/
  })
})
