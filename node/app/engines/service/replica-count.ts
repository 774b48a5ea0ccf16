/** Parses and formats replica counts: `2`, or `1..8` for autoscaling. */
import { MAX_REPLICAS } from '../../../jobs/fields/replicas.ts'
import type { ReplicaRange } from '../../../workloads/base/replicas/plan.ts'
import type { ServicePlan } from '../../../workloads/serving/setup.ts'
import { UsageError } from '../../command/errors.ts'
import { count } from '../../format/units.ts'

type Replicas = ServicePlan['replicas']

/** Parses a flag or file value. `label` names it in errors, and a `lowerLimit` of 0 allows scaling to zero. */
export function readReplicas(label: string, value: string | Replicas, lowerLimit: 0 | 1 = 1): Replicas {
  const replicas = typeof value === 'string' ? parse(value) : value
  const [min, max] = typeof replicas === 'number' ? [lowerLimit, replicas] : [Math.max(1, replicas.min), replicas.max]
  if (min <= max && max <= MAX_REPLICAS) return replicas
  const valueText = typeof value === 'object' ? `${value.min}..${value.max}` : value
  throw new UsageError(
    `${label}: '${valueText}' is not accepted; use a whole number from ${lowerLimit} to ${MAX_REPLICAS}, or a range like 1..8 or 0..4`
  )
}

/** NaN for text that is neither a number nor a range. */
function parse(text: string): Replicas {
  const [, first, last] = /^(\d{1,4})(?:\.\.(\d{1,4}))?$/.exec(text) ?? []
  return last === undefined ? Number(first) : { min: Number(first), max: Number(last) }
}

/** `2 replicas` or `1 to 8 replicas`. */
export function replicasText(replicas: number | ReplicaRange): string {
  return typeof replicas === 'number'
    ? count(replicas, 'replica')
    : `${replicas.min} to ${count(replicas.max, 'replica')}`
}
