/** Which versions of Ray and Python fit together. */
import { RefusalCode, type Requirements, type Versions } from '../messages/messages.ts'
import { isContainerImage } from './image.ts'
import { type Mismatch, mismatch } from './mismatch.ts'

/** The value of `needs.ray` for a program that needs no Ray. None is started, and any provider's version is fine. */
export const NO_RAY = 'none'

/** `2.60.0` becomes `2.60`, the part that must be equal across a job's members. */
export function minorVersion(version: string): string {
  return version.split('.').slice(0, 2).join('.')
}

/** Whether a version has the requested minor version. An empty request accepts any. */
export function satisfiesMinor(requested: string, have: string): boolean {
  return requested === '' || requested === NO_RAY || minorVersion(requested) === minorVersion(have)
}

/** The minor versions of Python that a provider can run, its own first. */
export function pythonsOf({ python, pythons = [] }: Versions): string[] {
  return [minorVersion(python), ...pythons]
}

/** Why a provider cannot run the Python that a job asks for, or undefined if it can. */
export function pythonMismatch({ python }: Pick<Requirements, 'python'>, versions: Versions): Mismatch | undefined {
  if (python === '' || pythonsOf(versions).includes(minorVersion(python))) return undefined
  return mismatch(RefusalCode.versions, 'python', python, [versions.python, ...(versions.pythons ?? [])].join(', '))
}

/**
 * The versions that a provider reports for a job that fits it. `python` is the version that the job gets.
 */
export function versionsFor({ python }: Pick<Requirements, 'python'>, versions: Versions): Versions {
  const { pythons: _, ...rest } = versions
  return satisfiesMinor(python, versions.python) ? rest : { ...rest, python: minorVersion(python) }
}

/** The requirements that determine which versions are compatible. */
export type VersionNeeds = Pick<Requirements, 'ray' | 'requirements' | 'image'>

/**
 * Groups providers whose versions are compatible. Ray refuses other minor versions, and pickles break across minor
 * versions of Python. Ray's version is ignored if it is unused, and all versions are equal inside an image. With a
 * requirements file the architecture matters too, since a lead without uv resolves dependencies for only one.
 * @returns the single-architecture groups, then the mixed groups as a fallback
 */
export function versionGroups<T>(rows: readonly T[], versionsOf: (row: T) => Versions, needs: VersionNeeds): T[][][] {
  if (isContainerImage(needs.image)) return [[[...rows]]]
  const versionKey = (row: T): string => {
    const { ray, python } = versionsOf(row)
    return `ray ${needs.ray === NO_RAY ? '' : minorVersion(ray)} python ${minorVersion(python)}`
  }
  const groupBy = (subset: readonly T[], key: (row: T) => string): T[][] => [...Map.groupBy(subset, key).values()]
  if (needs.requirements === '') return [groupBy(rows, versionKey)]
  const mixedArchRows = rows.filter((row) => versionsOf(row).mixedArch === true)
  return [groupBy(rows, (row) => `${versionKey(row)} on ${versionsOf(row).arch}`), groupBy(mixedArchRows, versionKey)]
}

/**
 * Like `versionGroups`, but a provider may also switch to another provider's Python. Those that have it by default come
 * first, so that few members, and never the Ray head, must install it.
 */
export function crossPythonGroups<T>(
  rows: readonly T[],
  versionsOf: (row: T) => Versions,
  needs: VersionNeeds
): T[][][] {
  const byDefaultPython = Map.groupBy(rows, (row) => minorVersion(versionsOf(row).python))
  if (byDefaultPython.size < 2 || isContainerImage(needs.image)) return []
  const groupsPerPython = [...byDefaultPython].map(([python, native]) => {
    const switching = rows.filter((row) => !native.includes(row) && pythonsOf(versionsOf(row)).includes(python))
    return versionGroups([...native, ...switching], (row) => ({ ...versionsOf(row), python }), needs)
  })
  return [0, 1].map((choice) => groupsPerPython.flatMap((groups) => groups[choice] ?? []))
}

/** The Python version to request so that all providers run the same one. Empty if their defaults already agree. */
export function sharedPython(all: readonly Versions[], needs: VersionNeeds): string {
  const defaults = new Set(all.map(({ python }) => minorVersion(python)))
  if (defaults.size < 2 || isContainerImage(needs.image)) return ''
  const isShared = (python: string): boolean => all.every((versions) => pythonsOf(versions).includes(python))
  return [...defaults, ...all.flatMap(pythonsOf)].find(isShared) ?? ''
}
