import test from 'ava'
import { shardOf } from './shards.ts'
import { findTests } from './suite.ts'

test('every file is in exactly one shard', (t) => {
  const files = findTests()
  for (const count of [1, 2, 7]) {
    const shards = Array.from({ length: count }, (_, at) => shardOf(files, at + 1, count))
    t.deepEqual(shards.flat().sort(), files)
  }
})

test('shards are balanced by duration, not by the number of files', (t) => {
  const [a = '', b = '', c = '', d = ''] = ['a', 'b', 'c', 'd'].map((name) => `${name}.system.test.ts`)
  const durations = { [a]: 10, [b]: 30, [c]: 10, [d]: 10 }
  t.deepEqual(shardOf([a, b, c, d], 1, 2, durations), [b])
  t.deepEqual(shardOf([a, b, c, d], 2, 2, durations), [a, c, d])
})
