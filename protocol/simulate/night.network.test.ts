/** Jobs whose requester is offline, suspended or shut down for a long time. */
import test, { type ExecutionContext } from 'ava'
import type { LogLine } from '../checker/checker.ts'
import type { JobSpec } from '../job-spec.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import { createRng } from '../rng.ts'
import { hash, runSeed } from './_seeds.ts'
import { ABSENCES, drawAbsence, drawNight, LAPTOP, MAX_RECONNECT_MS, rivalJob } from './night-scenario.ts'
import { simulate } from './run.ts'
import type { FaultPlan, JobPlan } from './scenario.ts'

const MINUTE_MS = 60_000
/** The job takes 16 minutes, with a limit of 24. */
const OPTIONS = { hash, areFriends: true, hourMs: 2 * MINUTE_MS }

interface Night {
  nodes?: 1 | 2
  how?: (typeof ABSENCES)[number]
  leavesAtMs?: number
  awayMs?: number
  areFriends?: boolean
  rivalAtMs?: number
  stopAtMs?: number
  spec?: Partial<JobSpec>
  settings?: Partial<ProviderSettings>
  faults?: FaultPlan[]
}

/** Checks all invariants, which include signed receipts. `first` finds an event of the laptop's job. */
function run(t: ExecutionContext, night: Night): { cause: unknown; first: (event: string) => LogLine | undefined } {
  const { nodes = 1, how = 'offline', leavesAtMs = MINUTE_MS, awayMs = 45 * MINUTE_MS, areFriends = true } = night
  const seed = nodes === 1 ? 1 : 3
  const drawn = drawNight(seed, { ...OPTIONS, areFriends })
  const job = drawn.jobs[0] as JobPlan
  t.is(job.spec.needs.nodes, nodes)
  const scenario = {
    ...drawn,
    nodes: drawn.nodes.map((node) => ({ ...node, settings: { ...node.settings, ...night.settings } })),
    jobs: [
      { ...job, spec: { ...job.spec, ...night.spec }, stopAtMs: night.stopAtMs },
      ...(night.rivalAtMs === undefined ? [] : [rivalJob(hash, night.rivalAtMs)])
    ],
    faults: [...drawAbsence(createRng(seed), how, leavesAtMs, awayMs), ...(night.faults ?? [])],
    healAtMs: leavesAtMs + awayMs + MAX_RECONNECT_MS
  }
  const { problems, outcomes, log } = simulate(seed, { hash, faulty: false, scenario, keepLog: true })
  t.deepEqual(problems, [])
  return {
    cause: outcomes[job.job],
    first: (event) => log.find((line) => line.job === job.job && line.event === event)
  }
}

const timeOf = (line: LogLine | undefined): number => Number(line?.['at'])

test('no job with friends is lost to the night, and the invariants also hold with strangers', (t) => {
  for (let seed = 0; seed < 8; seed++) {
    t.is(Object.values(runSeed(t, seed, false, drawNight(seed, OPTIONS)).outcomes)[0], 'succeeded', `seed ${seed}`)
    runSeed(t, seed, false, drawNight(seed, { ...OPTIONS, areFriends: false }))
  }
})

for (const nodes of [1, 2] as const) {
  for (const how of ABSENCES) {
    test(`a job on ${nodes} ends as its program did if the requester is ${how} beyond the time limit`, (t) => {
      const spec = { command: [String(16 * MINUTE_MS), '3'] }
      t.is(run(t, { nodes, how, spec, rivalAtMs: 12 * MINUTE_MS }).cause, 'failed')
    })

    test(`a job on ${nodes} runs once if the requester is ${how} from before its start, or from its end`, (t) => {
      const spec = { command: [String(MINUTE_MS), '0'] }
      const undisturbed = run(t, { nodes, spec, leavesAtMs: 5 * MINUTE_MS })
      for (const event of ['job:leased', 'job:finishing', 'job:ended']) {
        const leavesAtMs = timeOf(undisturbed.first(event)) + (event === 'job:ended' ? -10 : 5)
        const { first } = run(t, { nodes, how, spec, leavesAtMs })
        t.like(first('job:ended'), { cause: 'succeeded', attempt: 1 }, event)
        t.true(timeOf(first('job:ended')) > 45 * MINUTE_MS, `${event}: it waits for its files`)
      }
    })
  }

  test(`the owner’s cap lets another job evict a friend’s job on ${nodes}, but only while she is away`, (t) => {
    const night = { nodes, how: 'suspended', settings: { maxOrphanMs: 3 * MINUTE_MS } } as const
    const evicted = run(t, { ...night, rivalAtMs: 2 * MINUTE_MS })
    t.like(evicted.first('job:planned'), { plan: [{ survivesAbsenceMs: 3 * MINUTE_MS }] })
    t.like(evicted.first('lease:ended'), { cause: 'lapsed' })
    t.is(run(t, night).cause, 'succeeded')
    t.is(run(t, { ...night, rivalAtMs: 2 * MINUTE_MS, leavesAtMs: 20 * MINUTE_MS }).cause, 'succeeded')
  })

  test(`a cancellation in silence ends a job on ${nodes}, and reaches its providers after a restart`, (t) => {
    const faults: FaultPlan[] = [{ type: 'crash', peer: LAPTOP, atMs: 6 * MINUTE_MS, downMs: MINUTE_MS }]
    const { cause, first } = run(t, { nodes, stopAtMs: 3 * MINUTE_MS, awayMs: 9 * MINUTE_MS, faults })
    t.is(cause, 'stopped')
    t.true(timeOf(first('job:ended')) < 4.1 * MINUTE_MS)
    t.like(first('lease:ended'), { cause: 'stopped' })
  })
}

