import test from 'ava'
import { swarmVersion, versionLine } from '../../core/installation.ts'
import { createNodeDouble } from './_node-double.ts'
import { createApi } from './app.ts'
import { VERSION_HEADER, versionHint } from './version.ts'
import { makePlace } from '../cli/_harness.ts'
import { anyReleaseClient, apiClient, responseJson } from './client.ts'
import { serveApi } from './server.ts'
import { socketPath } from './socket.ts'

test('an error that another version may cause says which versions these are and what to do, and others do not', (t) => {
  t.regex(
    versionHint('ERR_BAD_REQUEST', '0.0.9 (abc)') ?? '',
    /the running node is 0\.0\.9 \(abc\), and .*swarm update/
  )
  t.is(versionHint('ERR_JOB_UNKNOWN', '0.0.9 (abc)'), undefined)
  t.is(versionHint('ERR_BAD_REQUEST', versionLine()), undefined)
})

test('a command notes once that the node has another version', async (t) => {
  // A copy of the module, since the commands of other tests in this worker may have used up the one note.
  const copy = new URL('../connection/other-version.ts?copy', import.meta.url).href
  const { noteOtherVersion } = (await import(copy)) as typeof import('../connection/other-version.ts')
  const node = createNodeDouble()
  const absent = undefined as never
  const parts = {
    node,
    dashboards: absent,
    notebooks: absent,
    page: absent,
    explain: absent,
    uploads: absent,
    deputy: absent,
    deputyHost: absent,
    studies: absent,
    maps: absent,
    steps: absent,
    services: absent
  }
  const api = createApi(
    { ...parts, settings: [], shutdown: async () => {}, onFault: (error) => t.log(error) },
    '99.0.0'
  )
  const response = await api.request('/v1/status')
  t.is(response.headers.get(VERSION_HEADER), '99.0.0')
  const lines: string[] = []
  for (let answer = 0; answer < 3; answer++) noteOtherVersion(response, (text) => void lines.push(text))
  t.deepEqual(lines, [
    `note: the running node is swarm 99.0.0, and this command is ${swarmVersion()}; to use the same version: scripts/swarm update\n`
  ])
})

test('an outdated node gets no request that changes anything, unless the client is for any release', async (t) => {
  const socket = socketPath(makePlace(t).dataDir)
  const node = createNodeDouble()
  const options = { socket, version: '0.8.0-dev (abc)', explain: async () => [], shutdown: async () => {} }
  t.teardown((await serveApi(node, { ...options, onFault: (error) => t.log(error) })).close)
  const drain = { json: { stop: false } }
  const refusal = { code: 'ERR_NODE_OUTDATED', message: /Swarm 0\.8\.0-dev, and this command needs/ }
  await t.throwsAsync(responseJson(apiClient(socket).drain.$post(drain)), refusal)
  await t.throwsAsync(responseJson(apiClient(socket).events.$get({ query: {} }) as never), refusal)
  t.false(node.calls.some(([name]) => name === 'drain'))
  await responseJson(anyReleaseClient(socket).drain.$post(drain))
  t.true(node.calls.some(([name]) => name === 'drain'))
})
