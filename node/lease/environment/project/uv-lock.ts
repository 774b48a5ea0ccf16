/**
 * Reads `uv.lock`. Its dependency graph shows which extras the program's imports need. uv then exports the packages. On
 * a machine without uv, the packages come from the graph instead.
 */
import { existsSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import * as z from 'zod'
import { ownValue } from '../../../../protocol/own-value.ts'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { normalName } from '../packages/requirements.ts'
import { exclusionOverride } from '../packages/optional-requirements.ts'
import {
  type DeclaredPackage,
  FROM_GIT,
  FROM_URL,
  projectItself,
  localPackage,
  type ProjectFile,
  pytorchOptions
} from './declared.ts'
import type { DependencySelection } from './extras.ts'
import {
  fileNameOf,
  type LockedPackage,
  type LockedSet,
  type LockDependency,
  packagesFromLock,
  refuseStale
} from './lock-graph.ts'
import { Conflicts, conflictsOf } from './uv-conflicts.ts'
import { defaultGroups, dependenciesWithSets, projectNeeds } from './pyproject.ts'
import { Sources } from './sources.ts'
import { withUvExport } from './uv-project.ts'
import { parseToml } from '../toml.ts'

const Dependency = z.looseObject({
  name: z.string(),
  version: z.string().optional(),
  source: z.record(z.string(), z.unknown()).optional(),
  marker: z.string().optional(),
  extra: z.array(z.string()).optional()
})
const Dependencies = z.record(z.string(), z.array(Dependency)).default({})
const File = z.looseObject({ url: z.string().optional(), path: z.string().optional(), hash: z.string().optional() })
const Package = z.looseObject({
  name: z.string(),
  version: z.string().default(''),
  source: z.record(z.string(), z.unknown()).default({}),
  'resolution-markers': z.array(z.string()).optional(),
  dependencies: z.array(Dependency).default([]),
  'optional-dependencies': Dependencies,
  'dev-dependencies': Dependencies,
  metadata: z
    .looseObject({
      'provides-extras': z.array(z.string()).default([]),
      'requires-dev': z.record(z.string(), z.unknown()).default({})
    })
    .prefault({}),
  wheels: z.array(File).default([]),
  sdist: File.optional()
})
const UvLock = z.looseObject({
  conflicts: Conflicts,
  'requires-python': z.string().optional(),
  manifest: z
    .looseObject({
      members: z.array(z.string()).default([]),
      overrides: z.array(z.looseObject({ name: z.string().optional(), marker: z.string().optional() })).default([]),
      excludes: z.array(z.unknown()).default([]),
      'dependency-groups': z
        .record(z.string(), z.array(Dependency.extend({ extras: Dependency.shape.extra })))
        .default({})
    })
    .prefault({}),
  package: z.array(Package).default([])
})

type Package = z.infer<typeof Package>

/** @param dir the project directory: that of the lock, or of a workspace member */
export async function readUvLock(path: string, wanted: DependencySelection, dir = dirname(path)): Promise<ProjectFile> {
  const lock = UvLock.parse(parseToml(readTextFile(path)))
  const isMember = dir !== dirname(path)
  const toProjectPath = (folder: string): string =>
    isMember ? relative(dir, resolve(dirname(path), folder)) || '.' : folder
  const projectPackages = lock.package.filter((each) => toProjectPath(folderOf(each) ?? '/') === '.')
  if (isMember && projectPackages.length === 0) throw new Error('it lacks this member of its workspace. Run `uv lock`')
  // A workspace whose root is not a project installs all its members.
  const members = lock.package.filter(({ name }) => lock.manifest.members.includes(name))
  const roots =
    projectPackages.length > 0 ? projectPackages : members.length > 0 ? members : lock.package.filter(folderOf)
  const sets = [
    ...roots.flatMap((each) => [...setsOf(each, 'extra'), ...setsOf(each, 'group')]),
    ...Object.entries(isMember ? {} : lock.manifest['dependency-groups']).map(([name, dependencies]) => ({
      kind: 'group' as const,
      name,
      needs: dependencies.map(({ name, marker, extras }) => ({ name, marker, extras }))
    }))
  ]
  const pyprojectPath = join(dir, 'pyproject.toml')
  const hasProject = existsSync(pyprojectPath)
  const groups = sets.flatMap(({ kind, name }) => (kind === 'group' ? name : []))
  const locked = lock.package.map((row) => toLockedPackage(row, toProjectPath))
  const overriddenNames = [...lock.manifest.overrides.map(({ name }) => name), ...lock.manifest.excludes]
  const manifest = hasProject ? projectNeeds(pyprojectPath) : undefined
  const fromGraph = packagesFromLock(
    {
      packages: locked,
      needs:
        projectPackages.length > 0
          ? projectPackages.flatMap((each) => each.dependencies.map(toLockDependency))
          : roots.map(({ name }) => ({ name })),
      sets: sets.map((set) => ({ ...set, conflicts: conflictsOf(set, lock.conflicts) })),
      python: lock['requires-python']
    },
    {
      ...wanted,
      groups: [...wanted.groups, ...(hasProject ? defaultGroups(pyprojectPath, groups, wanted.runner) : [])]
    }
  )
  // A stale `dev` group must not block a job. `uv lock --check` reports it.
  const declaredNeeds =
    manifest === undefined
      ? []
      : dependenciesWithSets(
          manifest,
          fromGraph.chosen?.filter((label) => label !== 'group dev')
        )
  const requiredNeeds = declaredNeeds.filter(({ name }) => !overriddenNames.includes(name))
  refuseStale(locked, requiredNeeds, 'uv lock')
  const { env } = wanted
  const paths = lock.package.flatMap(pathOf).map((each) => resolve(dirname(path), each))
  const lockMetadata = { python: lock['requires-python'], paths }
  const file = env && hasProject ? await withUvExport(fromGraph, lockMetadata, { cwd: dir, env }) : fromGraph
  // Apply sources that changed after the lock was written, as `uv run` would by updating the lock.
  const sources = hasProject ? new Sources(dir) : undefined
  const packages = file.packages.flatMap((each) => sources?.replace(each, file.chosen ?? []) ?? each)
  const options = packages.flatMap(({ indexes }) => pytorchOptions(indexes?.pinned))
  const all = [...packages, ...projectPackages.map(({ name }) => projectItself(normalName(name)))]
  // An override without a marker excludes nothing. If its package is missing from the result, nothing depends on it.
  const isUnusedOverride = (name: string): boolean =>
    !all.some((each) => each.name === name) &&
    lock.manifest.overrides.some((each) => each.name === name && each.marker === undefined)
  const names = new Set(
    overriddenNames.flatMap((name) =>
      typeof name !== 'string' || name === 'ray' || isUnusedOverride(name) ? [] : name
    )
  )
  return {
    ...file,
    options,
    changes: [...(file.changes ?? []), ...(sources?.changes ?? [])],
    indexUses: sources?.indexUses ?? [],
    packages: all,
    overrides: [...names].flatMap((name) => overridesOf(name, all))
  }
}

/**
 * Returns override lines with the locked versions. Providers resolve again, and would otherwise follow other packages'
 * requirements.
 */
function overridesOf(name: string, packages: readonly DeclaredPackage[]): string[] {
  const matching = packages.filter((each) => each.name === name)
  if (matching.length === 0) return [exclusionOverride(name)]
  return matching.flatMap(({ line, problem }) => (problem === undefined ? line.replace(/\s+--hash[^]*$/, '') : []))
}

function setsOf(row: Package, kind: LockedSet['kind']): LockedSet[] {
  const [locked, declaredNames] =
    kind === 'extra'
      ? [row['optional-dependencies'], row.metadata['provides-extras']]
      : [row['dev-dependencies'], Object.keys(row.metadata['requires-dev'])]
  return [...new Set([...Object.keys(locked), ...declaredNames])].map((name) => ({
    kind,
    name,
    needs: ownValue(locked, name)?.map(toLockDependency) ?? [],
    inMarkers: `${kind}-${row.name.length}-${row.name}-${name}`
  }))
}

function folderOf({ source }: Package): string | undefined {
  return ['virtual', 'editable', 'directory', 'path']
    .map((kind) => source[kind])
    .find((each) => typeof each === 'string')
}

/** The directory or file of a package, or of its index, if that is on this machine. */
function pathOf(row: Package): string[] {
  const path = folderOf(row) ?? row.source['registry']
  return typeof path === 'string' && !/^https?:/.test(path) ? [path] : []
}

function toLockDependency({ name, version, source, marker, extra }: z.infer<typeof Dependency>): LockDependency {
  return { name, version, source: source && JSON.stringify(source), marker, extras: extra }
}

function packageOrigin(row: Package, toProjectPath: (folder: string) => string): LockedPackage['from'] {
  if ('registry' in row.source) return undefined
  const folder = folderOf(row)
  if (folder !== undefined) {
    const found = localPackage(normalName(row.name), toProjectPath(folder))
    // uv installs only the dependencies of a virtual package.
    return 'virtual' in row.source || found.folder === '.' ? { ...found, origin: undefined } : found
  }
  const { git, url, subdirectory } = z.record(z.string(), z.coerce.string()).parse(row.source)
  if (git === undefined) return { problem: FROM_URL, origin: { url, subdirectory } }
  const [, address, query, ref] = /^([^?#]*)(\?[^#]*)?(?:#(.*))?$/.exec(git) ?? []
  return {
    problem: FROM_GIT,
    origin: { git: address, ref, subdirectory: new URLSearchParams(query).get('subdirectory') ?? undefined }
  }
}

/** @param toProjectPath converts a path in the lock into one relative to the project directory */
function toLockedPackage(row: Package, toProjectPath: (folder: string) => string): LockedPackage {
  const { name, version, source, dependencies, wheels, sdist } = row
  const { registry } = source
  const files = [...wheels, ...(sdist === undefined ? [] : [sdist])].map((file) => ({
    name: fileNameOf(file),
    sha256: /^sha256:([0-9a-f]{64})$/.exec(file.hash ?? '')?.[1] ?? ''
  }))
  const extraNeeds = Object.entries(row['optional-dependencies']).flatMap(([ofExtra, group]) =>
    group.map((each) => ({ ...toLockDependency(each), ofExtra }))
  )
  return {
    name,
    version,
    needs: [...dependencies.map(toLockDependency), ...extraNeeds],
    files,
    from: packageOrigin(row, toProjectPath),
    source: JSON.stringify(source),
    index: typeof registry === 'string' ? registry : undefined,
    markers: row['resolution-markers']
  }
}
