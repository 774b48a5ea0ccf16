/** Forms and dialogs act on what they show, in a real browser and on real nodes. */
import { needs, TestNetwork, unit } from '../../jobs/running/_network.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import { card, CHARGING, dashboardOf, ended, GPU, LAB, look, press, shownJob, textFile } from './_real-nodes.ts'

test(`${NEEDS_BROWSER} a form submits the GPU and the highest price that it shows`, async (t) => {
  t.timeout(300_000)
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const anna = await network.start('anna', 'requester', {}, { monthlyLimit: '50USD' })
  const lend = async (name: string, memoryGb: number, price: string) => {
    const units = [{ ...GPU, model: 'a100', memoryGb, vramMib: memoryGb * 1024 }]
    const node = await network.start(name, 'provider', { settings: { ...LAB, units } }, { ...CHARGING, price })
    await anna.people.join(node.people.invite('anna', Date.now() + 60_000), name)
    return node
  }
  const large = await lend('large', 80, '3USD')
  const small = await lend('small', 40, '0.10USD')
  const { page } = await dashboardOf(t, anna)

  const choose = async (title: string, label: string, price: string) => {
    await page.getByRole('link', { name: 'Run', exact: true }).click()
    await page.getByLabel('File', { exact: true }).setInputFiles(textFile('main.py', 'print(1)'))
    await card(page, title).getByLabel('GPU').selectOption({ label })
    await card(page, title).getByText(`Price: ${price} per hour`).waitFor()
  }
  const forms = { 'Your program': 'Run', Notebook: 'Open a notebook' }
  const options = [
    { label: 'A100 80GB', price: '3.00 USD', peer: large.peer, highestMicro: 3_000_000 },
    { label: 'A100 40GB', price: '0.10 USD', peer: small.peer, highestMicro: 100_000 }
  ]
  for (const [title, button] of Object.entries(forms)) {
    for (const { label, price, peer, highestMicro } of options) {
      await choose(title, label, price)
      await look(t, page, 'run')
      await press(card(page, title), button)
      const view = await ended(anna, await shownJob(page))
      t.like(view, { members: [{ peer }], prices: [{ highestMicro }], isPriceCeiling: true }, `${title}, ${label}`)
    }
  }

  await choose('Your program', 'A100 40GB', '0.10 USD')
  const { client } = await dashboardOf(t, small)
  await page.route(/providers\/quote/, async (route) => await route.abort())
  await client.provider.$patch({ json: { priceMicroPerGpuHour: 3_000_000, currency: 'USD' } })
  await press(card(page, 'Your program'), 'Run')
  const job = await shownJob(page)
  await page.getByText('the price is above the ceiling').first().waitFor()
  t.like(await anna.findJob(job), { members: [], prices: [{ highestMicro: 100_000 }] })

  await page.unroute(/providers\/quote/)
  await anna.stop(job)
  const asked = page.waitForEvent('dialog')
  await page.getByRole('button', { name: 'Run again', exact: true }).click()
  t.regex((await asked).message(), /^Price: 3.00 USD per hour/)
  await (await asked).accept()
  t.like(await ended(anna, await shownJob(page, job)), { members: [{ peer: small.peer }] })
})

test(`${NEEDS_BROWSER} a dialog acts on the row that it was opened for, while other rows leave`, async (t) => {
  t.timeout(300_000)
  const names = ['anna', 'ben', 'cleo', 'dan']
  const exits = new Map(names.map((name) => [name, Promise.withResolvers<number>()]))
  t.teardown(() => exits.forEach(({ resolve }) => resolve(0)))
  const network = await TestNetwork.create(t, { program: async (_, env) => await exits.get(env['WHO']!)!.promise })
  const units = names.map((_, index) => ({ ...unit, unit: `cpu:${index}` }))
  const lab = await network.start('lab', 'provider', { settings: { ...LAB, units } })
  const { page } = await dashboardOf(t, lab)
  const banButton = (name: string) => card(page, 'Hosted jobs').getByRole('button', { name: `Ban ${name}` })
  for (const name of names) {
    const node = await network.start(name, 'requester')
    await node.people.join(lab.people.invite(name, Date.now() + 60_000), 'lab')
    const job = { name: `job-of-${name}`, env: { WHO: name }, needs: { ...needs, nodes: 1 } }
    await node.submit(await network.submission(undefined, job))
    await banButton(name).waitFor()
  }
  const shownOrder = await card(page, 'Hosted jobs').locator('td[data-head=Requester]').allInnerTexts()
  const [first = '', second = '', third = ''] = shownOrder
  const finish = async (name: string) => {
    exits.get(name)!.resolve(0)
    await banButton(name).waitFor({ state: 'detached' })
  }

  await banButton(first).click()
  await page.getByRole('dialog').waitFor()
  await finish(first)
  t.is(await page.getByRole('dialog').count(), 0)

  await banButton(third).click()
  await page.getByRole('dialog').waitFor()
  await finish(second)
  await press(page.getByRole('dialog'), 'Ban')
  await card(page, 'Friends')
    .getByRole('button', { name: `Unban ${third}` })
    .waitFor()
  t.deepEqual(
    lab.people.view.bans.map(({ name }) => name),
    [third]
  )
})
