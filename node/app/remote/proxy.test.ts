import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { connect, createServer as createSocketServer } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import type { SecretError } from '../../files/secrets/judge.ts'
import { deletedError } from '../deputy/retention-text.ts'
import { describeFailure } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { nodeRequest } from '../http/client.ts'
import { serveSession } from './host.ts'
import { HostLink } from './host-link.ts'
import { LocalRules } from './local-rules.ts'
import { HostProxy } from './proxy.ts'
import { Results } from './results.ts'
import type { Submission } from './submission.ts'

/** A proxy and its deputy, whose node has one map and accepts every job. */
async function deputy(t: ExecutionContext, only = '') {
  const dir = await scratch(t)
  const serve = async (name: string, listener: RequestListener): Promise<string> => {
    const server = createServer(listener).listen(join(dir, name))
    t.teardown(() => server.close().closeAllConnections())
    await once(server, 'listening')
    return join(dir, name)
  }
  const map = { name: 'render', state: 'completed', output: '' }
  const socket = await serve('node', ({ method, url }, response) => {
    const settings = { maxArchiveBytes: 4 << 20 }
    const view = method === 'GET' && url === '/v1/maps/render' ? map : { job: 'j-1', only: '', settings }
    response.setHeader('content-type', 'application/json').end(JSON.stringify(view))
  })
  const retention = {
    admit: async () => {},
    takeLogins: async () => {},
    jobsAt: async () => [],
    markCollected: async () => {},
    checkRequest: async (_: string) => {}
  }
  const greeting = { version: '', root: join(dir, 'remote') }
  const host = createSocketServer((connection) => void serveSession(connection, { socket, greeting, retention }))
  t.teardown(() => void host.close())
  await once(host.listen(join(dir, 'host')), 'listening')
  const connection = connect(join(dir, 'host'))
  await once(connection, 'data')
  const link = new HostLink('gpubox', greeting, connection, () => connection.destroy())
  link.isDeputy = true
  t.teardown(() => link[Symbol.dispose]())
  const note = (): void => {}
  const results = new Results(link, join(dir, 'records'), { note, warn: note })
  const rules = new LocalRules({ dataDir: dir, config: { only, notify: [] } } as never, {} as never, true)
  const proxy = new HostProxy({ link, rules, results, note })
  const proxySocket = await serve('proxy', (request, response) => void proxy.serve(request, response))
  const send = async (method: string, path: string, body?: object): Promise<number> => {
    const response = await nodeRequest(proxySocket, `http://localhost${path}`, {
      method,
      ...(body && { body: JSON.stringify(body) })
    })
    await response.text()
    return response.status
  }
  const job = { source: { dir: '' }, command: ['true'], env: {}, output: join(dir, 'out') }
  return { dir, map, retention, results, rules, proxy, send, job }
}

test("a project beyond the host's size limit is refused before any of it is sent", async (t) => {
  const { dir, proxy, send, job } = await deputy(t)
  const project = join(dir, 'project')
  mkdirSync(project)
  const submit = async (content: Buffer): Promise<number> => {
    writeFileSync(join(project, 'model.pt'), content)
    return await send('POST', '/v1/jobs', { ...job, source: { dir: project } })
  }
  t.is(await submit(randomBytes(12 << 20)), 500)
  t.like(describeFailure(proxy.failure), { code: 'ERR_ARCHIVE_TOO_LARGE', exitCode: ExitCode.usage })
  t.regex(describeFailure(proxy.failure).message, /packs to more than 4 MiB.*model\.pt 12 MiB/)
  t.false(proxy.hasSent)
  t.is(await submit(Buffer.alloc(12 << 20)), 200, 'the limit applies to the packed size')
})

test("the removal of a deputy's workload downloads its results first", async (t) => {
  const { dir, map, results, send } = await deputy(t)
  map.output = await results.hostFolder(join(dir, 'render'))
  mkdirSync(map.output, { recursive: true })
  writeFileSync(join(map.output, 'frame'), 'pixels')
  t.is(await send('DELETE', '/v1/maps/render'), 200)
  t.is(readFileSync(join(dir, 'render/frame'), 'utf8'), 'pixels')
})

test("a secret does not reach a deputy's host, until the user has allowed it", async (t) => {
  const { dir, retention, rules, proxy, send, job } = await deputy(t)
  mkdirSync(join(dir, 'code'))
  writeFileSync(join(dir, 'code/keys.py'), `hf_${'Qm7vK2pZ'.repeat(4)}`)
  const allowed: string[] = []
  rules.allowSecrets = async () => ({ allowed })
  const reached: string[] = []
  const hasFiles = (): boolean => readdirSync(join(dir, 'remote/cache')).length > 0
  retention.checkRequest = async (method) => void reached.push(hasFiles() ? `${method} after the files` : method)
  const submit = async (): Promise<number> =>
    await send('POST', '/v1/jobs', { ...job, source: { dir: join(dir, 'code') } })
  t.is(await submit(), 500)
  t.deepEqual(
    reached.filter((what) => what !== 'GET'),
    []
  )
  t.false(hasFiles())
  allowed.push(...(proxy.failure as SecretError).secrets.map(({ id }) => id))
  t.is(await submit(), 200)
  t.deepEqual(
    reached.filter((what) => what !== 'GET'),
    ['POST', 'POST after the files'],
    'the deputy learns of the yes first'
  )
})

test('a job that needs a deleted result has certainly not been submitted', async (t) => {
  const { retention, proxy, send, job } = await deputy(t)
  retention.checkRequest = async (method) => {
    if (method === 'POST') throw deletedError({ kind: 'job', id: 'j-1', name: 'train', output: '', endedAt: 1 })
  }
  t.is(await send('POST', '/v1/jobs', job), 410)
  t.false(proxy.mayHaveSubmitted)
})

test("the host is checked against the command's own `only` setting, such as SWARM_ONLY", async (t) => {
  const { rules, send, job } = await deputy(t, 'mine')
  const checked: Submission[] = []
  rules.checkHost = async (body) => void checked.push(structuredClone(body))
  t.is(await send('POST', '/v1/jobs', job), 200)
  t.like(checked, [{ only: 'mine' }])
})

test('a service with `fineTuning` is refused before any of it is sent', async (t) => {
  const { proxy, send } = await deputy(t)
  const service = { name: 'chat', replicas: 1, job: { command: ['true'] }, dir: '', env: {} }
  t.is(await send('POST', '/v1/services', { ...service, tuning: {} }), 500)
  t.regex(describeFailure(proxy.failure).hint, /swarm finetune/)
  t.false(proxy.hasSent)
  t.is(await send('POST', '/v1/services', service), 200)
})
