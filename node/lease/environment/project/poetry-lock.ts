/** Reads `poetry.lock` of Poetry 1 and 2. The project's direct dependencies come from `pyproject.toml`. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { ownValue } from '../../../../protocol/own-value.ts'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { normalName } from '../packages/requirements.ts'
import { FROM_GIT, FROM_URL, projectItself, localPackage, type ProjectFile } from './declared.ts'
import type { DependencySelection } from './extras.ts'
import { type LockedPackage, type LockDependency, packagesFromLock, refuseStale } from './lock-graph.ts'
import { type PoetryConstraint, PoetryTable, rangeOf } from './poetry-constraints.ts'
import { hasContentHash } from './poetry-hash.ts'
import { defaultGroups, dependenciesWithSets, projectNeeds } from './pyproject.ts'
import { Sources } from './sources.ts'
import { parseToml } from '../toml.ts'

const File = z.looseObject({ file: z.string(), hash: z.string().default('') })
const Package = z.looseObject({
  name: z.string(),
  version: z.string(),
  optional: z.boolean().default(false),
  'python-versions': z.string().default('*'),
  groups: z.array(z.string()).default(['main']),
  category: z.string().default('main'),
  markers: z.union([z.string(), z.record(z.string(), z.string())]).optional(),
  files: z.array(File).optional(),
  dependencies: PoetryTable,
  extras: z.record(z.string(), z.array(z.string())).default({}),
  source: z
    .looseObject({
      type: z.string(),
      url: z.string().default(''),
      reference: z.string().optional(),
      resolved_reference: z.string().optional(),
      subdirectory: z.string().optional()
    })
    .optional()
})
const PoetryLock = z.looseObject({
  package: z.array(Package).default([]),
  metadata: z
    .looseObject({
      'content-hash': z.string().optional(),
      'python-versions': z.string().default('*'),
      files: z.record(z.string(), z.array(File)).default({})
    })
    .optional()
})

export async function readPoetryLock(path: string, wanted: DependencySelection): Promise<ProjectFile> {
  const { package: rows, metadata } = PoetryLock.parse(parseToml(readTextFile(path)))
  const pyprojectPath = join(dirname(path), 'pyproject.toml')
  const manifest = existsSync(pyprojectPath) ? projectNeeds(pyprojectPath) : undefined
  const needs =
    manifest?.needs ??
    rows
      .filter(({ optional, groups, category }) => !optional && groups.includes('main') && category === 'main')
      .map(({ name }) => ({ name }))
  const packages = rows.map((row) => toLockedPackage(row, row.files ?? ownValue(metadata?.files, row.name) ?? []))
  const python = rangeOf(metadata?.['python-versions'] ?? '*')
  const sets =
    manifest?.sets.map((set) => (set.kind === 'extra' ? { ...set, inMarkers: normalName(set.name) } : set)) ?? []
  const groupNames = sets.flatMap(({ kind, name }) => (kind === 'group' ? name : []))
  const groups =
    manifest && wanted.runner?.tool === 'poetry' ? defaultGroups(pyprojectPath, groupNames, wanted.runner) : []
  const file = packagesFromLock({ packages, needs, sets, python }, { ...wanted, groups: [...wanted.groups, ...groups] })
  const requiredSets = file.chosen?.filter((label) => !groups.some((name) => label === `group ${name}`))
  refuseStale(packages, manifest === undefined ? needs : dependenciesWithSets(manifest, requiredSets), 'poetry lock')
  const hash = metadata?.['content-hash']
  if (manifest !== undefined && hash !== undefined && !hasContentHash(pyprojectPath, hash))
    file.changes = ['poetry.lock is out of date, run `poetry lock`: pyproject.toml has changed']
  const { indexUses } = new Sources(dirname(path))
  return {
    ...file,
    indexUses,
    packages: [...file.packages, ...(manifest?.name === undefined ? [] : [projectItself(manifest.name)])]
  }
}

function packageOrigin({ name, source }: z.infer<typeof Package>): LockedPackage['from'] {
  if (source === undefined || /^(legacy|pypi)$/i.test(source.type)) return undefined
  if (source.type === 'directory' || source.type === 'file') return localPackage(normalName(name), source.url)
  const { url, subdirectory, reference, resolved_reference: ref = reference } = source
  return source.type === 'git'
    ? { problem: FROM_GIT, origin: { git: url, ref, subdirectory } }
    : { problem: FROM_URL, origin: { url, subdirectory } }
}

function toLockedPackage(row: z.infer<typeof Package>, files: ReadonlyArray<z.infer<typeof File>>): LockedPackage {
  const { name, version, groups, source, 'python-versions': python } = row
  // A per-group marker table omits the groups that need the package on every platform.
  const markers = groups.map((group) => (typeof row.markers === 'string' ? row.markers : ownValue(row.markers, group)))
  return {
    name,
    version,
    needs: Object.entries(row.dependencies).flatMap(([each, entries]) =>
      entries.flatMap((constraint) => toLockDependencies(row, each, constraint))
    ),
    files: files.map(({ file, hash }) => ({ name: file, sha256: /^sha256:([0-9a-f]{64})$/.exec(hash)?.[1] ?? '' })),
    from: packageOrigin(row),
    index: source?.type === 'legacy' ? source.url : undefined,
    markers: markers.every((marker) => marker !== undefined) ? markers : undefined,
    python: rangeOf(python)
  }
}

/** An optional dependency is needed only by the extras that list it. */
function toLockDependencies(
  row: z.infer<typeof Package>,
  name: string,
  { version, markers, extras, optional }: PoetryConstraint
): LockDependency[] {
  const marker = markers?.replaceAll(/\s+and\s+extra\s*==\s*["'][^"']*["']|extra\s*==\s*["'][^"']*["']\s+and\s+/g, '')
  const need = {
    name,
    extras,
    accepts: rangeOf(version),
    marker: marker !== undefined && /^\(?extra\s*==/.test(marker) ? undefined : marker
  }
  if (!optional) return [need]
  return Object.entries(row.extras)
    .filter(([, entries]) => entries.some((each) => normalName(/^[\w.-]+/.exec(each)?.[0] ?? '') === normalName(name)))
    .map(([ofExtra]) => ({ ...need, ofExtra }))
}
