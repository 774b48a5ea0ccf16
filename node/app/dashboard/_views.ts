/** Opens a dashboard in a real browser, and finds things in its views. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { type Browser, chromium, type Locator, type Page } from 'playwright-core'
import { LAUNCH } from './_shown-dashboard.ts'

export const WAIT_MS = 60_000
const WIDTHS = [1300, 390]
/** A directory in which the tests save what they see. */
const SCREENSHOTS = process.env['SCREENSHOTS']

let browser: Browser | undefined
ava.after.always(async () => await browser?.close())

export async function openPage(t: ExecutionContext, url: string): Promise<Page> {
  browser ??= await chromium.launch(LAUNCH)
  const context = await browser.newContext({ ignoreHTTPSErrors: true, viewport: { width: 1300, height: 900 } })
  const page = await context.newPage()
  t.teardown(async () => {
    if (!t.passed) t.log(await page.locator('main').innerText())
    await context.close()
  })
  page.setDefaultTimeout(WAIT_MS)
  page.on('pageerror', ({ message }) => t.fail(message))
  await page.goto(url)
  await page.waitForSelector('main h1')
  return page
}

export function card(page: Page, title: string | RegExp): Locator {
  return page.locator('.card', { has: page.getByRole('heading', { name: title, level: 2 }) })
}

export async function press(within: Page | Locator, name: string): Promise<void> {
  await within.getByRole('button', { name }).click()
}

export async function look(t: ExecutionContext, page: Page, name: string): Promise<void> {
  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 900 })
    const fits = page.waitForFunction(() => document.documentElement.scrollWidth <= innerWidth)
    await t.notThrowsAsync(fits, `${name} is wider than ${width} px`)
    if (SCREENSHOTS === undefined) continue
    mkdirSync(SCREENSHOTS, { recursive: true })
    await page.screenshot({ path: join(SCREENSHOTS, `${name}-${width}.png`), fullPage: true })
  }
}

export async function visit(page: Page, view: string): Promise<void> {
  await page.evaluate((hash) => (location.hash = hash), `#/${view}`)
}

export function rowsOf(page: Page, table: string): Locator {
  return page.getByRole('region', { name: table, exact: true }).locator('tbody tr')
}
