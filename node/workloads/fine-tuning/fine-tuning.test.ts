import { mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import OpenAI, { toFile } from 'openai'
import { parseGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import { OBSTACLES } from '../../../protocol/requester/payment/obstacles.ts'
import { openAiRoutes } from '../openai/routes.ts'
import type { Program } from '../base/_fake-node.ts'
import { Services, type ServiceSubmission } from '../serving/services.ts'
import type { TuningPlan } from '../serving/setup.ts'
import { type Trainer, TuningNode, trainer } from './_tuning-node.ts'
import { PeopleError, PeopleErrorCode } from '../../jobs/people/errors.ts'

/** Between questions that have the same answer until something happens. */
const PAUSE_MS = 20
const needs = { termMs: 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 }
const job = { needs, command: ['python', 'main.py'] } as unknown as ServiceSubmission['job']
const EXAMPLE = {
  messages: [
    { role: 'user', content: 'Hi' },
    { role: 'assistant', content: 'Arr!' }
  ]
}
const LINES = `${JSON.stringify(EXAMPLE)}\n`.repeat(3)

/** Answers with the path of the adapter that a question asks for. @param loadPath where it takes adapters at run time */
const engine =
  (loadPath?: string): Program =>
  (_, { data = [] }): RequestListener => {
    const adapters = new Map<string, string>()
    const respond = async (req: IncomingMessage, res: ServerResponse): Promise<void> => {
      const body = req.method === 'POST' ? JSON.parse(await text(req)) : {}
      if (req.url === '/health') return void res.end('ok')
      if (req.url === '/v1/models') {
        const given = data.find(({ name }) => name === 'adapters')?.path
        const names = given === undefined ? '{}' : await readFile(join(given, 'adapters.json'), 'utf8')
        for (const [model, folder] of Object.entries(JSON.parse(names))) adapters.set(model, String(folder))
        return void res.end(JSON.stringify({ data: ['tiny', ...adapters.keys()].map((id) => ({ id })) }))
      }
      if (req.url === loadPath) {
        if (body.lora_name.endsWith('refused')) return void res.writeHead(400).end('the rank 64 is too large')
        adapters.set(body.lora_name, body.lora_path)
        return void res.end('Success')
      }
      if (req.url !== '/v1/chat/completions') return void res.writeHead(404).end('{"detail":"Not Found"}')
      const content = body.model === 'tiny' ? 'Hello' : basename(adapters.get(body.model) ?? 'no such adapter')
      res.setHeader('content-type', 'application/json')
      res.end(JSON.stringify({ choices: [{ message: { role: 'assistant', content } }] }))
    }
    return (req, res) => void respond(req, res)
  }

async function setUp(t: ExecutionContext, program: Program, train: Trainer = trainer) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-tuning-'))
  await writeFile(join(dir, 'main.py'), '')
  const node = new TuningNode(program, train)
  t.teardown(async () => {
    node.close()
    await rm(dir, { recursive: true, force: true })
  })
  const tuning: TuningPlan = { model: 'base', engine: 'vllm', job: { ...job, data: [{ name: 'base', path: dir }] } }
  const open = async () => {
    const services = new Services({ node, dataDir: join(dir, 'data'), maxArchiveBytes: () => 1_000_000 })
    const own = openAiRoutes({ node, services, dataDir: join(dir, 'data') })
    await services.open()
    await own.open()
    const close = async () => {
      await own.close()
      await services.close()
    }
    t.teardown(close)
    return { services, close }
  }
  const opened = await open()
  const begin = async (change: Partial<ServiceSubmission> = {}) => {
    const plan = { job, port: 8000, replicas: 1, maxRequests: 256, loadMs: 60_000, dir, env: { TOKEN: 'secret' } }
    return await opened.services.begin({ name: 'chat', ...plan, tuning, ...change })
  }
  await begin()
  const client = async ({ services } = opened) => {
    const { address, key } = await services.list()
    return new OpenAI({ baseURL: address, apiKey: key, maxRetries: 0 })
  }
  return { dir, node, open, ...opened, begin, client }
}

const upload = async (client: OpenAI, content = LINES) =>
  await client.files.create({ file: await toFile(Buffer.from(content), 'pirate.jsonl'), purpose: 'fine-tune' })

/** Follows a job to its end. The official client can only ask again and again. */
async function ended(client: OpenAI, id: string) {
  for (;;) {
    const found = await client.fineTuning.jobs.retrieve(id)
    if (found.finished_at !== null) return found
    await delay(PAUSE_MS)
  }
}

const ask = async (client: OpenAI, model: string) =>
  (await client.chat.completions.create({ model, messages: [{ role: 'user', content: 'Hi' }] })).choices[0]?.message
    .content

test("a model that OpenAI's client has fine-tuned answers by its name beside the base model", async (t) => {
  const { node, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'))
  const client = await connect()
  const file = await upload(client)
  const { id, status } = await client.fineTuning.jobs.create({
    model: 'chat',
    training_file: file.id,
    suffix: 'pirate',
    method: { type: 'supervised', supervised: { hyperparameters: { n_epochs: 3 } } }
  })
  t.is(status, 'queued')
  const done = await ended(client, id)
  t.like(done, { status: 'succeeded', trained_tokens: 99, error: null, model: 'chat' })
  const model = done.fine_tuned_model ?? ''
  t.regex(model, /^ft:chat:pirate:\w{8}$/)
  t.is(await ask(client, model), id)
  t.is(await ask(client, 'chat'), 'Hello')

  const submitted = node.submitted.find(({ name }) => name === 'tune-chat')
  t.like(submitted?.env, { BASE_DATA: 'base', N_EPOCHS: '3', TOKEN: 'secret' })
  t.deepEqual(
    submitted?.data?.map(({ name }) => name),
    ['base', 'training']
  )

  const { data: events } = await client.fineTuning.jobs.listEvents(id)
  t.deepEqual(
    events.filter(({ type }) => type === 'metrics').map(({ message }) => message),
    ['Step 3/3: training loss=0.3333', 'Step 1/3: training loss=1.0000']
  )
  const { data: checkpoints } = await client.fineTuning.jobs.checkpoints.list(id)
  t.deepEqual(
    checkpoints.map((one) => one.fine_tuned_model_checkpoint),
    [model, `${model}:ckpt-step-2`]
  )
  const metrics = await client.files.content(done.result_files[0] ?? '')
  t.is(await metrics.text(), 'step,train_loss,valid_loss\n1,1,\n2,0.5,\n3,0.3333333333333333,\n')

  t.is((await client.models.retrieve(model)).id, model)
  t.true((await client.models.delete(model)).deleted)
  await t.throwsAsync(client.models.delete(model), { message: /there is no fine-tuned model ft:chat/ })
})

test('a fine-tuning job shows the cost of its own training, apart from that of its service', async (t) => {
  const { node, services, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'))
  const counted = new Map<string, string>()
  const cost = [{ currency: 'USD', spentMicro: 1_200_000, microPerHour: 0 }]
  node.costs = {
    ...node.costs,
    ...node.costs,
    add: (job, workloads) => {
      for (const workload of workloads) counted.set(workload, node.job(job).name)
    },
    of: (workload) => (counted.get(workload) === 'tune-chat' ? cost : [])
  }
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  t.like(await ended(client, id), { cost })
  t.like((await client.fineTuning.jobs.list()).data[0], { cost })
  t.is((await services.view('chat')).cost, undefined)
})

test('an engine that cannot load adapters at run time starts with them, without a break', async (t) => {
  const { node, services, client: connect } = await setUp(t, engine())
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  const { fine_tuned_model: model } = await ended(client, id)
  t.is(await ask(client, model ?? ''), id)
  t.is(node.submitted.filter(({ name }) => name === 'chat').length, 2)

  await client.models.delete(model ?? '')
  let view = await services.view('chat')
  while (view.models.includes(model ?? ''))
    view = await services.wait('chat', view.version, AbortSignal.timeout(60_000))
  t.is(await ask(client, 'chat'), 'Hello', 'it has started again without the last adapter')
})

test('the model of a job that was cancelled while the engine loaded it is not given to other replicas', async (t) => {
  const loading = Promise.withResolvers<void>()
  const mayLoad = Promise.withResolvers<void>()
  const {
    node,
    services,
    client: connect
  } = await setUp(t, (one, submission) => {
    const respond = engine('/v1/load_lora_adapter')(one, submission)
    return (req, res) => {
      if (req.url !== '/v1/load_lora_adapter') return respond(req, res)
      loading.resolve()
      void mayLoad.promise.then(() => respond(req, res))
    }
  })
  const client = await connect()
  const training_file = (await upload(client)).id
  const cancelled = await client.fineTuning.jobs.create({ model: 'chat', training_file })
  await loading.promise
  await client.fineTuning.jobs.cancel(cancelled.id)
  mayLoad.resolve()
  let view = await services.view('chat')
  while (!view.models.some((model) => model.endsWith('ckpt-step-2')))
    view = await services.wait('chat', view.version, AbortSignal.timeout(60_000))
  node.end('j-1', 'provider-lost')
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file })
  t.is((await ended(client, id)).status, 'succeeded')
  const later = node.copied.filter(({ job: one }) => one !== 'j-1').map(({ folder }) => folder)
  t.deepEqual([later.includes(id), later.includes(cancelled.id)], [true, false])
})

test('if the engine does not start with an adapter, the service goes on without it, and the job says why', async (t) => {
  const plain = engine()
  let bad: string | undefined
  const { node, client: connect } = await setUp(t, (one, submission) => {
    const { path } = submission.data?.find(({ name }) => name === 'adapters') ?? {}
    if (path === undefined) return plain(one, submission)
    const folders = readdirSync(path)
    bad ??= folders.find((name) => name !== 'adapters.json') ?? ''
    return folders.includes(bad) ? () => node.end(one, 'failed', 'the rank 64 is too large') : plain(one, submission)
  })
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  await ended(client, id)
  const { data: events } = await client.fineTuning.jobs.listEvents(id)
  t.true(
    events.some(({ message }) => /No replica of chat has the new model yet .*the rank 64 is too large/.test(message))
  )
  t.is(await ask(client, 'chat'), 'Hello')

  const next = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  const { fine_tuned_model: model } = await ended(client, next.id)
  t.is(await ask(client, model ?? ''), next.id, 'a later one is given without it')
})

test('a replica that starts later gets the adapters too, also after a restart of the node', async (t) => {
  const { node, close, open, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'))
  const first = await connect()
  const { id } = await first.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(first)).id })
  const { fine_tuned_model: model } = await ended(first, id)
  await close()
  const again = await open()
  const client = await connect(again)
  node.end('j-1', 'provider-lost')
  let view = await again.services.view('chat')
  const isNew = (): boolean => view.state === 'ready' && view.replicas.every(({ job: one }) => one !== 'j-1')
  while (!isNew() || !view.models.includes(model ?? ''))
    view = await again.services.wait('chat', view.version, AbortSignal.timeout(60_000))
  t.is(await ask(client, model ?? ''), id)
})

