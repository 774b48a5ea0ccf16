/** What the dashboard shows when a request fails, in a real browser. */
import type { ExecutionContext } from 'ava'
import { chromium, type Page } from 'playwright-core'
import { createNodeDouble } from '../http/_node-double.ts'
import { jobOf } from '../http/_samples.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import { LAUNCH, showPage } from './_shown-dashboard.ts'
import { visit } from './_views.ts'

const JOBS = { running: 'j-0000000000000001', ended: 'j-0000000000000002' }
const BUSY = { status: 503, json: { code: 'ERR_BUSY', message: 'the disk is busy', hint: '' } }

async function openDashboard(t: ExecutionContext): Promise<Page> {
  const node = createNodeDouble()
  for (const phase of ['running', 'ended'] as const)
    node.state.jobs.set(JOBS[phase], jobOf({ job: JOBS[phase], phase, startedAt: Date.now() }))
  const browser = await chromium.launch(LAUNCH)
  const shown = await showPage(node)
  t.teardown(async () => {
    await browser.close()
    await shown.close()
  })
  const page = await browser.newPage()
  page.setDefaultTimeout(120_000)
  page.on('pageerror', ({ message }) => t.fail(message))
  await page.goto(await shown.newUrl())
  await page.waitForSelector('main h1')
  return page
}

test(`${NEEDS_BROWSER} a log reports failed requests, and then continues`, async (t) => {
  const page = await openDashboard(t)
  for (const job of Object.values(JOBS)) {
    let state = 'offline'
    await page.route(new RegExp(`${job}/logs`), async (route) => {
      const offset = Number(new URL(route.request().url()).searchParams.get('offset'))
      if (state === 'offline') await route.abort()
      else await route.fulfill(state === 'busy' ? BUSY : { body: 'step 1\n'.slice(offset) })
    })
    await visit(page, `jobs/${job}`)
    await page.getByText('the node is not responding').waitFor()
    state = 'busy'
    await page.getByText(BUSY.json.message).waitFor()
    state = 'working'
    await page.getByLabel('Log lines').getByText('step 1').waitFor()
    t.is(await page.getByText(BUSY.json.message).count(), 0)
  }
})

test(`${NEEDS_BROWSER} an error never passes for a file or a complete reply`, async (t) => {
  const page = await openDashboard(t)
  const files = ['loss.txt', 'loss.png'].map((path) => ({ path, sizeBytes: 5 }))
  const folders = [{ peer: 'p', name: 'anna', reason: '', files }]
  await page.route(/\/files$/, async (route) => await route.fulfill({ json: { folders } }))
  await page.route(/\/file\?/, async (route) => await route.fulfill(BUSY))
  await visit(page, `jobs/${JOBS.ended}`)
  await page.getByRole('button', { name: 'View loss.txt' }).click()
  t.is(await page.getByRole('dialog').getByRole('alert').innerText(), BUSY.json.message)
  await page.getByRole('button', { name: 'Close' }).click()
  await page.getByRole('button', { name: 'View loss.png' }).click()
  await page.getByText('This image could not be loaded').waitFor()

  const body = 'data: {"choices":[{"delta":{"content":"Half"}}]}\n\ndata: {"error":{"message":"out of memory"}}\n\n'
  await page.route(/\/chat$/, async (route) => await route.fulfill({ body }))
  await visit(page, 'services')
  await page.getByText('Chat with').click()
  await page.getByPlaceholder('Ask something').fill('Hello')
  await page.getByRole('button', { name: 'Send' }).click()
  await page.getByRole('alert').filter({ hasText: 'out of memory' }).waitFor()
})

test(`${NEEDS_BROWSER} a study is shown before its first report`, async (t) => {
  const page = await openDashboard(t)
  await page.route(/v1\/studies$/, async (route) => {
    const { studies } = (await (await route.fetch()).json()) as { studies: object[] }
    await route.fulfill({ json: { studies: [{ ...studies[0], name: 'new', trials: [] }, ...studies] } })
  })
  await visit(page, 'studies')
  await page.getByText('0 of 24 trials').waitFor()
  t.deepEqual(await page.locator('.card h2').allInnerTexts(), ['thumbnails', 'new', 'digits'])
})

test(`${NEEDS_BROWSER} a card, a study or a page that fails leaves the others working`, async (t) => {
  const page = await openDashboard(t)
  page.removeAllListeners('pageerror')
  const faults = [
    {
      view: 'studies',
      path: /v1\/studies$/,
      json: { studies: [{ name: 'a' }] },
      of: 'the study a',
      stays: 'thumbnails'
    },
    { view: '', path: /provider\/usage$/, json: { meters: [{ unit: 'GPU-0' }] }, of: 'this card', stays: 'Friends' },
    { view: `jobs/${JOBS.ended}`, path: new RegExp(`${JOBS.ended}$`), json: {}, of: 'this view' }
  ]
  for (const { view, path, json, of, stays } of faults) {
    await page.route(path, async (route) => await route.fulfill({ json }))
    await visit(page, view)
    await page.getByText(`${of} could not be shown`).waitFor()
    if (stays !== undefined) await page.getByRole('heading', { name: stays }).waitFor()
    await page.getByRole('link', { name: 'Jobs', exact: true }).click()
    await page.getByRole('heading', { name: 'Jobs', level: 1 }).waitFor()
    t.is(await page.getByRole('alert').count(), 0)
  }
})
