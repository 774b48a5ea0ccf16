/** The cells of a sweep. Each is the scenario with some of its fields set to other values. */
import { isDeepStrictEqual } from 'node:util'
import type * as z from 'zod'
import { UsageError } from '../../node/app/command/errors.ts'
import { type FieldPath, innerIssues, keysAt } from '../../node/core/text/schema-fields.ts'
import { nearestName } from '../../node/core/config/errors.ts'
import { type ScenarioFile, ScenarioSchema } from './schema.ts'
import { unusedChurn } from './plausible.ts'

/** A value that a sweep may set. */
export type SweepValue = string | number | boolean

/** Paths of fields, like `protocol.kad.k`, each with its values. */
export type Sweep = ReadonlyArray<readonly [field: string, values: readonly SweepValue[]]>

/** One cell: the values that were set, and the scenario file with them. */
export interface Cell {
  index: number
  parameters: Readonly<Record<string, SweepValue>>
  file: ScenarioFile
}

const MAX_CELLS = 10_000

/**
 * Makes a cell for every combination of the values, in which the last field varies fastest. With `zip`, cell n has the
 * n-th value of every list. Without a sweep there is one cell.
 * @param at says where a field's values stand, for error messages
 * @throws UsageError if a field does not exist or does not accept a value
 */
export function makeCells(file: ScenarioFile, sweep: Sweep, zip: boolean, at: (field: string) => string): Cell[] {
  const { sweep: _, zip: __, ...base } = file
  const combinations = zip ? zipped(sweep, at) : everyCombination(sweep)
  if (combinations.length > MAX_CELLS)
    throw new UsageError(`the sweep has ${combinations.length} cells; use at most ${MAX_CELLS}, or --zip`)
  return combinations.map((pairs, index) => ({
    index,
    parameters: Object.fromEntries(pairs),
    file: pairs.reduce((made, [field, value]) => withValue(made, field, value, at(field)), base as ScenarioFile)
  }))
}

/** A cell's name for people: `count = 1000, k = 8`. */
export function cellName({ parameters }: Pick<Cell, 'parameters'>): string {
  const names = shortNames(Object.keys(parameters))
  return Object.entries(parameters)
    .map(([field, value]) => `${names.get(field)} = ${value}`)
    .join(', ')
}

/**
 * The last parts of each field's path, as many as it takes to tell the fields apart: `k`, but `stable.count` beside
 * `churny.count`.
 */
export function shortNames(fields: readonly string[]): ReadonlyMap<string, string> {
  const last = (field: string, parts: number): string => field.split('.').slice(-parts).join('.')
  return new Map(
    fields.map((field) => {
      let parts = 1
      while (fields.some((other) => other !== field && last(other, parts) === last(field, parts))) parts++
      return [field, last(field, parts)]
    })
  )
}

function everyCombination(sweep: Sweep): Array<Array<[string, SweepValue]>> {
  return sweep.reduce<Array<Array<[string, SweepValue]>>>(
    (made, [field, values]) =>
      made.flatMap((pairs) => values.map((value) => [...pairs, [field, value] as [string, SweepValue]])),
    [[]]
  )
}

function zipped(sweep: Sweep, at: (field: string) => string): Array<Array<[string, SweepValue]>> {
  const length = sweep[0]?.[1].length ?? 1
  const other = sweep.find(([, values]) => values.length !== length)
  if (other !== undefined)
    throw new UsageError(
      `${at(other[0])}: ${other[1].length} values instead of ${length}; zipped lists must have the same length`
    )
  return Array.from({ length }, (_, index) => sweep.map(([field, values]) => [field, values[index] as SweepValue]))
}

/** A copy of a scenario file with one field set. @throws UsageError */
export function withValue(file: ScenarioFile, field: string, value: SweepValue, at: string): ScenarioFile {
  const unused = /^churn(\.|$)/.test(field) ? unusedChurn(file) : undefined
  if (unused !== undefined) throw new UsageError(`${at}: ${field}: ${unused}${field.slice('churn'.length)}`)
  const changed = structuredClone(file) as unknown as Record<string, unknown>
  setField(changed, field.split('.'), value, `${at}: ${field}`)
  const read = ScenarioSchema.safeParse(changed)
  if (read.success) {
    if (isDeepStrictEqual(read.data, changed)) return read.data
    throw new UsageError(`${at}: ${field} cannot be set to ${JSON.stringify(value)}`)
  }
  const [issue] = read.error.issues.flatMap(innerIssues)
  const why = issue?.code === 'unrecognized_keys' ? knownField(issue) : issue?.message
  throw new UsageError(`${at}: ${field}: ${JSON.stringify(value)} is not accepted; use ${why}`)
}

/** Names the field that was probably meant; all that there are if none is like it. */
function knownField({ path, keys: [key = ''] }: z.core.$ZodIssueUnrecognizedKeys): string {
  const known = keysAt(ScenarioSchema, path as FieldPath)
  return `an existing field: ${nearestName(key, known) ?? known.join(', ')}`
}

/**
 * Fields that may be a single word, short for a map with that word under this key: `churn: none` is `churn: {model:
 * none}`.
 */
const SHORTHAND_KEYS: Readonly<Record<string, string>> = { churn: 'model', latency: 'type' }

function setField(
  within: Record<string, unknown>,
  [first = '', ...rest]: string[],
  value: SweepValue,
  at: string
): void {
  if (rest.length === 0) {
    // A single value would replace the whole list.
    if (Array.isArray(within[first])) return setElementField(within[first], [], value, `${at}: `)
    within[first] = value
    return
  }
  const there = within[first]
  if (Array.isArray(there)) return setElementField(there, rest, value, `${at}: `)
  const word = SHORTHAND_KEYS[first]
  const inner =
    typeof there === 'string' && word !== undefined ? { [word]: there } : ((there ?? {}) as Record<string, unknown>)
  if (typeof inner !== 'object')
    throw new UsageError(`${at}: ${first} is ${JSON.stringify(there)} and has no field ${rest[0]}`)
  within[first] = inner
  setField(inner, rest, value, at)
}

/** Sets a field of a list's element, which is named by its index, its class or its kind. */
function setElementField(list: unknown[], [which = '', ...rest]: string[], value: SweepValue, at: string): void {
  const items = list as Array<Record<string, unknown>>
  const nameOf = (one: Record<string, unknown>): string | undefined =>
    (one['class'] ?? one['kind']) as string | undefined
  const item = items.find((one, index) => nameOf(one) === which || String(index) === which)
  const known = items.map((one, index) => nameOf(one) ?? String(index)).join(', ')
  if (item === undefined || rest.length === 0)
    throw new UsageError(
      `${at}${which === '' ? 'this is a list' : `no ${which}`}; use one of ${known}, followed by a field`
    )
  setField(item, rest, value, at)
}
