import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { DataError, DataErrorCode } from '../../files/data/errors.ts'
import { polite, readyCount, strict } from './_engines.ts'
import type { Program } from '../base/_fake-node.ts'
import { job as baseJob, setUp, until } from './_set-up.ts'

test('a changed program takes over without a failed request', async (t) => {
  const { node, services, begin, ask } = await setUp(t, strict)
  await begin({ replicas: 2 })
  await until(services, (view) => readyCount(view) === 2)
  let isOver = false
  const statuses = new Set<number>()
  const asking = (async () => {
    while (!isOver) statuses.add((await ask({ model: 'chat' })).status)
  })()
  await begin({ replicas: 2, env: { MODEL: 'other-llm' } })
  const view = await until(
    services,
    (now) => now.replicas.length === 2 && now.replicas.every((one) => one.generation === 2 && one.state === 'ready')
  )
  isOver = true
  await asking
  t.deepEqual([...statuses], [200])
  t.deepEqual(node.running.sort(), view.replicas.map(({ job }) => job).sort())
  t.like(node.submitted.at(-1)?.env, { MODEL: 'other-llm', PORT: '8000' })
})

test('an old program answers after a restart in the middle of a change, at its own port', async (t) => {
  const program: Program = (id, submission) =>
    submission.env['PORT'] === '8000' ? polite(id, submission) : (_, res) => void res.writeHead(503).end()
  const { node, services, open, begin } = await setUp(t, program)
  await begin()
  await until(services, (view) => view.state === 'ready')
  await begin({ port: 9000 })
  await until(services, (view) =>
    view.replicas.some(({ generation, state }) => generation === 2 && state === 'loading')
  )
  node.leave()
  await services.close()
  await t.throwsAsync(services.list(), { code: 'ERR_NODE_STOPPING' }, 'the address stays closed')
  node.start()
  const again = open()
  await again.open()
  const { replicas } = await until(again, (view) => view.state === 'ready')
  t.like(replicas, [
    { job: 'j-1', generation: 1, state: 'ready' },
    { job: 'j-2', generation: 2 }
  ])
})

test('a program that never answered makes room for the changed one', async (t) => {
  const others: string[][] = []
  const { node, services, begin } = await setUp(t, (id, submission) => {
    others.push(node.running)
    return submission.env['MODEL'] === undefined ? (_, res) => void res.writeHead(503).end() : polite(id, submission)
  })
  await begin()
  await until(services, ({ replicas }) => replicas[0]?.state === 'loading')
  await begin({ env: { MODEL: 'tiny-llm' } })
  await until(services, (view) => view.state === 'ready')
  t.deepEqual(others, [[], []])
})

test('a replica that waited before a restart does not take a free provider from a changed program', async (t) => {
  const others: string[][] = []
  const { node, begin, services, open } = await setUp(t, (id, submission) => {
    others.push(node.running)
    return polite(id, submission)
  })
  node.isBusy = true
  await begin()
  await until(services, ({ note }) => note.includes('waiting'))
  node.leave()
  await services.close()
  node.start()
  const again = open()
  await again.open()
  await until(again, ({ note }) => note.includes('waiting'))
  node.isBusy = false
  await begin({ env: { MODEL: 'other' } }, again)
  await until(again, ({ state }) => state === 'ready')
  t.deepEqual(others, [[], []])
})

