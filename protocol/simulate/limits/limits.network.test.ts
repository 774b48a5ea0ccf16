import test from 'ava'
import type { LogLine } from '../../checker/checker.ts'
import { withTotalGpus } from '../../fit/total.ts'
import { jobIdOf } from '../../job-id.ts'
import { DEFAULT_TERM_MS } from '../../limits.ts'
import type { PeerId, Requirements } from '../../messages/messages.ts'
import { createRng } from '../../rng.ts'
import { hash, SEEDS } from '../_seeds.ts'
import { asMember, type LabLimits } from './scenario.ts'
import { NO_FAULTS } from '../network.ts'
import { poolNode, providerNode, scenarioWith } from '../pool-scenario.ts'
import { simulate } from '../run.ts'
import { gangSpec, type JobPlan, type Scenario, settingsOf, unitOf } from '../scenario.ts'
import { SYNC_COMMAND } from '../world.ts'

const PROVIDERS = ['p0', 'p1', 'p2']
const MEMBERS = { p0: 'olga', p1: 'pia', p2: 'pia', laptop: 'anna', desk: 'anna', ben: 'ben' }
const RUN_MS = 20_000

let jobCount = 0

function jobOf(requester: PeerId, atMs: number, needs: Partial<Requirements> = {}, runMs = RUN_MS): JobPlan {
  const trace = `job ${jobCount++}`
  const plain = gangSpec(1, [String(runMs), '0'])
  const spec = { ...plain, needs: { ...plain.needs, ...needs } }
  return { atMs, requester, job: jobIdOf(hash, requester, trace), trace, spec, stopAtMs: undefined, mayEndEarly: true }
}

function gpus(count: number, nodes = 1): Partial<Requirements> {
  return { nodes, gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count } }
}

/** Runs these jobs on three providers with two GPUs each. */
function runLab(seed: number, jobs: JobPlan[], limits: LabLimits, more: Partial<Scenario> = {}) {
  const nodes = Object.keys(MEMBERS).map((self) => {
    const settings = settingsOf(self, PROVIDERS.includes(self), [unitOf(`${self}:0`), unitOf(`${self}:1`)])
    return asMember({ self, settings, skewMs: 0, driftPpm: 0 }, MEMBERS, limits)
  })
  const scenario = { seed, nodes, jobs, network: NO_FAULTS, faults: [], healAtMs: 0, ...more }
  const { problems, outcomes, log } = simulate(seed, { hash, faulty: false, scenario, keepLog: true })
  if (problems.length > 0) throw new Error(`seed ${seed}: ${problems.join('\n')}`)
  const lineOf = (event: string, { job }: JobPlan): LogLine | undefined =>
    log.find((line) => line.event === event && line.job === job)
  return {
    outcomes: jobs.map(({ job }) => outcomes[job]),
    lineOf,
    msUntil: (event: string, job: JobPlan): number => Number(lineOf(event, job)?.['at']) - job.atMs,
    peakOf: (...requesters: PeerId[]): number =>
      peakGpus(
        log,
        jobs.filter((job) => requesters.includes(job.requester))
      )
  }
}

/** The most GPUs that these jobs had at once, by the providers' leases. A lease counts until its program ends. */
function peakGpus(log: readonly LogLine[], jobs: readonly JobPlan[]): number {
  const leases = new Map<string, { job: string; gpus: number }>()
  let peak = 0
  for (const { event, node, job = '', units } of log) {
    if (!jobs.some((each) => each.job === job)) continue
    if (event === 'lease:granted') leases.set(`${node} ${job}`, { job, gpus: (units as string[]).length })
    if (event === 'lease:ended') leases.delete(`${node} ${job}`)
    if (event === 'program:exited') for (const [key, lease] of leases) if (lease.job === job) leases.delete(key)
    peak = Math.max(
      peak,
      [...leases.values()].reduce((sum, lease) => sum + lease.gpus, 0)
    )
  }
  return peak
}

const SHAPES: Array<[title: string, needs: Partial<Requirements>]> = [
  ['one GPU', gpus(1)],
  ['two GPUs', gpus(2)],
  ['two nodes', gpus(1, 2)],
  ['a total of two GPUs', withTotalGpus(gpus(1) as Requirements, 2)],
  ["a map's worker", { divisible: true }],
  ["a service's replica", { isService: true }]
]

