import type { ServerResponse } from 'node:http'
import test from 'ava'
import { engine, strict } from './_engines.ts'
import { setUp, until } from './_set-up.ts'

const isReady = ({ state }: { state: string }) => state === 'ready'

test('without room for a changed program beside the old one, the service says so and goes on', async (t) => {
  const { node, services, begin, ask } = await setUp(t, strict)
  node.room = 1
  await begin()
  await until(services, isReady)
  await begin({ env: { MODEL: 'other' } })
  const { note, replicas } = await until(services, ({ lacksRoom }) => lacksRoom === true)
  t.regex(note, /no provider has room for the new version .* `--replace`/)
  t.like(replicas, [
    { job: 'j-1', state: 'ready' },
    {
      job: 'j-2',
      state: 'waiting',
      doing: 'waiting for a free provider: 1 that would fit is busy; your chat runs on provider-1'
    }
  ])
  t.is((await ask({ model: 'chat' })).status, 200)
})

test('a service that may pause answers what it has, holds new requests, and goes on with the changed program', async (t) => {
  const asked = Promise.withResolvers<ServerResponse>()
  const { node, services, begin, ask } = await setUp(t, (id, submission) =>
    engine((_, res) => (id === 'j-1' ? asked.resolve(res) : res.end(id)))(id, submission)
  )
  node.room = 1
  await begin()
  await until(services, isReady)
  const early = ask({ model: 'chat' })
  const unanswered = await asked.promise
  await begin({ env: { MODEL: 'other' } })
  await until(services, ({ lacksRoom }) => lacksRoom === true)
  await services.change('chat', { mayPause: true })
  await until(services, ({ replicas }) => replicas.some(({ state }) => state === 'leaving'))
  t.like(services.served(), [{ lacksReplicas: false }], "a guest's node lets its requests wait too")
  const late = ask({ model: 'chat' })
  unanswered.end('early')
  t.is(await (await early).text(), 'early', 'nothing is cut')
  t.is(await (await late).text(), 'j-3')
  const view = await until(services, isReady)
  t.like(view, { generation: 2, lacksRoom: undefined, replicas: [{ job: 'j-3' }] })
})

test('with several replicas and no spare room, a service that may pause changes one after the other', async (t) => {
  const { node, services, begin, ask } = await setUp(t, strict)
  node.room = 2
  await begin({ replicas: 2 })
  await until(services, ({ replicas }) => replicas.length === 2 && replicas.every(isReady))
  await begin({ replicas: 2, env: { MODEL: 'other' }, mayPause: true })
  const isNew = ({ job, state }: { job: string; state: string }) => state === 'ready' && !['j-1', 'j-2'].includes(job)
  await until(services, ({ replicas }) => replicas.length === 2 && replicas.every(isNew))
  t.is((await ask({ model: 'chat' })).status, 200)
})

test('after a pause the old program is back, and answers what waited, if the changed one does not run', async (t) => {
  const { node, services, begin, ask } = await setUp(t, (id, submission) =>
    submission.env['MODEL'] === 'broken' ? () => node.end(id, 'failed', 'no such model') : strict(id, submission)
  )
  node.room = 1
  await begin()
  await until(services, isReady)
  await begin({ env: { MODEL: 'broken' }, mayPause: true })
  await until(services, ({ replicas }) => replicas.every(({ state }) => state !== 'ready'))
  const held = ask({ model: 'chat' })
  const { takenBack = '' } = await until(services, (view) => view.takenBack !== undefined)
  t.regex(takenBack, /^it exited before becoming ready: exit code 1: no such model/)
  t.is((await held).status, 200)
  t.like(await until(services, isReady), { generation: 1 })
})

test('a service rests without replicas, says how to wake it, and does so after a restart too', async (t) => {
  const { node, services, begin, ask, open } = await setUp(t, strict)
  await begin({ replicas: 2 })
  await until(services, isReady)
  const { key, address } = await services.list()
  await services.change('chat', { replicas: 0 })
  t.like(await until(services, ({ replicas }) => replicas.length === 0), { state: 'resting', wanted: 0 })
  t.deepEqual(node.running, [])
  const refused = await ask({ model: 'tiny-llm' })
  t.is(refused.status, 503)
  t.like(await refused.json(), {
    error: { code: 'service_resting', message: 'chat is scaled to zero; `swarm serve scale chat 1` starts it' }
  })
  await services.close()
  const again = open()
  await again.open()
  t.like(await again.view('chat'), { state: 'resting', models: ['tiny-llm'] })
  await again.change('chat', { replicas: 1 })
  await until(again, isReady)
  t.like(await again.list(), { key, address })
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${key}` }
  const body = JSON.stringify({ model: 'chat' })
  t.is((await fetch(`${address}/chat/completions`, { method: 'POST', headers, body })).status, 200)
})

test('a service says that others wait for its GPUs', async (t) => {
  const { node, services, begin } = await setUp(t, strict)
  const viewOf = node.job.bind(node)
  node.job = (job) => ({ ...viewOf(job), othersWaiting: 2 })
  await begin()
  t.like(await until(services, isReady), {
    note: '2 jobs of other users wait for its GPUs',
    replicas: [{ othersWaiting: 2 }]
  })
})
