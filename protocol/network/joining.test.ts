import test from 'ava'
import { Newcomer, NewcomerWorld } from '../simulate/newcomers.ts'
import type { AddressState } from '../simulate/newcomers.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const SEEDS = Array.from({ length: 20 }, (_, at) => seed + at)

/** Adds `count` addresses and returns their keys. */
function add(world: NewcomerWorld, count: number, behind: AddressState, name: string = behind): string[] {
  return Array.from({ length: count }, (_, at) => world.add(`${name}-${at}`, behind))
}

function shuffled(world: NewcomerWorld, keys: readonly string[]): string[] {
  return keys
    .map((key) => ({ key, place: world.rng.uint32() }))
    .sort((a, b) => a.place - b.place)
    .map(({ key }) => key)
}

test('with 90 % junk a node has its first link within 3 s and three within 8 s, whatever the order', (t) => {
  for (const one of SEEDS) {
    const world = new NewcomerWorld(one)
    const keys = [...add(world, 10, 'member'), ...add(world, 70, 'silent'), ...add(world, 20, 'closed')]
    const node = world.join({ sources: [{ name: 'a list', keys: shuffled(world, keys) }] })
    world.kernel.runUntil(8000)
    t.true((node.linkedAfterMs[0] ?? Infinity) <= 3000, `seed ${one}: first link after ${node.linkedAfterMs[0]} ms`)
    t.true(node.links.size >= 3, `seed ${one}: ${node.links.size} links`)
    t.true(node.mostUnderWay <= 32)
  }
})

test('a source full of junk holds up no other one, and many entries of one host count little', (t) => {
  const world = new NewcomerWorld(seed)
  const junk = Array.from({ length: 600 }, (_, at) => world.add(`junk-${at}`, 'silent', { host: `junk ${at % 12}` }))
  const sources = [
    { name: 'junk', keys: junk },
    { name: 'seeds', keys: add(world, 3, 'member') }
  ]
  const node = world.join({ sources })
  world.kernel.runUntil(2000)
  t.is(node.links.size, 3)
  t.deepEqual(node.stateMachine.entry?.source, 'seeds')
  t.true(node.dialled.filter((key) => key.startsWith('junk')).length <= 48)
})

test('a delayed source is asked only by a node that has no link by then', (t) => {
  const world = new NewcomerWorld(seed)
  const late = { name: 'the public DHT', delayMs: 1000, keys: add(world, 3, 'member', 'far') }
  const well = world.join({ sources: [{ name: 'seeds', keys: add(world, 3, 'member') }, late] })
  const alone = world.join({ sources: [{ name: 'seeds', keys: add(world, 3, 'silent') }, late] })
  world.kernel.runUntil(5000)
  t.deepEqual([well.asked, alone.asked], [['seeds'], ['seeds', 'the public DHT']])
  t.is(alone.links.size, 3)
})

test('a last resort is asked only after the known addresses have failed', (t) => {
  const world = new NewcomerWorld(seed)
  const last = { name: 'the public DHT', delayMs: 1000, isLastResort: true, keys: add(world, 1, 'member', 'far') }
  const silent = add(world, 40, 'silent')
  const well = world.join({ sources: [{ name: 'known', keys: [...silent, ...add(world, 1, 'member')] }, last] })
  const alone = world.join({ sources: [{ name: 'known', keys: silent.slice(0, 3) }, last] })
  world.kernel.runUntil(2900)
  t.deepEqual(alone.asked, ['known'])
  world.kernel.runUntil(4000)
  t.is(alone.stateMachine.entry?.source, 'the public DHT')
  world.kernel.runUntil(60_000)
  t.deepEqual([well.asked, well.links.size], [['known'], 1])
})

