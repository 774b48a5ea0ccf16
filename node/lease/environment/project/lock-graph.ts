/** Walks a lock file's dependency graph, and converts the packages that a project needs into requirement lines. */
import { MAX_REQUIREMENTS_BYTES } from '../../../../protocol/provider/demands.ts'
import { normalName } from '../packages/requirements.ts'
import { satisfies } from '../packages/version-ranges.ts'
import { type DeclaredPackage, isPypi, type ProjectFile, pytorchOptions } from './declared.ts'
import { chooseSets, type PackageSet, setLabel, type DependencySelection } from './extras.ts'
import { acceptsPython, evaluateMarker, type Platform, PLATFORMS, markerOf, pythonWithin } from './platforms.ts'

/** A dependency of a project or package. */
export interface LockDependency {
  name: string
  extras?: readonly string[] | undefined
  /** If set, the dependency applies only when this extra of the dependent package is requested. */
  ofExtra?: string
  marker?: string | undefined
  /** The exact version, if the lock has several. */
  version?: string | undefined
  /** Its source, if the lock has several. */
  source?: string | undefined
  /** The versions that are accepted, such as `>=1.2,<2`. */
  accepts?: string | undefined
}

/** A package in a lock. */
export interface LockedPackage {
  name: string
  version: string
  needs: readonly LockDependency[]
  /** Names of its files, with their SHA-256 as hex where it is known. */
  files: ReadonlyArray<{ name: string; sha256: string }>
  /** The package's origin, if it does not come from an index. */
  from?: Pick<DeclaredPackage, 'problem' | 'folder' | 'origin'> | undefined
  /** Distinguishes packages with the same name and version. */
  source?: string
  /** The URL of its index. */
  index?: string | undefined
  /** If the lock has several versions, the environment markers that select this one. */
  markers?: readonly string[] | undefined
  python?: string | undefined
}

/** The content of a lock. */
export interface Lock {
  packages: readonly LockedPackage[]
  /** The project's direct dependencies. */
  needs: readonly LockDependency[]
  /** Its extras and groups. */
  sets: readonly LockedSet[]
  /** The versions of Python that it accepts. */
  python?: string | undefined
}

/** An extra or a group. */
export interface LockedSet extends Pick<PackageSet, 'kind' | 'name' | 'conflicts'> {
  needs: readonly LockDependency[]
  /** The set's name in the lock's `extra` markers. */
  inMarkers?: string
}

/** All packages that the project needs on Linux. */
export function packagesFromLock(lock: Lock, wanted: DependencySelection): ProjectFile {
  const compatible = PLATFORMS.filter(({ python }) => acceptsPython(lock.python, python))
  const platforms = compatible.length === 0 ? PLATFORMS : compatible
  const byName = Map.groupBy(lock.packages, ({ name }) => normalName(name))
  const graphOf = (sets: readonly LockedSet[]): Graph => {
    const needs = [...lock.needs, ...sets.flatMap((set) => set.needs)]
    const extras = sets.flatMap(({ inMarkers }) => inMarkers ?? [])
    const graph: Graph = new Map()
    for (const platform of platforms) addPlatformPackages(graph, platform, extras, needs, byName)
    return graph
  }
  const namesOf = (graph: Graph): Set<string> => new Set([...graph.keys()].map(({ name }) => normalName(name)))
  const sets = lock.sets.map((set) => ({
    ...set,
    direct: set.needs.map(({ name }) => normalName(name)),
    all: namesOf(graphOf([set]))
  }))
  const chosen = chooseSets(sets, namesOf(graphOf([])), wanted)
  const rows = [...graphOf(chosen)].map(([locked, { on, needs }]) => ({
    locked,
    marker: markerOf([...on], platforms),
    needs: [...needs]
  }))
  return {
    packages: toDeclaredPackages(rows),
    options: rows.flatMap(({ locked }) => pytorchOptions(locked.index)),
    isLocked: true,
    isComplete: true,
    chosen: chosen.map(setLabel),
    python: pythonWithin(lock.python)
  }
}

/**
 * Converts locked packages into requirement lines. For a large lock, omits the hashes of PyPI packages to stay within
 * the providers' size limit.
 */
export function toDeclaredPackages(
  rows: ReadonlyArray<{ locked: LockedPackage; marker: string; needs?: string[] }>
): DeclaredPackage[] {
  const declare = (keepsAllHashes: boolean): DeclaredPackage[] =>
    rows.map(({ locked, marker, needs = [] }) => ({ ...toDeclared(locked, marker, keepsAllHashes), needs }))
  const packages = declare(true)
  const isLarge = packages.reduce((sum, { line }) => sum + line.length, 0) > MAX_REQUIREMENTS_BYTES * 0.75
  return isLarge ? declare(false) : packages
}

/**
 * Throws if the lock does not satisfy `pyproject.toml`. uv would update such a lock, and Poetry rejects it too.
 * @param relockCommand the command that updates the lock
 */
