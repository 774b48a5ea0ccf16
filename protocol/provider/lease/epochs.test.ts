import test from 'ava'
import { EndCause, type ReceiptSignature, type UsageReceipt } from '../../messages/messages.ts'
import { Bench } from '../_bench.ts'
import { awardOf, commitOf, JOB, REQUESTER, signedBy } from '../_fixtures.ts'

const WEEK = 7 * 86_400_000
const other = 'j-00112233445566aa'

/** A provider whose data folder was restored from a copy that is a week old. `shiftMs` is how far its clock is off. */
function restored(shiftMs = 0): { bench: Bench; last: number; grant: ReturnType<Bench['granted']> } {
  const bench = new Bench()
  bench.granted()
  const copy = [...bench.journal]
  bench.wait(WEEK)
  const grant = bench.granted({ attempt: 2 })
  const back = new Bench()
  back.journal.push(...copy)
  back.mono = bench.mono + shiftMs
  back.restart()
  back.feed({ type: 'command', command: { type: 'setProvider', settings: bench.state.live.settings! } })
  return { bench: back, last: grant.body.epoch, grant }
}

test('a provider restored from last week’s copy grants no epoch twice', (t) => {
  const { bench, last } = restored()
  t.true(bench.granted({ attempt: 3 }).body.epoch > last)
})

test('many holds in one millisecond get epochs of their own', (t) => {
  const bench = new Bench()
  const epochs = Array.from({ length: 20 }, (_, at) => bench.granted({ attempt: at + 1 }).body.epoch)
  t.is(new Set(epochs).size, 20)
  t.deepEqual(
    epochs,
    epochs.toSorted((a, b) => a - b)
  )
})

test('if its clock was set back too, a restored provider believes what others show with its own signature', (t) => {
  const { bench, last, grant } = restored(-WEEK)
  t.true(bench.state.table.epoch < last)
  bench.hear(REQUESTER, commitOf([grant]))
  t.true(bench.granted({ attempt: 3 }).body.epoch > last)
})

test('an own receipt counts as well, and a number that others only claim does not', (t) => {
  const { bench, last, grant } = restored(-WEEK)
  const high = last + 1_000_000
  bench.hear(REQUESTER, { type: 'leaseRenew', job: other, attempt: 1, epoch: high, number: 1, unitMs: 5 })
  const forged = signedBy(REQUESTER, { ...grant.body, epoch: high })
  bench.hear(REQUESTER, commitOf([forged]))
  t.true(bench.granted({ attempt: 3 }).body.epoch < last)
  const receipt: UsageReceipt = {
    type: 'usageReceipt',
    job: JOB,
    attempt: 1,
    epoch: last,
    provider: bench.self,
    requester: REQUESTER,
    units: [],
    startedAt: 0,
    endedAt: 1,
    unitMs: 1,
    signedUnitMs: 1,
    priceMicroPerGpuHour: 0,
    amountMicro: 0,
    cause: EndCause.succeeded
  }
  const signature = signedBy(REQUESTER, {
    type: 'receiptSignature',
    receipt: signedBy(bench.self, receipt)
  } as ReceiptSignature)
  bench.hear(REQUESTER, { type: 'leaseEndAck', job: other, attempt: 1, epoch: last, signature, dispute: '' })
  t.true(bench.granted(awardOf({ attempt: 4 })).body.epoch > last)
})

test('a newer advert of this provider that others have is followed by one that counts again', (t) => {
  const bench = new Bench()
  const seq = bench.wall + WEEK
  bench.report({ type: 'advertSeen', seq, ended: false })
  t.true((bench.wait(5_000).did('advertise')[0]?.advert.seq ?? 0) > seq)
})

test('when a copy of this provider with the same key stops, this one is offered again at once', (t) => {
  const bench = new Bench()
  bench.wait(60_000)
  const seq = bench.wall + 1
  const adverts = bench.report({ type: 'advertSeen', seq, ended: true }).did('advertise')
  t.true((adverts[0]?.advert.seq ?? 0) > seq)
  t.deepEqual(bench.report({ type: 'advertSeen', seq, ended: true }).did('advertise'), [], 'other holders say the same')
})
