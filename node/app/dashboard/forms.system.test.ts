/** The Run and Services views in a real browser. The tests share two real nodes, and a mock of an inference engine. */
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, utimesSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import ava, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import type { Locator, Page } from 'playwright-core'
import { HOUR_MS } from '../../core/text/duration.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { type Stage, TestNetwork } from '../../jobs/running/_network.ts'
import { openAiEngine, WORDS } from '../../workloads/serving/_engine.ts'
import { type ApiClient, responseJson } from '../http/client.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import {
  card,
  clientOf,
  ended,
  GPU,
  home,
  LAB,
  look,
  openPage,
  press,
  shownJob,
  startHub,
  textFile
} from './_real-nodes.ts'

const SCRIPT = '#!/bin/sh\necho saved > checkpoints/last && ./tools/show checkpoints/last\n'
const mockEngine = (openAiEngine() as () => RequestListener)()

let network: TestNetwork
let anna: SwarmNode
let client: ApiClient
let labClient: ApiClient
/** What the next job runs, and what answers the next chat message. */
let program: Stage['program']
let chat: RequestListener = mockEngine

const teardowns: Array<() => unknown> = []
ava.after.always(async () => {
  for (const teardown of teardowns.reverse()) await teardown()
})

/** The lab asks 0.40 USD, but nothing from its friend Anna. */
async function startNodes(): Promise<void> {
  const shared = { teardown: (close: () => unknown) => teardowns.push(close), log: console.log } as never
  const engine = createServer((req, res) => (req.method === 'POST' ? chat : mockEngine)(req, res)).listen(
    0,
    '127.0.0.1'
  )
  await once(engine, 'listening')
  teardowns.push(() => engine.close().closeAllConnections())
  const modelHub = await startHub(shared)
  const serverPort = (engine.address() as AddressInfo).port
  network = await TestNetwork.create(shared, { program: async (...args) => await program(...args), serverPort })
  const units = [GPU, { ...GPU, unit: 'GPU-1' }]
  const lab = await network.start('lab', 'provider', { settings: { ...LAB, units } }, { price: '0.40USD' })
  anna = await network.start('anna', 'requester', {}, { modelHub, only: '' })
  await anna.people.join(lab.people.invite('anna', Date.now() + 60_000), 'lab')
  client = await clientOf(shared, anna, modelHub)
  labClient = await clientOf(shared, lab)
}

let started: Promise<void> | undefined
async function open(t: ExecutionContext, view: 'Run' | 'Services'): Promise<Page> {
  t.timeout(300_000)
  await (started ??= startNodes())
  program = async () => 0
  const page = await openPage(t, (await responseJson(client.dashboard.$post())).url)
  await page.getByRole('link', { name: view, exact: true }).click()
  return page
}

/** Lets programs run until the test ends. */
function keepRunning(t: ExecutionContext): void {
  const exit = Promise.withResolvers<number>()
  t.teardown(() => exit.resolve(0))
  program = async () => await exit.promise
}

/** Runs `./run.sh` in the files that the provider has received. */
const runScript: Stage['program'] = async (print, _, cwd) => {
  const { all, exitCode = 1 } = await execa('sh', ['-c', './run.sh'], { cwd, all: true, reject: false })
  await print(all)
  return exitCode
}

function project(script: string): string {
  const dir = mkdtempSync(join(home, 'project-'))
  for (const name of ['checkpoints', 'tools']) mkdirSync(join(dir, name))
  writeFileSync(join(dir, 'run.sh'), script, { mode: 0o755 })
  writeFileSync(join(dir, 'tools', 'show'), '#!/bin/sh\ncat "$1"\n', { mode: 0o755 })
  return dir
}

/** Dates the edit ahead, because a browser compares whole seconds. */
function edit(path: string, text: string): void {
  writeFileSync(path, text)
  utimesSync(path, new Date(), new Date(Date.now() + HOUR_MS))
}

async function drop(page: Page, path: string): Promise<void> {
  const { x, y } = (await page.locator('.drop').boundingBox())!
  const session = await page.context().newCDPSession(page)
  const data = { items: [], files: [path], dragOperationsMask: 1 }
  for (const type of ['dragEnter', 'dragOver', 'drop'] as const)
    await session.send('Input.dispatchDragEvent', { type, x: x + 20, y: y + 20, data })
}

