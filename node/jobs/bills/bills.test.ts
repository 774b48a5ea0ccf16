import test from 'ava'
import type { PeerState } from '../../../protocol/peer.ts'
import { givenTaken } from '../receipts/given-taken.ts'
import type { KnownReceipt } from '../receipts/receipts.ts'
import { ANNA, ANNAS_LAPTOP, hour, LAB, openBooks, STRANGER, unsigned } from './_books.ts'
import { lineOf, type Statement, type StatementLine, statementId, totalsOf } from './statement.ts'

const CHANNEL = { payment: { currency: 'USD', chain: 'base' } }
const amounts = (lines: StatementLine[]): number[] => lines.map(({ amountMicro }) => amountMicro)

/** With fitting totals and id, so that only the receipts can give it away. */
function rewritten(statement: Statement, receipts: StatementLine[]): Statement {
  return { ...statement, receipts, id: statementId(receipts), totals: totalsOf(receipts, (peer) => peer === LAB.peer) }
}

test('a statement nets all machines of a friend per currency, and bills nothing else', async (t) => {
  const { bills } = await openBooks(t, LAB, [
    hour(LAB, ANNA, 400_001, { endedAt: Date.UTC(2026, 11) }),
    hour(LAB, ANNAS_LAPTOP, 200_000, { endedAt: Date.UTC(2027, 0) - 1 }),
    hour(ANNA, LAB, 150_000),
    hour(ANNA, LAB, 70_000, { payment: { currency: 'EUR' } }),
    hour(LAB, ANNA, 1, { endedAt: Date.UTC(2026, 11) - 1 }),
    hour(LAB, ANNA, 2, { endedAt: Date.UTC(2027, 0) }),
    hour(LAB, ANNA, 3, { isCredits: true }),
    hour(LAB, ANNA, 4, CHANNEL),
    hour(LAB, ANNA, 5, { payment: { currency: 'TEST' } }),
    hour(LAB, STRANGER, 6),
    unsigned(hour(LAB, ANNA, 7)),
    unsigned(hour(LAB, ANNA, 8), 'too long')
  ])
  const statement = await bills.statement('Anna', '2026-12')
  t.deepEqual(statement.totals, [
    { currency: 'EUR', providedMicro: 0, usedMicro: 70_000, netMicro: -70_000 },
    { currency: 'USD', providedMicro: 600_001, usedMicro: 150_000, netMicro: 450_001 }
  ])
  t.deepEqual([statement.unsigned, statement.disputed].map(amounts), [[7], [8]])
  t.deepEqual(amounts((await bills.statement(STRANGER.peer)).receipts), [6])
  await t.throwsAsync(bills.statement('ana'), { code: 'ERR_PERSON_UNKNOWN' })
  await t.throwsAsync(bills.statement(LAB.peer), { code: 'ERR_PERSON_OWN' })
})

test('marking settles exactly the receipts of the statement, once, and can be undone', async (t) => {
  const late = hour(LAB, ANNA, 30)
  const { bills, receipts } = await openBooks(t, LAB, [hour(LAB, ANNA, 100), unsigned(late)])
  const first = await bills.statement('anna')
  await receipts.store([late])
  const overlapping = await bills.statement('anna')
  t.like(
    await Promise.all([bills.mark(first, true), bills.mark(first, true)]).then((all) =>
      all.map(({ changed }) => changed).sort()
    ),
    [0, 1]
  )
  await t.throwsAsync(bills.mark(overlapping, true), { message: new RegExp(`paid with statement ${first.id}`) })
  await t.throwsAsync(bills.mark(overlapping, false), { code: 'ERR_STATEMENT' })
  const second = await bills.statement('anna')
  t.deepEqual([second.receipts, second.paid].map(amounts), [[30], [100]])
  await bills.mark(first, false)
  t.deepEqual(await bills.statement('anna'), overlapping)
})

