import { once } from 'node:events'
import { readdir } from 'node:fs/promises'
import { type IncomingMessage, request, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import OpenAI from 'openai'
import { openAiEngine, WORDS } from '../serving/_engine.ts'
import { engine } from '../serving/_engines.ts'
import { create, ended, line, reached, resultsIn, setUp } from './_batches.ts'
import { until } from '../serving/_set-up.ts'

const idsIn = (results: ReadonlyArray<{ custom_id: string }>): string[] =>
  results.map(({ custom_id: id }) => id).toSorted()

/** Answers with what was asked. */
const echo = (res: ServerResponse, body: string): void => {
  const content = JSON.parse(body).messages[0].content as string
  res.setHeader('content-type', 'application/json')
  const usage = { prompt_tokens: 2, completion_tokens: 3 }
  res.end(JSON.stringify({ choices: [{ message: { content } }], usage }, undefined, 2))
}

test('the official client gets one result for each line, with what failed in a file of its own', async (t) => {
  const { clientOf } = await setUp(t, openAiEngine())
  const client = await clientOf()
  const lines = [line('a'), line('b', { temperature: 3 }), '', line('c', { model: 'chat' })]
  const { id, status } = await create(client, lines)
  t.is(status, 'validating')
  const done = await ended(client, id)
  t.like(done, {
    status: 'completed',
    model: 'chat',
    errors: null,
    metadata: { for: 'a test' },
    request_counts: { total: 3, completed: 2, failed: 1 },
    usage: { input_tokens: 14, output_tokens: 2 * WORDS.length, total_tokens: 14 + 2 * WORDS.length }
  })
  t.true((done.in_progress_at ?? 0) >= done.created_at && (done.completed_at ?? 0) >= (done.finalizing_at ?? 1))
  const answers = await resultsIn(client, done.output_file_id)
  t.deepEqual(idsIn(answers), ['a', 'c'])
  t.is(answers[0]?.response?.body.choices[0]?.message.content, WORDS.join(''))
  const [failed] = await resultsIn(client, done.error_file_id)
  t.like(failed, {
    custom_id: 'b',
    error: null,
    response: { status_code: 400, body: { error: { code: 'invalid_value' } } }
  })

  const second = await create(client, [line('a')])
  const pages: string[] = []
  for await (const batch of client.batches.list({ limit: 1 })) pages.push(batch.id)
  t.deepEqual(pages.toSorted(), [id, second.id].toSorted())
  await ended(client, second.id)
  await t.throwsAsync(client.batches.cancel(id), { instanceOf: OpenAI.ConflictError, message: /it is completed/ })
  await client.files.delete(done.output_file_id ?? '')
  const purposes = (await client.files.list()).data.map(({ purpose }) => purpose)
  t.deepEqual(purposes.toSorted(), ['batch', 'batch', 'batch_output', 'batch_output'])
})

test('a file with mistakes asks nothing, and the batch names each line with OpenAI’s word for it', async (t) => {
  const { clientOf, node } = await setUp(t, openAiEngine())
  const client = await clientOf()
  const faultsOf = async (lines: string[], endpoint?: string) => {
    const { status, errors } = await ended(client, (await create(client, lines, endpoint)).id)
    t.is(status, 'failed')
    return errors?.data?.map((one) => [one.line, one.code, one.param])
  }
  const wrong = [
    line('a'),
    line('a'),
    '{oops',
    line('b', {}, { url: '/v1/embeddings' }),
    line('c', { model: 'tiny-llm' })
  ]
  t.deepEqual(await faultsOf([...wrong, '{"custom_id": "d", "method": "POST", "url": "/v1/chat/completions"}']), [
    [2, 'duplicate_custom_id', 'custom_id'],
    [3, 'invalid_json_line', null],
    [4, 'url_mismatch', 'url'],
    [5, 'model_mismatch', 'body.model'],
    [6, 'missing_required_parameter', 'body']
  ])
  t.deepEqual(await faultsOf([line('a', { model: 'gpt-9' })]), [[1, 'model_not_found', 'body.model']])
  t.deepEqual(await faultsOf([' ']), [[null, 'empty_file', null]])
  const many = Array.from({ length: 50_001 }, (_, at) => line(String(at)))
  t.deepEqual(await faultsOf(many), [[null, 'too_many_tasks', null]])
  t.is(node.submitted.length, 1)
  await t.throwsAsync(create(client, [line('a')], '/v1/audio/speech'), { instanceOf: OpenAI.BadRequestError })
  const asked = { endpoint: '/v1/chat/completions', completion_window: '24h' } as const
  await t.throwsAsync(client.batches.create({ ...asked, input_file_id: 'file-1' }), { message: /no file file-1/ })
})

for (const how of ['restart', 'stop'])
  test(`a ${how} of the node and a lost replica cost no line, and none is answered twice`, async (t) => {
    const asked: Array<{ res: ServerResponse; body: string }> = []
    let isOpen = false
    const program = engine((_, res, body) => {
      if (isOpen || asked.length < 2) echo(res, body)
      asked.push({ res, body })
    })
    const { clientOf, services, parts, open, live, node } = await setUp(t, program)
    const client = await clientOf()
    const ids = Array.from({ length: 40 }, (_, at) => `line-${at}`)
    const { id } = await create(
      client,
      ids.map((one) => line(one))
    )
    await reached(client, id, ({ request_counts: counts }) => counts?.completed === 2)
    if (how === 'restart') node.leave()
    await parts.close()
    await (how === 'restart' ? services.close() : services.release())
    isOpen = how === 'stop'
    node.start()
    const next = open()
    await live(next)
    const again = await clientOf(undefined, next)
    // The first replica is lost with all that it was asked.
    isOpen = true
    node.end('j-1', 'provider-lost')
    const done = await ended(again, id)
    t.like(done, { status: 'completed', request_counts: { total: 40, completed: 40, failed: 0 } })
    const results = await resultsIn(again, done.output_file_id)
    t.deepEqual(idsIn(results), ids.toSorted())
    for (const { custom_id: one, response } of results) t.is(response?.body.choices[0]?.message.content, one)
    t.is(done.usage?.output_tokens, 120)
  })

test('people come first: a batch gives its places back when somebody asks, and goes on after that', async (t) => {
  const asked: Array<{ res: ServerResponse; body: string; isOver: boolean }> = []
  let isOpen = false
  const program = engine((_, res, body) => {
    const one = { res, body, isOver: false }
    res.once('close', () => (one.isOver = true))
    asked.push(one)
    if (isOpen || body.includes('a person')) echo(res, body)
  })
  const { clientOf, services } = await setUp(t, program, { parallelRequests: 1 })
  const client = await clientOf()
  const { id } = await create(
    client,
    ['a', 'b', 'c'].map((one) => line(one))
  )
  while (asked.length === 0) await reached(client, id, () => true)
  t.like((await services.view('chat')).batches?.[0], { batch: id, total: 3, done: 0 })
  const messages = [{ role: 'user' as const, content: 'a person' }]
  const answer = await client.chat.completions.create({ model: 'chat', messages })
  t.is(answer.choices[0]?.message.content, 'a person')
  t.true(asked[0]?.isOver, 'the engine no longer works for the batch')
  isOpen = true
  for (const { res, body, isOver } of asked) if (!isOver) echo(res, body)
  t.like(await ended(client, id), { status: 'completed', request_counts: { completed: 3 } })
})

test('a cancelled batch keeps the answers that it has, and says which lines were not asked', async (t) => {
  let answers = 0
  const program = engine((_, res, body) => {
    if (answers++ < 1) echo(res, body)
  })
  const { clientOf } = await setUp(t, program, { parallelRequests: 1 })
  const client = await clientOf()
  const { id, input_file_id: file } = await create(
    client,
    ['a', 'b', 'c'].map((one) => line(one))
  )
  await reached(client, id, ({ request_counts: counts }) => counts?.completed === 1)
  await t.throwsAsync(client.files.delete(file), { message: /is using file-.*cancel it first/ })
  t.is((await client.batches.cancel(id)).status, 'cancelling')
  const done = await ended(client, id)
  t.like(done, { status: 'cancelled', request_counts: { total: 3, completed: 1, failed: 0 } })
  t.deepEqual(idsIn(await resultsIn(client, done.output_file_id)), ['a'])
  const left = await resultsIn(client, done.error_file_id)
  t.deepEqual(
    left.map(({ custom_id: one, error }) => [one, error?.code]),
    [
      ['b', 'batch_cancelled'],
      ['c', 'batch_cancelled']
    ]
  )
})

test('a batch whose service was stopped says so, and goes on when there is one again', async (t) => {
  let answers = 0
  let isOpen = false
  const program = engine((_, res, body) => {
    if (isOpen || answers++ < 1) echo(res, body)
  })
  const { clientOf, services, begin } = await setUp(t, program, { parallelRequests: 1 })
  const client = await clientOf()
  const { id } = await create(client, [line('a'), line('b')])
  await reached(client, id, ({ request_counts: counts }) => counts?.completed === 1)
  await services.stop('chat')
  while ((await services.list()).batches === undefined) await delay(5)
  t.like((await services.list()).batches?.[0], { batch: id, total: 2, done: 1 })
  t.regex(JSON.stringify(await client.batches.retrieve(id)), /"waits":"no service serves the model chat any more/)
  isOpen = true
  await begin({})
  t.like(await ended(client, id), { status: 'completed', request_counts: { completed: 2 }, waits: undefined })
  t.is((await services.list()).batches, undefined)
})

test('a key sees its own files and batches, its limits count, and its batches and files end with it', async (t) => {
  const { clientOf, services, parts, dataDir } = await setUp(
    t,
    engine((_, res, body) => echo(res, body)),
    { parallelRequests: 1 }
  )
  const { keys } = services.address
  const { key } = await keys.add({ name: 'anna', services: ['chat'], tokensPerDay: 7, maxRequests: 1 }, 'key')
  const owner = await clientOf()
  const anna = await clientOf(key)
  const first = await create(anna, [line('a')])
  const { output_file_id: output } = await ended(anna, first.id)
  t.deepEqual((await owner.batches.list()).data, [])
  t.deepEqual((await owner.files.list()).data, [])
  for (const asked of [owner.batches.retrieve(first.id), owner.files.content(output ?? '')])
    await t.throwsAsync(asked, { instanceOf: OpenAI.NotFoundError })
  t.like((await keys.list())[0], { requests: 1, tokens: { prompt: 2, completion: 3 } })
  const fineTuning = anna.files.create({ file: new File(['{}'], 'a.jsonl'), purpose: 'fine-tune' })
  await t.throwsAsync(fineTuning, { instanceOf: OpenAI.PermissionDeniedError })
  // What is only for the owner is not found behind a path for everybody either.
  const { port } = new URL((await services.list()).address)
  const headers = { authorization: `Bearer ${key}` }
  const asked = request({ port, path: '/v1/files/../fine_tuning/jobs', headers }).end()
  const [answer] = (await once(asked, 'response')) as [IncomingMessage]
  t.is(answer.resume().statusCode, 404)

  const { id } = await create(
    anna,
    ['b', 'c', 'd'].map((one) => line(one))
  )
  const waits = async (): Promise<string | undefined> => (await services.view('chat')).batches?.[0]?.waits
  while ((await waits()) === undefined) await reached(anna, id, () => true)
  t.regex((await waits()) ?? '', /7 tokens per day/)
  const { request_counts: counts } = await reached(anna, id, (batch) => batch.request_counts?.completed !== 0)
  t.is(counts?.completed, 1)
  await keys.remove('anna')
  while ((await services.view('chat')).batches !== undefined) await owner.batches.list()
  await t.throwsAsync(anna.batches.retrieve(id), { instanceOf: OpenAI.AuthenticationError })
  // As at the next start of the node.
  for (const folder of [join(dataDir, 'batches'), join(dataDir, 'fine-tuning', 'files')])
    while ((await readdir(folder)).length > 0) await parts.open()
})

test('batches of one second keep their order after a restart', async (t) => {
  const { clientOf, services, parts, open, live, node } = await setUp(t, openAiEngine())
  const client = await clientOf()
  const ids: string[] = []
  for (let number = 0; number < 6; number++) ids.unshift((await create(client, [line('a')])).id)
  node.leave()
  await parts.close()
  await services.close()
  node.start()
  const next = open()
  await live(next)
  const { data } = await (await clientOf(undefined, next)).batches.list()
  t.deepEqual(
    data.map(({ id }) => id),
    ids
  )
})

test('a batch waits while its service finds all providers busy, and says so', async (t) => {
  const { clientOf, services, node } = await setUp(t, openAiEngine())
  const client = await clientOf()
  node.isBusy = true
  node.end('j-1', 'provider-lost')
  await until(services, ({ replicas }) => replicas[0]?.state === 'waiting')
  const { id } = await create(client, [line('a')])
  t.like(await reached(client, id, (batch) => 'waits' in batch), { waits: 'no replica of chat is ready yet' })
  node.isBusy = false
  node.end('j-2', 'no-provider')
  const batch = await ended(client, id)
  t.is(batch.status, 'completed')
  t.false('waits' in batch)
})

test('a batch sends nothing to an unattested replica, and completes on the next one', async (t) => {
  const asked = new Set<string>()
  const program = engine((id, res, body) => {
    asked.add(id)
    echo(res, body)
  })
  const { node, clientOf } = await setUp(t, program)
  node.unattested.add('j-1')
  const client = await clientOf()
  const { id } = await create(client, [line('a'), line('b')])
  t.like(await ended(client, id), { request_counts: { completed: 2, failed: 0 } })
  t.deepEqual([...asked], ['j-2'])
})
