/** The dashboard of a confined node, which sees no directory of its owner unless it was granted. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import ava from 'ava'
import { chromium } from 'playwright-core'
import { defaultDataDir } from '../../core/config/paths.ts'
import { testHub } from '../../files/models/_hub.ts'
import { findEnvironment } from '../../lease/environment/environment.ts'
import { confinementProblem } from '../../machine/privileged/monitor/support.ts'
import { makePlace, start, swarm } from '../cli/_harness.ts'
import { responseJson, apiClient } from '../http/client.ts'
import { browserTest, NEEDS_BROWSER } from './_browser-test.ts'
import { LAUNCH } from './_shown-dashboard.ts'

const WAIT_MS = 60_000
const ALONE = ['--no-mdns', '--no-public-dht', '--no-map-ports', '--listen', '/ip4/127.0.0.1/tcp/0']
const NEEDS = `[needs root, ID-mapped mounts, Ray] ${NEEDS_BROWSER}`
const canConfine = (await confinementProblem(tmpdir())) === undefined && (await findEnvironment()) !== undefined
const test = canConfine ? browserTest : ava.serial.skip

test(`${NEEDS} the forms work, and Run again names the grant that it needs`, async (t) => {
  t.timeout(5 * WAIT_MS)
  const place = makePlace(t)
  const home = join(place.dir, 'home')
  mkdirSync(home)
  const options = { cwd: place.workDir, env: { ...place.env, HOME: home, XDG_DATA_HOME: dirname(defaultDataDir()) } }
  const files = { 'config.json': Buffer.from('{"model_type": "llama"}'), 'model.safetensors': Buffer.alloc(2048) }
  const hub = await testHub({ 'lab/tiny': { commit: 'a'.repeat(40), files } })
  t.teardown(() => hub.close())
  const monitor = start(['start', '--confine', '--model-hub', hub.url, ...ALONE], options)
  t.teardown(async () => {
    monitor.kill('SIGTERM')
    await monitor.ended
  })
  await monitor.printed('stderr', /running;/)
  const browser = await chromium.launch(LAUNCH)
  t.teardown(async () => await browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(WAIT_MS)
  await page.goto((await swarm(['dashboard', '--no-browser'], options)).stdout.trim())

  const again = page.getByRole('button', { name: 'Run again', exact: true })
  /** Presses a button, and resolves with the job that it has started. */
  const submit = async (name: string): Promise<string> => {
    const answered = page.waitForResponse(/\/(run|again)$/)
    await page.getByRole('button', { name, exact: true }).click()
    const response = await answered
    t.is(response.status(), 201, await response.text())
    const { job } = (await response.json()) as { job: string }
    await page.getByText(job, { exact: true }).waitFor()
    await page.getByText('Ended: succeeded').waitFor()
    return job
  }
  await page.getByRole('link', { name: 'Run', exact: true }).click()
  const program = { name: 'main.py', mimeType: 'text/plain', buffer: Buffer.from('open("out.txt", "w").write("done")') }
  await page.getByLabel('File', { exact: true }).setInputFiles(program)
  const jobs = [await submit('Run'), await submit('Run again')]
  for (const job of jobs) t.is((await swarm(['job', 'wait', job], options)).code, 0)
  const results = globSync(join(home, 'swarm-results/**/out.txt'))
  t.deepEqual(
    results.map((file) => readFileSync(file, 'utf8')),
    ['done', 'done']
  )

  const { stdout } = await swarm(['run', '--detach', '--', 'python', 'train.py'], options)
  await page.goto(new URL(`#/jobs/${stdout.trim()}`, page.url()).href)
  await page.getByText(stdout.trim(), { exact: true }).waitFor()
  await again.click()
  const [, command = ''] = /`sudo swarm (.*?)`/.exec(await page.getByRole('alert').innerText()) ?? []
  t.is(command, `grant add ${place.workDir}`)
  t.is((await swarm(command.split(' '), options)).code, 0)
  await submit('Run again')

  // Nobody has a GPU, so neither of these installs anything.
  const client = apiClient(join(place.dataDir, 'swarm.sock'))
  const model = { model: 'hf:lab/tiny', gpus: 'h100' }
  t.like(await responseJson(client.run.model.$post({ json: model })), { name: 'tiny' })
  const { upload } = await responseJson(client.uploads.$post())
  writeFileSync(join(place.dataDir, 'uploads', upload, 'a.csv'), 'prompt,completion\nHello,Ahoy\n')
  const training = { param: { upload }, json: { ...model, file: 'a.csv' } }
  t.regex((await responseJson(client.uploads[':upload'].finetune.$post(training))).job, /^j-/)
})
