import test from 'ava'
import { AdvertSearch } from './search.ts'

const random = () => 0.5

for (const [servers, shardCount] of [
  [10, 1],
  [100, 5]
] as const)
  test(`holders of several shards count once, among ${servers} servers`, (t) => {
    const search = new AdvertSearch<number>({ limit: 20 }, [], servers, random)
    const read = []
    for (let shards = search.nextShards(0); shards.length > 0; shards = search.nextShards(0)) {
      read.push(...shards)
      for (const shard of shards)
        for (const holder of [1, 2, 3]) search.record(shard, holder, { seen: 230, matched: 0 })
    }
    t.deepEqual([read.length, search.counts(0).seen], [shardCount, 230])
  })

test('a lookup that runs out of time forgets no level', (t) => {
  const sizes = [256, 200]
  const search = new AdvertSearch({ limit: 20 }, sizes, 1000, random)
  search.nextShards(0)
  t.deepEqual(search.nextShards(0, true), [])
  t.deepEqual(sizes, [256, 200])
})
