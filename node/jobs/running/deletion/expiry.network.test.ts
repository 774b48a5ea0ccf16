import { existsSync } from 'node:fs'
import { utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'ava'
import { LayerIndex } from '../../../lease/environment/layers/layer-index.ts'
import { SetupResults, setupKey } from '../../../lease/environment/layers/setup-results.ts'
import { TestNetwork } from '../_network.ts'

test('a node that no longer offers anything deletes the setup results that expired while it was off', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const dir = join(network.dir, 'layers')
  const key = setupKey({ self: 'provider', requester: 'anna' }, 'make')
  await new LayerIndex(dir, '').open()
  await new SetupResults({ dir, maxBytes: 10 }).add(key, 6, Readable.from(['secret']))
  await utimes(join(dir, key, 'snapshot'), 0, Date.now() / 1000 - 3 * 86_400)
  const node = await network.start('idle', 'requester', {}, { environmentsDir: dir })
  await node.close()
  t.false(existsSync(join(dir, key)))
})