export function refuseStale(
  packages: readonly LockedPackage[],
  needs: readonly LockDependency[],
  relockCommand: string
): void {
  for (const { name, marker, accepts = '' } of needs) {
    if (marker !== undefined && !PLATFORMS.every((platform) => evaluateMarker(marker, platform))) continue
    const fits = ({ version, from }: LockedPackage): boolean => from !== undefined || satisfies(version, accepts)
    if (!packages.some((each) => normalName(each.name) === normalName(name) && fits(each)))
      throw new Error(`it lacks ${name}${accepts.trim()}, which pyproject.toml asks for. Run \`${relockCommand}\``)
  }
}

/** For each package, the platforms that install it (`on`) and its dependencies on them (`needs`). */
type Graph = Map<LockedPackage, { on: Set<Platform>; needs: Set<string> }>

/** Adds all packages that one platform installs. */
function addPlatformPackages(
  graph: Graph,
  platform: Platform,
  projectExtras: readonly string[],
  needs: readonly LockDependency[],
  byName: ReadonlyMap<string, readonly LockedPackage[]>
): void {
  const visitedExtras = new Map<LockedPackage, Set<string>>()
  const markerHolds = (marker: string | undefined): boolean =>
    marker === undefined || evaluateMarker(marker, platform, projectExtras)
  const queue = needs.filter(({ marker }) => markerHolds(marker))
  // Breadth-first search: the loop appends to the queue.
  for (const need of queue) {
    const locked = chooseVersion(byName.get(normalName(need.name)) ?? [], need, platform.python, markerHolds)
    if (locked === undefined) continue
    const extras = visitedExtras.get(locked)
    const added = (need.extras ?? []).filter((extra) => extras?.has(extra) !== true)
    if (extras !== undefined && added.length === 0) continue
    visitedExtras.set(locked, new Set([...(extras ?? []), ...added]))
    const dependencies = locked.needs.filter(
      ({ ofExtra, marker }) =>
        (ofExtra === undefined ? extras === undefined : added.includes(ofExtra)) && markerHolds(marker)
    )
    queue.push(...dependencies)
    const row = graph.get(locked) ?? { on: new Set(), needs: new Set() }
    graph.set(locked, row)
    row.on.add(platform)
    for (const { name } of dependencies) row.needs.add(normalName(name))
  }
}

function chooseVersion(
  candidates: readonly LockedPackage[],
  need: LockDependency,
  python: string,
  markerHolds: (marker: string) => boolean
): LockedPackage | undefined {
  const exact = candidates.filter(
    ({ version, source }) => (need.version ?? version) === version && (need.source ?? source) === source
  )
  if (need.source !== undefined) return exact[0]
  const compatible = exact.filter(
    (each) => acceptsPython(each.python, python) && (each.markers?.some(markerHolds) ?? true)
  )
  const { accepts } = need
  return compatible.find(({ version }) => accepts === undefined || satisfies(version, accepts)) ?? compatible[0]
}

/** The name of a file that a lock gives by its URL or path. */
export function fileNameOf({ url = '', path = url }: { url?: string | undefined; path?: string | undefined }): string {
  return decodeURIComponent(path.replace(/[?#].*$/, '').replace(/^.*\//, ''))
}

export function isForLinux({ name }: { name: string }): boolean {
  return name.endsWith('any.whl') || /[-.](many)?linux[^-]*(x86_64|aarch64)\.whl$/.test(name)
}

/**
 * @param keepsAllHashes if false, only packages from indexes other than PyPI keep their hashes, which prove their
 * origin
 */
function toDeclared(locked: LockedPackage, marker: string, keepsAllHashes: boolean): DeclaredPackage {
  const { version, files, from, index } = locked
  const name = normalName(locked.name)
  if (from !== undefined) {
    const hashes = files.flatMap(({ sha256 }) => (sha256 === '' ? [] : `sha256:${sha256}`))
    return { name, line: '', ...from, origin: from.origin && { ...from.origin, hashes, marker } }
  }
  const mayBeBuilt = !files.some((file) => file.name.endsWith('py3-none-any.whl'))
  const isUsable = (file: { name: string }): boolean => isForLinux(file) || (mayBeBuilt && !file.name.endsWith('.whl'))
  const indexes = index === undefined || isPypi(index) ? undefined : { pinned: index }
  const requirement = `${name}==${version}${marker === '' ? '' : ` ; ${marker}`}`
  // A provider's index may serve a wheel that its owner built from the sdist, so the line must not pin the sdist's
  // hash.
  if (indexes === undefined && !files.some(isForLinux))
    return { name, line: requirement, sdistHash: files.find(isUsable)?.sha256 }
  const hashes =
    keepsAllHashes || indexes !== undefined ? files.filter((file) => isUsable(file) && file.sha256 !== '') : []
  return { name, line: [requirement, ...hashes.map(({ sha256 }) => `--hash=sha256:${sha256}`)].join(' '), indexes }
}
