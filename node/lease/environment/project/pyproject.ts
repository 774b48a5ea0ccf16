/** Reads a project's dependencies from `pyproject.toml`: the `project` table or Poetry's tables. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { logicalLines, normalName } from '../packages/requirements.ts'
import { exclusionOverride } from '../packages/optional-requirements.ts'
import { type DeclaredPackage, isVendor, projectItself, type ProjectFile } from './declared.ts'
import { chooseSets, type Runner, setLabel, type DependencySelection } from './extras.ts'
import type { LockedSet, LockDependency } from './lock-graph.ts'
import { pythonWithin } from './platforms.ts'
import { type PoetryConstraint, PoetryTable, rangeOf } from './poetry-constraints.ts'
import { parseDependencyLine, dynamicProject, hasSetupDependencies } from './requirement.ts'
import { type PackageSource, Sources, workspaceAbove } from './sources.ts'
import { Conflicts, conflictsOf } from './uv-conflicts.ts'
import { parseToml } from '../toml.ts'

const StringList = z.array(z.string()).default([])
const DependencyLists = z
  .record(z.string(), z.array(z.union([z.string(), z.object({ 'include-group': z.string() })])))
  .default({})
const Scripts = z.record(z.string(), z.unknown()).default({})
const FileDirective = z.looseObject({ file: z.union([z.string(), z.array(z.string())]).default([]) })
const Pyproject = z.looseObject({
  project: z
    .looseObject({
      name: z.string().optional(),
      'requires-python': z.string().optional(),
      dependencies: z.array(z.string()).default([]),
      dynamic: StringList,
      scripts: Scripts,
      'optional-dependencies': DependencyLists
    })
    .optional(),
  'dependency-groups': DependencyLists,
  'build-system': z.looseObject({ requires: StringList }).optional(),
  tool: z
    .looseObject({
      uv: z
        .looseObject({
          'dev-dependencies': StringList,
          'constraint-dependencies': StringList,
          'override-dependencies': z.array(z.unknown()).default([]),
          'exclude-dependencies': z.array(z.unknown()).default([]),
          'default-groups': z.union([z.literal('all'), z.array(z.string())]).optional(),
          conflicts: Conflicts
        })
        .optional(),
      pdm: z.looseObject({ 'dev-dependencies': z.record(z.string(), StringList).default({}) }).optional(),
      setuptools: z
        .looseObject({ dynamic: z.looseObject({ dependencies: FileDirective.optional() }).optional() })
        .optional(),
      poetry: z
        .looseObject({
          name: z.string().optional(),
          extras: z.record(z.string(), StringList).default({}),
          dependencies: PoetryTable,
          scripts: Scripts,
          'dev-dependencies': PoetryTable,
          group: z.record(z.string(), z.looseObject({ dependencies: PoetryTable })).default({})
        })
        .optional()
    })
    .optional()
})

/** A dependency, both as a requirement line and as fields for looking it up in a lock. */
interface Dependency extends LockDependency {
  line: string
  /** Its entry in Poetry's table. */
  entry?: PackageSource
  /** The ranges of Poetry's `^1 || ^2`, of which one has to hold. */
  alternatives?: string[] | undefined
}

