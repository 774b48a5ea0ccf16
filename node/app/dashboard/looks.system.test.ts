/** Each view of the page in a real browser: full and empty, light and dark, wide and narrow, and with hostile names. */
import { createRequire } from 'node:module'
import { readFileSync } from 'node:fs'
import ava, { type ExecutionContext } from 'ava'
import { type Browser, chromium, type Page } from 'playwright-core'
import { createNodeDouble } from '../http/_node-double.ts'
import { createShownNode, HOSTILE } from './_shown-node.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import { LAUNCH, showPage, VIEWS } from './_shown-dashboard.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core'), 'utf8')
const WIDE = { width: 1280, height: 860 }
const NARROW = { width: 360, height: 740 }

interface Fault {
  id: string
  nodes: Array<{ html: string; failureSummary: string }>
}

let browser: Browser | undefined
ava.after.always(async () => await browser?.close())

async function open(
  t: ExecutionContext,
  node = createShownNode(),
  isEmpty = false,
  colorScheme: 'light' | 'dark' = 'light'
) {
  browser ??= await chromium.launch(LAUNCH)
  const shown = await showPage(node, isEmpty)
  const context = await browser.newContext({ colorScheme, viewport: WIDE })
  const page = await context.newPage()
  const faults: string[] = []
  page.on('pageerror', ({ message }) => faults.push(message))
  page.on('console', (message) => (message.type() === 'error' ? faults.push(message.text()) : undefined))
  t.teardown(async () => {
    await context.close()
    await shown.close()
  })
  await page.goto(await shown.newUrl())
  await page.waitForSelector('main h1')
  return { page, faults }
}

async function go(page: Page, view: string): Promise<void> {
  await page.evaluate((place) => {
    location.hash = `#/${place}`
  }, view)
  await page.waitForSelector('main h1')
  await page.waitForLoadState('networkidle')
}

/** What axe finds, as a person has to mend it. */
async function accessibilityFaults(page: Page): Promise<string[]> {
  await page.evaluate(AXE)
  const violations = await page.evaluate(async () => {
    const { axe } = globalThis as unknown as { axe: { run: () => Promise<{ violations: Fault[] }> } }
    return (await axe.run()).violations
  })
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${html}\n${failureSummary}`)
  )
}

for (const colours of ['light', 'dark'] as const)
  test(`${NEEDS_BROWSER} all views can be used by everybody, in ${colours} colours and on a phone`, async (t) => {
    const { page, faults } = await open(t, createShownNode(), false, colours)
    for (const view of VIEWS) {
      await page.setViewportSize(WIDE)
      await go(page, view)
      faults.push(...(await accessibilityFaults(page)))
      await page.setViewportSize(NARROW)
      // Pictures take their new size a moment later.
      const isNarrow = async (): Promise<unknown> =>
        await page.waitForFunction((width) => document.documentElement.scrollWidth === width, NARROW.width)
      await t.notThrowsAsync(isNarrow, `#/${view} is wider than a phone`)
    }
    t.deepEqual(faults, [])
  })

test(`${NEEDS_BROWSER} a node with nothing to show says what to do`, async (t) => {
  const { page, faults } = await open(t, createNodeDouble(), true)
  for (const view of ['', 'jobs', 'queue', 'studies', 'services', 'machines', 'network']) {
    await go(page, view)
    const isTold = async (): Promise<void> => await page.locator('.empty').first().waitFor()
    await t.notThrowsAsync(isTold, `#/${view}`)
    faults.push(...(await accessibilityFaults(page)))
  }
  t.deepEqual(faults, [])
})

test(`${NEEDS_BROWSER} before a run, the form says how long it will take and what it costs`, async (t) => {
  const node = createShownNode()
  node.quote = async () => [{ lowestMicro: 100_000, highestMicro: 300_000 }]
  node.state.forecast = { run: { ms: 7_200_000, leastMs: 5_400_000, mostMs: 9_000_000 }, startMs: 4000 }
  const { page, faults } = await open(t, node)
  await go(page, 'run')
  const file = { name: 'train.py', mimeType: 'text/plain', buffer: Buffer.from('print(1)') }
  await page.getByLabel('File', { exact: true }).setInputFiles(file)
  const answered = page.waitForResponse((answer) => answer.request().postData()?.includes('h100') === true)
  await page.getByLabel('GPU').first().selectOption('H100 80GB')
  await answered
  await page.getByText('Expected time: 2 h (90 min to 3 h), starts in 4 s.').waitFor()
  await page.getByText('In 2 h, it costs up to about 0.6 credits').waitFor()
  t.deepEqual(node.calls.findLast(([name]) => name === 'forecast')?.[1], {
    command: ['python', 'train.py'],
    gpu: 'h100',
    gpus: 1,
    nodes: 1,
    bytes: 8
  })
  await page.getByLabel('Command').fill('python train.py > out.txt')
  await page.getByRole('button', { name: 'Run', exact: true }).click()
  await page.getByRole('alert').filter({ hasText: 'needs a shell' }).waitFor()
  faults.push(...(await accessibilityFaults(page)))
  t.deepEqual(faults, [])
})

test(`${NEEDS_BROWSER} after a run from the form, the job's page names what was left out`, async (t) => {
  const { page } = await open(t)
  const archive = { leftOut: ['setup.py: Swarm does not read its dependencies'] }
  const json = { upload: 'u', job: 'j-0000000000000000', archive }
  await page.route(/\/uploads/, async (route) => await route.fulfill({ status: 201, json }))
  await go(page, 'run')
  const file = { name: 'train.py', mimeType: 'text/plain', buffer: Buffer.from('import numpy') }
  await page.getByLabel('File', { exact: true }).setInputFiles(file)
  const submitted = page.waitForRequest(/\/uploads\/u\/run/)
  await page.getByRole('button', { name: 'Run', exact: true }).click()
  t.like(JSON.parse((await submitted).postData() ?? ''), { flags: { wait: '12h' } })
  t.is(await page.getByText(/^Left out/).innerText(), 'Left out setup.py: Swarm does not read its dependencies')
})

