import test from 'ava'
import { initialPeer, withoutVolatile } from '../../peer.ts'
import { finish, leadOf, members, others, result } from '../_messages.ts'
import { bidOf, JOB, specOf } from '../_script.ts'
import { applyAllRequester } from '../apply.ts'
import { CHANNEL, Payer, STATEMENT } from '../payment/_paying.ts'
import { outgoingChannels, paidMicro } from '../payment/accounts.ts'
import { initialRequester } from '../state.ts'
import { NO_SYNC } from '../../messages/sync.ts'

const paid = (payer: Payer, type: 'leaseRenew' | 'leaseEndAck') =>
  payer.sent(type).map(({ body }) => body.voucher?.totalMicro)
const ask = (payer: Payer, unitMs: number) =>
  payer.receive('p1', { type: 'renewAsk', job: JOB, attempt: 1, epoch: 7, unitMs })

test('one deposit pays renewals and the receipt, and repeated messages cost nothing', (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).work(40)
  t.deepEqual(paid(payer, 'leaseRenew'), [40_000])
  t.deepEqual(paid(ask(payer, 39_000), 'leaseRenew'), [40_000])
  t.deepEqual(paid(payer.work(6).receipt(45_000), 'leaseEndAck'), [45_000])
  t.deepEqual(paid(payer.restart().receipt(45_000), 'leaseEndAck'), [45_000])
  t.deepEqual([payer.deposits, payer.spent()], [[1_000_000], [45_000]])
})

test('the accounts outlive their job, in replays and snapshots', (t) => {
  const { journal } = new Payer(CHANNEL).running(['p1']).work(20)
  const requester = applyAllRequester(initialRequester(), [
    ...journal,
    { type: 'requester/forgotten', job: JOB, attempt: 1 }
  ])
  t.is(paidMicro(withoutVolatile({ ...initialPeer(), requester }).requester, 'p1', 'USD'), 20_000)
})

for (const [name, payment] of Object.entries({ STATEMENT, CHANNEL }))
  test(`${name}: a gang stops so early that the largest receipts fit the limit, and its result is downloaded`, (t) => {
    const payer = new Payer(payment, 530_000).running(['p1', 'p2']).work(600)
    t.like(payer.sent('release'), [{ body: { cause: 'stopped' } }])
    payer.pass(40_000).receipt(260_000, {}, 'p1').receipt(260_000, {}, 'p2')
    t.deepEqual(payer.spent(), [520_000])
    payer.receive(payer.job().gangs[1]?.driver ?? '', result(payer, 'stopped'))
    payer.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
    t.like(payer.event('job:finishing'), { cause: 'unpaid' })
    t.is(payer.job().outcome?.cause, 'unpaid')
    t.regex(payer.job().outcome?.detail ?? '', /too little is left of the monthly limit/)
    t.not(payer.job().accepted, '')
  })

test('a job stops at the ceiling, unless that is raised in time', (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).work(900).ceiling(2_000_000).work(2_000)
  t.deepEqual([payer.deposits, payer.spent()], [[1_000_000, 2_000_000], [1_920_000]])
  t.regex(payer.job().unpaid ?? '', /swarm trust p1 AMOUNT/)
})

test('without a limit a job stops at once, and the work so far is paid', (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).work(30).limit(undefined)
  t.true(payer.job().stopAsked)
  t.deepEqual(paid(payer.receipt(30_000), 'leaseEndAck'), [30_000])
})

test('a low receipt lowers a statement, but takes no voucher back', (t) => {
  t.deepEqual(new Payer(STATEMENT).running(['p1']).work(40).receipt(1_000).spent(), [1_000])
  const payer = new Payer(CHANNEL).running(['p1']).work(40).receipt(1_000)
  t.deepEqual(payer.spent(), [40_000])
  t.like(outgoingChannels(payer.state), [{ signedMicro: 40_000, owedMicro: 1_000 }])
})

test('a claim for a lease that was not billed in the end pays for the next one', (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).work(40).receipt(0).read('p1', { claimedMicro: 40_000 })
  const next = new Payer(CHANNEL)
  next.state = next.stateMachine.apply(next.state, { type: 'requester/accounted', ...payer.state.accounts })
  t.deepEqual(paid(next.running(['p1']).work(50).receipt(50_000), 'leaseEndAck'), [50_000])
  t.deepEqual(next.spent(), [50_000])
})

test('a receipt with another payment or amount is disputed', (t) => {
  for (const over of [{ payment: STATEMENT }, { amountMicro: 9_999 }]) {
    const payer = new Payer(CHANNEL).running(['p1']).work(10).receipt(10_000, over)
    t.truthy(payer.event('receipt:disputed'))
    t.deepEqual(payer.spent(), [])
  }
})

test('neither the time with a closed laptop nor a silent member is paid', (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).work(20)
  payer.wallMs += 600_000
  ask(payer.restart().limit(5e7).ceiling(1e6).wallet(), 620_000).receipt(620_000)
  t.deepEqual(payer.spent(), [20_000])
  t.deepEqual(new Payer(CHANNEL).running(['p1']).work(20).pass(50_000).spent(), [20_000])
})

