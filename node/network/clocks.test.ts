import test from 'ava'
import { clockWarnings, judgeClocks, PeerClocks } from './clocks.ts'

const HOUR = 3_600_000
const peers = (...ahead: number[]) => ahead.map((aheadMs, at) => ({ peer: `p${at + 1}`, aheadMs }))

test('if several peers agree on another time, this machine’s clock is off', (t) => {
  const behind = judgeClocks(peers(HOUR, HOUR - 2_000))
  t.like(behind, { verdict: 'own', compared: 2, peers: [] })
  t.true(Math.abs(behind.aheadMs + HOUR) <= 2_000)
  t.regex(clockWarnings(behind)[0] ?? '', /^this machine's clock is (1 h|59 min 58 s) behind, as 2 of 2 peers agree/)
  t.like(judgeClocks(peers(-HOUR, -HOUR, -HOUR)), { verdict: 'own', aheadMs: HOUR })
  t.like(judgeClocks(peers(-40_000, -40_000, -40_000)), { verdict: 'own', aheadMs: 40_000 })
})

test('if one peer differs from the others, its clock is off', (t) => {
  const view = judgeClocks(peers(HOUR, 20, -300))
  t.deepEqual(view, { verdict: 'right', aheadMs: 0, compared: 3, peers: [{ peer: 'p1', aheadMs: HOUR }] })
  t.regex(clockWarnings(view)[0] ?? '', /^the clock of p1 \(1 h ahead\) is off/)
})

test('one liar convinces nobody: alone it leaves open whose clock is off, and among others it is the one', (t) => {
  const alone = judgeClocks(peers(-HOUR))
  t.like(alone, { verdict: 'unclear', aheadMs: HOUR })
  t.regex(clockWarnings(alone)[0] ?? '', /^this machine's clock and that of p1 \(1 h behind\) differ/)
  t.is(judgeClocks(peers(-HOUR, 0)).verdict, 'right')
  t.is(judgeClocks(peers(HOUR, -HOUR)).verdict, 'unclear')
})

test('there is no warning for a small difference, or without peers', (t) => {
  t.deepEqual(clockWarnings(judgeClocks(peers(2_000, -4_000))), [])
  t.deepEqual(clockWarnings(judgeClocks([])), [])
})

test('a message that was late in one go does not count against one that was not, and old times are forgotten', (t) => {
  let now = 1_000_000
  const clocks = new PeerClocks({ monoMs: () => now, wallMs: () => now })
  clocks.record('p1', now)
  clocks.record('p1', now - 20_000)
  t.like(clocks.view(), { verdict: 'right', peers: [] })
  t.true(clocks.mayReply('p1'))
  t.false(clocks.mayReply('p1'))
  now += HOUR
  t.true(clocks.mayReply('p1'))
  t.is(clocks.view().verdict, 'unknown')
})

test('once this machine’s clock has been set, only new times count', (t) => {
  let setByMs = 0
  const clocks = new PeerClocks({ monoMs: () => 1_000, wallMs: () => 1_000 + setByMs })
  for (const peer of ['p1', 'p2']) clocks.record(peer, 1_000 + HOUR)
  t.is(clocks.view().verdict, 'own')
  setByMs = HOUR
  t.is(clocks.view().verdict, 'unknown')
  clocks.record('p1', 1_000 + HOUR)
  t.like(clocks.view(), { verdict: 'right', peers: [] })
})
