/** The list of a lab with 200 machines, in the terminal and in a browser. Three of them are real nodes on loopback. */
import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { chromium } from 'playwright-core'
import { makePlace, start, swarm } from '../../node/app/cli/_harness.ts'
import { browserTest, NEEDS_BROWSER } from '../../node/app/dashboard/_browser-test.ts'
import { LAUNCH } from '../../node/app/dashboard/_shown-dashboard.ts'
import { HOSTILE } from '../../node/app/dashboard/_shown-node.ts'
import { saveNetworkSecret, networkFingerprintOf, newSecret } from '../../node/core/networks/networks.ts'
import { HOUR_MS } from '../../node/core/text/duration.ts'
import { createIdentity, loadOrCreateIdentity } from '../../node/network/p2p/identity.ts'
import { missingCommits, unpackRelease } from './_releases.ts'

const test = missingCommits.length === 0 ? browserTest : ava.skip
const SECRET = newSecret()
const HOSTILE_NAMES = [HOSTILE, '\u001b[2J\u001b]0;taken\u0007red\nsecond line', '\u202eevil', 'W'.repeat(200)]
const OFFLINE = 197

async function startNode(
  t: ExecutionContext,
  name: string,
  more: { bootstrap?: string; clone?: string; file?: object }
) {
  const { dataDir, workDir, env } = makePlace(t)
  loadOrCreateIdentity(join(dataDir, 'identity.key'))
  saveNetworkSecret(dataDir, 'lab', { secret: SECRET, addresses: [] })
  const config = { network: 'lab', profile: 'testnet', name, offer: false, bootstrap: more.bootstrap }
  writeFileSync(join(dataDir, 'config.json'), JSON.stringify(config))
  if (more.file !== undefined) writeFileSync(join(dataDir, 'machines.json'), JSON.stringify(more.file))
  const offline = { SWARM_MDNS: 'false', SWARM_MAP_PORTS: 'false', SWARM_PUBLIC_DHT: 'false' }
  const at = { cwd: workDir, env: { ...env, ...offline, SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0' } }
  const node = start(['start'], more.clone === undefined ? at : { ...at, clone: more.clone })
  t.teardown(async () => {
    node.kill('SIGTERM')
    await node.ended
  })
  await node.printed('stderr', /running; Ctrl\+C stops it/)
  return async (...args: string[]) => await swarm(args, at)
}

function offlineMachines(): object {
  const entries = Array.from({ length: OFFLINE }, (_, at) => {
    const name = HOSTILE_NAMES[at] ?? `ws-${at}`
    const units = [{ model: HOSTILE_NAMES[at] ?? 'rtx4090', memoryGb: 24, claimed: false }]
    const report = { name, version: HOSTILE_NAMES[at] ?? '99.0.0', units, warnings: [] }
    return [createIdentity().peer, { lastContactAt: Date.now() - 3 * HOUR_MS, report }] as const
  })
  return { network: `lab@${networkFingerprintOf({ secret: SECRET })}`, machines: Object.fromEntries(entries) }
}

test(`${NEEDS_BROWSER} [needs git history] 200 machines, hostile names and a node of 0.8.0 are listed`, async (t) => {
  const admin = await startNode(t, 'admin', { file: offlineMachines() })
  const [bootstrap = ''] = (JSON.parse((await admin('status', '--json')).stdout) as { addrs: string[] }).addrs
  await startNode(t, 'laptop', { bootstrap })
  await startNode(t, 'old', { bootstrap, clone: resolve(await unpackRelease(t, '0.8.0'), '../../../..') })

  const browser = await chromium.launch(LAUNCH)
  t.teardown(async () => await browser.close())
  const page = await browser.newPage({ viewport: { width: 1300, height: 900 } })
  page.setDefaultTimeout(90_000)
  const faults: string[] = []
  page.on('pageerror', ({ message }) => faults.push(message))
  await page.goto((JSON.parse((await admin('dashboard', '--json', '--no-browser')).stdout) as { url: string }).url)
  await page.getByRole('link', { name: 'Machines' }).first().click()
  await page.getByText(`200 machines: 3 online, ${OFFLINE} offline.`).waitFor()
  t.is(await page.locator('tbody tr').count(), 200)
  t.is(await page.locator('main img, main script').count(), 0)
  t.is(await page.getByRole('link', { name: HOSTILE }).count(), 1)
  await page.setViewportSize({ width: 390, height: 800 })
  t.is(await page.evaluate(() => document.documentElement.scrollWidth), 390)

  await page.setViewportSize({ width: 1300, height: 900 })
  await page.getByLabel('Search').fill('outdated')
  t.regex(await page.locator('tbody').innerText(), /not a provider\s+outdated.*swarm update\s+now\s+0\.8\.0/)
  await page.getByLabel('Search').fill('ws-100')
  await page.getByRole('link', { name: 'ws-100' }).click()
  await page.getByRole('button', { name: 'Forget' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Forget' }).click()
  await page.getByText('199 machines').waitFor()
  t.deepEqual(faults, [])

  const { stdout } = await admin('machines')
  t.regex(stdout, /^old +member +not a provider(?=.*0\.8\.0).*outdated.*swarm update/m)
  t.is(stdout.trimEnd().split('\n').length, 1 + 199)
  t.false(['\u001b', '\u0007', '\u202e'].some((character) => stdout.includes(character)))
  t.regex(stdout, /^ws-7 +member +offline +3 h (\d+ min )?ago +99\.0\.0 +RTX4090 24GB$/m)
  t.regex((await admin('machines', 'laptop')).stdout, /^state +not a provider$/m)
  t.like(await admin('machines', 'nobody'), { code: 2, stdout: '' })
})
