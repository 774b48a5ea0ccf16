import type { ServerResponse } from 'node:http'
import { setImmediate } from 'node:timers/promises'
import test from 'ava'
import type { ProgramJob } from '../base/program-job.ts'
import { engine, polite, readyCount } from './_engines.ts'
import { setUp, until } from './_set-up.ts'

test('a question goes to the service that its model names, under the name that the program knows', async (t) => {
  const { services, begin, ask } = await setUp(t, polite)
  await begin()
  await until(services, (view) => view.state === 'ready')
  t.deepEqual(await (await ask({ model: 'chat', messages: [] })).json(), { messages: [], model: 'tiny-llm' })
  t.deepEqual(await (await ask({ model: 'tiny-llm', n: 1 })).json(), { model: 'tiny-llm', n: 1 })
  t.is(await (await ask('as it is', { path: '/chat/any/path' })).text(), 'as it is')
  const unknown = await ask({ model: 'gpt-9' })
  t.is(unknown.status, 404)
  t.like(await unknown.json(), {
    error: { code: 'model_not_found', message: 'no service serves the model gpt-9: the services are chat, tiny-llm' }
  })
  const { address } = await services.list()
  t.is((await ask({ model: 'chat' }, { path: `${new URL(address).origin}//v1//chat/completions` })).status, 200)
  t.is((await fetch(`${address}/models`)).status, 401, 'other users of the machine lack the key')
  t.is((await fetch(`${address}//models`)).status, 401)
})

