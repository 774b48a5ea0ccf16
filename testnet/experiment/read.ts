/** Reads and checks scenario files, YAML or JSON. Errors name file, line and field, and say what is accepted. */
import { dirname, resolve } from 'node:path'
import { UsageError } from '../../node/app/command/errors.ts'
import { readYamlFile } from '../../node/app/command/yaml-file.ts'
import { withShipped } from '../../node/core/installation.ts'
import { type Cell, makeCells, type Sweep, type SweepValue, withValue } from './cells.ts'
import { fieldAndText, valueOf, valuesOf } from './flag-values.ts'
import { type LocateField, DEFAULT_REPLICATIONS, resolveScenario } from './resolve.ts'
import { type ScenarioFile, ScenarioSchema } from './schema.ts'
import { checkPlausible, unfeltExchange } from './plausible.ts'

/** A scenario file that was read. */
export interface ReadScenario {
  path: string
  /** The file's folder. Paths in the file are relative to it. */
  folder: string
  file: ScenarioFile
  at: LocateField
}

/** Flags that change or add fields of a scenario file. */
export interface Overrides {
  /** `FIELD=VALUE`, for all cells. */
  set?: readonly string[]
  /** `FIELD=VALUE,VALUE…`, in addition to the file's own sweep. */
  sweep?: readonly string[]
  zip?: boolean
}

/** Reads and checks a file. @throws UsageError naming file, line and field */
export function readScenario(typed: string): ReadScenario {
  const path = withShipped(typed)
  const options = { intoAlternatives: true, example: '  name: first\n  phases: {measure: 1h}' }
  const { value, at } = readYamlFile(path, ScenarioSchema, options)
  return { path, folder: dirname(resolve(path)), file: value, at }
}

/**
 * Makes the cells of a scenario file and the flags. Every cell is resolved and checked, so that mistakes show before
 * anything runs.
 * @throws UsageError
 */
export function cellsOf(read: ReadScenario, { set = [], sweep = [], zip }: Overrides = {}): Cell[] {
  const base = set.reduce((file, pair) => {
    const [field, text] = fieldAndText(pair, '--set')
    return withValue(file, field, valueOf(text, '--set'), '--set')
  }, read.file)
  const more = sweep.map((pair): [string, SweepValue[]] => {
    const [field, text] = fieldAndText(pair, '--param')
    return [field, valuesOf(text, '--param')]
  })
  const given = new Set(more.map(([field]) => field))
  const own = Object.entries(read.file.sweep ?? {}).filter(([field]) => !given.has(field))
  const place = (field: string): string => (given.has(field) ? '--param' : read.at(['sweep', field]))
  const cells = makeCells(base, [...own, ...more] as Sweep, zip ?? read.file.zip ?? false, place)
  const unfelt = cells.map(({ file }) => {
    const { scenario } = resolveScenario(file, read.folder, read.at)
    checkPlausible(file, scenario, read.at)
    return unfeltExchange(scenario)
  })
  if (!unfelt.includes(undefined)) throw new UsageError(`${read.at(['workload', 'jobs', 'exchange'])}: ${unfelt[0]}`)
  return cells
}

/**
 * Seeds of the replications: from `--seeds` (`0..9` or `1,2,7`), else counted up from the file's seed. All cells have
 * the same seeds, so that their runs can be paired.
 */
export function seedsOf({ file }: Pick<ReadScenario, 'file'>, text: string | undefined): number[] {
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