test('after a restart of the node, replicas that have all adapters go on', async (t) => {
  const { node, close, open, client: connect } = await setUp(t, engine())
  const first = await connect()
  const training_file = (await upload(first)).id
  const train = async (client: OpenAI) =>
    await ended(client, (await client.fineTuning.jobs.create({ model: 'chat', training_file })).id)
  const replicas = (): number => node.submitted.filter(({ name }) => name === 'chat').length
  const { fine_tuned_model: earlier } = await train(first)
  await train(first)
  const before = replicas()
  await close()
  const client = await connect(await open())
  await train(client)
  t.is(replicas(), before + 1, 'only for the new adapter')
  t.truthy(await ask(client, earlier ?? ''))
})

test('a job goes on while its node is away', async (t) => {
  const begun = Promise.withResolvers<void>()
  const finish = Promise.withResolvers<void>()
  const train: Trainer = async (...given) => {
    begun.resolve()
    await finish.promise
    await trainer(...given)
  }
  const { node, close, open, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'), train)
  const first = await connect()
  const { id } = await first.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(first)).id })
  await begun.promise
  node.leave()
  await close()
  node.start()
  const client = await connect(await open())
  finish.resolve()
  t.like(await ended(client, id), { status: 'succeeded' })
  t.is(node.submitted.filter(({ name }) => name === 'tune-chat').length, 1)
})

