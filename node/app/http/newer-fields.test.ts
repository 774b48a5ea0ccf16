import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { versionLine } from '../../core/installation.ts'
import { callOperation } from './client.ts'
import { VERSION_HEADER } from './version.ts'

test('a job with newer fields never reaches a node that would ignore them', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-fields-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const socket = join(dir, 'api')
  let version = '0.6.0 (abc)'
  let posts = 0
  await using server = createServer((request, response) => {
    if (request.method === 'POST') posts++
    response.writeHead(200, { [VERSION_HEADER]: version, 'content-type': 'application/json' }).end('{}')
  })
  await once(server.listen(socket), 'listening')
  const post = async (route: string, body: object) => await callOperation(socket, `POST /v1/${route}`, { body })
  const job = { shared: ['out'] }
  for (const [route, body] of Object.entries({
    jobs: job,
    services: { job },
    steps: { steps: [{ job: {} }, { job }] }
  }))
    await t.throwsAsync(post(route, body), { message: 'the node runs swarm 0.6.0, which has no --shared' })
  const range = { needs: { nodes: 1, maxNodes: 8 } }
  for (const [route, body] of Object.entries({
    jobs: range,
    'run/job': { job: range.needs },
    steps: { steps: [{ job: range }] }
  }))
    await t.throwsAsync(post(route, body), { message: /has no autoscaling/ })
  await t.throwsAsync(post('jobs', { inPlace: true }), { message: /has no --in-place/ })
  await t.throwsAsync(post('jobs', { needs: { totalGpus: 6 } }), { message: /has no --total-gpus/ })
  t.is(posts, 0)
  await post('jobs', {
    name: 'shared',
    env: { shared: '1' },
    shared: [],
    inPlace: false,
    localPaths: { project: '/a' }
  })
  version = versionLine()
  await post('jobs', job)
  t.is(posts, 2)
})
