import { existsSync } from 'node:fs'
import { utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { LayerIndex } from '../../../lease/environment/layers/layer-index.ts'
import { SetupResults, setupKey } from '../../../lease/environment/layers/setup-results.ts'
import { TestNetwork } from '../_network.ts'

async function withExpiredResult(t: ExecutionContext) {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const dir = join(network.dir, 'layers')
  const key = setupKey({ self: 'provider', requester: 'anna' }, 'make')
  await new LayerIndex(dir, '').open()
  await new SetupResults({ dir, maxBytes: 10 }).add(key, 6, Readable.from(['secret']))
  await utimes(join(dir, key, 'snapshot'), 0, Date.now() / 1000 - 3 * 86_400)
  const start = async () => await network.start('idle', 'requester', {}, { environmentsDir: dir })
  return { dir, start, isKept: () => existsSync(join(dir, key)) }
}

test('a node that no longer offers anything deletes the setup results that expired while it was off', async (t) => {
  const { start, isKept } = await withExpiredResult(t)
  await start()
  const deadline = AbortSignal.timeout(60_000)
  while (isKept() && !deadline.aborted) await delay(20)
  t.false(isKept())
})

test('a node stops while another one has locked their cache', async (t) => {
  const { dir, start, isKept } = await withExpiredResult(t)
  const startAndStop = async () => await (await start()).close()
  await withFileLock(join(dir, '.lock'), startAndStop, () => {})
  t.true(isKept())
})
