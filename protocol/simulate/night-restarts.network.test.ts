/** A restartable job among friends waits through its requester's night, but not for a provider that has died. */
import test, { type ExecutionContext } from 'ava'
import type { LogLine } from '../checker/checker.ts'
import type { JobSpec } from '../job-spec.ts'
import { createRng } from '../rng.ts'
import { hash } from './_seeds.ts'
import { ABSENCES, drawAbsence, drawNight, LAPTOP, rivalJob } from './night-scenario.ts'
import { simulate } from './run.ts'
import type { FaultPlan, JobPlan } from './scenario.ts'

const MINUTE_MS = 60_000
const NIGHT_MS = 30 * MINUTE_MS
/** It draws two providers, and a job of 16 minutes. */
const SEED = 3

interface Night {
  faults: FaultPlan[]
  nodes?: number
  rivals?: JobPlan[]
  spec?: Partial<JobSpec>
}

/** Returns a function that finds the events of the laptop's job. */
function run(t: ExecutionContext, { faults, nodes = 1, rivals = [], spec }: Night): (event: string) => LogLine[] {
  const drawn = drawNight(SEED, { hash, areFriends: true, hourMs: 2 * MINUTE_MS })
  const job = drawn.jobs[0] as JobPlan
  const needs = { ...job.spec.needs, nodes, minNodes: 1 }
  const jobs = [{ ...job, spec: { ...job.spec, ...spec, needs } }, ...rivals]
  const scenario = { ...drawn, jobs, faults, healAtMs: 2 * NIGHT_MS }
  const { problems, log } = simulate(SEED, { hash, faulty: false, scenario, keepLog: true })
  t.deepEqual(problems, [])
  return (event) => log.filter((line) => line.job === job.job && line.event === event)
}

const crash = (peer: string, atMs: number, downMs: number) => ({ type: 'crash', peer, atMs, downMs }) as const
const night = (how: (typeof ABSENCES)[number]): FaultPlan[] => drawAbsence(createRng(SEED), how, MINUTE_MS, NIGHT_MS)
/** The other provider does not bid, so the job runs on p0. */
const LATE_STANDBY = crash('p1', 1, 30_000)
const NO_STANDBY = crash('p1', 1, 45 * MINUTE_MS)
const LEAD_DIES = crash('p0', 2 * MINUTE_MS, 50 * MINUTE_MS)
const ONLY = { only: [{ label: '--only', names: [], peers: ['p0', 'p1'] }] }

const LEAD_RETURNS_LATE: FaultPlan[] = [
  { type: 'cut', atMs: MINUTE_MS, from: ['p0'], to: [LAPTOP], forMs: NIGHT_MS + 4 * MINUTE_MS }
]
const SURVIVED: Record<string, Night> = {
  'another provider is free': { faults: [] },
  'a rival wants its only provider': { faults: [NO_STANDBY], rivals: [rivalJob(hash, 14 * MINUTE_MS)] },
  'it has two providers': { faults: [], nodes: 2 },
  'its provider reconnects minutes after another': { faults: [LATE_STANDBY, ...LEAD_RETURNS_LATE] }
}

for (const how of ABSENCES) {
  for (const [title, { faults, ...rest }] of Object.entries(SURVIVED))
    test(`a restartable job runs once if its requester is ${how} and ${title}`, (t) => {
      const events = run(t, { ...rest, faults: [...faults, ...night(how)] })
      t.is(events('job:started').length, 1)
      t.like(events('job:ended'), [{ cause: 'succeeded' }])
    })

  test(`a job restarts in the morning if its provider died while the requester was ${how}`, (t) => {
    const events = run(t, { faults: [LATE_STANDBY, LEAD_DIES, ...night(how)] })
    t.true(Number(events('job:started')[1]?.['at']) < NIGHT_MS + 9 * MINUTE_MS)
    t.like(events('job:ended'), [{ cause: 'succeeded' }])
  })
}

for (const [audience, spec] of Object.entries({ 'any provider': {}, 'named providers': ONLY }))
  test(`a job for ${audience} fails over within 20 s to one that was offline at its placement`, (t) => {
    const events = run(t, { spec, faults: [LATE_STANDBY, LEAD_DIES] })
    const failoverMs = Number(events('job:started')[1]?.['at']) - LEAD_DIES.atMs
    t.true(failoverMs < 20_000, `${failoverMs} ms`)
  })

test('with nobody to take over, a job gives up its provider only if that is known to have died', (t) => {
  const lostAtMs = (fault: FaultPlan): number =>
    Number(run(t, { faults: [crash('p1', 1, 15 * MINUTE_MS), fault] })('job:driver-lost')[0]?.['at'])
  t.is(Math.round(lostAtMs({ ...LEAD_DIES, isNoticed: true }) / MINUTE_MS), 3)
  t.is(Math.floor(lostAtMs(LEAD_DIES) / MINUTE_MS), 20)
})
