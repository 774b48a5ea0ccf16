/** Reads what a project needs from `pyproject.toml`: the table `project`, or that of Poetry. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parse as parseToml } from 'smol-toml'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { logicalLines, normalName } from '../packages/requirements.ts'
import { excluding } from '../packages/optional-requirements.ts'
import { type Declared, isVendor, itself, type ProjectFile } from './declared.ts'
import { chooseSets, type Runner, setLabel, type Wanted } from './extras.ts'
import type { LockedSet, Need } from './lock-graph.ts'
import { pythonWithin } from './platforms.ts'
import { type PoetryConstraint, PoetryTable, rangeOf } from './poetry-constraints.ts'
import { declaredBy, dynamicProject, hasSetupDependencies } from './requirement.ts'
import { type PackageSource, Sources, workspaceAbove } from './sources.ts'
import { Conflicts, conflictsOf } from './uv-conflicts.ts'

const Texts = z.array(z.string()).default([])
const Lines = z
  .record(z.string(), z.array(z.union([z.string(), z.object({ 'include-group': z.string() })])))
  .default({})
const Scripts = z.record(z.string(), z.unknown()).default({})
const InFiles = z.looseObject({ file: z.union([z.string(), z.array(z.string())]).default([]) })
const Pyproject = z.looseObject({
  project: z
    .looseObject({
      name: z.string().optional(),
      'requires-python': z.string().optional(),
      dependencies: z.array(z.string()).default([]),
      dynamic: Texts,
      scripts: Scripts,
      'optional-dependencies': Lines
    })
    .optional(),
  'dependency-groups': Lines,
  'build-system': z.looseObject({ requires: Texts }).optional(),
  tool: z
    .looseObject({
      uv: z
        .looseObject({
          'dev-dependencies': Texts,
          'constraint-dependencies': Texts,
          'override-dependencies': z.array(z.unknown()).default([]),
          'exclude-dependencies': z.array(z.unknown()).default([]),
          'default-groups': z.union([z.literal('all'), z.array(z.string())]).optional(),
          conflicts: Conflicts
        })
        .optional(),
      pdm: z.looseObject({ 'dev-dependencies': z.record(z.string(), Texts).default({}) }).optional(),
      setuptools: z.looseObject({ dynamic: z.looseObject({ dependencies: InFiles.optional() }).optional() }).optional(),
      poetry: z
        .looseObject({
          name: z.string().optional(),
          extras: z.record(z.string(), Texts).default({}),
          dependencies: PoetryTable,
          scripts: Scripts,
          'dev-dependencies': PoetryTable,
          group: z.record(z.string(), z.looseObject({ dependencies: PoetryTable })).default({})
        })
        .optional()
    })
    .optional()
})

/** A dependency, as a line of a requirements file and for the search in a lock. */
interface Dependency extends Need {
  line: string
  /** What Poetry's table says of it. */
  entry?: PackageSource
  /** The ranges of Poetry's `^1 || ^2`, of which one has to hold. */
  alternatives?: string[] | undefined
}

/** What a project needs. */
export interface ProjectNeeds {
  name: string | undefined
  needs: Dependency[]
  sets: Array<LockedSet & { needs: Dependency[] }>
  /** Such as `>=3.11,<3.13`. */
  python: string | undefined
}

function readProject(path: string): z.infer<typeof Pyproject> {
  return Pyproject.parse(parseToml(readTextFile(path)))
}

