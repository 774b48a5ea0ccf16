/** Reads `pylock.toml` (PEP 751): a project's own, or one that uv exports. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { normalName } from '../packages/requirements.ts'
import { FROM_GIT, FROM_URL, projectItself, localPackage, type ProjectFile, pytorchOptions } from './declared.ts'
import { chooseSets, type PackageSet, setLabel, type DependencySelection } from './extras.ts'
import { toDeclaredPackages, fileNameOf, isForLinux, type LockedPackage } from './lock-graph.ts'
import { acceptsPython, evaluateMarker, type Platform, PLATFORMS, markerOf } from './platforms.ts'
import { parseToml } from '../toml.ts'

const FileLocation = z.looseObject({
  url: z.string().optional(),
  path: z.string().optional(),
  subdirectory: z.string().optional()
})
const File = FileLocation.extend({
  name: z.string().optional(),
  hashes: z.looseObject({ sha256: z.string().default('') }).prefault({})
})
const Package = z.looseObject({
  name: z.string().transform(normalName),
  version: z.string().default(''),
  marker: z.string().default(''),
  index: z.string().optional(),
  vcs: FileLocation.extend({ type: z.literal('git'), 'commit-id': z.string() }).optional(),
  directory: FileLocation.optional(),
  archive: File.optional(),
  sdist: File.optional(),
  wheels: z.array(File).default([])
})
type Package = z.infer<typeof Package>
const Names = z.array(z.string().transform(normalName)).default([])
const Pylock = z.looseObject({
  'lock-version': z.string().startsWith('1.'),
  'requires-python': z.string().optional(),
  extras: Names,
  'dependency-groups': Names,
  'default-groups': Names,
  packages: z.array(Package).default([])
})
type Pylock = z.infer<typeof Pylock>

/** The URL path layout of files on PyPI and its mirrors. */
const PYPI_FILE = /\/packages\/[0-9a-f]{2}\/[0-9a-f]{2}\/[0-9a-f]{60}\//
/** Providers limit each requirement to 500 characters. */
const MAX_MARKER_CHARS = 400
const SET_MARKER = /["']([^"']+)["']\s*(not\s+)?in\s+(extras|dependency_groups)\b/g

export async function readPylock(path: string, wanted: DependencySelection): Promise<ProjectFile> {
  const file = packagesOfPylock(readTextFile(path), wanted)
  const requestedSets = [
    ...wanted.extras.map((name) => ['extra', name]),
    ...wanted.groups.map((name) => ['group', name])
  ]
  const [kind, name] = requestedSets.find((set) => !file.chosen?.includes(normalName(set.join(' ')))) ?? []
  if (name === undefined || existsSync(join(dirname(path), 'pyproject.toml'))) return file
  throw new Error(`it has no ${kind} '${name}'`)
}

