import test from 'ava'
import type { JobSpec } from '../job-spec.ts'
import { EndCause, ReasonCode, type Refusal, RefusalCode } from '../messages/messages.ts'
import { finish, leadOf, leaseEnd, peersOf, refusal } from './_messages.ts'
import { bidOf, needsOf, Script, specOf, versions } from './_script.ts'
import { isRuledOut } from './placing/plan.ts'

const requirements = { sha256: 'a'.repeat(64), sizeBytes: 9 }
/** A job that would like the Python of its project, and takes another one if it cannot have it. */
const preferringPython = (nodes = 1): JobSpec =>
  specOf(
    { requirements, otherwise: [{ requirements, needs: needsOf({ nodes, requirements: requirements.sha256 }) }] },
    { nodes, requirements: requirements.sha256, python: '3.11' }
  )

function forming(peers: string[]): Script {
  const script = new Script().offered(peers, preferringPython(peers.length))
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  return script
}

/** Answers the next offer, and brings the job to its start. */
function runAgain(script: Script, peers: string[]): void {
  while (script.job().state !== 'offered') script.pass(10)
  script.candidates(peers)
  for (const peer of peers) script.receive(peer, bidOf({ attempt: script.job().attempt, name: peer }))
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  script.started(peersOf(script), leadOf(script))
}

test('a job whose packages cannot be installed ends, and does not run without them', (t) => {
  for (const tell of [
    (script: Script) => script.receive(leadOf(script), finish(script, EndCause.environmentFailed, 'p1')),
    (script: Script) => script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.environmentFailed }))
  ]) {
    const script = forming(['p1', 'p2'])
    tell(script)
    t.is(script.job().outcome?.cause, EndCause.environmentFailed)
  }
})

const optional = (): JobSpec => ({
  ...preferringPython(),
  otherwise: [...(preferringPython().otherwise ?? []), { needs: needsOf({ python: '3.11' }), withoutPackages: true }]
})

test('a job with optional packages runs without them if they fail, with its Python and on the same provider', (t) => {
  const script = new Script().offered(['p1'], optional())
  script.grant('p1').lease('p1')
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.environmentFailed, detail: 'no torch' }))
  script.restart()
  runAgain(script, ['p1'])
  const spec = { requirements: undefined, needs: { python: '3.11' } }
  t.like(script.job(), { state: 'running', lostPackages: 'no torch', spec })
})

test('optional packages are not given up just because the network has no provider', (t) => {
  const script = new Script().offered([], optional())
  for (let round = 0; round < 20 && script.job().state !== 'ended'; round++) script.candidates([]).pass(60_000)
  t.like(script.job(), { outcome: { cause: EndCause.noProvider }, lostPackages: undefined })
})

test('a job for whose Python there is no provider asks again for any, with its packages', (t) => {
  const script = new Script().offered([], preferringPython())
  script.candidates(['p1'])
  script.receive('p1', refusal(RefusalCode.environment))
  while (script.event('job:relaxed') === undefined) script.pass(10)
  runAgain(script, ['p1'])
  t.like(script.job(), { state: 'running', spec: { requirements, needs: { python: '' } } })
})

test('a job asks for no less if providers are busy, nor does it drop packages that are not optional', (t) => {
  const bare = { ...preferringPython(), otherwise: [{ needs: needsOf({}) }] }
  const busy = { ...refusal(RefusalCode.busy), final: false }
  for (const [spec, answer] of [
    [preferringPython(), busy],
    [bare, busy],
    [bare, refusal(RefusalCode.environment)]
  ] as const) {
    const script = new Script().offered([], spec)
    script.candidates(['p1'])
    script.receive('p1', answer)
    script.pass(60_000)
    t.is(script.event('job:relaxed'), undefined)
    t.like(script.job(), { outcome: { cause: EndCause.noProvider }, spec: { requirements } })
  }
})

test('a provider without its package index is asked once, and the job ends with that reason', (t) => {
  const script = forming(['p1'])
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.preparing, detail: 'no index' }))
  script.pass(60_000)
  t.truthy(script.event('job:relaxed'))
  script.restart()
  t.is(script.job().spec.otherwise, undefined)
  t.true(isRuledOut(script.job(), 'p1'))
  for (let round = 0; round < 20 && script.job().state !== 'ended'; round++) {
    script.candidates(['p1'])
    script.pass(60_000)
  }
  t.like(script.job().outcome, { cause: EndCause.preparing, detail: 'no index' })
})

test('a job does not wait for a provider that has failed it and is busy cleaning up', (t) => {
  const script = new Script().offered(['p1'], specOf({ requirements }, { requirements: requirements.sha256 }))
  script.grant('p1')
  script.lease('p1')
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.preparing, detail: 'no index' }))
  while (script.job().state !== 'offered') script.pass(10)
  script.receive('p1', { ...refusal(RefusalCode.busy), attempt: script.job().attempt, final: false })
  script.candidates(['p1'])
  while (script.job().state === 'offered') script.pass(10)
  t.like(script.job().outcome, { cause: EndCause.preparing, detail: 'no index' })
})