test(`${NEEDS_BROWSER} what peers write is text`, async (t) => {
  const { page, faults } = await open(t, createShownNode({ theirText: HOSTILE }))
  for (const [view, places] of [
    ['', 1],
    ['jobs/j-0000000000000000', 2],
    ['machines/tower', 2],
    ['network', 1]
  ] as const) {
    await go(page, view)
    await page.getByText(HOSTILE).first().waitFor()
    t.true((await page.getByText(HOSTILE).count()) >= places)
    t.is(await page.locator('main img, main script, main iframe').count(), 0)
  }
  t.notRegex(await page.title(), /taken/)
  t.deepEqual(faults, [])
})

test(`${NEEDS_BROWSER} everything works by keyboard`, async (t) => {
  const node = createShownNode()
  const { page } = await open(t, node)
  const focused = async (): Promise<string> => await page.evaluate(() => document.activeElement?.textContent ?? '')
  const tabTo = async (text: RegExp): Promise<void> => {
    for (let presses = 0; presses < 80 && !text.test(await focused()); presses++) await page.keyboard.press('Tab')
    t.regex(await focused(), text)
  }
  await tabTo(/^Pause$/)
  await page.keyboard.press('Enter')
  await page.waitForFunction(() => Boolean(document.activeElement?.closest('dialog[open]')))
  await page.keyboard.press('ArrowDown')
  await page.keyboard.press('Enter')
  await page.getByRole('button', { name: 'Resume' }).waitFor()
  t.deepEqual(
    node.calls.find(([name]) => name === 'pauseProvider'),
    ['pauseProvider', { forMs: 3 * 3_600_000, now: false }]
  )
  await tabTo(/^Resume$/)
  await page.keyboard.press('Enter')
  await page.getByRole('button', { name: 'Pause' }).waitFor()
  await page.evaluate(() => (document.activeElement as HTMLElement).blur())
  await tabTo(/^Jobs$/)
  await page.keyboard.press('Enter')
  await page.getByRole('heading', { name: 'Jobs', level: 1 }).waitFor()
  await tabTo(/^train-vit$/)
  await page.keyboard.press('Enter')
  await page.getByRole('heading', { name: 'Timeline' }).waitFor()
  t.pass()
})

test(`${NEEDS_BROWSER} a job shows compute against communication for each provider`, async (t) => {
  const { page } = await open(t)
  await go(page, 'jobs/j-0000000000000000')
  const table = await page.getByRole('region', { name: 'Step times' }).innerText()
  t.regex(table, /amber-newt\s+10\s+0.50 s\s+3.40 s \(87 %\)\s+13.0 MB\s+calm-otter\s+10\s+0.90 s/)
  t.regex(await page.getByText('mostly waits for the network').innerText(), /waits 3.00 s of 3.90 s/)
})

test(`${NEEDS_BROWSER} the queue shows who holds, who waits, and which time limit would start now`, async (t) => {
  const { page, faults } = await open(t, createShownNode({ theirText: HOSTILE }))
  await go(page, 'queue')
  await page.getByText('17 jobs running, 40 waiting. Your next job is expected to start in 5 h').waitFor()
  await page.getByText(/ablation would start now with --max-time/).waitFor()
  const firstInLine = page.getByRole('region', { name: 'Waiting jobs' }).getByRole('row').nth(1)
  t.regex(await firstInLine.innerText(), /anonymous\s+8\s+tower, rack\s+reserved\s+12 h.*\s+in 3 h/)
  const reservations = page.locator('.lanes .reserved')
  t.is(await reservations.count(), 2)
  t.is(await page.locator('main img, main script, main iframe').count(), 0)
  faults.push(...(await accessibilityFaults(page)))
  await page.getByLabel('Time span').selectOption('2 hours')
  await reservations.first().waitFor({ state: 'detached' })
  t.deepEqual(faults, [])
})

test(`${NEEDS_BROWSER} earnings are shown by month, and a price keeps its currency when it is edited`, async (t) => {
  const node = createShownNode()
  Object.assign(node.state.status.provider.settings, { priceMicroPerGpuHour: 400_000, currency: 'USD' })
  const { page, faults } = await open(t, node)
  const row = page.getByRole('region', { name: 'Earnings by month' }).getByRole('row').nth(1)
  t.regex(await row.innerText(), /2026-12\s+96 h\s+12 h\s+31.20 USD\s+1.80 USD\s+12.00 USD\s+1.80 USD\s+18.40 USD/)
  await page.getByText('anna owes you 10.20 USD').waitFor()
  await page.getByText('0.40 USD per hour, free for friends').waitFor()
  await page.getByRole('button', { name: /Change.*the price/ }).click()
  const field = page.getByLabel('Price per GPU hour')
  t.is(await field.inputValue(), '0.40 USD')
  await field.fill('$0.55')
  await field.press('Enter')
  await page.getByRole('alert').filter({ hasText: '0.40USD' }).waitFor()
  await field.fill('0.55 eur')
  const saved = page.waitForRequest((request) => request.method() === 'PATCH')
  t.deepEqual(faults, [])
  await field.press('Enter')
  t.deepEqual((await saved).postDataJSON(), { priceMicroPerGpuHour: 550_000, currency: 'EUR', save: true })
})
