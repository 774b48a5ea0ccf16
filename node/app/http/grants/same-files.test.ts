import { once } from 'node:events'
import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createAdaptorServer } from '@hono/node-server'
import test from 'ava'
import { createNodeDouble } from '../_node-double.ts'
import { createApi } from '../app.ts'
import { callOperation, noteDataDir } from '../client.ts'
import type { ApiContext } from '../context.ts'

test('a node behind --api-socket refuses a request if it has another directory at that path', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'swarm-same-'))
  const dir = join(root, 'prøject & co')
  const socket = join(root, 'forwarded.sock')
  mkdirSync(dir)
  noteDataDir(socket, join(root, 'data'))
  const api = createApi({ node: createNodeDouble() } as unknown as ApiContext, '1.0.0')
  let isElsewhere = false
  const fetch = async (request: Request) => {
    if (isElsewhere) {
      renameSync(dir, mkdtempSync(join(root, 'laptop-')))
      mkdirSync(dir)
    }
    return await api.fetch(request)
  }
  const server = createAdaptorServer({ fetch, overrideGlobalObjects: false }).listen(socket)
  t.teardown(() => server.close(() => rmSync(root, { recursive: true })))
  await once(server, 'listening')
  const requests = { jobs: { source: { dir } }, maps: { dir }, steps: { steps: [{ dir }] }, data: { path: dir } }
  for (const [route, body] of Object.entries(requests)) {
    const send = () => callOperation(socket, `POST /v1/${route}`, { body })
    isElsewhere = false
    await t.throwsAsync(send(), { code: 'ERR_BAD_REQUEST' }, 'the incomplete request reaches its route')
    isElsewhere = true
    await t.throwsAsync(send(), { code: 'ERR_USAGE', message: /sees other files at .*prøject & co than/ })
  }
})
