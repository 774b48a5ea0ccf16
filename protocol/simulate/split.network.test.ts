import test, { type ExecutionContext } from 'ava'
import { checkHistory, type LogLine } from '../checker/checker.ts'
import type { Split } from '../fit/split.ts'
import type { JobSpec } from '../job-spec.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import { createRng } from '../rng.ts'
import { hash, ONE_SEED, SEEDS } from './_seeds.ts'
import { runPaid, WALLET } from './payment/_runs.ts'
import { CURRENCY } from './payment/plan.ts'
import { simulate } from './run.ts'
import { drawScenario, type FaultPlan, type JobPlan, type Scenario, settingsOf, unitOf } from './scenario.ts'
import { jobIdOf } from '../job-id.ts'

/** About a 70 B model in 4 bits. */
const SPLIT: Split = {
  layers: 80,
  layerMib: 540,
  memberMib: 1024,
  firstMib: 600,
  lastMib: 900,
  data: 'model',
  firstHasData: true,
  smaller: [
    { label: 'Q2_K', totalMib: 28_000 },
    { label: 'Q3_K_M', totalMib: 36_000 },
    { label: 'Q4_0', totalMib: 42_000 }
  ]
}
const MODEL_BYTES = 40 * 2 ** 30
const JOB = jobIdOf(hash, 'me', 'trace')

/** Providers with their GPUs in GB. All are friends, except `stranger`. */
function lab(
  gpus: Record<string, number | number[]>,
  more: Partial<JobSpec> = {},
  changes: Record<string, Partial<ProviderSettings>> = {}
): Scenario {
  const drawn = drawScenario(1, createRng(1), false, hash)
  const friends = Object.fromEntries(Object.keys(gpus).flatMap((peer) => (peer === 'stranger' ? [] : [[peer, peer]])))
  const nodes = Object.entries({ ...gpus, me: [] }).map(([self, sizes]) => {
    const units = [sizes].flat().map((gb, at) => ({ ...unitOf(`${self}:${at}`), memoryGb: gb, vramMib: gb * 1024 }))
    const usual = settingsOf(self, self !== 'me', units)
    const contacts = { mine: [self], friends, banned: [] }
    return {
      self,
      settings: { ...usual, ...changes[self] },
      skewMs: 0,
      driftPpm: 0,
      contacts
    }
  })
  const { spec: usual } = drawn.jobs[0] as JobPlan
  const needs = {
    ...usual.needs,
    nodes: 1,
    minNodes: 1,
    perNode: false,
    dataBytes: MODEL_BYTES,
    maxPriceMicroPerGpuHour: 4_000_000,
    gpus: { models: [], minMemoryGb: 46, maxMemoryGb: 0, count: 1 }
  }
  const data = [{ name: 'model', manifest: usual.archive, sizeBytes: MODEL_BYTES }]
  const spec = { ...usual, needs, data, command: ['40000', '0'], split: SPLIT, dryRun: false, waitMs: 0, ...more }
  const jobs = [{ atMs: 100, requester: 'me', job: JOB, trace: 'trace', spec, stopAtMs: undefined }]
  return { ...drawn, nodes, jobs, networkNodes: 0 }
}

function run(scenario: Scenario, seed = 1, faulty = false) {
  const { problems, outcomes, log } = simulate(seed, { hash, faulty, scenario: { ...scenario, seed }, keepLog: true })
  if (problems.some((problem) => !problem.includes('ended no-provider')))
    throw new Error(`SWARM_SEED=${seed}: ${problems.join('\n')}`)
  const commits = log.filter(({ event }) => event === 'job:committed')
  const gangs = commits.map(({ members, layers = [] }) =>
    (members as Array<{ peer: string }>)
      .map(({ peer }, rank) => `${peer}:${(layers as number[])[rank] ?? 'all'}`)
      .join(' ')
  )
  const detail = String(log.findLast(({ event, job }) => event === 'job:ended' && job === JOB)?.['detail'])
  return { outcome: outcomes[JOB], gangs, detail, commits }
}

