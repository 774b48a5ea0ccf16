/** The daily actions in a real browser, on real nodes. */
import { globSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { MID_MONTH_CLOCK, needs, type Stage } from '../../jobs/running/_network.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { responseJson } from '../http/client.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import {
  card,
  dashboardOf,
  ended,
  home,
  look,
  lowerPrice,
  openPage,
  press,
  setUp,
  shownJob,
  textFile,
  WAIT_MS
} from './_real-nodes.ts'

const EXAMPLE = '{"prompt": "Hello", "completion": "Ahoy"}\n'

test(`${NEEDS_BROWSER} a requester sets a limit and sees her spending, and both sides settle the statement`, async (t) => {
  const { network, lab, anna, page } = await setUp(t, async () => await sleep(300, 0), {}, MID_MONTH_CLOCK)
  await press(page, 'Set a limit')
  await page.getByRole('dialog').getByRole('textbox').fill('50')
  await press(page, 'Save')
  await page.getByRole('alert').filter({ hasText: 'with its currency' }).waitFor()
  t.is(anna.limit.view().limit, undefined)
  await page.getByRole('dialog').getByRole('textbox').fill('50 usd')
  await press(page, 'Save')
  await card(page, 'Spending').getByText('50.00 USD').waitFor()
  t.deepEqual(anna.limit.view().limit, { micro: 50_000_000, currency: 'USD' })

  const { job } = await anna.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  t.like(await ended(anna, job), { outcome: { cause: 'succeeded' } })
  for await (const { event } of lab.events({ job, sinceAt: 0 })) if (event === 'receipt:countersigned') break
  await page.reload()
  await page.getByText(/you owe lab/).waitFor()
  await card(page, 'Your recent jobs').getByRole('link', { name: 'test' }).waitFor()
  const titles = await page.locator('.card h2').allInnerTexts()
  t.deepEqual(titles.slice(0, 4), ['Your recent jobs', 'Spending', 'Statements', 'Usage by month'])
  t.notRegex(await page.locator('main').innerText(), /Hosted jobs|Provider settings|Earn|credits/)
  await look(t, page, 'requester')

  const { page: labPage } = await dashboardOf(t, lab)
  await press(labPage, 'Read the statement')
  const written = card(labPage, /^Statement for/)
  await written.getByText(job).waitFor()
  await card(labPage, 'Hosted jobs').waitFor()
  t.notRegex(await card(labPage, 'Usage').innerText(), /credits/)
  await look(t, labPage, 'statement')
  const downloaded = labPage.waitForEvent('download')
  await press(written, 'Download')
  const text = readFileSync(await (await downloaded).path(), 'utf8')

  const chooser = page.getByLabel('Check a statement file')
  await chooser.setInputFiles(textFile('notes.json', '{}'))
  await page.getByText('notes.json is not a statement').waitFor()
  await chooser.setInputFiles(textFile('edited.json', text.replaceAll('"USD"', '"EUR"')))
  await page.getByText('Do not pay this statement').first().waitFor()
  t.is(await page.getByRole('button', { name: 'Mark as paid' }).count(), 0)
  await chooser.setInputFiles(textFile('statement.json', text))
  for (const each of [page, labPage]) {
    await press(each, 'Mark as paid')
    await press(each.getByRole('dialog'), 'Mark as paid')
    await each.getByText('Nothing is unpaid').waitFor()
    await each.getByText(/^Settled with /).waitFor()
  }
  t.deepEqual([(await anna.bills.earnings()).unpaid, (await lab.bills.earnings()).unpaid], [[], []])
  await press(labPage, 'Mark as unpaid')
  await labPage.getByRole('button', { name: 'Read the statement' }).waitFor()

  await press(page, 'Change the limit')
  await page.getByRole('dialog').getByRole('textbox').fill('')
  await press(page, 'Save')
  await page.getByRole('button', { name: 'Set a limit' }).waitFor()
  t.is(anna.limit.view().limit, undefined)
})

test(`${NEEDS_BROWSER} a model is served at the price that was shown, and a phone stops it without its key`, async (t) => {
  const stopped = Promise.withResolvers<number>()
  t.teardown(() => stopped.resolve(0))
  const { lab, anna, page, client } = await setUp(t, async () => await stopped.promise, { monthlyLimit: '50USD' })
  await page.getByRole('link', { name: 'Services' }).click()
  const form = card(page, 'Serve a model')
  for (const model of ['/etc', 'lab/tiny/service.yaml']) {
    await form.getByLabel('Model', { exact: true }).fill(model)
    const refused = page.waitForResponse(/quote/)
    await press(form, 'Show the price')
    t.is((await refused).status(), 400, model)
  }
  await form.getByLabel('Model', { exact: true }).fill('lab/tiny')
  await form.getByLabel('Allowed providers').fill('mine')
  await press(form, 'Show the price')
  await form.getByText('no provider is allowed by --only mine').waitFor()
  await form.getByLabel('Allowed providers').fill('friends')
  await press(form, 'Show the price')
  await form.getByRole('button', { name: 'Start serving' }).waitFor()
  await form.getByLabel('Service name').fill('tiny')
  t.is(await form.getByRole('button', { name: 'Start serving' }).count(), 0, 'an edit ends the quote')
  await press(form, 'Show the price')
  await form.getByText('Price: 3.60 USD per hour').waitFor()
  t.deepEqual(anna.jobs(), [])
  await look(t, page, 'serve')
  await lowerPrice(t, lab)
  await press(form, 'Start serving')
  await card(page, 'tiny').getByRole('cell', { name: 'lab' }).waitFor()
  const { key, services } = await responseJson(client.services.$get())
  t.like(services, [{ isPriceCeiling: true, prices: [{ currency: 'USD', highestMicro: 3_600_000 }] }])
  await look(t, page, 'service')
  await t.throwsAsync(responseJson(client.run.model.$post({ json: { model: 'hf:lab/tiny' } })), {
    message: /already exists/
  })

  const { url } = await responseJson(client.dashboard.network.$put({ json: { host: '127.0.0.1' } }))
  const phone = await openPage(t, url)
  const asPhone = async (method: string, path: string): Promise<{ status: number; text: string }> =>
    await phone.evaluate(
      async (asked) => {
        const response = await fetch(`v1/${asked.path}`, { method: asked.method })
        return { status: response.status, text: await response.text() }
      },
      { method, path }
    )
  for (const path of ['services', 'services/tiny']) t.false((await asPhone('GET', path)).text.includes(key), path)
  t.is((await asPhone('POST', 'run/model')).status, 403)
  await phone.getByRole('heading', { name: 'Spending' }).waitFor()
  t.is(await phone.getByRole('button', { name: 'Change the limit' }).count(), 0)
  await phone.goto(new URL('#/services', phone.url()).href)
  await card(phone, 'tiny').waitFor()
  t.deepEqual(await phone.getByRole('button').allTextContents(), ['Stop tiny'])
  await press(phone, 'Stop tiny')
  await press(phone.getByRole('dialog'), 'Stop')
  await page.getByText('No services yet').waitFor()
  t.true(await until(() => anna.jobs().every(({ phase }) => phase === 'ended'), WAIT_MS, 50))
})

test(`${NEEDS_BROWSER} an uploaded file is checked, priced and fine-tuned on`, async (t) => {
  const seen: Array<Record<string, string>> = []
  const program: Stage['program'] = async (_, env) => {
    seen.push(env)
    return 0
  }
  const { network, lab, anna, page } = await setUp(t, program, { monthlyLimit: '50USD' })
  await page.getByRole('link', { name: 'Run' }).click()
  const form = card(page, 'Fine-tune a model')
  await form.getByText('New fine-tuning').click()
  await form.getByLabel('Model', { exact: true }).fill('lab/tiny')
  await form.getByLabel('Examples').setInputFiles(textFile('pirate.jsonl', `${EXAMPLE}{"prompt": \n`))
  await press(form, 'Show the price')
  t.regex(await form.getByRole('alert').innerText(), /^pirate\.jsonl.*2/)
  await form.getByLabel('Examples').setInputFiles(textFile('pirate.jsonl', EXAMPLE.repeat(12)))
  await form.getByLabel('Epochs').fill('2')
  await form.getByLabel('Allowed providers').fill('friends')
  await press(form, 'Show the price')
  await form.getByText('Read 12 examples in pirate.jsonl').waitFor()
  await form.getByText('Price: 3.60 USD per hour').waitFor()
  t.true(anna.jobs().every(({ dryRun }) => dryRun))
  await look(t, page, 'finetune')
  await lowerPrice(t, lab)
  await press(form, 'Start fine-tuning')
  const job = await shownJob(page)
  const view = await ended(anna, job)
  t.like(view, { outcome: { cause: 'succeeded' }, isPriceCeiling: true }, JSON.stringify(view.funnel))
  t.like(view.prices, [{ currency: 'USD', highestMicro: 3_600_000 }])
  const [copy = '', ...others] = globSync(join(network.dir, 'anna', '**', job, 'training', '*'))
  t.deepEqual([readFileSync(copy, 'utf8'), others], [EXAMPLE.repeat(12), []], 'the job outlives its upload')
  t.like(seen, [{ BASE_MODEL: 'lab/tiny', N_EPOCHS: '2' }])
  const { flags, data = [] } = await anna.submission(job)
  t.is(flags['only'], 'friends')
  t.deepEqual(data.map(({ name }) => name).sort(), ['model', 'training'])
  await page.getByText('made-by.txt').first().waitFor()
  await look(t, page, 'finetuned')
})

test(`${NEEDS_BROWSER} a job from an upload runs again with its privacy rule, until its files are gone`, async (t) => {
  const { network, anna, page } = await setUp(t, async () => 0, { monthlyLimit: '50USD' })
  await page.getByRole('link', { name: 'Run' }).click()
  const form = card(page, 'Your program')
  await form.getByLabel('File', { exact: true }).setInputFiles(textFile('main.py', 'print(1)'))
  await form.getByLabel('Allowed providers').fill('friends')
  await press(form, 'Run')
  const first = await shownJob(page)
  const again = page.getByRole('button', { name: 'Run again', exact: true })
  await again.click()
  const second = await shownJob(page, first)
  const view = await ended(anna, second)
  t.is(view.outcome?.cause, 'succeeded')
  t.true(view.output.startsWith(join(home, 'swarm-results')))
  t.not(view.output, (await anna.findJob(first)).output)
  t.is((await anna.submission(second)).flags['only'], 'friends')

  const uploads = join(network.dir, 'anna', 'uploads')
  for (const name of readdirSync(uploads)) rmSync(join(uploads, name), { recursive: true })
  await again.click()
  await page.getByRole('alert').filter({ hasText: 'upload them again' }).waitFor()
})