test('a job whose result cannot be saved has not ended, and ends once it can', async (t) => {
  const mayEnd = Promise.withResolvers<void>()
  const train: Trainer = async (...given) => {
    await mayEnd.promise
    await trainer(...given)
  }
  const { dir, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'), train)
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  const untilTold = async (begin: string) => {
    for (;;) {
      const { data } = await client.fineTuning.jobs.listEvents(id)
      if (data.some(({ message }) => message.startsWith(begin))) return
      await delay(PAUSE_MS)
    }
  }
  await untilTold('Fine-tuning job started')
  const blocked = join(dir, 'data', 'fine-tuning', 'jobs', id, 'job.json')
  // Nothing can take the place of a folder.
  rmSync(blocked)
  mkdirSync(blocked)
  mayEnd.resolve()
  await untilTold('Step 3/3')
  t.is((await client.fineTuning.jobs.retrieve(id)).finished_at, null)
  while (!/"waits":"EISDIR/.test(JSON.stringify(await client.fineTuning.jobs.retrieve(id)))) await delay(PAUSE_MS)
  rmdirSync(blocked)
  t.like(await ended(client, id), { status: 'succeeded', trained_tokens: 99, waits: undefined })
})

test('a failed program is reported with its last words, and an ended job cannot be cancelled', async (t) => {
  const train: Trainer = async () => await Promise.reject(new Error('CUDA out of memory'))
  const { client: connect } = await setUp(t, engine(), train)
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  const { status, error } = await ended(client, id)
  t.is(status, 'failed')
  t.regex(error?.message ?? '', /CUDA out of memory/)
  await t.throwsAsync(client.fineTuning.jobs.cancel(id), { message: /has already ended: it is failed/ })
})

test('a job that is stopped at the monthly limit fails with the reason, and its half-trained adapter is not served', async (t) => {
  const { node, client: connect } = await setUp(t, engine())
  node.train = async (output, submission, report) => {
    await trainer(output, submission, report)
    node.end(node.jobs().find(({ name }) => name === 'tune-chat')?.job ?? '', 'unpaid', '', OBSTACLES.limit)
  }
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  const found = await ended(client, id)
  t.like(found, { status: 'failed', fine_tuned_model: null })
  t.regex(found.error?.message ?? '', /monthly limit.*swarm limit/)
  t.is(node.submitted.filter(({ name }) => name === 'tune-chat').length, 1)
})

for (const status of ['failed', 'cancelled'])
  test(`the unfinished adapter of a ${status} job is served as a checkpoint, also if it arrives after a restart`, async (t) => {
    const saved = Promise.withResolvers<void>()
    const train: Trainer = async (output, submission, report) => {
      await trainer(output, submission, report)
      await writeFile(join(output, 'adapter/unfinished.json'), '{"step": 3, "total_steps": 8}')
      report(3, { projected_s: 600 })
      saved.resolve()
      await new Promise(() => {})
    }
    const { node, close, open, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'), train)
    const first = await connect()
    const { id } = await first.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(first)).id })
    await saved.promise
    while (!(await first.fineTuning.jobs.listEvents(id)).data.some(({ message }) => message.includes('about 10 min')))
      await delay(PAUSE_MS)
    node.isSlow = true
    if (status === 'cancelled') await first.fineTuning.jobs.cancel(id)
    await close()
    node.isSlow = false
    const again = await open()
    if (status === 'failed') node.end(node.jobs().find(({ name }) => name === 'tune-chat')?.job ?? '', 'term-over')

    const model = `ft:chat::${id.slice(-8)}:ckpt-step-3`
    let view = await again.services.view('chat')
    while (!view.models.includes(model))
      view = await again.services.wait('chat', view.version, AbortSignal.timeout(60_000))
    const client = await connect(again)
    t.is(await ask(client, model), id)
    t.like(await ended(client, id), { status, fine_tuned_model: null, unfinished: { step: 3, total_steps: 8 } })
    t.like((await client.fineTuning.jobs.checkpoints.list(id)).data[0], {
      fine_tuned_model_checkpoint: model,
      step_number: 3
    })
  })

