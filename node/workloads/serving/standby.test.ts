import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { until as eventually } from '../../machine/privileged/host/wait.ts'
import { openAiEngine } from './_engine.ts'
import { setUp, until } from './_set-up.ts'

const messages = [{ role: 'user' as const, content: 'Hello' }]
const STANDBY = { replicas: { min: 0, max: 1 } }

type Place = Awaited<ReturnType<typeof setUp>>

async function succeeds(request: Promise<void>): Promise<boolean> {
  return (await Promise.allSettled([request]))[0].status === 'fulfilled'
}

async function start(t: ExecutionContext) {
  t.timeout(120_000)
  const host = await setUp(t, openAiEngine())
  const standby = await setUp(t, openAiEngine())
  const guest = await setUp(t, openAiEngine())
  for (const { services } of [host, standby, guest]) await services.open()
  await host.begin()
  await standby.begin(STANDBY)
  await until(host.services, ({ state }) => state === 'ready')
  const invite = async ({ services }: Place, limits = {}): Promise<string> =>
    (await services.sharing.invite('chat', { name: 'carol', ...limits })).invitation
  const chat = async ({ services }: Place): Promise<void> => {
    const { address, key } = await services.list()
    await new OpenAI({ baseURL: address, apiKey: key, maxRetries: 0 }).chat.completions.create({
      model: 'chat',
      messages
    })
  }
  const requestsAt = async ({ services }: Place): Promise<number> => (await services.sharing.keys())[0]?.requests ?? 0
  /** Sends requests until one has reached this place. */
  const returnsTo = async (from: Place, place: Place): Promise<boolean> => {
    const before = await requestsAt(place)
    const hasReturned = async (): Promise<boolean> => {
      await chat(from)
      return (await requestsAt(place)) > before
    }
    return await eventually(hasReturned, 60_000, 200)
  }
  return { host, standby, guest, invite, chat, requestsAt, returnsTo }
}

for (const loss of ['sleeps', 'stops', 'drops the service'] as const)
  test(`a guest loses no request if the first gateway ${loss}, and returns to it`, async (t) => {
    const { host, standby, guest, invite, chat, requestsAt, returnsTo } = await start(t)
    await guest.services.sharing.join(`${await invite(host)},${await invite(standby)}`)
    await chat(guest)
    t.deepEqual([await requestsAt(host), await requestsAt(standby)], [1, 0])
    if (loss === 'sleeps') host.node.isAsleep = true
    else await (loss === 'stops' ? host.services.close() : host.services.stop('chat'))
    await Promise.all([chat(guest), chat(guest)])
    await chat(guest)
    t.is(await requestsAt(standby), 3)
    host.node.isAsleep = false
    const services = loss === 'stops' ? host.open() : host.services
    if (loss === 'stops') await services.open()
    if (loss === 'drops the service') await host.begin()
    t.true(await returnsTo(guest, { ...host, services }))
  })

for (const places of [1, 2])
  test(`a guest gets an error, and does not wait, if all of ${places} gateways sleep`, async (t) => {
    const { host, standby, guest, invite, chat } = await start(t)
    const invitations = [await invite(host), await invite(standby)].slice(0, places)
    await guest.services.sharing.join(invitations.join(','))
    await chat(guest)
    host.node.isAsleep = true
    standby.node.isAsleep = true
    await t.throwsAsync(chat(guest), { message: /the node that serves chat does not answer/ })
    host.node.isAsleep = false
    t.true(await eventually(async () => await succeeds(chat(guest)), 60_000, 200))
  })

test('a guest stays with the standby until the first has a replica, but a suspended service is final', async (t) => {
  const { host, standby, guest, invite, chat, requestsAt, returnsTo } = await start(t)
  await guest.services.sharing.join(`${await invite(host)},${await invite(standby)}`)
  await host.services.change('chat', { replicas: 0 })
  await until(host.services, ({ replicas }) => replicas.length === 0)
  await t.throwsAsync(chat(guest), { message: /^503/ })
  t.is(await requestsAt(standby), 0)
  host.node.isBusy = true
  await host.services.change('chat', { replicas: 1 })
  t.true(await eventually(async () => await succeeds(chat(guest)), 60_000, 200))
  await chat(guest)
  t.is(await requestsAt(standby), 2)
  host.node.isBusy = false
  for (const job of host.node.running) host.node.end(job, 'no-provider')
  t.true(await returnsTo(guest, host))
})

test('a guest moves to the standby if a first place that may scale to zero has failed', async (t) => {
  const { host, standby, guest, invite, chat, requestsAt } = await start(t)
  await guest.services.sharing.join(`${await invite(host)},${await invite(standby)}`)
  await host.services.stop('chat')
  host.node.isBusy = true
  await host.begin(STANDBY)
  const hasFailed = async (): Promise<boolean> => {
    for (const job of host.node.running) host.node.end(job, 'data-failed')
    return (await host.services.view('chat')).state === 'failed'
  }
  t.true(await eventually(hasFailed, 60_000, 50))
  await chat(guest)
  t.is(await requestsAt(standby), 1)
})

