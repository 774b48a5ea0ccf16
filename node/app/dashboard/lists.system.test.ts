/** The lists of jobs, people and machines, in a real browser. The tests share a lab of real nodes. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import type { Locator, Page } from 'playwright-core'
import { foundLab, type Lab } from '../../jobs/members/_lab.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { gate, ONE, testPool } from '../../jobs/pool/_pool.ts'
import { needs, TestNetwork } from '../../jobs/running/_network.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { responseJson } from '../http/client.ts'
import { browserTest as test, NEEDS_BROWSER } from './_browser-test.ts'
import { card, dashboardOf, ended, look, openPage, press, WAIT_MS } from './_real-nodes.ts'
import { rowsOf, visit } from './_views.ts'

let network: TestNetwork
/** The admin and only provider, her friend Ben, and Cleo, who is only a member. */
let lab: Record<'anna' | 'ben' | 'cleo', SwarmNode>
let startWith: Lab['startWith']

ava.before(async (t) => {
  if (test !== ava.serial) return
  t.timeout(300_000)
  const program = async (): Promise<number> => await new Promise(() => {})
  network = new TestNetwork(mkdtempSync(join(tmpdir(), 'swarm-lists-')), { program }, {})
  const founded = await foundLab(network, 'anna', 'provider')
  startWith = founded.startWith
  lab = { anna: founded.admin, ben: await founded.join('ben'), cleo: await founded.join('cleo') }
  await lab.ben.people.join(lab.anna.people.invite('ben', Date.now() + WAIT_MS), 'anna')
})
ava.after.always(async () => {
  if (test !== ava.serial) return
  await Promise.all([...network.nodes.values()].map(async (node) => await node.close()))
  rmSync(network.dir, { recursive: true, force: true, maxRetries: 20 })
})

async function soon(t: ExecutionContext, isSo: () => boolean): Promise<void> {
  t.true(await until(isSo, WAIT_MS, 20), String(isSo))
}

const runningJobs = (): string[] => lab.anna.provider.view().leases.map(({ job }) => job)
const queuedJobs = (): string[] => lab.anna.provider.view().queue?.map(({ job }) => job) ?? []
const bannedNames = (): string[] => lab.anna.people.view.bans.map(({ name }) => name)

/** Resolves once the job runs or waits on Anna's machine, and stops it after the test. */
async function submit(t: ExecutionContext, node: SwarmNode, name: string): Promise<string> {
  const more = { name, needs: { ...needs, nodes: 1 }, waitMs: 240_000, times: { bidsMs: 2000 } }
  const { job } = await node.submit(await network.submission(undefined, more))
  t.teardown(async () => {
    if ((await node.findJob(job)).phase !== 'ended') await node.stop(job)
    await until(() => ![...runningJobs(), ...queuedJobs()].includes(job), WAIT_MS, 20)
  })
  await soon(t, () => node.job(job).phase === 'running' || queuedJobs().includes(job))
  return job
}

async function confirm(page: Page, within: Locator, button: string): Promise<void> {
  await within.getByRole('button', { name: new RegExp(`^${button}`) }).click()
  await press(page.getByRole('dialog'), button)
  await page.getByRole('dialog').waitFor({ state: 'detached' })
}

test(`${NEEDS_BROWSER} each view says that it is empty`, async (t) => {
  t.timeout(300_000)
  const { page } = await dashboardOf(t, lab.anna)
  const texts = {
    '': 'No jobs are running on this machine.',
    jobs: 'No jobs yet.',
    'jobs/map/none': 'This node has no such workload.',
    queue: '0 jobs running, 0 waiting.',
    studies: 'None yet.',
    data: 'No datasets yet.',
    [`machines/${lab.anna.peer}`]: 'No job runs there now.',
    network: 'has 1 provider.'
  }
  for (const [view, text] of Object.entries(texts)) {
    await visit(page, view)
    await page.getByText(text).waitFor()
    t.deepEqual(await page.getByRole('alert').allInnerTexts(), [], view)
  }
})

interface Place {
  name: string
  view: () => string
  /** Ben's job runs, and Cleo's waits behind it. */
  user: 'ben' | 'cleo'
  find: (page: Page) => Locator
  buttons: ReadonlyArray<'Stop' | 'Refuse' | 'Ban'>
}