async function tabTo(target: Locator): Promise<void> {
  for (let presses = 0; presses < 50; presses++) {
    if (await target.evaluate((element) => element === document.activeElement)) return
    await target.page().keyboard.press('Tab')
  }
  throw new Error(`the keyboard does not reach ${String(target)}`)
}

/** The time limit of a running job, as its provider knows it. */
async function limitAtLab(job: string): Promise<number | undefined> {
  await anna.wait(job, { until: 'running' })
  return (await responseJson(labClient.queue.$get())).jobs.find(({ hosted }) => hosted?.job === job)?.maxTimeMs
}

test(`${NEEDS_BROWSER} a friend runs for free, and with a time limit that allows her estimate`, async (t) => {
  const page = await open(t, 'Run')
  keepRunning(t)
  const form = card(page, 'Your program')
  await form.getByLabel('File', { exact: true }).setInputFiles(textFile('main.py', 'print(1)'))
  await form.getByLabel('GPU').selectOption('RTX4090 24GB')
  await form.getByText('Time limit: 1 d.').waitFor()
  await form.getByLabel('Estimated duration').fill('48')
  await form.getByLabel('Time limit').fill('10')
  await form.getByText('expected to need longer than its time limit').waitFor()
  await form.getByLabel('Time limit').fill('1000')
  await form.getByText('No provider that fits').waitFor()
  await form.getByLabel('Time limit').fill('')
  await form.getByText('Time limit: 3 d.').waitFor()
  await form.getByText('Price: free').waitFor()
  await card(page, 'Notebook').getByText('Price: free').waitFor()
  t.notRegex(await page.locator('main').innerText(), /USD|monthly limit/)
  await look(t, page, 'free')
  await press(form, 'Run')
  const job = await shownJob(page)
  t.is(await limitAtLab(job), 72 * HOUR_MS)
  t.like(await anna.findJob(job), { requested: { gpus: 'RTX4090:24GB' }, prices: [{ highestMicro: 0 }] })
})

test(`${NEEDS_BROWSER} a dropped directory runs with its executables, empty directories and later edits`, async (t) => {
  const page = await open(t, 'Run')
  program = runScript
  const dir = project('exit 1\n')
  await drop(page, dir)
  await page.getByLabel('Command').fill('./run.sh')
  edit(join(dir, 'run.sh'), SCRIPT.replace('#!/bin/sh\n', ''))
  await press(card(page, 'Your program'), 'Run')
  t.like(await ended(anna, await shownJob(page)), { outcome: { cause: 'succeeded' } })
  await page.getByLabel('Log lines').getByText('saved').waitFor()
})

test(`${NEEDS_BROWSER} a picked directory says what the browser hides, and asks to be picked after an edit`, async (t) => {
  const page = await open(t, 'Run')
  program = runScript
  const form = card(page, 'Your program')
  for (const before of ['exit 1\n', '']) {
    const dir = project(before)
    writeFileSync(join(dir, '.gitignore'), '*.pt\n')
    writeFileSync(join(dir, 'checkpoints', 'old.pt'), '')
    await form.getByLabel('Directory').setInputFiles(dir)
    await form.getByRole('alert').waitFor({ state: 'detached' })
    await form.getByText('Your browser hides empty directories').waitFor()
    await form.getByText('not uploaded: checkpoints/old.pt').waitFor()
    await form.getByLabel('Command').fill('./run.sh')
    edit(join(dir, 'run.sh'), SCRIPT)
    await press(form, 'Run')
    t.regex(await form.getByRole('alert').innerText(), /^run\.sh has changed since you chose it/)
    await look(t, page, 'picked')
    await form.getByLabel('Directory').setInputFiles(dir)
  }
  await form.getByRole('alert').waitFor({ state: 'detached' })
  await press(form, 'Run')
  t.like(await ended(anna, await shownJob(page)), { outcome: { cause: 'succeeded' } })
})

