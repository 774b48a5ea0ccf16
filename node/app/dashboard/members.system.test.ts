/** The members of a managed network in the dashboard, in a real browser. */
import { chromium } from 'playwright-core'
import { createNodeDouble } from '../http/_node-double.ts'
import { OTHER, SELF } from '../http/_samples.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import { LAUNCH, showPage } from './_shown-dashboard.ts'

test(`${NEEDS_BROWSER} the network view lists members and open invitations`, async (t) => {
  const node = createNodeDouble()
  const admitted = { by: SELF, byName: 'anna', admittedAt: Date.now() }
  node.state.status.membership = { id: 'ab'.repeat(16), role: 'member', name: 'anna', isAdmin: true }
  node.memberAdmin.view = async () => ({
    members: [
      { ...admitted, peer: SELF, name: 'anna', isAdmin: true, enforces: true },
      { ...admitted, peer: OTHER, name: 'ben', isAdmin: false, enforces: false }
    ],
    invitations: [{ by: SELF, byName: 'anna', name: 'carl', expiresAt: Date.now() + 86_400_000 }],
    removed: [],
    mayBeOutdated: true
  })
  const browser = await chromium.launch(LAUNCH)
  const shown = await showPage(node)
  t.teardown(async () => {
    await browser.close()
    await shown.close()
  })
  const page = await browser.newPage({ viewport: { width: 1300, height: 900 } })
  page.on('pageerror', ({ message }) => t.fail(message))
  const rowsOf = (label: string) => page.getByRole('region', { name: label, exact: true }).locator('tbody tr')

  await page.goto(await shown.newUrl())
  await page.getByRole('link', { name: 'Network', exact: true }).click()
  await rowsOf('Open invitations').filter({ hasText: 'carl' }).waitFor()
  t.true(await page.getByText('its list may be outdated').isVisible())
  const [anna = '', ben = ''] = await rowsOf('Members').allInnerTexts()
  t.regex(anna, /^\s*anna\s+admin\s/)
  t.regex(ben, /^\s*ben\s+member, enforces nothing\s/)
})
