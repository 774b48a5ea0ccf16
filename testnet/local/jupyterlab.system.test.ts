/**
 * The real JupyterLab in a real browser, as a person uses it: it goes on elsewhere when its provider is lost, and ends when
 * nobody uses it.
 */
import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { type Browser, chromium } from 'playwright-core'
import { DOWNLOAD_MS, downloadWheels } from '../../node/lease/environment/_downloads.ts'
import { keptEnvironments } from '../../node/lease/environment/_kept.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, PATIENT_FLAGS, Stage, test as it } from './_stage.ts'
import { inNamespace } from './process.ts'

const CHROMIUM = process.env['CHROMIUM'] ?? '/usr/bin/chromium'
const isMissing = !existsSync(CHROMIUM) || NEEDS.includes(':')
const withBrowser = isMissing ? test.skip : it

let folder = ''
let stage: Stage
let browser: Browser
test.before(async (t) => {
  if (isMissing) return
  t.timeout(DOWNLOAD_MS)
  folder = mkdtempSync(join(tmpdir(), 'swarm-jupyterlab-test-'))
  const packages = await keptEnvironments('jupyterlab', await downloadWheels('jupyterlab>=4.4,<5'))
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 47, memoryMib: 4000, env: () => packages })
  // The node listens on the loopback of its own namespace, so the browser runs there too.
  const executablePath = join(folder, 'chromium')
  writeFileSync(
    executablePath,
    `#!/bin/sh\nexec ${inNamespace(stage.requester.namespace, [CHROMIUM]).join(' ')} "$@"\n`
  )
  chmodSync(executablePath, 0o755)
  browser = await chromium.launch({ executablePath, args: ['--no-sandbox'], timeout: TIMEOUT_MS })
})
test.after.always(async () => {
  await (browser as Browser | undefined)?.close()
  await (stage as Stage | undefined)?.down()
  if (folder !== '') rmSync(folder, { recursive: true, force: true })
})

/** The notebook is larger than this as soon as it has the output of its cell. */
const OUTPUT_BYTES = 50_000
/** Longer than a busy machine takes to load the page, during which JupyterLab counts as idle. */
const IDLE = '45s'
/** JupyterLab drops a cell that is run before this. */
const KERNEL_READY = 'text=(ipykernel) | Idle'

/** Whether a copy lists the notebook with its output. A file's bytes can be copied before the list that makes them count. */
function listsOutput(copy: string): boolean {
  const { stdout } = spawnSync('grep', ['-rhoP', '"size": ?\\K\\d+', join(copy, 'objects')], { encoding: 'utf8' })
  return stdout.split('\n').some((size) => Number(size) > OUTPUT_BYTES)
}

withBrowser(
  `${NEEDS} [needs Chromium] JupyterLab goes on elsewhere with what was typed, and ends when nobody uses it`,
  async (t) => {
    t.timeout(10 * TIMEOUT_MS)
    const { requester, testnet } = stage
    const output = stage.output()
    const places = ['--working-dir', stage.folder('x = 1'), '--output', output]
    const flags = ['--no-browser', '--idle', IDLE, '--ray', 'none', '--memory', '1500MB', ...PATIENT_FLAGS, ...places]
    const notebook = stage.start(requester, ['notebook', ...flags])
    // First the environment is built, and then JupyterLab starts.
    await notebook.waitFor('stderr', /the program runs on/)
    await notebook.waitFor('stdout', /^http.*\n/m)
    const job = await notebook.job()

    const page = await browser.newPage()
    page.setDefaultTimeout(TIMEOUT_MS)
    await page.goto(notebook.stdout.trim())
    await page.click('.jp-LauncherCard[data-category="Notebook"]')
    const cell = page.locator('.jp-Notebook .cm-content').first()
    await page.waitForSelector(KERNEL_READY)
    await cell.click()
    await page.keyboard.type(`print("it is", 6 * 7, "." * ${OUTPUT_BYTES})`)
    await page.keyboard.press('Shift+Enter')
    await page.waitForSelector('.jp-OutputArea-output >> text=it is 42')
    // Nobody saves: JupyterLab does so by itself.
    const isCopied = ({ event, bytes }: { event: string; bytes?: unknown }): boolean =>
      event === 'storage:copied' && Number(bytes) > OUTPUT_BYTES && listsOutput(join(requester.dataDir, 'saved', job))
    await stage.event(requester, isCopied, 'a copy of the notebook')

    const { members } = await stage.view(requester, job)
    await testnet.kill(stage.byPeer(members[0]?.peer))
    await notebook.waitFor('stderr', /the notebook resumed there with your files/)
    // Until JupyterLab listens again, the page says so and asks again.
    await page.reload()
    await page.waitForSelector('.jp-OutputArea-output >> text=it is 42')
    await page.waitForSelector(KERNEL_READY)
    await cell.click()
    await page.keyboard.press('Control+End')
    await page.keyboard.type('; print("again", 6 * 7 + 1)')
    await page.keyboard.press('Shift+Enter')
    await page.waitForSelector('.jp-OutputArea-output >> text=again 43')

    await page.close()
    const { code, stderr } = await notebook.ended
    t.is(code, 0, stderr)
    const { members: last } = await stage.view(requester, job)
    // The last autosave may have come while the cell ran again and had no output.
    t.true(readFileSync(join(output, last[0]?.name ?? '', 'Untitled.ipynb'), 'utf8').includes('6 * 7'))
  }
)
