import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { chromium } from 'playwright-core'
import { browserTest, NEEDS_BROWSER } from '../../../node/app/dashboard/_browser-test.ts'
import { CHROMIUM } from '../../../node/app/dashboard/_shown-dashboard.ts'
import { buildSite } from './build.ts'

const ORIGIN = 'http://localhost'

browserTest(`${NEEDS_BROWSER} the site finds a page, fits a phone, and loads only its own files`, async (t) => {
  const out = mkdtempSync(join(tmpdir(), 'swarm-site-test-'))
  t.teardown(() => rmSync(out, { recursive: true }))
  await buildSite(out)
  const browser = await chromium.launch({ executablePath: CHROMIUM })
  t.teardown(async () => await browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(120_000)
  const unknown: string[] = []
  await page.route('**/*', async (route) => {
    const { origin, pathname, href } = new URL(route.request().url())
    if (origin === ORIGIN && existsSync(join(out, pathname))) return await route.fulfill({ path: join(out, pathname) })
    unknown.push(href)
    await route.abort()
  })

  await page.goto(`${ORIGIN}/index.html?q=cron`)
  await page.locator('.md-search-result__link').first().click()
  await page.waitForURL(/docs\/guides\/ci\.html/)
  await page.setViewportSize({ width: 360, height: 740 })
  t.is(await page.evaluate('document.documentElement.scrollWidth'), 360)
  await page.getByRole('link', { name: 'workflow', exact: true }).click()
  await page.waitForURL(/github\.yaml\.html/)
  t.regex(await page.locator('article pre').innerText(), /SWARM_PROJECT_KEY/)
  t.deepEqual(unknown, [])
})
