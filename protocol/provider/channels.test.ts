import test from 'ava'
import { isDepositNeeded } from './channels.ts'
import { CHANNEL, PaidBench, voucherOf } from './lease/_paid.ts'

test('a deposit is not refunded until its lease has ended and its receipt is paid', (t) => {
  const bench = new PaidBench().lease().read().wait(1000)
  t.true(isDepositNeeded(bench.state, CHANNEL))
  t.false(isDepositNeeded(bench.state, { ...CHANNEL, payer: '0xother' }))
  t.true(isDepositNeeded(bench.release().stopped().state, CHANNEL))
  t.false(isDepositNeeded(bench.countersign(voucherOf(1000)).state, CHANNEL))
})
