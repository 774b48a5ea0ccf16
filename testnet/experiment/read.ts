/**
 * Reads and validates scenario files in YAML or JSON. Errors name the file, line and field, and describe the accepted
 * values.
 */
import { dirname, resolve } from 'node:path'
import { UsageError } from '../../node/app/command/errors.ts'
import { readYamlFile } from '../../node/app/command/yaml-file.ts'
import { resolveShippedPath } from '../../node/core/installation.ts'
import { type Cell, makeCells, type Sweep, type SweepValue, withValue } from './cells.ts'
import { fieldAndText, valueOf, valuesOf } from './flag-values.ts'
import { type LocateField, DEFAULT_REPLICATIONS, resolveScenario } from './resolve.ts'
import { type ScenarioFile, ScenarioSchema } from './schema.ts'
import { checkPlausible, whyExchangeHasNoEffect } from './plausible.ts'
import type { Scenario } from '../sim/scenario/scenario.ts'
import { scenarioWarnings } from './scenario-warnings.ts'

/** A parsed scenario file. */
export interface ParsedScenario {
  path: string
  /** The file's folder. Paths in the file are relative to it. */
  folder: string
  file: ScenarioFile
  /** Returns a field's location in the file, for error messages. */
  at: LocateField
}

/** Flags that change or add fields of a scenario file. */
export interface Overrides {
  /** `FIELD=VALUE`, for all cells. */
  set?: readonly string[]
  /** `FIELD=VALUE,VALUE…`, in addition to the file's own sweep. */
  sweep?: readonly string[]
  /** Combines the n-th values of all swept fields, instead of taking every combination. */
  zip?: boolean
}

/** Reads and checks a file. @throws UsageError naming file, line and field */
export function readScenario(pathArgument: string): ParsedScenario {
  const path = resolveShippedPath(pathArgument)
  const options = { intoAlternatives: true, example: '  name: first\n  phases: {measure: 1h}' }
  const { value, at } = readYamlFile(path, ScenarioSchema, options)
  return { path, folder: dirname(resolve(path)), file: value, at }
}

/**
 * Builds the cells (one per parameter combination of the sweep) from a scenario file and the flags. Every cell is
 * resolved and validated, so that errors surface before anything runs.
 * @throws UsageError
 */
export function cellsOf(parsed: ParsedScenario, { set = [], sweep = [], zip }: Overrides = {}): Cell[] {
  const base = set.reduce((file, pair) => {
    const [field, text] = fieldAndText(pair, '--set')
    return withValue(file, field, valueOf(text, '--set'), '--set')
  }, parsed.file)
  const flagSweep = sweep.map((pair): [string, SweepValue[]] => {
    const [field, text] = fieldAndText(pair, '--param')
    return [field, valuesOf(text, '--param')]
  })
  const flagFields = new Set(flagSweep.map(([field]) => field))
  const fileSweep = Object.entries(parsed.file.sweep ?? {}).filter(([field]) => !flagFields.has(field))
  const locationOf = (field: string): string => (flagFields.has(field) ? '--param' : parsed.at(['sweep', field]))
  const cells = makeCells(base, [...fileSweep, ...flagSweep] as Sweep, zip ?? parsed.file.zip ?? false, locationOf)
  const noEffectReasons = cells.map(({ file }) => {
    const { scenario } = resolveScenario(file, parsed.folder, parsed.at)
    checkPlausible(file, scenario, parsed.at)
    return whyExchangeHasNoEffect(scenario)
  })
  if (!noEffectReasons.includes(undefined))
    throw new UsageError(`${parsed.at(['workload', 'jobs', 'exchange'])}: ${noEffectReasons[0]}`)
  return cells
}

/** Reads a scenario for a single run: with the values of `--set`, and without its sweep. @throws UsageError */
export function readSingleScenario(
  path: string,
  set: readonly string[] = []
): { scenario: Scenario; warnings: string[] } {
  const parsed = readScenario(path)
  const { sweep, ...withoutSweep } = parsed.file
  const [{ file }] = cellsOf({ ...parsed, file: withoutSweep }, { set }) as [Cell]
  const { scenario } = resolveScenario(file, parsed.folder, parsed.at)
  const sweepWarnings = sweep === undefined ? [] : ['sweep: no effect on a single run; choose its values with --set']
  return { scenario, warnings: [...sweepWarnings, ...scenarioWarnings(file, scenario)] }
}

/**
 * The seeds of the replications: from `--seeds` (`0..9` or `1,2,7`), or else consecutive numbers from the file's seed.
 * All cells use the same seeds, so that their runs can be paired.
 */
export function seedsOf({ file }: Pick<ParsedScenario, 'file'>, text: string | undefined): number[] {
  const { seed = 1, replications = DEFAULT_REPLICATIONS } = file
  if (text === undefined) return Array.from({ length: replications }, (_, index) => (seed + index) % 2 ** 32)
  const seeds = text.split(',').flatMap((each) => {
    const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(each.trim()) ?? []
    const count = Number(last) - Number(first) + 1
    if (!(count >= 1 && count <= 10_000) || Number(last) >= 2 ** 32) throw badSeeds(text)
    return Array.from({ length: count }, (_, index) => Number(first) + index)
  })
  if (new Set(seeds).size !== seeds.length) throw badSeeds(text)
  return seeds
}

function badSeeds(text: string): UsageError {
  return new UsageError(`--seeds: '${text}' is not accepted; use whole numbers like 0..9 or 1,2,7, without duplicates`)
}
