import test, { type ExecutionContext } from 'ava'
import { jobIdOf } from '../../job-id.ts'
import { DEFAULT_TERM_MS } from '../../limits.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { hash } from '../_seeds.ts'
import { simulate } from '../run.ts'
import { type FaultPlan, gangSpec, type JobPlan, providerSettings, unitOf } from '../scenario.ts'
import { outage, PEERS, runLongJob } from './_runs.ts'

const JOB = jobIdOf(hash, 'r', 't')
/** The program takes 400 s. */
const needs = { termMs: 200_000 }

function extension(atS: number, termS: number): FaultPlan {
  return { type: 'extendTerm', atMs: atS * 1000, peer: 'r', job: JOB, termMs: termS * 1000 }
}

test('a job ends at its limit, or runs to its end with a longer one', (t) => {
  t.is(runLongJob(t, { needs }).cause, 'term-over')
  t.like(runLongJob(t, { needs, faults: [extension(100, 500)] }), { cause: 'succeeded', starts: 1 })
})

test('the new limit counts from the start', (t) => {
  const run = runLongJob(t, { needs, faults: [extension(100, 250), extension(220, 300)] })
  t.is(run.cause, 'term-over')
  t.is(Math.round((run.timeOf('job:finishing') - run.timeOf('job:started')) / 10), 30)
})

for (const role of ['lead', 'worker'] as const)
  test(`if the ${role} refuses, all members keep the old limit, and a shorter raise still works`, (t) => {
    const refuser = runLongJob(t, { needs })[role]
    const settings = (peer: string) => (peer === refuser ? { maxTermMs: 450_000 } : {})
    const refused = runLongJob(t, { needs, settings, faults: [extension(100, 500)] })
    t.is(refused.cause, 'term-over')
    t.deepEqual(refused.peersOf('job:term-refused'), [refuser])
    t.is(Math.round((refused.timeOf('job:finishing') - refused.timeOf('job:started')) / 10), 20)
    t.is(runLongJob(t, { needs, settings, faults: [extension(100, 500), extension(110, 450)] }).cause, 'succeeded')
  })

test('a job with the default limit gets that of its provider, and more only if the provider allows it', (t) => {
  const settings = () => ({ maxTermMs: 3_600_000 })
  const run = runLongJob(t, { needs: { termMs: DEFAULT_TERM_MS }, settings, faults: [extension(100, 7_200)] })
  t.is(run.peersOf('job:term-refused').length, 1)
  t.deepEqual(run.peersOf('job:term-extended'), [])
})

test('the request survives an outage and a crash of the requester', (t) => {
  const crash: FaultPlan = { type: 'crash', atMs: 105_000, peer: 'r', downMs: 20_000 }
  const faults = [...outage('r', PEERS, 99_000, 30_000), extension(100, 500), crash]
  t.is(runLongJob(t, { needs, faults }).cause, 'succeeded')
})

test('an attempt after a loss has the new limit', (t) => {
  const restartable = { ...needs, minNodes: 2 }
  const { lead } = runLongJob(t, { needs: restartable })
  const faults: FaultPlan[] = [extension(50, 500), { type: 'crash', atMs: 100_000, peer: lead, downMs: 1_000 }]
  t.like(runLongJob(t, { needs: restartable, faults }), { cause: 'succeeded', starts: 2 })
})

for (const [when, atS] of [
  ['before', 20],
  ['after', 110]
] as const)
  test(`a worker that is added ${when} the raise stays to the end`, (t) => {
    const demand = [{ atMs: atS * 1000, nodes: 3 }]
    const run = runLongJob(t, { needs: { ...needs, maxNodes: 3 }, demand, faults: [extension(100, 500)] })
    t.is(run.cause, 'succeeded')
    t.is(run.outputs, 3)
  })

interface Queue {
  /** Who queues a job for both GPUs of the provider. */
  queuedBy?: string
  /** The time limit of a third job, which holds the other GPU. */
  otherS?: number
  /** Both jobs want the machine's only CPU unit. */
  isCpu?: true
  settings?: (startAt: number) => Partial<ProviderSettings>
}

/** Returns the refusals of an extension from 200 to 500 s, on a provider with two GPUs. */
function refusals(t: ExecutionContext, { queuedBy, otherS, isCpu, settings }: Queue, startAt = 0): unknown[] {
  const jobOf = (requester: string, trace: string, atS: number, termS: number, count = 1): JobPlan => {
    const plain = gangSpec(1, ['900000', '0'])
    const spec = {
      ...plain,
      needs: { ...plain.needs, termMs: termS * 1000, gpus: isCpu ? undefined : { ...plain.needs.gpus!, count } }
    }
    const job = jobIdOf(hash, requester, trace)
    return { atMs: atS * 1000, requester, job, trace, spec, stopAtMs: 150_000, mayEndEarly: true }
  }
  const units = isCpu ? [{ ...unitOf('cpu:0'), model: '' }] : [unitOf('p0:0'), unitOf('p0:1')]
  const provider = { units, friends: ['r', 'q'], ...settings?.(startAt) }
  const nodes = ['p0', 'r', 'q'].map((self) => ({
    self,
    settings: { ...providerSettings(self, self === 'p0'), ...(self === 'p0' && provider) },
    skewMs: 0,
    driftPpm: 0
  }))
  const jobs = [
    jobOf('r', 't', 1, 200),
    ...(otherS === undefined ? [] : [jobOf('q', 'other', 10, otherS)]),
    ...(queuedBy === undefined ? [] : [jobOf(queuedBy, 'large', 30, 100, 2)])
  ]
  const network = { dropPerMille: 0, duplicatePerMille: 0, slowPerMille: 0, slowMs: 0 }
  const scenario = { seed: 1, nodes, jobs, network, faults: [extension(100, 500)], healAtMs: 200_000 }
  const { problems, log } = simulate(1, { hash, faulty: false, keepLog: true, scenario })
  t.deepEqual(problems, [])
  if (settings !== undefined && startAt === 0) return refusals(t, { settings }, log[0]?.t)
  const answers = log.filter(({ event }) => event === 'job:term-refused' || event === 'job:term-extended')
  t.is(answers.length, 1)
  return answers.flatMap(({ by, longestMs }) =>
    by === undefined ? [] : [by, Math.round(Number(longestMs) / 20_000) * 20]
  )
}

const QUEUES: Array<[string, Queue, unknown[]]> = [
  ['nobody waits', {}, []],
  ['it would delay a reservation', { queuedBy: 'q' }, ['reservation', 200]],
  ['it would outlast the job that a reservation waits for', { queuedBy: 'q', otherS: 295 }, ['reservation', 300]],
  ['the reservation waits for a longer job', { queuedBy: 'q', otherS: 600 }, []],
  ['a job without GPUs waits for its unit', { queuedBy: 'q', isCpu: true }, ['reservation', 200]],
  ['the reservation is her own', { queuedBy: 'r' }, []],
  ['the hours end earlier', { settings: (startAt) => ({ leasesEndAt: startAt + 405_000 }) }, ['hours', 400]]
]

for (const [title, queue, expected] of QUEUES)
  test(`an extension is ${expected.length === 0 ? 'granted' : 'refused'} if ${title}`, (t) => {
    t.deepEqual(refusals(t, queue), expected)
  })
