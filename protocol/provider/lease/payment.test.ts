import test from 'ava'
import { bookRecords } from '../../booked.ts'
import type { Award } from '../../messages/messages.ts'
import { emptyLedger } from '../../reputation/ledger.ts'
import { Bench } from '../_bench.ts'
import { awardOf, bob, commitOf, JOB, named, NEEDS, REQUESTER, signedBy } from '../_fixtures.ts'
import { incomingChannels, isDepositNeeded } from '../channels.ts'
import { CHANNEL, PAID_AWARD, PaidBench, PAYEE, PAYMENT, voucherOf } from './_paid.ts'

const BY_STATEMENT: Partial<Award> = { needs: { ...NEEDS, pays: { currency: 'USD' } }, payment: { currency: 'USD' } }

/** The voucher's total and the earnings, as they would survive a crash. */
function journaled(bench: Bench): number[] {
  return incomingChannels(bench.replayed()).flatMap(({ voucher, earnedMicro }) => [voucher.totalMicro, earnedMicro])
}

function renewedOnce(): PaidBench {
  return new PaidBench().lease().read().wait(20_000).renew(20_000, voucherOf(20_000))
}

test('a channel earns exactly the receipt, keeps it after the lease is forgotten, and books no reputation', (t) => {
  const bench = renewedOnce().wait(1234).release().stopped()
  t.like(bench.row()?.end?.receipt?.body, { amountMicro: 21_234, payment: PAYMENT })
  t.true(isDepositNeeded(bench.state, CHANNEL))
  bench.countersign(voucherOf(21_234)).countersign(voucherOf(21_234))
  t.false(isDepositNeeded(bench.state, CHANNEL))
  t.is(bench.wait(700_000).row(), undefined)
  t.deepEqual(journaled(bench), [21_234, 21_234])
  t.deepEqual(bookRecords(emptyLedger(), bench.journal).accounts, {})
  t.like(bench.lease('t-2').row()?.grant, { payment: PAYMENT, payee: PAYEE, voucher: voucherOf(21_234) })
})

test('a lease starts only when a read after its Commit shows a minute for each lease of the channel', (t) => {
  const bench = new PaidBench().read().lease()
  t.is(bench.wait(2000).did('readChannel').length, 1)
  t.is(bench.read({ balanceMicro: 59_999 }).row()?.phase, 'leased')
  t.is(bench.read({ balanceMicro: 60_000 }).row()?.phase, 'running')
  bench.wait(5000).renew(5000, voucherOf(5000)).lease('t-2')
  t.is(bench.read({ balanceMicro: 124_999 }).row()?.phase, 'leased')
  t.is(bench.read({ balanceMicro: 125_000 }).row()?.phase, 'running')
})

test('without a deposit, a lease ends unbilled and leaves no account', (t) => {
  const bench = new PaidBench().lease().renew(1, voucherOf(1)).wait(60_000).stopped()
  t.like(bench.row()?.end, { cause: 'unpaid', receipt: undefined })
  t.is(bench.state.table.channels, undefined)
})

test('a provider says when its own endpoint is the reason', (t) => {
  const failed = () => new PaidBench().lease().report({ type: 'channelFailed', channel: CHANNEL, reason: 'timeout' })
  const detailOf = (bench: PaidBench) => bench.wait(60_000).stopped().row()?.end?.detail ?? ''
  t.regex(detailOf(failed()), /its RPC endpoint fails/)
  t.regex(detailOf(failed().read({ balanceMicro: 0 })), /no sufficient deposit/)
})

