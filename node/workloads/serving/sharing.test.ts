import test from 'ava'
import { parseListener } from '../../app/cli/serve/share.ts'
import { openAiEngine } from './_engine.ts'
import { setUp, until } from './_set-up.ts'

test('with a key, programs of other machines get in as long as the address is open for them', async (t) => {
  const { services, begin } = await setUp(t, openAiEngine())
  await services.open()
  await begin()
  await until(services, ({ state }) => state === 'ready')
  const { sharing } = services
  const { key } = await sharing.addKey({ name: 'anna', services: ['chat'] })
  const { network } = await sharing.listen({ host: '127.0.0.1', port: 0 })
  const statusAt = async (origin: string): Promise<number> =>
    (await fetch(`${origin}/models`, { headers: { authorization: `Bearer ${key}` } })).status
  const outside = `http://127.0.0.1:${network?.port}/v1`
  t.is(await statusAt(outside), 200)
  await sharing.removeKey('anna')
  t.is(await statusAt(outside), 401)
  t.deepEqual(await sharing.listen(undefined), {})
  await t.throwsAsync(statusAt(outside))
})

test('a node without services of its own opens its address for one that it joins, and closes it when it leaves', async (t) => {
  const owner = await setUp(t, openAiEngine())
  const guest = await setUp(t, openAiEngine())
  for (const { services } of [owner, guest]) await services.open()
  await owner.begin()
  await until(owner.services, ({ state }) => state === 'ready')
  const { invitation } = await owner.services.sharing.invite('chat', { name: 'ben' })
  await t.throwsAsync(guest.services.sharing.join(invitation, 'v1'), { message: /cannot have this name/ })
  t.like(await guest.services.sharing.join(invitation), { name: 'chat' })
  const { address, key } = await guest.services.list()
  const ask = async () => await fetch(`${address}/models`, { headers: { authorization: `Bearer ${key}` } })
  t.is((await ask()).status, 200)
  await guest.services.sharing.leave('chat')
  await t.throwsAsync(ask())
})

test('keys and invitations are only for services that there are, and leaving only for those that were joined', async (t) => {
  const { services, begin } = await setUp(t, openAiEngine())
  await services.open()
  await begin()
  const { sharing } = services
  const wrong = { message: 'this node has no service chta: the services are chat', code: 'ERR_SERVICE_UNKNOWN' }
  await t.throwsAsync(sharing.addKey({ name: 'anna', services: ['chta'] }), wrong)
  await t.throwsAsync(sharing.invite('chta', { name: 'anna' }), wrong)
  await t.throwsAsync(sharing.leave('chat'), { code: 'ERR_SERVICE_UNKNOWN' })
  t.deepEqual(await sharing.keys(), [])
})

test('an address to open is a port, or an address of this machine with a port', (t) => {
  t.deepEqual(parseListener('8080'), { host: '0.0.0.0', port: 8080 })
  t.deepEqual(parseListener('192.168.1.5:80'), { host: '192.168.1.5', port: 80 })
  t.deepEqual(parseListener('[::1]:80'), { host: '::1', port: 80 })
  for (const text of ['', 'home', '0', '99999', ':80 ']) t.throws(() => parseListener(text), { code: 'ERR_USAGE' })
})