const row = (table: string, user: string) => (page: Page) => rowsOf(page, table).filter({ hasText: user }).first()
const PLACES: readonly Place[] = [
  { name: 'hosted', view: () => '', user: 'ben', find: row('Hosted jobs', 'ben'), buttons: ['Stop', 'Ban'] },
  { name: 'waiting', view: () => '', user: 'cleo', find: row('Waiting jobs', 'cleo'), buttons: ['Refuse', 'Ban'] },
  { name: 'history', view: () => '', user: 'ben', find: row('Ended jobs', 'ben'), buttons: ['Ban'] },
  { name: 'friends', view: () => '', user: 'ben', find: (page) => card(page, 'Friends'), buttons: ['Ban'] },
  { name: 'queue', view: () => 'queue', user: 'ben', find: row('Running jobs', 'ben'), buttons: ['Stop', 'Ban'] },
  { name: 'queued', view: () => 'queue', user: 'cleo', find: row('Waiting jobs', 'cleo'), buttons: ['Refuse', 'Ban'] },
  { name: 'members', view: () => 'network', user: 'cleo', find: row('Members', 'cleo'), buttons: ['Ban'] },
  {
    name: 'own-machine',
    view: () => `machines/${lab.anna.peer}`,
    user: 'ben',
    find: row('Jobs on it', 'ben'),
    buttons: ['Stop', 'Ban']
  },
  {
    name: 'other-machine',
    view: () => `machines/${lab.cleo.peer}`,
    user: 'cleo',
    find: (page) => page.locator('.hero'),
    buttons: ['Ban']
  }
]

test(`${NEEDS_BROWSER} an owner stops, refuses and bans wherever a job or a person is listed`, async (t) => {
  t.timeout(300_000)
  const { page } = await dashboardOf(t, lab.anna)
  const jobs = { ben: await submit(t, lab.ben, 'train'), cleo: await submit(t, lab.cleo, 'evaluate') }
  for (const { name, view, user, find, buttons } of PLACES)
    for (const button of buttons) {
      t.log(`${button} in ${name}`)
      await visit(page, view())
      await page.reload()
      await find(page).waitFor()
      await look(t, page, name)
      await confirm(page, find(page), button)
      await soon(t, () => ![...runningJobs(), ...queuedJobs()].includes(jobs[user]))
      t.deepEqual(bannedNames(), button === 'Ban' ? [{ ben: 'ben', cleo: 'member:cleo' }[user]] : [])
      if (user === 'cleo') t.deepEqual(runningJobs(), [jobs.ben])

      for (const banned of bannedNames()) lab.anna.people.unban(banned)
      if (lab.cleo.job(jobs.cleo).phase !== 'ended') await lab.cleo.stop(jobs.cleo)
      await soon(t, () => ![...runningJobs(), ...queuedJobs()].includes(jobs.cleo))
      if (user === 'ben') jobs.ben = await submit(t, lab.ben, 'train')
      await soon(t, () => lab.ben.job(jobs.ben).phase === 'running')
      jobs.cleo = await submit(t, lab.cleo, 'evaluate')
    }
})

test(`${NEEDS_BROWSER} a user stops her own job from each list, and other rows move under the dialog`, async (t) => {
  t.timeout(300_000)
  const { page } = await dashboardOf(t, lab.ben)
  const tables = { '': 'Your active jobs', jobs: 'Jobs', queue: 'Waiting jobs' }
  const first = await submit(t, lab.ben, 'first')
  for (const [view, table] of Object.entries(tables)) {
    await visit(page, view)
    const chosen = await submit(t, lab.ben, `chosen-${view}`)
    await press(rowsOf(page, table), `Stop chosen-${view}`)
    const other = await submit(t, lab.ben, `other-${view}`)
    await page.locator('tr', { hasText: `other-${view}` }).waitFor()
    await press(page.locator('dialog:modal'), 'Stop job')
    t.is((await ended(lab.ben, chosen)).outcome?.cause, 'stopped')
    t.true([first, other].every((job) => lab.ben.job(job).phase !== 'ended'))
    await lab.ben.stop(other)
  }
})

test(`${NEEDS_BROWSER} a friend is listed once, and withdrawing her invitation keeps her`, async (t) => {
  t.timeout(300_000)
  const { page } = await dashboardOf(t, lab.anna)
  const friends = card(page, 'Friends')
  await confirm(page, friends, 'Ban')
  await friends.getByText('banned').waitFor()
  t.is(await friends.getByRole('listitem').count(), 1)
  await look(t, page, 'banned')

  await press(friends, 'Invite')
  await page.getByLabel("Friend's name").fill('ben')
  await page.keyboard.press('Enter')
  await page.getByRole('alert').filter({ hasText: 'ben is banned' }).waitFor()
  await page.keyboard.press('Escape')
  await press(friends, 'Unban')
  await friends.getByText('banned').waitFor({ state: 'detached' })
  await press(friends, 'Invite')
  await page.getByLabel("Friend's name").fill('ben')
  t.is(await page.getByRole('alert').count(), 0, 'a reopened dialog has no error')
  await page.keyboard.press('Enter')
  const invitation = (await page.locator('.copy').innerText()).replace('swarm join ', '')
  await press(page.getByRole('dialog'), 'Close')

  await look(t, page, 'invited')
  await confirm(page, friends, 'Withdraw')
  await friends.getByText('open invitation').waitFor({ state: 'detached' })
  await t.throwsAsync(lab.cleo.people.join(invitation, 'anna'), { message: /invitation/ })
  t.like(lab.anna.people.view, { friends: [{ name: 'ben', machines: [{ peer: lab.ben.peer }] }] })
})

