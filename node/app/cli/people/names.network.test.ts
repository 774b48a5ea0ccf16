/** Every command that takes a person or a machine, with every kind of name, in one lab. */
import test, { type ExecutionContext } from 'ava'
import { audienceOf } from '../../../../protocol/requester/audience.ts'
import { configFileOf, readConfigFile } from '../../../core/config/index.ts'
import { swarmVersion } from '../../../core/installation.ts'
import { saveShownName } from '../../../core/networks/networks.ts'
import { publicName } from '../../../core/text/public-name.ts'
import { DAY_MS, foundLab } from '../../../jobs/members/_lab.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { parseRule } from '../../../jobs/people/audience-rules.ts'
import { needs, TestNetwork } from '../../../jobs/running/_network.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { withOrigin } from '../../../workloads/base/privacy.ts'
import { userTotals } from '../../format/queue.ts'
import { apiClient, responseJson } from '../../http/client.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { agentOnly } from '../../mcp/privacy.ts'
import type { Session } from '../../mcp/session.ts'
import { withStricterOnly } from '../../submit/job/own-rule.ts'
import { makePlace, swarm } from '../_harness.ts'

const PATIENCE_MS = 60_000

async function serve(t: ExecutionContext, node: SwarmNode) {
  const { dataDir, env } = makePlace(t)
  const socket = socketPath(dataDir)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket })).close)
  return { api: apiClient(socket), cli: async (...args: string[]) => await swarm(args, { cwd: dataDir, env }) }
}

function nameOf(node: SwarmNode): string {
  return node.provider.view().settings.name
}

