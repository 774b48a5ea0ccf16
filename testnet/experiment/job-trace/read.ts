/** Reads a job trace and fits its jobs to a scenario. Whatever it leaves out or changes is named in a warning. */
import { UsageError } from '../../../node/app/command/errors.ts'
import { durationMs, type JobTrace, type Scenario, type TracedJob } from '../../sim/scenario/scenario.ts'
import { type ColumnNames, type JobColumns, readColumns } from './columns.ts'
import { type JobValues, type Notation, readValues } from './values.ts'

export interface TraceOptions extends Pick<Scenario, 'population' | 'phases'>, Notation {
  columns: ColumnNames
  /** The GPUs on each node, if the trace does not say. */
  gpus: number
  /** The time in the trace at which the run begins. */
  fromMs: number
  /** Multiplies all times of the trace. */
  scale: number
}

/** Larger arrival times are dates, which count from the first one. */
const MAX_RELATIVE_TIME_MS = 20 * 365 * 86_400_000

/** `sacct` lists the steps of a job below it. */
const SLURM_STEP = /^(.+)\.(?:batch|extern|interactive|\d+)$/

/** @throws UsageError if the trace is invalid, or has no job for this run */
export function readJobTrace(file: string, text: string, options: TraceOptions): JobTrace {
  const table = readColumns(file, text, options.columns)
  const all = readValues(file, table, options)
  const firstMs = all.reduce((first, { atMs = Infinity }) => Math.min(first, atMs), Infinity)
  const originMs = (firstMs > MAX_RELATIVE_TIME_MS ? firstMs : 0) + options.fromMs
  const ids = new Set(all.map(({ id }) => id))
  const leftOut = new Map<string, number>()
  const jobs: TracedJob[] = []
  let roundedUp = 0
  for (const values of all) {
    const job = jobOf(values, originMs, options)
    const isStep = ids.has(SLURM_STEP.exec(job.id)?.[1] ?? '')
    const reason = isStep ? 'steps of other jobs' : whyLeftOut(job, table, options)
    if (reason !== undefined) leftOut.set(reason, (leftOut.get(reason) ?? 0) + 1)
    else jobs.push(job)
    if (reason === undefined && (job.nodes ?? 0) * (job.gpus ?? 0) > (values.gpus ?? Infinity)) roundedUp++
  }
  const reasons = [...leftOut].map(([reason, count]) => `${count} ${reason}`).join(', ')
  if (jobs.length === 0)
    throw new UsageError(
      `${file} has no job for this run${reasons && `: ${reasons}`}${Number.isFinite(firstMs) ? `; its first job arrives at ${(firstMs - originMs + options.fromMs) / 1000} s` : ''}`,
      'choose another part of it with workload.jobs.trace.from, or change the phases or the population'
    )
  const { unused } = table
  const overLimit = jobs.filter(({ durationMs: ranMs = 0, limitMs = Infinity }) => ranMs > limitMs).length
  const warnings = [
    ...table.warnings,
    unused.length > 0 &&
      `the job trace has columns that are not used: ${unused.join(', ')}; workload.jobs.trace.columns can assign them`,
    reasons !== '' && `${jobs.length} of ${all.length} jobs in the trace are used; left out: ${reasons}`,
    roundedUp > 0 &&
      `${roundedUp} jobs get more GPUs than in the trace, since each node of a job has the same whole number`,
    overLimit > 0 &&
      `${overLimit} of ${jobs.length} jobs exceed their time limit in the trace, so they can end as term-over, without a slowdown; to let them finish, set workload.jobs.trace.columns.limit: none`
  ]
  return { jobs: jobs.sort((a, b) => a.atMs - b.atMs), warnings: warnings.filter((each) => each !== false) }
}

function jobOf(values: JobValues, originMs: number, { scale, population }: TraceOptions): TracedJob {
  const scaled = (ms: number | undefined): number | undefined =>
    ms === undefined ? ms : Math.max(1, Math.round(ms * scale))
  const { id, user, gpus, atMs = NaN } = values
  const nodes = values.nodes === undefined ? gpus && fewestNodes(gpus, population) : Math.ceil(values.nodes)
  return {
    id,
    user,
    atMs: Math.round((atMs - originMs) * scale),
    durationMs: scaled(values.durationMs),
    limitMs: scaled(values.limitMs),
    nodes,
    gpus: gpus && Math.ceil(gpus / (nodes ?? 1))
  }
}

/** The fewest providers that can run a job with so many GPUs. If none can, one for each GPU. */
function fewestNodes(gpus: number, population: Scenario['population']): number {
  const counts = population.flatMap(({ gpu }) => (gpu === undefined ? [] : Math.ceil(gpus / gpu.units)))
  return Math.min(Math.ceil(gpus), ...counts.filter((nodes) => providersWith(gpus / nodes, population) >= nodes))
}

/** The number of providers that have at least so many GPUs. */
export function providersWith(gpus: number, population: Scenario['population']): number {
  return population.reduce((sum, { gpu, count }) => sum + ((gpu?.units ?? 0) >= gpus ? count : 0), 0)
}

function whyLeftOut(job: TracedJob, { columns }: JobColumns, options: TraceOptions): string | undefined {
  if (Number.isNaN(job.atMs)) return 'without an arrival time'
  if (job.atMs < 0) return 'before the run'
  if (job.atMs >= durationMs(options)) return 'after the run'
  if (job.durationMs === undefined && (columns.duration ?? columns.end) !== undefined) return 'without a duration'
  if (!job.gpus && columns.gpus !== undefined) return 'without GPUs'
  if (providersWith(job.gpus ?? options.gpus, options.population) < (job.nodes ?? 1))
    return 'too large for the providers'
  return undefined
}
