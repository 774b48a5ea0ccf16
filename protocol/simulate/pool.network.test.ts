import test, { type ExecutionContext } from 'ava'
import { createRng } from '../rng.ts'
import { hash, ONE_SEED, runSeed, SEEDS } from './_seeds.ts'
import { type JobRequest, poolNode, providerNode, scenarioWith } from './pool-scenario.ts'
import { simulate } from './run.ts'
import type { ClusterPlan, FaultPlan, NodePlan } from './scenario.ts'

const POLICY = { max: 3, idleMs: 60_000, startTimeoutMs: 180_000 }
const START_MS = 20_000
const JOB = { atMs: 5000, runMs: 30_000 }
const HOUR_MS = 3_600_000

function pool(cluster: Partial<ClusterPlan> = {}, self = 'pool') {
  return poolNode(self, POLICY, { queueMs: START_MS / 2, bootMs: START_MS / 2, ...cluster })
}

function run(t: ExecutionContext, nodes: NodePlan[], requests: JobRequest[], faults: FaultPlan[] = []) {
  const scenario = { ...scenarioWith(5, hash, nodes, requests), faults }
  const { problems, log, outcomes, clusters } = simulate(5, { hash, faulty: true, keepLog: true, scenario })
  t.deepEqual(problems, [])
  const events = (name: string) => log.filter(({ event }) => event === name)
  const times = (name: string) => events(name).map((line) => Number(line['at']))
  const detail = String(events('job:ended')[0]?.['detail'])
  return { ...clusters['pool']!, clusters, causes: Object.values(outcomes), events, times, detail }
}

test('a pool at zero starts what a job needs, keeps it for the idle time, and releases it', (t) => {
  const { causes, starts, events, times } = run(t, [pool()], [{ ...JOB, needs: { nodes: 2 } }])
  t.deepEqual([causes, starts], [['succeeded'], 2])
  t.like(events('job:waiting')[0], { pools: [{ peer: 'pool', starting: 2 }] })
  t.true(times('job:committed')[0]! - JOB.atMs < START_MS + 4000)
  const idleMs = times('pool:stop')[0]! - times('job:ended')[0]!
  t.true(Math.abs(idleMs - POLICY.idleMs) < 8000, `${idleMs}`)
})

test('nothing starts for a job that others take, a dry run, or a job that cannot fit', (t) => {
  t.like(run(t, [pool(), providerNode('p')], [JOB]), { starts: 0, causes: ['succeeded'] })
  for (const request of [{ spec: { dryRun: true } }, { needs: { nodes: 4 } }, { needs: { cpus: 64 } }])
    t.like(run(t, [pool()], [{ ...JOB, ...request }]), { starts: 0, causes: ['no-provider'] })
})

test('nothing starts for a requester that the owner does not allow', (t) => {
  const node = pool()
  node.settings.allow = ['ben']
  t.like(run(t, [node], [JOB]), { starts: 0, causes: ['no-provider'] })
})

test('pools start only what other providers leave open, also together', (t) => {
  const { clusters, causes } = run(
    t,
    [pool(), pool({}, 'second'), providerNode('p')],
    [{ ...JOB, needs: { nodes: 5 } }]
  )
  t.deepEqual(causes, ['succeeded'])
  t.like(clusters, { pool: { starts: 3 }, second: { starts: 1 } })
})

test('a job with a minimum of nodes waits for all of them at its first start', (t) => {
  const { events } = run(t, [pool(), providerNode('p')], [{ ...JOB, needs: { nodes: 4, minNodes: 1 } }])
  t.is(events('lease:granted').length, 4)
})

test('jobs share a provider with several GPUs', (t) => {
  const node = pool()
  node.settings.units = ['a', 'b', 'c'].map((unit) => ({ ...node.settings.units[0]!, unit }))
  t.like(run(t, [node], [JOB, JOB, JOB, JOB]), { starts: 2, causes: Array(4).fill('succeeded') })
})

test('a rule that allows a pool allows its providers, and no others', (t) => {
  const only = [{ label: '--only pool', names: [], peers: ['pool'] }]
  const { causes, events } = run(t, [pool(), pool({}, 'other'), providerNode('p')], [{ ...JOB, spec: { only } }])
  t.deepEqual(causes, ['succeeded'])
  t.true(events('message:received').every(({ node }) => /^(anna|pool)/.test(node)))
})

test('one job after the other keeps one provider, not all of an earlier burst', (t) => {
  const later = Array.from({ length: 12 }, (_, at) => ({ atMs: 70_000 + at * 20_000, runMs: 3000 }))
  const { starts, times } = run(t, [pool()], [JOB, JOB, JOB, ...later])
  t.is(starts, 3)
  t.is(times('pool:stop').filter((at) => at < 200_000).length, 2)
})