test('after a restart, renewals and receipts wait for the wallet', (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).work(20)
  payer.wallMs += 25_000
  t.deepEqual(paid(payer.restart(), 'leaseRenew'), [])
  t.deepEqual(paid(payer.limit(5e7).ceiling(1e6).wallet(), 'leaseRenew'), [45_000])
  t.deepEqual(paid(payer.work(2).restart().receipt(47_000), 'leaseEndAck'), [])
  t.deepEqual(paid(payer.limit(5e7).ceiling(1e6).wallet(), 'leaseEndAck'), [47_000])
})

test('a restartable job resumes after its provider has ended an unpaid lease', (t) => {
  const payer = new Payer(CHANNEL).running(['p1'], specOf({}, { minNodes: 1 })).work(20)
  t.is(
    payer
      .receive('p1', finish(payer, 'unpaid', 'p1'))
      .receipt(20_000)
      .pass(70_000)
      .job().restarts,
    1
  )
})

test("a failed deposit ends the job with the wallet's reason", (t) => {
  const payer = new Payer(CHANNEL)
  payer.walletFailure = 'no gas'
  payer.offered(['p1']).grant('p1').receive('p1', { type: 'withdrawn', job: JOB, attempt: 1 })
  t.like(payer.job().outcome, { cause: 'unpaid', detail: 'the deposit failed: no gas', peer: '' })
})

test('a failed top-up is repeated until the deposit is used up', (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).ceiling(2e6)
  payer.walletFailure = 'no gas'
  t.is(payer.work(2_000).job().unpaid, 'the deposit failed: no gas')
  t.deepEqual(payer.spent(), [920_000])
  t.true(payer.deposits.length > 3 && payer.deposits.length < 9)
})

test('a deposit that was refunded after its first read is made again, and reads end with the start', (t) => {
  const payer = new Payer(CHANNEL).ceiling(50e6)
  payer.balances['p1'] = 3e6
  payer.offered(['p1']).pass(200).grant('p1').lease('p1')
  t.deepEqual(payer.deposits, [])
  payer.balances['p1'] = 0
  t.is(payer.work(6).deposits.length, 1)
  payer.started(['p1'], 'p1')
  for (let seconds = 0; seconds < 12; seconds += 2)
    t.false(payer.pass(2_000).effects.some(({ type }) => type === 'readChannel'))
})

test('a running job outlasts an outage for as long as its deposit does', (t) => {
  const inOutage = (): Payer => {
    const payer = new Payer(CHANNEL).running(['p1']).ceiling(2e6)
    return Object.assign(payer, { walletFailure: 'HTTP 503', isFailureTransient: true })
  }
  const recovered = inOutage().work(930)
  recovered.walletFailure = undefined
  t.false(recovered.work(300).job().stopAsked)
  const stopped = inOutage().work(2_000)
  t.is(stopped.job().unpaid, 'the deposit failed: HTTP 503')
  t.deepEqual(stopped.spent(), [920_000])
})

test('a restored node catches up from its own voucher and from the chain, not from a forged voucher', (t) => {
  const shown = (signature: string) =>
    new Payer(CHANNEL).offered(['p1']).grant('p1', 7, { voucher: { totalMicro: 500, signature } })
  const first = (payer: Payer) => paid(payer.lease('p1').started(['p1'], 'p1').work(20), 'leaseRenew')
  t.deepEqual(first(shown('mine')), [20_500])
  t.deepEqual(first(shown('forged')), [20_000])
  t.deepEqual(first(shown('forged').read('p1', { claimedMicro: 300 })), [20_300])
})

/** A training run in which `p1` has just replaced a lost member. */
function recruited(walletFailure?: string): Payer {
  const payer = new Payer(CHANNEL).running(['a', 'b'], specOf({}, { nodes: 2, minNodes: 1, sync: 'local' }))
  const sync = { ...NO_SYNC, started: true }
  payer.receive(leadOf(payer), { type: 'syncStatus', job: JOB, attempt: 1, epoch: 7, revision: 0, sync })
  payer.receive(leadOf(payer), members(payer, ...others(payer))).work(2)
  payer.walletFailure = walletFailure
  return payer
    .receive('p1', bidOf({ attempt: 2, ...payer.price }))
    .work(2)
    .grant('p1')
}

test('a job that prefers a low cost recruits the cheapest bidder, even after many others', (t) => {
  const spec = specOf({ prefer: 'cheap' }, { nodes: 2, minNodes: 1, sync: 'local' })
  const payer = new Payer(CHANNEL).running(['a', 'b'], spec)
  const sync = { ...NO_SYNC, started: true }
  payer.receive(leadOf(payer), { type: 'syncStatus', job: JOB, attempt: 1, epoch: 7, revision: 0, sync })
  payer.receive(leadOf(payer), members(payer, ...others(payer))).work(2)
  for (let price = 30; price > 0; price--)
    payer.receive(`p${price}`, bidOf({ attempt: 2, priceMicroPerGpuHour: price * 1_000 }))
  t.is(payer.work(2).job().plan.at(-1)?.peer, 'p1')
})

test('a replacement is paid for its work, not for its preparation', (t) => {
  t.deepEqual(paid(ask(recruited().work(120), 30_000), 'leaseRenew'), [30_000])
})

test('a training run goes on if the deposit for a replacement fails', (t) => {
  const payer = recruited('no gas').work(40)
  t.is(payer.deposits.length, 3)
  t.false(payer.job().stopAsked)
})