test("the owner's request returns to a host that is back before her standby has a replica", async (t) => {
  const { host, standby: owner, invite, chat, requestsAt } = await start(t)
  await owner.services.sharing.join(await invite(host), undefined, { on: '@deputy' })
  await until(owner.services, ({ state }) => state === 'ready')
  const endJobs = (): void => {
    for (const job of owner.node.running) owner.node.end(job, 'no-provider')
  }
  owner.node.isBusy = true
  endJobs()
  const isHostUp = (): boolean => owner.services.joined.all.every((joined) => joined.ready().length > 0)
  host.node.isAsleep = true
  const answered = chat(owner)
  t.true(await eventually(() => !isHostUp(), 60_000, 50))
  host.node.isAsleep = false
  t.true(await eventually(isHostUp, 60_000, 50))
  owner.node.isBusy = false
  endJobs()
  await answered
  t.is(await requestsAt(host), 1)
})

test("a new invitation of the same node replaces a guest's old one, and another node's does not", async (t) => {
  const { host, standby, guest, invite, chat } = await start(t)
  await guest.services.sharing.join(await invite(host))
  const second = await invite(standby)
  await t.throwsAsync(guest.services.sharing.join(second), { message: /swarm serve leave chat/ })
  await t.throwsAsync(guest.services.stop('chat'), { message: /swarm serve leave chat/ })
  await host.services.sharing.removeKey('carol')
  await guest.services.sharing.join(`${await invite(host)},${second}`)
  await t.notThrowsAsync(chat(guest))
})

test('a rate limit or a removed key at the first gateway is final', async (t) => {
  const { host, standby, guest, invite, chat, requestsAt } = await start(t)
  await guest.services.sharing.join(`${await invite(host, { requestsPerMinute: 1 })},${await invite(standby)}`)
  await chat(guest)
  await t.throwsAsync(chat(guest), { instanceOf: OpenAI.RateLimitError })
  await host.services.sharing.removeKey('carol')
  await t.throwsAsync(chat(guest), { message: /^401 .*no longer valid/ })
  t.is(await requestsAt(standby), 0)
})

test('joining binds every invitation, so nobody else can use a part of it', async (t) => {
  const { host, standby, guest, invite } = await start(t)
  const invitation = `${await invite(host)},${await invite(standby)}`
  await guest.services.sharing.join(invitation)
  t.like(await standby.services.sharing.keys(), [{ node: guest.node.identity.peer }])
  const other = await setUp(t, openAiEngine())
  await t.throwsAsync(other.services.sharing.join(invitation), { message: /another node is using it/ })
})

test("a model's own name works at once after a restart, and a lost gateway gets no batch line", async (t) => {
  const { host, guest, invite } = await start(t)
  await guest.services.sharing.join(await invite(host))
  await guest.services.close()
  const services = guest.open()
  await services.open()
  const { address, key } = await services.list()
  const { chat } = new OpenAI({ baseURL: address, apiKey: key, maxRetries: 0 })
  await t.notThrowsAsync(chat.completions.create({ model: 'tiny-llm', messages }))
  await host.services.close()
  await t.throwsAsync(chat.completions.create({ model: 'chat', messages }), { message: /^503 the node that serves/ })
  t.deepEqual(services.served()[0]?.ready(), [])
})

test("the owner's requests go to her service on a host before her own standby, also after a restart", async (t) => {
  const { host, standby, invite, chat, requestsAt, returnsTo } = await start(t)
  const joined = await standby.services.sharing.join(await invite(host), undefined, { on: '@deputy' })
  t.deepEqual(joined.places, ['@deputy', '@here'])
  await standby.services.close()
  const owner = { ...standby, services: standby.open() }
  await owner.services.open()
  await chat(owner)
  t.is(await requestsAt(host), 1)
  host.node.isAsleep = true
  await chat(owner)
  await chat(owner)
  t.is(await requestsAt(host), 1)
  const countAt = async ({ services }: Place): Promise<number> =>
    ((await services.view('chat')).figures ?? []).reduce((sum, { requests }) => sum + requests, 0)
  t.deepEqual([await countAt(host), await countAt(owner)], [1, 2])
  host.node.isAsleep = false
  t.true(await returnsTo(owner, host))
  await owner.services.sharing.leave('chat', '@deputy')
  t.deepEqual((await owner.services.list()).joined, [])
})

test("the owner's places of one name merge, standbys last, and another person's service keeps its name", async (t) => {
  const { host, standby, guest: owner, invite, chat, requestsAt } = await start(t)
  const { sharing } = owner.services
  const invitation = await invite(host)
  await sharing.join(await invite(standby), undefined, { on: 'server', isStandby: true })
  for (let repeat = 0; repeat < 2; repeat++)
    t.deepEqual((await sharing.join(invitation, undefined, { on: '@deputy' })).places, ['@deputy', 'server'])
  await chat(owner)
  t.deepEqual([await requestsAt(host), await requestsAt(standby)], [1, 0])
  await t.throwsAsync(sharing.join(invitation), { code: 'ERR_SERVICE_NAME_TAKEN' })
  await sharing.leave('chat')
  await sharing.join(invitation)
  await t.throwsAsync(sharing.join(invitation, undefined, { on: 'server' }), { code: 'ERR_SERVICE_NAME_TAKEN' })
})
