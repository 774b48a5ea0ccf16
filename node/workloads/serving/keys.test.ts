import { mkdir, mkdtemp, readFile, rm, rmdir } from 'node:fs/promises'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { openAiEngine, WORDS } from './_engine.ts'
import { setUp, until } from './_set-up.ts'
import { Keys } from './keys.ts'
import { Meter } from './gateway/meter.ts'

const DAY_MS = 86_400_000

async function makeKeys(t: ExecutionContext) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-keys-'))
  t.teardown(async () => await rm(dir, { recursive: true, force: true }))
  const clock = { now: 1_000_000 }
  const file = join(dir, 'keys.json')
  const open = (): Keys => {
    const keys = new Keys(file, () => clock.now)
    t.teardown(async () => await keys.close())
    return keys
  }
  return { file, clock, open }
}

test('keys outlast a restart with their usage, and nobody can read them from the disk', async (t) => {
  const { file, open } = await makeKeys(t)
  const before = open()
  const { key } = await before.add({ name: 'anna', services: ['chat'] }, 'key')
  const guest = await before.find(key)
  t.is(guest?.begin(), undefined)
  guest?.count({ prompt: 3, completion: 4 })
  await before.close()
  t.false((await readFile(file, 'utf8')).includes(key))
  const after = open()
  t.is((await after.find(key))?.record.name, 'anna')
  t.like((await after.list())[0], { name: 'anna', requests: 1, tokens: { prompt: 3, completion: 4 } })
  await t.throwsAsync(after.add({ name: 'anna', services: [] }, 'key'), { code: 'ERR_SERVICE_KEY_TAKEN' })
  await after.remove('anna')
  t.is(await after.find(key), undefined)
  await t.throwsAsync(after.remove('anna'), { code: 'ERR_SERVICE_KEY_UNKNOWN' })
})

test('a key that has used its tokens gets more the next day, also if the node started again', async (t) => {
  const { clock, open } = await makeKeys(t)
  const before = open()
  const { key } = await before.add(
    { name: 'anna', services: [], tokensPerDay: 10, expiresAt: clock.now + 3 * DAY_MS },
    'key'
  )
  const guest = await before.find(key)
  t.is(guest?.begin(), undefined)
  guest?.count({ prompt: 4, completion: 8 })
  await before.close()
  clock.now += DAY_MS / 2
  const after = await open().find(key)
  t.like(after?.begin(), { status: 429, retryAfterMs: DAY_MS / 2 })
  clock.now += DAY_MS / 2
  t.is(after?.begin(), undefined)
  t.false(after?.isExpired)
  clock.now += 2 * DAY_MS
  t.true(after?.isExpired)
})

test('the tokens of a guest are counted as the engine says, also of streams, which look as if nobody counted', async (t) => {
  const { services, begin } = await setUp(t, openAiEngine())
  await begin()
  await until(services, ({ state }) => state === 'ready')
  const { address } = await services.list()
  const { keys } = services.address
  const { key } = await keys.add({ name: 'anna', services: ['chat'] }, 'key')
  const ask = async (body: object) => {
    const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' }
    const question = { model: 'chat', messages: [], ...body }
    return await (
      await fetch(`${address}/chat/completions`, { method: 'POST', headers, body: JSON.stringify(question) })
    ).text()
  }
  const spent = async () => (await keys.list())[0]
  await ask({})
  t.like(await spent(), { requests: 1, tokens: { prompt: 7, completion: WORDS.length } })
  const stream = await ask({ stream: true })
  t.false(stream.includes('usage'))
  t.true(stream.endsWith('data: [DONE]\n\n'))
  t.regex(stream, /Grüße/)
  t.like(await spent(), { requests: 2, tokens: { prompt: 14, completion: 2 * WORDS.length } })
  const asked = await ask({ stream: true, stream_options: { include_usage: true } })
  t.regex(asked, /"usage":\{"prompt_tokens":7/)
})

test('a guest whose requests never end takes no room from the owner', async (t) => {
  const { services, begin, ask } = await setUp(t, openAiEngine())
  await begin()
  await until(services, ({ state }) => state === 'ready')
  const { address } = await services.list()
  const { keys } = services.address
  const { key } = await keys.add({ name: 'anna', services: ['chat'] }, 'key')
  const headers = { authorization: `Bearer ${key}`, 'transfer-encoding': 'chunked' }
  // Each has to get room for the largest body, and all together would take all that there is.
  const begun = Array.from({ length: 8 }, () => {
    const sent = request(`${address}/chat/completions`, { method: 'POST', headers, agent: false })
    sent.on('error', () => {})
    sent.flushHeaders()
    return sent
  })
  while ((await keys.list())[0]?.requests !== begun.length) await setImmediate()
  t.is((await ask({ model: 'chat', messages: [] })).status, 200)
  for (const sent of begun) sent.destroy()
})

test('tokens are read wherever an answer is cut into pieces, and estimated where a stream was left', (t) => {
  const answer = Buffer.from(
    '{"choices":[{"text":"say \\"usage\\": {\\"prompt_tokens\\": 9}"}],"usage":{"prompt_tokens":3,"completion_tokens":5}}'
  )
  for (let at = 0; at <= answer.length; at++) {
    const meter = new Meter(100, false)
    for (const piece of [answer.subarray(0, at), answer.subarray(at)]) meter.read(piece, false)
    t.deepEqual(meter.tokens, { prompt: 3, completion: 5 }, `cut at ${at}`)
  }
  const left = new Meter(100, true)
  left.read(Buffer.from('data: {"choices":[{}]}\n\ndata: {"choices":[{}]}\r\n\r\ndata: {"cho'), true)
  t.deepEqual(left.tokens, { prompt: 25, completion: 2 })
  const message = new Meter(100, false)
  message.read(Buffer.from('data: {"message":{"usage":{"input_tokens":6,"output_tokens":1}}}\n\n'), true)
  message.read(Buffer.from('data: {"type":"message_delta","usage":{"output_tokens":8}}\n\n'), true)
  t.deepEqual(message.tokens, { prompt: 6, completion: 8 })
})

test('a prompt of 37 tokens counts as 37 in each API, however many were cached', (t) => {
  for (const usages of [
    [{ prompt_tokens: 37, prompt_tokens_details: { cached_tokens: 36 }, cache_read_input_tokens: 36 }],
    [{ input_tokens: 37, input_tokens_details: { cached_tokens: 36 } }],
    [{ cache_read_input_tokens: 36, input_tokens: 1 }],
    [{ input_tokens: 1, cache_creation_input_tokens: 6, cache_read_input_tokens: 30 }, { input_tokens: 1 }],
    [
      { input_tokens: 37, cache_read_input_tokens: null },
      { input_tokens: 1, cache_read_input_tokens: 36 }
    ]
  ]) {
    const meter = new Meter(100, false)
    for (const usage of usages) meter.read(Buffer.from(`data: ${JSON.stringify({ usage })}\n\n`), true)
    t.is(meter.tokens.prompt, 37, JSON.stringify(usages))
  }
})

test('a key whose removal cannot be saved goes on, because it would be back after a restart', async (t) => {
  const { file, open } = await makeKeys(t)
  const keys = open()
  const { key } = await keys.add({ name: 'anna', services: [] }, 'key')
  // Nothing can take the place of a folder.
  await rm(file)
  await mkdir(file)
  await t.throwsAsync(keys.remove('anna'), { code: 'EISDIR' })
  t.not(await keys.find(key), undefined)
  await rmdir(file)
  await keys.remove('anna')
  t.is(await keys.find(key), undefined)
  t.is(await open().find(key), undefined)
})
