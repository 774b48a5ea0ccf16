import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import test from 'ava'
import { polite, readyCount, strict } from './_engines.ts'
import type { Program } from '../base/_fake-node.ts'
import { setUp, until } from './_set-up.ts'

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
