/** Converts a scenario's `workload` field into the simulator's form, with units parsed and defaults filled in. */
import { UsageError } from '../../node/app/command/errors.ts'
import type { FieldPath } from '../../node/core/text/schema-fields.ts'
import type { WorkloadSpec } from '../sim/scenario/scenario.ts'
import { readArrivals } from './arrivals.ts'
import type { Files } from './files.ts'
import type { WorkloadFile } from './schema.ts'
import { parseFraction, sizeBytes, timeMs, timeOrNeverMs } from './units.ts'

/** How much providers with the same GPU differ: the standard deviation of the logarithm of their speed. */
const DEFAULT_PROVIDER_SPREAD = 0.3

type JobsFile = NonNullable<WorkloadFile['jobs']>

/**
 * Resolves a `workload` field.
 * @throws UsageError if a node range or an arrival trace is invalid
 */
export function workloadSpec(config: WorkloadFile, files: Files, locate: (path: FieldPath) => string): WorkloadSpec {
  const { lookups, records, gossip, jobs } = config
  return {
    ...(lookups === undefined ? {} : { lookups: { everyMs: timeOrNeverMs(lookups.every) } }),
    ...(records === undefined ? {} : { records: recordsSpec(records) }),
    ...(gossip === undefined
      ? {}
      : { gossip: { everyMs: timeMs(gossip.every), sizeBytes: sizeBytes(gossip.size ?? '1kB') } }),
    ...(jobs === undefined ? {} : { jobs: jobsSpec(jobs, files, locate) })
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
 * `exchange` is data that a job's members send each other. With `calls`, busy providers queue requesters and notify
 * them in order. `minNodesPart` is the fraction of its nodes that a job needs to keep running.
 */
function jobsSpec(
  config: JobsFile,
  files: Files,
  locate: (path: FieldPath) => string
): NonNullable<WorkloadSpec['jobs']> {
  const { every, trace, nodes = 1, duration, minNodes = 1, checkpoint, speeds, exchange, calls } = config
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
    ...(trace === undefined
      ? {}
      : { atMs: readArrivals(trace, files.text(trace, locate(['workload', 'jobs', 'trace']))) }),
    ...(exchange === undefined
      ? {}
      : { exchange: { bytes: sizeBytes(exchange.size), everyMs: timeMs(exchange.every) } }),
    ...(calls === undefined ? {} : { calls }),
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