test('a job stops waiting for a provider that reports its failure only after it was busy', (t) => {
  const script = new Script().offered(['p1'], specOf())
  script.grant('p1')
  script.lease('p1')
  const end = leaseEnd(script, 'p1', { cause: EndCause.preparing, detail: 'wrong digest' })
  script.receive('p1', finish(script, EndCause.notStarted, 'p1'))
  for (let step = 0; step < 1000 && script.job().state !== 'offered'; step++) script.pass(10)
  const { job, attempt } = script.job()
  script.candidates(['p1'])
  script.receive('p1', { ...refusal(RefusalCode.busy, { final: false, retryAfterMs: 60_000, line: 1 }), attempt })
  script.pass(2_000)
  t.is(script.job().state, 'waiting')
  script.receive('p1', end).receive('p1', { type: 'free', job, attempt })
  script.candidates(['p1']).pass(10_000)
  t.is(script.job().state, 'ended')
})

test('a job that has started keeps its packages', (t) => {
  const script = new Script().running(['p1'], preferringPython())
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.runtimeFailed }))
  script.pass(600_000)
  t.is(script.event('job:relaxed'), undefined)
  t.deepEqual(script.job().spec.requirements, requirements)
})

test('a job takes its wheels if no provider installs conda environments', (t) => {
  const conda = { nodes: 1, features: ['conda'] }
  const otherwise = [{ needs: needsOf(conda) }, ...(preferringPython().otherwise ?? [])]
  const job = new Script().offered([], specOf({ otherwise }, { ...conda, python: '3.11' }))
  for (let step = 0; step < 10_000 && job.event('job:relaxed') === undefined; step++) job.pass(10)
  t.like(job.event('job:relaxed'), { conda: false })
  runAgain(job, ['p1'])
  t.like(job.job(), { state: 'running', lostConda: true, projectPython: undefined, spec: { requirements } })
})

test('the reason for wheels is the failed installation, not that its provider is busy cleaning up', (t) => {
  for (const cleanupMs of [5_000, Infinity]) {
    const over = { versions: { ...versions, features: ['conda'] } }
    const script = new Script().offered([], specOf({ otherwise: [{ needs: needsOf() }] }, { features: ['conda'] }))
    const bid = (): Script => script.candidates(['p1']).receive('p1', bidOf({ ...over, attempt: script.job().attempt }))
    bid()
    for (let step = 0; step < 1000 && script.job().state !== 'awarding'; step++) script.pass(10)
    script.grant('p1', 7, over).lease('p1')
    const end = leaseEnd(script, 'p1', { cause: EndCause.preparing, detail: 'no download' })
    const failed = finish(script, EndCause.notStarted, 'p1')
    script.receive('p1', { ...failed, outcome: { ...failed.outcome, detail: 'no download' } })
    const busy = refusal(RefusalCode.busy, { of: 'award', field: 'attempt', retryAfterMs: 2_000, final: false })
    for (let ms = 0; ms < 120_000 && script.event('job:relaxed') === undefined; ms += 50) {
      if (ms === cleanupMs) script.receive('p1', end)
      if (script.job().state === 'offered') bid()
      if (script.job().state === 'awarding') script.receive('p1', { ...busy, attempt: script.job().attempt })
      script.pass(50)
    }
    t.truthy(script.event('job:refused'))
    t.like(script.event('job:relaxed'), { conda: false, why: 'no download' })
    t.like(script.event('job:attempt-failed'), { detail: 'no download' })
  }
})

const pypi = { sha256: 'b'.repeat(64), sizeBytes: 9 }
const withOwnTorch = (waitMs = 0): JobSpec => ({
  ...preferringPython(),
  waitMs,
  alternatives: [
    {
      concessions: { pypiTorch: true },
      choices: [{ requirements: pypi, needs: needsOf({ requirements: pypi.sha256 }) }]
    }
  ]
})
const TOO_NEW = refusal(RefusalCode.gpuCompute)
const BUSY = refusal(RefusalCode.busy, { final: false, retryAfterMs: 5_000 })

/** Answers each offer until the job concedes or ends, or the time is over. A provider without an answer is silent. */
function search(script: Script, answers: Record<string, Refusal | undefined>, seconds: number): Script {
  for (let ms = 0; ms < seconds * 1000; ms += 100) {
    const { state, attempt, concessions } = script.job()
    if (state === 'ended' || concessions !== undefined) break
    if (state === 'offered') {
      for (const [peer, answer] of Object.entries(answers)) if (answer) script.receive(peer, { ...answer, attempt })
      script.candidates(Object.keys(answers))
    }
    script.pass(100)
  }
  return script
}

