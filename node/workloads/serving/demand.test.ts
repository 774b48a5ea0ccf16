import type { ServerResponse } from 'node:http'
import test from 'ava'
import type { Program } from '../base/_fake-node.ts'
import { setUp, until } from './_set-up.ts'

/** Answers questions when the test says so. */
function patient() {
  const asked: ServerResponse[] = []
  let onAsked = Promise.withResolvers<void>()
  const program: Program = () => (req, res) => {
    if (req.url === '/health') return void res.end('ok')
    if (req.url === '/v1/models') return void res.end('{"data": [{"id": "tiny-llm"}]}')
    asked.push(res)
    onAsked.resolve()
  }
  /** Resolves once so many questions have come. */
  const arrived = async (count: number): Promise<void> => {
    while (asked.length < count) {
      onAsked = Promise.withResolvers()
      await onAsked.promise
    }
  }
  const answerAll = (): void => {
    for (const res of asked.splice(0)) res.end('hello')
  }
  return { program, arrived, answerAll }
}
const ready = ({ replicas }: { replicas: Array<{ state: string }> }) =>
  replicas.filter(({ state }) => state === 'ready').length

test('replicas follow the requests up and, once these are answered, down, and say why', async (t) => {
  const { program, answerAll } = patient()
  const { node, services, begin, ask } = await setUp(t, program)
  await begin({ replicas: { min: 1, max: 3 }, targetRequests: 2, idleMs: 1000 })
  t.is(ready(await until(services, (view) => ready(view) > 0)), 1)
  const answers = Array.from({ length: 9 }, async () => (await ask({ model: 'chat' })).status)
  const busy = await until(services, (view) => ready(view) === 3)
  t.like(busy, { wanted: 3, range: { min: 1, max: 3 } })
  t.regex(busy.reason ?? '', /requests in flight/)
  answerAll()
  t.deepEqual(new Set(await Promise.all(answers)), new Set([200]))
  await until(services, ({ replicas }) => replicas.length === 1)
  const changes = node.noted.map(({ to }) => Number(to))
  t.deepEqual([Math.max(...changes), changes.at(-1)], [3, 1])
  t.true(node.noted.every(({ event, reason }) => event === 'service:scaled' && reason !== ''))
})

test('a request wakes a service without replicas, under the name of its model too, and waits for the start', async (t) => {
  const { program, arrived, answerAll } = patient()
  const { node, services, begin, ask } = await setUp(t, program)
  await begin({ replicas: { min: 0, max: 2 }, idleMs: 1000 })
  await until(services, (view) => view.state === 'ready')
  const idle = await until(services, (view) => view.state === 'idle' && view.replicas.length === 0)
  t.like(idle, { wanted: 0, models: ['tiny-llm'], note: '' })
  t.deepEqual(node.running, [])
  const answers = [ask({ model: 'tiny-llm' }), ask({ model: 'chat' })]
  await arrived(2)
  answerAll()
  t.deepEqual(await Promise.all(answers.map(async (answer) => (await answer).status)), [200, 200])
  t.is(node.submitted.length, 2)
})

test('more requests than one replica takes do not wait for a start, nor any for a program that was given up', async (t) => {
  let isBroken = false
  const { node, services, begin, ask } = await setUp(t, (id) => (_, res) => {
    if (isBroken) return node.end(id, 'failed', 'no such model')
    res.end('ok')
  })
  await begin({ replicas: { min: 0, max: 1 }, idleMs: 1000, maxRequests: 1 })
  await until(services, (view) => view.state === 'idle' && view.replicas.length === 0)
  isBroken = true
  const answers = await Promise.all([ask({ model: 'chat' }), ask({ model: 'chat' })])
  const found = await Promise.all(
    answers.map(async (answer) => [answer.status, ((await answer.json()) as { error: { code: string } }).error.code])
  )
  t.deepEqual(found.toSorted(), [
    [429, 'busy'],
    [503, 'service_failed']
  ])
  t.true(Number(answers.find(({ status }) => status === 429)?.headers.get('retry-after')) > 0)
})

test('a provider that wants a break is left once another replica is ready', async (t) => {
  const { program, arrived, answerAll } = patient()
  const { node, services, begin, ask } = await setUp(t, program)
  await begin()
  await until(services, (view) => view.state === 'ready')
  const answer = ask({ model: 'chat' })
  await arrived(1)
  node.askToLeave('j-1')
  const both = await until(services, ({ replicas }) => replicas.some(({ state }) => state === 'leaving'))
  t.like(both.replicas, [
    { job: 'j-1', state: 'leaving' },
    { job: 'j-2', state: 'ready' }
  ])
  answerAll()
  t.is((await answer).status, 200, 'it ends its work first')
  await until(services, ({ replicas }) => replicas.length === 1)
  t.deepEqual(node.running, ['j-2'])
})

test('replicas cost no more than the budget, and a changed program then takes the place of the old one', async (t) => {
  const { program } = patient()
  const { node, services, begin } = await setUp(t, program)
  node.priceMicro = 1_000_000
  const plan = { replicas: 3, budgetMicroPerHour: 2_500_000 }
  await begin(plan)
  const view = await until(services, (now) => ready(now) === 2)
  t.like(view, { wanted: 2, budget: { spentMicroPerHour: 2_000_000, mostMicroPerHour: 2_500_000 } })
  t.true(node.submitted.every(({ needs }) => needs.maxPriceMicroPerGpuHour <= 2_500_000))
  await begin(plan)
  const changed = await until(
    services,
    (now) =>
      now.replicas.length === 2 && now.replicas.every(({ generation, state }) => generation === 2 && state === 'ready')
  )
  t.is(changed.budget?.spentMicroPerHour, 2_000_000)
})

test('a service with an end rests from then on, also if its node did not run at that time', async (t) => {
  const { node, services, open, begin } = await setUp(t, patient().program)
  await begin({ endsAt: Date.now() + 500 })
  await services.close()
  const later = open()
  await later.open()
  t.like(await until(later, ({ state, replicas }) => state === 'resting' && replicas.length === 0), { wanted: 0 })
  t.deepEqual(node.running, [])
  await later.change('chat', { replicas: 1 })
  await until(later, ({ state }) => state === 'ready')
})

test('a budget in a currency bounds the replicas, and one in credits ends those that cost money', async (t) => {
  const { node, services, begin } = await setUp(t, patient().program)
  node.priceMicro = 1_000_000
  node.payment = { currency: 'USD' }
  await begin({})
  await until(services, (now) => ready(now) === 1)
  const { command, needs } = node.submitted[0]!
  const plan = { replicas: 3, budgetMicroPerHour: 2_500_000 }
  await begin({ ...plan, job: { command, needs: { ...needs, limitUnit: 'USD' } } })
  const view = await until(services, (now) => ready(now) === 2 && now.replicas.every((one) => one.generation === 2))
  t.like(view, { wanted: 2, budget: { spentMicroPerHour: 2_000_000, currency: 'USD' } })
  node.isBusy = true
  await begin(plan)
  await until(services, ({ replicas }) => replicas.every(({ generation }) => generation === 3))
})