function withCrash(scenario: Scenario, peer: string): Scenario {
  return { ...scenario, healAtMs: 400_000, faults: [{ type: 'crash', peer, atMs: 25_000, downMs: 600_000 }] }
}

const FRIENDS = { a: 24, b: 16, c: 12 }
/** They have room for 42, 28 and 19 layers. */
const FIRST = 'a:38 b:25 c:17'

test('a provider that fits runs the job unsplit, even a stranger', (t) => {
  t.like(run(lab({ ...FRIENDS, stranger: 48 })), { outcome: 'succeeded', gangs: ['stranger:all'] })
})

test('a split takes the fewest friends and their largest GPUs, and no stranger', (t) => {
  t.deepEqual(run(lab({ ...FRIENDS, stranger: 40 })).gangs, [FIRST])
  t.deepEqual(run(lab({ ...FRIENDS, stranger: 80 }, {}, { stranger: { allow: [] } })).gangs, [FIRST])
  t.regex(run(lab({ ...FRIENDS, d: [8, 24] })).gangs.join(), /^[ad]:40 [ad]:40$/)
})

test('only rank 0 needs disk space for the whole model', (t) => {
  const small = { dataMib: 20_480 }
  t.regex(run(lab(FRIENDS, {}, { a: small, c: small })).gangs.join(), /^b:\d+ a:\d+ c:\d+$/)
  t.regex(run(lab(FRIENDS, {}, { a: small, b: small, c: small })).detail, /one of them must store all of its 40 GB/)
})

test('a failed search names the missing memory and the largest quantization that fits, or the other cause', (t) => {
  // They hold 42 and 26 layers, and 12 more take 6,480 MiB.
  t.regex(
    run(lab({ a: 24, b: 16, c: 12 }, {}, { c: { maxArchiveBytes: 0 } })).detail,
    /^6.4 GB .* missing.* 24 \+ 16 GB; Q3_K_M would fit; not counted: 1 × upload size/
  )
  t.regex(run(lab({ a: 12, b: 12, c: 12, d: 11, e: 11 })).detail, /12 \+ 12 \+ 12 \+ 11 GB; Q4_0 would fit/)
  t.regex(run(lab({ stranger: 24 })).detail, /offer no GPU/)
  t.regex(run(lab(FRIENDS, {}, { a: { priceMicroPerGpuHour: 3_000_000 } })).detail, /--max-price/)
  const only = [{ label: '--only a,b', names: ['a', 'b'], peers: [] }]
  t.regex(run(lab(FRIENDS, { only })).detail, /24 \+ 16 GB.*restricted by --only a,b$/)
})

test('after a loss, survivors keep rank and layers if the replacement has room', (t) => {
  const earlierStages = [
    { peer: 'a', layers: 38 },
    { peer: 'b', layers: 25 },
    { peer: 'c', layers: 17 }
  ]
  for (const lost of ['a', 'b', 'c']) {
    const { outcome, gangs } = run(withCrash(lab({ ...FRIENDS, d: 32 }, { earlierStages }), lost))
    t.deepEqual([outcome, ...gangs], ['succeeded', FIRST, FIRST.replace(lost, 'd')])
  }
  const { outcome, gangs } = run(withCrash(lab({ ...FRIENDS, d: 8, e: 8 }, { earlierStages }), 'b'))
  t.is(outcome, 'succeeded')
  t.regex(gangs[1] ?? '', /^a:\d+ d:\d+ c:\d+ e:\d+$/)
  t.deepEqual(run(withCrash(lab(FRIENDS), 'c')).gangs, [FIRST, FIRST], 'without a replacement, it awaits the return')
})

test('a job that loses its only provider continues split', (t) => {
  t.like(run(withCrash(lab({ ...FRIENDS, d: 48 }), 'd')), { outcome: 'succeeded', gangs: ['d:all', FIRST] })
})

