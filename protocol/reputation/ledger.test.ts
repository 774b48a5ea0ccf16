import test from 'ava'
import { bookIntroduction, book, emptyLedger, type Ledger, MAX_CREDIT_MS, allowanceAt, allowanceOf } from './ledger.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const NOW = 1_790_000_000_000

/** The ledgers of both sides after `provider` gave `requester` so many hours. */
function give(ledgers: Record<string, Ledger>, provider: string, requester: string, hours: number, wallMs = NOW) {
  const ms = hours * HOUR_MS
  const giver = ledgers[provider] ?? emptyLedger()
  const taker = ledgers[requester] ?? emptyLedger()
  return {
    ...ledgers,
    [provider]: book(giver, [{ peer: requester, tookMs: ms, wallMs }]),
    [requester]: book(taker, [{ peer: provider, gaveMs: ms, wallMs }])
  }
}

const hours = (ms: number): number => Math.round((ms / HOUR_MS) * 1_000) / 1_000

test('who gave 10 h may take 20 h, and who only took is a stranger', (t) => {
  const after = give({}, 'alice', 'bob', 10)
  t.is(hours(allowanceOf(after['bob']!, 'alice', NOW)), 20)
  t.is(hours(allowanceAt(after['alice']!, 'bob', NOW)), 20)
  t.is(hours(allowanceOf(after['alice']!, 'bob', NOW)), -10)
  t.is(allowanceOf(after['alice']!, 'carol', NOW), 0)
})

test('credit ends at 100 h', (t) => {
  const { bob } = give({}, 'alice', 'bob', 1_000)
  t.is(hours(allowanceOf(bob!, 'alice', NOW)), 1_000 + hours(MAX_CREDIT_MS))
})

test('reputation halves every 90 days', (t) => {
  const { bob } = give({}, 'alice', 'bob', 10)
  t.is(hours(allowanceOf(bob!, 'alice', NOW + 90 * DAY_MS)), 10)
  t.is(hours(allowanceOf(bob!, 'alice', NOW + 180 * DAY_MS)), 5)
})

test('a clock that was a year off has changed nothing once it is right again', (t) => {
  const before = give({}, 'alice', 'bob', 10)
  for (const offMs of [365 * DAY_MS, -365 * DAY_MS]) {
    // While the clock is wrong, rooms are read, and all of its jobs are with a new peer.
    allowanceOf(before['bob']!, 'alice', NOW + offMs)
    const { bob } = give(before, 'dave', 'bob', 1, NOW + offMs)
    t.is(hours(allowanceOf(bob!, 'alice', NOW)), 20)
  }
})

test('an introduction moves the same debt on both pairs', (t) => {
  const known = give(give({}, 'carol', 'alice', 10), 'bob', 'carol', 10)
  const introduced = { by: 'carol', to: 'bob', at: 'alice', unitMs: 4 * HOUR_MS }
  const [alice, bob, carol] = ['alice', 'bob', 'carol'].map((peer) =>
    bookIntroduction(known[peer]!, peer, introduced, NOW)
  ) as [Ledger, Ledger, Ledger]
  t.is(hours(allowanceOf(alice, 'carol', NOW)), 16, 'alice has served carol’s friend')
  t.is(hours(allowanceOf(carol, 'bob', NOW)), 16, 'carol owes bob less')
  t.is(hours(allowanceAt(bob, 'carol', NOW)), 16)
  t.is(hours(allowanceAt(carol, 'alice', NOW)), 16)
  t.is(allowanceOf(alice, 'bob', NOW), 0, 'bob and alice owe each other nothing')
  const back = bookIntroduction(carol, 'carol', { ...introduced, unitMs: -4 * HOUR_MS }, NOW)
  t.is(hours(allowanceOf(back, 'bob', NOW)), 20, 'what was not used is returned')
})

test('who leased a unit twice has no room until the proof counts no more, and goes on owing what it took', (t) => {
  const { bob } = give(give({}, 'alice', 'bob', 10), 'bob', 'carol', 5)
  const broken = { ...bob!, broken: { alice: NOW + DAY_MS, carol: NOW + DAY_MS } }
  t.is(allowanceOf(broken, 'alice', NOW), 0)
  t.is(hours(allowanceOf(broken, 'carol', NOW)), -5)
  t.is(hours(allowanceOf(broken, 'alice', NOW + DAY_MS)), 20)
})