/** A project's declared dependencies, extras and groups. */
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
  const { python, ...poetryTable } = poetry?.dependencies ?? {}
  const rawName = project?.name ?? poetry?.name
  const name = rawName === undefined ? undefined : normalName(rawName)
  const extras = project?.['optional-dependencies'] ?? {}
  /** Expands included groups, and references to the project's own extras, into their dependencies. */
  const expand = (lines: (typeof groups)[string] = [], seen = new Set<unknown>()): Dependency[] => {
    if (seen.has(lines)) return []
    seen.add(lines)
    return lines.flatMap((line) => {
      if (typeof line !== 'string') return expand(entryOf(groups, line['include-group']), seen)
      const need = parseDependency(line)
      if (need.name === name) return need.extras?.flatMap((extra) => expand(entryOf(extras, extra), seen)) ?? []
      // Poetry 2 keeps the source of such a dependency in its own table.
      const [entry] = entryOf(poetryTable, need.name) ?? []
      return [{ ...need, ...(entry && { entry }) }]
    })
  }
  const poetryDependencies = (
    entries: typeof poetryTable,
    isIncluded = (_: PoetryConstraint, _name: string): boolean => true
  ): Dependency[] =>
    Object.entries(entries).flatMap(([key, all]) =>
      all.flatMap((each) => (isIncluded(each, key) ? fromPoetry(key, each) : []))
    )
  const poetryExtraDependencies = (names: readonly string[]): Dependency[] =>
    poetryDependencies(poetryTable, (_, key) => names.some((each) => normalName(each) === normalName(key)))
  const setEntries: Array<readonly [LockedSet['kind'], string, Dependency[]]> = [
    ...Object.entries(extras).map(([key, lines]) => ['extra', key, expand(lines)] as const),
    ...Object.entries(poetry?.extras ?? {}).map(
      ([key, names]) => ['extra', key, poetryExtraDependencies(names)] as const
    ),
    ...Object.entries(groups).map(([key, lines]) => ['group', key, expand(lines)] as const),
    ...Object.entries(pdm?.['dev-dependencies'] ?? {}).map(
      ([key, lines]) =>
        [
          'group',
          key,
          expand(lines.map((line) => line.replace(/^-e\s+/, '').replace('file:///${PROJECT_ROOT}', '.')))
        ] as const
    ),
    ...Object.entries(poetry?.group ?? {}).map(
      ([key, each]) => ['group', key, poetryDependencies(each.dependencies)] as const
    )
  ]
  const dev = [...expand(uv?.['dev-dependencies']), ...poetryDependencies(poetry?.['dev-dependencies'] ?? {})]
  if (dev.length > 0) setEntries.push(['group', 'dev', dev])
  const namesInSets = new Set(setEntries.flatMap(([, , needs]) => needs.map((each) => each.name)))
  // An optional package that no extra lists becomes an extra of its own.
  for (const each of poetryDependencies(
    poetryTable,
    ({ optional }, key) => optional && !namesInSets.has(normalName(key))
  ))
    setEntries.push(['extra', each.name, [each]])
  const dynamic = [setuptools?.dynamic?.dependencies?.file ?? []]
    .flat()
    .flatMap((file) => logicalLines(readTextFile(join(dirname(path), file))))
    .flatMap(({ text }) => (text.startsWith('-') ? [] : text))
  const listedDependencies = expand([...(project?.dependencies ?? []), ...dynamic])
  const namesInExtras = new Set(Object.values(extras).flatMap((lines) => expand(lines).map((each) => each.name)))
  const isOnlyInPoetryTable = (key: string): boolean =>
    !namesInExtras.has(key) && !listedDependencies.some((each) => each.name === key)
  return {
    name,
    needs: [
      ...listedDependencies,
      ...poetryDependencies(poetryTable, ({ optional }, key) => !optional && isOnlyInPoetryTable(normalName(key)))
    ],
    sets: [...Map.groupBy(setEntries, ([kind, key]) => `${kind} ${key}`).values()].map((sameSet) => {
      const [[kind, key]] = sameSet as [(typeof setEntries)[number]]
      return {
        kind,
        name: key,
        needs: sameSet.flatMap(([, , needs]) => needs),
        conflicts: conflictsOf({ kind, name: key }, uv?.conflicts)
      }
    }),
    // Poetry writes `^3.11` into both tables.
    python: rangeOf(project?.['requires-python'] ?? python?.[0]?.version ?? '*')
  }
}

/**
 * Returns a project's dependencies, including those of the chosen extras and groups.
 * @param chosen labels such as `extra plots`
 */
export function dependenciesWithSets({ needs, sets }: ProjectNeeds, chosen: readonly string[] = []): Dependency[] {
  const selectedSets = sets.filter((set) => chosen.map(normalName).includes(normalName(setLabel(set))))
  return [...needs, ...selectedSets.flatMap((set): Dependency[] => set.needs)]
}

/**
 * Returns the groups that the runner installs by default. Without a runner, follows `uv sync --no-dev`.
 * @param all the project's groups
 */
export function defaultGroups(path: string, all: readonly string[], runner?: Runner): string[] {
  const { uv, poetry } = readProject(path).tool ?? {}
  if (runner?.tool === 'poetry' || runner?.tool === 'pdm')
    return all.filter((name) => entryOf(poetry?.group ?? {}, name)?.['optional'] !== true)
  const configured = uv?.['default-groups'] ?? ['dev']
  const hasDev = runner?.tool === 'uv' && !runner.switches.includes('--no-dev')
  const isDefault = (name: string): boolean =>
    configured === 'all' || configured.map(normalName).includes(normalName(name))
  return all.filter((name) => (hasDev || name !== 'dev') && isDefault(name))
}

/**
 * Throws if a build requirement has a custom source. Builds use the provider's index, which could serve an unrelated
 * package of the same name.
 */
export function refuseBuildSources(dir: string): void {
  const path = join(dir, 'pyproject.toml')
  if (!existsSync(path)) return
  const sources = new Sources(dir)
  const needs = readProject(path)['build-system']?.requires.flatMap((line) => parseDependencyLine(line, dir)) ?? []
  const customSourced = needs
    .flatMap((each) => sources.place(each, []))
    .find(({ problem, indexes: { pinned } = {} }) => problem ?? (pinned && !isVendor(pinned)))
  if (customSourced !== undefined)
    throw new Error(`its build needs ${customSourced.name} from a source of its own: depend on a wheel of it`)
}

