import test from 'ava'
import { SWARM_GOSSIPSUB } from '../scenario/gossip-options.ts'
import { TestGossip } from './_network.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)

test('a node opens its streams one at a time, so it gains one peer in each round trip', (t) => {
  const net = new TestGossip({
    nodes: 4,
    seed,
    delayMs: () => 100,
    gossip: { heartbeatMs: Infinity, dials: 1, queuesStreams: true }
  })
  net.all()
  const degrees: number[] = []
  for (const node of [1, 2, 3]) {
    // Each of them can dial only node 0.
    net.online.fill(0, 1)
    net.back(node, 'up')
  }
  net.online.fill(1)
  for (const atMs of [999, 1_000, 1_200, 1_400]) {
    net.run(atMs)
    degrees.push(net.model.overlay.degree[0] as number)
  }
  t.deepEqual(degrees, [0, 1, 2, 3], `seed ${seed}`)
})

test("nodes that join through the DHT form clusters: many of a node's mesh peers are in each other's meshes", (t) => {
  const nodes = 100
  const net = new TestGossip({ nodes, seed, gossip: SWARM_GOSSIPSUB })
  const topic = net.all()
  net.online.fill(0)
  for (let node = 0; node < nodes; node++) net.at(node * 2_000, () => net.back(node, 'up'))
  net.at(nodes * 2_000 + 10_000, () => net.model.publish(0, topic, 100, 0))
  net.run(nodes * 2_000 + 20_000)
  const meshes = net.meshes()
  const pairs = meshes.flatMap((mesh) =>
    mesh.flatMap((a) => mesh.filter((b) => a < b).map((b) => meshes[a]?.includes(b)))
  )
  const clustering = pairs.filter(Boolean).length / pairs.length
  // In a random graph, this would be the chance that any two nodes are mesh peers.
  const random = meshes.flat().length / nodes / (nodes - 1)
  t.true(clustering > 2.5 * random, `seed ${seed}: ${clustering} against ${random}`)
  t.is(net.deliveries.length, nodes - 1, `seed ${seed}`)
})
