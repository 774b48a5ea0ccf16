import test from 'ava'
import { Purpose, Stream } from '../math/random.ts'
import { distanceOf, randomIds } from './ids.ts'
import { RoutingTables } from './tables.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)

function filled(nodes: number, k: number): { tables: RoutingTables; stream: Stream } {
  const stream = new Stream(seed, Purpose.topology)
  const tables = new RoutingTables(randomIds(nodes, stream), k)
  for (let node = 0; node < nodes; node++) tables.fill(node, stream)
  return { tables, stream }
}

test('a filled table has full buckets, or all peers of a bucket if there are fewer', (t) => {
  const { tables } = filled(400, 20)
  for (const node of [0, 123, 399]) {
    for (let bucket = 0; bucket < tables.buckets; bucket++) {
      const there = [...tables.ids.keys()].filter(
        (peer) => peer !== node && tables.bucketOf(node, tables.ids[peer] as number) === bucket
      )
      t.is(tables.size(node, bucket), Math.min(20, there.length), `bucket ${bucket} of ${node}`)
    }
  }
})

test('closest finds the same entries as a search through the whole table', (t) => {
  t.log(`seed ${seed}`)
  const { tables, stream } = filled(600, 8)
  const into = new Int32Array(1024)
  for (let i = 0; i < 300; i++) {
    const node = stream.below(600)
    const target = i % 3 === 0 ? (tables.ids[stream.below(600)] as number) : stream.uint32()
    const count = 1 + stream.below(20)
    const found = tables.closest(node, target, count, into)
    const distance = (peer: number): number => ((tables.ids[peer] as number) ^ target) >>> 0
    const all: number[] = []
    for (let bucket = 0; bucket < tables.buckets; bucket++)
      for (let at = 0; at < tables.size(node, bucket); at++) all.push(tables.entry(node, bucket, at))
    const expected = all.sort((a, b) => distance(a) - distance(b)).slice(0, count)
    t.deepEqual(
      [...into.subarray(0, found)].sort((a, b) => distance(a) - distance(b)),
      expected
    )
  }
})

test('closer finds only entries that are closer to the target than the node', (t) => {
  t.log(`seed ${seed}`)
  const { tables, stream } = filled(700, 8)
  const into = new Int32Array(1024)
  for (let i = 0; i < 500; i++) {
    const node = stream.below(700)
    const other = tables.ids[(node + stream.below(5)) % 700] as number
    const target = i % 2 === 0 ? other : stream.uint32()
    const distance = (peer: number): number => ((tables.ids[peer] as number) ^ target) >>> 0
    const all = [...into.subarray(0, tables.closest(node, target, 8, into))]
    const expected = all.filter((peer) => distance(peer) < distance(node)).sort((a, b) => a - b)
    const found = [...into.subarray(0, tables.closer(node, target, 8, into))]
    t.deepEqual(
      found.map((_, at) => tables.distances[at]),
      found.map((peer) => distanceOf(tables.ids[peer] as number, target))
    )
    t.deepEqual(
      found.sort((a, b) => a - b),
      expected
    )
  }
})

test('a full bucket keeps its entries, and a removed entry makes room', (t) => {
  const ids = Uint32Array.from({ length: 40 }, (_, i) => (i < 30 ? i + 1 : 0x80000000 + i))
  const tables = new RoutingTables(ids, 4)
  const far = [30, 31, 32, 33, 34]
  t.deepEqual(
    far.map((peer) => tables.add(0, peer)),
    [true, true, true, true, false]
  )
  t.false(tables.add(0, 30), 'it is in the table already')
  t.false(tables.add(0, 0), 'a node is not in its own table')
  t.true(tables.remove(0, 31) && tables.add(0, 34))
  t.false(tables.remove(0, 31))
})

test('buckets can have more places than k, and only full ones remove recently departed peers', (t) => {
  t.log(`seed ${seed}`)
  const stream = new Stream(seed, Purpose.topology)
  const tables = new RoutingTables(randomIds(600, stream), 8, 24)
  const { peers } = tables
  for (let peer = 0; peer < 600; peer++) peers.set(peer, true, 0)
  for (let node = 0; node < 600; node++) tables.fill(node, stream)
  const entries = (node: number): number[] =>
    Array.from({ length: tables.buckets }, (_, bucket) =>
      Array.from({ length: tables.size(node, bucket) }, (_unused, at) => tables.entry(node, bucket, at))
    ).flat()
  const into = new Int32Array(1024)
  for (let i = 0; i < 100; i++) {
    const node = stream.below(600)
    const target = stream.uint32()
    const distance = (peer: number): number => ((tables.ids[peer] as number) ^ target) >>> 0
    const found = tables.closer(node, target, 600, into)
    const expected = entries(node).filter((peer) => distance(peer) < distance(node))
    t.deepEqual(
      Array.from(into.subarray(0, found)).sort((a, b) => a - b),
      expected.sort((a, b) => a - b)
    )
  }
  const first = tables.entry(0, 0, 23)
  const open = entries(0).at(-1) as number
  t.is(tables.size(0, 0), 24)
  peers.set(first, false, 10)
  peers.set(open, false, 10)
  tables.dropOffline(0, 5)
  t.true(tables.hasPeer(0, first), 'it went offline only recently')
  tables.dropOffline(0, 5, Infinity)
  t.false(tables.hasPeer(0, first))
  t.true(tables.hasPeer(0, open), 'an open bucket keeps it until it is stale')
})

test('a table keeps its entries when there are more peers than fit into 16 bits', (t) => {
  const ids = randomIds(65_536, new Stream(seed, Purpose.topology))
  const tables = new RoutingTables(ids, 1)
  tables.add(7, 65_535)
  let id = 0
  while (tables.peers.add(id) === -1) id++
  tables.grow()
  tables.add(65_536, 65_535)
  tables.add(65_535, 65_536)
  t.true(tables.hasPeer(7, 65_535))
  t.true(tables.hasPeer(65_536, 65_535))
  t.true(tables.hasPeer(65_535, 65_536))
})