/** Another job has the GPU of this size for the first 100 s. */
function withBusy(scenario: Scenario, gb: number): Scenario {
  const job = scenario.jobs[0] as JobPlan
  const { split: _, needs, ...usual } = job.spec
  const gpus = { models: [], minMemoryGb: gb, maxMemoryGb: gb, count: 1 }
  const spec = { ...usual, command: ['100000', '0'], needs: { ...needs, gpus } }
  return {
    ...scenario,
    jobs: [
      { ...job, spec, trace: 'other', job: jobIdOf(hash, 'me', 'other') },
      { ...job, atMs: 10_000 }
    ]
  }
}

test('a busy provider that fits is awaited only if friends cannot hold the model', (t) => {
  for (const waitMs of [0, 300_000])
    t.deepEqual(run(withBusy(lab({ ...FRIENDS, stranger: 48 }, { waitMs }), 48)).gangs, ['stranger:all', FIRST])
  const few = { a: 24, stranger: 48 }
  t.deepEqual(run(withBusy(lab(few, { waitMs: 300_000 }), 48)).gangs, ['stranger:all', 'stranger:all'])
  t.regex(run(withBusy(lab(few), 48)).detail, /^1 needed.*1 × busy/)
})

test("a friend's busy GPU is awaited, or named in the shortfall", (t) => {
  for (const a of [[24], [24, 8]]) {
    t.deepEqual(run(withBusy(lab({ ...FRIENDS, a }, { waitMs: 300_000 }), 24)).gangs, ['a:all', FIRST])
    t.regex(run(withBusy(lab({ ...FRIENDS, a }), 24)).detail, /are missing.*not counted: .*busy/)
  }
})

test('the checker reports missing layers and an overfull GPU', (t) => {
  const [commit] = run(lab(FRIENDS)).commits
  const check = (change: object) =>
    checkHistory([{ ...commit, ...change } as LogLine]).map(({ invariant }) => invariant)
  t.deepEqual(check({}), [])
  t.deepEqual(check({ layers: [38, 25, 16] }), ['I16'])
  t.deepEqual(check({ gpuMib: [24_576, 12_288, 16_384] }), ['I16'])
})

test('under churn and competition, every split holds the model, and only friends are in it', (t) => {
  const seeds = ONE_SEED === undefined ? Array.from({ length: SEEDS / 10 }, (_, at) => at + 1) : [ONE_SEED]
  let exchanged = 0
  for (const seed of seeds) {
    const rng = createRng(seed)
    const size = (): number => 8 + 4 * rng.below(6)
    const calm = lab(
      { a: [size(), size()], b: [size(), size()], c: size(), d: size(), e: size(), stranger: 40 },
      { waitMs: 120_000 }
    )
    const jobs = calm.jobs.flatMap((job) => [
      job,
      { ...job, atMs: rng.below(600), trace: 'rival', job: jobIdOf(hash, 'me', 'rival') }
    ])
    const faults = Array.from({ length: 6 }, (): FaultPlan => {
      const peer = ['a', 'b', 'c', 'd', 'e', 'me'][rng.below(6)] ?? ''
      return { type: 'crash', peer, atMs: rng.below(90_000), downMs: 500 + rng.below(40_000) }
    })
    const { network } = drawScenario(seed, rng, true, hash)
    const { outcome, gangs, commits } = run({ ...calm, jobs, faults, network, healAtMs: 130_000 }, seed, true)
    t.notRegex(gangs.join(), /stranger|all/, `SWARM_SEED=${seed}`)
    if (outcome === 'succeeded' && new Set(gangs.filter((_, at) => commits[at]?.job === JOB)).size > 1) exchanged++
  }
  t.log(`${exchanged} of ${seeds.length} jobs succeeded after an exchange of members`)
  t.true(exchanged >= Math.floor(seeds.length / 10))
})

