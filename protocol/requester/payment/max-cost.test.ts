import test from 'ava'
import { billedGraceMs } from '../../fit/paid-grace.ts'
import { bidOf, specOf } from '../_script.ts'
import type { Job } from '../job.ts'
import { CHANNEL, Payer, PRICE, STATEMENT } from './_paying.ts'
import { advanceFor, remainingCostMicro } from './max-cost.ts'

const FREE = bidOf()
const PAID = { ...FREE, priceMicroPerGpuHour: PRICE, payment: STATEMENT }

test('an advance is what --max-cost affords within the term, if every paid member takes one', (t) => {
  for (const [maxCostMicro, members, minNodes, seconds] of [
    [600_000, [PAID, FREE], 0, 600],
    [600_000, [PAID, PAID], 0, 300],
    [600_000, [PAID], 1, 300],
    [1e9, [PAID], 0, 3660],
    [60_002, [PAID], 0, undefined],
    [600_000, [FREE], 0, undefined],
    [undefined, [PAID], 0, undefined]
  ] as const) {
    const job = { spec: { ...specOf({}, { minNodes }), maxCostMicro }, gangs: {} } as Job
    const { advanceMs } = advanceFor(job, members)
    t.is(advanceMs && Math.ceil(advanceMs / 1000), seconds)
  }
})

test('--max-cost counts a reserve until the receipt, and a voucher even if the receipt is lower', (t) => {
  for (const payment of [STATEMENT, CHANNEL]) {
    const payer = new Payer(payment).running(['p1'], specOf({ maxCostMicro: 500_000 })).work(50)
    const [renewedMicro = 0] = payer.spent()
    // With a statement, the advance reserves all but a millionth for rounding.
    t.is(remainingCostMicro(payer.job()), payment === CHANNEL ? 500_000 - renewedMicro - 60_001 : 1)
    t.is(remainingCostMicro(payer.receipt(1000).job()), 500_000 - (payment === CHANNEL ? renewedMicro : 1000))
  }
})

test('only a long grace period is billed', (t) => {
  t.deepEqual([undefined, 37_000, 60_000, 1e9].map(billedGraceMs), [0, 0, 23_000, 1_163_000])
})
