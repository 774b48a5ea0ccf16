import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import test from 'ava'
import { withVerdict } from '../../jobs/hazards.ts'
import { fileListText, fileText } from '../mcp/files.ts'
import { apiClient, type ApiClient } from '../http/client.ts'
import { makePlace } from '../cli/_harness.ts'
import { jobOf } from './job.ts'
import { mapOf, serviceOf } from './work.ts'

test('the client and MCP name the URL of a result that is only in a bucket', async (t) => {
  const url = `s3://lab/${'runs/'.repeat(20)}42`
  const row = { name: 'anna', folder: '', missing: false, reason: '' }
  const folders = [{ ...row, reason: `uploaded directly to ${url}`, files: [] }]
  const calls = {
    wait: { $get: async () => Response.json({}) },
    result: { $post: async () => Response.json({ providers: [row], upload: { url } }) },
    files: { $get: async () => Response.json({ folders }) }
  }
  const client = { jobs: { ':job': calls } } as unknown as ApiClient
  await t.throwsAsync(jobOf(client, 'job', () => {}).files(), { message: new RegExp(url) })
  t.regex(await fileListText(client, 'job'), new RegExp(url))
  t.regex(await fileText(client, 'job', 'model.pt', 0), new RegExp(url))
})

for (const [view, message] of [
  [{ state: 'ready', takenBack: 'exit code 3' }, /^chat keeps running its previous version .*: exit code 3$/],
  [{ state: 'failed', note: 'no memory' }, /^chat is not running: no memory$/],
  [{ state: 'failed', note: 'no memory', takenBack: 'exit code 3' }, /^chat is not running: no memory$/]
] as const)
  test(`wait() tells a rollback from an outage: ${JSON.stringify(view)}`, async (t) => {
    const $get = async () => Response.json({ name: 'chat', replicas: [], ...view })
    const client = { services: { ':service': { $get } } } as unknown as ApiClient
    await t.throwsAsync(serviceOf(client, 'chat', () => {}).wait(), { code: 'ERR_NOT_READY', message })
  })

test('files() waits for a job that is stopping, and warns of lost files', async (t) => {
  const folder = makePlace(t).workDir
  const providers = [
    { name: 'anna', folder, missing: false, reason: '' },
    { name: 'ben', folder: '', missing: true, reason: 'lost' }
  ]
  const result = withVerdict({ providers } as never)
  let hasEnded = false
  const end = async (): Promise<Response> => {
    writeFileSync(join(folder, 'model.pt'), 'weights')
    hasEnded = true
    return Response.json({ outcome: { cause: 'stopped' } })
  }
  const calls = {
    stop: { $post: async () => Response.json({ phase: 'finishing' }) },
    wait: { $get: end },
    result: { $post: async () => (hasEnded ? Response.json(result) : Response.json({}, { status: 409 })) }
  }
  const warnings: string[] = []
  const job = jobOf({ jobs: { ':job': calls } } as unknown as ApiClient, 'j-1', (more = []) => warnings.push(...more))
  await job.stop()
  t.true((await job.files()).some(({ name }) => name === 'model.pt'))
  t.deepEqual(warnings, ['the result of j-1 is incomplete: ben: lost'])
})

test('waits and logs outlast a node that stops, and report its warnings', async (t) => {
  const socket = join(makePlace(t).dir, 'api.sock')
  const ended = { outcome: { cause: 'succeeded' }, packageChanges: ['a 2 instead of 1'], providers: [] }
  const map = { state: 'completed', failed: 0, warnings: ['no results were compared'] }
  const attempts = new Map<string, number>()
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost')
    const attempt = attempts.get(pathname) ?? 0
    attempts.set(pathname, attempt + 1)
    const isLog = pathname.endsWith('/logs')
    if (pathname.includes('unknown')) response.writeHead(404).end('{"message":"no such job"}')
    else if (attempt === 0) response.write(isLog ? 'one\ntw' : '{', () => request.socket.end())
    else if (attempt === 1) response.writeHead(503).end('{"code":"ERR_NODE_STOPPING"}')
    else if (attempt === 2) request.socket.destroy()
    else if (isLog) response.end('one\ntwo\n'.slice(Number(searchParams.get('offset'))))
    else response.end(JSON.stringify(pathname.includes('maps') ? map : ended))
  })
  await once(server.listen(socket), 'listening')
  t.teardown(() => void server.close())
  const warnings: string[] = []
  const warn = (more: readonly string[] = []): void => void warnings.push(...more)
  const client = apiClient(socket)
  const job = jobOf(client, 'job', warn)
  const [lines] = await Promise.all([Array.fromAsync(job.logs()), job.wait(), mapOf(client, 'map', warn).wait()])
  t.deepEqual(lines, ['one', 'two'])
  t.deepEqual(warnings.sort(), [...map.warnings, 'packages differ from those of the project: a 2 instead of 1'])
  await t.throwsAsync(jobOf(client, 'unknown', warn).wait(), { message: 'no such job' })
  t.is(attempts.get('/v1/jobs/unknown/wait'), 1)
})
