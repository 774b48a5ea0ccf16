/** Commands that start a node in the background while another one starts or ends. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { takeOwnership } from '../../core/store/ownership.ts'
import { openStore } from '../../core/store/store.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { makePlace, serveDouble, start, swarm } from '../cli/_harness.ts'

const LOOPBACK = { SWARM_PROFILE: 'testnet', SWARM_MDNS: 'false', SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0' }

const logOf = (dataDir: string): string =>
  existsSync(join(dataDir, 'node.log')) ? readFileSync(join(dataDir, 'node.log'), 'utf8') : ''

test('a command uses the node that another one is starting, however long that takes', async (t) => {
  const { dataDir, workDir, env } = makePlace(t)
  // The other node holds its data folder first, and answers later.
  takeOwnership(dataDir)
  const store = await openStore({ dir: dataDir })
  t.teardown(async () => await store.close())
  const child = start(['data', 'add', 'work', '.'], { cwd: workDir, env: { ...env, ...LOOPBACK } })
  t.true(await until(() => logOf(dataDir).includes('is in use'), 60_000, 50), 'its node finds the directory in use')
  const node = await serveDouble(t, dataDir)
  const { code, stderr } = await child.ended
  t.is(code, 0, stderr)
  t.deepEqual(node.calls, [['addData', 'work', workDir]])
})

test('a command waits for a node that is just ending, and then starts another one', async (t) => {
  const { dataDir, workDir, env: own } = makePlace(t)
  const env = { ...own, ...LOOPBACK }
  takeOwnership(dataDir)
  const store = await openStore({ dir: dataDir })
  const child = start(['data', 'add', 'work', '.'], { cwd: workDir, env })
  t.true(await until(() => logOf(dataDir).includes('is in use'), 60_000, 50), 'its node finds the directory in use')
  await store.close()
  const { code, stdout, stderr } = await child.ended
  t.is(code, 0, stderr)
  t.regex(stdout, /^work /)
  t.is((await swarm(['stop'], { cwd: workDir, env })).code, 0)
})
