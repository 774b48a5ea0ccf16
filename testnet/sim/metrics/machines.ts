/**
 * The simulator's metrics of Swarm's protocol state machines: offers, jobs, failure detection, partitions and rewards.
 */
import type { Metric } from './metric.ts'

/**
 * The job and lease entries of `METRICS`. In a ratio, `over` is the numerator and `under` the denominator. A gang is
 * the group of providers that runs one job.
 */
export const MACHINE_METRICS = {
  offers: { kind: 'counter', unit: 'jobs', what: 'Submitted jobs.' },
  offers_matched: {
    kind: 'counter',
    unit: 'jobs',
    what: 'Submitted jobs whose gang was complete at least once.'
  },
  match_rate: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the submitted jobs that found a gang.',
    over: ['offers_matched'],
    under: ['offers']
  },
  match_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the submission of a job until all members of its gang have leases.'
  },
  start_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the submission of a job until its program first started.'
  },
  discovery_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Duration of a search for providers in the DHT.'
  },
  provider_dials: { kind: 'counter', unit: 'messages', what: 'Providers that were asked directly for a bid.' },
  stale_dials: {
    kind: 'counter',
    unit: 'messages',
    better: 'less',
    what: 'Providers that were asked directly and were offline.'
  },
  stale_dial_rate: {
    kind: 'ratio',
    unit: '1',
    better: 'less',
    what: 'Part of the directly asked providers that was offline.',
    over: ['stale_dials'],
    under: ['provider_dials']
  },
  member_pairs: {
    kind: 'counter',
    unit: 'pairs',
    what: 'Pairs of members of a job that opened a tunnel between them, if some nodes are behind routers.'
  },
  member_pairs_direct: { kind: 'counter', unit: 'pairs', what: 'Such pairs that reached each other directly.' },
  member_pairs_relayed: { kind: 'counter', unit: 'pairs', what: 'Such pairs that reached each other over a relay.' },
  member_pairs_apart: {
    kind: 'counter',
    unit: 'pairs',
    better: 'less',
    what: 'Such pairs that did not reach each other, so that the attempt ended.'
  },
  direct_rate: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the pairs of members that reached each other directly.',
    over: ['member_pairs_direct'],
    under: ['member_pairs']
  },
  relayed_rate: {
    kind: 'ratio',
    unit: '1',
    better: 'less',
    what: 'Part of the pairs of members that reached each other over a relay.',
    over: ['member_pairs_relayed'],
    under: ['member_pairs']
  },
  apart_rate: {
    kind: 'ratio',
    unit: '1',
    better: 'less',
    what: 'Part of the pairs of members that did not reach each other.',
    over: ['member_pairs_apart'],
    under: ['member_pairs']
  },
  market_bytes: {
    kind: 'counter',
    unit: 'bytes',
    better: 'less',
    what: 'Bytes of offers, bids, refusals, awards, grants, commits and leases. An offer by gossip counts once; its copies are part of the gossip traffic.'
  },
  market_bytes_per_job: {
    kind: 'ratio',
    unit: 'bytes',
    better: 'less',
    what: 'Bytes of offers, bids, refusals, awards, grants, commits and leases for each submitted job.',
    over: ['market_bytes'],
    under: ['offers']
  },
  assignments: { kind: 'counter', unit: 'leases', what: 'Granted leases.' },
  double_assignments: {
    kind: 'counter',
    unit: 'leases',
    better: 'less',
    what: 'Leases of GPUs that were already leased.'
  },
  double_assignment_rate: {
    kind: 'ratio',
    unit: '1',
    better: 'less',
    what: 'Part of the leases that were of GPUs already leased.',
    over: ['double_assignments'],
    under: ['assignments']
  },
  jobs_ended: { kind: 'counter', unit: 'jobs', what: 'Jobs that ended, successfully or not.' },
  jobs_completed: {
    kind: 'counter',
    unit: 'jobs',
    better: 'more',
    what: 'Jobs whose program succeeded and whose result was accepted.'
  },
  job_completion: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the ended jobs that succeeded.',
    over: ['jobs_completed'],
    under: ['jobs_ended']
  },
  job_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the submission of a job to its accepted result.'
  },
  job_restarts: { kind: 'distribution', unit: 'restarts', better: 'less', what: 'Attempts of a job after the first.' },
  work_useful_ms: {
    kind: 'counter',
    unit: 'node ms',
    what: 'Time that members spent on work that counted for a result, or still may.'
  },
  work_wasted_ms: {
    kind: 'counter',
    unit: 'node ms',
    better: 'less',
    what: 'Time that members spent on work that was lost or given up.'
  },
  work_overhead_ms: {
    kind: 'counter',
    unit: 'node ms',
    better: 'less',
    what: 'Time that members spent under leases without working: preparation, checkpoints, restoring, and waiting for others.'
  },
  goodput: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the time under leases that was useful work (the effective training time ratio).',
    over: ['work_useful_ms'],
    under: ['work_useful_ms', 'work_wasted_ms', 'work_overhead_ms']
  },
  wasted_work: {
    kind: 'ratio',
    unit: '1',
    better: 'less',
    what: 'Part of the time under leases that was lost work.',
    over: ['work_wasted_ms'],
    under: ['work_useful_ms', 'work_wasted_ms', 'work_overhead_ms']
  },
  checkpoints: { kind: 'counter', unit: 'checkpoints', what: 'Written checkpoints.' },
  checkpoints_lost: {
    kind: 'counter',
    unit: 'checkpoints',
    better: 'less',
    what: 'Checkpoints that were needed and that no online node had.'
  },
  lease_expiries: { kind: 'counter', unit: 'leases', what: 'Leases that expired without renewal.' },
  lease_expiries_false: {
    kind: 'counter',
    unit: 'leases',
    better: 'less',
    what: 'Leases that expired although both sides were online and could reach each other.'
  },
  suspicions: { kind: 'counter', unit: 'suspicions', what: 'How often a node gave up another because of its silence.' },
  suspicions_false: {
    kind: 'counter',
    unit: 'suspicions',
    better: 'less',
    what: 'How often a node gave up another that was online and could be reached.'
  },
  false_positive_rate: {
    kind: 'ratio',
    unit: '1',
    better: 'less',
    what: 'Part of the suspicions that were wrong.',
    over: ['suspicions_false'],
    under: ['suspicions']
  },
  detection_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from a crash or hang to the first correct suspicion.'
  },
  restart_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the failure that ended an attempt until the program runs again.'
  },
  partition_detection_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the beginning of a partition to the first suspicion across it.'
  },
  healing_time: {
    kind: 'distribution',
    unit: 'ms',
    better: 'less',
    what: 'Time from the end of a partition until a message that was published afterwards has reached all subscribers on both sides.'
  },
  divergent_assignments: {
    kind: 'counter',
    unit: 'jobs',
    better: 'less',
    what: 'How often an attempt of a job began while the one before still worked, as on two sides of a partition.'
  },
  gpu_price: {
    kind: 'series',
    unit: 'credits',
    what: 'Mean price of a GPU hour of the providers that have just changed theirs, if prices move.'
  },
  providers_left: {
    kind: 'counter',
    unit: 'providers',
    better: 'less',
    what: 'Providers that stopped offering GPUs because they earned too little.'
  },
  reward_micro: {
    kind: 'distribution',
    unit: 'micro-credits',
    what: 'Earnings of one provider from the receipts that it issued in the measured phase. A receipt has the whole amount of its lease.'
  },
  reward_fairness: {
    kind: 'fairness',
    unit: '1',
    better: 'more',
    what: "Jain's index of the providers' earnings: 1 if all earned the same.",
    over: ['reward_micro']
  }
} as const satisfies Record<string, Metric>