test('a program gets every byte of a question as it was written, but for the name of its model', async (t) => {
  const { services, begin, ask } = await setUp(t, polite)
  await begin()
  await until(services, ({ state }) => state === 'ready')
  const others = '"seed":6687881544318117707, "temperature":1.0,"schema":{"maximum":18446744073709551615,"b":1e400}'
  const question = (model: string, more = ''): string => `{"stream":true,"model" : "${model}",${others}${more}}`
  t.is(await (await ask(question('chat'))).text(), question('tiny-llm'))
  const { key } = await services.address.keys.add({ name: 'anna', services: ['chat'] }, 'key')
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${key}` }
  const options = '"stream_options":{"chunk_id":12345678901234567890'
  t.is(
    await (await ask(question('chat', `,${options}}`), { headers })).text(),
    question('tiny-llm', `,${options},"include_usage":true}`)
  )
})

test('the model of a form, as for a recording to transcribe, names the service too', async (t) => {
  const { services, begin, ask } = await setUp(t, polite)
  await begin({ name: 'other', env: { MODEL: 'other-llm' } })
  await begin()
  await until(services, (view) => view.state === 'ready')
  const form = new FormData()
  form.set('file', new Blob(['name="model"\r\n\r\nsounds']), 'talk.wav')
  form.set('model', 'chat')
  form.set('language', 'de')
  const { address, key } = await services.list()
  const headers = { authorization: `Bearer ${key}` }
  const answer = await ask('', { path: '/v1/audio/transcriptions', headers, body: form })
  const sent = await answer.text()
  t.regex(sent, /name="model"\r\n\r\nsounds\r\n/)
  t.regex(sent, /form-data; name="model"\r\n\r\ntiny-llm\r\n.*name="language"\r\n\r\nde\r\n/s)
  t.is((await fetch(`${address}/models?limit=20`, { headers })).status, 200)
})

test('a program that names its models only after its first answer is found by them all the same', async (t) => {
  const lists = [[], [{ id: 'tiny-llm' }]]
  const { services, begin, ask } = await setUp(t, (id, submission) => (req, res) => {
    if (req.url === '/v1/models') res.end(JSON.stringify({ data: lists.shift() }))
    else polite(id, submission)(req, res)
  })
  await begin()
  await until(services, (view) => view.models.includes('tiny-llm'))
  t.is((await ask({ model: 'tiny-llm' })).status, 200)
})

test('a replica that is lost before its answer costs no request, and another one takes its place', async (t) => {
  const { node, services, begin, ask } = await setUp(
    t,
    engine((id, res) => (id === 'j-1' ? node.end(id, 'provider-lost') : res.end('hello')))
  )
  await begin({ replicas: 2 })
  await until(services, (view) => readyCount(view) === 2)
  const answers = await Promise.all(Array.from({ length: 8 }, async () => await (await ask({ model: 'chat' })).text()))
  t.deepEqual(new Set(answers), new Set(['hello']))
  const view = await until(services, (now) => readyCount(now) === 2 && now.replicas.every(({ job }) => job !== 'j-1'))
  t.deepEqual(view.replicas.map(({ job }) => job).sort(), ['j-2', 'j-3'])
})

// The unanswered check times out after 10 s, for which other tests can hold this thread on a busy machine.
test.serial(
  'a request with which a program cannot cope costs only itself, and the program is checked at once',
  async (t) => {
    const check = Promise.withResolvers<ServerResponse>()
    let isCut = false
    const cutting = engine((_, res, body) => {
      if (body !== 'too much') return void res.end('hello')
      isCut = true
      res.destroy()
    })
    const { services, begin, ask } = await setUp(t, (id, submission) => (req, res) => {
      if (isCut && req.url === '/health') check.resolve(res)
      else cutting(id, submission)(req, res)
    })
    await begin()
    await until(services, (view) => view.state === 'ready')
    t.is((await ask('too much', { path: '/chat/any' })).status, 502)
    const unanswered = await check.promise
    t.is(await (await ask('hi', { path: '/chat/any' })).text(), 'hello')
    unanswered.end('ok')
  }
)

test('while a provider cannot be reached, another one takes its place, and leaves when it is back', async (t) => {
  // Without connections that stay open, the next request notices it.
  const { node, services, begin, ask } = await setUp(t, () => (_, res) => {
    res.setHeader('connection', 'close')
    res.end('hello')
  })
  await begin({ replicas: 2 })
  await until(services, (view) => readyCount(view) === 2)
  node.away.add('j-1')
  while ((await services.view('chat')).replicas.every(({ state }) => state !== 'silent')) await ask({ model: 'chat' })
  await until(services, (view) => readyCount(view) === 2 && view.replicas.length === 3)
  node.away.clear()
  await until(services, (view) => readyCount(view) === 2 && view.replicas.length === 2)
  t.is(node.submitted.length, 3)
})

test('a replica that only refuses does not count as quick', async (t) => {
  let status = 500
  const { services, begin, ask } = await setUp(
    t,
    engine((_, res) => res.writeHead(status).end('hello'))
  )
  await begin()
  await until(services, (view) => view.state === 'ready')
  t.is((await ask({ model: 'chat' })).status, 500)
  t.is((await services.view('chat')).replicas[0]?.firstByteMs, undefined)
  status = 200
  t.is((await ask({ model: 'chat' })).status, 200)
  t.not((await services.view('chat')).replicas[0]?.firstByteMs, undefined)
})

test('a program that ends three times before it answers is given up with its last words', async (t) => {
  const { node, services, begin, ask } = await setUp(t, (id) => () => node.end(id, 'failed', 'no such model'))
  await begin()
  const { note, failedJob } = await until(services, (view) => view.state === 'failed')
  t.regex(note, /3 replicas in a row.*exit code 1: no such model \(`swarm job logs j-3` shows its full output\)/)
  t.is(failedJob, 'j-3')
  t.is(node.submitted.length, 3)
  t.like(await (await ask({ model: 'chat' })).json(), { error: { code: 'service_failed' } })
})

test('after a restart the service has its replicas, its address and its key', async (t) => {
  const { node, services, open, begin } = await setUp(t, polite)
  await begin()
  await until(services, (view) => view.state === 'ready')
  const before = await services.list()
  await services.close()
  const again = open()
  await again.open()
  t.like(await again.list(), { address: before.address, key: before.key })
  await until(again, (view) => view.state === 'ready')
  t.deepEqual(node.running, ['j-1'])
  await again.stop('chat')
  t.deepEqual(node.running, [])
})

test('a node that ends does not give up the program of replicas that still load', async (t) => {
  const { node, services, begin } = await setUp(t, () => (_, res) => void res.writeHead(503).end())
  await begin({ replicas: 3 })
  await until(services, ({ replicas }) => replicas.filter(({ state }) => state === 'loading').length === 3)
  node.leave()
  await setImmediate()
  t.is((await services.view('chat')).state, 'starting')
})

test('a service does not take over the last jobs of an earlier one with its name', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  await begin()
  await until(services, (view) => view.state === 'ready')
  node.isSlow = true
  await services.stop('chat')
  await begin()
  const { replicas } = await until(services, (view) => view.state === 'ready')
  t.deepEqual(
    replicas.map(({ job: id }) => id),
    ['j-2']
  )
})

test('a provider that lets in no more connections is busy, and not lost', async (t) => {
  const asked = Promise.withResolvers<ServerResponse>()
  const holding = engine((_, res) => asked.resolve(res))
  // No connection is used again, so each request needs a new one.
  const { node, services, begin, ask } = await setUp(t, (id, submission) => (req, res) => {
    res.setHeader('connection', 'close')
    holding(id, submission)(req, res)
  })
  await begin()
  await until(services, (view) => view.state === 'ready')
  const first = ask({ model: 'chat' })
  const held = await asked.promise
  node.refusal = 'busy'
  t.is((await ask({ model: 'chat' })).status, 429)
  t.is((await services.view('chat')).state, 'ready')
  held.end('at last')
  t.is(await (await first).text(), 'at last')
})

test('a provider that lets nobody into its jobs is left at once, with its reason', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  node.refusal = 'no-attach'
  await begin()
  const { note } = await until(services, (view) => view.state === 'failed')
  t.regex(note, /the provider refuses: no-attach/)
})

test('a program can redirect to itself, and not to other programs of this machine', async (t) => {
  const { services, begin, ask } = await setUp(
    t,
    engine((_, res, body) => res.writeHead(307, { location: body }).end())
  )
  await begin()
  await until(services, (view) => view.state === 'ready')
  const redirect = async (location: string) =>
    (await ask(location, { path: '/chat/docs', redirect: 'manual' })).headers.get('location')
  t.is(await redirect('/docs/?a=1'), '/chat/docs/?a=1')
  t.is(await redirect('http://localhost/docs/'), '/chat/docs/')
  t.is(await redirect('http://127.0.0.1:9/stop'), null)
})

test('too many and too large requests get a quick answer that says what to do', async (t) => {
  const asked = Promise.withResolvers<ServerResponse>()
  const { services, begin, ask } = await setUp(
    t,
    engine((_, res) => asked.resolve(res))
  )
  await begin({ maxRequests: 1 })
  await until(services, (view) => view.state === 'ready')
  const first = ask({ model: 'chat' })
  const held = await asked.promise
  const second = await ask({ model: 'chat' })
  t.is(second.status, 429)
  t.true(Number(second.headers.get('retry-after')) >= 1)
  held.end('at last')
  t.is(await (await first).text(), 'at last')
  const large = await ask(JSON.stringify({ model: 'chat', prompt: 'x'.repeat(65 * 1024 * 1024) }))
  t.is(large.status, 413)
})

test('a client that leaves ends the work of the replica', async (t) => {
  const begun = Promise.withResolvers<void>()
  const left = Promise.withResolvers<void>()
  const slow = engine((_, res) => {
    res.on('close', left.resolve)
    begun.resolve()
  })
  const { services, begin, ask } = await setUp(t, slow)
  await begin()
  await until(services, (view) => view.state === 'ready')
  const leaving = new AbortController()
  const asked = ask({ model: 'chat' }, { signal: leaving.signal })
  await begun.promise
  leaving.abort()
  await t.throwsAsync(asked, { name: 'AbortError' })
  await left.promise
  t.is((await services.view('chat')).replicas[0]?.outstanding, 0)
})

test('replicas that start later get the same commit of a model, and the same image or packages', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  const data = [{ name: 'model', path: 'hf:a/b' }, { name: 'other' }]
  const job = {
    needs: { termMs: 1e9, nodes: 1, maxPriceMicroPerGpuHour: 0 },
    command: ['engine'],
    // A real job has one of the two.
    image: 'vllm',
    apt: 'git',
    data
  } as unknown as ProgramJob
  await begin({ job })
  await services.change('chat', { replicas: 2 })
  await until(services, (view) => readyCount(view) === 2)
  const pinned = { name: 'model', path: `hf:a/b@${'c0'.repeat(20)}` }
  for (const submission of node.submitted) {
    t.deepEqual(submission.data, [pinned, { name: 'other', listing: 'c0'.repeat(32) }])
    t.is(submission.image, `vllm@sha256:${'c0'.repeat(32)}`)
    t.is(submission.apt, `git@${'c0'.repeat(32)}`)
  }
})

test('a model does not take the place of another one that only has the same name', async (t) => {
  const { services, begin } = await setUp(t, polite)
  const serve = async (model: string, isNameChosen = false) => {
    const needs = { termMs: 1e9, nodes: 1, maxPriceMicroPerGpuHour: 0 }
    const job = { needs, command: ['engine'], data: [{ name: 'model', path: `hf:${model}` }] } as unknown as ProgramJob
    return await begin({ job, ...(isNameChosen ? {} : { namedAfter: model }) })
  }
  await serve('anna/chat')
  await t.throwsAsync(serve('ben/chat'), { code: 'ERR_SERVICE_NAME_TAKEN', message: /ben\/chat: add --name/ })
  t.is((await serve('anna/chat')).generation, 2)
  t.is((await serve('ben/chat', true)).generation, 3)
  t.true(services.setups()[0]?.job.data?.[0]?.path?.startsWith('hf:ben/chat@'))
})

test('a model that is too large for all providers is told with its size and theirs', async (t) => {
  const { node, services, begin } = await setUp(t, () => (_, res) => void res.writeHead(503).end())
  const refusals = [{ code: 'disk', count: 2, example: 'asked 30 MiB of data, have 24 MiB for data' }]
  node.funnel = { seen: 2, matched: 0, asked: 0, answered: 0, bids: 0, refusals }
  await begin()
  await until(services, ({ replicas }) => replicas.length === 1)
  node.end('j-1', 'no-provider')
  const { note } = await until(services, (view) => view.note.includes('the last one ended'))
  t.regex(note, /no provider accepts it: 2 × disk \(asked 30 MiB of data, have 24 MiB for data\)/)
})

test('a service that fits no provider says so in words, and where to look', async (t) => {
  const { node, begin, services } = await setUp(t, () => (_, res) => void res.writeHead(503).end())
  node.funnel = { seen: 3, matched: 0, asked: 0, answered: 0, bids: 0, refusals: [] }
  await begin()
  await until(services, ({ replicas }) => replicas.length === 1)
  node.end('j-1', 'no-provider')
  const { note } = await until(services, (view) => view.note.includes('the last one ended'))
  t.regex(note, /no provider meets its requirements \(`swarm providers` lists the providers\)/)
})

test('a service says that it waits for a provider, until it has one', async (t) => {
  const { node, begin, services } = await setUp(t, polite)
  node.isBusy = true
  await begin()
  t.is(
    (await until(services, ({ note }) => note.includes('waiting'))).note,
    '0 of 1 ready, 1 waiting for a free provider'
  )
  node.views.set('j-1', { ...node.job('j-1'), phase: 'forming' })
  t.is((await until(services, ({ note }) => !note.includes('waiting'))).note, '0 of 1 ready, 1 placing')
})

test('a program that opens no port, or whose health path fails, ends with what was found there', async (t) => {
  const { services, begin } = await setUp(t, () => (req, res) => {
    if (req.url === '/ready') res.writeHead(404).end()
    else res.destroy()
  })
  const lastWords = async (): Promise<string> =>
    (await until(services, ({ note }) => note.includes('the last one'))).note
  await begin({ loadMs: 1 })
  t.regex(await lastWords(), /port 8000 did not respond for \d+ s/)
  await services.stop('chat')
  await begin({ loadMs: 1, health: '/ready' })
  t.regex(await lastWords(), /\/ready returned HTTP 404 on port 8000 for \d+ s/)
})

test('the address closes with the last service, and opens again with the next one', async (t) => {
  const { services, begin } = await setUp(t, polite)
  await begin()
  const { address } = await services.list()
  await services.stop('chat')
  await t.throwsAsync(fetch(address))
  await begin()
  t.is((await fetch((await services.list()).address)).status, 401)
})
