import test, { type ExecutionContext } from 'ava'
import { openAiEngine } from '../_engine.ts'
import { setUp, until } from '../_set-up.ts'

const OWN = 'http://localhost:3000'
const CHAT = 'https://chat.example'
/** What a browser asks before OpenAI's client in a page sends its request. */
const PREFLIGHT = {
  'access-control-request-method': 'POST',
  'access-control-request-headers': 'authorization,content-type,x-stainless-lang'
}

async function start(t: ExecutionContext, webOrigins: string[] = []) {
  const all = await setUp(t, openAiEngine(), { webOrigins })
  await all.begin()
  await until(all.services, ({ state }) => state === 'ready')
  const { address, key } = await all.services.list()
  const send = async (method: string, headers: Record<string, string>, body?: object) => {
    const sent = { method, headers, ...(body === undefined ? {} : { body: JSON.stringify(body) }) }
    return await fetch(`${address}/chat/completions`, sent)
  }
  return { ...all, send, key }
}

test('a browser learns without the key that a page of this machine may ask, also from a public page to a private network', async (t) => {
  const { send } = await start(t)
  const { status, headers } = await send('OPTIONS', {
    ...PREFLIGHT,
    origin: OWN,
    'access-control-request-private-network': 'true'
  })
  t.is(status, 204)
  t.is(headers.get('access-control-allow-origin'), OWN)
  t.is(headers.get('access-control-allow-headers'), PREFLIGHT['access-control-request-headers'])
  t.regex(headers.get('access-control-allow-methods') ?? '', /POST/)
  t.is(headers.get('access-control-allow-private-network'), 'true')
  t.is((await send('OPTIONS', {})).status, 204)
})

test('a page may read answers, streams and errors, and when to try again, but gets nothing without the key', async (t) => {
  const { send, key } = await start(t)
  const headers = { origin: OWN, 'content-type': 'application/json' }
  const authorized = { ...headers, authorization: `Bearer ${key}` }
  const answers = [
    await send('POST', authorized, { model: 'tiny-llm', stream: true }),
    await send('POST', authorized, { model: 'other' }),
    await send('POST', headers, { model: 'tiny-llm' })
  ]
  t.deepEqual(
    answers.map(({ status }) => status),
    [200, 404, 401]
  )
  for (const answer of answers) {
    t.is(answer.headers.get('access-control-allow-origin'), OWN)
    t.regex(answer.headers.get('access-control-expose-headers') ?? '', /retry-after-ms.*x-request-id/)
    t.is(answer.headers.get('vary'), 'Origin')
  }
})

test('other pages may not ask, unless the owner names them or allows all', async (t) => {
  const ask = async (origins: string[], origin = CHAT) => {
    const { status, headers } = await (await start(t, origins)).send('OPTIONS', { ...PREFLIGHT, origin })
    return [status, headers.get('access-control-allow-origin')]
  }
  t.deepEqual(await ask([]), [403, null])
  t.deepEqual(await ask([], 'http://localhost.evil.example'), [403, null])
  t.deepEqual(await ask([CHAT]), [204, CHAT])
  t.deepEqual(await ask(['*'], 'null'), [204, 'null'])
})
