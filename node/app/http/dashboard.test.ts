import { createServer, type IncomingHttpHeaders, request } from 'node:http'
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net'
import { Duplex } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { createNodeDouble } from './_node-double.ts'
import { JOB } from './_samples.ts'
import { listenForDashboard } from './dashboard-listener.ts'
import { createDashboards } from './dashboards.ts'

/** On a busy machine, the server could close an idle connection just as the next `fetch` reuses it. */
const ENTER = { redirect: 'manual', headers: { connection: 'close' } } as const

interface Answer {
  status: number
  headers: IncomingHttpHeaders
  body: string
}

/** A server that plays Ray's dashboard: it records requests, tries to set a cookie, and echoes on upgraded connections. */
async function setUp(t: ExecutionContext, other?: number) {
  const seen: Array<{ url: string; headers: IncomingHttpHeaders }> = []
  const ray = createServer((req, res) => {
    seen.push({ url: req.url ?? '', headers: req.headers })
    res.writeHead(200, { 'set-cookie': 'stolen=1', 'content-type': 'text/html' }).end('<h1>Ray</h1>')
  })
  ray.on('upgrade', (req, socket) => {
    seen.push({ url: req.url ?? '', headers: req.headers })
    socket.write('HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n')
    socket.pipe(socket)
  })
  await new Promise<void>((resolve) => ray.listen(0, '127.0.0.1', resolve))
  const { port } = ray.address() as AddressInfo
  let closed = 0
  const listener = await listenForDashboard({
    headers: { authorization: 'Bearer ray-token' },
    connect: async () => connect(other ?? port, '127.0.0.1'),
    close: async () => void closed++
  })
  t.teardown(async () => {
    await listener.close()
    ray.closeAllConnections()
    ray.close()
  })
  const url = new URL(listener.newUrl())
  const ask = (path: string, headers: Record<string, string> = {}, method = 'GET'): Promise<Answer> => {
    const { promise, resolve, reject } = Promise.withResolvers<Answer>()
    const asked = request(
      { host: '127.0.0.1', port: url.port, path, method, headers: { host: url.host, ...headers }, agent: false },
      (res) => {
        let body = ''
        res.setEncoding('utf8').on('data', (chunk: string) => (body += chunk))
        res.on('end', () => resolve({ status: res.statusCode ?? 0, headers: res.headers, body }))
      }
    )
    asked.on('error', reject).end()
    return promise
  }
  const logIn = async (): Promise<string> => {
    const { headers } = await ask(`${url.pathname}${url.search}`)
    return headers['set-cookie']?.[0]?.split(';')[0] ?? ''
  }
  return { listener, url, ask, logIn, seen, closes: () => closed }
}

test('nothing is shown without the cookie, which the printed address sets only once', async (t) => {
  const { ask, url, seen } = await setUp(t)
  t.is((await ask('/')).status, 401)
  const first = await ask(`${url.pathname}${url.search}`)
  t.is(first.status, 303)
  t.regex(first.headers['set-cookie']?.[0] ?? '', /HttpOnly; SameSite=Strict/)
  t.is((await ask(`${url.pathname}${url.search}`)).status, 401)
  t.is((await ask('/', { cookie: 'swarm-dashboard-1=x' })).status, 401)
  t.deepEqual(seen, [])
})

test('an address that was opened from a file or another page leads to the dashboard too', async (t) => {
  const { ask, url } = await setUp(t)
  const { status, headers, body } = await ask(`${url.pathname}${url.search}`, { 'sec-fetch-site': 'cross-site' })
  t.is(status, 200)
  t.regex(body, /http-equiv="refresh" content="0;url=\/"/)
  t.is((await ask('/', { cookie: headers['set-cookie']?.[0]?.split(';')[0] ?? '' })).body, '<h1>Ray</h1>')
})

test('malformed requests without the cookie do not end the listener', async (t) => {
  const { ask, url } = await setUp(t)
  for (const path of ['//', 'http://', '/\\\\', '*', 'http://[/']) {
    const socket = connect(Number(url.port), '127.0.0.1')
    socket.on('error', () => {})
    const closed = new Promise((resolve) => socket.once('close', resolve))
    socket.end(`GET ${path} HTTP/1.1\r\nHost: ${url.host}\r\nConnection: close\r\n\r\n`).resume()
    await closed
  }
  t.is((await ask('/')).status, 401)
})

test('a malformed response of the dashboard ends only its own request', async (t) => {
  const answers = [
    'HTTP/1.1 099 Early\r\n\r\n',
    'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n',
    'HTTP/1.1 200 OK\r\nX: \u0001\r\n\r\n',
    'nonsense'
  ]
  let answered = 0
  const liar = createTcpServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.end(answers[answered++] ?? ''))
  )
  await new Promise<void>((resolve) => liar.listen(0, '127.0.0.1', resolve))
  const { port } = liar.address() as AddressInfo
  const { ask, logIn } = await setUp(t, port)
  t.teardown(() => void liar.close())
  const cookie = await logIn()
  for (const answer of answers) t.is((await ask('/', { cookie })).status, 502, answer)
})

test('with the cookie the page is shown; Ray gets its token and none of the browser’s secrets', async (t) => {
  const { ask, logIn, seen } = await setUp(t)
  const cookie = await logIn()
  const { status, body, headers } = await ask('/api/version', { cookie, authorization: 'Bearer mine' })
  t.is(status, 200)
  t.is(body, '<h1>Ray</h1>')
  t.is(headers['set-cookie'], undefined)
  t.regex(String(headers['content-security-policy']), /default-src 'self'/)
  t.like(seen[0], { url: '/api/version', headers: { authorization: 'Bearer ray-token' } })
  t.is(seen[0]?.headers.cookie, undefined)
})

