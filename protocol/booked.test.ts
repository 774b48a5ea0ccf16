import test from 'ava'
import { bookRecords } from './booked.ts'
import { allowanceOf, balanceOf, book, emptyLedger } from './reputation/ledger.ts'

type Booked = Parameters<typeof bookRecords>[1][number]

const { accounts } = book(emptyLedger(), [{ peer: 'anna', gaveMs: 50, wallMs: 0 }])
const IMPORT: Booked = { type: 'standing/read', volatile: true, accounts }
const PROOF: Booked = { type: 'standing/broken', volatile: true, broken: { anna: 1000 } }

for (const [when, records] of Object.entries({ after: [IMPORT, PROOF], before: [PROOF, IMPORT] }))
  test(`a double-lease proof from ${when} the import of old receipts voids a reputation until it expires`, (t) => {
    const ledger = bookRecords(undefined, records)
    t.is(allowanceOf(ledger, 'anna', 999), 0)
    t.is(allowanceOf(ledger, 'anna', 1000), 100)
  })

test('only countersigned, unpaid work between two nodes is booked, and is marked for the import to skip', (t) => {
  const signed = (fields: object) => {
    const body = { job: 'j', attempt: 1, epoch: 1, provider: 'me', requester: 'me', unitMs: 7, endedAt: 0, ...fields }
    return { signature: { issuedAt: 0, body: { receipt: { body } } } }
  }
  const type = 'provider/leaseAcked'
  for (const [record, balance, marked] of [
    [{ type, ...signed({ requester: 'anna' }) }, { tookMs: 7 }, 1],
    [{ type: 'requester/leaseEnded', ended: signed({ provider: 'anna' }) }, { gaveMs: 7 }, 1],
    [{ type, ...signed({ requester: 'anna', payment: { currency: 'USD' } }) }, { tookMs: 0 }, 0],
    [{ type, ...signed({}) }, { tookMs: 0 }, 0],
    [{ type }, { tookMs: 0 }, 0],
    [
      { type: 'provider/introduced', booked: { by: 'me', to: 'ben', at: 'anna', unitMs: 3 }, wall: 0 },
      { introducedMs: 3 },
      0
    ]
  ] as const) {
    const records = [record as unknown as Booked]
    const ledger = bookRecords(undefined, records)
    t.like(balanceOf(ledger, 'anna', 0), balance)
    t.is(ledger.unread?.length, marked)
    t.is(bookRecords(emptyLedger(), records).unread, undefined)
  }
})
