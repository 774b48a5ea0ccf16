/** Finds one's way in an open dashboard. */
import type { Locator, Page } from 'playwright-core'

export async function visit(page: Page, view: string): Promise<void> {
  await page.evaluate((hash) => (location.hash = hash), `#/${view}`)
}

export function rowsOf(page: Page, table: string): Locator {
  return page.getByRole('region', { name: table, exact: true }).locator('tbody tr')
}