test(`${NEEDS_BROWSER} a job is submitted and repeated with a note by keyboard alone, without dry runs`, async (t) => {
  const page = await open(t, 'Run')
  const { keyboard } = page
  const before = anna.jobs().length
  const form = card(page, 'Your program')
  await tabTo(form.getByLabel('File', { exact: true }))
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), keyboard.press('Space')])
  await chooser.setFiles(textFile('main.py', 'print(1)'))
  await form.getByRole('option', { name: 'RTX4090' }).waitFor({ state: 'attached' })
  await tabTo(form.getByLabel('GPU'))
  await keyboard.press('ArrowDown')
  await tabTo(form.getByLabel('Time limit'))
  await keyboard.type('1.5')
  await form.getByText('Time limit: 1 h 30 min.').waitFor()
  await keyboard.press('Enter')
  const first = await shownJob(page)
  await ended(anna, first)

  await tabTo(page.getByRole('button', { name: 'Edit and run again' }))
  await keyboard.press('Enter')
  await tabTo(page.getByRole('dialog').getByLabel('Note'))
  await keyboard.type('a <b>lower</b> rate\n')
  const second = await shownJob(page, first)
  await page.getByText('Note: a <b>lower</b> rate').waitFor()
  await ended(anna, second)
  await look(t, page, 'note')
  t.like((await anna.submission(second)).flags, { gpus: 'rtx4090:24GB', maxTime: '90m' })
  const { jobs } = await anna.listJobs()
  t.deepEqual(
    jobs.slice(0, jobs.length - before).map(({ job }) => job),
    [second, first]
  )
  t.is(readdirSync(join(network.dir, 'anna', 'jobs')).length, jobs.length, 'the quote leaves no files')
})

test(`${NEEDS_BROWSER} a notebook and a fine-tuning get the time limit of their forms`, async (t) => {
  const page = await open(t, 'Run')
  keepRunning(t)
  const notebook = card(page, 'Notebook')
  await notebook.getByLabel('Time limit').fill('3')
  await notebook.getByText('Time limit: 3 h.').waitFor()
  await press(notebook, 'Open a notebook')
  const first = await shownJob(page)
  t.is(await limitAtLab(first), 3 * HOUR_MS)
  await page.getByRole('button', { name: 'Connect to JupyterLab' }).waitFor()
  t.is(await page.getByRole('button', { name: 'run again' }).count(), 0)
  await anna.stop(first)

  await page.getByRole('link', { name: 'Run', exact: true }).click()
  const form = card(page, 'Fine-tune a model')
  const examples = join(home, 'pirate.jsonl')
  const example = '{"prompt": "Hello", "completion": "Ahoy"}\n'
  writeFileSync(examples, example.repeat(12))
  await form.getByText('New fine-tuning').click()
  await form.getByLabel('Model', { exact: true }).fill('lab/tiny')
  await form.getByLabel('Examples').setInputFiles(examples)
  await form.getByLabel('Time limit').fill('30')
  await press(form, 'Show the price')
  await form.getByText('Read 12 examples').waitFor()
  edit(examples, example.repeat(13))
  await press(form, 'Start fine-tuning')
  await form.getByText('pirate.jsonl has changed since you chose it').waitFor()
  await form.getByLabel('Examples').setInputFiles(examples)
  await press(form, 'Show the price')
  for (const text of ['Read 13 examples', 'Price: free', 'Time limit: 1 d 6 h.']) await form.getByText(text).waitFor()
  await press(form, 'Start fine-tuning')
  t.is(await limitAtLab(await shownJob(page)), 30 * HOUR_MS)
})

test(`${NEEDS_BROWSER} a study's trial offers no rerun`, async (t) => {
  const page = await open(t, 'Run')
  const sinceAt = Date.now()
  const space = { lr: { type: 'choice', values: [1, 2] } }
  const study = { name: 'sweep', job: { command: './run.sh' }, space, metric: 'loss', trials: 1 }
  await responseJson(client.run.study.$post({ json: { ...study, folder: project(SCRIPT) } as never }))
  for await (const { event, job = '' } of anna.events({ sinceAt })) {
    if (event !== 'job:ended' || !(await anna.findJob(job)).name.startsWith('sweep')) continue
    const answered = page.waitForResponse(/submission/)
    await page.goto(new URL(`#/jobs/${job}`, page.url()).href)
    await answered
    await page.getByText('made-by.txt').first().waitFor()
    t.is(await page.getByRole('button', { name: 'run again' }).count(), 0)
    break
  }
})

