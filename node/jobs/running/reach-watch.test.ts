import test from 'ava'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { resolveConfig } from '../../core/config/index.ts'
import type { Reach } from '../../network/p2p/p2p.ts'
import { ReachWatch } from './reach-watch.ts'

test('people are told how others reach a node once that is settled, and again only if it becomes another way', async (t) => {
  const told: SwarmEvent[] = []
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()
  let asked = 0
  const reach = (): Reach => {
    asked++
    // At first no relay is known. Later their number changes all the time.
    const relays = asked < 10 ? [] : ['a', 'b'].slice(asked % 2)
    return { udp: told.length === 0 ? 'easy' : 'hard', relays, seenAs: '203.0.113.7', isPublic: false }
  }
  const watch = new ReachWatch({
    config: resolveConfig({ env: {}, flags: { listen: '/ip4/0.0.0.0/tcp/0' } }).config,
    p2p: {
      reach,
      peers: () => [{ peer: 'a', addrs: [], connected: true }],
      joinAddresses: () => (asked < 10 ? [] : ['/ip4/198.51.100.4/tcp/4101/p2p/a', '/dns4/b/tcp/4101/p2p/b']),
      forwarded: () => t.fail()
    },
    file: '/nowhere',
    emit: (event) => void (told.push(event) === 2 && end()),
    pollMs: 1
  })
  t.teardown(async () => await watch.stop())
  watch.start()
  // The watch's timer does not keep this process alive.
  const held = setInterval(() => {}, 1000)
  await ended
  clearInterval(held)
  t.regex(watch.joinLine(), /^SWARM_BOOTSTRAP=\/ip4\/198[^ ]*,\/dns4\/b[^ ]* /)
  t.like(told[0], { event: 'node:reach', kind: 'punched', joinLine: watch.joinLine() })
  t.like(told[1], { kind: 'relayed', joinLine: undefined })
})