/** Extras and groups that the lock lacks are left to `pyproject.toml`. */
export function packagesOfPylock(text: string, wanted: DependencySelection): ProjectFile {
  const lock = Pylock.parse(parseToml(text))
  const chosen = chosenSets(lock, wanted)
  const allowed = PLATFORMS.filter(({ python }) => acceptsPython(lock['requires-python'], python))
  const platforms = allowed.length === 0 ? PLATFORMS : allowed
  const rows = lock.packages.flatMap((row) => {
    const marker = resolveSetMarkers(row.marker, lock, chosen)
    const on = platforms.filter((platform) => marker === '' || evaluateMarker(marker, platform))
    // Only the provider knows its Python patch version, so markers that test it are passed on unchanged.
    const keepsMarker = /["']3\.\d+\.\d/.test(marker) && marker.length <= MAX_MARKER_CHARS
    return on.length === 0
      ? []
      : { locked: toLockedPackage(row), marker: keepsMarker ? marker : markerOf(on, platforms), on }
  })
  // `pip lock` lists the wheels of one Python and one system, without saying which.
  const supportedPlatforms = platforms.filter((each) =>
    rows.every(({ locked, on }) => !on.includes(each) || hasInstallableFile(locked, each))
  )
  return {
    packages: toDeclaredPackages(rows),
    options: rows.flatMap(({ locked }) => pytorchOptions(locked.index)),
    isLocked: true,
    isComplete: true,
    isExact: supportedPlatforms.length > 0,
    changes:
      supportedPlatforms.length > 0 ? [] : ['the lock is for another system or Python, so only its versions are used'],
    chosen,
    python: supportedPlatforms.length === PLATFORMS.length ? undefined : supportedPlatforms[0]?.python
  }
}

/** The labels of the lock's extras and groups that are installed, besides its default groups. */
function chosenSets(lock: Pylock, wanted: DependencySelection): string[] {
  const namesWith = (...chosen: string[]): Set<string> => {
    const isSelected = ({ marker }: Package): boolean =>
      marker === '' || PLATFORMS.some((platform) => evaluateMarker(resolveSetMarkers(marker, lock, chosen), platform))
    return new Set(lock.packages.filter(isSelected).map(({ name }) => name))
  }
  const setsOf = (kind: PackageSet['kind'], names: string[]): PackageSet[] =>
    names.map((name) => ({ kind, name, direct: [], all: namesWith(setLabel({ kind, name })) }))
  const { extras, 'dependency-groups': groups } = lock
  return chooseSets([...setsOf('extra', extras), ...setsOf('group', groups)], namesWith(), {
    uses: wanted.uses,
    extras: wanted.extras.filter((name) => extras.includes(normalName(name))),
    groups: wanted.runner?.tool === 'pdm' ? groups : wanted.groups.filter((name) => groups.includes(normalName(name)))
  }).map(setLabel)
}

/**
 * Replaces tests such as `'dev' in dependency_groups`, which are invalid in requirements, with an expression that has
 * the same value on Linux.
 */
function resolveSetMarkers(marker: string, lock: Pylock, chosen: readonly string[]): string {
  const labels = [...chosen, ...lock['default-groups'].map((name) => setLabel({ kind: 'group', name }))]
  return marker.replaceAll(SET_MARKER, (_, name: string, not: string | undefined, kind: string) => {
    const isIn = labels.includes(setLabel({ kind: kind === 'extras' ? 'extra' : 'group', name: normalName(name) }))
    return `os_name ${isIn === (not === undefined) ? '==' : '!='} "posix"`
  })
}

function hasInstallableFile({ from, files }: LockedPackage, { python }: Platform): boolean {
  const abiTag = new RegExp(`-(none|abi3|cp${python.replace('.', '')})-`)
  return (
    from !== undefined ||
    files.some((file) => !file.name.endsWith('.whl') || (isForLinux(file) && abiTag.test(file.name)))
  )
}

function toLockedPackage(row: Package): LockedPackage {
  const { name, version, wheels, sdist, archive } = row
  const files = [...wheels, sdist, archive].filter((file) => file !== undefined)
  return {
    name,
    version,
    needs: [],
    files: files.map((file) => ({ name: file.name ?? fileNameOf(file), sha256: file.hashes.sha256 })),
    from: packageOrigin(row),
    index: row.index ?? indexOf(files[0]?.path ?? files[0]?.url ?? '')
  }
}

/** Some tools record no index. For a file that is not on PyPI, the file's directory then serves as its index. */
function indexOf(file: string): string | undefined {
  if (file === '' || PYPI_FILE.test(file)) return undefined
  return file.replace(/\/?[^/]*$/, '') || '.'
}

function packageOrigin({ name, vcs, directory, archive }: Package): LockedPackage['from'] {
  const { url, path, subdirectory } = vcs ?? directory ?? archive ?? {}
  if (vcs !== undefined) return { problem: FROM_GIT, origin: { git: url ?? path, ref: vcs['commit-id'], subdirectory } }
  if (path === undefined) return url === undefined ? undefined : { problem: FROM_URL, origin: { url, subdirectory } }
  const folder = subdirectory === undefined ? path : `${path}/${subdirectory}`
  return /^\.?\/?$/.test(folder) ? projectItself(name) : localPackage(name, folder)
}
