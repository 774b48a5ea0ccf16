import test from 'ava'
import { EndCause, type JobOffer, type ReceiptSignature, type UsageReceipt } from '../messages/messages.ts'
import { balanceOf, book, bookIntroduction, emptyLedger } from '../reputation/ledger.ts'
import { Bench } from './_bench.ts'
import { alice, named, NEEDS, SETTINGS, signedBy, WALL_START } from './_fixtures.ts'

const HOUR_MS = 3_600_000
const MINUTE_MS = 60_000
const { job, trace } = named('of asker', 'asker')
const ASKED: JobOffer = {
  type: 'jobOffer',
  job,
  trace,
  attempt: 1,
  name: '',
  needs: { ...NEEDS, durationMs: HOUR_MS },
  addrs: [],
  oneIn: 0,
  waits: true,
  introduceAt: ['host', 'other']
}

/** It owes `asker` something, and `host` and `other` owe it something. */
class Friend extends Bench {
  constructor() {
    super(alice, SETTINGS)
    const passed = { wallMs: WALL_START }
    this.reputation = book(emptyLedger(), [
      { peer: 'asker', gaveMs: 10 * HOUR_MS, ...passed },
      { peer: 'host', tookMs: 10 * HOUR_MS, ...passed },
      { peer: 'other', tookMs: 20 * HOUR_MS, ...passed }
    ])
  }

  /** What passed by introductions: with the requester, and with the provider. */
  get introduced(): number[] {
    const ledger = this.journal.reduce(
      (before, record) =>
        record.type === 'provider/introduced' ? bookIntroduction(before, alice, record.booked, record.wall) : before,
      emptyLedger()
    )
    return ['asker', 'host', 'other'].map((peer) => balanceOf(ledger, peer, this.wall).introducedMs)
  }

  used(usedMs: number, receipt?: ReceiptSignature): this {
    const signature = receipt && signedBy('asker', receipt)
    return this.hear('host', { type: 'introductionUsed', job, attempt: 1, to: 'asker', usedMs, receipt: signature })
  }
}

/** The requester's signature under a use of so many ms. */
function receipt(unitMs: number): ReceiptSignature {
  const body: UsageReceipt = {
    type: 'usageReceipt',
    job,
    attempt: 1,
    epoch: 1,
    provider: 'host',
    requester: 'asker',
    units: ['GPU-0'],
    startedAt: WALL_START,
    endedAt: WALL_START + unitMs,
    unitMs,
    signedUnitMs: unitMs,
    priceMicroPerGpuHour: 0,
    amountMicro: 0,
    cause: EndCause.succeeded
  }
  return { type: 'receiptSignature', receipt: signedBy('host', body) }
}

test('an introduction whose message was lost comes again, is booked once, and is returned if nobody uses it', (t) => {
  const friend = new Friend()
  const [first] = friend.hear('asker', ASKED).sent('introduction')
  t.like(first?.body, { to: 'asker', at: 'host', unitMs: 4 * HOUR_MS })
  t.deepEqual(
    friend
      .wait(MINUTE_MS)
      .hear('asker', { ...ASKED, attempt: 2 })
      .sent('introduction'),
    [first]
  )
  t.deepEqual(
    friend
      .restart()
      .hear('asker', { ...ASKED, attempt: 3 })
      .sent('introduction'),
    [first]
  )
  t.deepEqual(friend.introduced, [-4 * HOUR_MS, 4 * HOUR_MS, 0])
  t.deepEqual(friend.hear('asker', { ...ASKED, introduceAt: ['other'] }).sent('introduction'), [])
  friend.wait(10 * MINUTE_MS)
  t.deepEqual(friend.introduced, [0, 0, 0])
})

test('a provider that called at the last moment can still tell of the use, and what was not used is returned once', (t) => {
  const friend = new Friend()
  friend
    .hear('asker', ASKED)
    .wait(10 * MINUTE_MS + 10_000)
    .used(0)
  t.deepEqual(friend.introduced, [-4 * HOUR_MS, 4 * HOUR_MS, 0])
  friend
    .restart()
    .wait(HOUR_MS)
    .used(HOUR_MS, receipt(HOUR_MS))
    .used(HOUR_MS, receipt(HOUR_MS))
    .wait(24 * HOUR_MS)
  t.deepEqual(friend.introduced, [-HOUR_MS, HOUR_MS, 0])
})

test('a provider cannot claim more than the requester has signed for on the fastest GPU', (t) => {
  const friend = new Friend()
  friend
    .hear('asker', ASKED)
    .used(0)
    .used(4 * HOUR_MS, receipt(MINUTE_MS))
  t.deepEqual(friend.introduced, [-4 * MINUTE_MS, 4 * MINUTE_MS, 0])
})
