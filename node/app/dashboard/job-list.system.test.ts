/** Workloads and the deputy's rows in the dashboard's lists of jobs, in a real browser. */
import type { ExecutionContext } from 'ava'
import { chromium } from 'playwright-core'
import { deputyViewOf, mapRowOf, serviceViewOf } from '../../deputies/_views.ts'
import type { ListedJob } from '../../jobs/job.ts'
import { createNodeDouble } from '../http/_node-double.ts'
import { jobOf } from '../http/_samples.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import { LAUNCH, showPage } from './_shown-dashboard.ts'

async function openPage(t: ExecutionContext, width: number, ...subject: Parameters<typeof showPage>) {
  const browser = await chromium.launch(LAUNCH)
  const shown = await showPage(...subject)
  t.teardown(async () => {
    await browser.close()
    await shown.close()
  })
  const page = await browser.newPage({ viewport: { width, height: 900 } })
  page.on('pageerror', ({ message }) => t.fail(message))
  const rowsOf = (label: string) => page.getByRole('region', { name: label, exact: true }).locator('tbody tr')
  return { page, shown, rowsOf }
}

for (const width of [1300, 390])
  test(`${NEEDS_BROWSER} at ${width} px, a workload is one row that opens into its jobs`, async (t) => {
    const node = createNodeDouble()
    const add = (at: number, change: Partial<ListedJob>): void => {
      const job = `j-${String(at).padStart(16, '0')}`
      node.state.jobs.set(job, jobOf({ job, submittedAt: Date.now() - 1000 * at, ...change }))
    }
    for (let at = 0; at < 60; at++) add(at, { name: 'qwen3-8b', parent: { kind: 'service', name: 'qwen3-8b' } })
    add(60, { name: 'thumbnails', command: ['python3', '_swarm_map.py'], parent: { kind: 'map', name: 'thumbnails' } })
    add(61, { name: 'train' })
    const { page, shown, rowsOf } = await openPage(t, width, node)

    await page.goto(await shown.newUrl())
    await rowsOf('Your active jobs').filter({ hasText: '1/2 replicas' }).waitFor()
    t.is(await rowsOf('Your active jobs').filter({ hasText: 'qwen3-8b' }).count(), 1)

    await page.getByRole('link', { name: 'Jobs', exact: true }).click()
    await rowsOf('Jobs').filter({ hasText: '744/1200 pieces, 9 failed' }).waitFor()
    t.deepEqual(await rowsOf('Jobs').getByRole('link').allTextContents(), ['qwen3-8b', 'thumbnails', 'train', 'digits'])

    await page.getByRole('link', { name: 'qwen3-8b' }).click()
    await page.getByRole('heading', { name: 'Service', exact: true }).waitFor()
    await page.getByRole('button', { name: 'Older jobs' }).click()
    await rowsOf('Jobs').nth(59).waitFor()
    t.is(await rowsOf('Jobs').count(), 60)
    t.true(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth))

    await page.goBack()
    await page.getByRole('link', { name: 'thumbnails' }).click()
    await t.notThrowsAsync(rowsOf('Jobs').filter({ hasText: '(map worker)' }).waitFor())
  })

for (const width of [1300, 390])
  test(`${NEEDS_BROWSER} at ${width} px, the rows of a silent deputy show their place and age`, async (t) => {
    const node = createNodeDouble()
    const ago = (hours: number): number => Date.now() - hours * 3_600_000
    node.state.jobs.set('j-0000000000000001', jobOf({ job: 'j-0000000000000001', name: 'train', submittedAt: ago(9) }))
    const job = jobOf({ job: 'j-0000000000000002', name: 'train', phase: 'running', submittedAt: ago(10) })
    const deputy = deputyViewOf(
      [job],
      { state: 'silent', seenAt: ago(8), warnings: ['gpubox deletes the results of <b>old</b>'] },
      {
        rows: { rows: [job, mapRowOf('render', ago(11))], lacks: 'none' },
        services: { rows: [serviceViewOf('chat')], lacks: 'none' }
      }
    )
    const { page, shown, rowsOf } = await openPage(t, width, node, true, deputy)

    await page.goto(await shown.newUrl())
    await rowsOf('Your active jobs').filter({ hasText: 'render' }).waitFor()

    await page.getByRole('link', { name: 'Jobs', exact: true }).click()
    await rowsOf('Jobs').filter({ hasText: 'render' }).waitFor()
    const places = await rowsOf('Jobs').locator('[data-head=Where] bdi').allTextContents()
    t.deepEqual(places, ['here', 'gpubox (8 h ago)', 'gpubox (8 h ago)'])
    t.is(await rowsOf('Jobs').getByRole('link').count(), 1)
    t.regex(String(await page.locator('.notice').allTextContents()), /does not respond.*<b>old<\/b>/)
    t.true(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth))

    await page.getByRole('link', { name: 'Services' }).click()
    await page.getByText('Chat with chat').waitFor()
    t.true(await page.getByText('gpubox (8 h ago)', { exact: true }).isVisible())

    await page.getByRole('link', { name: 'Studies' }).click()
    await t.notThrowsAsync(rowsOf('Studies and maps of your deputy').filter({ hasText: '3/8 pieces' }).waitFor())
  })
