/** Reads what a job needs from providers. `swarm providers` has some of these flags too. */
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { type FieldFlags, fieldsOf, type Part, type PartOf } from '../../../jobs/fields/parts.ts'
import type { NeedsInput } from '../../schema/common.ts'
import { gpus, readAs, whole } from './values.ts'
import { withSync } from '../../../jobs/fields/sync.ts'
import { UsageError } from '../../command/errors.ts'
import { withGuarantee } from '../../../../protocol/fit/isolation.ts'
import { type Limited, limitUnitOf, writtenUnit } from '../../../jobs/fields/limit-unit.ts'
import { CREDITS } from '../../../../protocol/payment/money.ts'

/** Labels a flag in error messages: `--max-price`, or file, line and field if a job file set it. */
export type LabelOf = (key: string) => string

/** `maxPrice` → `--max-price` */
export const flagLabel: LabelOf = (key) => `--${key.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`

/** Minimum driver, CUDA and compute capability versions. They apply only with `--gpus`. */
export const MINIMA = ['minDriver', 'minCuda', 'minCompute'] as const

/** Reads the fields of one part of the request. @throws UsageError with the flag, its value and what is accepted */
export function readPart<P extends Part>(part: P, flags: object, label: LabelOf): PartOf<P> {
  const values = fieldsOf(part).map(([name, flag, { kind, unset }]) => {
    const given = (flags as Record<string, unknown>)[flag]
    return [name, given === undefined ? unset : readAs(kind, label(flag), given as never)] as const
  })
  return Object.fromEntries(values.filter(([, value]) => value !== undefined)) as PartOf<P>
}

/** A price limit is in credits by default. `--max-price 0` is no limit, so it has to say that it allows no money. */
function priceUnit(maxPrice: FieldFlags['maxPrice']): Pick<NeedsInput, 'limitUnit'> {
  return maxPrice === undefined || Number(maxPrice) > 0 ? {} : { limitUnit: writtenUnit(maxPrice) }
}

/** @throws UsageError for credits, which delegates sign for too, so that the requester cannot cap them */
function costCurrency({ maxCost }: FieldFlags, label: LabelOf): string | undefined {
  if (maxCost === undefined) return undefined
  const unit = writtenUnit(maxCost)
  if (unit !== CREDITS) return unit
  throw new UsageError(
    `${label('maxCost')} of a job must be an amount of money, like 5USD`,
    'to limit credits, use --max-price and --max-time'
  )
}

/** Gives a job the unit of its workload's budget, if there is one. @throws UsageError if its price limit has another */
export function withBudgetUnit<Job extends { needs: Limited }>(job: Job, unit: string | undefined, flag: string): Job {
  if (unit === undefined) return job
  const own = limitUnitOf(job.needs) ?? unit
  if (own !== unit)
    throw new UsageError(`${flag} is in ${unit}, but the price limit is in ${own}`, 'give both in the same unit')
  return unit === CREDITS ? job : { ...job, needs: { ...job.needs, limitUnit: unit } }
}

/** @throws UsageError */
export function readNeeds(flags: FieldFlags, label: LabelOf = flagLabel): NeedsInput {
  const priced = { ...readPart('needs', flags, label), ...priceUnit(flags.maxPrice) }
  const typed = withSync(withBudgetUnit({ needs: priced }, costCurrency(flags, label), label('maxCost')).needs)
  // An explicit `--egress none` means that the user relies on it, so require network isolation.
  const needs = flags.egress === 'none' ? withGuarantee(typed, 'network') : typed
  if (needs.sync !== undefined && flags.perNode === false)
    throw new UsageError(
      `${label('sync')} runs the program on every provider`,
      'remove --no-per-node or perNode: false'
    )
  if (flags.minNodes !== undefined) whole(label('minNodes'), flags.minNodes, 1, needs.nodes)
  const minima = readPart('gpus', flags, label)
  if (flags.gpus === undefined || isNoGpu(flags.gpus))
    return { ...needs, gpus: undefined, ...(flags.memory === undefined ? {} : { packed: true }) }
  return { ...needs, gpus: { ...gpus(label('gpus'), flags.gpus), ...minima } }
}