test('a lonely node asks others rarely, and all of them again when it has lost its last link', (t) => {
  const world = new NewcomerWorld(seed)
  const node = world.join({ sources: [{ name: 'seeds', keys: add(world, 2, 'silent') }] })
  world.kernel.runUntil(3_600_000)
  t.true(node.asked.length >= 6 && node.asked.length <= 13, `asked ${node.asked.length} times in an hour`)

  const [home = ''] = add(world, 1, 'member')
  const other = world.join({ sources: [{ name: 'seeds', keys: [home] }] })
  world.kernel.runUntil(world.kernel.now + 60_000)
  t.is(other.asked.length, 1)
  other.lose(home)
  world.kernel.runUntil(world.kernel.now + 1000)
  t.is(other.asked.length, 2)
  t.is(other.links.size, 1)
})

test('three links in one /16 are not enough: others are looked for', (t) => {
  const world = new NewcomerWorld(seed)
  const near = Array.from({ length: 8 }, (_, at) => world.add(`near-${at}`, 'member', { network: '45.1' }))
  const node = world.join({ sources: [{ name: 'seeds', keys: [...near, ...add(world, 2, 'member', 'far')] }] })
  world.kernel.runUntil(2000)
  t.deepEqual([...node.links].filter((key) => key.startsWith('far')).sort(), ['far-0', 'far-1'])
})

test('a configured bootstrap is dialled until it is there, and again when it has gone', (t) => {
  const world = new NewcomerWorld(seed)
  const keys = add(world, 20, 'member')
  const node: Newcomer = world.join({ sources: [{ name: 'remembered peers', isLocal: true, keys }] })
  const bootstrap = world.add('bootstrap', 'silent')
  const candidate = { ...world.candidate(bootstrap), isPinned: true }
  node.step({ type: 'found', source: 'bootstrap', candidates: [candidate] })
  world.kernel.runUntil(600_000)
  t.true(node.links.size >= 12, 'filled up to the wanted number')
  t.deepEqual(
    node.stateMachine.missing().map(({ reason }) => reason),
    ['no answer']
  )
  world.add(bootstrap, 'member')
  world.kernel.runUntil(world.kernel.now + 61_000)
  t.true(node.links.has(bootstrap))
  node.lose(bootstrap)
  world.kernel.runUntil(world.kernel.now + 2000)
  t.true(node.links.has(bootstrap))
})

test('who has enough links rests', (t) => {
  const world = new NewcomerWorld(seed)
  const node = world.join({ sources: [{ name: 'known', isLocal: true, keys: add(world, 20, 'member') }] })
  world.kernel.runUntil(60_000)
  t.is(node.stateMachine.dueAtMs, Infinity)
  // All of the first dials may succeed.
  t.true(node.links.size >= 12 && node.links.size <= 18, `${node.links.size} links`)
})

test('a node of a small network looks for more peers less and less often, until somebody comes or goes', (t) => {
  const world = new NewcomerWorld(seed)
  const keys = [...add(world, 3, 'member'), ...add(world, 40, 'silent')]
  const node = world.join({ sources: [{ name: 'known', isLocal: true, keys }] })
  world.kernel.runUntil(3_600_000)
  const before = node.asked.length
  t.true(before <= 20, `asked ${before} times in an hour`)
  node.lose(keys[0] ?? '')
  world.kernel.runUntil(world.kernel.now + 5000)
  t.is(node.links.size, 3)
})

test('1,000 newcomers in ten minutes find their place behind one bootstrap node of 300 links, and none is refused', (t) => {
  const world = new NewcomerWorld(seed)
  const bootstrapNode = world.add('bootstrap', 'member')
  const members = add(world, 100, 'member', 'public')
  for (const [, member] of world.members) member.knows = members
  const newcomers: Newcomer[] = []
  for (let at = 0; at < 1000; at++)
    world.kernel.after(world.rng.below(600_000), () => {
      newcomers.push(world.join({ sources: [{ name: 'seeds', keys: [bootstrapNode] }] }))
    })
  world.kernel.runUntil(660_000)
  t.is(newcomers.length, 1000)
  t.is(world.members.get(bootstrapNode)?.refused, 0)
  t.true(newcomers.every(({ links }) => links.size > 0))
  t.true(newcomers.every(({ linkedAfterMs: [first = Infinity] }) => first <= 3000))
})
