import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { openAiEngine, WORDS } from './_engine.ts'
import { setUp, until } from './_set-up.ts'

const messages = [{ role: 'user' as const, content: 'Hello' }]
const isTaken = () => false

async function start(t: ExecutionContext) {
  const owner = await setUp(t, openAiEngine())
  const anna = await setUp(t, openAiEngine())
  const ben = await setUp(t, openAiEngine())
  for (const { services } of [owner, anna, ben]) await services.open()
  await owner.begin()
  await until(owner.services, ({ state }) => state === 'ready')
  const { keys } = owner.services.address
  const invite = async (limits: { requestsPerMinute?: number; expiresAt?: number } = {}) => {
    const { key } = await keys.add({ name: 'anna', services: ['chat'], ...limits }, 'invitation')
    return owner.node.invited.invite({ key, service: 'chat' })
  }
  const clientOf = async ({ services }: typeof anna) => {
    const { address, key } = await services.list()
    return new OpenAI({ baseURL: address, apiKey: key, maxRetries: 0 })
  }
  return { owner, anna, ben, keys, invite, clientOf }
}

test('an invited node has the service at its own address, with its own key and another name', async (t) => {
  const { anna, keys, invite, clientOf } = await start(t)
  const joined = await anna.services.joined.join(await invite(), 'far', isTaken)
  t.deepEqual(joined.models, ['chat', 'tiny-llm'])
  const client = await clientOf(anna)
  const stream = await client.chat.completions.create({ model: 'far', messages, stream: true })
  let said = ''
  for await (const { choices } of stream) said += choices[0]?.delta.content ?? ''
  t.is(said, WORDS.join(''))
  t.is((await client.chat.completions.create({ model: 'tiny-llm', messages })).choices.length, 1)
  const { address, key } = await anna.services.list()
  const other = await fetch(new URL('/far/docs', address), { headers: { authorization: `Bearer ${key}` } })
  t.is(other.status, 200, 'all paths of the program can be reached')
  t.like((await keys.list())[0], { name: 'anna', requests: 3, tokens: { prompt: 14, completion: 2 * WORDS.length } })
})

test('an invitation is for one node, until it is withdrawn', async (t) => {
  const { anna, ben, keys, invite, clientOf } = await start(t)
  const invitation = await invite()
  await anna.services.joined.join(invitation, undefined, isTaken)
  await t.throwsAsync(ben.services.joined.join(invitation, undefined, isTaken), { message: /another node is using it/ })
  t.deepEqual(ben.services.joined.all, [])
  const client = await clientOf(anna)
  await keys.remove('anna')
  await t.throwsAsync(client.chat.completions.create({ model: 'chat', messages }), { message: /no longer valid/ })
  await t.throwsAsync(ben.services.joined.join(invitation, undefined, isTaken), { message: /no longer valid/ })
})

test('limits of an invitation reach the programs behind it, and its key works at no other listener', async (t) => {
  const { owner, anna, invite, clientOf } = await start(t)
  const invitation = await invite({ requestsPerMinute: 1 })
  await anna.services.joined.join(invitation, undefined, isTaken)
  const client = await clientOf(anna)
  await client.chat.completions.create({ model: 'chat', messages })
  await t.throwsAsync(client.chat.completions.create({ model: 'chat', messages }), {
    instanceOf: OpenAI.RateLimitError
  })
  const { address } = await owner.services.list()
  const { key } = anna.node.invited.read(invitation)
  t.is((await fetch(`${address}/models`, { headers: { authorization: `Bearer ${key}` } })).status, 401)
})

test('a node uses the services of others again after a restart, until it leaves them', async (t) => {
  const { anna, invite, clientOf } = await start(t)
  await anna.services.joined.join(await invite(), undefined, isTaken)
  await t.throwsAsync(anna.begin(), { code: 'ERR_SERVICE_NAME_TAKEN' })
  await anna.services.close()
  const services = anna.open()
  await services.open()
  const client = await clientOf({ ...anna, services })
  t.is((await client.chat.completions.create({ model: 'chat', messages })).choices.length, 1)
  t.true(await services.joined.leave('chat'))
  t.false(await services.joined.leave('chat'))
  t.deepEqual((await services.list()).joined, [])
})

test('a changed or cut invitation is refused in words', async (t) => {
  const { owner, anna, invite } = await start(t)
  const invitation = await invite()
  const join = async (text: string) => await anna.services.joined.join(text, undefined, isTaken)
  const whole = /copy all of the text/
  for (const text of [
    '',
    'hello',
    invitation.slice(0, -3),
    invitation.replace('swarm-invitation-', 'swarm-invitation-A')
  ])
    await t.throwsAsync(join(text), { message: whole })
  await t.throwsAsync(owner.services.joined.join(invitation, undefined, isTaken), { message: /created by this node/ })
})