test('the other side sees the opposite total, and refuses what it has paid before', async (t) => {
  const shared = [hour(LAB, ANNA, 100), hour(ANNA, LAB, 30)]
  const lab = await openBooks(t, LAB, shared)
  const anna = await openBooks(t, ANNA, shared)
  const statement = await lab.bills.statement('anna')
  t.deepEqual(await anna.bills.check(statement), {
    valid: true,
    name: 'lab',
    problems: [],
    warnings: [],
    totals: [{ currency: 'USD', providedMicro: 30, usedMicro: 100, netMicro: -70 }]
  })
  await anna.bills.mark(statement, true)
  t.like(await anna.bills.check(statement), { valid: false, problems: ['it is already marked as paid'] })
  const next = hour(LAB, ANNA, 5)
  for (const { receipts } of [lab, anna]) await receipts.store([next])
  t.regex((await anna.bills.check(await lab.bills.statement('anna'))).problems.join(), /were paid with statement/)
})

test('an edited statement fails the check and cannot be marked', async (t) => {
  const shared = [hour(LAB, ANNA, 100)]
  const lab = await openBooks(t, LAB, shared)
  const anna = await openBooks(t, ANNA, shared)
  const good = await lab.bills.statement('anna')
  const line = good.receipts[0]!
  const adding = ({ signature, receipt }: KnownReceipt): Statement =>
    rewritten(good, [line, lineOf(lab.receipts.verify((signature ?? receipt).bytes!).receipt!)])
  const cases: Array<[Statement, RegExp]> = [
    [{ ...good, totals: [{ ...good.totals[0]!, netMicro: 101 }] }, /totals/],
    [{ ...good, id: '0' }, /added or removed/],
    [{ ...good, peers: [STRANGER.peer] }, /neither from this node nor for it/],
    [{ ...good, month: '2026-11' }, /another month/],
    [rewritten(good, [line, line]), /twice/],
    [rewritten(good, [line, { ...line, id: 'other' }]), /differs/],
    [rewritten(good, [{ ...line, amountMicro: 101 }]), /differs/],
    [rewritten(good, [{ ...line, currency: 'EUR' }]), /differs/],
    [rewritten(good, [{ ...line, envelope: line.envelope.slice(0, -8) }]), /not valid/],
    [adding(unsigned(hour(LAB, ANNA, 1))), /not countersigned/],
    [adding(hour(LAB, STRANGER, 1, { requester: ANNA.peer })), /not by its requester/],
    [adding(hour(LAB, ANNA, 1, CHANNEL)), /channel/],
    [adding(hour(LAB, ANNA, 1, { isCredits: true })), /credits/],
    [adding(hour(LAB, STRANGER, 1)), /between other nodes/]
  ]
  for (const [statement, message] of cases) {
    const { valid, problems } = await anna.bills.check(statement)
    t.false(valid)
    t.regex(problems.join(), message)
    await t.throwsAsync(anna.bills.mark(statement, true), { message })
  }
})

test('the check compares with own records in both directions', async (t) => {
  const both = hour(LAB, ANNA, 100)
  const unknown = hour(LAB, ANNA, 20)
  const laptop = hour(LAB, ANNAS_LAPTOP, 3)
  const statement = await (await openBooks(t, LAB, [both, unknown, laptop])).bills.statement('anna')
  const { bills, receipts, mine } = await openBooks(t, ANNA, [both])
  t.regex((await bills.check(statement)).problems.join(), /not in its records.*swarm own add/)
  mine.push(ANNAS_LAPTOP.peer)
  await receipts.store([unknown, hour(LAB, ANNA, 4)])
  const checked = await bills.check(statement)
  t.true(checked.valid)
  t.regex(checked.warnings.join(), /there too.*0.000004 USD.*you still owe it/)
  await receipts.store([hour(ANNA, LAB, 5)])
  t.regex((await bills.check(statement)).problems.join(), /0.000005 USD.*owed to you/)
})

