/**
 * Accumulates the job converted from a task file (of SkyPilot, dstack or Slurm), and everything in the file that Swarm
 * ignores or rejects.
 */
import type { FieldPath } from '../../../core/text/schema-fields.ts'
import type { JobFile } from '../../../jobs/fields/parts.ts'
import type { RunFlags } from '../job/submission.ts'

/** The flags, arguments and variables given with a task file. */
export interface TaskInvocation {
  flags: RunFlags
  args: string[]
  /** The values of `--env` and `--env-file`. */
  variables: Record<string, string>
  /** This process's environment. */
  own: NodeJS.ProcessEnv
}

const PRICE_CAPS = ['max_price', 'max_hourly_cost']

export class Conversion {
  readonly file: string
  /** The command line's input. It is a copy, because the conversion may change `--volume`. */
  readonly typed: TaskInvocation
  /**
   * The converted job. Paths are relative to the current directory. Ray is off, because none of the source tools starts
   * it.
   */
  readonly job: JobFile = { perNode: true, ray: 'none' }
  /** The inputs, if the job is a map. */
  map: string[] | undefined
  /** The script's initial directory, and the base of relative mount targets. */
  startDir = '.'
  readonly ignored: string[] = []
  readonly notes: string[] = []
  /** Unlike notes, they are also printed with `--quiet`. */
  readonly warnings: string[] = []
  readonly refusals: string[] = []
  readonly #fieldLocations = new Map<string, string>()

  constructor(file: string, typed: TaskInvocation) {
    this.file = file
    this.typed = { ...typed, flags: { ...typed.flags } }
  }

  get nodes(): number {
    return Number(this.typed.flags.nodes ?? this.job.nodes ?? 1)
  }

  get hasImage(): boolean {
    return (this.typed.flags.image ?? this.job.image) !== undefined
  }

  /** Returns the file and line that a job field came from. */
  readonly at = ([field = '', ...rest]: FieldPath): string =>
    [this.#fieldLocations.get(String(field)) ?? `${this.file}: ${field}`, ...rest].join('.')

  /** Whether a command-line flag replaces or unsets the file's value. */
  isOverridden(field: keyof RunFlags): boolean {
    return this.typed.flags[field] !== undefined || this.typed.flags.unset?.includes(field) === true
  }

  /** Sets a field, unless a flag overrides it. */
  set<F extends keyof JobFile & keyof RunFlags>(field: F, location: string, value: JobFile[F] | undefined): void {
    if (value === undefined || (field !== 'env' && this.isOverridden(field))) return
    this.job[field] = value
    this.#fieldLocations.set(field, location)
  }

  /** The name must also be a valid pipeline name. */
  setName(name: string): void {
    const sanitized = name.replace(/[^\w.-]+/g, '-').replace(/^[._-]+/, '')
    this.set('name', this.file, sanitized.slice(0, 24) || 'task')
  }

  /**
   * Records an error about the task file.
   * @param unless a flag that suppresses the error, because it overrides the rejected value
   */
  refuse(location: string, why: string, unless?: keyof RunFlags): undefined {
    if (unless === undefined || !this.isOverridden(unless)) this.refusals.push(`${location}: ${why}`)
    return undefined
  }

  /**
   * Classifies unconverted fields as ignored or rejected. Unknown ones are rejected, since they might change the
   * result.
   */
  classifyUnconverted(fields: object, rules: UnconvertedFieldRules, locationOf: (name: string) => string): void {
    for (const [name, value] of Object.entries(fields)) {
      if (value === null || value === false) continue
      // The file's price cap is not converted. Set `maxPrice` to 0, so that the job does not spend money without a cap.
      if (PRICE_CAPS.includes(name)) this.set('maxPrice', locationOf(name), 0)
      const why = Object.hasOwn(rules.refused, name) ? rules.refused[name] : undefined
      if (rules.ignored.includes(name)) this.ignored.push(name)
      else this.refuse(locationOf(name), why ?? 'not supported; check the spelling, or remove it')
    }
  }
}

export interface UnconvertedFieldRules {
  ignored: readonly string[]
  /** Error messages with a suggested fix, keyed by field name. */
  refused: Readonly<Record<string, string>>
}

/** A YAML field without a value is null. */
export function isSet<T>(value: T): value is NonNullable<T> {
  return value !== undefined && value !== null
}

export function splitWords(text: string): string[] {
  return text.trim().split(/\s+/)
}

const UNIT_MIB: Record<string, number> = { K: 1 / 1024, M: 1, G: 1024, T: 1024 ** 2 }

/** SkyPilot, dstack and Slurm all use powers of 1024. NaN if the text is not a size. */
export function sizeMib(text: string, defaultUnit: 'M' | 'G'): number {
  const [, digits, unit = defaultUnit] = /^([\d.]+)\s*(?:([KMGT])I?B?)?$/.exec(text.toUpperCase()) ?? []
  return Math.ceil(Number(digits) * (UNIT_MIB[unit] ?? Number.NaN))
}

export function setMemory(task: Conversion, location: string, mib: number): void {
  if (mib > 0) task.set('memory', location, mib % 1024 === 0 ? `${mib / 1024}GiB` : `${Math.ceil(mib)}MiB`)
  else task.refuse(location, 'this is not an amount of memory; pass one, such as --memory 16GB', 'memory')
}

export function setCount(task: Conversion, field: 'cpus' | 'nodes', location: string, count: number): void {
  if (Number.isInteger(count) && count > 0) task.set(field, location, count)
  else task.refuse(location, `this is not a positive whole number; pass one, such as --${field} 2`, field)
}