for (const [title, needs] of SHAPES)
  test(`six jobs that one node submits at once use the limit, and never pass it: ${title}`, (t) => {
    for (let seed = 0; seed < 3; seed++) {
      const jobs = Array.from({ length: 6 }, () => jobOf('laptop', 100, needs))
      const { outcomes, peakOf, msUntil } = runLab(seed, jobs, { gpus: 2 })
      t.deepEqual(new Set(outcomes), new Set(['succeeded']), `seed ${seed}`)
      t.is(peakOf('laptop'), 2, `seed ${seed}`)
      const lastMs = Math.max(...jobs.map((job) => msUntil('job:started', job)))
      t.true(lastMs < 6 * (RUN_MS + 10_000), `seed ${seed}: the last job waited ${lastMs} ms`)
    }
  })

test("a person's machines share her limit, also at providers that only one of them has asked", (t) => {
  for (let seed = 0; seed < 3; seed++) {
    const first = jobOf('laptop', 100, gpus(2), 280_000)
    const second = jobOf('desk', 250_000)
    const { peakOf, lineOf, msUntil } = runLab(seed, [first, second], { gpus: 2 })
    t.is(peakOf('laptop', 'desk'), 2, `seed ${seed}`)
    t.like(lineOf('job:waiting', second), { queue: { gpuLimit: 2 } })
    t.true(msUntil('job:started', second) < 50_000, `seed ${seed}: it was not called`)
  }
})

test('a job that waits for its limit keeps no GPU from others', (t) => {
  for (let seed = 0; seed < 3; seed++) {
    const annas = [jobOf('laptop', 100, gpus(2), 200_000), jobOf('laptop', 10_000, gpus(2, 2))]
    const bens = Array.from({ length: 4 }, (_, index) => jobOf('ben', 30_000 + 2_000 * index, gpus(1), 100_000))
    const last = jobOf('ben', 50_000)
    const { outcomes, lineOf } = runLab(seed, [...annas, ...bens, last], { gpus: 4, gpusByUser: { ben: 'none' } })
    t.deepEqual(new Set(outcomes), new Set(['succeeded']), `seed ${seed}`)
    for (const job of bens) t.is(lineOf('job:waiting', job), undefined, `seed ${seed}`)
    t.like(lineOf('job:waiting', last), { queue: { jobs: 1, place: 1 } }, `seed ${seed}`)
  }
})

test('her later, smaller jobs do not keep a larger one waiting', (t) => {
  const waits = (job: JobPlan): JobPlan => ({ ...job, spec: { ...job.spec, waitMs: 3_000_000 } })
  const running = [100, 30_000].map((atMs) => jobOf('laptop', atMs, gpus(1), 60_000))
  const large = waits(jobOf('laptop', 35_000, gpus(2)))
  const later = Array.from({ length: 8 }, (_, index) =>
    waits(jobOf('laptop', 40_000 + 25_000 * index, gpus(1), 60_000))
  )
  const { outcomes, msUntil, peakOf } = runLab(0, [...running, large, ...later], { gpus: 2 })
  t.deepEqual(new Set(outcomes), new Set(['succeeded']))
  t.true(msUntil('job:started', large) < 70_000)
  t.is(peakOf('laptop'), 2)
})

test('a pool starts no provider for a job that waits for its limit', (t) => {
  const members = { p0: 'olga', pool: 'olga', anna: 'anna' }
  const pool = poolNode('pool', { max: 3, idleMs: 60_000, startTimeoutMs: 120_000 }, { queueMs: 5_000, bootMs: 5_000 })
  const jobs = [
    { atMs: 100, runMs: 200_000 },
    { atMs: 20_000, runMs: 10_000, spec: { waitMs: 600_000 } }
  ]
  const plain = scenarioWith(0, hash, [providerNode('p0'), pool], jobs)
  const scenario = { ...plain, nodes: plain.nodes.map((node) => asMember(node, members, { gpus: 1 })) }
  const { problems, log } = simulate(0, { hash, faulty: false, scenario, keepLog: true })
  t.deepEqual(problems, [])
  t.false(log.some(({ event, at }) => event === 'pool:start' && Number(at) < 200_000))
  t.like(
    log.find(({ event }) => event === 'job:waiting'),
    { queue: { gpuLimit: 1 } }
  )
})

