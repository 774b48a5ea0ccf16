/**
 * Metrics of the Kademlia model. A lookup's depth, rounds and requests are three different numbers, which papers often
 * confuse.
 */
import type { Metric } from './metric.ts'

/** The DHT entries of `METRICS`. In a ratio, `over` is the numerator and `under` the denominator. */
export const DHT_METRICS = {
  lookups: {
    kind: 'counter',
    unit: 'look-ups',
    what: 'Look-ups that ended, whether they found anything or not. Look-ups of nodes that went offline meanwhile are not counted.'
  },
  lookups_complete: {
    kind: 'counter',
    unit: 'look-ups',
    what: 'Look-ups that ended within their time limit and found at least one node.'
  },
  lookups_exact: {
    kind: 'counter',
    unit: 'look-ups',
    what: 'Look-ups that found the online node closest to the target.'
  },
  lookup_success: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the look-ups that ended within their time limit and found at least one node. For whether it was the right one, see lookup_exactness.',
    over: ['lookups_complete'],
    under: ['lookups']
  },
  lookup_exactness: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the look-ups that found the closest online node.',
    over: ['lookups_exact'],
    under: ['lookups']
  },
  lookup_depth: {
    kind: 'distribution',
    unit: 'hops',
    better: 'less',
    what: 'Length of the longest chain of answers that led to a node of the result.'
  },
  lookup_rounds: {
    kind: 'distribution',
    unit: 'rounds',
    better: 'less',
    what: 'Rounds of alpha requests in a look-up.'
  },
  lookup_rpcs: { kind: 'distribution', unit: 'requests', better: 'less', what: 'Requests in a look-up.' },
  lookup_timeouts: {
    kind: 'distribution',
    unit: 'requests',
    better: 'less',
    what: 'Requests in a look-up that got no answer.'
  },
  lookup_latency: { kind: 'distribution', unit: 'ms', better: 'less', what: 'Time that a look-up took.' },
  lookup_recall: {
    kind: 'distribution',
    unit: '1',
    better: 'more',
    what: 'Part of the k closest online nodes that a look-up found.'
  },
  lookup_first_hop: {
    kind: 'distribution',
    unit: 'hops',
    better: 'less',
    what: 'Length of the chain of answers that led to the closest node of the result.'
  },
  table_entries: { kind: 'distribution', unit: 'entries', what: 'Entries in the routing table of an online node.' },
  table_stale: {
    kind: 'distribution',
    unit: '1',
    label: 'bucket',
    better: 'less',
    what: 'Part of the entries of a routing table that is offline, in all and by bucket.'
  },
  table_bucket_fill: {
    kind: 'distribution',
    unit: 'entries',
    label: 'bucket',
    what: 'Entries in a bucket of an online node.'
  },
  table_closest_known: {
    kind: 'distribution',
    unit: 'nodes',
    better: 'more',
    what: 'How many of its k closest online nodes a node has in its routing table.'
  },
  records_published: {
    kind: 'counter',
    unit: 'records',
    what: 'Finished publications of records, including repeated ones.'
  },
  record_holders: {
    kind: 'distribution',
    unit: 'nodes',
    better: 'more',
    what: 'Nodes that stored a record when it was published.'
  },
  record_publish_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the beginning of a publication to its last answer.'
  },
  record_holders_active: {
    kind: 'series',
    unit: 'nodes',
    better: 'more',
    what: 'First holders of a record that are online, as a mean over all records.'
  },
  record_holders_keeping: {
    kind: 'series',
    unit: 'nodes',
    better: 'more',
    what: 'Online nodes that hold a valid copy of a record, as a mean over all records.'
  },
  record_in_degree: {
    kind: 'series',
    unit: 'nodes',
    better: 'more',
    what: 'First holders of a record that are still among the k closest online nodes, as a mean over all records.'
  },
  record_available: {
    kind: 'series',
    unit: '1',
    better: 'more',
    what: 'Part of the records that at least one online node holds.'
  },
  record_probes: { kind: 'counter', unit: 'look-ups', what: 'Look-ups of records.' },
  record_probes_found: { kind: 'counter', unit: 'look-ups', what: 'Look-ups of records that found a holder.' },
  record_survival: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the look-ups of records that found a holder.',
    over: ['record_probes_found'],
    under: ['record_probes']
  },
  record_first_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the beginning of a look-up of a record to the first answer that has it, also called time to the first provider record.'
  },
  eclipse_probes: {
    kind: 'counter',
    unit: 'look-ups',
    what: 'Look-ups of an attacked target by honest nodes.'
  },
  eclipse_hits: {
    kind: 'counter',
    unit: 'look-ups',
    what: 'Look-ups of an attacked target that found only adversarial nodes.'
  },
  eclipse_probability: {
    kind: 'ratio',
    unit: '1',
    better: 'less',
    what: 'Part of the look-ups of an attacked target that found only adversarial nodes.',
    over: ['eclipse_hits'],
    under: ['eclipse_probes']
  },
  eclipse_share: {
    kind: 'distribution',
    unit: '1',
    better: 'less',
    what: 'Part of the nodes found by such a look-up that is adversarial.'
  }
} as const satisfies Record<string, Metric>
