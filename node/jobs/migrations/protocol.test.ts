import test from 'ava'
import { rewordMismatch } from '../../../protocol/market/refusal-words.ts'
import { emptyFunnel, refusalExample } from '../../../protocol/market/funnel.ts'
import type { JobSpec } from '../../../protocol/job-spec.ts'
import { outcomeOf } from '../../../protocol/messages/make.ts'
import type { EndCause } from '../../../protocol/messages/messages.ts'
import { initialPeer, type PeerState } from '../../../protocol/peer.ts'
import { leaseEnd } from '../../../protocol/requester/_messages.ts'
import { JOB, needsOf, Script, specOf } from '../../../protocol/requester/_script.ts'
import type { Job } from '../../../protocol/requester/job.ts'
import { currentState, replayOld } from './protocol.ts'

const submitted = (spec: JobSpec = specOf()): object => ({
  type: 'requester/submitted',
  job: JOB,
  spec,
  trace: '',
  at: 1
})

function ended(cause: EndCause, detail: string, more: object = {}, funnel: object = emptyFunnel()): object {
  const outcome = { ...outcomeOf(cause, detail), ...more }
  return { type: 'requester/ended', job: JOB, attempt: 0, outcome, accepted: '', missing: [], funnel, at: 2 }
}

function converted(records: readonly object[]): PeerState {
  const { standing: _, ...snapshot } = initialPeer()
  return currentState(replayOld(snapshot, records))
}

const jobAfter = (...records: object[]): Job | undefined => converted(records).requester.jobs[JOB]

const SENTENCES: Array<[EndCause, detail: string, fields: object]> = [
  [
    'failed',
    'the job is strict, and differs from its project: no numpy; torch 2.1 instead of 2.2',
    { reasonCode: 'strict', diagnosis: { differences: ['no numpy', 'torch 2.1 instead of 2.2'] } }
  ],
  [
    'failed',
    'the setup script failed: exit code 3',
    { reasonCode: 'setup-script', diagnosis: { setupSummary: 'exit code 3' } }
  ],
  [
    'environment-failed',
    'torch==2.13.0+cu126 cannot be installed',
    { reasonCode: 'packages', diagnosis: { isTorchBuild: true } }
  ],
  ['not-started', 'the conda environment cannot be installed: nothing provides x', { reasonCode: 'conda-unsolved' }],
  ['environment-failed', 'volume data is full', { reasonCode: 'mount' }],
  ['environment-failed', 'packages cannot be unpacked', { reasonCode: 'apt' }],
  ['environment-failed', 'cannot pull the image', { reasonCode: 'image' }],
  ['failed', 'its log grew beyond 64 MiB', { reasonCode: 'log-limit' }],
  ['not-started', 'udp between a and b is blocked', { reasonCode: 'no-tunnel' }],
  ['provider-lost', 'silent for 10 s', { reasonCode: 'silent' }],
  ['driver-lost', 'the lead: silent for 10 s', { reasonCode: 'lead-silent' }],
  ['driver-lost', 'the lead: it does not know the attempt', { reasonCode: 'lead-lost' }],
  ['provider-lost', 'another provider is to take its place', { reasonCode: 'replaced' }],
  ['unpaid', 'the advance is used up', { reasonCode: 'advance-used-up' }],
  ['unpaid', 'too little is left of the monthly limit', { reasonCode: 'monthly-limit' }],
  ['succeeded', 'dry run: nothing was committed', { reasonCode: 'plan-only' }],
  [
    'no-provider',
    '1 needed: 0 seen, 0 matched, 0 asked, 0 bids; the job is restricted by --only anna',
    { reasonCode: 'too-few-bids', restriction: 'the job is restricted by --only anna' }
  ],
  ['failed', 'the image was blurred', {}]
]

for (const [cause, detail, fields] of SENTENCES)
  test(`a stored outcome gets the fields of its sentence: ${detail}`, (t) => {
    const state = converted([submitted(), ended(cause, detail)])
    t.deepEqual(state.requester.jobs[JOB]?.outcome, { ...outcomeOf(cause, detail), ...fields })
    t.deepEqual(currentState(state), state)
  })

test('a stored code is kept, except that of a driver that cannot compile kernels', (t) => {
  const codeOf = (detail: string, reasonCode: string): string | undefined =>
    jobAfter(submitted(), ended('preparing-failed', detail, { reasonCode }))?.outcome?.reasonCode
  t.is(codeOf('silent for 10 s', 'reclaimed'), 'reclaimed')
  t.is(
    codeOf('vllm 0.35.0 needs driver 595 to compile its kernels; this provider has 580.1', 'environment'),
    'ptx-driver'
  )
})

test('stored examples of refusals get their fields, and are shown as before', (t) => {
  const examples = { versions: 'python: asked 3.13, have 3.12', region: 'somewhere else' }
  const unfit = [{ code: 'cpus', count: 1, example: 'cpus: asked 8, have 2' }]
  const funnel =
    jobAfter(submitted(), ended('no-provider', '', {}, { ...emptyFunnel(), examples, unfit }))?.funnel ?? emptyFunnel()
  t.is(rewordMismatch(refusalExample(funnel, 'versions')), 'needs Python 3.13, has 3.12')
  t.is(rewordMismatch(refusalExample(funnel, 'region')), 'somewhere else')
  t.deepEqual(funnel.unfit[0]?.mismatch, { field: 'cpus', asked: '8', have: '2' })
})

test('a queued job loses the requirements that only told releases apart, and keeps its extended wait', (t) => {
  const needs = {
    ...needsOf({ features: ['cwd', 'strict', 'urls', 'volumes'], isolation: 'user,vars' }),
    relayCommit: true
  }
  const otherwise = [{ needs: needsOf({ isolation: 'vars' }) }]
  const job = jobAfter(submitted({ ...specOf(), needs, otherwise }), {
    type: 'requester/waitExtended',
    id: JOB,
    waitMs: 77
  })
  t.deepEqual(job?.spec.needs, needsOf({ features: ['strict', 'volumes'], isolation: 'user' }))
  t.like(job?.spec, { waitMs: 77, otherwise: [{ needs: { isolation: 'any' } }] })
})

test("a job no longer falls back to the provider's Ray, and one that has done so stays there", (t) => {
  const own = (python: string) => ({ needs: needsOf({ python, features: ['other-ray'] }) })
  const providers = (python: string) => ({ needs: needsOf({ python }) })
  const record = submitted({ ...specOf(), ...own('3.12'), otherwise: [providers('3.12'), own(''), providers('')] })
  t.deepEqual(jobAfter(record)?.spec.otherwise, [own('')])
  const relaxed = jobAfter(record, { type: 'requester/relaxed', job: JOB, attempt: 0 })?.spec
  t.deepEqual([relaxed?.needs, relaxed?.otherwise], [providers('3.12').needs, [own('')]])
})

test("today's journal gives the state that a plain replay gives, with its signed receipt", (t) => {
  const script = new Script().running(['p1']).pass(9_000)
  script.receive('p1', leaseEnd(script, 'p1', {}, { unitMs: 5_000 }))
  const job = jobAfter(...script.journal)
  t.truthy(job?.ends['1/p1']?.signature)
  t.deepEqual(job, script.job())
})
