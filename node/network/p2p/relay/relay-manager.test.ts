import { install } from '@sinonjs/fake-timers'
import test, { type ExecutionContext } from 'ava'
import { createRelayManager } from './relay-manager.ts'
import { HOP_PROTOCOL } from './relay-wire.ts'

const MINUTE_MS = 60_000

/** A node behind NAT that is connected to some relays. Those in `refusing` give it no reservation. */
function manage(t: ExecutionContext, peers: string[], refusing: Set<string>) {
  const clock = install({ toFake: ['setInterval', 'clearInterval', 'performance'] })
  const relays: string[] = []
  const refused: string[] = []
  const manager = createRelayManager({
    reservations: {
      add: async (relay) => {
        if (!refusing.has(relay)) return void relays.push(relay)
        refused.push(relay)
        throw new Error('refused')
      },
      relays: () => relays,
      onChange: () => undefined,
      clear: () => undefined
    },
    peers: () => peers.map((peer) => ({ peer, address: peer, protocols: [HOP_PROTOCOL] })),
    search: async () => undefined
  })
  t.teardown(async () => {
    await manager.stop()
    clock.uninstall()
  })
  manager.want(true)
  return { clock, relays, refused }
}

test.serial('a node without a relay has one within seconds, however long that relay has refused', async (t) => {
  const refusing = new Set(['a'])
  const { clock, relays, refused } = manage(t, ['a'], refusing)
  await clock.tickAsync(3 * MINUTE_MS)
  t.true(refused.length <= 1 + 3 * 12, `${refused.length} requests`)
  refusing.clear()
  await clock.tickAsync(10_000)
  t.deepEqual(relays, ['a'])
})

test.serial('a node with a relay asks one that refuses ever more rarely', async (t) => {
  const { clock, relays, refused } = manage(t, ['a', 'b'], new Set(['b']))
  await clock.tickAsync(3 * MINUTE_MS)
  t.deepEqual(relays, ['a'])
  // After 0, 5, 15, 35, 75 and 155 seconds.
  t.is(refused.length, 6)
})
