/** The metrics by which schedulers are compared. `workload/job-row.ts` computes them from the table of jobs. */
import type { Metric } from './metric.ts'

const WAIT: Metric = {
  kind: 'distribution',
  unit: 'ms',
  better: 'less',
  what: 'Time from submission to the first start, for jobs that arrived in the measured phase and started.'
}
const SLOWDOWN: Metric = {
  kind: 'distribution',
  unit: 'times',
  better: 'less',
  what: 'Time from submission to the end, divided by the duration or by 10 s if that is more, and at least 1. For jobs that arrived in the measured phase and succeeded.'
}
const SHARE: Metric = { kind: 'counter', unit: '1', what: 'Part of the online GPU time that these jobs leased.' }
const BY_SIZE = { label: 'GPUs of the job, rounded up to a power of two' }
const BY_USER = { label: 'user' }

/** The metrics that have a value for each job size or user. */
export const GROUPED_METRICS: Readonly<Record<string, Metric>> = {
  utilization_by_size: { ...SHARE, ...BY_SIZE },
  utilization_by_user: { ...SHARE, ...BY_USER },
  job_wait_by_size: { ...WAIT, ...BY_SIZE },
  job_wait_by_user: { ...WAIT, ...BY_USER },
  job_slowdown_by_size: { ...SLOWDOWN, ...BY_SIZE },
  job_slowdown_by_user: { ...SLOWDOWN, ...BY_USER }
}

export const SCHEDULING_METRICS: Readonly<Record<string, Metric>> = {
  gpu_online_ms: {
    kind: 'counter',
    unit: 'GPU ms',
    what: 'GPU time of the providers that were online, and did not hang.'
  },
  gpu_leased_ms: { kind: 'counter', unit: 'GPU ms', what: 'Their GPU time under leases.' },
  utilization: {
    kind: 'ratio',
    unit: '1',
    better: 'more',
    what: 'Part of the online GPU time that was leased.',
    over: ['gpu_leased_ms'],
    under: ['gpu_online_ms']
  },
  job_wait: WAIT,
  job_slowdown: SLOWDOWN,
  jobs_unstarted: {
    kind: 'counter',
    unit: 'jobs',
    better: 'less',
    what: 'Jobs that arrived in the measured phase and never started. They are missing from job_wait.'
  },
  ...GROUPED_METRICS
}
