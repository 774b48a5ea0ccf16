/** The page of a real node in a real browser: a job as its user sees it, and a provider that is killed meanwhile. */
import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { type Browser, chromium } from 'playwright-core'
import { HOSTILE } from '../../node/app/dashboard/_shown-node.ts'
import { CHROMIUM, LAUNCH } from '../../node/app/dashboard/_shown-dashboard.ts'
import { browserTest, NEEDS_BROWSER } from '../../node/app/dashboard/_browser-test.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { inNamespace } from './process.ts'

const canRun = it === ava.serial && browserTest === ava.serial
const test = canRun ? ava.serial : ava.serial.skip

let stage: Stage
let browser: Browser
ava.before(async () => {
  if (!canRun) return
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 36 })
  // The page is on the loopback of the node's own namespace, so the browser runs there too.
  const executablePath = join(stage.dir, 'chromium')
  const words = inNamespace(stage.requester.namespace, [CHROMIUM])
  writeFileSync(executablePath, `#!/bin/sh\nexec ${words.join(' ')} "$@"\n`)
  chmodSync(executablePath, 0o755)
  browser = await chromium.launch({ ...LAUNCH, executablePath, timeout: TIMEOUT_MS })
})
ava.after.always(async () => {
  await (browser as Browser | undefined)?.close()
  await (stage as Stage | undefined)?.down()
})

const PROGRAM = `
import swarm, sys, time
print(${JSON.stringify(HOSTILE)}, flush=True)
for step in range(100000):
    swarm.report(step=step, loss=1 / (step + 1))
    time.sleep(0.5)
`

test(`${NEEDS} ${NEEDS_BROWSER} the page follows a job, says that a provider was killed, and stops and repeats the job`, async (t) => {
  const { requester } = stage
  const flags = ['--detach', '--nodes', '2', '--min-nodes', '1', '--per-node', '--name', 'look']
  const { stdout } = await stage.swarm(requester, ...stage.program(PROGRAM, flags))
  const job = stdout.trim()
  await stage.waitForProgram(requester, job)

  const page = await browser.newPage()
  page.setDefaultTimeout(TIMEOUT_MS)
  const { stdout: address } = await stage.swarm(requester, 'dashboard', '--no-browser')
  await page.goto(address.trim())
  await page.getByRole('link', { name: 'Jobs', exact: true }).click()
  await page.getByRole('link', { name: 'look' }).click()
  await page.getByRole('heading', { name: 'Metrics' }).waitFor()
  await page.getByText(HOSTILE).first().waitFor()
  t.is(await page.locator('main img').count(), 0)

  const { members } = await stage.view(requester, job)
  const [killed] = members
  await stage.testnet.kill(stage.byPeer(killed?.peer))
  const killedAt = Date.now()
  await page
    .getByText(new RegExp(`lost.*${killed?.name}|${killed?.name}.*lost`, 'i'))
    .first()
    .waitFor()
  t.log(`the page said so after ${((Date.now() - killedAt) / 1000).toFixed(1)} s`)

  await page.getByRole('button', { name: 'Stop look' }).click()
  await page.getByRole('button', { name: 'Stop job' }).click()
  await page.getByRole('button', { name: 'Run again', exact: true }).click()
  await page.waitForFunction((before) => /j-\w+$/.test(location.hash) && !location.hash.endsWith(before), job)
  const again = new URL(page.url()).hash.replace('#/jobs/', '')
  t.is((await stage.view(requester, again)).name, 'look')
  await stage.swarm(requester, 'job', 'stop', again)
})

test(`${NEEDS} ${NEEDS_BROWSER} a folder that is chosen in the browser runs on another machine, without what stays here`, async (t) => {
  const { requester } = stage
  const folder = stage.folder('import os; print("found", sorted(os.listdir(".")), flush=True)')
  writeFileSync(join(folder, '.env'), 'TOKEN=secret')
  const page = await browser.newPage()
  page.setDefaultTimeout(TIMEOUT_MS)
  const { stdout: address } = await stage.swarm(requester, 'dashboard', '--no-browser')
  await page.goto(address.trim())
  await page.getByRole('link', { name: 'Run' }).click()
  await page.getByLabel('Directory').setInputFiles(folder)
  await page.getByText('may contain secrets: .env').waitFor()
  await page.getByRole('button', { name: 'Run' }).click()
  t.regex(await page.getByText(/^found \[/).innerText(), /^found \['main\.py'\]/)
  await page.getByText('Program finished').waitFor()
})

/** `testnet/scalars` has the real libraries. */
const TRAINER = `
import importlib, os, signal, sys, time
from types import SimpleNamespace as Of
os.mkdir("transformers")
with open("transformers/trainer_callback.py", "w") as file:
    file.write("class CallbackHandler:\\n    def on_log(*_): pass")
importlib.invalidate_caches()
handler = importlib.import_module("transformers" + ".trainer_callback").CallbackHandler()
def log(step, **logs):
    handler.on_log(Of(output_dir="out"), Of(is_world_process_zero=True, global_step=step), None, logs)
signal.signal(signal.SIGTERM, lambda *_: sys.exit(log(9, loss=0.125)))
log(50, loss=7)
log(1, loss=0.5, accuracy=float("nan"))
log(2, loss=0.25)
`

test(`${NEEDS} ${NEEDS_BROWSER} logged scalars and errors are shown, and plans are not listed`, async (t) => {
  const { requester } = stage
  const run = async (name: string, end: string, ...flags: string[]) =>
    await stage.swarm(requester, ...stage.program(TRAINER + end, ['--name', name, ...flags]))
  t.regex((await run('short', 'raise KeyError(7)')).stderr, /step 2 {2}loss 0.25 \| step 1 {2}accuracy NaN/)
  t.notRegex((await run('off', '', '--env', 'SWARM_SCALARS=0')).stderr, /loss 0/)
  await run('only-a-plan', '', '--dry-run')
  const job = (await run('long', 'time.sleep(3600)', '--detach')).stdout.trim()

  const page = await browser.newPage()
  page.setDefaultTimeout(TIMEOUT_MS)
  await page.goto((await stage.swarm(requester, 'dashboard', '--no-browser')).stdout.trim())
  await page.getByLabel('Your active jobs').getByText('step 2 loss 0.25').waitFor()
  await page.getByRole('link', { name: 'View all' }).click()
  await page.getByText('KeyError: 7').waitFor()
  t.is(await page.getByText('only-a-plan').count(), 0)
  await page.getByRole('link', { name: 'long' }).click()
  await page.getByText('1 provider with no GPU, 1 core and 0.8 GB of memory').waitFor()
  await stage.swarm(requester, 'job', 'stop', job)
  await page.locator('figcaption', { hasText: /loss\s*0.125/ }).waitFor()
})
