import test from 'ava'
import { constantLatency } from './latency.ts'
import { Routes, UDP_REACHES } from './routes.ts'

const MBIT = 125
type Reach = (typeof UDP_REACHES)[number]

/** Routes between nodes that are 10 ms apart. Public nodes relay 8 Mbit/s. */
function routes(udp: readonly Reach[], isCut: (a: number, b: number) => boolean = () => false) {
  const online = new Uint8Array(udp.length).fill(1)
  const made = new Routes({
    udp: Uint8Array.from(udp, (each) => UDP_REACHES.indexOf(each)),
    relayBytesPerMs: new Float64Array(udp.length).fill(8 * MBIT),
    online,
    latency: constantLatency(10),
    seed: 1,
    isCut
  })
  return { made, online }
}

test('routers that can be punched are joined directly, others over a relay, and nobody without UDP', (t) => {
  const udp = ['open', 'open', 'easy', 'easy', 'hard', 'hard', 'none'] as const
  const { made } = routes(udp)
  const joined = (a: number, b: number): string => {
    const tunnel = made.tunnel(a, b, 0)
    return tunnel === undefined ? 'apart' : `${tunnel.isRelayed ? 'relayed' : 'direct'} ${tunnel.delayMs}`
  }
  t.deepEqual([joined(0, 5), joined(2, 3)], ['direct 10', 'direct 10'])
  t.deepEqual([joined(4, 5), joined(3, 4)], ['relayed 20', 'relayed 20'])
  t.deepEqual([joined(0, 6), joined(3, 6)], ['apart', 'apart'])
  const homes = routes(['easy', 'easy', 'hard', 'hard']).made
  t.is(homes.tunnel(0, 1, 0)?.isRelayed, false)
  t.is(homes.tunnel(2, 3, 0), undefined, 'nobody relays')
})

test('a home is dialled over a relay, and keeps being reached after its relays have gone', (t) => {
  const udp: Reach[] = ['easy', 'easy', ...Array.from({ length: 6 }, () => 'open' as const)]
  const { made, online } = routes(udp)
  t.is(made.relayFor(0, 2, 'control', false, 0), -1, 'a public node is dialled directly')
  t.is(made.relayFor(2, 0, 'control', true, 0), -1, 'and answers over that connection')
  const first = made.relayFor(1, 0, 'control', false, 0) as number
  t.true(first >= 2)
  for (let left = made.relayFor(1, 0, 'control', false, 0); left !== undefined; ) {
    online[left] = 0
    left = made.relayFor(1, 0, 'control', false, 0)
  }
  t.false(made.canDial(1, 0, 10_000))
  t.true(made.canDial(1, 0, 20_000), 'it has found another relay')
})

test('files between homes whose routers can be punched need no relay, and messages do', (t) => {
  const { made } = routes(['easy', 'easy', 'hard', 'open'])
  t.deepEqual([made.relayFor(0, 1, 'data', true, 0), made.relayFor(0, 1, 'control', true, 0)], [-1, 3])
  t.is(made.relayFor(0, 2, 'data', true, 0), 3)
})

test('a relay passes on so much a second, a single pair gets half of it, and a cut relay is of no use', (t) => {
  const { made } = routes(['easy', 'easy', 'open'])
  const passed = (): number => made.forwardingDelays(2, 0, 100_000, 0).passedMs
  t.deepEqual([passed(), passed(), passed()], [210, 210, 310])
  const cut = routes(['easy', 'easy', 'open'], (a, b) => Math.min(a, b) === 1 && Math.max(a, b) === 2).made
  t.false(cut.canDial(1, 0, 0))
})
