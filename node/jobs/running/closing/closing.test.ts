import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import { closeInOrder } from './closing.ts'

/** The parts that closing uses. `failed` rejects if the journal cannot be written. */
function partsOf(failed: Promise<never>) {
  const steps: string[] = []
  const parts = {
    failed,
    interpreter: {
      flushed: async () => void steps.push('flushed'),
      state: { provider: { table: { gangs: {}, leases: {} } } }
    },
    waiters: { close: () => {} },
    events: { emit: ({ event, reason }: { event: string; reason: string }) => void steps.push(`${event}: ${reason}`) },
    p2p: { peers: () => [] },
    bulk: { sentBytes: 0 },
    clock: { monoMs: () => 0 },
    teardown: async () => void steps.push('torn down')
  }
  return { steps, parts: parts as unknown as Parameters<typeof closeInOrder>[0] }
}

const full = new Error('ENOSPC: no space left on device')

test('leases end before the last messages are sent, and the parts close last', async (t) => {
  const { steps, parts } = partsOf(new Promise(() => {}))
  await closeInOrder(
    parts,
    delay(10).then(() => void steps.push('leases ended'))
  )
  t.deepEqual(steps, ['leases ended', 'flushed', 'torn down'])
})

test('a node whose journal cannot be written any more is taken down at once, and says why', async (t) => {
  const failed = Promise.withResolvers<never>()
  const { steps, parts } = partsOf(failed.promise)
  // The journal has failed, so no lease ever ends.
  const closing = closeInOrder(parts, new Promise(() => {}))
  failed.reject(full)
  t.is(await t.throwsAsync(closing), full)
  t.deepEqual(steps, [`node:failed: ${full.message}`, 'torn down'])
})

test('a step that fails does not keep the parts from closing', async (t) => {
  const { steps, parts } = partsOf(new Promise(() => {}))
  t.is(await t.throwsAsync(closeInOrder(parts, Promise.reject(full))), full)
  t.is(steps.at(-1), 'torn down')
})
