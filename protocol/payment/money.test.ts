import test from 'ava'
import { isSamePayment, monthAfter } from './money.ts'

test('payments are the same only with the same currency and chain', (t) => {
  const payments = [undefined, { currency: 'USD' }, { currency: 'EUR' }, { currency: 'USD', chain: 'local' }]
  for (const a of payments) for (const b of payments) t.is(isSamePayment(a, structuredClone(b)), a === b)
})

test('billing months follow the calendar', (t) => {
  t.deepEqual(['2026-01', '2026-09', '2026-12'].map(monthAfter), ['2026-02', '2026-10', '2027-01'])
})