test.serial('a name means the same person or machine in every command', async (t) => {
  t.timeout(5 * PATIENCE_MS)
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const { admin: anna, join } = await foundLab(network, 'anna', 'provider')
  const machines = {
    ben: await join('ben', 'provider', 'unnamed-1'),
    carl1: await join('carl', 'requester', 'unnamed-2'),
    carl2: await join('carl', 'requester', 'unnamed-3'),
    // Eve's machines call themselves like a member, like a friend, and like nobody.
    eve1: await join('eve', 'provider', 'ben'),
    eve2: await join('eve', 'requester', 'benny'),
    eve3: await join('eve', 'requester', 'tower')
  }
  const { ben, carl1, carl2, eve1, eve3 } = machines
  t.deepEqual([ben, carl1, carl2, eve1].map(nameOf), ['ben', 'carl', publicName(carl2.peer), 'ben'])
  await ben.people.join(anna.people.invite('benny', Date.now() + DAY_MS))
  const { api, cli } = await serve(t, anna)
  const hasAllNames = async (): Promise<boolean> => (await anna.machines.list()).filter(({ name }) => name).length === 7
  t.true(await until(hasAllNames, PATIENCE_MS, 100))

  const allowedBy = (rule: string | undefined): string[] =>
    audienceOf(anna.people.contacts, [parseRule(rule ?? '')!]) ?? []
  const clearAllowed = async (): Promise<unknown> => await anna.provider.set({ allow: [] })
  /** Each returns the machines that it acted on, and undoes that. */
  const forPerson: Record<string, (who: string) => Promise<string[]>> = {
    only: async (only) => {
      const stored = await responseJson(api.privacy.$put({ json: { only } }))
      await responseJson(api.privacy.$put({ json: { only: 'anyone' } }))
      return allowedBy(stored.only)
    },
    'a workload with --only': async (only) =>
      allowedBy(withOrigin(anna, { ...(await network.submission()), only }, '').only),
    'data add --only': async (only) => {
      const { source } = await network.submission()
      const json = { name: 'set', path: 'dir' in source ? source.dir : '', only }
      const dataset = await responseJson(api.data.$post({ json }))
      await responseJson(api.data[':name'].$delete({ param: { name: 'set' } }))
      return allowedBy(dataset.only)
    },
    'provider set --allow': async (who) => {
      await clearAllowed()
      const { settings } = await responseJson(api.provider.$patch({ json: { allow: [who] } }))
      const others = settings.allow.filter((entry) => entry !== anna.peer)
      return [...new Set(others.flatMap((entry) => anna.people.findVerified(entry).peers))]
    },
    'ban and unban': async (who) => {
      await responseJson(api.people.bans.$post({ json: { who, endJobs: false } }))
      const { banned } = anna.people.contacts
      await responseJson(api.people.bans[':who'].$delete({ param: { who } }))
      t.deepEqual(anna.people.contacts.banned, [])
      return [...banned]
    },
    'own add and remove': async (who) => {
      const added = await responseJson(api.people.own[':who'].$put({ param: { who } }))
      t.deepEqual(await responseJson(api.people.own[':who'].$delete({ param: { who } })), { machines: [] })
      return added.machines.map(({ peer }) => peer)
    }
  }
  const forMachine: typeof forPerson = {
    machines: async (peer) => [(await responseJson(api.machines[':peer'].$get({ param: { peer } }))).peer],
    'deputy use': async (host) =>
      (await responseJson(api.deputy.hosts.$get({ query: { host } }))).hosts.map(({ peer }) => peer)
  }

  const several = new RegExp(`several machines(?=.*${carl1.peer})(?=.*${carl2.peer})`)
  const nobody = /no (other machine|machine|friend)/
  const table: Array<[who: string, person: SwarmNode[] | RegExp, machine: SwarmNode[] | RegExp]> = [
    ['ben', [ben], [ben]],
    ['Ben', [ben], [ben]],
    ['member:ben', [ben], [ben]],
    ['benny', [ben], [ben]],
    ['carl', [carl1, carl2], several],
    ['member:carl', [carl1, carl2], several],
    [carl2.peer, [carl2], [carl2]],
    ['tower', /no friend/, [eve3]],
    ['nobody', nobody, nobody]
  ]
  const check = async (title: string, act: () => Promise<string[]>, expected: SwarmNode[] | RegExp): Promise<void> => {
    const outcome = await act().then((peers) => peers.toSorted().join(), String)
    if (expected instanceof RegExp) t.regex(outcome, expected, title)
    else
      t.is(
        outcome,
        expected
          .map(({ peer }) => peer)
          .sort()
          .join(),
        title
      )
  }
  for (const [who, person, machine] of table) {
    for (const [command, act] of Object.entries(forPerson)) await check(`${command} ${who}`, () => act(who), person)
    for (const [command, act] of Object.entries(forMachine)) await check(`${command} ${who}`, () => act(who), machine)
  }
  for (const [who, person] of table.filter(([, expected]) => Array.isArray(expected) && expected[0] !== ben))
    await check(`bill ${who}`, async () => (await anna.bills.statement(who)).peers, person)

  // The CLI looks names up itself where it writes the settings or needs a peer ID.
  await clearAllowed()
  t.regex((await cli('provider', 'set', '--allow', 'carl')).stderr, /^member:carl$/m)
  t.notRegex((await cli('provider', 'set', '--disallow', 'carl')).stderr, /carl/)
  t.like(await cli('provider', 'set', '--allow', 'tower'), { code: 2 })
  t.regex((await cli('trust', 'carl', 'auto')).stderr, several)

  // Eve's provider is free too, and calls itself ben.
  const submit = async (only: string | undefined) =>
    await anna.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 }, only }))
  t.like(await anna.wait((await submit('ben')).job), {
    members: [{ peer: ben.peer }],
    restrictedBy: ['--only member:ben']
  })
  // A job file's `only: friends` still holds beside `--only NAME`, and the other way round.
  await t.throwsAsync(submit(withStricterOnly({ only: 'eve' }, 'friends', 'job.yaml').only), {
    message: /no friend named eve/
  })
  await t.throwsAsync(submit(withStricterOnly({ only: 'friends' }, 'eve', 'job.yaml').only), {
    message: /no friend named eve/
  })
  const forFriend = await submit(withStricterOnly({ only: 'benny' }, 'friends', 'job.yaml').only)
  t.like(await anna.wait(forFriend.job), { restrictedBy: ['--only benny'] })

  // A typed name is compared with `member:NAME` by what it means.
  const session = { client: async () => api } as Session
  const ofAgent = async (only: string, setting: string): Promise<string | undefined> => {
    anna.people.only = setting
    return await agentOnly(session, only)
  }
  const comparisons: Array<[typed: string, other: string, expected: SwarmNode[] | RegExp]> = [
    ['carl', 'member:carl', [carl1, carl2]],
    ['carl', 'friends,member:carl', [carl1, carl2]],
    ['member:carl', 'member:carl,member:eve', [carl1, carl2]],
    ['eve', 'member:carl', /conflicts|may allow others/],
    ['benny', 'member:benny', /conflicts/]
  ]
  const allowedByTyped = (only: string | undefined): string[] => allowedBy(anna.people.checkRule(only ?? ''))
  const ofStep = (only: string, step: string): string[] => allowedByTyped(withStricterOnly({ only }, step, 'step').only)
  for (const [typed, other, expected] of comparisons) {
    await check(`agent ${typed} in ${other}`, async () => allowedByTyped(await ofAgent(typed, other)), expected)
    await check(`--only ${typed}, step ${other}`, async () => ofStep(typed, other), expected)
    await check(`--only ${other}, step ${typed}`, async () => ofStep(other, typed), expected)
  }
  anna.people.only = 'anyone'

  // A repeated job keeps the meaning that the name had.
  const first = await anna.submit(
    await network.submission(undefined, {
      needs: { ...needs, nodes: 1 },
      only: 'ben',
      recipe: { flags: { only: 'ben' }, without: [] }
    })
  )
  await anna.wait(first.job)
  t.is((await anna.submission(first.job)).flags.only, 'member:ben')

  const befriend = async (name: string, machine: SwarmNode): Promise<unknown> =>
    await machine.people.join(anna.people.invite(name, Date.now() + DAY_MS))
  const checkPerson = async (who: string, expected: SwarmNode[] | RegExp, state: string): Promise<void> => {
    for (const [command, act] of Object.entries(forPerson))
      await check(`${command} ${who}, ${state}`, () => act(who), expected)
  }
  const bannedBy = async (who: string, wholePerson = false): Promise<string[]> => {
    const { ban } = await responseJson(api.people.bans.$post({ json: { who, endJobs: false, wholePerson } }))
    const { banned } = anna.people.contacts
    anna.people.unban(ban.name)
    return [...banned]
  }
  await check('the dashboard bans a member', () => bannedBy(carl2.peer, true), [carl1, carl2])
  const property = await api.people.bans.$post({ json: { who: 'constructor', endJobs: false, wholePerson: true } })
  t.is(property.status as number, 404)
  t.is((await api.provider.$patch({ json: { allow: ['nobody'] } })).status as number, 400)

  await befriend('carl', carl1)
  await checkPerson('carl', [carl1, carl2], 'a friend and a member')
  await check('an agent stays within a friend', async () => allowedByTyped(await ofAgent('carl', 'carl')), [carl1])
  anna.people.only = 'anyone'

  await cli('ban', 'ben')
  for (const who of ['ben', ben.peer])
    t.regex((await cli('provider', 'set', '--allow', who)).stderr, /is banned[^]*swarm unban member:ben/)
  await cli('unban', 'ben')

  await clearAllowed()
  await cli('provider', 'set', '--allow', 'carl')
  t.regex((await cli('provider', 'set', '--disallow', 'carl')).stderr, /still be allowed by the entry friends/)
  const dataDir = (await anna.status()).dataDir
  await responseJson(api.provider.$patch({ json: { allow: ['me', 'carl'], save: true } }))
  t.regex((await cli('friend', 'remove', 'carl')).stderr, /no longer accepted/)
  t.deepEqual(anna.provider.view().settings.allow, [anna.peer, 'me'])
  t.deepEqual(readConfigFile(configFileOf(dataDir)).allow, ['me'])
  const toMember = /no friend.*use member:/
  await checkPerson('member:carl', [carl1, carl2], 'a former friend')
  const { 'own add and remove': _, 'ban and unban': banned, ...granting } = forPerson
  for (const act of [banned!, ...Object.values(granting)]) await check('a former friend', () => act('carl'), toMember)

  anna.people.invite('eve', Date.now() + DAY_MS)
  for (const act of Object.values(granting)) await check('an invited friend', () => act('eve'), toMember)
  await check('ban an invited friend', () => bannedBy('eve'), [])
  t.deepEqual(anna.people.view.invitations, [])

  for (const name of ['eve', 'charles']) await befriend(name, carl1)
  await check('a renamed friend', () => forPerson.only!('eve'), toMember)
  await responseJson(api.provider.$patch({ json: { allow: ['member:carl'] } }))
  t.regex((await cli('friend', 'remove', 'charles')).stderr, /still accepts jobs from member:carl/)
  await check('a renamed and removed friend', () => forPerson.only!('eve'), toMember)

  const laptop = await join('anna', 'requester', 'laptop')
  await join('anna', 'requester', 'desktop')
  await befriend('anna', laptop)
  for (const who of [laptop.peer, 'anna']) await check("one's own laptop", () => bannedBy(who), [laptop])
  await check("the dashboard bans none of one's own", () => bannedBy(laptop.peer, true), /this machine is yours/)

  // A new friend is named after her machine, but never like another member.
  const friend = await anna.people.join(eve1.people.invite('anna', Date.now() + DAY_MS))
  t.is(friend.name, 'ben-2')

  const removed = await anna.memberAdmin.remove('Ben')
  t.deepEqual(
    removed.machines.map(({ peer }) => peer),
    [ben.peer]
  )
  t.like(await anna.machines.find('ben'), { peer: ben.peer })
  await t.throwsAsync(anna.memberAdmin.remove('tower'), { message: /no member is named tower/ })
})

