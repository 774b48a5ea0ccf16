/** Parses the flags for a job's resource requirements. `swarm providers` has some of these flags too. */
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { type FieldFlags, fieldsOf, type Part, type PartOf } from '../../../jobs/fields/parts.ts'
import type { NeedsInput } from '../../schema/common.ts'
import { gpus, readAs, readInteger } from './values.ts'
import { withSync } from '../../../jobs/fields/sync.ts'
import { UsageError } from '../../command/errors.ts'
import { withGuarantee } from '../../../../protocol/fit/isolation.ts'
import { type CostLimits, limitUnitOf, writtenUnit } from '../../../jobs/fields/limit-unit.ts'
import { CREDITS } from '../../../../protocol/payment/money.ts'
import { RANGE_ONLY_IN_JOBS } from '../../../jobs/fields/range.ts'
import { JOB_FIELDS } from '../../../jobs/fields/table.ts'
import { TOTAL_ONLY_IN_JOBS, USE_NODES } from '../../../jobs/fields/total.ts'

/** Labels a flag in error messages: `--max-price`, or file, line and field if a job file set it. */
export type LabelOf = (key: string) => string

/** `maxPrice` → `--max-price` */
export const flagLabel: LabelOf = (key) => `--${key.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`

/** Minimum driver, CUDA and compute capability versions. They apply only with `--gpus`. */
export const MINIMA = ['minDriver', 'minCuda', 'minCompute'] as const

/**
 * Parses the flags that belong to one section of the request.
 * @throws UsageError with the flag, its value and the accepted values
 */
export function readPart<P extends Part>(part: P, flags: object, label: LabelOf): PartOf<P> {
  const values = fieldsOf(part).map(([name, flag, { kind, unset }]) => {
    const flagValue = (flags as Record<string, unknown>)[flag]
    return [name, flagValue === undefined ? unset : readAs(kind, label(flag), flagValue as never)] as const
  })
  return Object.fromEntries(values.filter(([, value]) => value !== undefined)) as PartOf<P>
}

/**
 * Price limits default to credits. `--max-price 0` would mean no limit, so its currency is set explicitly, to rule out
 * providers that charge money.
 */
function priceUnit(maxPrice: FieldFlags['maxPrice']): Pick<NeedsInput, 'limitUnit'> {
  return maxPrice === undefined || Number(maxPrice) > 0 ? {} : { limitUnit: writtenUnit(maxPrice) }
}

/**
 * The currency of `--max-cost`.
 * @throws UsageError for credits: delegates (members that sign receipts on the requester's behalf) can spend those too,
 * so the requester cannot cap them
 */
function costCurrency({ maxCost }: FieldFlags, label: LabelOf): string | undefined {
  if (maxCost === undefined) return undefined
  const unit = writtenUnit(maxCost)
  if (unit !== CREDITS) return unit
  throw new UsageError(
    `${label('maxCost')} of a job must be an amount of money, like 5USD`,
    'to limit credits, use --max-price and --max-time'
  )
}

/**
 * Applies the currency of a workload's budget, if any, to its job.
 * @throws UsageError if the job's price limit uses a different currency
 */
export function withBudgetUnit<Job extends { needs: CostLimits }>(
  job: Job,
  unit: string | undefined,
  flag: string
): Job {
  if (unit === undefined) return job
  const jobUnit = limitUnitOf(job.needs) ?? unit
  if (jobUnit !== unit)
    throw new UsageError(`${flag} is in ${unit}, but the price limit is in ${jobUnit}`, 'give both in the same unit')
  return unit === CREDITS ? job : { ...job, needs: { ...job.needs, limitUnit: unit } }
}

type NodeFlags = Pick<FieldFlags, 'nodes' | 'maxNodes' | 'totalGpus'>

/** Splits `--nodes 1..8` into `nodes` and `maxNodes`. @throws UsageError */
export function expandRange<Flags extends NodeFlags>(flags: Flags): Flags {
  if (!String(flags.nodes).includes('..')) return flags
  const [nodes, maxNodes, ...rest] = String(flags.nodes)
    .split('..')
    .map((end) => JOB_FIELDS.nodes.kind.read?.(end))
  if (nodes === undefined || maxNodes === undefined || rest.length > 0)
    throw new UsageError(`--nodes: '${flags.nodes}' is not accepted; use a range like 1..8, between 1 and 256`)
  if (flags.maxNodes !== undefined)
    throw new UsageError(`--nodes ${flags.nodes} already sets the maximum`, 'remove --max-nodes')
  return { ...flags, nodes, maxNodes }
}

/**
 * Prepares the flags of a file or an earlier job for overrides. A new `--nodes` or `--total-gpus` replaces their size:
 * both ends of a range, or a total.
 */
export function withoutReplacedRange<Flags extends NodeFlags>(
  flags: Flags,
  overrides: { nodes?: unknown; totalGpus?: unknown }
): Flags {
  const { maxNodes: _maxNodes, ...fixed } = flags
  const { nodes: _nodes, totalGpus: _totalGpus, ...unsized } = fixed
  // Null removes a field, and sets no new size.
  if ((overrides.nodes ?? overrides.totalGpus ?? null) !== null) return unsized as Flags
  return overrides.nodes === undefined ? flags : (fixed as Flags)
}

/** For workloads that scale by their number of jobs. @throws UsageError */
export function refuseRange(flags: NodeFlags, fix = 'autoscale a service with --replicas, like 1..8'): void {
  if (expandRange(flags).maxNodes !== undefined) throw new UsageError(RANGE_ONLY_IN_JOBS, fix)
  if (flags.totalGpus !== undefined) throw new UsageError(TOTAL_ONLY_IN_JOBS, USE_NODES)
}

/** @throws UsageError */
export function readNeeds(rawFlags: FieldFlags, label: LabelOf = flagLabel): NeedsInput {
  const flags = expandRange(rawFlags)
  const pricedNeeds = { ...readPart('needs', flags, label), ...priceUnit(flags.maxPrice) }
  const baseNeeds = withSync(withBudgetUnit({ needs: pricedNeeds }, costCurrency(flags, label), label('maxCost')).needs)
  // An explicit `--egress none` means that the user relies on it, so require network isolation.
  const needs = flags.egress === 'none' ? withGuarantee(baseNeeds, 'network') : baseNeeds
  if (needs.sync !== undefined && flags.perNode === false)
    throw new UsageError(
      `${label('sync')} runs the program on every provider`,
      'remove --no-per-node or perNode: false'
    )
  const isTotal = needs.totalGpus !== undefined
  if (isTotal && flags.nodes !== undefined)
    throw new UsageError(
      `${label('totalGpus')} chooses the number of providers`,
      `remove it, or remove ${label('nodes')}`
    )
  if (flags.minNodes !== undefined && !isTotal) readInteger(label('minNodes'), flags.minNodes, 1, needs.nodes)
  const gpuFlag = flags.gpus ?? (isTotal ? '1' : undefined)
  const minima = readPart('gpus', flags, label)
  if (isTotal && isNoGpu(gpuFlag ?? ''))
    throw new UsageError(`${label('totalGpus')} asks for GPUs, but ${label('gpus')} for none`, 'use --nodes for CPUs')
  if (gpuFlag === undefined || isNoGpu(gpuFlag))
    return { ...needs, gpus: undefined, ...(flags.memory === undefined ? {} : { packed: true }) }
  return { ...needs, gpus: { ...gpus(label('gpus'), gpuFlag), ...minima } }
}
