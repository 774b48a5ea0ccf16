/** What other people reach with their keys, and how they share a service. */
import type { ServerResponse } from 'node:http'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { confirmRecoveries, noteRecovery } from '../../core/state/recoveries.ts'
import { openAiEngine } from './_engine.ts'
import type { Program } from '../base/_fake-node.ts'
import { engine, polite } from './_engines.ts'
import { setUp, until } from './_set-up.ts'
import { isForGuests } from './gateway/api-paths.ts'
import type { KeyPlan } from './guest.ts'
import type { Services } from './services.ts'
import type { ServicePlan } from './setup.ts'

async function start(t: ExecutionContext, program: Program, plan: Partial<ServicePlan> = {}) {
  const all = await setUp(t, program)
  await all.begin(plan)
  await until(all.services, ({ state }) => state === 'ready')
  const { keys } = all.services.address
  const keyOf = async (name: string, limits: Partial<KeyPlan> = {}): Promise<string> =>
    (await keys.add({ name, services: ['chat'], ...limits }, 'key')).key
  return { ...all, keys, keyOf }
}

/** Keeps its questions until the test answers them. */
function patient() {
  const asked: ServerResponse[] = []
  let onAsked = Promise.withResolvers<void>()
  const program = engine((_, res) => {
    asked.push(res)
    onAsked.resolve()
  })
  const next = async (): Promise<ServerResponse> => {
    while (asked.length === 0) {
      onAsked = Promise.withResolvers()
      await onAsked.promise
    }
    return asked.shift() as ServerResponse
  }
  return { program, next }
}

/** Resolves once so many requests wait for a place. */
async function untilWaiting(services: Services, count: number): Promise<void> {
  const waiting = async (): Promise<number> =>
    ((await services.view('chat')).figures ?? []).reduce((sum, row) => sum + row.waiting, 0)
  while ((await waiting()) !== count) await setImmediate()
}

test('a key reaches answers and models, and nothing with which an engine is managed, at both addresses', async (t) => {
  const { keyOf, askAs, ask, services } = await start(t, polite)
  const key = await keyOf('anna')
  const statusOf = async (path: string) => (await askAs(key, { model: 'tiny-llm' }, path)).status
  for (const path of [
    '/v1/chat/completions',
    '/chat/v1/embeddings',
    '/v1/audio/speech',
    '/chat/tokenize',
    '/v1/responses/input_tokens'
  ])
    t.is(await statusOf(path), 200, path)
  const managing = ['v1/unload_lora_adapter', 'v1/load_lora_adapter', 'sleep', 'flush_cache', 'v1/chat/../sleep']
  for (const path of managing.flatMap((one) => [`/chat/${one}`, `/${one}`]))
    t.true([403, 404].includes(await statusOf(path)), path)
  t.is((await ask({ model: 'chat' }, { path: '/v1/unload_lora_adapter' })).status, 200, 'the owner may')
  const { address } = await services.list()
  const client = new OpenAI({ baseURL: address, apiKey: key, maxRetries: 0 })
  t.is((await client.models.retrieve('tiny-llm')).id, 'tiny-llm')
  await t.throwsAsync(client.models.retrieve('a/b'), {
    instanceOf: OpenAI.NotFoundError,
    message: /the services are chat/
  })
})

test('paths with another spelling are no way around that', (t) => {
  for (const path of [
    '/v1/%75nload_lora_adapter',
    '/v1/models/..',
    '/v1/models/../sleep',
    '/v1/chat/completions/../../sleep',
    '/v1/responses/../sleep'
  ])
    for (const method of ['GET', 'POST', 'DELETE']) t.false(isForGuests(method, path), `${method} ${path}`)
  t.false(isForGuests('GET', '/flush_cache'), 'a GET that changes something')
  t.false(isForGuests('DELETE', '/v1/models/chat'))
  t.true(isForGuests('POST', '/v1/chat/completions/?a=1'))
})

test("a program of the user's own, which names no models, is open to guests with all its paths", async (t) => {
  const { keyOf, askAs } = await start(t, () => (req, res) => {
    if (req.url === '/v1/models') res.writeHead(404)
    res.end(req.url)
  })
  const key = await keyOf('anna')
  t.is(await (await askAs(key, {}, '/chat/any/path')).text(), '/any/path')
  t.is(await (await askAs(key, {}, '/chat/sleep', { method: 'DELETE' })).text(), '/sleep')
})

test('who loses the key loses the answers that are on their way too', async (t) => {
  const { program, next } = patient()
  const { keyOf, askAs, keys } = await start(t, program)
  const key = await keyOf('anna')
  const waiting = askAs(key, { model: 'chat' })
  const streaming = askAs(key, { model: 'chat', stream: true })
  const held = [await next(), await next()]
  held.at(-1)?.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: {}\n\n')
  const begun = await Promise.race([waiting, streaming])
  await keys.remove('anna')
  await t.throwsAsync(begun.text(), { message: /terminated/ })
  const statuses = [(await waiting).status, (await streaming).status]
  t.deepEqual(statuses.sort(), [200, 401])
})