test('a change that does not run is taken back, and the earlier program is kept up', async (t) => {
  const { node, services, begin, ask } = await setUp(t, (id, submission) =>
    submission.env['MODEL'] === 'broken' ? () => node.end(id, 'failed', 'no such model') : strict(id, submission)
  )
  await begin({ replicas: 2, env: { MODEL: 'first' } })
  await until(services, (view) => readyCount(view) === 2)
  await begin({ env: { MODEL: 'broken' }, port: 9000 })
  const { takenBack = '', generation } = await until(services, (view) => view.takenBack !== undefined)
  t.regex(takenBack, /exit code 1: no such model/)
  t.is(generation, 1)
  await until(services, (view) => view.state === 'ready' && readyCount(view) === 2)
  const lost = node.running
  for (const job of lost) node.end(job, 'provider-lost')
  await until(services, (view) => readyCount(view) === 2 && view.replicas.every(({ job }) => !lost.includes(job)))
  t.like(node.submitted.at(-1)?.env, { MODEL: 'first', PORT: '8000' })
  t.is((await ask({ model: 'first' })).status, 200)
  await begin({ env: { MODEL: 'second' } })
  const mended = await until(services, (view) => view.models.includes('second') && view.replicas.length === 1)
  t.like(mended, { generation: 3, takenBack: undefined })
})

test('a change that cannot be made leaves no packed program behind', async (t) => {
  const { services, begin, dataDir } = await setUp(t, polite)
  await begin()
  await until(services, (view) => view.state === 'ready')
  const folder = join(dataDir, 'services/chat')
  // The earlier program cannot be kept without its variables.
  await rm(join(folder, 'env.json'))
  await t.throwsAsync(begin({ port: 9000 }), { code: 'ENOENT' })
  t.deepEqual((await readdir(folder)).sort(), ['program.tar.zst', 'service.json'])
})

test('a service stays up while its dataset is missing, and adds the replica once it is back', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  await begin()
  await until(services, () => services.get('chat')?.setup.hasAnswered === true)
  const submit = node.submit.bind(node)
  let refusals = 0
  node.submit = async (job) => {
    if (++refusals <= 3) throw new DataError(DataErrorCode.missing, 'weights does not exist')
    return await submit(job)
  }
  await services.change('chat', { replicas: 2 })
  await until(services, ({ note }) => note.includes('weights does not exist'))
  t.is((await until(services, (view) => readyCount(view) === 2 || view.state !== 'ready')).state, 'ready')
})

for (const isChanged of [true, false])
  test(`failed downloads from ${isChanged ? 'a changed bucket unpin it' : 'an unchanged bucket fail a new service'}`, async (t) => {
    const { node, services, begin } = await setUp(t, polite)
    node.data.pinUrl = async () => ({ listing: 'old' })
    node.isBusy = true
    await begin({ replicas: 4, job: { ...baseJob, data: [{ name: 'd', path: 's3://lab/in' }] } })
    await until(services, ({ replicas }) => replicas.length === 4)
    if (isChanged) node.data.pinUrl = async () => ({ listing: 'new' })
    node.isBusy = false
    for (const job of node.running) node.end(job, 'data-failed')
    const view = await until(services, ({ state }) => state !== 'starting')
    t.like(view, isChanged ? { state: 'ready', changedData: ['d'] } : { state: 'failed', changedData: undefined })
    t.is(node.submitted.at(-1)?.data?.[0]?.listing, isChanged ? undefined : 'old')
    t.is(view.note.includes('run the command again with --replicas 4 '), isChanged)
  })

for (const isServing of [true, false])
  test(`failed downloads ${isServing ? 'leave a serving replica alone' : 'fail a service that has no replica left'}`, async (t) => {
    const { node, services, begin } = await setUp(t, polite)
    await begin()
    await until(services, () => services.get('chat')?.setup.hasAnswered === true)
    const [first] = node.running
    node.isBusy = true
    await services.change('chat', { replicas: 4 })
    await until(services, ({ replicas }) => replicas.length === 4)
    if (!isServing) {
      node.end(first!, 'data-failed')
      await until(services, (view) => readyCount(view) === 0)
    }
    node.isBusy = false
    for (const job of node.running) if (job !== first) node.end(job, 'data-failed')
    const view = await until(services, (view) => view.state === 'failed' || readyCount(view) > 1)
    t.is(view.state, isServing ? 'ready' : 'failed')
  })
