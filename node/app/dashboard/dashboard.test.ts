import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { type IncomingHttpHeaders, request } from 'node:http'
import { request as tlsRequest } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import test, { type ExecutionContext } from 'ava'
import { OPERATIONS } from '../http/operations.ts'
import { NodeDashboard } from './dashboard.ts'
import { DASHBOARD_OPERATIONS } from './rights.ts'

interface Answer {
  status: number
  headers: IncomingHttpHeaders
  body: string
}

async function setUp(t: ExecutionContext) {
  const asked: string[] = []
  const api = async ({ method, url }: Request): Promise<Response> => {
    asked.push(`${method} ${new URL(url).pathname}`)
    return Response.json({ name: 'attic', key: 'sk-swarm-secret' })
  }
  const html = { type: 'text/html; charset=utf-8', body: Buffer.from('<h1>Swarm</h1>') }
  const page = new NodeDashboard(api, async () => new Map([['index.html', html]]))
  t.teardown(async () => await page.close())
  const url = new URL(await page.open())
  const ask = (path: string, headers: Record<string, string> = {}, method = 'GET'): Promise<Answer> => {
    const { promise, resolve, reject } = Promise.withResolvers<Answer>()
    const sent = {
      host: '127.0.0.1',
      port: url.port,
      path,
      method,
      headers: { host: url.host, ...headers },
      agent: false
    }
    const asking = request(sent, (res) => {
      let body = ''
      res.setEncoding('utf8').on('data', (chunk: string) => (body += chunk))
      res.on('end', () => resolve({ status: res.statusCode ?? 0, headers: res.headers, body }))
    })
    asking.on('error', reject).end()
    return promise
  }
  /** What a browser has after opening the printed address. */
  const enter = async () => {
    const { headers, body } = await ask(`${url.pathname}${url.search}`)
    const [, path = ''] = /url=(\/\w+\/)"/.exec(body) ?? []
    const [set = ''] = headers['set-cookie'] ?? []
    return { path, set, cookie: set.split(';')[0] ?? '' }
  }
  return { page, url, ask, enter, asked }
}

test('the printed address works once, and gives a cookie for a path that nobody can guess', async (t) => {
  const { ask, enter, url } = await setUp(t)
  const { path, set, cookie } = await enter()
  t.regex(path, /^\/[0-9a-f]{32}\/$/)
  t.regex(set, new RegExp(`; HttpOnly; SameSite=Strict; Path=${path}$`))
  t.is((await ask(path, { cookie })).body, '<h1>Swarm</h1>')
  t.is((await ask(`${url.pathname}${url.search}`)).status, 401, 'the key is used up')
  for (const [place, headers] of [
    ['/', { cookie }],
    [path, {}],
    [path, { cookie: `${cookie}0` }]
  ] as const)
    t.is((await ask(place, headers)).status, 401)
})

test('no other page can ask the node, read what it says or frame it', async (t) => {
  const { ask, enter, url, asked } = await setUp(t)
  const { path, cookie } = await enter()
  const from = async (headers: Record<string, string>, method = 'POST'): Promise<number> =>
    (await ask(`${path}v1/provider/pause`, { cookie, ...headers }, method)).status
  t.is(await from({ origin: 'http://evil.example' }), 403)
  t.is(await from({ origin: `http://localhost:${url.port}` }), 403)
  t.is(await from({ 'sec-fetch-site': 'cross-site' }, 'GET'), 403)
  t.is(await from({ host: `evil.example:${url.port}` }), 403, 'DNS rebinding')
  t.deepEqual(asked, [])
  t.is(await from({ origin: `http://${url.host}`, 'sec-fetch-site': 'same-origin' }), 200)
  const { headers } = await ask(path, { cookie })
  t.regex(String(headers['content-security-policy']), /^default-src 'none'; script-src 'self';.*frame-ancestors 'none'/)
  t.is(headers['cross-origin-resource-policy'], 'same-origin')
})

