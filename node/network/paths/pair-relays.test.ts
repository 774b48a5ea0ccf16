import { mock } from 'node:test'
import test, { type ExecutionContext } from 'ava'
import { PathMeter } from '../../../protocol/path/meter.ts'
import type { Candidate, Pair } from './pair.ts'
import { PairRelays } from './pair-relays.ts'

const HOUR_MS = 3_600_000

/** A way that answers within 20 ms. */
function answering(kind: Candidate['kind']): Candidate {
  const meter = new PathMeter({ id: kind, isRelay: kind === 'relay' })
  meter.answer(meter.send(0), 20)
  return { kind, meter } as Candidate
}

/** The relays that a pair behind two routers joins within an hour, with a direct way of 20 ms. */
async function joinedWithinAnHour(
  t: ExecutionContext,
  named: (review: number) => string[],
  refuses: readonly string[] = []
): Promise<string[]> {
  mock.timers.enable({ apis: ['setTimeout'] })
  t.teardown(() => mock.timers.reset())
  const direct = answering('mapped')
  const pair = { peer: 'b', used: direct, rttMs: 20, isPeerPublic: false, candidates: [direct] }
  const joined: string[] = []
  let reviews = 0
  const relays = new PairRelays({
    self: 'a',
    own: [],
    theirs: [],
    isPublic: false,
    pair: pair as unknown as Pair,
    find: () => named(reviews++).map((peer) => ({ peer, address: '127.0.0.1', port: 443, rttUs: 30_000 })),
    join: async ({ peer }) => {
      joined.push(peer)
      if (refuses.includes(peer)) throw new Error('it is at capacity')
      return await Promise.resolve({ address: '127.0.0.1', port: 1, bind: () => {}, close: () => {} })
    },
    port: { send: () => {}, listen: () => () => {} },
    onJoined: () => pair.candidates.push(answering('relay')),
    onReview: () => {}
  })
  relays.start(true)
  t.teardown(() => relays.close())
  for (let ms = 0; ms < HOUR_MS; ms += 1000) {
    mock.timers.tick(1000)
    // What has joined meanwhile is reported by later tasks of the queue.
    for (let tick = 0; tick < 5; tick++) await Promise.resolve()
  }
  t.true(reviews > 50)
  return joined
}

test.serial(
  'members behind routers keep one relay as a way out, however often others look a little nearer',
  async (t) => {
    t.deepEqual(await joinedWithinAnHour(t, (review) => [`r${review % 9}`]), ['r0'])
  }
)

test.serial('if a relay refuses, members behind routers try the next one', async (t) => {
  t.deepEqual(await joinedWithinAnHour(t, () => ['r0', 'r1', 'r2', 'r3'], ['r0', 'r1']), ['r0', 'r1', 'r2'])
})
