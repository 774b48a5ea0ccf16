/** The dashboard follows real programs: a job, studies, a map, a pipeline, and a deputy's work. */
import { rmSync } from 'node:fs'
import ava, { type ExecutionContext } from 'ava'
import type { Locator, Page } from 'playwright-core'
import { browserTest, NEEDS_BROWSER } from '../../node/app/dashboard/_browser-test.ts'
import { card, look, openPage, press, rowsOf, visit } from '../../node/app/dashboard/_views.ts'
import { canRun as canRunNodes, NEEDS as NEEDS_NODES } from '../guarantees/_test.ts'
import { DeputyLab, SMALL_JOB } from './_lab.ts'

const canRun = canRunNodes && browserTest === ava.serial
const test = canRun ? ava.serial : ava.serial.skip
const NEEDS = `${NEEDS_NODES} ${NEEDS_BROWSER}`
/** Well below the minute after which the dashboard reads an ended job's metrics again. */
const AT_ONCE = { timeout: 20_000 }

const JOB = { cpus: 0.1, memory: '700MB', ray: 'none' }
const study = (name: string, command: string): string =>
  JSON.stringify({
    name,
    job: { ...JOB, command },
    space: { rate: { type: 'log', min: 0.1, max: 1 } },
    searcher: 'random',
    metric: 'loss',
    trials: 1
  })
const FILES = {
  'train.py': `
import os, swarm, time
swarm.report(step=1, loss=1)
while not os.path.exists('go'):
    time.sleep(0.1)
for step in range(2, 9):
    time.sleep(0.7)  # Swarm forwards about two reports per second.
    swarm.report(step=step, loss=1 / step)
open('words.csv', 'w').write('text,kind,score\\n' + '"Hello, world",greeting,0.9\\n' * 2000)
`,
  'trial.py': 'import time\nfrom swarm import trial\ntrial.report(1, loss=0.5)\ntime.sleep(600)\n',
  'corpus/rows.txt': 'rows',
  // Work with a named dataset's files stays on the laptop.
  'night/notes.txt': '',
  'silent.yaml': study('silent', 'sleep 600'),
  'search.yaml': study('search', 'python3 trial.py'),
  'steps.yaml': `name: chain\nsteps:\n  one: ${JSON.stringify({ ...JOB, command: 'sleep 600' })}\n`
}

let lab: DeputyLab

ava.before(async () => {
  if (!canRun) return
  lab = new DeputyLab()
  await lab.up({ usesDeputy: false })
  await lab.laptop.write(FILES)
})
ava.after.always(async () => await (lab as DeputyLab | undefined)?.down())

async function openView(t: ExecutionContext, view: string): Promise<Page> {
  const page = await openPage(t, (await lab.laptop.ok('dashboard', '--no-browser')).trim())
  page.setDefaultTimeout(120_000)
  t.teardown(async () => {
    if (!t.passed) t.log(await lab.laptop.ok('ps'))
  })
  await visit(page, view)
  return page
}

async function run(...args: string[]): Promise<string> {
  return (await lab.laptop.ok('run', '-dy', '--wait=5m', ...SMALL_JOB, ...args)).trim()
}

async function stop(page: Page, within: Locator): Promise<void> {
  await press(within, 'Stop')
  await press(page.getByRole('dialog'), 'Stop')
  await within.locator('.state', { hasText: 'stopped' }).waitFor()
}