export function projectNeeds(path: string): ProjectNeeds {
  const { project, tool, 'dependency-groups': groups } = readProject(path)
  const { pdm, poetry, setuptools, uv } = tool ?? {}
  const { python, ...table } = poetry?.dependencies ?? {}
  const called = project?.name ?? poetry?.name
  const name = called === undefined ? undefined : normalName(called)
  const extras = project?.['optional-dependencies'] ?? {}
  /** Replaces groups that are included, and extras of the project itself, by their lines. */
  const expand = (lines: (typeof groups)[string] = [], seen = new Set<unknown>()): Dependency[] => {
    if (seen.has(lines)) return []
    seen.add(lines)
    return lines.flatMap((line) => {
      if (typeof line !== 'string') return expand(entryOf(groups, line['include-group']), seen)
      const need = needOf(line)
      if (need.name === name) return need.extras?.flatMap((extra) => expand(entryOf(extras, extra), seen)) ?? []
      // Poetry 2 adds the source of such a line in its own table.
      const [entry] = entryOf(table, need.name) ?? []
      return [{ ...need, ...(entry && { entry }) }]
    })
  }
  const ofTable = (some: typeof table, isTaken = (_: PoetryConstraint, _name: string): boolean => true): Dependency[] =>
    Object.entries(some).flatMap(([key, all]) =>
      all.flatMap((each) => (isTaken(each, key) ? fromPoetry(key, each) : []))
    )
  const ofExtra = (names: readonly string[]): Dependency[] =>
    ofTable(table, (_, key) => names.some((each) => normalName(each) === normalName(key)))
  const parts: Array<readonly [LockedSet['kind'], string, Dependency[]]> = [
    ...Object.entries(extras).map(([key, lines]) => ['extra', key, expand(lines)] as const),
    ...Object.entries(poetry?.extras ?? {}).map(([key, names]) => ['extra', key, ofExtra(names)] as const),
    ...Object.entries(groups).map(([key, lines]) => ['group', key, expand(lines)] as const),
    ...Object.entries(pdm?.['dev-dependencies'] ?? {}).map(
      ([key, lines]) =>
        [
          'group',
          key,
          expand(lines.map((line) => line.replace(/^-e\s+/, '').replace('file:///${PROJECT_ROOT}', '.')))
        ] as const
    ),
    ...Object.entries(poetry?.group ?? {}).map(([key, each]) => ['group', key, ofTable(each.dependencies)] as const)
  ]
  const dev = [...expand(uv?.['dev-dependencies']), ...ofTable(poetry?.['dev-dependencies'] ?? {})]
  if (dev.length > 0) parts.push(['group', 'dev', dev])
  const inSets = new Set(parts.flatMap(([, , needs]) => needs.map((each) => each.name)))
  // An optional package that no extra names is a set of its own.
  for (const each of ofTable(table, ({ optional }, key) => optional && !inSets.has(normalName(key))))
    parts.push(['extra', each.name, [each]])
  const dynamic = [setuptools?.dynamic?.dependencies?.file ?? []]
    .flat()
    .flatMap((file) => logicalLines(readTextFile(join(dirname(path), file))))
    .flatMap(({ text }) => (text.startsWith('-') ? [] : text))
  const written = expand([...(project?.dependencies ?? []), ...dynamic])
  const inExtras = new Set(Object.values(extras).flatMap((lines) => expand(lines).map((each) => each.name)))
  const isOwn = (key: string): boolean => !inExtras.has(key) && !written.some((each) => each.name === key)
  return {
    name,
    needs: [...written, ...ofTable(table, ({ optional }, key) => !optional && isOwn(normalName(key)))],
    sets: [...Map.groupBy(parts, ([kind, key]) => `${kind} ${key}`).values()].map((same) => {
      const [[kind, key]] = same as [(typeof parts)[number]]
      return {
        kind,
        name: key,
        needs: same.flatMap(([, , needs]) => needs),
        conflicts: conflictsOf({ kind, name: key }, uv?.conflicts)
      }
    }),
    // Poetry writes `^3.11` into both tables.
    python: rangeOf(project?.['requires-python'] ?? python?.[0]?.version ?? '*')
  }
}

/** What a project asks for, with these extras and groups. @param chosen like `extra plots` */
export function needsWith({ needs, sets }: ProjectNeeds, chosen: readonly string[] = []): Dependency[] {
  const taken = sets.filter((set) => chosen.map(normalName).includes(normalName(setLabel(set))))
  return [...needs, ...taken.flatMap((set): Dependency[] => set.needs)]
}

