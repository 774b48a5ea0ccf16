import test, { type ExecutionContext } from 'ava'
import OpenAI, {
  AuthenticationError,
  BadRequestError,
  NotFoundError,
  PermissionDeniedError,
  RateLimitError
} from 'openai'
import { type EngineHooks, openAiEngine, WORDS } from './_engine.ts'
import { setUp, until } from './_set-up.ts'

const messages = [{ role: 'user' as const, content: 'Hello' }]
const SAID = WORDS.join('')

async function start(t: ExecutionContext, hooks?: EngineHooks) {
  const all = await setUp(t, openAiEngine(hooks))
  await all.begin()
  await until(all.services, ({ state }) => state === 'ready')
  const { address, key } = await all.services.list()
  /** A client as people make it. It would try again for some time, which these tests need not. */
  const clientOf = (apiKey = key): OpenAI => new OpenAI({ baseURL: address, apiKey, maxRetries: 0 })
  return { ...all, clientOf }
}

test('the official client gets answers, tool calls, embeddings and models', async (t) => {
  const client = (await start(t)).clientOf()
  const { choices } = await client.chat.completions.create({ model: 'chat', messages })
  t.is(choices[0]?.message.content, SAID)
  t.is((await client.completions.create({ model: 'chat', prompt: 'Hello' })).choices[0]?.text, SAID)
  const { data } = await client.embeddings.create({ model: 'chat', input: ['a', 'four'] })
  t.deepEqual(
    data.map(({ embedding }) => [...embedding]),
    [
      [1, 0.5],
      [4, 0.5]
    ]
  )
  const tool = { type: 'function' as const, function: { name: 'weather', parameters: {} } }
  const called = await client.chat.completions.create({ model: 'chat', messages, tools: [tool] })
  t.like(called.choices[0]?.message.tool_calls?.[0], { function: { name: 'weather', arguments: '{"city":"Bern"}' } })
  const ids = (await client.models.list()).data.map(({ id }) => id)
  t.deepEqual(ids, ['chat', 'tiny-llm'])
})

test('the official client gets a stream while the engine writes it, and a stream that it leaves ends there too', async (t) => {
  const goOn = Promise.withResolvers<void>()
  const left = Promise.withResolvers<void>()
  const { clientOf } = await start(t, {
    onStream: async (res) => {
      res.once('close', left.resolve)
      await goOn.promise
    }
  })
  const ask = async () => await clientOf().chat.completions.create({ model: 'chat', messages, stream: true })
  let said = ''
  for await (const { choices } of await ask()) {
    said += choices[0]?.delta.content ?? ''
    // The engine waits for this, so the first word came before the others were written.
    goOn.resolve()
  }
  t.is(said, SAID)
  for await (const _ of await ask()) break
  await t.notThrowsAsync(left.promise)
})

test('errors reach the official client as the errors that it has for them', async (t) => {
  const { clientOf, services } = await start(t)
  const ask = async (key?: string, model = 'chat', temperature = 1) =>
    await clientOf(key).chat.completions.create({ model, messages, temperature })
  const wrong = await t.throwsAsync(ask('sk-wrong'), { instanceOf: AuthenticationError })
  t.regex(wrong.message, /swarm serve list/)
  await t.throwsAsync(ask(undefined, 'gpt-9'), { instanceOf: NotFoundError })
  const bad = await t.throwsAsync(ask(undefined, 'chat', 3), { instanceOf: BadRequestError })
  t.regex(bad.message, /at most 2/, 'the engine says what is wrong')
  const { keys } = services.address
  const other = await keys.add({ name: 'anna', services: ['other'] }, 'key')
  const refused = await t.throwsAsync(ask(other.key), { instanceOf: PermissionDeniedError })
  t.regex(refused.message, /only for other/)
  const slow = await keys.add({ name: 'ben', services: [], requestsPerMinute: 1 }, 'key')
  await ask(slow.key)
  const limited = await t.throwsAsync<RateLimitError>(ask(slow.key), { instanceOf: RateLimitError })
  const seconds = Number(limited.headers?.get('retry-after'))
  t.true(seconds >= 1 && seconds <= 60)
  t.is(limited.code, 'rate_limit_exceeded')
})

test('a request of 50 MB is answered, and a larger one than the limit is refused in words', async (t) => {
  const { clientOf } = await start(t)
  const ask = async (bytes: number) => await clientOf().completions.create({ model: 'chat', prompt: 'x'.repeat(bytes) })
  t.is((await ask(50_000_000)).choices[0]?.text, SAID)
  await t.throwsAsync(ask(70_000_000), { message: /413 a request is limited to 64 MiB;/ })
})
