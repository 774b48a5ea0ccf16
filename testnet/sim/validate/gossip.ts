/**
 * Validation check V12: hops and latency of messages in the GossipSub model. Also the half of V10 that uses this model.
 */
import { GossipModel } from '../gossip/model.ts'
import type { GossipOptions } from '../scenario/gossip-options.ts'
import { Kernel } from '../kernel.ts'
import { ln } from '../../../protocol/math.ts'
import { uniformLatency, type Latency } from '../net/latency.ts'
import { type Check, digits } from './check.ts'

/** The kernel event kind for publishing a message. The model's event kinds are numbered after it. */
const PUBLISH = 1

/** Measurements of a run. */
export interface GossipRun {
  copies: number
  deliveries: number
  maxHops: number
  meanMs: number
  meanDegree: number
  /** The number of link ends in the mesh, which is the sum of the mesh degrees of all nodes. */
  ends: number
}

/** Settings of a run. */
export interface GossipRunOptions {
  nodes: number
  seed: number
  latency: Latency
  gossip: Partial<GossipOptions>
  messages: number
  everyMs: number
  bytes: number
}

/** Subscribes all nodes to one topic. After a warm-up of several heartbeats, they publish one at a time. */
export function runGossip({ nodes, seed, latency, gossip, messages, everyMs, bytes }: GossipRunOptions): GossipRun {
  const kernel = new Kernel()
  const network = {
    kernel,
    latency,
    online: new Uint8Array(nodes).fill(1),
    deliver: (from: number, to: number): number => kernel.now + latency.delayMs(from, to),
    isCut: () => false,
    canDial: () => true
  }
  let sumMs = 0
  let maxHops = 0
  const model = new GossipModel({
    nodes,
    network,
    firstKind: PUBLISH + 1,
    seed,
    gossip,
    listener: {
      onDelivery: (_node, slot, hops) => {
        sumMs += kernel.now - (model.messages.publishedAt[slot] as number)
        maxHops = Math.max(maxHops, hops)
      }
    }
  })
  const topic = model.topic('t')
  for (let node = 0; node < nodes; node++) model.subscribe(node, topic)
  model.since.fill(-Infinity)
  model.start()
  const warmupMs = 10_000
  for (let i = 0; i < messages; i++) kernel.at(warmupMs + i * everyMs, PUBLISH, pickPublisher(model, topic, i))
  kernel.run(warmupMs + messages * everyMs + 10_000, (kind, node, a, b) => {
    if (kind === PUBLISH) model.publish(node, topic, bytes, 0)
    else model.handle(kind - PUBLISH - 1, node, a, b)
  })
  const { copies, deliveries } = model.counts
  let ends = 0
  for (let node = 0; node < nodes; node++) ends += model.overlay.meshSize(node, topic)
  return { copies, deliveries, maxHops, meanMs: sumMs / deliveries, meanDegree: ends / nodes, ends }
}

/**
 * Picks the publisher of message `i`, skipping nodes with fewer than D mesh peers. Those would also send to peers
 * outside their mesh.
 */
function pickPublisher(model: GossipModel, topic: number, i: number): number {
  const { nodes } = model.overlay
  let node = (i * 7919) % nodes
  while (model.overlay.meshSize(node, topic) < model.options.d) node = (node + 1) % nodes
  return node
}

/** The number of transmissions on a mesh that does not change, and the expected number. */
export function staticMesh(nodes: number, messages: number, seed: number): { transmissions: number; expected: number } {
  const { copies, deliveries, ends } = runGossip({
    nodes,
    seed,
    latency: uniformLatency(20, 220, seed),
    gossip: { heartbeatMs: Infinity, idontwantBytes: Infinity, floodPublish: false },
    messages,
    everyMs: 1_000,
    bytes: 100
  })
  const isFullyDelivered = deliveries === messages * (nodes - 1)
  return { transmissions: isFullyDelivered ? copies : Number.NaN, expected: messages * (ends - nodes + 1) }
}

/** A run with the settings of Vac's Waku simulations: 100 ± 30 ms per packet, one message per second. */
function runWaku(nodes: number, dHigh: number, messages: number, seed: number): GossipRun {
  return runGossip({
    nodes,
    seed,
    latency: uniformLatency(70, 130, seed),
    gossip: { d: 6, dHigh },
    messages,
    everyMs: 1_000,
    bytes: 1_000
  })
}

export const gossipChecks: readonly Check[] = [
  {
    id: 'V12',
    what: 'hops and mean latency of GossipSub with a mesh limit (Dhi) of 12 and of 8 (D = 6, 100 ± 30 ms for each packet)',
    source:
      'vac: ceil(log_D N) rounds; Waku, 1,000 nodes: almost no change from Dhi 12 to 8 (its 509 ms are of another link model)',
    published: 'max hops <= ceil(log_6 N) + 2: 6 (N = 1,000), 8 (N = 10,000); change of mean latency < 2 %',
    tolerance: 'as published',
    run: (seed) => {
      const hopLimit = (nodes: number): number => Math.ceil(ln(nodes) / ln(6)) + 2
      const dHigh12Run = runWaku(1_000, 12, 200, seed)
      const dHigh8Run = runWaku(1_000, 8, 200, seed)
      const large = runWaku(10_000, 12, 12, seed)
      const latencyChange = dHigh8Run.meanMs / dHigh12Run.meanMs - 1
      const hops = Math.max(dHigh12Run.maxHops, dHigh8Run.maxHops)
      const reasons = [
        hops > hopLimit(1_000) ? `${hops} hops among 1,000, more than ${hopLimit(1_000)}` : '',
        large.maxHops > hopLimit(10_000) ? `${large.maxHops} hops among 10,000, more than ${hopLimit(10_000)}` : '',
        Math.abs(latencyChange) >= 0.02 ? `Dhi 8 changes the mean by ${digits(latencyChange * 100)} %` : ''
      ].filter((text) => text !== '')
      return {
        ours:
          `${dHigh12Run.maxHops}, ${dHigh8Run.maxHops} (1,000) and ${large.maxHops} hops (10,000) at most; ` +
          `mean ${digits(dHigh12Run.meanMs)} and ${digits(dHigh8Run.meanMs)} ms (${digits(latencyChange * 100)} %), ` +
          `mean degree ${digits(dHigh12Run.meanDegree)} and ${digits(dHigh8Run.meanDegree)}`,
        pass: reasons.length === 0,
        reason: reasons.join('; ')
      }
    }
  }
]