test('a Ray job grows only to the limit', (t) => {
  const job = { ...jobOf('laptop', 100, { maxNodes: 3 }, 200_000), demand: [{ atMs: 0, nodes: 3 }] }
  for (const limit of [2, 3]) t.is(runLab(0, [job], { gpus: limit }).peakOf('laptop'), limit)
})

test('a job that uses the whole limit still gets a replacement for a member', (t) => {
  for (const how of ['crash', 'replace'] as const) {
    const job = jobOf('laptop', 100, { nodes: 2, minNodes: 1, sync: 'local', perNode: true })
    job.spec.command = [SYNC_COMMAND, '120000']
    const faults: Scenario['faults'] = [{ type: 'rank', rank: 1, how, atMs: 15_000, forMs: 100_000 }]
    const { outcomes, lineOf } = runLab(0, [job], { gpus: 2 }, { faults, healAtMs: 150_000 })
    t.deepEqual(outcomes, ['succeeded'], how)
    t.like(lineOf('job:member-joined', job), { attempt: 1 }, how)
  }
})

test('a job that is larger than the limit ends at once, although it may wait and a provider is down', (t) => {
  const job = jobOf('laptop', 100, gpus(2, 2))
  const faults: Scenario['faults'] = [{ type: 'crash', atMs: 50, peer: 'p2', downMs: 300_000 }]
  const { lineOf, msUntil } = runLab(0, [job], { gpus: 3 }, { faults })
  t.like(lineOf('job:ended', job), {
    cause: 'no-provider',
    funnel: { mismatches: { limit: { asked: '4', have: '3' } } }
  })
  t.true(msUntil('job:ended', job) < 30_000)
})

test("exceptions, jobs without GPUs and the owner's own machine", (t) => {
  const jobs = [
    jobOf('ben', 100, gpus(2, 2)),
    jobOf('laptop', 100),
    jobOf('laptop', 60_000, { gpus: undefined }),
    jobOf('p0', 120_000, gpus(2)),
    jobOf('p0', 180_000, gpus(2, 2))
  ]
  const { outcomes } = runLab(0, jobs, { gpus: 0, gpusByUser: { ben: 4 } })
  t.deepEqual(outcomes, ['succeeded', 'no-provider', 'succeeded', 'succeeded', 'no-provider'])
})

test("the longest time refuses a longer job, shortens one that names no time, and spares the owner's", (t) => {
  const jobs = [
    jobOf('ben', 100, { termMs: 60_001 }),
    jobOf('ben', 100, { termMs: 60_000 }),
    jobOf('ben', 100, { termMs: DEFAULT_TERM_MS }, 100_000),
    jobOf('p0', 200_000, { termMs: 200_000 }, 100_000)
  ]
  t.deepEqual(runLab(0, jobs, { maxTermMs: 60_000 }).outcomes, ['no-provider', 'succeeded', 'term-over', 'succeeded'])
})

/** The manual has these numbers for SWARM_SEEDS=6000. */
test("how often two of a person's machines pass her limit", (t) => {
  const runs = Math.ceil(SEEDS / 30)
  const passedWithin = (spreadMs: number, requesters: PeerId[], network = NO_FAULTS): number => {
    let passed = 0
    for (let seed = 0; seed < runs; seed++) {
      const rng = createRng(seed)
      const jobs = requesters.map((requester) => jobOf(requester, 100 + rng.below(spreadMs)))
      const { peakOf } = runLab(seed, jobs, { gpus: 2 }, { network, healAtMs: 300_000 })
      if (peakOf('laptop', 'desk') > 2) passed++
    }
    const loss = `${network.dropPerMille / 10}% loss`
    t.log(`${[...new Set(requesters)].join(' and ')}, within ${spreadMs} ms, ${loss}: ${passed} of ${runs} runs`)
    return passed
  }
  const both = ['laptop', 'desk', 'laptop', 'desk']
  t.is(passedWithin(1, Array<PeerId>(4).fill('laptop')), 0)
  passedWithin(1, both)
  t.true(passedWithin(60_000, both) <= runs / 10)
  passedWithin(60_000, both, { ...NO_FAULTS, dropPerMille: 20 })
})