test(`${NEEDS_BROWSER} a phone may stop but not ban or run, and is told how to get a new link`, async (t) => {
  t.timeout(300_000)
  const { client } = await dashboardOf(t, lab.anna)
  await submit(t, lab.ben, 'train')
  const { url } = await responseJson(client.dashboard.network.$put({ json: { host: '127.0.0.1' } }))
  const phone = await openPage(t, url)
  await rowsOf(phone, 'Ended jobs').first().waitFor()
  t.deepEqual(
    await phone
      .locator('.card')
      .getByRole('button', { name: /Stop|Ban/ })
      .allTextContents(),
    ['Stop train']
  )
  await visit(phone, 'run')
  await phone.getByText('To run something').waitFor()
  t.is(await phone.locator('form').count(), 0)
  await look(t, phone, 'phone-run')

  const second = await openPage(t, url)
  t.is(await second.locator('pre').innerText(), 'swarm dashboard --listen')
  t.regex(String(await second.locator('meta[name=viewport]').getAttribute('content')), /width=device-width/)
  await look(t, second, 'used-link')

  await responseJson(client.dashboard.network.$delete())
  await t.notThrowsAsync(phone.getByRole('alert').filter({ hasText: 'swarm dashboard --listen' }).waitFor())
})

test(`${NEEDS_BROWSER} a member comes into the open lists of members and machines, and leaves`, async (t) => {
  t.timeout(300_000)
  const { page, client } = await dashboardOf(t, lab.anna)
  const machines = await openPage(t, (await responseJson(client.dashboard.$post())).url)
  await visit(machines, 'machines')
  const invitation = lab.anna.memberAdmin.invite('dora', Date.now() + 600_000)
  await visit(page, 'network')
  await row('Open invitations', 'dora')(page).waitFor()
  await startWith(invitation, 'dora')
  await row('Members', 'dora')(page).waitFor()
  await row('Machines', 'dora')(machines).waitFor()
  t.is(await rowsOf(page, 'Open invitations').count(), 0)
  await lab.anna.memberAdmin.remove('dora')
  await row('Members', 'dora')(page).waitFor({ state: 'detached' })
})

test(`${NEEDS_BROWSER} a refused job names the peer ID that the owner has to allow`, async (t) => {
  t.timeout(300_000)
  const strangers = await TestNetwork.create(t, { program: async () => 0 })
  const host = await strangers.start('host', 'provider')
  const guest = await strangers.start('guest', 'requester')
  const { page } = await dashboardOf(t, guest)
  await visit(page, 'network')
  await rowsOf(page, 'Providers').filter({ hasText: 'host' }).waitFor()
  host.people.ban(guest.peer)
  const more = { needs: { ...needs, nodes: 1 }, waitMs: 0, times: { bidsMs: 2000 } }
  const { job } = await guest.submit(await strangers.submission(undefined, more))
  await visit(page, `jobs/${job}`)
  t.true((await card(page, 'No provider accepted the job').innerText()).includes(guest.peer))
})

test(`${NEEDS_BROWSER} a pool's row follows its providers`, async (t) => {
  t.timeout(300_000)
  const { stage, started, end } = gate()
  t.teardown(end)
  const { network: cluster, owner } = await testPool(t, { stage })
  const { page } = await dashboardOf(t, owner)
  const pools = card(page, 'Pools')
  await pools.getByText('0 of 2').waitFor()
  const { job } = await owner.submit(await cluster.submission(undefined, ONE))
  await started
  await pools.getByText('1 of 2').waitFor()
  await look(t, page, 'pool')
  await visit(page, 'machines')
  await rowsOf(page, 'Machines').filter({ hasText: 'provider-' }).waitFor()
  await visit(page, 'network')
  await rowsOf(page, 'Providers').filter({ hasText: 'Pool:' }).waitFor()
  end()
  t.is((await ended(owner, job)).outcome?.cause, 'succeeded')
  await visit(page, '')
  await pools.getByText('0 of 2').waitFor()
})
