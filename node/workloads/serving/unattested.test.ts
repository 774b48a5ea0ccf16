import test from 'ava'
import { engine, readyCount } from './_engines.ts'
import { setUp, until } from './_set-up.ts'

const QUESTION = { model: 'chat' }

test('requests go only to the replicas that are still attested', async (t) => {
  const asked = new Set<string>()
  const program = engine((id, res) => {
    asked.add(id)
    res.end()
  })
  const { node, services, begin, ask } = await setUp(t, program)
  await begin({ replicas: 2 })
  await until(services, (view) => readyCount(view) === 2)
  node.unattested.add('j-1')
  for (const { status } of await Promise.all([1, 2, 3, 4].map(() => ask(QUESTION)))) t.is(status, 200)
  t.false(asked.has('j-1'))
})

test('an unattested replica is cut off and replaced, even if its provider ignores the stop', async (t) => {
  const program = engine((id, res) => (id === 'j-1' ? res.write('half') : res.end(id)))
  const { node, services, begin, ask } = await setUp(t, program)
  await begin()
  await until(services, ({ state }) => state === 'ready')
  const cut = t.throwsAsync((await ask(QUESTION)).text())
  node.isSlow = node.isBusy = true
  node.unattested.add('j-1')
  t.regex(await (await ask(QUESTION)).text(), /rack is no longer attested/)
  await cut
  const { note, replicas } = await until(services, (view) => view.replicas.length === 2)
  for (const text of [note, replicas[0]?.doing]) t.regex(text ?? '', /rack is no longer attested/)
  node.isSlow = node.isBusy = false
  await node.stop('j-2')
  await until(services, ({ state }) => state === 'ready')
  t.is(await (await ask(QUESTION)).text(), 'j-3')
})

test('replicas that lose their attestation while they load do not fail the service', async (t) => {
  const { node, services, begin } = await setUp(
    t,
    engine((_, res) => res.end())
  )
  for (const job of ['j-1', 'j-2', 'j-3']) node.unattested.add(job)
  await begin()
  t.like(await until(services, ({ state }) => state === 'ready' || state === 'failed'), { state: 'ready' })
  t.deepEqual(node.running, ['j-4'])
})

test.serial('a replica whose verdict has expired gets nothing, and stops only after three minutes', async (t) => {
  const { node, services, begin, ask } = await setUp(
    t,
    engine((id, res) => res.end(id))
  )
  await begin({ replicas: 2 })
  await until(services, (view) => readyCount(view) === 2)
  const expire = async (): Promise<void> => {
    node.isRevoked = false
    node.unattested.add('j-1')
    for (const response of await Promise.all([1, 2, 3, 4].map(() => ask(QUESTION)))) t.is(await response.text(), 'j-2')
    const { replicas } = await until(services, (view) => readyCount(view) === 1)
    t.like(replicas[0], { state: 'silent', doing: 'waiting for its machine to be attested again' })
  }
  await expire()
  node.unattested.clear()
  await until(services, (view) => readyCount(view) === 2)
  t.deepEqual(node.running, ['j-1', 'j-2'])
  await expire()
  const now = performance.now.bind(performance)
  t.teardown(() => void (performance.now = now))
  performance.now = () => now() + 180_000
  await until(services, ({ replicas }) => replicas.every(({ job }) => job !== 'j-1'))
})
