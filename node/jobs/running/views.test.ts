import test from 'ava'
import { EndCause, RefusalCode } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { leaseEnd, result } from '../../../protocol/requester/_messages.ts'
import { bidOf, JOB, needsOf, Script, specOf, submitOf } from '../../../protocol/requester/_script.ts'
import type { JobRecord } from '../../files/transfer/job-files.ts'
import { jobView } from './views.ts'

test('a job that lost its lead waits for another attempt, and ends once a copy of its result is here', (t) => {
  const script = new Script().running(['p1', 'p2'], specOf({}, { nodes: 2, minNodes: 1 }))
  const view = () => jobView({ requester: script.state } as PeerState, script.job(), undefined)
  const driver = script.job().gangs[1]?.driver
  const other = driver === 'p1' ? 'p2' : 'p1'
  for (let beat = 0; beat < 7 && script.job().state === 'running'; beat++)
    script.receive(other, { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: beat }).pass(2_000)
  t.like(view(), { phase: 'waiting', outcome: undefined })
  script.receive(other, leaseEnd(script, other, { cause: EndCause.succeeded }))
  script.receive(other, { ...result(script), holders: [other] })
  t.is(view().phase, 'finishing')
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.like(view(), { phase: 'ended', outcome: { cause: 'succeeded' } })
})

test('what follows from the plan is a difference only if providers have no declarations to check', (t) => {
  const script = new Script().running(['p1'])
  const job = { ...script.job(), lostPackages: 'no torch' }
  const changes = (record: Partial<JobRecord>) =>
    jobView({ requester: script.state } as PeerState, job, record as JobRecord).packageChanges
  t.deepEqual(changes({}), ["none of the project's packages: no torch"])
  t.is(changes({ isDeclared: true }), undefined)
})

test('a provider says why it could not keep its output', (t) => {
  const script = new Script().running(['p1'])
  const lost = 'ENOSPC: no space left on device, write'
  script.receive('p1', { ...leaseEnd(script, 'p1', { cause: EndCause.succeeded }), output: undefined, lost })
  const { members } = jobView({ requester: script.state } as PeerState, script.job(), undefined)
  t.deepEqual(
    members.map(({ unkept }) => unkept),
    [lost]
  )
})

test('a provider with an older driver is shown with the package that needs a newer one', (t) => {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, minDriver: '580', driverIfKnown: true }
  const driverReason = 'torch 2.13.0 is built for CUDA 13, which needs driver 580 or newer'
  const script = new Script().input(submitOf(specOf({ driverReason }, { nodes: 1, gpus })))
  const unfit = [{ code: RefusalCode.driver, count: 1, example: 'needs driver 580, has 572.83' }]
  const found = { peers: [], seen: 1, matched: 0, unfit, failed: [] }
  script.report({ type: 'candidates', job: JOB, attempt: 1, ...found }).pass(5_000)
  const { funnel } = jobView({ requester: script.state } as PeerState, script.job(), undefined)
  t.deepEqual(funnel.refusals, [{ code: 'driver', count: 1, example: `needs driver 580, has 572.83; ${driverReason}` }])
})

test("a job that gave up its project's Python names the one that it got", (t) => {
  const script = new Script().offered([], specOf({ otherwise: [{ needs: needsOf({}) }] }, { python: '3.13' }))
  const view = () => jobView({ requester: script.state } as PeerState, script.job(), undefined)
  script.candidates([])
  for (let step = 0; step < 1000 && (script.job().attempt === 1 || script.job().state !== 'offered'); step++)
    script.pass(10)
  t.is(view().packageChanges, undefined)
  script.candidates(['p1'])
  script.receive('p1', bidOf({ attempt: script.job().attempt, name: 'p1' }))
  t.deepEqual(view().packageChanges, ['python 3.11 instead of 3.13'])
})

test('only a job that asks for a whole busy machine could share it', (t) => {
  const couldShare = (code: RefusalCode, packed: boolean) => {
    const script = new Script().input(submitOf(specOf({}, { nodes: 1, gpus: undefined, packed })))
    const found = { peers: [], seen: 1, matched: 0, unfit: [{ code, count: 1, example: '' }], failed: [] }
    script.report({ type: 'candidates', job: JOB, attempt: 1, ...found }).pass(5_000)
    return jobView({ requester: script.state } as PeerState, script.job(), undefined).funnel.couldShare
  }
  t.true(couldShare(RefusalCode.busy, false))
  t.is(couldShare(RefusalCode.busy, true), undefined)
  t.is(couldShare(RefusalCode.price, false), undefined)
})
