/** What is measured in a lab's runs. */
import { mean } from '../../../testnet/sim/math/statistics.ts'
import { type LabJob, type StartedJob, sum, SWEEP_USER, type Workload } from './workload.ts'

/** The kinds of jobs whose waits are compared. */
export const JOB_KINDS: Readonly<Record<string, (job: LabJob) => boolean>> = {
  single: ({ gpus, user }) => gpus === 1 && user !== SWEEP_USER,
  sweep: ({ user }) => user === SWEEP_USER,
  four_gpus: ({ gpus, nodes }) => gpus === 4 && nodes === 1,
  largest: ({ nodes }) => nodes > 1,
  all: () => true
}

/** The part of the lab's GPU time after the warm-up that these jobs used. */
export function utilizationPct({ machines, warmUpHours, hours }: Workload, jobs: readonly StartedJob[]): number {
  const gpuHours = jobs.map((job) => {
    const measuredHours = Math.min(hours, job.startedAt + job.hours) - Math.max(warmUpHours, job.startedAt)
    return job.nodes * job.gpus * Math.max(0, measuredHours)
  })
  return (100 * sum(gpuHours)) / (sum(machines) * (hours - warmUpHours))
}

/** Of the jobs that were submitted after the warm-up. */
export function meanWaitHours({ warmUpHours }: Workload, jobs: readonly StartedJob[]): number {
  return mean(jobs.filter((job) => job.submittedAt >= warmUpHours).map((job) => job.startedAt - job.submittedAt))
}

/**
 * The ratio of two means, linearized for each pair of runs (the delta method). The values' mean is that ratio, and
 * their t interval is its interval. A mean of plain ratios would be dominated by seeds in which hardly anybody waits.
 */
export function linearizedRatios(values: readonly number[], baselines: readonly number[]): number[] {
  const ratio = mean(values) / mean(baselines)
  return values.map((value, index) => ratio + (value - ratio * (baselines[index] as number)) / mean(baselines))
}
