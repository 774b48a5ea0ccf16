import test from 'ava'
import { bidOf, specOf } from '../_script.ts'
import { endKey, type Job } from '../job.ts'
import type { Transition } from '../transition.ts'
import { CHANNEL, channelTo, Payer, STATEMENT } from './_paying.ts'
import {
  isActive,
  isChannelInUse,
  openLeases,
  paidJobs,
  type PaidLease,
  paidMicro,
  reservedUnitMs
} from './accounts.ts'
import { limitMismatch, remainingTrustMicro } from './allowance.ts'

/** A lease that was renewed for 20 s. */
function leaseOf({ job = {}, gang = {}, member = {} }): PaidLease {
  const [lease] = openLeases(new Payer(STATEMENT).running(['p1']).state) as [PaidLease]
  const paid = { ...lease.member, ...member }
  const renewed = { ...lease.gang, unitMs: { p1: 20_000 }, members: [paid], ...gang }
  return { job: { ...lease.job, gangs: { 1: renewed }, ...job }, gang: renewed, member: paid }
}

const ENDED = { state: 'ended' }
const GRACE = { billedGraceMs: 100_000 }
const ADVANCE = { advanceMs: 500_000 }
const UNRENEWED = { unitMs: {} }

test('the limit reserves all that a lease can still bill, and a job needs its node unless it has an advance', (t) => {
  for (const [changes, seconds, needsNode] of [
    [{}, 60, true],
    [{ member: GRACE }, 160, true],
    [{ member: GRACE, job: ENDED }, 60, false],
    [{ member: GRACE, job: { attempt: 2 } }, 60, false],
    [{ member: GRACE, job: ENDED, gang: { unitMsBeforeGrace: { p1: 5000 } } }, 145, false],
    [{ member: { ...GRACE, advanceMs: 1 }, job: ENDED }, 160, false],
    [{ member: ADVANCE }, 480, false],
    [{ member: { advanceMs: 80_000 } }, 60, true],
    [{ member: ADVANCE, job: ENDED }, 480, false],
    [{ member: ADVANCE, gang: UNRENEWED }, 500, true],
    [{ member: ADVANCE, gang: UNRENEWED, job: { state: 'finishing' } }, 500, true],
    [{ member: ADVANCE, gang: UNRENEWED, job: { attempt: 2 } }, 60, false]
  ] as const) {
    const lease = leaseOf(changes)
    t.is(reservedUnitMs(lease), seconds * 1000, JSON.stringify(changes))
    t.is(paidJobs({ jobs: { job: lease.job } }).length, Number(needsNode), JSON.stringify(changes))
  }
})

test('only a lease that goes on is funded', (t) => {
  t.true(isActive(leaseOf({})))
  t.false(isActive(leaseOf({ gang: { lost: { p1: {} } } })))
  for (const job of [ENDED, { attempt: 2 }, { stopAsked: true }, { ends: { [endKey(1, 'p1')]: {} } }])
    t.false(isActive(leaseOf({ job })))
})

test("one provider's payments and reserves do not count against another", (t) => {
  const { state } = new Payer(CHANNEL).running(['p1']).work(30)
  const remaining = (peer: string, payment = CHANNEL) => remainingTrustMicro({ state } as Transition, peer, payment)
  t.is(remaining('p1'), 1_000_000 - 60_001 - paidMicro(state, 'p1', 'USD'))
  t.is(remaining('p2'), 1_000_000)
  t.is(remaining('p1', STATEMENT), Infinity)
  t.is(paidMicro(state, 'p1', 'EUR'), 0)
  t.true(isChannelInUse(state, channelTo('p1')))
  t.false(isChannelInUse(state, channelTo('p2')))
})

test('a job starts only if the limit covers its declared time, its grace period and its advance', (t) => {
  const { state, wallMs, price } = new Payer(STATEMENT, 200_001)
  const bid = bidOf(price)
  for (const [spec, jobState, refusal] of [
    [specOf({}, { durationMs: 140_000 }), 'awarding', /^$/],
    [specOf({}, { durationMs: 140_001 }), 'awarding', /^limit .* USD$/],
    [specOf({ times: { graceMs: 600_000 } }), 'awarding', /^limit .*shorter --grace/],
    [specOf({ maxCostMicro: 100_000 }), 'awarding', /^maxCost/],
    [specOf({ maxCostMicro: 200_002 }), 'awarding', /^$/],
    [specOf({ maxCostMicro: 300_000 }), 'awarding', /^advance/],
    [specOf({ maxCostMicro: 300_000 }), 'running', /^$/]
  ] as const) {
    const found = limitMismatch({ state, at: { wallMs } } as Transition, { spec, state: jobState, gangs: {} } as Job, [
      bid
    ])
    t.regex(found === undefined ? '' : `${found.field} ${found.asked}`, refusal)
  }
})
