/** A lab's machines and jobs. All times are in hours. */
import { createRng, type Rng } from '../../../protocol/rng.ts'

export interface LabJob {
  user: number
  submittedAt: number
  nodes: number
  /** On each node. */
  gpus: number
  hours: number
  limitHours: number
}

export interface StartedJob extends LabJob {
  startedAt: number
}

export interface Workload {
  /** The GPUs of each machine. */
  machines: readonly number[]
  /** In the order of submission. */
  jobs: readonly LabJob[]
  /** The users who queue only a few of their jobs at a time, as a study does. The wait of the others counts too. */
  sweepUsers: readonly number[]
  /** Nothing before this time is measured. */
  warmUpHours: number
  hours: number
  /** Whether the run stops after `hours`. Otherwise it continues until every job has started. */
  isEndless: boolean
}

export const DEFAULT_LIMIT_HOURS = 24
export const SWEEP_USER = 0
/** How long the jobs of each heavy user take. */
export const HEAVY_JOB_HOURS = [16, 4, 1]

const MACHINES = [4, 4, 4, 4, 2, 2, 2, 2, 1, 1]
const USERS = 8
const WARM_UP_HOURS = 48
const SWEEP_JOBS = 25
/** This fraction of submissions puts 40 % of the one-GPU jobs into sweeps. */
const SWEEP_CHANCE = 0.0185
/** More than the lab can run while heavy users are measured. */
const BACKLOG_GPU_HOURS = 3_000

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

/**
 * Two weeks of eight users. 80 % of the jobs use one GPU, 8 % two, 8 % four, and 4 % four on each of two machines.
 * Durations are lognormal with a median of 1.5 h, after the Philly trace. Half of the jobs state a limit of one to
 * three times their duration.
 * @param load the submitted GPU-hours, as a fraction of the capacity
 */
export function mixedWorkload(seed: number, load: number): Workload {
  const rng = createRng(seed)
  const hours = 14 * 24
  const jobs: LabJob[] = []
  for (let gpuHours = 0; gpuHours < load * sum(MACHINES) * hours; ) {
    const submission = drawSubmission(rng, uniform(rng) * hours)
    jobs.push(...submission)
    gpuHours += sum(submission.map((job) => job.nodes * job.gpus * job.hours))
  }
  jobs.sort((a, b) => a.submittedAt - b.submittedAt)
  return { machines: MACHINES, jobs, sweepUsers: [SWEEP_USER], warmUpHours: WARM_UP_HOURS, hours, isEndless: false }
}

/** Four days of three users, each of whom could fill the lab with one-GPU jobs. */
export function heavyWorkload(seed: number): Workload {
  const rng = createRng(seed)
  const jobs = HEAVY_JOB_HOURS.flatMap((typicalHours, user) =>
    Array.from({ length: Math.ceil(BACKLOG_GPU_HOURS / typicalHours) }, () => ({
      user,
      submittedAt: 0,
      nodes: 1,
      gpus: 1,
      ...drawTimes(rng, typicalHours, Infinity)
    }))
  )
  const sweepUsers = [...HEAVY_JOB_HOURS.keys()]
  return { machines: MACHINES, jobs, sweepUsers, warmUpHours: WARM_UP_HOURS, hours: 4 * 24, isEndless: true }
}

/** One job, or a sweep of similar ones. */
function drawSubmission(rng: Rng, submittedAt: number): LabJob[] {
  const typicalHours = 1.5 * Math.exp(2.3 * normal(rng))
  const size = drawSize(rng)
  const limitFactor = uniform(rng) < 0.5 ? 1 + 2 * uniform(rng) : Infinity
  if (uniform(rng) >= SWEEP_CHANCE)
    return [{ user: 1 + rng.below(USERS - 1), submittedAt, ...size, ...drawTimes(rng, typicalHours, limitFactor) }]
  return Array.from({ length: SWEEP_JOBS }, (_, index) => ({
    user: SWEEP_USER,
    submittedAt: submittedAt + index / 200,
    nodes: 1,
    gpus: 1,
    ...drawTimes(rng, typicalHours, limitFactor)
  }))
}

/** Of 100 jobs, 68 are outside sweeps. */
function drawSize(rng: Rng): Pick<LabJob, 'nodes' | 'gpus'> {
  const percentile = uniform(rng) * 68
  if (percentile < 48) return { nodes: 1, gpus: 1 }
  if (percentile < 56) return { nodes: 1, gpus: 2 }
  return { nodes: percentile < 64 ? 1 : 2, gpus: 4 }
}

/** Every job ends within its limit. */
function drawTimes(rng: Rng, typicalHours: number, limitFactor: number): Pick<LabJob, 'hours' | 'limitHours'> {
  const hours = Math.min(DEFAULT_LIMIT_HOURS - 1, Math.max(0.03, typicalHours * (0.8 + 0.4 * uniform(rng))))
  return { hours, limitHours: Math.min(DEFAULT_LIMIT_HOURS, hours * limitFactor + 0.25) }
}

function uniform(rng: Rng): number {
  return (rng.uint32() + 0.5) / 2 ** 32
}

function normal(rng: Rng): number {
  return Math.sqrt(-2 * Math.log(uniform(rng))) * Math.cos(2 * Math.PI * uniform(rng))
}