test('other receipts with the same id neither double a debt nor erase it', async (t) => {
  const real = hour(LAB, ANNA, 100)
  const { job, epoch, endedAt } = real.receipt.body
  const other = unsigned(hour(LAB, ANNA, 1, { job, epoch, endedAt: endedAt + 1 }), 'of another lease')
  const { bills, receipts } = await openBooks(t, ANNA, [other])
  await receipts.store([real])
  await receipts.store([other])
  t.deepEqual(amounts((await bills.statement('lab')).receipts), [100])
})

test("a provider keeps the reason of a dispute, and no receipt that was sent in another's name", async (t) => {
  const { bills, receipts } = await openBooks(t, LAB, [])
  const leases = { one: { end: hour(LAB, ANNA, 1), dispute: 'too long' } }
  const ends = { one: { peer: STRANGER.peer, end: hour(STRANGER, ANNA, 2, { provider: LAB.peer }), dispute: 'no' } }
  await receipts.collect({
    provider: { table: { leases } },
    requester: { jobs: { one: { ends } } }
  } as unknown as PeerState)
  t.deepEqual(
    (await bills.statement('anna')).disputed.map(({ dispute }) => dispute),
    ['too long']
  )
})

test('a receipt whose time is no date breaks neither statements nor earnings', async (t) => {
  const { bills } = await openBooks(t, ANNA, [hour(LAB, ANNA, 1), hour(LAB, ANNA, 2, { endedAt: 9e15 })])
  t.deepEqual(amounts((await bills.statement('lab')).receipts), [1])
  t.like((await bills.earnings()).unpaid, [{ month: '2026-12' }, { month: '9999-12' }])
})

test('earnings count money by month, and never credits or test tokens', async (t) => {
  const known = [
    hour(LAB, ANNA, 400),
    hour(ANNA, LAB, 150),
    hour(LAB, STRANGER, 1000, CHANNEL),
    unsigned(hour(LAB, STRANGER, 60, { ...CHANNEL, signedUnitMs: 1_800_000 })),
    unsigned(hour(LAB, ANNA, 7)),
    unsigned(hour(ANNA, LAB, 8), 'too long'),
    hour(LAB, STRANGER, 9, { payment: { currency: 'TEST', chain: 'local' } }),
    hour(LAB, ANNA, 11, { isCredits: true, endedAt: Date.UTC(2026, 10, 5) })
  ]
  const { bills, receipts } = await openBooks(t, LAB, known, {
    spending: () => [{ month: '2026-12', currency: 'USD', micro: 170 }],
    claims: () => ['USD', 'TEST'].map((currency) => ({ month: '2026-12', currency, claimedMicro: 1000 }))
  })
  const money = { currency: 'USD', earnedMicro: 1430, spentMicro: 170, claimedMicro: 1000 }
  t.deepEqual(await bills.earnings(), {
    months: [
      { month: '2026-11', providedMs: 3_600_000, usedMs: 0, money: [] },
      {
        month: '2026-12',
        providedMs: 18_000_000,
        usedMs: 3_600_000,
        money: [{ ...money, receivableMicro: 400, payableMicro: 150 }]
      }
    ],
    unpaid: [
      {
        month: '2026-12',
        name: 'anna',
        peers: [ANNA.peer, ANNAS_LAPTOP.peer],
        totals: [{ currency: 'USD', providedMicro: 400, usedMicro: 150, netMicro: 250 }]
      }
    ],
    hasTestTokens: true
  })
  await bills.mark(await bills.statement('anna'), true)
  const { months, unpaid } = await bills.earnings()
  t.deepEqual([months[1]?.money, unpaid], [[{ ...money, receivableMicro: 0, payableMicro: 0 }], []])
  t.like(await givenTaken(receipts.list()), { gave: { amountMicro: 11 }, took: { amountMicro: 0 } })
})
