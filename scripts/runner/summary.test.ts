import test from 'ava'
import { skipsByReason } from './summary.ts'

const TITLES = [
  'a › unpacks [needs xz]',
  'b › [needs root, Ray: Ray is not installed] trains',
  'c › [needs root, Ray: Ray is not installed] serves',
  'd › [needs root] [needs gcc] compiles'
]

test('skipped tests are counted by reason, and the most common reason comes first', (t) => {
  t.deepEqual(skipsByReason(TITLES, true), [
    '2 need root, Ray: Ray is not installed',
    '1 needs xz',
    '1 needs root; gcc'
  ])
})

test('without privileges, all tests that need root share one line', (t) => {
  t.deepEqual(skipsByReason(TITLES, false), ['3 need root on Linux, and in a container --privileged', '1 needs xz'])
})