test('a key can have a limit of requests at one time, and learns when to try again', async (t) => {
  const { program, next } = patient()
  const { keyOf, askAs } = await start(t, program)
  const key = await keyOf('anna', { maxRequests: 1, requestsPerMinute: 60 })
  const first = askAs(key, { model: 'chat' })
  const held = await next()
  const { status, headers } = await askAs(key, { model: 'chat' })
  t.is(status, 429)
  t.is(headers.get('retry-after-ms'), '1000')
  t.is(headers.get('x-ratelimit-limit-requests'), '1')
  t.is(headers.get('x-ratelimit-remaining-requests'), '0')
  held.end('hello')
  const answered = await first
  t.is(await answered.text(), 'hello')
  t.is(answered.headers.get('x-ratelimit-remaining-requests'), '59')
  const third = askAs(key, { model: 'chat' })
  ;(await next()).end('again')
  t.is(await (await third).text(), 'again')
})

test("one key's batch with retries shuts nobody out: others get the next place, and the batch is refused at once", async (t) => {
  const { program, next } = patient()
  const { keyOf, askAs, ask, services } = await start(t, program, { maxRequests: 2 })
  const greedy = await keyOf('greedy')
  const batch = Array.from({ length: 2 }, async () => (await askAs(greedy, { model: 'chat' })).text())
  const held = [await next(), await next()]
  t.is((await askAs(greedy, { model: 'chat' })).status, 429)
  const anna = await keyOf('anna')
  const others = [askAs(anna, { model: 'chat' }), ask({ model: 'chat' })]
  // Both wait now: a request is counted as waiting before it can be answered.
  while ((await services.view('chat')).figures?.reduce((sum, { waiting }) => sum + waiting, 0) !== 2)
    await setImmediate()
  held[0]?.end('first of the batch')
  ;(await next()).end('hello')
  ;(await next()).end('hello')
  t.deepEqual(await Promise.all(others.map(async (answer) => (await answer).text())), ['hello', 'hello'])
  held[1]?.end('second of the batch')
  // They can reach the program in either order.
  t.deepEqual((await Promise.all(batch)).toSorted(), ['first of the batch', 'second of the batch'])
})

test('where a program answers one request at a time, nobody waits for a whole batch of somebody else', async (t) => {
  const { program, next } = patient()
  const { keyOf, askAs, ask, services } = await start(t, program, { parallelRequests: 1 })
  const greedy = await keyOf('greedy')
  const batch = Array.from({ length: 5 }, async () => await (await askAs(greedy, { model: 'chat' })).text())
  const first = await next()
  await untilWaiting(services, 4)
  const own = ask({ model: 'chat' })
  await untilWaiting(services, 5)
  first.end('batch')
  ;(await next()).end('own')
  t.is(await (await own).text(), 'own')
  for (let left = 4; left > 0; left--) (await next()).end('batch')
  t.deepEqual(new Set(await Promise.all(batch)), new Set(['batch']))
})

test('more requests reach a program at once as soon as its user allows it', async (t) => {
  const { program, next } = patient()
  const { ask, services } = await start(t, program, { parallelRequests: 1 })
  const answers = ['first', 'second'].map(async () => await (await ask({ model: 'chat' })).text())
  const first = await next()
  await untilWaiting(services, 1)
  await services.change('chat', { parallelRequests: 2 })
  ;(await next()).end('second')
  first.end('first')
  t.deepEqual([...new Set(await Promise.all(answers))].sort(), ['first', 'second'])
})

test('answers of engines that count no tokens are estimated by their length, and vectors not at all', async (t) => {
  const { keyOf, askAs, keys } = await start(
    t,
    engine((_, res) => res.end('x'.repeat(400)))
  )
  const key = await keyOf('anna')
  const question = { model: 'tiny-llm', prompt: 'y'.repeat(1000) }
  const promptTokens = Math.ceil(JSON.stringify(question).length / 4)
  await (await askAs(key, question, '/v1/completions')).text()
  t.like((await keys.list())[0], { tokens: { prompt: promptTokens, completion: 100 } })
  await (await askAs(key, question, '/v1/embeddings')).text()
  t.like((await keys.list())[0], { tokens: { prompt: 2 * promptTokens, completion: 100 } })
})

test('invalid JSON is refused with the position of the error, and not for a missing model', async (t) => {
  const { ask, begin } = await start(t, openAiEngine())
  await begin({ name: 'other' })
  const answer = await ask('{\n"model": "chat",\n"messages": [],\n}')
  t.is(answer.status, 400)
  const { error } = (await answer.json()) as { error: { code: string; message: string } }
  t.is(error.code, 'invalid_json')
  t.regex(error.message, /^the body is not valid JSON: .*line 4 column 1/)
})

test("after a recovery only the owner's key works, until she confirms", async (t) => {
  const { keyOf, askAs, ask, dataDir } = await start(t, polite)
  const key = await keyOf('anna')
  noteRecovery(join(dataDir, 'people.json'), 'restored')
  t.is((await askAs(key, { model: 'chat' })).status, 503)
  t.is((await ask({ model: 'chat' })).status, 200)
  confirmRecoveries(dataDir)
  t.is((await askAs(key, { model: 'chat' })).status, 200)
})
