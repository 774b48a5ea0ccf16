/** Validation checks V10, V11 and V13: flooding, "infect and die" gossip, and large messages over access links. */
import { Kernel } from '../kernel.ts'
import { exp } from '../../../protocol/math.ts'
import { AccessLinks } from '../net/links.ts'
import { Purpose, Stream } from '../math/random.ts'
import { type Check, digits, near, within } from './check.ts'
import { staticMesh } from './gossip.ts'

/** A connected random graph: a ring with additional random links. */
function randomGraph(nodes: number, links: number, stream: Stream): number[][] {
  const neighbours = Array.from({ length: nodes }, () => new Set<number>())
  const join = (a: number, b: number): void => {
    if (a === b) return
    neighbours[a]?.add(b)
    neighbours[b]?.add(a)
  }
  for (let node = 0; node < nodes; node++) join(node, (node + 1) % nodes)
  for (let i = 0; i < links; i++) join(stream.below(nodes), stream.below(nodes))
  return neighbours.map((set) => [...set])
}

/**
 * Floods one message: each node sends it once to all neighbours except the one it came from. Returns the number of
 * transmissions and of nodes reached.
 */
export function flood(graph: number[][], stream: Stream): { transmissions: number; reached: number } {
  const kernel = new Kernel(graph.length)
  const hasMessage = new Uint8Array(graph.length)
  let transmissions = 0
  let reached = 0
  const forward = (node: number, from: number): void => {
    if (hasMessage[node] === 1) return
    hasMessage[node] = 1
    reached++
    for (const neighbour of graph[node] ?? []) {
      if (neighbour === from) continue
      transmissions++
      kernel.after(20 + stream.below(200), 1, neighbour, node)
    }
  }
  forward(0, -1)
  kernel.run(Infinity, (_kind, node, from) => forward(node, from))
  return { transmissions, reached }
}

/** Share of trials in which a message reaches all nodes if each node sends it once to `fanout` random others. */
export function infectAndDie(nodes: number, fanout: number, trials: number, stream: Stream): number {
  let complete = 0
  // A visit is one node's round of sending. This holds the last visit in which each node was chosen, which stops a
  // sender from choosing the same node twice.
  const chosenIn = new Int32Array(nodes).fill(-1)
  const queue = new Int32Array(nodes)
  for (let trial = 0, visit = 0; trial < trials; trial++) {
    const hasMessage = new Uint8Array(nodes)
    hasMessage[0] = 1
    queue[0] = 0
    let length = 1
    for (let at = 0; at < length; at++, visit++) {
      const node = queue[at] as number
      chosenIn[node] = visit
      for (let chosen = 0; chosen < fanout; ) {
        const other = stream.below(nodes)
        if (chosenIn[other] === visit) continue
        chosenIn[other] = visit
        chosen++
        if (hasMessage[other] === 1) continue
        hasMessage[other] = 1
        queue[length++] = other
      }
    }
    if (length === nodes) complete++
  }
  return complete / trials
}

export const gossipTheoryChecks: readonly Check[] = [
  {
    id: 'V10',
    what: 'copies of one message: flooded over a fixed graph, and by the GossipSub model over a fixed mesh',
    source: 'vacp2p/research#206: n(d - 1) + 1',
    published: 'n(d - 1) + 1',
    tolerance: 'exact',
    run: (seed) => {
      const stream = new Stream(seed, Purpose.topology)
      const rows = [1_000, 10_000].map((nodes) => {
        const graph = randomGraph(nodes, nodes * 4, stream)
        const degreeSum = graph.reduce((sum, { length }) => sum + length, 0)
        const { transmissions, reached } = flood(graph, stream)
        return { transmissions, expected: degreeSum - nodes + 1, all: reached === nodes }
      })
      const meshes = [staticMesh(1_000, 3, seed), staticMesh(10_000, 1, seed)]
      const all = [...rows, ...meshes.map((mesh) => ({ ...mesh, all: true }))]
      const formatCounts = ({ transmissions, expected }: { transmissions: number; expected: number }): string =>
        `${transmissions} (${expected})`
      return {
        ours: `flood ${rows.map(formatCounts).join(', ')}; model ${meshes.map(formatCounts).join(', ')}`,
        pass: all.every(
          ({ transmissions, expected, all: hasReachedAll }) => hasReachedAll && transmissions === expected
        )
      }
    }
  },
  {
    id: 'V11',
    what: 'chance that a message reaches all n nodes if each passes it on once, to f others',
    source: 'theory: exp(-n e^-f)',
    published: '0.402, 0.884 (n=1e3, f=7, 9); 0.635, 0.940 (n=1e4, f=10, 12)',
    tolerance: '±0.04 at 600 trials',
    run: (seed) => {
      const stream = new Stream(seed, Purpose.protocol)
      const cases = [
        [1_000, 7],
        [1_000, 9],
        [10_000, 10],
        [10_000, 12]
      ] as const
      const rows = cases.map(([nodes, fanout]) => ({
        ours: infectAndDie(nodes, fanout, 600, stream),
        theory: exp(-nodes * exp(-fanout))
      }))
      return {
        ours: rows.map(({ ours }) => digits(ours)).join(', '),
        pass: rows.every(({ ours, theory }) => near(ours, theory, 0.04))
      }
    }
  },
  {
    id: 'V13',
    what: 'time to send 1 MB over a line of 100 Mbit/s and 100 ms, to one peer and to D = 6',
    source: 'vacp2p: L/R + P, and D L/R + P',
    published: '180 ms, 580 ms',
    tolerance: '±3 %',
    run: () => {
      const rate = 100 * 125
      const lastArrivalMs = (peers: number): number => {
        const links = new AccessLinks(Array.from({ length: peers + 1 }, () => rate))
        return Math.max(...Array.from({ length: peers }, (_, i) => links.send(0, i + 1, 1_000_000, 0, 100)))
      }
      const onePeerMs = lastArrivalMs(1)
      const sixPeersMs = lastArrivalMs(6)
      return {
        ours: `${digits(onePeerMs)} ms, ${digits(sixPeersMs)} ms`,
        pass: within(onePeerMs, 180, 0.03) && within(sixPeersMs, 580, 0.03)
      }
    }
  }
]
