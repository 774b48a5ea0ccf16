/** Ray jobs that replace lost workers, grow and shrink. */
import test from 'ava'
import { createRng } from '../../rng.ts'
import { outage, PEERS, runLongJob } from './_runs.ts'
import { hash, ONE_SEED, SEEDS, Totals } from '../_seeds.ts'
import { simulatePaid } from '../payment/run.ts'
import { drawPaidScenario } from '../payment/scenario.ts'
import { simulate } from '../run.ts'
import { drawScenario, type JobPlan, pick, type Scenario, type NodePlan, providerSettings } from '../scenario.ts'
import { poolNode, scenarioWith } from '../pool-scenario.ts'
import { DEFAULT_TERM_MS } from '../../limits.ts'
import { jobOf, runPaid } from '../payment/_runs.ts'
import { EPOCH_AT } from '../clock.ts'

const RANGE = { nodes: 1, maxNodes: 3 }
const CONTINUED = { cause: 'succeeded', starts: 1 }
/** The demand changes every 100 s. */
const demandOf = (...counts: number[]) => counts.map((nodes, at) => ({ atMs: at * 100_000, nodes }))

test('a lost worker is replaced without a restart, and the newcomer returns its files', (t) => {
  const needs = { minNodes: 1 }
  const { worker } = runLongJob(t, { needs })
  const faults = outage(worker, PEERS, 20_000, 800_000)
  const run = runLongJob(t, { needs, faults })
  t.like(run, { ...CONTINUED, outputs: 2 })
  t.true(run.timeOf('job:member-joined') < 45)
})

test('a lost worker joins again once its link is back, and the files of each stay arrive', (t) => {
  const needs = { nodes: 4, minNodes: 1 }
  const { worker } = runLongJob(t, { needs })
  const faults = [20_000, 200_000].flatMap((atMs) => outage(worker, PEERS, atMs, 30_000))
  const run = runLongJob(t, { needs, faults })
  t.like(run, { ...CONTINUED, outputs: 6 })
  t.deepEqual(run.peersOf('job:member-joined'), [worker, worker])
})

test('a range grows only with demand, and only to its maximum', (t) => {
  for (const [nodes, outputs] of new Map([
    [0, 1],
    [2, 2],
    [9, 3]
  ]))
    t.like(runLongJob(t, { needs: RANGE, demand: demandOf(nodes) }), { ...CONTINUED, outputs })
})

test('a range returns idle workers, and gets the same providers back', (t) => {
  const run = runLongJob(t, { needs: { ...RANGE, maxNodes: 4 }, demand: demandOf(4, 1, 4, 2) })
  t.like(run, { ...CONTINUED, outputs: 2 })
  t.is(run.peersOf('job:member-joined').length, 6)
  t.is(run.peersOf('job:member-returned').length, 5)
  t.deepEqual(run.peersOf('job:member-lost'), [])
})

test('a range adds a provider that leaves before its lead only if it can lose one, and says so', (t) => {
  const job = { demand: demandOf(2), needs: { ...RANGE, termMs: DEFAULT_TERM_MS } }
  const hours = { leasesEndAt: EPOCH_AT + 7_200_000 }
  const { lead, outputs } = runLongJob(t, { ...job, settings: () => hours })
  t.is(outputs, 2)
  const settings = (peer: string) => (peer === lead ? {} : hours)
  const alone = runLongJob(t, { ...job, settings })
  t.deepEqual([alone.outputs, alone.peersOf('job:member-passed-over').length], [1, 1])
  t.is(runLongJob(t, { ...job, settings, needs: { ...job.needs, minNodes: 1 } }).outputs, 2)
})

test('a range does not grow while a job waits for its GPUs, but replaces a lost worker', (t) => {
  const job = { needs: { ...RANGE, minNodes: 1 }, demand: demandOf(2, 3) }
  const { lead: peer, peersOf } = runLongJob(t, job)
  const delayed = runLongJob(t, { ...job, rival: { peer, untilMs: 200_000 } })
  t.true(delayed.outputs === 3 && delayed.timeOf('job:member-added') > 200)
  const faults = outage(String(peersOf('job:member-added')[0]), PEERS, 150_000, 700_000)
  t.is(runLongJob(t, { ...job, faults, rival: { peer, untilMs: 500_000 } }).peersOf('job:member-added').length, 2)
})

test('a range grows only within its audience', (t) => {
  const spec = { only: [{ label: '--only', names: [], peers: ['p1', 'p2'] }] }
  const run = runLongJob(t, { needs: RANGE, spec, demand: demandOf(3) })
  t.deepEqual([run.lead, ...run.peersOf('job:member-added')].sort(), ['p1', 'p2'])
})

test('a range waits for an added worker, ends with its loss, and ignores one that never joined', (t) => {
  const job = { needs: RANGE, demand: demandOf(2) }
  const { peersOf, timeOf } = runLongJob(t, job)
  const cut = (atMs: number, forMs: number) =>
    runLongJob(t, { ...job, faults: outage(String(peersOf('job:member-added')[0]), PEERS, atMs, forMs) })
  t.like(cut(30_000, 300_000), { ...CONTINUED, outputs: 2 })
  t.is(cut(30_000, 800_000).cause, 'provider-lost')
  t.like(cut(timeOf('job:member-added') * 1000 + 100, 800_000), { ...CONTINUED, outputs: 2 })
})

