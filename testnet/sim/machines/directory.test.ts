import test from 'ava'
import { capabilityKey } from '../../../protocol/advert/keys.ts'
import { createAdvertStore, MAX_ADVERTS_PER_KEY, MAX_PAGE_SIZE } from '../../../protocol/advert/store.ts'
import { NO_REQUIREMENTS, type ResourceAdvert } from '../../../protocol/messages/messages.ts'
import { createRng } from '../../../protocol/rng.ts'
import { TestWorld } from '../_world.ts'
import { HolderDirectory } from './directory.ts'
import { AdvertTable } from './advert-table.ts'
import { type LookupQuery, type LookupResult, PAGE_BYTES } from './holders.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const KEYS = [capabilityKey('a100', 'eu')]
const query = { keys: KEYS, fits: () => true, limit: 1_000 }

function lookup(directory: HolderDirectory, node: number, asked: LookupQuery): LookupResult {
  let found: LookupResult | undefined
  directory.find(node, asked, (result) => (found = result))
  if (found === undefined) throw new Error('the ideal directory answers at once')
  return found
}

test('a table holds the same adverts as a real advert store', (t) => {
  const rng = createRng(seed)
  const store = createAdvertStore()
  const table = new AdvertTable()
  const key = capabilityKey('a100', 'any')
  for (let step = 0, now = 0; step < 3_000; step++) {
    now += rng.below(2_000)
    const node = rng.below(400)
    const tombstone = rng.below(10) === 0
    const ttlMs = tombstone ? 0 : 600_000
    const body = advert(now + 1, ttlMs)
    const signed = { from: `n${node}`, issuedAt: now, expiresAt: now + 600_000, body, bytes: new Uint8Array(10) }
    const stored = store.put(signed, [key], now).stored.length > 0
    if (tombstone) table.drop(node)
    else t.is(table.put(node, 0, now + 600_000, now), stored, `seed ${seed}, step ${step}`)
    if (step % 100 > 0) continue
    table.expire(now)
    const query = { keys: [key], needs: { ...NO_REQUIREMENTS, termMs: 1 }, limit: 32, cursor: '' }
    t.is(table.count, store.get(query, now).seen, `seed ${seed}, step ${step}`)
  }
})

test('a provider is found until its advert is ten minutes old or withdrawn', (t) => {
  const world = new TestWorld({ nodes: 100 })
  const directory = new HolderDirectory(world)
  directory.put(7, KEYS, 0)
  directory.put(8, KEYS, 0)
  const found = lookup(directory, 50, query)
  t.deepEqual(found.nodes.toSorted(), [7, 8])
  t.is(found.seen, 2)
  t.deepEqual(lookup(directory, 50, { ...query, keys: [capabilityKey('h100', 'eu')] }).nodes, [])
  directory.withdraw(7)
  t.deepEqual(lookup(directory, 50, query).nodes, [8])
  world.run(600_000)
  t.deepEqual(lookup(directory, 50, query).nodes, [])
})

test('a node estimates the size of the network from its neighbours, without nodes behind a relay', (t) => {
  for (const nodes of [5, 100, 10_000]) {
    const world = new TestWorld({ nodes })
    const directory = new HolderDirectory(world)
    const estimates = Array.from({ length: Math.min(nodes, 50) }, (_, node) => directory.networkNodes(node))
    const mean = estimates.reduce((sum, one) => sum + one, 0) / estimates.length
    t.true(mean > 0.8 * nodes && mean < 1.25 * nodes, `${mean} of ${nodes}`)
    world.relay.fill(1, 3)
    t.true(directory.networkNodes(0) <= 3)
  }
})

test('a lookup takes the time of a walk and its pages, and never longer than its limit', (t) => {
  const lookUpAmong = (nodes: number, providers: number, latencyMs: number): LookupResult => {
    const directory = new HolderDirectory(new TestWorld({ nodes, latencyMs }))
    for (let node = 0; node < providers; node++) directory.put(node, KEYS, 0)
    return lookup(directory, 50, query)
  }
  t.is(lookUpAmong(60, 1, 50).ms, 3 * 100 + 100, 'three hops and one page')
  t.like(lookUpAmong(60, 60, 50), { ms: 3 * 100 + 2 * 100, matched: 60 }, '60 adverts are two pages')
  t.is(lookUpAmong(400, 400, 50).nodes.length, 400, 'adverts that do not fit under the key are in another shard')
  const cut = lookUpAmong(60, 60, 300)
  t.is(cut.ms, 2_500)
  t.is(cut.nodes.length, MAX_PAGE_SIZE, 'the second page arrives too late')
})

test('holders that leave lose their adverts, and a repair stores them at others', (t) => {
  const world = new TestWorld({ nodes: 100 })
  const directory = new HolderDirectory(world)
  directory.put(7, KEYS, 0)
  for (let node = 0; node < 90; node++) {
    if (node === 7) continue
    world.online[node] = 0
    directory.onChange(node)
  }
  world.run(400_000)
  const before = lookup(directory, 95, query).nodes
  directory.put(7, KEYS, 0)
  t.deepEqual(lookup(directory, 95, query).nodes, [7])
  t.true(before.length <= 1)
})

test('offline holders that routing tables still name cost time and are reported', (t) => {
  const world = new TestWorld({ nodes: 100, latencyMs: 20 })
  const directory = new HolderDirectory(world)
  directory.put(7, KEYS, 0)
  const quick = lookup(directory, 50, query)
  t.deepEqual(quick.failed, [])
  for (let node = 0; node < 100; node++) {
    if (node % 2 === 0 || node === 7) continue
    world.online[node] = 0
    directory.onChange(node)
  }
  const slow = lookup(directory, 50, query)
  t.true(slow.failed.length > 0)
  t.true(slow.ms > quick.ms)
})

test('among 1,000 providers, samples reach nearly all, and no holder sends a full key to every requester', (t) => {
  const world = new TestWorld({ nodes: 1_000 })
  const directory = new HolderDirectory(world)
  for (let node = 0; node < 1_000; node++) directory.put(node, KEYS, 0)
  world.run(1_000)
  world.sent.dht.fill(0)
  const requesters = Array.from({ length: 200 }, (_, node) => node)
  const reached = new Set(requesters.flatMap((node) => lookup(directory, node, { ...query, limit: 20 }).nodes))
  t.true(reached.size > 950, `${reached.size}`)
  const fullKeyBytes = (MAX_ADVERTS_PER_KEY / MAX_PAGE_SIZE) * PAGE_BYTES
  t.true(Math.max(...world.sent.dht) < (requesters.length * fullKeyBytes) / 10)
  const { nodes, matched } = lookup(directory, 500, { ...query, limit: 3, priceOf: (node) => -node })
  t.deepEqual([nodes, matched], [[999, 998, 997], 1_000])
})

function advert(seq: number, ttlMs: number): ResourceAdvert {
  const unit = { unit: 'GPU-0', model: 'a100', vramMib: 40_960, memoryGb: 40, claimed: false, cpus: 1, memoryMib: 1 }
  const versions = { swarm: '0.9.0', ray: '2.60.0', python: '3.11.2', arch: 'x64' }
  const described = {
    name: '',
    region: 'eu',
    units: [unit],
    freeUnits: 1,
    diskMib: 1,
    priceMicroPerGpuHour: 1,
    versions
  }
  return { type: 'resourceAdvert', seq, ...described, addrs: [], ttlMs, notes: {} }
}
