import { once } from 'node:events'
import test, { type ExecutionContext } from 'ava'
import type { ClusterSlot, PoolInput } from '../../../protocol/pool/types.ts'
import type { PoolBackend } from './backend.ts'
import { Cluster } from './cluster.ts'

function setUp(t: ExecutionContext, calls: Partial<PoolBackend>, callMs = 60_000) {
  const first = Promise.withResolvers<PoolInput>()
  const backend = { list: async () => [], start: async () => {}, stop: async () => {}, ...calls }
  const cluster = new Cluster({ backend, addrs: () => [], input: first.resolve, monoMs: () => 0, callMs })
  t.teardown(async () => await cluster.stop())
  cluster.start()
  return { cluster, firstInput: first.promise }
}

test('a listing during which a start was decided is dropped', async (t) => {
  const slots: ClusterSlot[] = []
  const { cluster, firstInput } = setUp(t, {
    list: async () => [...slots],
    start: async (slot) => void slots.push({ slot, phase: 'pending' })
  })
  cluster.act({ type: 'start', slot: 3 })
  t.deepEqual(await firstInput, { type: 'listed', slots: [{ slot: 3, phase: 'pending' }] })
})

test('a cluster that does not answer is reported as unavailable', async (t) => {
  const list = async (signal: AbortSignal): Promise<never> => {
    await once(signal, 'abort')
    throw new Error('aborted')
  }
  t.like(await setUp(t, { list }, 1).firstInput, { reason: 'the cluster has not answered within 0.001 s' })
})

test('a failed stop is shown, and not repeated with each listing', async (t) => {
  const { cluster, firstInput } = setUp(t, {
    list: async () => [{ slot: 0, phase: 'running' }],
    stop: async () => await Promise.reject(new Error('forbidden'))
  })
  cluster.act({ type: 'stop', slot: 0 })
  await firstInput
  t.deepEqual(cluster.warnings, ['the pool cannot stop its provider 0: forbidden'])
  cluster.act({ type: 'stop', slot: 0 })
  t.truthy(cluster.slots, 'no action has outdated the listing')
})
