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

test('an accepted voucher is logged once, with the part of it that is earned', (t) => {
  const bench = new PaidBench().lease().read().wait(1000)
  const accepted = () =>
    bench
      .renew(1000, voucherOf(1500))
      .did('emit')
      .filter(({ event }) => event.event === 'voucher:accepted')
  t.like(accepted(), [{ event: { totalMicro: 1500, earnedMicro: 1000 } }])
  t.deepEqual(accepted(), [])
})