test('a lead cannot start an unfunded member, and delegates neither give nor get renewals for money', (t) => {
  const member = new PaidBench()
  const lead = new Bench(bob)
  const own = member.granted(PAID_AWARD)
  const other = lead.granted()
  const commit = commitOf([own, { ...other, body: { ...other.body, payment: PAYMENT } }])
  const leases = [member, lead].map((each) => signedBy(each.self, each.hear(REQUESTER, commit).sent('lease')[0]!.body))
  const started = { type: 'started', job: JOB, attempt: 1, leases } as const
  t.is(member.hear(bob, started).row()?.phase, 'leased')
  t.is(member.read().hear(bob, started).row()?.phase, 'running')
  // The voucher would cover the delegate's renewal.
  member.wait(1000).renew(1, voucherOf(1000)).renew(1000, undefined, bob)
  t.is(member.row()?.renewals.unitMs, 1)
  member.hear(bob, { type: 'renewAsk', job: JOB, attempt: 1, epoch: other.body.epoch, unitMs: 1000 })
  t.deepEqual([member.sent('leaseRenew').length, member.sent('refusal').length], [0, 1])
  t.deepEqual(
    [
      ...new Set(
        member
          .wait(40_000)
          .sent('renewAsk')
          .map(({ to }) => to)
      )
    ],
    [REQUESTER]
  )
})

for (const [way, award] of Object.entries({ channel: PAID_AWARD, statement: BY_STATEMENT }))
  test(`no terms let a ${way} lease run unpaid for a minute, with its grace period`, (t) => {
    const terms = { leaseTtlMs: 600_000, renewEveryMs: 300_000, graceMs: 1_200_000 }
    const start = (): PaidBench => new PaidBench({ allow: [REQUESTER] }).lease('t-1', terms, award).read()
    const bench = start().wait(44_999)
    t.true(bench.sent('renewAsk').length > 5)
    t.like(bench.wait(1).did('stopWork'), [{ pack: true, withinMs: 12_000 }])
    t.is(bench.gang()?.outcome?.cause, 'unpaid')
    t.like(bench.stopped().row()?.end?.receipt?.body, { cause: 'unpaid', amountMicro: 45_000 })
    t.like(start().wait(10_000).release().did('stopWork'), [{ withinMs: 47_000 }])
  })

test('a grace period is renewed only if the requester has asked for one, and not while the output is packed', (t) => {
  const stop = (graceMs: number): PaidBench => new PaidBench().lease('t-1', { graceMs }).read().wait(10_000).release()
  t.like(stop(0).did('stopWork'), [{ graceMs: 30_000 }])
  t.deepEqual(stop(0).wait(40_000).sent('renewAsk'), [])
  const bench = stop(120_000)
  t.like(bench.did('stopWork'), [{ graceMs: 120_000, withinMs: 47_000 }])
  t.deepEqual(bench.renew(10_000).did('stopWork'), [], 'a renewal without a voucher buys no time')
  t.like(bench.renew(10_000, voucherOf(10_000)).did('stopWork'), [{ withinMs: 57_000 }])
  bench.wait(40_000).report({ type: 'graceOver', ...bench.about() })
  bench.wait(10_000).renew(60_000, voucherOf(60_000))
  t.like(bench.stopped().row()?.end?.receipt?.body, { amountMicro: 13_000 })
})

test('a renewal needs a valid voucher for all leases of its channel', (t) => {
  const bench = renewedOnce().lease('t-2').read().wait(10_000)
  const foreign = voucherOf(30_000, { ...CHANNEL, provider: bob })
  for (const voucher of [undefined, voucherOf(20_000), foreign, voucherOf(29_999)])
    t.is(bench.renew(10_000, voucher).row()?.renewals.unitMs, 0)
  t.deepEqual(journaled(bench), [29_999, 20_000])
  t.deepEqual(journaled(bench.renew(10_000, voucherOf(30_000))), [30_000, 30_000])
})

test('a renewal beyond the balance counts only after a top-up is read', (t) => {
  const bench = renewedOnce().read({ balanceMicro: 39_999 }).wait(20_000).renew(40_000, voucherOf(40_000))
  t.is(bench.did('readChannel').length, 1)
  t.deepEqual(journaled(bench), [40_000, 20_000])
  t.deepEqual(journaled(bench.read({ balanceMicro: 40_000 }).renew(40_000)), [40_000, 40_000])
})

