import test from 'ava'
import type { Bid } from '../../messages/messages.ts'
import type { TrustLimits } from '../../payment/policy.ts'
import { bidOf, specOf, submitOf, unit, versions } from '../_script.ts'
import { CHANNEL, Payer, STATEMENT } from './_paying.ts'

const gpu = { ...unit, unit: 'GPU-0', model: 'h100' }
const FAST = { count: 1, teraflops: 6 }

function trusting(payer: Payer, more: Partial<TrustLimits>): Payer {
  return payer.report({ type: 'trust', limits: { ceilingsMicro: {}, newcomerMicro: 1_000_000, ...more } })
}

function bidding(limits: Partial<TrustLimits>, bids: Record<string, Partial<Bid>> = { a: {} }, waitMs = 0): Payer {
  const payer = trusting(new Payer(CHANNEL), limits)
  payer.input(submitOf(specOf({ waitMs }))).candidates(Object.keys(bids))
  for (const [peer, more] of Object.entries(bids)) payer.receive(peer, bidOf({ ...payer.price, units: [gpu], ...more }))
  return payer.pass(1_000)
}

test('a job that may not queue still waits for the benchmark of its only bidder', (t) => {
  const payer = bidding({ gpus: {} }).pass(14_000)
  t.like(payer.event('provider:unmeasured'), { peer: 'a', units: [gpu] })
  t.deepEqual(payer.job().awards, [])
  t.like(
    trusting(payer, { gpus: { a: FAST } })
      .pass(1_000)
      .job(),
    { attempt: 1, awards: ['a'] }
  )
})

test('a benchmark that fails or never ends fails the job with the reason', (t) => {
  for (const payer of [
    trusting(bidding({ gpus: {} }), { gpus: { a: 'failed' } }).pass(1_000),
    bidding({ gpus: {} }).pass(22_000)
  ])
    t.regex(payer.job().outcome?.detail ?? '', /benchmark/)
})

test('a later attempt waits for benchmarks anew', (t) => {
  const payer = bidding({ gpus: {} }, { a: {} }, 600_000)
  trusting(payer.pass(15_000), { gpus: { a: FAST } })
  while (payer.job().attempt === 1 || payer.job().state !== 'offered') payer.pass(100)
  const { attempt } = payer.job()
  payer.candidates(['b']).receive('b', bidOf({ ...payer.price, units: [gpu], attempt }))
  t.like(
    trusting(payer.pass(15_000), { gpus: { b: FAST } })
      .pass(1_000)
      .job(),
    { attempt, awards: ['b'] }
  )
})

test('a newcomer is measured for later jobs without delaying this one', (t) => {
  const payer = bidding({ gpus: { a: FAST } }, { a: {}, b: {} })
  t.deepEqual(payer.job().awards, ['a'])
  t.like(payer.event('provider:unmeasured'), { peer: 'b' })
})

test('the benchmark of a slow model does not cover a fast one', (t) => {
  const gpus = { a: { count: 1, teraflops: 0.4 } }
  t.deepEqual(bidding({ gpus }, { a: { units: [{ ...gpu, model: 'k80' }] } }).job().awards, ['a'])
  t.deepEqual(bidding({ gpus }).job().awards, [])
})

test('CPUs and statements need no benchmark', (t) => {
  for (const a of [{ units: [unit] }, { payment: STATEMENT }])
    t.deepEqual(bidding({ gpus: {} }, { a }).job().awards, ['a'])
})

test('after a violation, neither a low price nor other versions put a newcomer before a proven provider', (t) => {
  for (const python of [versions.python, '3.12.1']) {
    const bids = { old: {}, fresh: { priceMicroPerGpuHour: 1, versions: { ...versions, python } } }
    t.is(bidding({}, bids).job().awards[0], 'fresh')
    t.is(bidding({ proven: ['old'] }, bids).job().awards[0], 'old')
    t.is(bidding({ proven: ['absent'] }, bids).job().awards[0], 'fresh')
  }
})