/** Runs jobs for one GPU, of which only `model` may be split. The result lists the jobs in the order of an event. */
function queue(gpus: Parameters<typeof lab>[0], plans: Record<string, [atMs: number, runMs: number, gb: number]>) {
  const scenario = lab(gpus)
  const { spec } = scenario.jobs[0] as JobPlan
  const { split: _, ...plain } = spec
  const jobs = Object.entries(plans).map(([trace, [atMs, runMs, minMemoryGb]]) => {
    const needs = { ...spec.needs, termMs: runMs + 60_000, gpus: { ...spec.needs.gpus!, minMemoryGb } }
    const own = { ...(trace === 'model' ? spec : plain), needs, waitMs: 900_000, command: [String(runMs), '0'] }
    return { atMs, requester: 'me', job: jobIdOf(hash, 'me', trace), trace, spec: own, stopAtMs: undefined }
  })
  const { log } = simulate(1, { hash, faulty: false, scenario: { ...scenario, jobs }, keepLog: true })
  return (kind: string) =>
    log.filter(({ event }) => event === kind).map((line) => jobs.find(({ job }) => job === line.job)?.trace)
}

test('a queued model keeps its place at a provider that also has a small free GPU', (t) => {
  const order = queue(
    { a: [48, 8] },
    { first: [100, 200_000, 46], model: [8_000, 9_000, 46], last: [20_000, 9_000, 46] }
  )
  t.deepEqual(order('job:committed'), ['first', 'model', 'last'])
})

test('a model that cannot fit waits only while busy GPUs might hold it', (t) => {
  // `early` and `late` fit nowhere, so they end at once and mark the time.
  const ended = (gpus: Record<string, number>) =>
    queue(gpus, { busy: [100, 40_000, 4], model: [8_000, 1, 46], early: [25_000, 1, 99], late: [60_000, 1, 99] })(
      'job:ended'
    ).filter((name) => name !== 'busy')
  t.deepEqual(ended({ a: 8 }), ['model', 'early', 'late'])
  t.deepEqual(ended({ a: 8, b: 8 }), ['early', 'model', 'late'])
})

/** Its ranks run for twice 140 s. `a` and `b` each charge 100 millionths a second, and `c` is free. */
function runCharged(t: ExecutionContext, limitMicro: number, maxPriceMicroPerGpuHour = 720_000) {
  const free = { currency: CURRENCY, priceMicroPerGpuHour: 360_000, friends: ['me'] }
  const charging = { ...free, chargeFriends: true }
  const { nodes, jobs } = lab(FRIENDS, { command: ['140000', '0'] }, { a: charging, b: charging, c: free })
  const limited = jobs.map(({ spec, ...job }) => {
    const needs = { ...spec.needs, termMs: 600_000, limitUnit: CURRENCY, maxPriceMicroPerGpuHour }
    return { ...job, spec: { ...spec, needs }, mayEndEarly: true }
  })
  const wallets = Object.fromEntries(nodes.map(({ self }) => [self, { ...WALLET, limitMicro }]))
  const report = runPaid(t, limited, { nodes, wallets })
  return { ...report, detail: String(report.log.findLast(({ event }) => event === 'job:ended')?.['detail']) }
}

test('a split pays each member that charges, and they share the price limit', (t) => {
  const { causes, receipts } = runCharged(t, 1_000_000)
  t.deepEqual(causes, ['succeeded'])
  const seconds = receipts.map(({ provider, amountMicro }) => `${provider}:${Math.round(amountMicro / 100)}`)
  t.deepEqual(seconds.sort(), ['a:280', 'b:280'])
  t.like(runCharged(t, 1_000_000, 719_999), { causes: ['no-provider'], billedMicro: 0 })
})

test('a split stops at the monthly limit or does not start, and names the limit', (t) => {
  for (const [limitMicro, cause, starts] of [
    [40_000, 'unpaid', true],
    [20_000, 'unpaid', false],
    [5_000, 'no-provider', false]
  ] as const) {
    const { causes, billedMicro, detail } = runCharged(t, limitMicro)
    t.deepEqual([causes, billedMicro > 0, billedMicro <= limitMicro], [[cause], starts, true])
    t.regex(detail, /swarm limit/)
  }
})