test('a range grows on a pool, also if its audience names only the pool', (t) => {
  const pool = poolNode(
    'pool',
    { max: 5, idleMs: 60_000, startTimeoutMs: 180_000 },
    { queueMs: 20_000, bootMs: 20_000 }
  )
  const spec = { only: [{ label: '--only', names: [], peers: ['pool'] }] }
  const scenario = scenarioWith(1, hash, [pool], [{ atMs: 5000, runMs: 120_000, needs: RANGE, spec }])
  scenario.jobs[0]!.demand = demandOf(9)
  const { problems, outputs, clusters } = simulate(1, { hash, faulty: false, scenario })
  t.deepEqual([problems, Object.values(outputs), clusters['pool']?.starts], [[], [3], 3])
})

test('the allowance of an added worker does not end the job', (t) => {
  // The lead is free, and the other provider is trusted for 200 s. Without minNodes it joins only near the end.
  const adapt = (node: NodePlan) =>
    node.self === 'p0' ? { ...node, settings: { ...providerSettings('p0', true), priceMicroPerGpuHour: 0 } } : node
  for (const minNodes of [0, 1]) {
    const job = { ...jobOf(100, 280_000, { ...RANGE, minNodes }), demand: demandOf(2) }
    const faults = outage('p1', PEERS, 0, 10_000)
    const { causes, receipts } = runPaid(t, [job], { providers: 2, adapt, faults, payer: { ceilingMicro: 20_000 } })
    t.deepEqual(
      [causes, receipts.map(({ cause }) => cause)],
      [['succeeded'], [minNodes === 0 ? 'succeeded' : 'unpaid']]
    )
  }
})

/** Makes a random scenario's first job a long one with changing demand, and adds outages. */
function withGrowth<S extends Scenario>(base: S): S {
  const rng = createRng(base.seed).fork('growth')
  const peers = base.nodes.map(({ self }) => self)
  const grow = (job: JobPlan): JobPlan => {
    const size = pick(rng, [RANGE, RANGE, { ...RANGE, minNodes: 1 }, { ...RANGE, nodes: 2 }, { nodes: 2, minNodes: 1 }])
    const needs = { ...job.spec.needs, perNode: false, sync: undefined, minNodes: 0, ...size }
    const limit = rng.below(4) === 0 && { maxCostMicro: 20_000 + rng.below(60_000) }
    return {
      ...job,
      stopAtMs: job.stopAtMs && rng.below(200_000),
      spec: {
        ...job.spec,
        ...limit,
        needs,
        dryRun: false,
        waitMs: 600_000,
        command: [String(100_000 + rng.below(140_000)), '0']
      },
      demand: Array.from({ length: 16 }, (_, at) => ({
        atMs: at * 20_000,
        nodes: at % 2 === 0 ? 2 + rng.below(3) : rng.below(2)
      }))
    }
  }
  const outages = Array.from({ length: 2 + rng.below(3) }, () =>
    outage(pick(rng, peers), peers, 20_000 + rng.below(150_000), 12_000 + rng.below(pick(rng, [15_000, 120_000])))
  )
  return {
    ...base,
    jobs: base.jobs
      .slice(0, 2)
      .map((job, at) => (at === 0 ? grow(job) : job))
      .map((job) => ({ ...job, spec: { ...job.spec, outlastsSilence: true } })),
    faults: [
      ...base.faults.map((fault) => (fault.type === 'crash' ? { ...fault, isNoticed: rng.below(2) === 0 } : fault)),
      ...outages.flat()
    ],
    healAtMs: Math.max(base.healAtMs, 200_000)
  }
}

const OPTIONS = { hash, faulty: true, keepLog: true }
const RUNS = {
  free: (seed: number) =>
    simulate(seed, {
      ...OPTIONS,
      scenario: withGrowth(drawScenario(seed, createRng(seed).fork('scenario'), true, hash))
    }),
  paid: (seed: number) => simulatePaid(withGrowth(drawPaidScenario(seed, true, hash)), OPTIONS)
}

test('seeds that once broke an invariant', (t) => {
  for (const seed of [252, 516, 1269, 1279]) t.deepEqual(RUNS.free(seed).problems, [])
  t.deepEqual(RUNS.paid(467).problems, [])
})

for (const [kind, run] of Object.entries(RUNS))
  test.serial(`all invariants hold for ${kind} jobs with growth, shrinking and outages`, (t) => {
    const totals = new Totals()
    const seen = new Map(
      ['member-joined', 'member-returned', 'member-lost', 'reachable'].map((what) => [`job:${what}`, 0])
    )
    const problems: string[] = []
    for (const seed of ONE_SEED === undefined ? Array.from({ length: SEEDS / 10 }, (_, at) => at) : [ONE_SEED]) {
      const report = run(seed)
      problems.push(...[...report.problems, ...report.convicted].map((problem) => `SWARM_SEED=${seed}: ${problem}`))
      totals.add(report)
      for (const { event } of report.log) if (seen.has(event)) seen.set(event, (seen.get(event) ?? 0) + 1)
    }
    t.log(`${String(totals)}; ${[...seen].join(' ')}`)
    t.deepEqual(problems, [])
    if (ONE_SEED === undefined) t.false([...seen.values()].includes(0))
  })
