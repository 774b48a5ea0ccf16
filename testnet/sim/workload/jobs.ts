/** Generates the jobs of a workload: their arrival times, node counts, durations and checkpointing. */
import { hash } from 'node:crypto'
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import { jobIdOf } from '../../../protocol/job-id.ts'
import type { JobSpec } from '../../../protocol/job-spec.ts'
import { type JobId, type PeerId, PLAIN_PROGRAM } from '../../../protocol/messages/messages.ts'
import { exp } from '../../../protocol/math.ts'
import type { Stream } from '../math/random.ts'
import type { ExchangeSpec, WorkloadSpec, TracedJob } from '../scenario/scenario.ts'
import { withExchange } from './exchange.ts'
import { DEFAULT_TERM_MS } from '../../../protocol/limits.ts'
import { withTotalGpus } from '../../../protocol/fit/total.ts'

/** The type of `Scenario.workload.jobs`. */
export type JobsSpec = NonNullable<WorkloadSpec['jobs']>

/**
 * The defaults for jobs that a workload module submits: one node, ten minutes, no checkpoints. `everyMs` is 0, so no
 * jobs arrive automatically.
 */
export const DEFAULT_JOBS_SPEC: Readonly<JobsSpec> = Object.freeze<JobsSpec>({
  everyMs: 0,
  nodes: { least: 1, most: 1 },
  durationMs: { meanMs: 600_000, shape: 'constant' },
  minNodesPart: 0,
  checkpointEveryMs: 0,
  checkpointMs: 0,
  restoreMs: 0
})

/** The behavior of a job's simulated program. Only the sandbox model sees it, not the state machines. */
export interface JobPlan extends Partial<Pick<TracedJob, 'id' | 'user' | 'limitMs'>> {
  /** The job's zero-based index in order of arrival. */
  number: number
  /** Number of members that the job needs. */
  nodes: number
  /** The GPUs of each member. */
  gpus: number
  /** Set if `gpus` is a total, which any number of members may provide. `nodes` is then 1. */
  isTotal?: true
  /** The accepted GPU models. Absent: any. */
  models?: string[]
  /** How long the job waits for busy providers. */
  waitMs: number
  /** The minimum number of members needed to continue. 0 means that losing any member ends the job. */
  minNodes: number
  /** The running time without checkpoints, failures and restarts, at speed 1. */
  durationMs: number
  /** Running time between two checkpoints; 0 for no checkpoints. */
  checkpointEveryMs: number
  /** Time that a checkpoint takes. */
  checkpointMs: number
  /** The time to restore the last checkpoint after losing a member. */
  restoreMs: number
  /** The program's family and its lowest speed. Absent if all programs are equally fast everywhere. */
  program?: { family: number; slowest: number }
  /** The data that the members exchange, and the maximum duration of one exchange. Absent if they exchange nothing. */
  exchange?: ExchangeSpec & { longestMs: number }
}

/**
 * Standard deviation of the logarithm of `lognormal` durations. With it, one job in ten takes more than 3.6 times the
 * median.
 */
const LOG_SIGMA = 1
/** A job's lease term is this multiple of its duration, so that it can finish in time even after a few restarts. */
const TERM_MULTIPLIER = 6
const MIN_TERM_MS = 3_600_000
/** The longest term that simulated providers accept. */
export const MAX_TERM_MS = 90 * 86_400_000
/** How long a job waits while all suitable providers are busy. */
const WAIT_MS = 1_800_000
const ARCHIVE_BYTES = 100_000

/**
 * The times at which jobs are submitted, in ascending order. They come from a trace, or from a Poisson process with the
 * mean interval `everyMs`.
 */
export function* arrivals({ everyMs, atMs, trace }: JobsSpec, stream: Stream): Generator<number> {
  for (const job of trace?.jobs ?? []) yield job.atMs
  if (atMs !== undefined) {
    yield* atMs.toSorted((a, b) => a - b)
    return
  }
  if (!(everyMs > 0)) return
  for (let at = 0; ; ) {
    at += everyMs * stream.exponential()
    yield Math.round(at)
  }
}