/**
 * The groups that the runner installs by default. Without one, those of `uv sync --no-dev`.
 * @param all the project's groups
 */
export function defaultGroups(path: string, all: readonly string[], runner?: Runner): string[] {
  const { uv, poetry } = readProject(path).tool ?? {}
  if (runner?.tool === 'poetry' || runner?.tool === 'pdm')
    return all.filter((name) => entryOf(poetry?.group ?? {}, name)?.['optional'] !== true)
  const named = uv?.['default-groups'] ?? ['dev']
  const hasDev = runner?.tool === 'uv' && !runner.switches.includes('--no-dev')
  const isDefault = (name: string): boolean => named === 'all' || named.map(normalName).includes(normalName(name))
  return all.filter((name) => (hasDev || name !== 'dev') && isDefault(name))
}

/** Builds take their requirements from the provider's index, where a namesake could stand in for one with a source. */
export function refuseBuildSources(dir: string): void {
  const path = join(dir, 'pyproject.toml')
  if (!existsSync(path)) return
  const sources = new Sources(dir)
  const needs = readProject(path)['build-system']?.requires.flatMap((line) => declaredBy(line, dir)) ?? []
  const own = needs
    .flatMap((each) => sources.place(each, []))
    .find(({ problem, indexes: { pinned } = {} }) => problem ?? (pinned && !isVendor(pinned)))
  if (own !== undefined)
    throw new Error(`its build needs ${own.name} from a source of its own: depend on a wheel of it`)
}

/** Whether only a build can tell what the project needs. */
function hasDynamicNeeds(path: string, { extras }: Wanted): boolean {
  const { project, tool } = readProject(path)
  if (Object.keys(tool?.poetry?.dependencies ?? {}).length > 0) return false
  if (project === undefined) return hasSetupDependencies(dirname(path))
  if (extras.length > 0 && project.dynamic.includes('optional-dependencies')) return true
  return project.dynamic.includes('dependencies') && tool?.setuptools?.dynamic?.dependencies === undefined
}

