import test from 'ava'
import { swarmVersion } from '../../core/installation.ts'
import { testHub } from '../../files/models/_hub.ts'
import { TestNetwork } from '../../jobs/running/_network.ts'
import { serveApi } from '../http/server.ts'
import { socketPath } from '../http/socket.ts'
import { makePlace, swarm } from './_harness.ts'

const GATED = { commit: 'a'.repeat(40), files: { 'config.json': Buffer.from('{}') }, isGated: true, token: 'hf_good' }

test('after `swarm data logout`, a node has no token for a gated model, also when it starts again', async (t) => {
  t.timeout(120_000)
  const hub = await testHub({ 'a/gated': GATED })
  t.teardown(() => hub.close())
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const start = async () => await network.start('laptop', 'requester', {}, { modelHub: hub.url })
  const node = await start()
  const { dataDir, env } = makePlace(t)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket: socketPath(dataDir) })).close)
  node.data.useToken('hf_good')
  await t.notThrowsAsync(node.data.pin('hf:a/gated', {}))

  t.like(await swarm(['data', 'logout'], { cwd: dataDir, env }), { code: 0 })
  await t.throwsAsync(node.data.pin('hf:a/gated', {}), { message: /log in with `hf auth login`/ })
  await node.close()
  network.nodes.delete('laptop')
  t.deepEqual((await start()).data.logins().hubs, [])
})
