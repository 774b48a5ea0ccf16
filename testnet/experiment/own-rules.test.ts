import test from 'ava'
import { TestWorld } from '../sim/_world.ts'
import { GossipPart } from '../sim/gossip/part.ts'
import { KadPart } from '../sim/kad/part.ts'
import { Purpose } from '../sim/math/random.ts'
import type { LookupView, MeshView, SeenLookup, SeenMessage } from '../sim/scenario/modules.ts'
import { lookup } from '../scenarios/modules/optimistic-lookup.ts'
import { mesh } from '../scenarios/modules/lean-mesh.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const scenario = { protocol: { kad: { k: 8, alpha: 3 }, gossip: { d: 6, pruneBackoffMs: 1_000 } } }

test('rules of a module choose whom a look-up asks and when it ends', (t) => {
  t.log(`seed ${seed}`)
  const views: LookupView[] = []
  const own = lookup()
  const next = (view: LookupView): ReturnType<typeof own.next> => {
    views.push(view)
    return own.next(view)
  }
  const requests = (modules: TestWorld['modules']): SeenLookup[] => {
    const part = new KadPart()
    const world = new TestWorld({ nodes: 300, seed, parts: [part], scenario, modules })
    const seen: SeenLookup[] = []
    world.watch.lookup = (each) => seen.push(each)
    for (let node = 0; node < 40; node++)
      part.request({ kind: 'lookup', node, target: world.stream(Purpose.probe).uint32() })
    world.run(20_000)
    return seen
  }
  const quick = requests({ lookup: () => ({ next }) })
  const usual = requests({})
  t.is(quick.length, 40)
  t.true(
    quick.every(({ found }) => found.length >= 6 && found.length <= 8),
    'three quarters of 8 have answered'
  )
  const sum = (all: SeenLookup[]): number => all.reduce((total, each) => total + each.requests, 0)
  t.true(sum(quick) < sum(usual))
  t.true(views.every(({ waiting }) => waiting <= 3))
  t.true(
    views.every(({ candidates }) =>
      candidates.every((each, at) => each.distance >= (candidates[at - 1]?.distance ?? 0))
    )
  )
})

test('a wrong choice of a module is an error that says what is accepted', (t) => {
  const part = new KadPart()
  const world = new TestWorld({
    nodes: 30,
    seed,
    parts: [part],
    scenario,
    modules: { lookup: () => ({ next: () => 99 }) }
  })
  t.throws(() => part.request({ kind: 'lookup', node: 1, target: 5 }), { name: 'ModuleError', message: /candidate 99/ })
  t.is(world.kernel.now, 0)
})

test('rules of a module keep the meshes of GossipSub, and messages reach everybody', (t) => {
  t.log(`seed ${seed}`)
  const own = mesh()
  const heartbeat = (view: MeshView): ReturnType<typeof own.heartbeat> => own.heartbeat(view)
  const part = new GossipPart()
  const world = new TestWorld({ nodes: 100, seed, parts: [part], scenario, modules: { mesh: () => ({ heartbeat }) } })
  const seen: SeenMessage[] = []
  world.watch.message = (each) => seen.push(each)
  for (let node = 0; node < 100; node++) part.subscribe(node, 'a')
  world.run(30_000)
  const sizes = Array.from({ length: 100 }, (_, node) => part.model.overlay.meshSize(node, 0))
  t.true(
    sizes.every((size) => size >= 5 && size <= 10),
    sizes.join(' ')
  )
  t.true(part.publish(3, 'a', 100, 1))
  world.run(40_000)
  t.is(new Set(seen.map(({ node }) => node)).size, 99)
  t.true(seen.every(({ publisher, publishedAtMs }) => publisher === 3 && publishedAtMs === 30_000))
})

test('an observer is told the decisions of nodes in words', (t) => {
  const part = new GossipPart()
  const world = new TestWorld({ nodes: 20, seed, parts: [part], scenario })
  const texts: string[] = []
  world.watch.decision = (_node, text) => texts.push(text)
  for (let node = 0; node < 20; node++) part.subscribe(node, 'a')
  world.run(5_000)
  t.true(texts.some((text) => /^grafts \d+/.test(text)))
})
