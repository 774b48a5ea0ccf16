/** Converts a scenario's `workload` field into the simulator's form, with units parsed and defaults filled in. */
import { UsageError } from '../../node/app/command/errors.ts'
import type { FieldPath } from '../../node/core/text/schema-fields.ts'
import { type WorkloadSpec, durationMs, type Scenario } from '../sim/scenario/scenario.ts'
import type { Files } from './files.ts'
import type { WorkloadFile } from './schema.ts'
import { parseFraction, sizeBytes, timeMs, timeOrNeverMs } from './units.ts'
import type { JobsSpec } from '../sim/workload/jobs.ts'
import { readJobTrace } from './job-trace/read.ts'

/** How much providers with the same GPU differ: the standard deviation of the logarithm of their speed. */
const DEFAULT_PROVIDER_SPREAD = 0.3

type JobsFile = NonNullable<WorkloadFile['jobs']>

/**
 * Resolves a `workload` field.
 * @throws UsageError if a node range or a job trace is invalid
 */
export function workloadSpec(
  config: WorkloadFile,
  scenario: Scenario,
  files: Files,
  locate: (path: FieldPath) => string
): WorkloadSpec {
  const { lookups, records, gossip, jobs } = config
  return {
    ...(lookups === undefined ? {} : { lookups: { everyMs: timeOrNeverMs(lookups.every) } }),
    ...(records === undefined ? {} : { records: recordsSpec(records) }),
    ...(gossip === undefined
      ? {}
      : { gossip: { everyMs: timeMs(gossip.every), sizeBytes: sizeBytes(gossip.size ?? '1kB') } }),
    ...(jobs === undefined
      ? {}
      : {
          jobs: {
            ...jobsSpec(jobs, locate),
            ...traceSpec(jobs, scenario, files, locate),
            ...placementSpec(jobs, scenario)
          }
        })
  }
}

function recordsSpec({
  count,
  validity = '48h',
  republish = 'never',
  probe = '1h',
  workers
}: NonNullable<WorkloadFile['records']>): NonNullable<WorkloadSpec['records']> {
  return {
    count,
    validityMs: timeMs(validity),
    republishMs: timeOrNeverMs(republish),
    probeEveryMs: timeMs(probe),
    ...(workers === undefined ? {} : { workers })
  }
}

/**
 * `exchange` is data that a job's members send each other. `minNodesPart` is the fraction of its nodes that a job
 * needs to keep running.
 */
function jobsSpec(config: JobsFile, locate: (path: FieldPath) => string): NonNullable<WorkloadSpec['jobs']> {
  const { every, nodes = 1, duration = '1ms', minNodes = 1, checkpoint, speeds, exchange } = config
  const range = typeof nodes === 'number' ? { least: nodes, most: nodes } : nodes
  if (range.most < range.least)
    throw new UsageError(
      `${locate(['workload', 'jobs', 'nodes', 'most'])}: ${range.most} is not accepted; use a whole number of at least ${range.least}`
    )
  const { mean, shape } = typeof duration === 'string' ? { mean: duration, shape: 'constant' as const } : duration
  return {
    everyMs: every === undefined ? 0 : timeMs(every),
    nodes: range,
    durationMs: { meanMs: timeMs(mean), shape },
    minNodesPart: parseFraction(minNodes),
    checkpointEveryMs: checkpoint === undefined ? 0 : timeMs(checkpoint.every),
    checkpointMs: checkpoint === undefined ? 0 : timeMs(checkpoint.takes ?? '30s'),
    restoreMs: checkpoint === undefined ? 0 : timeMs(checkpoint.restore ?? '60s'),
    ...(exchange === undefined
      ? {}
      : { exchange: { bytes: sizeBytes(exchange.size), everyMs: timeMs(exchange.every) } }),
    ...(speeds === undefined
      ? {}
      : {
          speeds: {
            families: speeds.families,
            providerSpread: speeds.providers ?? DEFAULT_PROVIDER_SPREAD,
            learns: speeds.learn ?? true
          }
        })
  }
}

/** What jobs ask for, and how they are placed. */
function placementSpec(
  { gpus, totalGpus, wait, prefer, bids, ray = true, discovery = 'kademlia', scheduler = 'swarm' }: JobsFile,
  scenario: Scenario
): Partial<JobsSpec> {
  return {
    // Longer than the run, so that no job gives up in its last moment.
    waitMs: wait === undefined ? durationMs(scenario) + 1_000 : timeMs(wait),
    usesRay: ray,
    discovery,
    ...(gpus !== undefined && { gpus }),
    ...(totalGpus !== undefined && { totalGpus }),
    ...(prefer !== undefined && { prefer }),
    ...(bids !== undefined && { bids }),
    ...(scheduler !== 'swarm' && { central: scheduler })
  }
}

function traceSpec(
  config: JobsFile,
  scenario: Scenario,
  files: Files,
  locate: (path: FieldPath) => string
): Pick<JobsSpec, 'trace'> {
  if (config.trace === undefined) return {}
  const {
    file,
    from = '0ms',
    scale = 1,
    columns = {},
    ...notation
  } = typeof config.trace === 'string' ? { file: config.trace } : config.trace
  const location = locate(['workload', 'jobs', 'trace'])
  const text = files.text(file, location)
  const trace = readJobTrace(file, text, {
    ...scenario,
    ...notation,
    columns,
    scale,
    gpus: config.gpus ?? 1,
    fromMs: timeMs(from)
  })
  if (config.duration !== undefined || trace.jobs[0]?.durationMs !== undefined) return { trace }
  throw new UsageError(
    `${location}: ${file} has no durations`,
    'set workload.jobs.duration, or name their column in trace.columns.duration'
  )
}