test('a cancelled job stops, and its file is kept until then', async (t) => {
  const { node, client: connect } = await setUp(t, engine(), async () => await new Promise(() => {}))
  const client = await connect()
  const file = await upload(client)
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: file.id })
  await t.throwsAsync(client.files.delete(file.id), { message: /is training on file-.*cancel it first/ })
  t.is((await client.fineTuning.jobs.cancel(id)).status, 'cancelled')
  t.deepEqual(await client.files.delete(file.id), { id: file.id, object: 'file', deleted: true })
  t.false(node.running.some((one) => node.views.get(one)?.name === 'tune-chat'))
})

test('files are listed, read and deleted', async (t) => {
  const { dir, client: connect } = await setUp(t, engine())
  const client = await connect()
  const file = await upload(client)
  t.like(file, { object: 'file', bytes: LINES.length, filename: 'pirate.jsonl', purpose: 'fine-tune' })
  t.deepEqual((await client.files.list()).data, [file])
  t.deepEqual(await client.files.retrieve(file.id), file)
  t.is(await (await client.files.content(file.id)).text(), LINES)
  await client.files.delete(file.id)
  t.deepEqual(await readdir(join(dir, 'data', 'fine-tuning', 'files')), [])
})

test("what cannot be done is refused with OpenAI's errors, which name the field", async (t) => {
  const { begin, client: connect } = await setUp(t, engine())
  await begin({ name: 'plain', tuning: undefined })
  const client = await connect()
  const training_file = (await upload(client)).id
  const { jobs } = client.fineTuning
  const refused = async (asked: Promise<unknown>, status: number, param: string | null, message: RegExp) => {
    const error = await t.throwsAsync(asked, { instanceOf: OpenAI.APIError, message })
    t.like(error, { status, param, type: 'invalid_request_error' })
  }
  await refused(
    jobs.create({ model: 'gpt-9', training_file }),
    404,
    'model',
    /no service gpt-9.*these services can be fine-tuned: chat/
  )
  await refused(jobs.create({ model: 'plain', training_file }), 400, 'model', /no fineTuning section/)
  await refused(jobs.create({ model: 'chat', training_file: 'file-1' }), 404, 'training_file', /no file file-1/)
  await refused(jobs.create({ model: 'chat', training_file, suffix: 'a b' }), 400, 'suffix', /up to 64 letters/)
  await refused(jobs.retrieve('ftjob-1'), 404, 'id', /no fine-tuning job/)
  await refused(client.files.retrieve('../../x'), 404, 'id', /no file/)
  await refused(upload(client, ''), 400, 'file', /pirate.jsonl: the file has no examples/)
  await refused(upload(client, `${LINES}{oops`), 400, 'file', /line 4 is not valid JSON: {oops/)
  const stranger = new OpenAI({ baseURL: client.baseURL, apiKey: 'wrong', maxRetries: 0 })
  await t.throwsAsync(stranger.files.list(), { instanceOf: OpenAI.AuthenticationError })
})

test('training is as private as its service, and a replica that a rule excludes gets no adapter', async (t) => {
  const { node, begin, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'))
  const checked: string[] = []
  const admit = async (_: string | undefined, paths: readonly string[]): Promise<string[]> => {
    checked.push(...paths)
    throw new PeopleError(PeopleErrorCode.badRule, 'the dataset patients forbids it')
  }
  node.datasetRules = { ...node.datasetRules, admit }
  await begin({ job: { ...job, only: 'friends', needs: { ...job.needs, forget: true } } })
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  await ended(client, id)
  const training = node.submitted.find(({ name }) => name === 'tune-chat')
  t.like(training, { only: 'friends', needs: { forget: true } })
  t.is(checked[0], join(training?.origin?.results?.[0] ?? '', id))
  t.regex(JSON.stringify((await client.fineTuning.jobs.listEvents(id)).data), /the dataset patients forbids it/)
  t.false((await client.models.list()).data.some((model) => model.id.startsWith('ft:')))
})

test("a job on any GPU is sized by its model and may be split, unless its program or packages are the user's own", async (t) => {
  const { dir, node, begin, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'))
  await writeFile(
    join(dir, 'config.json'),
    JSON.stringify({ model_type: 'llama', num_hidden_layers: 80, hidden_size: 8192 })
  )
  await writeFile(join(dir, 'model.safetensors'), '')
  const trains = { ...job, needs: { ...job.needs, gpus: parseGpuRequest('1') }, data: [{ name: 'base', path: dir }] }
  const submit = async (program?: string, requirements?: string) => {
    await begin({ tuning: { model: 'base', engine: 'vllm', job: { ...trains, requirements }, program } })
    const client = await connect()
    const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
    await ended(client, id)
    return node.submitted.findLast(({ name }) => name === 'tune-chat')
  }
  const sized = await submit()
  t.like(sized?.split, { layers: 80, data: 'base' })
  t.true(Number(sized?.needs.gpus?.minMemoryGb) > 40 && Number(sized?.env['GPU_MIB_FOR_16_BITS']) > 140_000)
  const unsized = { split: undefined, needs: { gpus: { minMemoryGb: 0 } }, env: { GPU_MIB_FOR_16_BITS: undefined } }
  t.like(await submit(join(dir, 'main.py')), unsized)
  await writeFile(join(dir, 'requirements.txt'), 'peft')
  t.like(await submit(undefined, join(dir, 'requirements.txt')), unsized)
})

/** Runs a job, and returns what its program got, and its warnings. */
async function trainOn(t: ExecutionContext, content: string, program?: string, extra: object = {}) {
  const got: string[] = []
  const {
    dir,
    begin,
    client: connect
  } = await setUp(t, engine('/v1/load_lora_adapter'), async (output, submission, report) => {
    got.push(readFileSync(submission.data?.at(-1)?.path ?? '', 'utf8'))
    await trainer(output, submission, report)
    const examples = { training: { used: 2, truncated: 1, dropped: 3 } }
    await writeFile(join(output, 'result.json'), JSON.stringify({ examples }))
  })
  const tuning: TuningPlan = { model: 'base', engine: 'vllm', job, program: program && join(dir, program) }
  await begin({ name: 'other', tuning })
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({
    model: 'other',
    training_file: (await upload(client, content)).id,
    ...extra
  })
  await ended(client, id)
  const { data } = await client.fineTuning.jobs.listEvents(id)
  return { got, warnings: data.filter(({ level }) => level === 'warn').map(({ message }) => message) }
}

test('other layouts are converted, and unused keys and lost examples become events', async (t) => {
  t.deepEqual(await trainOn(t, '[{"instruction": "Hi", "output": "Arr!", "id": 7}]'), {
    got: [`${JSON.stringify(EXAMPLE)}\n`],
    warnings: ['The training examples: 2 used, 1 truncated, 3 dropped', 'pirate.jsonl: these keys are not used: id']
  })
})

test('a prompt and completion get a warning, or become a conversation with `chat`', async (t) => {
  const pair = '{"prompt": "Hi", "completion": "Arr!"}'
  const plain = await trainOn(t, pair)
  t.deepEqual(plain.got, [pair])
  t.regex(plain.warnings.join(), /without the model's chat template.*"chat": true/)
  const chat = await trainOn(t, pair, undefined, { chat: true })
  t.deepEqual(chat.got, [`${JSON.stringify(EXAMPLE)}\n`])
  t.notRegex(chat.warnings.join(), /template/)
  t.like(await t.throwsAsync(trainOn(t, pair, 'main.py', { chat: true })), { status: 400, param: 'chat' })
})

test("preference pairs are refused for Swarm's program, and reach a service's own program unchanged", async (t) => {
  const pairs = '{"prompt": "Hi", "chosen": "Arr!", "rejected": "Hello"}'
  const error = await t.throwsAsync(trainOn(t, pairs), { message: /line 1 is a preference pair.*dpo-and-grpo/ })
  t.like(error, { status: 400, param: 'training_file' })
  t.deepEqual((await trainOn(t, pairs, 'main.py')).got, [pairs])
})

test('a job whose adapter vLLM would ignore fails before it leases a provider', async (t) => {
  const { dir, node, begin, client: connect } = await setUp(t, engine())
  await writeFile(join(dir, 'config.json'), '{"model_type": "qwen3_5", "num_hidden_layers": 2, "hidden_size": 8}')
  await begin({ name: 'other', job: { ...job, command: ['vllm', 'serve'] } })
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'other', training_file: (await upload(client)).id })
  t.regex((await ended(client, id)).error?.message ?? '', /vLLM would ignore an adapter/)
  t.false(node.submitted.some(({ name }) => name.startsWith('tune-')))
})

test('a job for vLLM fails before it leases a provider if its base model cannot be read', async (t) => {
  const { node, begin, client: connect } = await setUp(t, engine())
  node.data.pinUrl = async () => ({ listing: 'model' })
  const data = [{ name: 'base', path: 's3://lab/model' }]
  const tuning: TuningPlan = { model: 'base', engine: 'vllm', job: { ...job, data } }
  await begin({ name: 'other', job: { ...job, command: ['vllm', 'serve'] }, tuning })
  const client = await connect()
  const { id } = await client.fineTuning.jobs.create({ model: 'other', training_file: (await upload(client)).id })
  t.regex((await ended(client, id)).error?.message ?? '', /cannot read this base model's config\.json/)
  t.false(node.submitted.some(({ name }) => name.startsWith('tune-')))
})

test('a fine-tuning job has the prices that its service was given at its submission', async (t) => {
  const { node, begin, client: connect } = await setUp(t, engine('/v1/load_lora_adapter'))
  const prices = [{ currency: 'USD', lowestMicro: 400_000, highestMicro: 800_000 }]
  node.prices = prices
  await begin({ name: 'paid' })
  node.prices = [{ currency: 'USD', lowestMicro: 9_000_000, highestMicro: 9_000_000 }]
  const client = await connect()
  const created = await client.fineTuning.jobs.create({ model: 'paid', training_file: (await upload(client)).id })
  t.like(created, { prices, isPriceCeiling: true })
  t.like(await ended(client, created.id), { prices, isPriceCeiling: true })
  t.like(node.submitted.find(({ data = [] }) => data.some(({ name }) => name === 'base'))?.prices, prices)
})

test('a fine-tuning waits a day for busy providers, and says so', async (t) => {
  const { node, client: connect } = await setUp(t, engine(), () => new Promise(() => {}))
  const client = await connect()
  node.isBusy = true
  const { id } = await client.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(client)).id })
  const why = 'the only provider that fits is busy'
  while (!('waits' in (await client.fineTuning.jobs.retrieve(id)))) {
    for (const view of node.jobs()) node.views.set(view.job, { ...view, waiting: { busy: 1, calls: 1, why } })
    await delay(PAUSE_MS)
  }
  t.like(await client.fineTuning.jobs.retrieve(id), { status: 'queued', waits: why })
  t.is(node.submitted.find(({ name }) => name.startsWith('tune-'))?.waitMs, 86_400_000)
})

test('an adapter is not copied to an unattested replica, but to the next one', async (t) => {
  const { node, client } = await setUp(t, engine('/v1/load_lora_adapter'))
  const admit = async (): Promise<string[]> => {
    node.unattested.add('j-1')
    return []
  }
  node.datasetRules = { ...node.datasetRules, admit }
  const openai = await client()
  const { id } = await openai.fineTuning.jobs.create({ model: 'chat', training_file: (await upload(openai)).id })
  t.like(await ended(openai, id), { status: 'succeeded' })
  t.deepEqual([...new Set(node.copied.map((copy) => copy.job))], ['j-3'])
})
