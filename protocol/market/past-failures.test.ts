import test from 'ava'
import { failedAgoMs, failedLast, FAILURE_TTL_MS } from './past-failures.ts'

const rows = ['a', 'b', 'c', 'd'].map((peer) => ({ peer }))
const order = (failures: Record<string, number>, wallMs: number) =>
  failedLast(rows, failures, wallMs)
    .map(({ peer }) => peer)
    .join('')

test('providers that failed a job come last, the latest failure at the end, until it is forgotten', (t) => {
  const failures = { a: 5000, b: 1000 }
  t.is(order({}, 6000), 'abcd')
  t.is(order(failures, 6000), 'cdba')
  t.is(order(failures, 1000 + FAILURE_TTL_MS), 'bcda')
  t.is(order(failures, 5000 + FAILURE_TTL_MS), 'abcd')
  t.is(failedAgoMs(failures, 'a', 6000), 1000)
  t.is(failedAgoMs(failures, 'a', 4000), undefined, 'the clock was set back')
})