/** Reads a project without a lock. */
export async function readPyproject(path: string, wanted: Wanted): Promise<ProjectFile> {
  const dir = dirname(path)
  const { name, needs, sets, python } = projectNeeds(path)
  const namesOf = (some: readonly Need[]): string[] => some.map((each) => each.name)
  const groups = defaultGroups(
    path,
    sets.flatMap((set) => (set.kind === 'group' ? set.name : [])),
    wanted.runner
  )
  const isDynamic = hasDynamicNeeds(path, wanted)
  const builtExtras = isDynamic
    ? wanted.extras.filter((extra) => !sets.some((set) => normalName(set.name) === normalName(extra)))
    : []
  const own = isDynamic ? [dynamicProject(dir, builtExtras)] : name === undefined ? [] : [itself(name)]
  const taken = chooseSets(
    sets.map((set) => ({ ...set, direct: namesOf(set.needs), all: new Set(namesOf(set.needs)) })),
    new Set(namesOf(needs)),
    {
      ...wanted,
      extras: wanted.extras.filter((extra) => !builtExtras.includes(extra)),
      groups: [...wanted.groups, ...groups]
    }
  )
  const chosen = taken.map(setLabel)
  const sources = new Sources(dir)
  const place = ({ line, entry }: Dependency): Declared[] =>
    declaredBy(line, dir).flatMap((each) => sources.place(each, chosen, entry))
  // In a workspace, uv reads these settings from its root.
  const { uv } = readProject(join(workspaceAbove(dir)[0] ?? dir, 'pyproject.toml')).tool ?? {}
  // A root that is no project stands for all its members.
  if (name === undefined) needs.push(...sources.members.map(needOf))
  const constraints = uv?.['constraint-dependencies'] ?? []
  const excluded = (uv?.['exclude-dependencies'] ?? []).flatMap((each) =>
    typeof each === 'string' ? excluding(each) : []
  )
  const overrides = [...(uv?.['override-dependencies'] ?? []), ...excluded].flatMap((line) =>
    typeof line === 'string' ? needOf(line) : []
  )
  const overridesOf = Map.groupBy(overrides, (each) => each.name)
  const packages = [...needs, ...taken.flatMap((set): Dependency[] => set.needs)]
    .flatMap((need) => overridesOf.get(need.name) ?? need)
    .flatMap(place)
  // These lines can give a dependency of another package its source.
  const sourced = [...constraints.flatMap((line) => declaredBy(line, dir)), ...overrides.flatMap(place)]
  const mentioned = sourced.flatMap((each): Declared[] => {
    if (each.problem !== undefined) return [{ ...each, isMention: true }]
    return each.indexes?.pinned === undefined || packages.some((other) => other.name === each.name) ? [] : [each]
  })
  // At a provider, an override would also replace the source of a line.
  const bound = new Set(
    [...packages, ...mentioned].flatMap((each) => ((each.problem ?? each.indexes) === undefined ? [] : each.name))
  )
  const file = {
    packages: [...packages, ...mentioned, ...sources.foreign(chosen), ...own],
    indexUses: sources.indexUses,
    options: [...sources.options, ...constraints.flatMap((line) => (/[@[]/.test(line) ? [] : `-c ${line}`))],
    overrides: overrides.flatMap((each) =>
      bound.has(each.name) || each.name === 'ray' || each.line.includes('@') ? [] : each.line
    ),
    searched: sources.searched,
    changes: [...sources.changes],
    chosen,
    python: pythonWithin(python)
  }
  const { env } = wanted
  if (sources.resolverSettings.size === 0 || env === undefined) return file
  return await (await import('./uv-project.ts')).withUvVersions(file, [...sources.resolverSettings], { cwd: dir, env })
}

/**
 * What runs a script of the project, which exists as a command only where the project is installed. Undefined if the command
 * is none.
 */
export function scriptOf(dir: string, [name = '', ...args]: readonly string[]): string[] | undefined {
  try {
    const { project, tool } = readProject(join(dir, 'pyproject.toml'))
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

function entryOf<T>(table: Readonly<Record<string, T>>, name: string): T | undefined {
  return Object.entries(table).find(([key]) => normalName(key) === normalName(name))?.[1]
}

function needOf(line: string): Dependency {
  const [bare = '', marker] = line.split(';', 2)
  const extras = /\[([^\]]*)\]/
    .exec(bare)?.[1]
    ?.split(',')
    .map((each) => each.trim())
  const accepts = /(?:[=<>~!]=?=?\s*[\w.*+!-]+\s*,?\s*)+/.exec(bare.replace(/\[[^\]]*\]/, ''))?.[0]
  return {
    line: line.trim(),
    name: normalName(/^[\w.-]+/.exec(line.trim())?.[0] ?? ''),
    marker: marker?.trim(),
    extras,
    accepts
  }
}

function fromPoetry(name: string, entry: PoetryConstraint): Dependency {
  const { version, python, platform, markers, extras } = entry
  const accepts = rangeOf(version)
  const clauses = rangeOf(python ?? '*')?.split(',') ?? []
  const conditions = [
    ...clauses.map((clause) => clause.replace(/^([<>=!~]+)(.*)$/, 'python_version $1 "$2"')),
    ...(platform === undefined ? [] : [`sys_platform == "${platform}"`]),
    ...(markers === undefined ? [] : [`(${markers})`])
  ].join(' and ')
  const marker = conditions === '' ? '' : ` ; ${conditions}`
  // A requirement has no alternatives, and people write the newest one last.
  const range = rangeOf(version.split('||').at(-1) ?? '')
  const line = `${name}${extras.length === 0 ? '' : `[${extras.join(',')}]`}${range ?? ''}${marker}`
  const alternatives = version.includes('||') ? version.split('||').map((each) => rangeOf(each) ?? '') : undefined
  return {
    line,
    entry,
    name: normalName(name),
    extras,
    accepts,
    alternatives,
    marker: conditions === '' ? undefined : conditions
  }
}