test('a cancellation reaches a provider that returns hours later', (t) => {
  const { needs } = (drawNight(1, OPTIONS).jobs[0] as JobPlan).spec
  const spec = { command: [String(240 * MINUTE_MS), '0'], needs: { ...needs, termMs: 300 * MINUTE_MS } }
  const { cause, first } = run(t, { spec, stopAtMs: 3 * MINUTE_MS, awayMs: 180 * MINUTE_MS })
  t.is(cause, 'stopped')
  t.like(first('lease:ended'), { cause: 'stopped' })
  const minutes = timeOf(first('lease:ended')) / MINUTE_MS
  t.true(minutes > 180 && minutes < 185, `${minutes} min`)
})

test('a stranger’s job is evicted after ten minutes, whatever the requester takes the provider for', (t) => {
  for (const night of [{ areFriends: false }, { settings: { friends: [] } }]) {
    const { cause, first } = run(t, { ...night, how: 'suspended', rivalAtMs: 5 * MINUTE_MS })
    t.is(cause, 'lapsed')
    t.true(timeOf(first('lease:ended')) > 10 * MINUTE_MS)
    t.like(first('job:planned'), { plan: [{ survivesAbsenceMs: 10 * MINUTE_MS }] })
  }
})

for (const [what, night, minutes] of [
  ['on a stranger’s machine', { areFriends: false }, 10],
  ['with its own timeout', { spec: { times: { orphanMs: 5 * MINUTE_MS } } }, 5],
  ['that its workload replaces', { spec: { outlastsSilence: false } }, 1]
] as const) {
  test(`a job ${what} is given up after ${minutes} min of silence`, (t) => {
    const { cause, first } = run(t, night)
    t.is(cause, 'driver-lost')
    t.is(Math.round(timeOf(first('job:ended')) / MINUTE_MS), 1 + minutes)
  })
}

for (const lostPerMille of [0, 1_000]) {
  test(`a provider that returns ${lostPerMille === 0 ? 'with' : 'without'} its journal ends the job at once`, (t) => {
    const fault = {
      type: 'restore',
      peer: 'p0',
      atMs: MINUTE_MS,
      downMs: 5 * MINUTE_MS,
      lostPerMille,
      clockMs: 0
    } as const
    const scenario = { ...drawNight(1, OPTIONS), faults: [fault] }
    const { log } = simulate(1, { hash, faulty: false, scenario, keepLog: true })
    const sinceReturnMs = timeOf(log.find(({ event }) => event === 'job:ended')) - 6 * MINUTE_MS
    t.true(sinceReturnMs > 0 && sinceReturnMs < 15_000, `${sinceReturnMs} ms`)
  })
}

test('a job ends within seconds if its other member has seen the lead die', (t) => {
  for (const peer of ['p0', 'p1']) {
    const faults: FaultPlan[] = [{ type: 'crash', peer, atMs: MINUTE_MS, downMs: 10 * MINUTE_MS, isNoticed: true }]
    t.true(timeOf(run(t, { nodes: 2, leavesAtMs: 20 * MINUTE_MS, faults }).first('job:ended')) < 1.5 * MINUTE_MS)
  }
})

test('a job moves to another friend if its provider dies before the start', (t) => {
  const drawn = drawNight(3, OPTIONS)
  const job = drawn.jobs[0] as JobPlan
  const spec = { ...job.spec, command: ['5000', '0'], needs: { ...job.spec.needs, nodes: 1 } }
  const logOf = (faults: FaultPlan[]): LogLine[] =>
    simulate(3, { hash, faulty: false, scenario: { ...drawn, jobs: [{ ...job, spec }], faults }, keepLog: true }).log
  const lease = logOf([]).find(({ event }) => event === 'job:lease')
  const log = logOf([{ type: 'crash', peer: String(lease?.['peer']), atMs: timeOf(lease), downMs: 20 * MINUTE_MS }])
  const ended = log.find(({ event }) => event === 'job:ended')
  t.like(ended, { cause: 'succeeded' })
  t.true(timeOf(ended) < 5 * MINUTE_MS)
})

test('a job that its workload retries gives up a dead provider, but outlasts its requester’s absence', (t) => {
  const drawn = drawNight(3, OPTIONS)
  const job = drawn.jobs[0] as JobPlan
  const spec = { ...job.spec, isRetried: true, needs: { ...job.spec.needs, nodes: 1 } }
  const first = (event: string, faults: FaultPlan[]): LogLine | undefined => {
    const scenario = { ...drawn, jobs: [{ ...job, spec }], faults, healAtMs: 60 * MINUTE_MS }
    return simulate(3, { hash, faulty: false, scenario, keepLog: true }).log.find((line) => line.event === event)
  }
  const peer = String(first('job:lease', [])?.['peer'])
  const ended = first('job:ended', [{ type: 'crash', peer, atMs: MINUTE_MS, downMs: 45 * MINUTE_MS }])
  t.like(ended, { cause: 'driver-lost' })
  t.is(Math.round(timeOf(ended) / MINUTE_MS), 6)
  for (const how of ABSENCES)
    t.like(first('job:ended', drawAbsence(createRng(3), how, MINUTE_MS, 45 * MINUTE_MS)), { cause: 'succeeded' }, how)
})
