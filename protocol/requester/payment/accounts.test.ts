import test from 'ava'
import { CHANNEL, Payer, STATEMENT } from './_paying.ts'
import { spending, spentMicro } from './accounts.ts'

const JANUARY_AT = Date.UTC(2027, 0)

/** A lease that starts 110 s before the new year. It is renewed every 20 s, and costs 1,000 millionths a second. */
function lateInDecember(limitMicro?: number, payment = STATEMENT): Payer {
  const payer = new Payer(payment, limitMicro)
  payer.wallMs = JANUARY_AT - 110_000
  return payer.running(['p1'])
}

function byMonth({ state }: Payer, currentMonth: string): Record<string, number> {
  return Object.fromEntries(spending(state, currentMonth).map(({ month, micro }) => [month, micro]))
}

test('all of a running lease counts in the current month, also before its next renewal and after a restart', (t) => {
  const payer = lateInDecember().work(100)
  t.deepEqual(byMonth(payer, '2026-12'), { '2026-12': 100_000 })
  t.deepEqual(byMonth(payer, '2027-01'), { '2027-01': 100_000 })
  payer.work(60).restart().limit(5e7)
  t.deepEqual(byMonth(payer, '2027-01'), { '2027-01': 160_000 })
  payer.receipt(160_000, { endedAt: payer.wallMs })
  t.deepEqual(byMonth(payer, '2027-02'), { '2027-01': 160_000 })
})

test('a new month gives a new limit to a channel, but not to a lease that is billed by statement', (t) => {
  t.deepEqual(byMonth(lateInDecember(200_000).work(600), '2027-01'), { '2027-01': 120_000 })
  t.deepEqual(byMonth(lateInDecember(200_000, CHANNEL).work(600), '2027-01'), {
    '2026-12': 100_000,
    '2027-01': 120_000
  })
})

test('a receipt that is countersigned later counts in the month of its end', (t) => {
  const payer = lateInDecember().work(60)
  const endedAt = payer.wallMs + 30_000
  payer.wallMs = Date.UTC(2027, 0, 3)
  payer.restart().limit(5e7).receipt(90_000, { signedUnitMs: 60_000, endedAt })
  t.deepEqual(byMonth(payer, '2027-01'), { '2026-12': 90_000 })
})

test('no date in a receipt frees the limit', (t) => {
  for (const endedAt of [0, JANUARY_AT + 1_000, Number.MAX_SAFE_INTEGER]) {
    const payer = lateInDecember().work(100).receipt(100_000, { endedAt })
    t.is(spentMicro(payer.state, '2026-12', 'USD'), 100_000, String(endedAt))
  }
})

test('a lease whose provider has vanished does not count in every later month', (t) => {
  const payer = lateInDecember().work(60).pass(3_600_000)
  t.deepEqual(byMonth(payer, '2027-01'), { '2027-01': 60_000 })
  t.deepEqual(byMonth(payer, '2027-02'), { '2026-12': 60_000 })
})

test('a stored lease that is booked in two months is joined in the month of its end', (t) => {
  const payer = lateInDecember().work(160)
  const accounts = { spent: { '2026-12/USD': 100_000, '2027-01/USD': 60_000 }, channels: {} }
  payer.state = { ...payer.state, accounts }
  payer.work(20).receipt(180_000, { endedAt: payer.wallMs })
  t.deepEqual(byMonth(payer, '2027-01'), { '2027-01': 180_000 })
})
