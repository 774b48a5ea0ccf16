import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { until as eventually } from '../../machine/privileged/host/wait.ts'
import { openAiEngine } from './_engine.ts'
import { setUp, until } from './_set-up.ts'

const messages = [{ role: 'user' as const, content: 'Hello' }]
const STANDBY = { replicas: { min: 0, max: 1 } }

type Place = Awaited<ReturnType<typeof setUp>>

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

for (const loss of ['sleeps', 'stops'] as const)
  test(`a guest loses no request if the first gateway ${loss}, and returns to it`, async (t) => {
    const { host, standby, guest, invite, chat, requestsAt, returnsTo } = await start(t)
    await guest.services.sharing.join(`${await invite(host)},${await invite(standby)}`)
    await chat(guest)
    t.deepEqual([await requestsAt(host), await requestsAt(standby)], [1, 0])
    if (loss === 'sleeps') host.node.isAsleep = true
    else await host.services.close()
    await Promise.all([chat(guest), chat(guest)])
    await chat(guest)
    t.is(await requestsAt(standby), 3)
    host.node.isAsleep = false
    const services = loss === 'sleeps' ? host.services : host.open()
    if (loss === 'stops') await services.open()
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
    const works = async (): Promise<boolean> =>
      await chat(guest).then(
        () => true,
        () => false
      )
    t.true(await eventually(works, 60_000, 200))
  })

test('a rate limit or a removed key at the first gateway is final', async (t) => {
  const { host, standby, guest, invite, chat, requestsAt } = await start(t)
  await guest.services.sharing.join(`${await invite(host, { requestsPerMinute: 1 })},${await invite(standby)}`)
  await chat(guest)
  await t.throwsAsync(chat(guest), { instanceOf: OpenAI.RateLimitError })
  await host.services.sharing.removeKey('carol')
  await t.throwsAsync(chat(guest), { message: /no longer valid/ })
  t.is(await requestsAt(standby), 0)
})

test('joining binds the invitation of the standby too', async (t) => {
  const { host, standby, guest, invite } = await start(t)
  await guest.services.sharing.join(`${await invite(host)},${await invite(standby)}`)
  const isBound = async (): Promise<boolean> => (await standby.services.sharing.keys())[0]?.node !== undefined
  t.true(await eventually(isBound, 60_000, 20))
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
  await chat(owner).catch(() => {})
  await chat(owner)
  t.is(await requestsAt(host), 1)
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