for (const [kind, cause] of [
  ['quota', /exceeded quota/],
  ['away', /connection refused/],
  ['full', /did not start within 180 s: insufficient GPUs/]
] as const) {
  test(`cluster ${kind}: a job names the cause, and a queued one runs afterward`, (t) => {
    const outages = [{ kind, atMs: 0, forMs: 600_000 }]
    t.regex(run(t, [pool({ outages })], [JOB]).detail, cause)
    const queued = run(t, [pool({ outages })], [{ ...JOB, spec: { waitMs: HOUR_MS } }])
    t.deepEqual(queued.causes, ['succeeded'])
    t.regex(JSON.stringify(queued.events('job:waiting')), cause)
    // Pauses of 15, 30, 60, 120, 240 and 300 s.
    t.true(queued.events('pool:start').length <= 7)
  })
}

test('providers that differ from the advert end the job with their reason, and are not started again', (t) => {
  const { starts, detail } = run(t, [pool({ actual: { maxArchiveBytes: 1 } })], [JOB])
  t.is(starts, 1)
  t.regex(detail, /1 × upload size/)
})

test('a requester who uses no provider waits longer each time, and others do not', (t) => {
  const stopped = Array.from({ length: 40 }, (_, at) => ({
    ...JOB,
    atMs: 5000 + at * 45_000,
    stopAtMs: 10_000 + at * 45_000
  }))
  const ben = { ...JOB, atMs: 1_800_000, requester: 'ben' }
  const { starts, times } = run(t, [pool({ queueMs: 60_000 })], [...stopped, ben])
  t.true(starts <= 8, `${starts}`)
  t.true(times('job:committed')[0]! - ben.atMs < 75_000)
})

test('a requester who uses the pool is not delayed for a surplus job that it cancels', (t) => {
  const surplus = { ...JOB, atMs: 40_000, stopAtMs: 45_000 }
  const { events } = run(t, [pool()], [JOB, surplus, { ...JOB, atMs: 46_000 }])
  t.notRegex(JSON.stringify(events('job:waiting')), /backs off/)
})

test('many requesters cannot make a pool exceed its limit', (t) => {
  const requests = Array.from({ length: 12 }, (_, at) => ({ ...JOB, requester: `r${at}`, spec: { waitMs: HOUR_MS } }))
  t.like(run(t, [pool()], requests), { starts: 3, peak: 3, causes: Array(12).fill('succeeded') })
})

test('after a crash at any time, a pool finds its providers and releases them', (t) => {
  for (const atMs of [8000, 20_000, 27_000, 40_000, 90_000]) {
    const crash = { type: 'crash', peer: 'pool', atMs, downMs: 20_000 } as const
    t.like(
      run(t, [pool()], [{ ...JOB, needs: { nodes: 2 } }], [crash]),
      { starts: 2, causes: ['succeeded'] },
      `${atMs}`
    )
  }
})

test('an evicted job resumes on a new provider', (t) => {
  const evicting = pool({ evictionsAtMs: [40_000] })
  t.like(run(t, [evicting], [{ ...JOB, needs: { minNodes: 1 } }]), { starts: 2, causes: ['succeeded'] })
})

test('a job stops waiting for a provider that has vanished, also if its pool or requester was down then', (t) => {
  const spec = { outlastsSilence: true, only: [{ label: '--only pool', names: [], peers: ['pool'] }] }
  for (const down of [[], ['pool'], ['anna']]) {
    const faults = down.map((peer): FaultPlan => ({ type: 'crash', peer, atMs: 39_000, downMs: 20_000 }))
    const { detail, times } = run(t, [pool({ vanishesAtMs: 40_000 })], [{ ...JOB, spec }], faults)
    t.regex(detail, /no longer exists/)
    t.true(times('job:ended')[0]! < 120_000, times('job:ended').join())
  }
})

test('under random faults, a pool keeps its limit, stops no work and leaks nothing', (t) => {
  for (const seed of ONE_SEED === undefined ? Array(Math.ceil(SEEDS / 10)).keys() : [ONE_SEED]) {
    const rng = createRng(seed)
    const some = <T>(most: number, draw: () => T) => Array.from({ length: rng.below(most + 1) }, draw)
    const when = () => ({ atMs: rng.below(120_000), forMs: rng.below(60_000) })
    const outages = some(2, () => ({ ...when(), kind: (['away', 'quota', 'full'] as const)[rng.below(3)]! }))
    const requests = some(5, () => ({
      atMs: when().atMs,
      runMs: rng.below(40_000),
      requester: `r${rng.below(2)}`,
      needs: { nodes: 1 + rng.below(3), minNodes: rng.below(2) },
      spec: { waitMs: rng.below(2) * 600_000 }
    }))
    const nodes = [pool({ outages, evictionsAtMs: some(2, () => when().atMs) }), ...some(1, () => providerNode('p'))]
    const scenario = scenarioWith(seed, hash, nodes, [JOB, ...requests])
    const faults = some(4, (): FaultPlan => {
      const { atMs, forMs } = when()
      return { type: 'crash', peer: rng.below(3) > 0 ? 'pool' : 'anna', atMs, downMs: forMs }
    })
    const network = { dropPerMille: rng.below(150), duplicatePerMille: 50, slowPerMille: 50, slowMs: 5000 }
    runSeed(t, seed, true, { ...scenario, faults, network, healAtMs: 180_000 })
  }
})