/**
 * Generates a random plan for one job.
 * @param overrides values set by a trace or a workload module
 */
export function drawPlan(spec: JobsSpec, number: number, stream: Stream, overrides: Partial<TracedJob> = {}): JobPlan {
  const { least, most } = spec.nodes
  const drawnNodes = least + stream.below(most - least + 1)
  const nodes = Math.max(1, overrides.nodes ?? drawnNodes)
  const durationMs = Math.max(1, Math.round(overrides.durationMs ?? drawDuration(spec, stream)))
  const { checkpointEveryMs, checkpointMs, restoreMs, waitMs = WAIT_MS } = spec
  const { id, user, limitMs, gpus = spec.gpus ?? 1 } = overrides
  const minNodes = Math.min(nodes, Math.ceil(spec.minNodesPart * nodes))
  const plan = { number, nodes, gpus, waitMs, minNodes, durationMs, checkpointEveryMs, checkpointMs, restoreMs }
  if (spec.totalGpus !== undefined) return { ...plan, gpus: spec.totalGpus, isTotal: true }
  return id === undefined ? plan : { ...plan, id, user, limitMs }
}

/**
 * The specification that the requester submits. With a time limit, that is all that a scheduler knows of its duration.
 * @param family the program family under which requesters learn speeds; empty to disable learning
 */
export function specOf(plan: JobPlan, family = '', usesRay = true): JobSpec {
  const { nodes, minNodes, gpus, models = [], durationMs, limitMs, waitMs } = plan
  const needs = {
    ...PLAIN_PROGRAM,
    nodes,
    gpus: gpus === 0 ? undefined : { models, minMemoryGb: 0, maxMemoryGb: 0, count: gpus },
    cpus: 1,
    memoryMib: 512,
    region: '',
    maxPriceMicroPerGpuHour: 0,
    acceptClaimed: false,
    archiveBytes: ARCHIVE_BYTES,
    durationMs: limitMs === undefined ? durationMs : 0,
    termMs: Math.min(MAX_TERM_MS, limitMs ?? ampleTermMs(plan)),
    ray: usesRay ? '' : NO_RAY,
    python: '',
    minNodes,
    ...(family === '' ? {} : { family })
  }
  return {
    name: `job ${plan.number}`,
    needs: plan.isTotal ? withTotalGpus(needs, gpus) : needs,
    command: ['python', 'train.py'],
    archive: { sha256: 'a'.repeat(64), sizeBytes: ARCHIVE_BYTES },
    waitMs,
    dryRun: false,
    confirm: false,
    outlastsSilence: true,
    prices: []
  }
}

/** The term of a job without a time limit: enough on the slowest provider, and at least a real node's default. */
function ampleTermMs({ durationMs, exchange, program }: JobPlan): number {
  const computeSpeed = program?.slowest ?? 1
  const slowest =
    exchange === undefined ? computeSpeed : withExchange(computeSpeed, exchange.everyMs, exchange.longestMs)
  return Math.max(DEFAULT_TERM_MS, MIN_TERM_MS + Math.ceil(TERM_MULTIPLIER * (durationMs / slowest)))
}

/** Derives the job id and trace id from the requester and the job's number. */
export function jobIdentifiers(requester: PeerId, number: number): { job: JobId; trace: string } {
  const trace = String(number)
  return { job: jobIdOf((data) => hash('sha256', data, 'buffer'), requester, trace), trace }
}

function drawDuration({ durationMs: { meanMs, shape } }: JobsSpec, stream: Stream): number {
  if (shape === 'constant') return meanMs
  if (shape === 'exponential') return meanMs * stream.exponential()
  return meanMs * exp(LOG_SIGMA * stream.normal() - (LOG_SIGMA * LOG_SIGMA) / 2)
}
