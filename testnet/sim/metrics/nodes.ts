/** Node and network metrics that are independent of the simulated protocol. `World` records them. */
import type { Metric } from './metric.ts'

/** The node and network entries of `METRICS`. In a ratio, `over` is the numerator and `under` the denominator. */
export const NODE_METRICS = {
  nodes_online: { kind: 'series', unit: 'nodes', label: 'class', what: 'Nodes that are online, in all and by class.' },
  node_arrivals: { kind: 'counter', unit: 'nodes', what: 'Sessions that began.' },
  node_leaves: { kind: 'counter', unit: 'nodes', what: 'Sessions that ended in an orderly way.' },
  node_crashes: { kind: 'counter', unit: 'nodes', what: 'Sessions that ended by a crash.' },
  node_hangs: { kind: 'counter', unit: 'nodes', what: 'Nodes that stopped answering but kept their connections.' },
  node_resumes: { kind: 'counter', unit: 'nodes', what: 'Nodes that answer again after a hang.' },
  messages_sent: { kind: 'counter', unit: 'messages', label: 'traffic', what: 'Messages that nodes sent.' },
  messages_lost: {
    kind: 'counter',
    unit: 'messages',
    what: 'Messages that were lost on the way: by chance, by a partition, or because no relay was online.'
  },
  message_loss: {
    kind: 'ratio',
    unit: '1',
    what: 'Part of all messages that were lost.',
    over: ['messages_lost'],
    under: ['messages_sent']
  },
  bytes_sent: {
    kind: 'distribution',
    unit: 'bytes',
    label: 'traffic',
    better: 'less',
    what: 'Bytes that one node sent, in all and by class of traffic (dht, gossip, control, data).'
  },
  wire_bytes_sent: {
    kind: 'distribution',
    unit: 'bytes',
    better: 'less',
    what: "An estimate of the bytes that left one node's network interface, with headers, ACKs, stream negotiation, pings and keep-alives. Only in scenarios with jobs."
  },
  bytes_received: {
    kind: 'distribution',
    unit: 'bytes',
    label: 'traffic',
    better: 'less',
    what: 'Bytes that were sent to one node and not lost on the way.'
  },
  bytes_relayed: {
    kind: 'distribution',
    unit: 'bytes',
    better: 'less',
    what: 'Bytes that one node relayed for nodes that cannot be dialled.'
  },
  relay_wait: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'How long a message took at a relay, which passes on only so many bytes a second.'
  }
} as const satisfies Record<string, Metric>
