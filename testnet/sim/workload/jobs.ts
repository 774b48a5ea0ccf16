/**
 * The jobs of a workload: when they are submitted, how many nodes they need, how long they run, and how they save their
 * work.
 */
import { hash } from 'node:crypto'
import { jobIdOf } from '../../../protocol/job-id.ts'
import type { JobSpec } from '../../../protocol/job-spec.ts'
import { type JobId, type PeerId, PLAIN_PROGRAM } from '../../../protocol/messages/messages.ts'
import { exp } from '../../../protocol/math.ts'
import type { Stream } from '../math/random.ts'
import type { ExchangeSpec, WorkloadSpec } from '../scenario/scenario.ts'
import { withExchange } from './exchange.ts'

/** The type of `Scenario.workload.jobs`. */
export type JobsSpec = NonNullable<WorkloadSpec['jobs']>

/**
 * Jobs on one node for ten minutes, without checkpoints. They are the default for workload modules, so none are
 * submitted by themselves.
 */
export const PLAIN_JOBS: Readonly<JobsSpec> = Object.freeze<JobsSpec>({
  everyMs: 0,
  nodes: { least: 1, most: 1 },
  durationMs: { meanMs: 600_000, shape: 'constant' },
  minNodesPart: 0,
  checkpointEveryMs: 0,
  checkpointMs: 0,
  restoreMs: 0
})

/** How the program of a job behaves. The sandbox acts accordingly, and the state machines do not know it. */
export interface JobPlan {
  /** Number of the job, from 0 on in the order of arrival. */
  number: number
  /** Number of members that the job needs. */
  nodes: number
  /** Fewest members with which it goes on; 0: it ends when it loses one. */
  minNodes: number
  /** Running time without checkpoints, losses and restarts. If programs differ in speed, it is that at speed 1. */
  durationMs: number
  /** Running time between two checkpoints; 0 for no checkpoints. */
  checkpointEveryMs: number
  /** Time that a checkpoint takes. */
  checkpointMs: number
  /** Time to restore the last checkpoint after a loss. */
  restoreMs: number
  /** The program's family and its lowest speed. Absent if all programs are equally fast everywhere. */
  program?: { family: number; slowest: number }
  /** What its members exchange, and how long that takes at most. Absent if they exchange nothing. */
  exchange?: ExchangeSpec & { longestMs: number }
}

/**
 * Standard deviation of the logarithm of `lognormal` durations. With it, one job in ten takes more than 3.6 times the
 * median.
 */
const LOG_SIGMA = 1
/** The term of a job is this many times its duration, so that it can end in time even after a few restarts. */
const TERM_PARTS = 6
const LEAST_TERM_MS = 3_600_000
/** The longest term that simulated providers accept. */
export const MAX_TERM_MS = 90 * 86_400_000
/** How long a job waits while all suitable providers are busy. */
const WAIT_MS = 1_800_000
const ARCHIVE_BYTES = 100_000

/**
 * The times at which jobs are submitted, in ascending order. They come from a trace, or from a Poisson process with the
 * mean interval `everyMs`.
 */
export function* arrivals({ everyMs, atMs }: JobsSpec, stream: Stream): Generator<number> {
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

/** Draws the plan of one job. @param own what a workload module sets for it */
export function drawPlan(
  spec: JobsSpec,
  number: number,
  stream: Stream,
  own: { nodes?: number; durationMs?: number } = {}
): JobPlan {
  const { least, most } = spec.nodes
  const drawn = least + stream.below(most - least + 1)
  const nodes = Math.max(1, own.nodes ?? drawn)
  const durationMs = Math.max(1, Math.round(own.durationMs ?? duration(spec, stream)))
  const { checkpointEveryMs, checkpointMs, restoreMs } = spec
  const minNodes = Math.min(nodes, Math.ceil(spec.minNodesPart * nodes))
  return { number, nodes, minNodes, durationMs, checkpointEveryMs, checkpointMs, restoreMs }
}

/**
 * The specification that the requester submits.
 * @param models accepted GPUs; empty for any
 * @param gpus GPUs for each member; with 0, providers without GPUs fit too
 * @param family what requesters learn speeds by; empty if they do not
 */
export function specOf(plan: JobPlan, models: string[], gpus = 1, family = ''): JobSpec {
  const { nodes, minNodes, durationMs, exchange } = plan
  const alone = plan.program?.slowest ?? 1
  const slowest = exchange === undefined ? alone : withExchange(alone, exchange.everyMs, exchange.longestMs)
  const longestMs = durationMs / slowest
  return {
    name: `job ${plan.number}`,
    needs: {
      ...PLAIN_PROGRAM,
      nodes,
      gpus: gpus === 0 ? undefined : { models, minMemoryGb: 0, maxMemoryGb: 0, count: gpus },
      cpus: 1,
      memoryMib: 512,
      region: '',
      maxPriceMicroPerGpuHour: 0,
      acceptClaimed: false,
      archiveBytes: ARCHIVE_BYTES,
      durationMs,
      termMs: Math.min(MAX_TERM_MS, LEAST_TERM_MS + Math.ceil(TERM_PARTS * longestMs)),
      ray: '',
      python: '',
      minNodes,
      ...(family === '' ? {} : { family })
    },
    command: ['python', 'train.py'],
    archive: { sha256: 'a'.repeat(64), sizeBytes: ARCHIVE_BYTES },
    waitMs: WAIT_MS,
    dryRun: false,
    confirm: false
  }
}

/** The id and trace of a requester's job, from its number. */
export function named(requester: PeerId, number: number): { job: JobId; trace: string } {
  const trace = String(number)
  return { job: jobIdOf((data) => hash('sha256', data, 'buffer'), requester, trace), trace }
}

function duration({ durationMs: { meanMs, shape } }: JobsSpec, stream: Stream): number {
  if (shape === 'constant') return meanMs
  if (shape === 'exponential') return meanMs * stream.exponential()
  return meanMs * exp(LOG_SIGMA * stream.normal() - (LOG_SIGMA * LOG_SIGMA) / 2)
}
