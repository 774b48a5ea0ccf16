/** The cells of a parameter sweep. Each cell is the scenario with some fields overridden. */
import { isDeepStrictEqual } from 'node:util'
import type * as z from 'zod'
import { UsageError } from '../../node/app/command/errors.ts'
import { type FieldPath, innerIssues, keysAt } from '../../node/core/text/schema-fields.ts'
import { nearestName } from '../../node/core/config/errors.ts'
import { type ScenarioFile, ScenarioSchema } from './schema.ts'
import { unusedChurn } from './plausible.ts'

/** A value that a sweep may set. */
export type SweepValue = string | number | boolean

/** Field paths, such as `protocol.kad.k`, each with the values to try. */
export type Sweep = ReadonlyArray<readonly [field: string, values: readonly SweepValue[]]>

/** One cell: its overrides, and the scenario file with them applied. */
export interface Cell {
  index: number
  parameters: Readonly<Record<string, SweepValue>>
  file: ScenarioFile
}

const MAX_CELLS = 10_000

/**
 * Creates a cell for every combination of values, with the last field varying fastest. With `zip`, cell n takes the
 * n-th value of every list. Without a sweep there is one cell.
 * @param locationOf returns where a field's values were specified, for error messages
 * @throws UsageError if a field does not exist or does not accept a value
 */
export function makeCells(
  file: ScenarioFile,
  sweep: Sweep,
  zip: boolean,
  locationOf: (field: string) => string
): Cell[] {
  const { sweep: _, zip: __, ...base } = file
  const combinations = zip ? zipped(sweep, locationOf) : everyCombination(sweep)
  if (combinations.length > MAX_CELLS)
    throw new UsageError(`the sweep has ${combinations.length} cells; use at most ${MAX_CELLS}, or --zip`)
  return combinations.map((pairs, index) => ({
    index,
    parameters: Object.fromEntries(pairs),
    file: pairs.reduce(
      (partial, [field, value]) => withValue(partial, field, value, locationOf(field)),
      base as ScenarioFile
    )
  }))
}

/** A cell's display name, e.g. `count = 1000, k = 8`. */
export function cellName({ parameters }: Pick<Cell, 'parameters'>): string {
  const names = shortNames(Object.keys(parameters))
  return Object.entries(parameters)
    .map(([field, value]) => `${names.get(field)} = ${value}`)
    .join(', ')
}

/** Shortens each field path to its shortest unique suffix: `k`, but `stable.count` if there is also `churny.count`. */
export function shortNames(fields: readonly string[]): ReadonlyMap<string, string> {
  const suffix = (field: string, parts: number): string => field.split('.').slice(-parts).join('.')
  return new Map(
    fields.map((field) => {
      let parts = 1
      while (fields.some((other) => other !== field && suffix(other, parts) === suffix(field, parts))) parts++
      return [field, suffix(field, parts)]
    })
  )
}

function everyCombination(sweep: Sweep): Array<Array<[string, SweepValue]>> {
  return sweep.reduce<Array<Array<[string, SweepValue]>>>(
    (partial, [field, values]) =>
      partial.flatMap((pairs) => values.map((value) => [...pairs, [field, value] as [string, SweepValue]])),
    [[]]
  )
}

function zipped(sweep: Sweep, locationOf: (field: string) => string): Array<Array<[string, SweepValue]>> {
  const length = sweep[0]?.[1].length ?? 1
  const mismatch = sweep.find(([, values]) => values.length !== length)
  if (mismatch !== undefined)
    throw new UsageError(
      `${locationOf(mismatch[0])}: ${mismatch[1].length} values instead of ${length}; zipped lists must have the same length`
    )
  return Array.from({ length }, (_, index) => sweep.map(([field, values]) => [field, values[index] as SweepValue]))
}

/** A copy of a scenario file with one field set. @throws UsageError */
export function withValue(file: ScenarioFile, field: string, value: SweepValue, location: string): ScenarioFile {
  const unusedReason = /^churn(\.|$)/.test(field) ? unusedChurn(file) : undefined
  if (unusedReason !== undefined)
    throw new UsageError(`${location}: ${field}: ${unusedReason}${field.slice('churn'.length)}`)
  const changed = structuredClone(file) as unknown as Record<string, unknown>
  setField(changed, field.split('.'), value, `${location}: ${field}`)
  const parsed = ScenarioSchema.safeParse(changed)
  if (parsed.success) {
    if (isDeepStrictEqual(parsed.data, changed)) return parsed.data
    throw new UsageError(`${location}: ${field} cannot be set to ${JSON.stringify(value)}`)
  }
  const [issue] = parsed.error.issues.flatMap(innerIssues)
  const expectation = issue?.code === 'unrecognized_keys' ? suggestField(issue) : issue?.message
  throw new UsageError(`${location}: ${field}: ${JSON.stringify(value)} is not accepted; use ${expectation}`)
}

/** Suggests the most similar field name, or lists all valid names if none is similar. */
function suggestField({ path, keys: [key = ''] }: z.core.$ZodIssueUnrecognizedKeys): string {
  const validNames = keysAt(ScenarioSchema, path as FieldPath)
  return `an existing field: ${nearestName(key, validNames) ?? validNames.join(', ')}`
}

/**
 * Fields that accept a string as shorthand for a map, with the key that the string goes under: `churn: none` means
 * `churn: {model: none}`.
 */
const SHORTHAND_KEYS: Readonly<Record<string, string>> = { churn: 'model', latency: 'type', trace: 'file' }

function setField(
  target: Record<string, unknown>,
  [first = '', ...rest]: string[],
  value: SweepValue,
  location: string
): void {
  if (rest.length === 0) {
    // A scalar must not replace the entire list, so let `setElementField` report the error.
    if (Array.isArray(target[first])) return setElementField(target[first], [], value, `${location}: `)
    target[first] = value
    return
  }
  const current = target[first]
  if (Array.isArray(current)) return setElementField(current, rest, value, `${location}: `)
  const shorthandKey = SHORTHAND_KEYS[first]
  const inner =
    typeof current === 'string' && shorthandKey !== undefined
      ? { [shorthandKey]: current }
      : ((current ?? {}) as Record<string, unknown>)
  if (typeof inner !== 'object')
    throw new UsageError(`${location}: ${first} is ${JSON.stringify(current)} and has no field ${rest[0]}`)
  target[first] = inner
  setField(inner, rest, value, location)
}

/** Sets a field of a list element, which is selected by its index, class or kind. */
function setElementField(
  list: unknown[],
  [selector = '', ...rest]: string[],
  value: SweepValue,
  location: string
): void {
  const items = list as Array<Record<string, unknown>>
  const nameOf = (one: Record<string, unknown>): string | undefined =>
    (one['class'] ?? one['kind']) as string | undefined
  const item = items.find((one, index) => nameOf(one) === selector || String(index) === selector)
  const validNames = items.map((one, index) => nameOf(one) ?? String(index)).join(', ')
  if (item === undefined || rest.length === 0)
    throw new UsageError(
      `${location}${selector === '' ? 'this is a list' : `no ${selector}`}; use one of ${validNames}, followed by a field`
    )
  setField(item, rest, value, location)
}
