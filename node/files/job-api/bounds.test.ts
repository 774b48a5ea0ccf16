import { connect } from 'node:net'
import test from 'ava'
import { openJobApi, sendRaw } from './_listener.ts'
import { bodyOf, type JobApiRoute, reply } from './route.ts'

/** A route that answers only after `open`, and counts how many requests are handled at the same time. */
function gated(prefix: string, maxRequests?: number) {
  const waiting: Array<() => void> = []
  const seen = { now: 0, most: 0, paths: [] as string[] }
  let isOpen = false
  const requestWaiters: Array<() => void> = []
  const route: JobApiRoute = {
    prefix,
    ...(maxRequests === undefined ? {} : { maxRequests }),
    async handle(request, response) {
      seen.now += 1
      seen.most = Math.max(seen.most, seen.now)
      seen.paths.push(request.url ?? '')
      for (const wake of requestWaiters.splice(0)) wake()
      if (!isOpen) await new Promise<void>((resolve) => waiting.push(resolve))
      seen.now -= 1
      reply(response, 200, request.url)
    }
  }
  const until = async (count: number): Promise<void> => {
    while (seen.paths.length < count) await new Promise<void>((resolve) => requestWaiters.push(resolve))
  }
  const open = (): void => {
    isOpen = true
    for (const go of waiting.splice(0)) go()
  }
  return { route, seen, until, open }
}

const get = (path: string): string => `GET ${path} HTTP/1.1\r\nhost: x\r\n\r\n`
const last = (path: string): string => `GET ${path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n`

test('pipelined requests of a connection are answered one after the other, in order', async (t) => {
  const { jobApi, url } = await openJobApi(t)
  const { route, seen, until, open } = gated('/x')
  jobApi.add(route)
  const paths = Array.from({ length: 10 }, (_, at) => `/x/${at}`)
  const text = sendRaw(url, paths.slice(0, -1).map(get).join('') + last('/x/9'))
  await until(1)
  open()
  t.deepEqual(
    [...(await text).matchAll(/"(\/x\/\d)"/g)].map(([, path]) => path),
    paths
  )
  t.is(seen.most, 1)
})

test('a connection with too many pipelined requests is closed, and others are not affected', async (t) => {
  const { jobApi, url } = await openJobApi(t)
  const { route, seen, until, open } = gated('/x')
  jobApi.add(route)
  const flood = sendRaw(url, get('/x/flood').repeat(5000))
  await until(1)
  t.is(await flood, '', 'closed before its first request is answered')
  t.is(seen.paths.length, 1)
  open()
  t.is((await fetch(`${url}/x/other`)).status, 200)
})

test('a request above the limit of its route waits and then gets a 503, while other routes still answer', async (t) => {
  const { jobApi, url } = await openJobApi(t, { bounds: { waitMs: 100 } })
  const { route, seen, until, open } = gated('/slow', 2)
  jobApi.add(route).add({ prefix: '/quick', handle: (_, response) => reply(response, 200) })
  const two = [fetch(`${url}/slow/1`), fetch(`${url}/slow/2`)]
  await until(2)
  const refused = await fetch(`${url}/slow/3`)
  t.is(refused.status, 503)
  t.is(refused.headers.get('retry-after'), '1')
  t.regex(((await refused.json()) as { error: string }).error, /^2 requests to \/slow are in progress.*try again/)
  t.is((await fetch(`${url}/quick`)).status, 200)
  open()
  for (const answer of two) t.is((await answer).status, 200)
  t.is((await fetch(`${url}/slow/4`)).status, 200)
  t.is(seen.most, 2)
})

test('a waiting request is handled when another is done, unless its client has left', async (t) => {
  const { jobApi, url } = await openJobApi(t, { bounds: { requests: 1, waitMs: 60_000 } })
  const { route, seen, until, open } = gated('/x')
  jobApi.add(route)
  const first = fetch(`${url}/x/1`)
  await until(1)
  const leaving = new AbortController()
  const left = fetch(`${url}/x/left`, { signal: leaving.signal })
  const second = fetch(`${url}/x/2`)
  leaving.abort()
  await t.throwsAsync(left)
  open()
  t.is((await first).status, 200)
  t.is((await second).status, 200)
  t.deepEqual([seen.most, seen.paths.includes('/x/left')], [1, false])
})

test('a connection above the limit gets a 503', async (t) => {
  const { jobApi, url } = await openJobApi(t, { bounds: { connections: 2 } })
  const { route, until, open } = gated('/x')
  jobApi.add(route)
  const two = [fetch(`${url}/x/1`), fetch(`${url}/x/2`)]
  await until(2)
  t.regex(await sendRaw(url, ''), /^HTTP\/1.1 503 [^]*already has 2 connections/)
  open()
  for (const answer of two) t.is((await answer).status, 200)
})

test('all request bodies share the memory of a job API server, and release it when they are answered', async (t) => {
  const { jobApi, url } = await openJobApi(t, { bounds: { bodyBytes: 1000 } })
  const read = Promise.withResolvers<void>()
  const gate = Promise.withResolvers<void>()
  jobApi.add({
    prefix: '/body',
    async handle(request, response) {
      const { length } = await bodyOf(request, 900)
      read.resolve()
      await gate.promise
      reply(response, 200, length)
    }
  })
  const post = async (bytes: number) => await fetch(`${url}/body`, { method: 'POST', body: 'x'.repeat(bytes) })
  const first = post(600)
  await read.promise
  const refused = await post(600)
  t.is(refused.status, 503)
  t.regex(await refused.text(), /already buffering 1000 bytes/)
  gate.resolve()
  t.is(await (await first).json(), 600)
  t.is(await (await post(600)).json(), 600)
})

test('a connection without a complete request is closed after the idle time, whatever it sends', async (t) => {
  const { url } = await openJobApi(t, { bounds: { idleMs: 300 } })
  const { hostname, port } = new URL(url)
  const socket = connect(Number(port), hostname).on('error', () => {})
  const closed = new Promise<void>((resolve) => socket.resume().once('close', () => resolve()))
  socket.write('GET / HTTP/1.1\r\nhost: x\r\n')
  let sent = 0
  const drip = setInterval(() => socket.write(`a: ${++sent}\r\n`), 50)
  t.teardown(() => clearInterval(drip))
  await closed
  // Node's own limit for headers, 60 s, would have let over a thousand pass.
  t.true(sent < 500, `${sent} headers were sent`)
})
