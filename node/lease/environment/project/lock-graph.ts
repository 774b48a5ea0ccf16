/** Follows what the packages of a lock need, and writes those that a project has as lines of a requirements file. */
import { MAX_REQUIREMENTS_BYTES } from '../../../../protocol/provider/demands.ts'
import { normalName } from '../packages/requirements.ts'
import { satisfies } from '../packages/version-ranges.ts'
import { type Declared, isPypi, type ProjectFile, pytorchOptions } from './declared.ts'
import { chooseSets, type PackageSet, setLabel, type Wanted } from './extras.ts'
import { acceptsPython, holds, type Platform, PLATFORMS, markerOf, pythonWithin } from './platforms.ts'

/** What a project or a package needs. */
export interface Need {
  name: string
  extras?: readonly string[] | undefined
  /** Only if this extra of the package is asked for. */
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
  needs: readonly Need[]
  /** Names of its files, with their SHA-256 as hex where it is known. */
  files: ReadonlyArray<{ name: string; sha256: string }>
  /** Set if it comes from no index. */
  from?: Pick<Declared, 'problem' | 'folder' | 'origin'> | undefined
  /** Tells it from others of its name and version. */
  source?: string
  /** The address of its index. */
  index?: string | undefined
  /** Where it is the one to take, if there are several versions. */
  markers?: readonly string[] | undefined
  python?: string | undefined
}

/** The content of a lock. */
export interface Lock {
  packages: readonly LockedPackage[]
  /** What the project itself needs. */
  needs: readonly Need[]
  /** Its extras and groups. */
  sets: readonly LockedSet[]
  /** The versions of Python that it accepts. */
  python?: string | undefined
}

/** An extra or a group. */
export interface LockedSet extends Pick<PackageSet, 'kind' | 'name' | 'conflicts'> {
  needs: readonly Need[]
  /** What the lock's markers call it. */
  inMarkers?: string
}

/** All packages that the project needs on Linux. */
export function packagesOf(lock: Lock, wanted: Wanted): ProjectFile {
  const fitting = PLATFORMS.filter(({ python }) => acceptsPython(lock.python, python))
  const platforms = fitting.length === 0 ? PLATFORMS : fitting
  const byName = Map.groupBy(lock.packages, ({ name }) => normalName(name))
  const graphOf = (sets: readonly LockedSet[]): Graph => {
    const needs = [...lock.needs, ...sets.flatMap((set) => set.needs)]
    const extras = sets.flatMap(({ inMarkers }) => inMarkers ?? [])
    const graph: Graph = new Map()
    for (const platform of platforms) addNeeded(graph, platform, extras, needs, byName)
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
    packages: declaredOf(rows),
    options: rows.flatMap(({ locked }) => pytorchOptions(locked.index)),
    isLocked: true,
    isComplete: true,
    chosen: chosen.map(setLabel),
    python: pythonWithin(lock.python)
  }
}

/** The lines of locked packages. In a large lock, those of PyPI have no hashes, so that providers accept its size. */
export function declaredOf(
  rows: ReadonlyArray<{ locked: LockedPackage; marker: string; needs?: string[] }>
): Declared[] {
  const declare = (hashesAll: boolean): Declared[] =>
    rows.map(({ locked, marker, needs = [] }) => ({ ...declared(locked, marker, hashesAll), needs }))
  const packages = declare(true)
  const isLarge = packages.reduce((sum, { line }) => sum + line.length, 0) > MAX_REQUIREMENTS_BYTES * 0.75
  return isLarge ? declare(false) : packages
}

/**
 * Refuses a lock that lacks what `pyproject.toml` asks for. uv would renew it, and Poetry refuses it too.
 * @param renew the command that writes the lock
 */
export function refuseStale(packages: readonly LockedPackage[], needs: readonly Need[], renew: string): void {
  for (const { name, marker, accepts = '' } of needs) {
    if (marker !== undefined && !PLATFORMS.every((platform) => holds(marker, platform))) continue
    const fits = ({ version, from }: LockedPackage): boolean => from !== undefined || satisfies(version, accepts)
    if (!packages.some((each) => normalName(each.name) === normalName(name) && fits(each)))
      throw new Error(`it lacks ${name}${accepts.trim()}, which pyproject.toml asks for. Run \`${renew}\``)
  }
}

/** For each package, the platforms that get it and the packages that it needs there. */
type Graph = Map<LockedPackage, { on: Set<Platform>; needs: Set<string> }>

/** Adds all packages that one platform gets. */
function addNeeded(
  graph: Graph,
  platform: Platform,
  projectExtras: readonly string[],
  needs: readonly Need[],
  byName: ReadonlyMap<string, readonly LockedPackage[]>
): void {
  const found = new Map<LockedPackage, Set<string>>()
  const isTrue = (marker: string | undefined): boolean => marker === undefined || holds(marker, platform, projectExtras)
  const queue = needs.filter(({ marker }) => isTrue(marker))
  // The queue grows while it is worked off.
  for (const need of queue) {
    const each = choose(byName.get(normalName(need.name)) ?? [], need, platform.python, isTrue)
    if (each === undefined) continue
    const extras = found.get(each)
    const added = (need.extras ?? []).filter((extra) => extras?.has(extra) !== true)
    if (extras !== undefined && added.length === 0) continue
    found.set(each, new Set([...(extras ?? []), ...added]))
    const more = each.needs.filter(
      ({ ofExtra, marker }) =>
        (ofExtra === undefined ? extras === undefined : added.includes(ofExtra)) && isTrue(marker)
    )
    queue.push(...more)
    const row = graph.get(each) ?? { on: new Set(), needs: new Set() }
    graph.set(each, row)
    row.on.add(platform)
    for (const { name } of more) row.needs.add(normalName(name))
  }
}

function choose(
  some: readonly LockedPackage[],
  need: Need,
  python: string,
  isTrue: (marker: string) => boolean
): LockedPackage | undefined {
  const exact = some.filter(
    ({ version, source }) => (need.version ?? version) === version && (need.source ?? source) === source
  )
  if (need.source !== undefined) return exact[0]
  const fitting = exact.filter((each) => acceptsPython(each.python, python) && (each.markers?.some(isTrue) ?? true))
  const { accepts } = need
  return fitting.find(({ version }) => accepts === undefined || satisfies(version, accepts)) ?? fitting[0]
}

/** The name of a file that a lock gives by its URL or path. */
export function fileNameOf({ url = '', path = url }: { url?: string | undefined; path?: string | undefined }): string {
  return decodeURIComponent(path.replace(/[?#].*$/, '').replace(/^.*\//, ''))
}

export function isForLinux({ name }: { name: string }): boolean {
  return name.endsWith('any.whl') || /[-.](many)?linux[^-]*(x86_64|aarch64)\.whl$/.test(name)
}

/** @param hashesAll false if only packages from other indexes than PyPI keep their hashes, which prove their origin */
function declared(locked: LockedPackage, marker: string, hashesAll: boolean): Declared {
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
  // A provider's index can have a wheel that its owner has built, so this hash is not in the line.
  if (indexes === undefined && !files.some(isForLinux))
    return { name, line: requirement, sdistHash: files.find(isUsable)?.sha256 }
  const hashes = hashesAll || indexes !== undefined ? files.filter((file) => isUsable(file) && file.sha256 !== '') : []
  return { name, line: [requirement, ...hashes.map(({ sha256 }) => `--hash=sha256:${sha256}`)].join(' '), indexes }
}
