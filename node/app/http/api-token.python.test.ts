import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { createNodeDouble } from './_node-double.ts'
import { attach } from './attach-client.ts'
import { responseJson, apiClient } from './client.ts'
import { ATTACH_PROTOCOL } from '../schema/attach.ts'
import { serveApi } from './server.ts'

function setUp(t: ExecutionContext, path = 'swarm.sock') {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-api-'))
  t.teardown(() => rmSync(dataDir, { recursive: true }))
  const socket = join(dataDir, path)
  const node = createNodeDouble()
  node.state.status.dataDir = dataDir
  return {
    socket,
    file: join(dataDir, 'swarm.sock.token'),
    async serve(needsToken: boolean) {
      const options = { socket, needsToken, version: '99.0.0', explain: async () => [], shutdown: async () => {} }
      const server = await serveApi(node, { ...options, onFault: t.log })
      t.teardown(server.close)
      return server
    },
    async status(headers: Record<string, string> = {}) {
      const asked = request({ socketPath: socket, path: '/v1/status', headers, agent: false }).end()
      const [response] = (await once(asked, 'response')) as [IncomingMessage]
      return response.resume().statusCode
    }
  }
}

for (const path of ['swarm.sock', 'elsewhere/api'])
  test(`the socket ${path} alone is not enough, and clients send the token by themselves`, async (t) => {
    const { socket, file, serve, status } = setUp(t, path)
    await serve(true)
    t.is(statSync(file).mode & 0o777, 0o600)
    t.is(await status(), 401)
    t.is(await status({ authorization: 'Bearer swarm-api-wrong' }), 401)
    t.is(await status({ connection: 'Upgrade', upgrade: ATTACH_PROTOCOL }), 401)
    t.is(await status({ authorization: `Bearer ${readFileSync(file, 'utf8').trim()}` }), 200)
    await t.throwsAsync(attach(socket, 'no-job', { program: 'shell' }), { code: 'ERR_BAD_REQUEST' })
    const { peer } = await responseJson(apiClient(socket).status.$get())
    const { stdout } = await promisify(execFile)(
      'python3',
      ['-Bc', 'from swarm._client import node; print(node.ask("GET", "status")["peer"])'],
      { cwd: join(import.meta.dirname, '../../python'), env: { ...process.env, SWARM_API_SOCKET: socket } }
    )
    t.is(stdout.trim(), peer)
  })

test('a client outlives a restart, and a node with the full sandbox has no token', async (t) => {
  const { socket, file, serve, status } = setUp(t)
  const client = apiClient(socket)
  for (let start = 0; start < 2; start++) {
    const server = await serve(true)
    await t.throwsAsync(serve(true), { code: 'ERR_NODE_RUNS' })
    await responseJson(client.status.$get())
    await server.close()
  }
  await serve(false)
  t.is(await status(), 200)
  t.false(existsSync(file))
})
