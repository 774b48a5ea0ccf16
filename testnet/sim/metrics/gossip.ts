/** Metrics of the GossipSub model. */
import type { Metric } from './metric.ts'

/** The gossip entries of `METRICS`. In a ratio, `over` is the numerator and `under` the denominator. */
export const GOSSIP_METRICS = {
  gossip_published: { kind: 'counter', unit: 'messages', what: 'Messages published.' },
  gossip_expected: {
    kind: 'counter',
    unit: 'deliveries',
    what: 'Deliveries that should happen: one for each honest subscriber that is online from the publication to the end of its measurement.'
  },
  gossip_delivered: { kind: 'counter', unit: 'deliveries', what: 'Expected deliveries that happened.' },
  gossip_delivery: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the expected deliveries that happened.',
    over: ['gossip_delivered'],
    under: ['gossip_expected']
  },
  gossip_latency: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the publication of a message to its first copy at a node, with one value for each node that was online from the publication on.'
  },
  gossip_latency_last: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the publication of a message until all expected nodes that received it had it, with one value for each message.'
  },
  gossip_hops: {
    kind: 'distribution',
    unit: 'hops',
    better: 'less',
    what: 'Hops of the first copy that a node received.'
  },
  gossip_reach: {
    kind: 'distribution',
    unit: '1',
    better: 'more',
    what: 'Part of the expected deliveries of one message that happened.'
  },
  gossip_copies: {
    kind: 'counter',
    unit: 'messages',
    what: 'Copies of messages that arrived, including the first ones.'
  },
  gossip_duplicates: {
    kind: 'counter',
    unit: 'messages',
    better: 'less',
    what: 'Copies that arrived at a node that already had the message.'
  },
  gossip_duplicate_rate: {
    kind: 'ratio',
    unit: 'copies',
    better: 'less',
    what: 'Duplicate copies for each delivery.',
    over: ['gossip_duplicates'],
    under: ['gossip_delivered']
  },
  gossip_control_bytes: {
    kind: 'counter',
    unit: 'bytes',
    better: 'less',
    what: 'Bytes of IHAVE, IWANT, IDONTWANT, GRAFT and PRUNE.'
  },
  gossip_iwants: { kind: 'counter', unit: 'messages', what: 'Messages that were requested after an IHAVE.' },
  mesh_degree: { kind: 'distribution', unit: 'peers', what: 'Number of peers in the mesh of an online node.' },
  mesh_degree_mean: { kind: 'series', unit: 'peers', what: 'Mean number of peers in the meshes of online nodes.' },
  mesh_adversarial: {
    kind: 'distribution',
    unit: '1',
    better: 'less',
    what: "Part of an honest node's mesh that is adversarial."
  },
  remesh_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from when a mesh has fewer than Dlo peers until it has Dlo again.'
  }
} as const satisfies Record<string, Metric>
