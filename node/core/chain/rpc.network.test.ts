import { inspect } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { type Handler, startEndpoint } from './_endpoint.ts'
import { ChainErrorCode } from './errors.ts'
import { Rpc } from './rpc.ts'

async function connect(t: ExecutionContext, handle: Handler, timeoutMs = 60_000): Promise<Rpc> {
  const url = (await startEndpoint(t, handle)).replace('//', '//anna:secret-one@')
  const rpc = new Rpc({ rpcUrl: `${url}/v2/secret-two?key=secret-three`, timeoutMs })
  t.teardown(() => rpc.close())
  return rpc
}

test('errors hold neither the secrets of the URL nor control characters', async (t) => {
  const rpc = await connect(t, (_method, _params, { req }) => {
    throw new Error(`\u001B[2J${req.url} ${atob(req.headers.authorization!.slice(6))}`)
  })
  const error = await t.throwsAsync(rpc.probe('eth_chainId'))
  t.true(error.message.endsWith('refused eth_chainId:  [2J/v2/***?key=*** anna:***'), error.message)
  t.notRegex(inspect(error), /secret/)
})

for (const status of [408, 429, 500, 502, 503])
  test(`a call is repeated after HTTP ${status}`, async (t) => {
    let calls = 0
    const rpc = await connect(t, (_method, _params, response) =>
      calls++ === 0 ? void response.writeHead(status).end() : '0x10'
    )
    t.is(await rpc.number('eth_chainId'), 16n)
  })

// As public endpoints word them.
for (const [message, isAnswer] of [
  ['over rate limit', false],
  ['Your app has exceeded its compute units per second capacity.', false],
  ['credits limited to 6000/sec', false],
  ['project ID request rate exceeded', false],
  ['no backend is currently healthy to serve traffic', false],
  ['unsupported block number 19283', false],
  ['block is out of range', false],
  ['header not found', false],
  ['unknown block number', false],
  ['query returned more than 10000 results', true],
  ['eth_getLogs block range too large, range: 855077, max: 3500', true],
  ['missing trie node', true],
  ['internal error', true],
  ['request timed out', true],
  ['limit exceeded', true],
  ['block 0x12 not found', true]
] as const)
  test(`after "${message}", a call is repeated and a probe is ${isAnswer ? 'refused' : 'repeated'}`, async (t) => {
    let calls = 0
    const rpc = await connect(t, () => (calls++ % 2 === 0 ? Promise.reject(new Error(message)) : '0x10'))
    t.is(await rpc.number('eth_call'), 16n)
    if (isAnswer) await t.throwsAsync(rpc.probe('eth_getLogs'), { code: ChainErrorCode.refused })
    else t.is(await rpc.probe('eth_getLogs'), '0x10')
  })

for (const [message, code] of [
  ['execution reverted', ChainErrorCode.refused],
  ['internal error', ChainErrorCode.unreachable]
] as const)
  test(`a call that always gets "${message}" ends with ${code}`, async (t) => {
    const rpc = await connect(t, () => Promise.reject(new Error(message)), 4000)
    await t.throwsAsync(rpc.call('eth_call'), { code, message: new RegExp(message) })
  })

for (const [form, headerOf] of [
  ['seconds', (untilAt: number) => String(Math.ceil((untilAt - Date.now()) / 1000))],
  ['a date', (untilAt: number) => new Date(untilAt + 1000).toUTCString()]
] as const)
  test(`no request is sent before the time in Retry-After, given as ${form}`, async (t) => {
    const times: number[] = []
    const rpc = await connect(t, (_method, _params, response) =>
      times.push(Date.now()) === 1
        ? void response.writeHead(429, { 'retry-after': headerOf(times[0]! + 2000) }).end()
        : '0x10'
    )
    t.is(await rpc.number('eth_chainId'), 16n)
    t.true(times[1]! - times[0]! >= 1990)
  })

test('a Retry-After beyond the deadline fails at once, and holds back later calls', async (t) => {
  let calls = 0
  const rpc = await connect(t, (_method, _params, response) => {
    calls++
    response.writeHead(429, { 'retry-after': '300' }).end()
  })
  for (const method of ['eth_chainId', 'eth_call'])
    await t.throwsAsync(rpc.call(method), { code: ChainErrorCode.unreachable, message: /asks to wait \d{3} s/ })
  t.is(calls, 1)
})

for (const [name, status, body, message] of [
  ['a redirect', 307, '', /HTTP 307/],
  ['a web page', 200, '<html>', /not JSON-RPC/],
  ['a missing number', 200, '{"result":null}', /malformed/],
  ['a huge response', 200, ' '.repeat(5 << 20), /too large/]
] as const)
  test(`${name} is an error`, async (t) => {
    const rpc = await connect(
      t,
      (_method, _params, response) => void response.writeHead(status, { location: '/' }).end(body)
    )
    await t.throwsAsync(rpc.number('eth_chainId'), { message })
  })

test('a stalled response ends at the deadline', async (t) => {
  const rpc = await connect(t, (_method, _params, response) => void response.write('{'), 500)
  await t.throwsAsync(rpc.call('eth_chainId'), { message: /no response within 0.5 s/ })
})

test('closing ends all calls, also those that wait for a connection', async (t) => {
  const rpc: Rpc = await connect(t, () => rpc.close())
  await Promise.all(Array.from({ length: 9 }, () => t.throwsAsync(rpc.call('eth_chainId'), { message: /closed/ })))
})

test('a proxy is used, except for loopback', async (t) => {
  const env = { http_proxy: await startEndpoint(t, () => 'proxy') }
  const direct = await startEndpoint(t, () => 'direct')
  for (const [rpcUrl, expected] of [
    [direct, 'direct'],
    [direct.replace('127.0.0.1', 'rpc.localhost'), 'proxy']
  ] as const) {
    const rpc = new Rpc({ rpcUrl, env })
    t.teardown(() => rpc.close())
    t.is(await rpc.call('eth_chainId'), expected)
  }
})