test(`${NEEDS_BROWSER} a model is served from the form, chatted with, and scaled while the list changes`, async (t) => {
  const page = await open(t, 'Services')
  keepRunning(t)
  await page.getByText('No services yet').waitFor()
  await look(t, page, 'no-services')
  const form = card(page, 'Serve a model')
  await form.getByLabel('Model', { exact: true }).fill('lab/tiny')
  await press(form, 'Show the price')
  await form.getByText('Price: free').waitFor()
  await press(form, 'Start serving')
  const service = card(page, 'tiny')
  await service.getByText('Chat with tiny-llm').click()
  const field = service.getByPlaceholder('Ask something')
  const say = async (text: string): Promise<void> => {
    await field.fill(text)
    await press(service, 'Send')
  }
  await say('Hello')
  await service.getByText(WORDS.join('')).waitFor()

  let received: unknown
  const answerWith = (type: string, body: string, status = 200): void => {
    chat = (req, res) =>
      void json(req).then((request) => {
        received = request
        res.writeHead(status, { 'content-type': type }).end(body)
      })
  }
  const event = (content: string): string => JSON.stringify({ choices: [{ delta: { content } }] })
  const failures = [
    [
      'text/event-stream',
      `data: ${event('Half')}\n\ndata: {"error":{"message":"out of memory"}}\n\n`,
      200,
      'out of memory'
    ],
    ['application/json', '{"error":{"message":"too long"}}', 400, 'too long'],
    ['text/html', '<h1>Welcome</h1>', 200, 'the reply has no text']
  ] as const
  for (const [type, body, status, error] of failures) {
    answerWith(type, body, status)
    await say('Lost')
    await service.getByRole('alert').filter({ hasText: error }).waitFor()
    t.is(await field.inputValue(), 'Lost')
  }
  await look(t, page, 'chat')
  answerWith('application/json; charset=utf-8', JSON.stringify({ choices: [{ message: { content: 'Whole' } }] }))
  await say('Plain')
  await service.getByText('Whole').waitFor()
  t.like(received, { messages: ['Hello', WORDS.join(''), 'Plain'].map((content) => ({ content })) })
  await press(service, 'Clear')
  answerWith('text/event-stream', `: comment\r\ndata:${event('Ti')}\r\n\r\ndata:${event('ght')}\r\n\r\n`)
  await say('Anew')
  await service.getByText('Tight').waitFor()
  t.deepEqual((received as { messages: unknown }).messages, [{ role: 'user', content: 'Anew' }])

  const view = async () => await responseJson(client.services[':service'].$get({ param: { service: 'tiny' } }))
  const dialog = page.getByRole('dialog')
  await press(service, 'Scale')
  await dialog.getByRole('textbox').fill('3..1')
  await press(dialog, 'Save')
  await dialog.getByText("'3..1' is not accepted").waitFor()
  await dialog.getByRole('textbox').fill('0..2')
  await responseJson(client.run.model.$post({ json: { model: 'hf:lab/tiny', name: 'other', gpus: '1' } }))
  await card(page, 'other').waitFor()
  await press(dialog, 'Save')
  await service.getByText('autoscaling 0..2').waitFor()
  t.deepEqual((await view()).range, { min: 0, max: 2 })

  await press(service, 'Scale')
  t.is(await dialog.getByRole('textbox').inputValue(), '0..2')
  await dialog.getByRole('textbox').fill('0')
  await dialog.getByText('This ends autoscaling').waitFor()
  await look(t, page, 'scale')
  await responseJson(client.services[':service'].$delete({ param: { service: 'other' } }))
  await card(page, 'other').waitFor({ state: 'detached' })
  await press(dialog, 'Save')
  await service.getByText('resting').waitFor()

  await press(service, 'Scale')
  await responseJson(client.services[':service'].$delete({ param: { service: 'tiny' } }))
  await page.getByText('No services yet').waitFor()
  t.is(await dialog.count(), 0)
})
