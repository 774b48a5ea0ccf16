/** The clients and the dashboard warn of strangers, and pass on `only` and `forget`. */
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { chromium } from 'playwright-core'
import { clientPath } from '../../python/_client-path.ts'
import { besideStranger } from '../cli/_stranger.ts'
import { browserTest, NEEDS_BROWSER } from '../dashboard/_browser-test.ts'
import { LAUNCH } from '../dashboard/_shown-dashboard.ts'
import { connect } from './connect.ts'

const PRIVATE = { only: 'mine', needs: { forget: true } }

test('the TypeScript client warns once, and restricts jobs, maps, studies and services', async (t) => {
  const { dataDir, cwd, sentAs } = await besideStranger(t)
  const notes: string[] = []
  const swarm = await connect({ dataDir, start: false, onNote: (note) => notes.push(note) })
  const open = { command: 'python train.py', workingDir: cwd, env: { TOKEN: 'canary' } }
  const job = { ...open, only: 'mine', forget: true }
  const named = (name: string): { name: string; output: string } => ({ name, output: join(cwd, '..', name) })
  await swarm.run({ ...job, ...named('ran') })
  await swarm.map({ inputs: ['1..2'], job: { ...job, ...named('mapped') } })
  await swarm.tune({
    ...named('studied'),
    job,
    metric: 'loss',
    searcher: 'random',
    mode: 'min',
    trials: 1,
    space: { x: { type: 'choice', values: [1] } }
  })
  await swarm.serve({ name: 'served', job })
  for (const name of ['ran', 'mapped', 'studied', 'served']) t.like(await sentAs(name), PRIVATE, name)
  t.notRegex(notes.join(), /strangers/)
  for (const name of ['a', 'b']) await swarm.run({ ...open, ...named(name) })
  t.is(notes.filter((note) => /strangers may .*\(TOKEN\).*only:/.test(note)).length, 1)
})

const PYTHON = `
import os, swarm
private = dict(only="mine", forget=True, env={"HIDDEN": "x"}, requirements="none")
def double(x): return 2 * x
swarm.start("train.py", name="ran", **private)
swarm.job(name="called", **private)(double).start(1)
mapped = swarm.map(double, [1], name="mapped", **private)
swarm.job(double).start(1)
for _ in range(2): swarm.start("train.py", env={"TOKEN": "canary"})
os._exit(0)
`

test('the Python client warns once, and restricts programs, calls and maps', async (t) => {
  const { cwd, env, sentAs, write } = await besideStranger(t)
  write('main.py', PYTHON)
  const { stderr } = await execa('python3', ['-B', 'main.py'], { cwd, env: { ...env, PYTHONPATH: await clientPath() } })
  t.deepEqual(stderr.match(/strangers.*only=/g), [
    'strangers may receive and read your variables (TOKEN); choose with only='
  ])
  for (const name of ['ran', 'called', 'mapped']) t.like(await sentAs(name), PRIVATE, name)
})

browserTest(`${NEEDS_BROWSER} both run forms of the dashboard restrict their jobs`, async (t) => {
  const { node, dataDir, cwd, sentAs } = await besideStranger(t)
  // Results of the dashboard would go to the real home directory.
  const { submit } = node
  node.submit = async (job) => await submit({ ...job, output: join(cwd, job.name) })
  const { url } = await (await connect({ dataDir, start: false })).call('POST /v1/dashboard')
  const browser = await chromium.launch(LAUNCH)
  t.teardown(async () => await browser.close())
  const page = await browser.newPage()
  await page.goto(url)
  for (const [at, name] of ['train', 'notebook'].entries()) {
    await page.locator('a[href="#/run"]').first().click()
    await page.getByLabel('File', { exact: true }).setInputFiles(join(cwd, 'train.py'))
    await page.getByLabel('Command').waitFor()
    const form = page.locator('form.run:visible').nth(at)
    await form.getByText('Default: anyone, including strangers').waitFor()
    await form.getByLabel('Allowed providers').fill('mine')
    await form.getByRole('checkbox').check()
    await form.getByRole('button').click()
    t.like(await sentAs(name), PRIVATE)
    if (at === 0) await page.getByRole('cell', { name: 'mine', exact: true }).waitFor()
  }
})
