import { once } from 'node:events'
import { type IncomingMessage, request as ask } from 'node:http'
import { mock } from 'node:test'
import test from 'ava'
import { openJobApi, sendRaw, sendThenRead } from './_listener.ts'
import { bodyOf, JobApiRefusal, jsonOf, reply } from './route.ts'

test('the route with the longest matching prefix answers, and `/data` does not match `/database`', async (t) => {
  const { jobApi, url } = await openJobApi(t)
  jobApi.add({ prefix: '/data', handle: (_, response) => reply(response, 200, 'data') })
  jobApi.add({ prefix: '/data/deep', handle: (_, response) => reply(response, 200, 'deep') })
  const get = async (path: string) => await (await fetch(url + path)).json()
  t.is(await get('/data'), 'data')
  t.is(await get('/data/x?y'), 'data')
  t.is(await get('/data/deep/x'), 'deep')
  t.is(await get('//data/x'), 'data', 'a base URL may end in a slash')
  t.is((await fetch(`${url}/database`)).status, 404)
  t.is((await fetch(`${url}/%ff`)).status, 400)
})

test('a connection can be used after a 404, but is closed if the rest of a refused body does not come', async (t) => {
  const { url } = await openJobApi(t, { bounds: { lingerMs: 50 } })
  const two = await sendRaw(
    url,
    'GET /a HTTP/1.1\r\nhost: x\r\n\r\nGET /b HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n'
  )
  t.is(two.match(/HTTP\/1.1 404/g)?.length, 2)
  const one = await sendRaw(url, 'PUT /a HTTP/1.1\r\nhost: x\r\ncontent-length: 99999999\r\n\r\nbegin')
  t.regex(one, /^HTTP\/1.1 404 /)
})

test('a client that reads the response only after it has sent a large body still gets it', async (t) => {
  const { jobApi, url } = await openJobApi(t, { bounds: { lingerMs: 120_000 } })
  jobApi.add({ prefix: '/small', handle: async (request, response) => reply(response, 200, await jsonOf(request, 10)) })
  t.regex(await sendThenRead(`${url}/nothing`, 32 * 1024 * 1024), /^HTTP\/1.1 404 /)
  t.regex(await sendThenRead(`${url}/small`, 32 * 1024 * 1024), /^HTTP\/1.1 413 /)
})

test.serial('after a complete body the client gets `100 Continue` until the response', async (t) => {
  const { jobApi, url } = await openJobApi(t, { bounds: { idleMs: 120_000 } })
  const hasBody = Promise.withResolvers<void>()
  const enough = Promise.withResolvers<void>()
  jobApi.add({
    prefix: '/slow',
    async handle(request, response) {
      const { length } = await bodyOf(request, 10)
      hasBody.resolve()
      await enough.promise
      reply(response, 201, length)
    }
  })
  mock.timers.enable({ apis: ['setInterval'] })
  t.teardown(() => mock.timers.reset())
  const sent = ask(`${url}/slow`, { method: 'PUT' })
  const answered = once(sent, 'response')
  sent.end('whole')
  await hasBody.promise
  for (let continues = 0; continues < 3; continues++) {
    const told = once(sent, 'continue')
    mock.timers.tick(60_000)
    await told
  }
  enough.resolve()
  const [answer] = (await answered) as [IncomingMessage]
  t.is(answer.resume().statusCode, 201)
})

test('half a body ends the connection after the idle time', async (t) => {
  const { jobApi, url } = await openJobApi(t, { bounds: { idleMs: 300 } })
  jobApi.add({
    prefix: '/slow',
    handle: async (request, response) => reply(response, 201, (await bodyOf(request, 10)).length)
  })
  t.is(await sendRaw(url, 'PUT /slow HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\n\r\nhalf'), '')
})

test('invalid requests get a 400 and errors of a route a 500, and the job API keeps working', async (t) => {
  const failed: string[] = []
  const { jobApi, url } = await openJobApi(t, { onError: (path) => void failed.push(path) })
  jobApi.add({
    prefix: '/throws',
    handle: () => {
      throw new Error('secret of the node')
    }
  })
  jobApi.add({
    prefix: '/late',
    handle: async (_, response) => {
      response.write('x')
      throw new Error('late')
    }
  })
  t.regex(await sendRaw(url, '\u0000\u0001\u0002 nonsense\r\n\r\n'), /^HTTP\/1.1 400/)
  t.regex(await sendRaw(url, `GET / HTTP/1.1\r\n${'x: y\r\n'.repeat(10_000)}\r\n`), /^HTTP\/1.1 400|^$/)
  const thrown = await fetch(`${url}/throws`)
  t.is(thrown.status, 500)
  t.false((await thrown.text()).includes('secret'))
  await t.throwsAsync(async () => await (await fetch(`${url}/late`)).text())
  t.deepEqual(failed, ['/throws', '/late'])
  t.is((await fetch(`${url}/none`)).status, 404)
})

test('a body that is too large or not valid JSON is refused', async (t) => {
  const { jobApi, url } = await openJobApi(t)
  jobApi.add({ prefix: '/json', handle: async (request, response) => reply(response, 200, await jsonOf(request, 10)) })
  jobApi.add({
    prefix: '/size',
    handle: async (request, response) => reply(response, 200, (await bodyOf(request, 1e6)).length)
  })
  const post = async (path: string, body: string) => await fetch(url + path, { method: 'POST', body })
  t.deepEqual(await (await post('/json', '[1]')).json(), [1])
  t.is((await post('/json', '{')).status, 400)
  t.is((await post('/json', '"0123456789"')).status, 413)
  t.is(await (await post('/size', 'x'.repeat(1e6))).json(), 1e6)
})

test('if a job API server has a bearer, requests without it are refused, and so are all before it is known', async (t) => {
  const key: { bearer?: string } = {}
  const { jobApi, url } = await openJobApi(t, { bearer: () => key.bearer })
  jobApi.add({ prefix: '/x', handle: (_, response) => reply(response, 200) })
  const ask = async (authorization: string) => (await fetch(`${url}/x`, { headers: { authorization } })).status
  t.is(await ask('Bearer undefined'), 401)
  key.bearer = 'b'
  t.is(await ask('Bearer c'), 401)
  t.is(await ask('Bearer b'), 200)
})

test('the client gets the status and the message of a refusal', async (t) => {
  const { jobApi, url } = await openJobApi(t)
  jobApi.add({
    prefix: '/full',
    handle: () => {
      throw new JobApiRefusal(507, 'the storage is full')
    }
  })
  const answer = await fetch(`${url}/full`)
  t.is(answer.status, 507)
  t.deepEqual(await answer.json(), { error: 'the storage is full' })
})