test('the page may use only the operations that it needs, and all of them are there', async (t) => {
  const { ask, enter, asked } = await setUp(t)
  const { path, cookie } = await enter()
  for (const [method, operation] of [
    ['POST', 'jobs'],
    ['POST', 'data'],
    ['POST', 'shutdown'],
    ['POST', 'run/service'],
    ['POST', 'services'],
    ['GET', 'wallet'],
    ['PATCH', 'wallet'],
    ['POST', 'wallet/send'],
    ['PUT', 'trust'],
    ['GET', 'settings'],
    ['GET', 'status/../settings'],
    ['DELETE', 'people/bans/a/b']
  ] as const)
    t.is((await ask(`${path}v1/${operation}`, { cookie }, method)).status, 403, operation)
  t.deepEqual(asked, [])
  t.is((await ask(`${path}v1/status`, { cookie })).status, 200)
  t.deepEqual(asked, ['GET /v1/status'])
  t.deepEqual(
    DASHBOARD_OPERATIONS.filter((name) => OPERATIONS[name] === undefined),
    []
  )
})

test('malformed requests end nothing', async (t) => {
  const { ask, enter } = await setUp(t)
  for (const path of ['//', '/\\\\', '*', 'http://[/']) await ask(path).catch(() => {})
  const { path, cookie } = await enter()
  t.is((await ask(`${path}v1/%2e%2e/v1/settings`, { cookie })).status, 403)
  t.is((await ask(`${path}none`, { cookie })).status, 404)
})

const hasOpenssl = spawnSync('openssl', ['version']).error === undefined
const withOpenssl = hasOpenssl ? test : test.skip

withOpenssl(
  '[needs openssl] other machines open it with TLS, and may look, pause and stop, and run nothing',
  async (t) => {
    const { page, asked } = await setUp(t)
    const folder = mkdtempSync(join(tmpdir(), 'swarm-page-test-'))
    t.teardown(() => rmSync(folder, { recursive: true }))
    const open = async () => await page.openNetwork('127.0.0.1', join(folder, 'page'))
    const [{ url, fingerprint }, second] = await Promise.all([open(), open()])
    t.is(new URL(second.url).host, new URL(url).host, 'a listener that nobody knows could not be closed')
    const { host, port, search } = new URL(url)
    const ask = (path: string, headers: Record<string, string> = {}, method = 'GET'): Promise<Answer> => {
      const { promise, resolve, reject } = Promise.withResolvers<Answer>()
      const sent = {
        host: '127.0.0.1',
        port,
        path,
        method,
        headers: { host, ...headers },
        agent: false,
        rejectUnauthorized: false
      }
      const asking = tlsRequest(sent, (res) => {
        t.is((res.socket as TLSSocket).getPeerCertificate().fingerprint256, fingerprint)
        let body = ''
        res.setEncoding('utf8').on('data', (chunk: string) => (body += chunk))
        res.on('end', () => resolve({ status: res.statusCode ?? 0, headers: res.headers, body }))
      })
      asking.on('error', reject).end()
      return promise
    }
    const { headers, body } = await ask(`/${search}`)
    const path = /url=(\/\w+\/)"/.exec(body)?.[1] ?? ''
    t.regex(headers['set-cookie']?.[0] ?? '', /; Secure; Max-Age=\d+; HttpOnly; SameSite=Strict/)
    const cookie = headers['set-cookie']?.[0]?.split(';')[0] ?? ''
    const status = async (operation: string, method: string): Promise<number> =>
      (await ask(`${path}v1/${operation}`, { cookie }, method)).status
    for (const [operation, method] of [
      ['status', 'GET'],
      ['provider/pause', 'POST'],
      ['jobs/j-1/stop', 'POST']
    ] as const)
      t.is(await status(operation, method), 200, operation)
    for (const [operation, method] of [
      ['jobs/j-1/again', 'POST'],
      ['uploads', 'POST'],
      ['people/invitations', 'POST'],
      ['provider', 'PATCH'],
      ['limit', 'PUT'],
      ['statements', 'GET'],
      ['providers/quote', 'GET'],
      ['statement/mark', 'POST'],
      ['run/model', 'POST'],
      ['uploads/1/finetune', 'POST'],
      ['services/chat', 'PATCH'],
      ['services/chat/chat', 'POST']
    ] as const)
      t.is(await status(operation, method), 403, operation)
    t.is(asked.length, 3)
    t.deepEqual(JSON.parse((await ask(`${path}v1/services`, { cookie })).body), { address: '', key: '' })
    t.is((await ask(path, { cookie, host: `evil.example:${port}` })).status, 403)
    t.is((await open()).fingerprint, fingerprint)
    await page.closeNetwork()
    await t.throwsAsync(page.openNetwork('192.0.2.77', folder), {
      code: 'ERR_PAGE_ADDRESS',
      message: /which has 127\.0\.0\.1/
    })
    await t.throwsAsync(ask(path, { cookie }))
  }
)