test("a provider that cannot get the user's torch runs PyPI's, also after a restart of the requester", (t) => {
  for (const failure of [
    { cause: EndCause.preparing, reasonCode: ReasonCode.environment, detail: 'no index' },
    {
      cause: EndCause.environmentFailed,
      reasonCode: ReasonCode.packages,
      detail: 'no such version',
      diagnosis: { isTorchBuild: true }
    }
  ]) {
    const script = new Script().offered(['p1'], withOwnTorch()).grant('p1').lease('p1')
    search(script.receive('p1', leaseEnd(script, 'p1', failure)), {}, 60)
    t.like(
      script.events.findLast(({ event }) => event === 'job:relaxed'),
      { pypiTorch: true, why: failure.detail }
    )
    script.restart()
    runAgain(script, ['p1'])
    t.like(script.job(), { state: 'running', spec: { requirements: pypi } })
  }
})

test("a job keeps the user's torch if that is not the obstacle", (t) => {
  const missing = new Script().offered(['p1'], withOwnTorch()).grant('p1').lease('p1')
  missing.receive('p1', leaseEnd(missing, 'p1', { cause: EndCause.environmentFailed, detail: 'no numpy' }))
  const small = search(new Script().offered([], withOwnTorch()), { p1: refusal(RefusalCode.gpuMemory) }, 60)
  const buildsNone = refusal(RefusalCode.environment, {
    field: 'requirements',
    asked: 'an environment',
    have: 'builds none'
  })
  const plain = search(new Script().offered([], withOwnTorch()), { p1: buildsNone }, 60)
  for (const script of [missing, small, plain]) t.like(script.job(), { state: 'ended', concessions: undefined })
})

test("a job waits for a busy provider that fits the user's torch, even while that restarts", (t) => {
  const script = search(new Script().offered([], withOwnTorch(3_600_000)), { p1: TOO_NEW, p2: BUSY }, 300)
  search(script, { p1: TOO_NEW, p2: undefined }, 300)
  runAgain(script, ['p2'])
  t.like(script.job(), { state: 'running', concessions: undefined, spec: { requirements } })
})

test('a provider that has never answered delays the fallback by minutes, not for the whole wait', (t) => {
  const script = new Script().offered([], withOwnTorch(3_600_000))
  t.is(search(script, { p1: TOO_NEW, p2: undefined }, 100).job().concessions, undefined)
  t.deepEqual(search(script, { p1: TOO_NEW, p2: undefined }, 200).job().concessions, { pypiTorch: true })
})

test("a job that cannot wait for a busy provider takes PyPI's torch instead of failing", (t) => {
  const script = search(new Script().offered([], withOwnTorch()), { p1: TOO_NEW, p2: BUSY }, 600)
  t.deepEqual(script.job().concessions, { pypiTorch: true })
})

test("a GPU below the user's own minimum does not end the wait for a silent provider", (t) => {
  const spec = withOwnTorch(3_600_000)
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, minCompute: '8.0' }
  const script = new Script().offered([], { ...spec, otherwise: [], needs: { ...spec.needs, gpus } })
  t.is(search(script, { p1: TOO_NEW, p2: undefined }, 300).job().concessions, undefined)
})

const withOlderDriver = (spec: JobSpec): JobSpec => ({
  ...spec,
  alternatives: [{ concessions: { driverBelow: '595' }, choices: [preferringPython()] }]
})

test('a job tries an older driver before it drops optional packages', (t) => {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, ptx: { compute: '10.0', driver: '595' } }
  const { needs, otherwise = [], ...rest } = optional()
  const spec = withOlderDriver({
    ...rest,
    needs: { ...needs, gpus },
    otherwise: otherwise.slice(-1),
    driverReason: 'vllm'
  })
  const script = search(new Script().offered([], spec), { p1: refusal(RefusalCode.driver) }, 60)
  t.like(script.job(), { concessions: { driverBelow: '595' }, lostPackages: undefined, spec: { requirements } })
})

test('a job whose lock needs a newer driver moves on, and returns to the older one only if it finds no other', (t) => {
  const reason = { reasonCode: ReasonCode.ptxDriver, detail: 'too old' }
  const failed = (): Script => {
    const script = new Script().offered(['p1'], withOlderDriver(preferringPython())).grant('p1').lease('p1')
    return script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.preparing, ...reason }))
  }
  const moved = failed()
  runAgain(moved, ['p2'])
  t.like(moved.job(), { state: 'running', concessions: undefined })
  const returned = search(failed(), {}, 60)
  runAgain(returned, ['p1'])
  t.like(returned.job(), { state: 'running', concessions: { driverBelow: '595' } })
})

test('a driver that is too old for torch itself is no reason to try older ones', (t) => {
  const script = new Script().offered([], withOlderDriver(preferringPython()))
  t.like(search(script, { p1: refusal(RefusalCode.driver) }, 60).job(), { state: 'ended', concessions: undefined })
})
