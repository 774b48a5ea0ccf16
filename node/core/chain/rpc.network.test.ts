import { inspect } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { type Handler, startEndpoint } from './_endpoint.ts'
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
  const error = await t.throwsAsync(rpc.call('eth_chainId'))
  t.true(error.message.endsWith('refused eth_chainId:  [2J/v2/***?key=*** anna:***'), error.message)
  t.notRegex(inspect(error), /secret/)
})

test('a call is repeated after a rate limit', async (t) => {
  let calls = 0
  const rpc = await connect(t, (_method, _params, response) =>
    calls++ === 0 ? void response.writeHead(429).end() : '0x10'
  )
  t.is(await rpc.number('eth_chainId'), 16n)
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
