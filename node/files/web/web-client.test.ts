import test, { type ExecutionContext } from 'ava'
import { addOwnNetworks } from '../../machine/egress/own-networks.ts'
import { listen } from './_server.ts'
import { WebClient } from './web-client.ts'

/** A server on loopback, which is no public address. `asked` has what arrived there. */
async function server(t: ExecutionContext, location?: () => string): Promise<{ url: string; asked: string[] }> {
  const asked: string[] = []
  const { url, close } = await listen(({ url: path = '', headers }, response) => {
    asked.push(`${path} ${headers.authorization ?? ''}`.trim())
    if (location === undefined || path === '/end') response.end('x')
    else response.writeHead(302, { location: location() }).end()
  })
  t.teardown(close)
  return { url, asked }
}

function client(t: ExecutionContext, chosen?: string): WebClient {
  const made = new WebClient('hub', { chosen })
  t.teardown(() => made.close())
  return made
}

const request = () => ({ signal: AbortSignal.timeout(60_000) })

test('a server that no owner chose is not even connected to in a private network, by address or by name', async (t) => {
  const { url, asked } = await server(t)
  const { port } = new URL(url)
  const web = client(t)
  for (const host of ['127.0.0.1', 'localhost', '[::1]', '[::ffff:127.0.0.1]', '2130706433', '0x7f.1'])
    await t.throwsAsync(async () => await web.get(`http://${host}:${port}/`, request()), {
      message: /which is not a public address/
    })
  t.deepEqual(asked, [])
})

test('the server that the owner chose is reached wherever it is, and what it leads to in the same network too', async (t) => {
  const other = await server(t)
  const { url, asked } = await server(t, () => `${other.url}/file`)
  const { status, body } = await client(t, new URL(url).host).get(url, { ...request(), authorization: 'Basic secret' })
  body.resume()
  t.is(status, 200)
  t.deepEqual(asked, ['/ Basic secret'])
  t.deepEqual(other.asked, ['/file'], 'the login stays with the server that is asked')
})

test('a login goes along with a redirect within the same server', async (t) => {
  const { url, asked } = await server(t, () => '/end')
  const { body } = await client(t, new URL(url).host).get(url, { ...request(), authorization: 'Basic secret' })
  body.resume()
  t.deepEqual(asked, ['/ Basic secret', '/end Basic secret'])
})

test.serial("a route, as of a VPN, closes hosts that jobs name, but not the files of the owner's index", async (t) => {
  t.teardown(addOwnNetworks(() => ['203.0.113.0/24']))
  // Ends each request before it connects.
  const onSend = (): never => {
    throw new Error('allowed')
  }
  const ask = async (chosen?: string) => await client(t, chosen).get('https://203.0.113.9/', { ...request(), onSend })
  await t.throwsAsync(ask(), { message: /not a public address/ })
  await t.throwsAsync(ask('index.example'), { message: 'allowed' })
})
