/** Reads what a project needs from `pyproject.toml`: the table `project`, or that of Poetry. */
import { join } from 'node:path'
import { parse as parseToml } from 'smol-toml'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import type { Need } from './lock-graph.ts'
import { MACHINES, satisfies } from './machines.ts'
import type { ProjectFile, UsesPackage } from './packages.ts'

/** What Poetry says of a package that is needed. A text is the version alone. */
const Constraint = z.preprocess(
  (given) => (typeof given === 'string' ? { version: given } : given),
  z.looseObject({
    version: z.string().default('*'),
    python: z.string().optional(),
    markers: z.string().optional(),
    extras: z.array(z.string()).default([]),
    optional: z.boolean().default(false)
  })
)
export type PoetryConstraint = z.infer<typeof Constraint>
/** By the names of the packages. Some have several, for different machines. */
export const PoetryTable = z
  .record(
    z.string(),
    z.preprocess((given) => [given].flat(), z.array(Constraint))
  )
  .default({})
const Lines = z.record(z.string(), z.array(z.unknown())).default({})
const Scripts = z.record(z.string(), z.unknown()).default({})
const Pyproject = z.looseObject({
  project: z
    .looseObject({
      'requires-python': z.string().optional(),
      dependencies: z.array(z.string()).default([]),
      scripts: Scripts,
      'optional-dependencies': Lines
    })
    .optional(),
  'dependency-groups': Lines,
  tool: z
    .looseObject({
      poetry: z
        .looseObject({
          dependencies: PoetryTable,
          scripts: Scripts,
          'dev-dependencies': PoetryTable,
          group: z.record(z.string(), z.looseObject({ dependencies: PoetryTable })).default({})
        })
        .optional()
    })
    .optional()
})

/** What a project needs, as lines of a requirements file and for the search in a lock. */
export interface ProjectNeeds {
  lines: string[]
  needs: Need[]
  /** Such as `>=3.11,<3.13`. */
  python: string | undefined
}

/**
 * @param toml the parsed file
 * @param uses groups besides the main one, such as tests, are only taken if the program uses one of their packages
 */
export function projectNeeds(toml: unknown, uses: UsesPackage): ProjectNeeds {
  const { project, tool, 'dependency-groups': groups } = Pyproject.parse(toml)
  const { poetry } = tool ?? {}
  const { python, ...main } = poetry?.dependencies ?? {}
  const isUsed = (names: readonly string[]): boolean => names.some(uses)
  const more = [...Object.values(project?.['optional-dependencies'] ?? {}), ...Object.values(groups)]
    .map((group) => group.filter((line) => typeof line === 'string'))
    .filter((group) => isUsed(group.map(nameOf)))
  const tables = [
    main,
    ...[
      poetry?.['dev-dependencies'] ?? {},
      ...Object.values(poetry?.group ?? {}).map(({ dependencies }) => dependencies)
    ].filter((table) => isUsed(Object.keys(table)))
  ]
  const written = [...(project?.dependencies ?? []), ...more.flat()].map((line) => ({ line, need: needOf(line) }))
  const ofPoetry = tables.flatMap((table) =>
    Object.entries(table).flatMap(([name, some]) => some.flatMap((each) => fromPoetry(name, each, uses)))
  )
  const all = [...written, ...ofPoetry]
  return {
    lines: all.map(({ line }) => line),
    needs: all.map(({ need }) => need),
    // Poetry writes `^3.11` into both tables.
    python: rangeOf(project?.['requires-python'] ?? python?.[0]?.version ?? '*')
  }
}

/** Reads a project without a lock. */
export async function readPyproject(path: string, uses: UsesPackage): Promise<ProjectFile> {
  const { lines, python } = projectNeeds(parseToml(readTextFile(path)), uses)
  const pythons = new Set(
    MACHINES.map((each) => each.python).filter((each) => python === undefined || satisfies(`${each}.99`, python))
  )
  return { text: lines.join('\n'), python: pythons.size === 1 ? [...pythons][0] : undefined }
}

