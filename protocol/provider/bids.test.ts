import { BID_VALID_MS } from '../limits.ts'
import test from 'ava'
import type { Bid } from '../messages/messages.ts'
import { createRng } from '../rng.ts'
import { type Attempt, bidFor, type BidRow, MAX_BIDS, NO_BIDS, validBids, withBid } from './bids.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)

function row({ requester, job, attempt }: Attempt, mono: number): BidRow {
  return { requester, mono, bid: { type: 'bid', job, attempt, priceMicroPerGpuHour: mono } as Bid }
}

test('for any order of requesters, jobs and attempts, valid bids are found as in a plain list', (t) => {
  const rng = createRng(seed)
  const all: BidRow[] = []
  let bids = NO_BIDS
  let least = Infinity
  for (let step = 0, mono = 0; step < 2_000; step++) {
    mono += rng.below(2_000)
    const asking = { requester: `p${rng.below(3)}`, job: `j-${rng.below(20)}`, attempt: 1 + rng.below(3) }
    const isFor = ({ requester, bid }: BidRow): boolean =>
      requester === asking.requester && bid.job === asking.job && bid.attempt === asking.attempt
    const last = all.findLast(isFor)
    if (last !== undefined && mono - last.mono <= BID_VALID_MS) {
      t.is(bidFor(bids, asking), last, `seed ${seed}, step ${step}`)
      continue
    }
    const found = bidFor(bids, asking)
    t.true(found === undefined || found === last, `seed ${seed}, step ${step}`)
    const made = row(asking, mono)
    const before = bids
    bids = withBid(bids, made)
    t.is(bidFor(before, asking), found, 'the earlier bids are unchanged')
    all.push(made)
    const { requester, job } = asking
    const valid = all.filter(
      (one) => one.requester === requester && one.bid.job === job && mono - one.mono <= BID_VALID_MS
    )
    t.deepEqual(
      validBids(bids, requester, job, mono),
      valid.map(({ bid }) => bid)
    )
    least = Math.min(least, bids.recent.rows.length)
  }
  t.is(least, 1, 'at least once a new list was begun')
})

test('after a flood of offers, between half and all of MAX_BIDS are remembered, the newest ones', (t) => {
  let bids = NO_BIDS
  for (let job = 0; job < 1_000; job++) bids = withBid(bids, row({ requester: 'p', job: `j-${job}`, attempt: 1 }, 1))
  const found = Array.from({ length: 1_000 }, (_, job) => bidFor(bids, { requester: 'p', job: `j-${job}`, attempt: 1 }))
  const first = found.findIndex((one) => one !== undefined)
  t.true(first >= 1_000 - MAX_BIDS && first <= 1_000 - MAX_BIDS / 2, `${first}`)
  t.true(found.slice(first).every((one) => one !== undefined))
})