test("the listener's token replaces the cookie, but not the Host and Origin checks, and never reaches Ray", async (t) => {
  const { ask, listener, url, seen } = await setUp(t)
  const authorization = `Bearer ${listener.token}`
  const other = await setUp(t)
  for (const wrong of ['', 'ray-token', other.listener.token])
    t.is((await ask('/', { authorization: `Bearer ${wrong}` })).status, 401)
  t.is((await ask('/', { authorization, host: `evil.example:${url.port}` })).status, 403)
  t.is((await ask('/', { authorization, origin: 'http://evil.example' })).status, 403)
  t.is((await ask('/api/jobs/', { authorization }, 'POST')).status, 200)
  t.deepEqual(
    seen.map(({ headers }) => headers.authorization),
    ['Bearer ray-token']
  )
})

test('requests with another Host (DNS rebinding) or Origin (another page) are refused even with the cookie', async (t) => {
  const { ask, logIn, url, seen } = await setUp(t)
  const cookie = await logIn()
  t.is((await ask('/', { cookie, host: `evil.example:${url.port}` })).status, 403)
  t.is((await ask('/', { cookie, host: '127.0.0.1' })).status, 403)
  t.is((await ask('/', { cookie, origin: 'http://evil.example' })).status, 403)
  t.is((await ask('/', { cookie, origin: 'null' })).status, 403)
  t.is((await ask('/', { cookie, origin: url.origin }, 'POST')).status, 200)
  t.is(seen.length, 1)
})

function upgrade(port: string, headers: Record<string, string>): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>()
  const asked = request({
    host: '127.0.0.1',
    port,
    path: '/tail',
    headers: { connection: 'Upgrade', upgrade: 'websocket', ...headers },
    agent: false
  })
  asked.on('upgrade', (_res, socket) => {
    socket.once('data', (chunk: Buffer) => {
      socket.destroy()
      resolve(chunk.toString())
    })
    socket.write('ping')
  })
  asked.on('response', (res) => {
    res.resume()
    resolve(String(res.statusCode))
  })
  asked.on('error', reject)
  asked.end()
  return promise
}

test('WebSockets work in both directions under the same rules', async (t) => {
  const { logIn, url, seen } = await setUp(t)
  const cookie = await logIn()
  t.is(await upgrade(url.port, { host: url.host, cookie }), 'ping')
  t.is(seen[0]?.headers.authorization, 'Bearer ray-token')
  t.is(await upgrade(url.port, { host: url.host }), '403')
  t.is(await upgrade(url.port, { host: 'evil.example', cookie }), '403')
})

test('a connection into the job that is there only after the browser has left is closed', async (t) => {
  const asked = Promise.withResolvers<void>()
  const made = Promise.withResolvers<Duplex>()
  const connectLate = async (): Promise<Duplex> => {
    asked.resolve()
    return await made.promise
  }
  const listener = await listenForDashboard({ connect: connectLate, close: async () => {} })
  t.teardown(listener.close)
  const url = listener.newUrl()
  const entered = await fetch(url, ENTER)
  const cookie = entered.headers.get('set-cookie')?.split(';')[0] ?? ''
  const browser = request(new URL('/', url), { headers: { cookie }, agent: false })
  browser.on('error', () => {}).end()
  await asked.promise
  browser.destroy()
  // By the time of the answer to another request, the listener has noticed.
  t.is((await fetch(new URL('/', url))).status, 401)
  const connection = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() })
  const closed = new Promise((resolve) => connection.once('close', resolve))
  made.resolve(connection)
  await closed
})

test('a dashboard that does not answer is a 502, and the browser asks again', async (t) => {
  const listener = await listenForDashboard({
    connect: async () => Promise.reject(new Error('the head is gone')),
    close: async () => {}
  })
  t.teardown(listener.close)
  const url = listener.newUrl()
  const entered = await fetch(url, ENTER)
  const cookie = entered.headers.get('set-cookie')?.split(';')[0] ?? ''
  const answer = await fetch(new URL('/', url), { headers: { cookie } })
  t.is(answer.status, 502)
  t.is(answer.headers.get('refresh'), '3')
  t.regex(await answer.text(), /the head is gone/)
})

test('a job has a name of its own in the browser, and other names are refused', async (t) => {
  const { ask, url } = await setUp(t)
  const { port } = url
  const statusOf = async (host: string): Promise<number> => (await ask('/', { host })).status
  t.is(await statusOf(`${JOB}.localhost:${port}`), 401)
  t.is(await statusOf(`localhost:${port}`), 401)
  for (const host of [`localhost.example:${port}`, `example.org:${port}`, `${JOB}.localhost:1`, 'localhost'])
    t.is(await statusOf(host), 403, host)
})

// These two tests expect a closed port, which a test that runs beside them could take. So they run alone.
test.serial('closing the listener closes the tunnel once', async (t) => {
  const { listener, closes, url } = await setUp(t)
  await listener.close()
  await listener.close()
  t.is(closes(), 1)
  await t.throwsAsync(fetch(url))
})

test.serial('a job has one listener with a new address for each call, and it closes when the job ends', async (t) => {
  const node = createNodeDouble()
  node.change({ phase: 'running' })
  const dashboards = createDashboards(node)
  const one = await dashboards.open(JOB)
  const two = await dashboards.open(JOB)
  t.is(new URL(one.url).port, new URL(two.url).port)
  t.not(one.url, two.url)
  t.is(new URL(one.page).hostname, `${JOB}.localhost`)
  const gone = Promise.withResolvers<void>()
  node.onDashboardClosed = gone.resolve
  node.change({ phase: 'ended' })
  await gone.promise
  await t.throwsAsync(fetch(one.url))
})