/**
 * What runs a script of the project, which exists as a command only where the project is installed. Undefined if the command
 * is none.
 */
export function scriptOf(dir: string, [name = '', ...args]: readonly string[]): string[] | undefined {
  try {
    const { project, tool } = Pyproject.parse(parseToml(readTextFile(join(dir, 'pyproject.toml'))))
    const scripts = { ...tool?.poetry?.scripts, ...project?.scripts }
    const [, module, call] = /^([\w.]+):([\w.]+)$/.exec(Object.hasOwn(scripts, name) ? String(scripts[name]) : '') ?? []
    if (module === undefined || call === undefined) return undefined
    const [first = ''] = call.split('.')
    const code = `import sys; from ${module} import ${first}; sys.argv[0] = '${name}'; sys.exit(${call}())`
    return /^[\w.-]+$/.test(name) ? ['python', '-c', code, ...args] : undefined
  } catch {
    return undefined
  }
}

function nameOf(line: string): string {
  return /^[\w.-]+/.exec(line.trim())?.[0] ?? ''
}

function needOf(line: string): Need {
  const [bare = '', marker] = line.split(';', 2)
  const extras = /\[([^\]]*)\]/
    .exec(bare)?.[1]
    ?.split(',')
    .map((each) => each.trim())
  const accepts = /(?:[=<>~!]=?=?\s*[\w.*+!-]+\s*,?\s*)+/.exec(bare.replace(/\[[^\]]*\]/, ''))?.[0]
  return {
    name: nameOf(line),
    marker: marker?.trim(),
    extras,
    accepts
  }
}

function fromPoetry(
  name: string,
  { version, python, markers, extras, optional, ...rest }: PoetryConstraint,
  uses: UsesPackage
): Array<{ line: string; need: Need }> {
  if (optional && !uses(name)) return []
  const accepts = rangeOf(version)
  const clauses = rangeOf(python ?? '*')?.split(',') ?? []
  const conditions = [
    ...clauses.map((clause) => clause.replace(/^([<>=!~]+)(.*)$/, 'python_version $1 "$2"')),
    ...(markers === undefined ? [] : [`(${markers})`])
  ].join(' and ')
  const marker = conditions === '' ? '' : ` ; ${conditions}`
  const address = ['git', 'url', 'path'].find((key) => key in rest)
  const line =
    address === undefined
      ? `${name}${extras.length === 0 ? '' : `[${extras.join(',')}]`}${accepts ?? ''}${marker}`
      : `${name} @ ${address}`
  return [{ line, need: { name, extras, accepts, marker: conditions === '' ? undefined : conditions } }]
}

/** Poetry's constraint as pip writes it: `^1.2` is `>=1.2,<2`. Undefined for any version, and for alternatives. */
export function rangeOf(constraint: string): string | undefined {
  const text = constraint.trim()
  if (text === '' || text === '*' || text.includes('||')) return undefined
  const parts = text.split(/\s*,\s*|\s+(?=[<>=!~^])/).map((part) => {
    const [, sign = '', version = ''] = /^(===|[<>=!~]=|[<>=~^])?\s*v?(\S+)$/.exec(part) ?? []
    if (sign === '^') return `>=${version},<${next(version, /^0*[1-9]/)}`
    if (sign === '~') return `>=${version},<${next(version, undefined)}`
    if (sign === '' || sign === '=') return `==${version}`
    return `${sign}${version}`
  })
  return parts.join(',')
}

/** The first version that `^` (up to the first number that is not 0) or `~` (up to the second one) no longer accepts. */
function next(version: string, significant: RegExp | undefined): string {
  const numbers = (/^\d+(\.\d+)*/.exec(version)?.[0] ?? '0').split('.').map(Number)
  const first = numbers.findIndex((each) => significant?.test(String(each)))
  const at = significant === undefined ? Math.min(1, numbers.length - 1) : first < 0 ? numbers.length - 1 : first
  return [...numbers.slice(0, at), (numbers[at] ?? 0) + 1].join('.')
}
