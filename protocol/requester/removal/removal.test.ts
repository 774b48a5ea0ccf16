import test from 'ava'
import type { Report } from '../../inputs.ts'
import type { PeerId } from '../../messages/messages.ts'
import { NO_SYNC } from '../../messages/sync.ts'
import { finish, leadOf, leaseEnd, others, result } from '../_messages.ts'
import { JOB, Script, specOf, submitOf } from '../_script.ts'
import { peersOfRequester } from './removal.ts'

const removed = (...peers: PeerId[]): Report => ({ type: 'peersRemoved', peers, isSelfRemoved: false })
const selfRemoved = (...peers: PeerId[]): Report => ({ type: 'peersRemoved', peers, isSelfRemoved: true })
const RESTARTABLE = specOf({ outlastsSilence: true }, { minNodes: 1 })

test('a job ends at once when its only provider is removed, and says why', (t) => {
  const script = new Script().running(['p1'], specOf({ outlastsSilence: true }))
  t.true(peersOfRequester(script.state).includes('p1'))
  t.deepEqual(script.report(removed('p2')).records, [])
  t.like(script.report(removed('p1')).job().outcome, {
    cause: 'driver-lost',
    peer: 'p1',
    detail: 'it was removed from the network',
    reasonCode: 'provider-removed'
  })
  t.deepEqual(script.report(removed('p1')).records, [])
  t.deepEqual(peersOfRequester(script.state), [])
})

test('a restartable job restarts at once, also if it learns of the removal after a restart of its node', (t) => {
  const script = new Script().running(['p1'], RESTARTABLE).restart().report(removed('p1'))
  t.like(script.job(), { state: 'waiting', restarts: 1, loss: { reasonCode: 'provider-removed' } })
})

test("without its lead, a job waits only for the remaining members' leases", (t) => {
  const script = new Script().running(['p1', 'p2', 'p3'])
  const [remaining = '', gone = ''] = others(script)
  t.is(script.report(removed(leadOf(script), gone)).job().state, 'salvaging')
  script.receive(remaining, leaseEnd(script, remaining, { cause: 'driver-lost' }))
  t.like(script.job().outcome, { reasonCode: 'provider-removed' })
})

test('the lead decides what becomes of an attempt without another member', (t) => {
  const script = new Script().running(['p1', 'p2'])
  t.is(script.report(removed(...others(script))).job().state, 'running')
})

test('fault-tolerant training gets a new lead', (t) => {
  const spec = specOf({}, { nodes: 3, minNodes: 2, sync: 'local', perNode: true })
  const script = new Script()
  script.running(['p1', 'p2', 'p3'], spec)
  const lead = leadOf(script)
  const sync = { ...NO_SYNC, started: true }
  script.receive(lead, { type: 'syncStatus', job: JOB, attempt: 1, epoch: 7, sync, revision: 0 })
  t.is(script.report(removed(lead)).job().state, 'running')
  t.not(leadOf(script), lead)
  t.deepEqual(script.report(removed(lead)).records, [])
})

test('a removed provider gets no Commit, and its bid is not used again', (t) => {
  const script = new Script().offered(['p1', 'p2'], specOf({}, { nodes: 2 })).grant('p1')
  t.like(script.report(removed('p1')).job(), { state: 'waiting', failures: 0 })
  t.deepEqual(script.grant('p2').sent('commit'), [])
  t.false(
    script
      .pass(2000)
      .sent('award')
      .some(({ to }) => to === 'p1')
  )
})

test('an attempt that has not started does not wait for a removed lead to withdraw', (t) => {
  const committed = (): Script => new Script().offered(['p1']).grant('p1').lease('p1')
  t.is(committed().report(removed('p1')).job().state, 'waiting')
  const stopped = committed().input({ type: 'command', command: { type: 'stopJob', job: JOB } })
  t.is(stopped.job().state, 'withdrawing')
  t.is(stopped.report(removed('p1')).job().outcome?.cause, 'stopped')
})

test('a program that succeeded on a removed provider does not count as a success without its result', (t) => {
  const script = new Script().running(['p1'], RESTARTABLE)
  script.receive('p1', finish(script)).report(removed('p1'))
  t.like(script.job().outcome, { cause: 'driver-lost', reasonCode: 'provider-removed' })
})

test('files that only a removed provider has are reported missing after one more download', (t) => {
  const script = new Script().running(['p1'], specOf({ outlastsSilence: true }))
  const { outputs: missing } = result(script)
  script.receive('p1', result(script)).report(removed('p1'))
  t.true(script.effects.some(({ type }) => type === 'fetchResult'))
  t.deepEqual(script.report(removed('p1')).effects, [])
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing })
  t.like(script.job(), { state: 'ended', missing, awaitsFiles: undefined })
})

test('an ended job stops waiting for the files of a removed provider', (t) => {
  const script = new Script().running(['p1'])
  const { outputs: missing } = result(script)
  script.receive('p1', result(script))
  for (let tries = 0; tries < 5; tries++) script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing })
  t.true(script.report(selfRemoved('p1')).job().awaitsFiles, 'its own removal may be undone')
  t.like(script.report(removed('p1')).job(), { missing, awaitsFiles: undefined })
})

test("a removed node's running and waiting jobs end with that reason, and do not restart", (t) => {
  const running = new Script().running(['p1'], RESTARTABLE).report(selfRemoved('p1'))
  t.like(running.job().outcome, { cause: 'driver-lost', reasonCode: 'requester-removed' })
  const waiting = new Script().input(submitOf()).report(selfRemoved())
  t.like(waiting.job().outcome, { cause: 'not-started', reasonCode: 'requester-removed' })
})

test('a job that runs on the removed node alone goes on', (t) => {
  t.is(new Script().running(['me']).report(selfRemoved()).job().state, 'running')
})