test('a receipt beyond the balance is not earned until a top-up is read', (t) => {
  const bench = renewedOnce().read({ balanceMicro: 24_999 }).wait(5000).release().stopped()
  t.is(bench.countersign(voucherOf(25_000)).did('readChannel').length, 1)
  t.deepEqual(journaled(bench), [25_000, 20_000])
  t.deepEqual(journaled(bench.read({ balanceMicro: 25_000 }).countersign()), [25_000, 25_000])
})

test('a lease survives a day without a read of its channel, and no longer', (t) => {
  const bench = renewedOnce()
  const renewAfter = (ms: number): boolean => {
    bench.mono += ms
    const unitMs = bench.mono - bench.row()!.startedMono!
    return bench.renew(unitMs, voucherOf(unitMs)).events().includes('lease:renewed')
  }
  t.deepEqual([renewAfter(23 * 3_600_000), renewAfter(3_600_000)], [true, false])
})

test('a withdrawal ends the running and the waiting leases of its channel', (t) => {
  const bench = renewedOnce().lease('t-2').read({ withdrawableAt: 1 })
  t.deepEqual(
    Object.values(bench.state.table.leases).map(({ ending }) => ending?.cause),
    ['unpaid', 'unpaid']
  )
})

test('late vouchers are kept, and their excess pays for the next lease', (t) => {
  const bench = renewedOnce().wait(1000).release().stopped().renew(25_000, voucherOf(25_000))
  t.deepEqual(journaled(bench.countersign(voucherOf(21_000))), [25_000, 21_000])
  t.deepEqual(journaled(bench.wait(700_000).renew(26_000, voucherOf(26_000))), [26_000, 21_000])
  t.deepEqual(journaled(bench.lease('t-2').read().wait(5000).renew(5000)), [26_000, 26_000])
})

test('LeaseEnd is repeated until the countersignature is paid, also after a restart and without retention', (t) => {
  const bench = new PaidBench().lease('t-1', { retentionMs: 0 }).read().wait(5000).release().stopped()
  t.is(bench.countersign(voucherOf(4999)).row()?.signature, undefined)
  t.not(bench.wait(1000).restart().wait(60_000).sent('leaseEnd').length, 0)
  t.deepEqual(journaled(bench.countersign(voucherOf(5000))), [5000, 5000])
})

test('of several countersignatures, the one with the voucher of its channel pays a receipt', (t) => {
  const bench = renewedOnce().wait(5000).release().stopped()
  const other = voucherOf(90_000, { ...CHANNEL, receiver: '0xnew' })
  t.is(bench.countersign(other).row()?.signature, undefined)
  t.deepEqual(journaled(bench.countersign(voucherOf(25_000)).countersign(other)), [25_000, 25_000])
})

test('a lease on a faulty GPU earns nothing, even if it was already claimed', (t) => {
  const bench = renewedOnce()
  bench.report({
    type: 'workFailed',
    ...bench.about(),
    cause: 'runtime-failed',
    detail: '',
    lastLines: [],
    unbilled: true
  })
  t.deepEqual(journaled(bench.stopped().countersign().read({ claimedMicro: 20_000 })), [20_000, 0])
})

test('a provider that was restored from a backup does not accept a voucher that it has already claimed', (t) => {
  const bench = new PaidBench().lease().read({ claimedMicro: 500_000 }).wait(1000)
  t.is(bench.renew(1000, voucherOf(500_000)).row()?.renewals.unitMs, 0)
  t.deepEqual(journaled(bench.renew(1000, voucherOf(501_000))), [501_000, 501_000])
})

test('three unpaid receipts block a requester until it pays one', (t) => {
  const bench = new PaidBench()
  for (const trace of ['a', 'b']) bench.lease(trace).read().wait(1000).release().stopped().wait(61_000)
  t.is(bench.lease('c').read().wait(1000).release().stopped().dispute('too long').row()?.dispute, 'too long')
  t.like(bench.hear(REQUESTER, awardOf({ ...PAID_AWARD, ...named('d') })).sent('refusal'), [
    { body: { field: 'receipts' } }
  ])
  t.is(bench.countersign(voucherOf(1000)).row()?.dispute, undefined)
  t.is(bench.lease('e').read().row()?.phase, 'running')
})
