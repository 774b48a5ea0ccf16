/** The chart of a managed network's GPU hours, in a real browser and with real nodes. */
import type { Locator, Page } from 'playwright-core'
import { gpuLab } from '../../jobs/usage/_lab.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import { card, dashboardOf, look, press } from './_real-nodes.ts'

async function chartOf(page: Page): Promise<Locator> {
  await page.getByRole('link', { name: 'Network', exact: true }).click()
  return card(page, 'GPU hours')
}

function barsOf(chart: Locator, by: string): Locator {
  return chart.getByRole('list', { name: `GPU hours by ${by}` }).getByRole('listitem')
}

test(`${NEEDS_BROWSER} the network view charts GPU hours: everybody's for an admin, and a member's own`, async (t) => {
  const lab = await gpuLab(t)
  const tower = await lab.addProvider('anna', 'tower')
  const den = await lab.addProvider('carl', 'den')
  const ben = await lab.join('ben')
  const { page } = await dashboardOf(t, lab.admin)
  const chart = await chartOf(page)
  await chart.getByText('No GPU hours were reported').waitFor()
  await look(t, page, 'gpu-hours-empty')

  await lab.run(lab.admin, [tower, den], { gpus: 2 })
  await lab.run(ben, [tower])
  await lab.hold(ben, den)
  await lab.join('eve')
  await lab.stop('eve')
  await press(chart, 'Previous month')
  await chart.getByText('No GPU hours were reported').waitFor()
  const response = page.waitForResponse(/network\/usage/)
  await press(chart, 'Next month')
  const { people } = (await (await response).json()) as { people: Array<{ person: string; gpuMs: number }> }
  await chart.getByText(/^Not counted, did not answer: \S+ \(eve\)/).waitFor()
  const labels = async (bars: Locator): Promise<string[]> => (await bars.locator('bdi').allInnerTexts()).sort()
  t.deepEqual(await labels(barsOf(chart, 'person')), ['anna', 'ben'])
  t.deepEqual(await labels(barsOf(chart, 'machine')), ['den (carl)', 'tower (anna)'])
  const widths = await barsOf(chart, 'person').evaluateAll((bars) =>
    bars.map((bar) => [...bar.querySelectorAll('i')].reduce((sum, part) => sum + part.offsetWidth, 0))
  )
  const [longest = 0, shorter = 0] = widths
  const [most = 0, less = 0] = people.map(({ gpuMs }) => gpuMs)
  t.true(Math.abs(shorter / longest - less / most) < 0.02, `${widths.join()} px for ${most} and ${less} ms`)
  t.is(await barsOf(chart, 'person').filter({ hasText: 'still running' }).locator('bdi').innerText(), 'ben')
  await look(t, page, 'gpu-hours')

  const own = await chartOf((await dashboardOf(t, ben)).page)
  await own.getByText("Only admins see other people's").waitFor()
  t.deepEqual(await labels(barsOf(own, 'person')), ['ben'])
})
