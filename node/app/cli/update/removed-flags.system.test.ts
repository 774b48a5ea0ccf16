import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import type { ConfigRow } from '../../../core/config/options.ts'
import { COMMANDS_FOLDER } from '../../../core/installation.ts'
import { apiClient, responseJson } from '../../http/client.ts'
import { makePlace } from '../_harness.ts'

const LOCAL = ['--no-mdns', '--no-public-dht', '--no-map-ports', '--no-offer', '--listen', '/ip4/127.0.0.1/tcp/0']
const REMOVED = ['--strict', '--memory-mib', '513', '--in-place', 'all']

test('a node that an earlier release restarts keeps the settings of its removed flags', async (t) => {
  const { dir, dataDir, env } = makePlace(t)
  writeFileSync(join(dataDir, 'config.json'), JSON.stringify({ strict: false }))
  const socket = join(dir, 'api.sock')
  const node = execa(join(COMMANDS_FOLDER, 'swarm'), ['start', '--api-socket', socket, ...REMOVED, ...LOCAL], {
    // Every release sets this variable when it restarts a node.
    env: { ...env, STARTED_AGAIN_OF_SWARM: 'true' },
    extendEnv: false,
    timeout: 300_000
  })
  t.teardown(() => void node.kill())
  let rows: ConfigRow[] = []
  for await (const line of node.iterable({ from: 'stderr' })) {
    if (!line.includes('running;')) continue
    rows = (await responseJson(apiClient(socket).settings.$get())).settings
    node.kill()
  }
  t.like(Object.fromEntries(rows.map(({ key, value }) => [key, value])), {
    strict: 'true',
    memoryMib: '513',
    inPlace: 'true'
  })
})
