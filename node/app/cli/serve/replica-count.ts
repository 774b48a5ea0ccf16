/** The number of replicas as people write it: `2`, or `1..8` if it shall follow demand. */
import type { ReplicaRange, ServicePlan } from '../../../jobs/serving/setup.ts'
import { UsageError } from '../command/errors.ts'
import { count } from '../format/units.ts'

const MAX = 1000

/**
 * @param label how messages call the value
 * @param least 0 if the service may rest
 */
export function parseReplicas(label: string, value: string, least: 0 | 1 = 1): ServicePlan['replicas'] {
  const [, first = '', last] = /^(\d{1,4})(?:\.\.(\d{1,4}))?$/.exec(value) ?? []
  const [min, max] = [Number(first), Number(last ?? first)]
  if (first === '' || max < (last === undefined ? least : 1) || max > MAX || min > max)
    throw new UsageError(
      `${label}: '${value}' is not accepted; use a whole number from ${least} to ${MAX}, or a range like 1..8 or 0..4`
    )
  return last === undefined ? min : { min, max }
}

/** `2 replicas` or `1 to 8 replicas`. */
export function replicasText(replicas: number | ReplicaRange): string {
  return typeof replicas === 'number'
    ? count(replicas, 'replica')
    : `${replicas.min} to ${count(replicas.max, 'replica')}`
}
