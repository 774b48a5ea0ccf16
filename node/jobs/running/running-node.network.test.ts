import { mock } from 'node:test'
import test from 'ava'
import { Alerts } from '../alerts/watch.ts'
import { TestNetwork } from './_network.ts'
import type { RunningNode } from './running-node.ts'

test('a job is stopped if its submitter leaves before it learns the id', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const requester = await network.start('asker', 'requester')
  const left = new AbortController()
  // Aborts as soon as the node has accepted the job, which is before the node answers.
  const signal = {
    get aborted() {
      if (requester.jobs().length > 0) left.abort()
      return left.signal.aborted
    },
    throwIfAborted: () => left.signal.throwIfAborted()
  } as AbortSignal
  await t.throwsAsync(requester.submit(await network.submission(), signal), { name: 'AbortError' })
  const [job] = requester.jobs()
  t.like(await requester.wait(job?.job ?? ''), { phase: 'ended', outcome: { cause: 'stopped' } })
})

test('neither the status nor a submission builds the views of ended jobs', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const requester = await network.start('asker', 'requester')
  const { job: ended } = await requester.submit(await network.submission())
  await requester.stop(ended).catch(() => {})
  await requester.wait(ended)
  const views = mock.method(requester, 'job')
  t.deepEqual((await requester.status()).activeJobs, [])
  await requester.submit(await network.submission())
  t.false(views.mock.calls.some(({ arguments: [job] }) => job === ended))
})

test('the rules for alerts can be asked about a real node', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = (await network.start('one', 'provider')) as RunningNode
  const facts = await node.facts()
  t.is(facts.status.peer, node.peer)
  t.true(facts.usage.length > 0)
  const alerts = new Alerts({ emit: () => {}, gauge: { set: () => {}, reset: () => {} } })
  alerts.look({ ...facts, status: { ...facts.status, installed: { folder: '', running: '1', newer: '2' } } })
  t.true(alerts.views.some(({ rule }) => rule === 'newer-version'))
  t.deepEqual((await node.status()).alerts, [])
})
