import test from 'ava'
import { bookRecords } from './booked.ts'
import { allowanceOf, balanceOf, book, emptyLedger } from './reputation/ledger.ts'

type Booked = Parameters<typeof bookRecords>[1][number]

test('a double-lease proof voids a reputation until it expires', (t) => {
  const earned = book(emptyLedger(), [{ peer: 'anna', gaveMs: 50, wallMs: 0 }])
  const ledger = bookRecords(earned, [{ type: 'standing/broken', volatile: true, broken: { anna: 1000 } }])
  t.is(allowanceOf(ledger, 'anna', 999), 0)
  t.is(allowanceOf(ledger, 'anna', 1000), 100)
})

test('only countersigned, unpaid work between two nodes is booked', (t) => {
  const signed = (fields: object) => {
    const body = { job: 'j', attempt: 1, epoch: 1, provider: 'me', requester: 'me', unitMs: 7, endedAt: 0, ...fields }
    return { signature: { issuedAt: 0, body: { receipt: { body } } } }
  }
  const type = 'provider/leaseAcked'
  for (const [record, balance] of [
    [{ type, ...signed({ requester: 'anna' }) }, { tookMs: 7 }],
    [{ type: 'requester/leaseEnded', ended: signed({ provider: 'anna' }) }, { gaveMs: 7 }],
    [{ type, ...signed({ requester: 'anna', payment: { currency: 'USD' } }) }, { tookMs: 0 }],
    [{ type, ...signed({}) }, { tookMs: 0 }],
    [{ type }, { tookMs: 0 }],
    [
      { type: 'provider/introduced', booked: { by: 'me', to: 'ben', at: 'anna', unitMs: 3 }, wall: 0 },
      { introducedMs: 3 }
    ]
  ] as const) {
    const records = [record as unknown as Booked]
    const ledger = bookRecords(emptyLedger(), records)
    t.like(balanceOf(ledger, 'anna', 0), balance)
  }
})