test.serial("the queue has one total for each member, whatever her machines' names", async (t) => {
  t.timeout(5 * PATIENCE_MS)
  const gate = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, { program: async () => await gate.promise })
  const { admin: anna, join } = await foundLab(network, 'anna', 'provider')
  const ben = await join('ben', 'provider')
  const users: Array<[node: SwarmNode, shownName: string]> = [
    [await join('carl', 'requester', 'laptop'), 'carlito'],
    [await join('carl', 'requester', 'desk'), 'carl'],
    [await join('eve'), 'carl']
  ]
  const { api } = await serve(t, anna)
  for (const [node, shownName] of users) {
    saveShownName((await node.status()).dataDir, network.name, shownName)
    const { job } = await node.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
    const isPlaced = (): boolean => node.job(job).phase === 'running' || node.job(job).waiting?.queue !== undefined
    t.true(await until(isPlaced, PATIENCE_MS, 20))
  }
  t.is(ben.provider.view().leases.length, 1)

  const totals = async (): Promise<string> =>
    userTotals(await responseJson(api.queue.$get()))
      .map(({ user, running, waiting }) => `${user} ${running.jobs}+${waiting.jobs}`)
      .join()
  await until(async () => (await totals()) === 'carl 2+0,eve 0+1', PATIENCE_MS, 200)
  t.is(await totals(), 'carl 2+0,eve 0+1')
  gate.resolve(0)
})
