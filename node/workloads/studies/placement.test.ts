import test from 'ava'
import { Placement, noProviderReason } from './placement.ts'

test('there are as many trials as leases, but if a job finds no free provider, no more are submitted', (t) => {
  const placement = new Placement()
  placement.leases = new Map([['amber-otter', 3]])
  t.is(placement.maxJobs(0, [], 0), 3)
  t.is(placement.maxJobs(2, ['j-3'], 1), 3, 'two run and the third searches, so there is no fourth')
  t.is(placement.maxJobs(1, ['j-3'], 2), 3, 'one has ended, so another may follow although the third still searches')
  t.is(placement.maxJobs(2, [], 3), 3)
})

test('if a provider is lost, the next job that has to wait lowers the number of trials', (t) => {
  const placement = new Placement()
  placement.leases = new Map([['amber-otter', 3]])
  t.is(placement.maxJobs(2, ['j-3'], 1), 3)
  t.is(placement.maxJobs(1, ['j-3', 'j-4'], 2), 3, 'one runs and two search, so there are no more')
})

test('without a provider, each wait is longer than the last, and after ten minutes the study gives up', (t) => {
  const placement = new Placement()
  placement.leases = new Map([['amber-otter', 5]])
  const first = placement.recordMiss(1000, true)
  t.is(placement.maxJobs(1, [], 1000 + first - 1), 1)
  t.is(placement.maxJobs(1, [], 1000 + first), 5)
  const waits = Array.from({ length: 8 }, () => placement.recordMiss(2000, true))
  t.deepEqual(
    waits,
    [...waits].sort((a, b) => a - b)
  )
  t.is(waits.at(-1), 30_000)
  t.false(placement.isHopeless(601_000))
  t.true(placement.isHopeless(601_001))
  placement.placed()
  t.false(placement.isHopeless(601_001))
})

test('the ten minutes count from the first miss, not from the last success', (t) => {
  const placement = new Placement()
  placement.placed()
  placement.recordMiss(3_600_000, true)
  t.false(placement.isHopeless(3_600_000))
  placement.recordMiss(4_200_001, true)
  t.true(placement.isHopeless(4_200_001))
})

test('the ten minutes do not count while another trial runs', (t) => {
  const placement = new Placement()
  for (let at = 0; at < 3_600_000; at += 300_000) placement.recordMiss(at, false)
  placement.recordMiss(3_600_000, true)
  t.false(placement.isHopeless(3_600_000))
})

test('a study that finds no provider because of the monthly limit says so', (t) => {
  const refusals = [
    { code: 'price', count: 1, example: '', mismatch: { field: 'limit', asked: '0.02 USD', have: '0 USD' } }
  ]
  t.regex(noProviderReason('no-provider', { funnel: { refusals } as never }), /raise it with `swarm limit`/)
})
