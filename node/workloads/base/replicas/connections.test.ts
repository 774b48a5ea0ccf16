import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import { type Duplex, duplexPair } from 'node:stream'
import { install } from '@sinonjs/fake-timers'
import test from 'ava'
import { Connections } from './connections.ts'

test('a connection that the program has closed gets no further request', async (t) => {
  const [here, there] = duplexPair()
  createServer((_, res) => void res.end('here')).emit('connection', there)
  const connections = new Connections(async () => await Promise.resolve(here))
  t.teardown(() => connections.close())
  const signal = AbortSignal.timeout(60_000)
  const answer = await connections.ask({ method: 'GET', path: '/', headers: {}, body: Buffer.alloc(0), signal })
  for await (const _ of answer);
  // As through two nodes, the end of one direction does not end the other.
  there.end()
  await t.notThrowsAsync(once(here, 'close', { signal }))
})

test('a request that the program drops is sent again once, however many connections are idle', async (t) => {
  const held = new Array<ServerResponse>()
  const allCame = Promise.withResolvers<void>()
  let posts = 0
  const server = createServer((req, res) => {
    if (req.method === 'POST') {
      posts += 1
      return void res.destroy()
    }
    if (held.push(res) === 4) allCame.resolve()
  })
  const connections = new Connections(async () => {
    const [here, there] = duplexPair()
    server.emit('connection', there)
    return await Promise.resolve(here)
  })
  t.teardown(() => connections.close())
  const signal = AbortSignal.timeout(60_000)
  const ask = async (method: string): Promise<void> => {
    for await (const _ of await connections.ask({ method, path: '/', headers: {}, body: Buffer.alloc(0), signal }));
  }
  const asked = Promise.all(Array.from({ length: 4 }, async () => await ask('GET')))
  await allCame.promise
  for (const res of held) res.end('here')
  await asked
  await t.throwsAsync(ask('POST'))
  t.is(posts, 2)
})

test('a request whose provider is lost does not wait for it if another replica could answer', async (t) => {
  const came = Promise.withResolvers<void>()
  const server = createServer((req, res) => (req.method === 'GET' ? void res.end('here') : came.resolve()))
  const opened: Duplex[] = []
  const connections = new Connections(async () => {
    const [here, there] = duplexPair()
    // It never comes back.
    if (opened.push(here) > 1) return await new Promise<never>(() => {})
    server.emit('connection', there)
    return here
  })
  t.teardown(() => connections.close())
  const asked = { path: '/', headers: {}, body: Buffer.alloc(0), signal: AbortSignal.timeout(60_000), hasOthers: true }
  for await (const _ of await connections.ask({ ...asked, method: 'GET' }));
  const lost = connections.ask({ ...asked, method: 'POST' })
  await came.promise
  opened[0]?.destroy(new Error('the other node was lost'))
  await t.throwsAsync(lost, { message: 'the other node was lost' })
  t.is(opened.length, 1)
})

test('a provider that opens no connection is given up soon for another one, and a slow answer is not', async (t) => {
  const held = Promise.withResolvers<ServerResponse>()
  const server = createServer((_, res) => held.resolve(res))
  let isSilent = false
  const connections = new Connections(async () => {
    if (isSilent) return await new Promise<never>(() => {})
    const [here, there] = duplexPair()
    server.emit('connection', there)
    return await Promise.resolve(here)
  })
  t.teardown(() => connections.close())
  const signal = AbortSignal.timeout(60_000)
  const asked = { method: 'GET', path: '/', headers: {}, body: Buffer.alloc(0), signal, hasOthers: true }
  const slow = connections.ask(asked)
  const res = await held.promise
  isSilent = true
  await t.throwsAsync(connections.ask(asked), { message: /connection timed out/ })
  res.end('here')
  t.is((await slow).statusCode, 200)
})

test.serial('in a burst, requests wait in line as long as connections are opened, and not if none is', async (t) => {
  const clock = install({ toFake: ['setTimeout', 'clearTimeout'] })
  t.teardown(() => clock.uninstall())
  const server = createServer((_, res) => void res.end('here'))
  /** What becomes of 60 requests, of which 12 at a time get a connection, if each of them waits for 250 ms at most. */
  const burst = async (connectMs: number): Promise<Array<number | string | undefined>> => {
    const connections = new Connections(async () => {
      await new Promise((resolve) => setTimeout(resolve, connectMs))
      const [here, there] = duplexPair()
      server.emit('connection', there)
      return here
    }, 250)
    t.teardown(() => connections.close())
    const { signal } = new AbortController()
    const ask = async (): Promise<number | undefined> =>
      (await connections.ask({ method: 'GET', path: '/', headers: {}, body: Buffer.alloc(0), signal })).statusCode
    const ends = Array.from({ length: 60 }, async () => await ask().catch((error: Error) => error.message))
    await clock.runAllAsync()
    return await Promise.all(ends)
  }
  t.deepEqual(await burst(100), Array(60).fill(200))
  t.deepEqual(await burst(2_000), [
    ...Array(12).fill(200),
    ...Array(48).fill('it did not accept the connection in time')
  ])
})

test.serial('the connections of a burst serve the next one, and those beyond 32 are closed afterwards', async (t) => {
  const clock = install({ toFake: ['setTimeout', 'clearTimeout'] })
  t.teardown(() => clock.uninstall())
  const held: ServerResponse[] = []
  const server = createServer((_, res) => {
    if (held.push(res) === 50) for (const each of held.splice(0)) each.end('here')
  })
  const opened: Duplex[] = []
  const connections = new Connections(async () => {
    const [here, there] = duplexPair()
    server.emit('connection', there)
    opened.push(here)
    return await Promise.resolve(here)
  })
  t.teardown(() => connections.close())
  const ask = async (): Promise<void> => {
    const { signal } = new AbortController()
    for await (const _ of await connections.ask({
      method: 'GET',
      path: '/',
      headers: {},
      body: Buffer.alloc(0),
      signal
    }));
  }
  for (let burst = 0; burst < 2; burst++) {
    await Promise.all(Array.from({ length: 50 }, ask))
    await new Promise(setImmediate)
  }
  t.is(opened.length, 50)
  await clock.tickAsync(2000)
  t.is(opened.filter(({ destroyed }) => !destroyed).length, 32)
})

test('if every provider of a replica runs the program, that of rank 0 is asked, and else the only one', async (t) => {
  const ranks: Array<number | undefined> = []
  const node: Parameters<typeof Connections.toReplica>[0] = {
    unattestedMembers: () => [],
    openPort: async (_job, { rank }) => {
      ranks.push(rank)
      return await Promise.reject(new Error('closed'))
    }
  }
  for (const perNode of [true, false]) {
    const plan = { port: 80, job: { needs: { perNode } } } as Parameters<typeof Connections.toReplica>[2]
    const connections = Connections.toReplica(node, 'j-1', plan)
    const asked = { method: 'GET', path: '/', headers: {}, body: Buffer.alloc(0), signal: AbortSignal.timeout(60_000) }
    await t.throwsAsync(connections.ask(asked), { message: 'closed' })
  }
  t.deepEqual(ranks, [0, undefined])
})