test(`${NEEDS} a job's page has all its metrics, its tables, and what became of its files`, async (t) => {
  await lab.laptop.ok('data', 'add', 'corpus', 'corpus')
  const page = await openView(t, 'data')
  await page.getByText('No recorded job has sent it').waitFor()
  const job = await run('--data=corpus', '--no-in-place', '--', 'python3', 'train.py')
  await rowsOf(page, 'Providers that had corpus').getByRole('link').click()
  await card(page, 'Metrics').getByText('Data').click()
  await lab.laptop.ok('job', 'exec', job, '--', 'touch', 'go')
  await card(page, 'Files').waitFor()
  const steps = rowsOf(page, 'loss').locator('[data-head=Step]')
  await steps.getByText('8').waitFor(AT_ONCE)
  const watched = await steps.allInnerTexts()
  await page.reload()
  await card(page, 'Metrics').getByText('Data').click()
  t.deepEqual(watched, await steps.allInnerTexts())

  await press(page, 'View words.csv')
  await page.getByText('This is the start of the file: 500 rows').waitFor()
  const cells = await rowsOf(page, 'words.csv').first().getByRole('cell').allInnerTexts()
  t.deepEqual(cells, ['Hello, world', 'greeting', '0.9'])
  await look(t, page, 'table')

  const { view } = await lab.laptop.json<{ view: { output: string } }>('job', 'show', job)
  rmSync(view.output, { recursive: true })
  await page.reload()
  await card(page, 'Files').getByText('was moved or deleted').waitFor()
  await look(t, page, 'deleted')
})

test(`${NEEDS} studies are shown from their start, stop without a warning, and say if they cannot resume`, async (t) => {
  const page = await openView(t, 'studies')
  await lab.laptop.ok('tune', 'silent.yaml', '--detach')
  await card(page, 'silent').getByText('0 of 1 trial').waitFor()
  await stop(page, card(page, 'silent'))
  t.deepEqual(await card(page, 'silent').locator('.notice').allInnerTexts(), [])

  await lab.laptop.ok('tune', 'search.yaml', '--detach')
  await rowsOf(page, 'Trials of search').filter({ hasText: '0.5' }).locator('[data-head=Step]').getByText('1').waitFor()
  await stop(page, card(page, 'search'))
  await press(card(page, 'search'), 'Resume')
  await card(page, 'search').getByText('No trial is left to resume').waitFor()
  await look(t, page, 'studies')
})

test(`${NEEDS} a map is stopped and resumed, and failed pieces make it red`, async (t) => {
  const page = await openView(t, 'studies')
  const map = async (name: string, ...command: string[]) =>
    await lab.laptop.ok('map', '1..2', '--detach', `--name=${name}`, ...SMALL_JOB.slice(0, 3), '--', ...command)
  await map('slow', 'sleep', '60{}')
  await stop(page, card(page, 'slow'))
  t.deepEqual(await card(page, 'slow').locator('.notice').allInnerTexts(), [])
  await press(card(page, 'slow'), 'Resume')
  await stop(page, card(page, 'slow'))

  await map('half', 'test', '{}', '=', '1')
  await card(page, 'half').getByText('1 of 2 pieces, 1 failed').waitFor()
  await card(page, 'half').locator('.state.bad', { hasText: 'completed' }).waitFor()
  await look(t, page, 'maps')
})

test(`${NEEDS} a pipeline is stopped from the list`, async (t) => {
  const page = await openView(t, 'jobs')
  await lab.laptop.ok('run', '-dy', 'steps.yaml')
  const row = rowsOf(page, 'Jobs').filter({ hasText: 'chain' })
  await row.getByText('gpu', { exact: true }).waitFor()
  await look(t, page, 'jobs')
  await stop(page, row)
  t.like(await lab.laptop.json('pipeline', 'show', 'chain'), { state: 'stopped' })
})

test(`${NEEDS} a deputy's job comes into the lists, and leaves them`, async (t) => {
  const page = await openView(t, '')
  await lab.useDeputy(lab.laptop)
  const job = await run('--name=overnight', '--working-dir=night', '--', 'sleep', '600')
  const row = rowsOf(page, 'Your active jobs').filter({ hasText: 'overnight' })
  await row.getByText('running').waitFor()
  t.regex(await row.innerText(), new RegExp(`host\\s+swarm job show ${job}`))
  await look(t, page, 'deputy')
  await lab.laptop.ok('job', 'stop', job)
  await row.waitFor({ state: 'detached' })
  await card(page, 'Your recent jobs').getByText('overnight').waitFor()
})

test(`${NEEDS} after a restart of the node, an open tab says how to get the new address`, async (t) => {
  const page = await openView(t, 'jobs')
  await lab.kill(lab.laptop)
  await lab.start(lab.laptop)
  t.regex(await page.getByRole('alert').first().innerText(), /if it has restarted, run `swarm dashboard`/)
})