/** Whether the project's dependencies are known only after building it. */
function hasDynamicNeeds(path: string, { extras }: DependencySelection): boolean {
  const { project, tool } = readProject(path)
  if (Object.keys(tool?.poetry?.dependencies ?? {}).length > 0) return false
  if (project === undefined) return hasSetupDependencies(dirname(path))
  if (extras.length > 0 && project.dynamic.includes('optional-dependencies')) return true
  return project.dynamic.includes('dependencies') && tool?.setuptools?.dynamic?.dependencies === undefined
}

/** Reads a project without a lock. */
export async function readPyproject(path: string, wanted: DependencySelection): Promise<ProjectFile> {
  const dir = dirname(path)
  const { name, needs, sets, python } = projectNeeds(path)
  const namesOf = (entries: readonly LockDependency[]): string[] => entries.map((each) => each.name)
  const groups = defaultGroups(
    path,
    sets.flatMap((set) => (set.kind === 'group' ? set.name : [])),
    wanted.runner
  )
  const isDynamic = hasDynamicNeeds(path, wanted)
  const builtExtras = isDynamic
    ? wanted.extras.filter((extra) => !sets.some((set) => normalName(set.name) === normalName(extra)))
    : []
  const projectPackage = isDynamic
    ? [dynamicProject(dir, builtExtras)]
    : name === undefined
      ? []
      : [projectItself(name)]
  const selectedSets = chooseSets(
    sets.map((set) => ({ ...set, direct: namesOf(set.needs), all: new Set(namesOf(set.needs)) })),
    new Set(namesOf(needs)),
    {
      ...wanted,
      extras: wanted.extras.filter((extra) => !builtExtras.includes(extra)),
      groups: [...wanted.groups, ...groups]
    }
  )
  const chosen = selectedSets.map(setLabel)
  const sources = new Sources(dir)
  const withSources = ({ line, entry }: Dependency): DeclaredPackage[] =>
    parseDependencyLine(line, dir).flatMap((each) => sources.place(each, chosen, entry))
  // In a workspace, uv reads these settings from its root.
  const { uv } = readProject(join(workspaceAbove(dir)[0] ?? dir, 'pyproject.toml')).tool ?? {}
  // A workspace root that is not a project itself installs all its members.
  if (name === undefined) needs.push(...sources.members.map(parseDependency))
  const constraints = uv?.['constraint-dependencies'] ?? []
  const excluded = (uv?.['exclude-dependencies'] ?? []).flatMap((each) =>
    typeof each === 'string' ? exclusionOverride(each) : []
  )
  const overrides = [...(uv?.['override-dependencies'] ?? []), ...excluded].flatMap((line) =>
    typeof line === 'string' ? parseDependency(line) : []
  )
  const overridesOf = Map.groupBy(overrides, (each) => each.name)
  const packages = [...needs, ...selectedSets.flatMap((set): Dependency[] => set.needs)]
    .flatMap((need) => overridesOf.get(need.name) ?? need)
    .flatMap(withSources)
  // Constraints and overrides can set the source of a transitive dependency.
  const sourced = [...constraints.flatMap((line) => parseDependencyLine(line, dir)), ...overrides.flatMap(withSources)]
  const transitiveWithSources = sourced.flatMap((each): DeclaredPackage[] => {
    if (each.problem !== undefined) return [{ ...each, isMention: true }]
    return each.indexes?.pinned === undefined || packages.some((other) => other.name === each.name) ? [] : [each]
  })
  // On a provider, an override would also replace the package's source, so packages with a source get none.
  const namesWithSource = new Set(
    [...packages, ...transitiveWithSources].flatMap((each) =>
      (each.problem ?? each.indexes) === undefined ? [] : each.name
    )
  )
  const file = {
    packages: [...packages, ...transitiveWithSources, ...sources.nonIndexPackages(chosen), ...projectPackage],
    indexUses: sources.indexUses,
    options: [...sources.options, ...constraints.flatMap((line) => (/[@[]/.test(line) ? [] : `-c ${line}`))],
    overrides: overrides.flatMap((each) =>
      namesWithSource.has(each.name) || each.name === 'ray' || each.line.includes('@') ? [] : each.line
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
 * Converts a call of one of the project's entry point scripts into a `python -c` command, since the script exists only
 * where the project is installed. Returns undefined for any other command.
 */
export function entryPointCommand(dir: string, [name = '', ...args]: readonly string[]): string[] | undefined {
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

function parseDependency(line: string): Dependency {
  const [withoutMarker = '', marker] = line.split(';', 2)
  const extras = /\[([^\]]*)\]/
    .exec(withoutMarker)?.[1]
    ?.split(',')
    .map((each) => each.trim())
  const accepts = /(?:[=<>~!]=?=?\s*[\w.*+!-]+\s*,?\s*)+/.exec(withoutMarker.replace(/\[[^\]]*\]/, ''))?.[0]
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
  // A pip requirement cannot express alternatives. Use the last one, which is usually the newest.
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
