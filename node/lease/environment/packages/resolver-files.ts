/** The input files from which uv and pip resolve a job's requirements. */
import { type Base, constraintsOf } from './base.ts'
import type { PinnedRequirement } from './own-source.ts'
import { preferencesOf } from './pylock.ts'
import { type LockEntry, logicalLines, parseRequirements, type Requirement } from './requirements.ts'
import { exclusionOverride, type OptionalRequirements } from './optional-requirements.ts'

/**
 * Builds uv's input files, keyed by name. `own-constraints.txt` has only the job's constraints and `pins`, while
 * `constraints.txt` also pins the versions of `base`, the managed environment's packages.
 * @param pins additional constraint lines
 */
export function uvFiles(
  allRequirements: readonly PinnedRequirement[],
  base: Base,
  optional: OptionalRequirements | undefined,
  pins: string
): Record<string, string> & { 'overrides.txt': string } {
  const requirements = allRequirements.filter(({ isPreference }) => isPreference !== true)
  const lockedVersions = allRequirements.flatMap(({ name, version, isPreference }) =>
    isPreference ? [[name, version] as const] : []
  )
  const localVersions = Object.entries(optional?.preferred ?? {}).filter(
    ([name]) => !lockedVersions.some(([other]) => other === name)
  )
  const preferred = [...lockedVersions, ...localVersions]
  // An override also discards a line's pinned index, leaving only hashes to tie it to its source. So pinned lines
  // without hashes are not overridden.
  const pinnedWithoutHashes = requirements.flatMap(({ name, index, hashes }) =>
    index !== undefined && hashes.length === 0 ? name : []
  )
  const overrideRequirements = requirements.filter(({ isOverride }) => isOverride)
  const projectOverrides = (optional?.overrides ?? [])
    .flatMap((line) => parseRequirements(line))
    .filter(({ name }) => !overrideRequirements.some((each) => each.name === name))
  const overrides = [
    ...(optional?.uploaded ?? []).map(exclusionOverride),
    ...[...projectOverrides, ...overrideRequirements].flatMap(({ name, text }) =>
      pinnedWithoutHashes.includes(name) ? [] : text
    )
  ]
  return {
    ...filesFor(requirements, `${constraintsOf(base)}${pins}`),
    'own-constraints.txt': filesFor(requirements, pins)['constraints.txt'],
    'ray.txt': `ray[default]==${base.get('ray')}\n`,
    'base.toml': preferencesOf(base),
    ...(preferred.length > 0 && { 'preferred.toml': preferencesOf(preferred) }),
    'overrides.txt': overrides.map((line) => `${line}\n`).join('')
  }
}

/**
 * Extracts the version constraints from an owner's constraints file. Drops options and URLs, which can contain
 * credentials.
 */
export function constraintsIn(text: string): string {
  return logicalLines(text)
    .flatMap((line) => (/^-|[@/]/.test(line.text) ? [] : `${line.text}\n`))
    .join('')
}

export function pinsOf(lock: readonly LockEntry[]): string {
  return lock.map(({ name, version }) => `${name}==${version}\n`).join('')
}

/**
 * Builds the input files for pip and uv. If one requirement has a hash, they demand hashes for all. So hashes are
 * omitted here, and checked against the result afterwards.
 */
export function filesFor(
  requirements: readonly Requirement[],
  constraints: string
): Record<'requirements.txt' | 'constraints.txt', string> {
  const isConstraint = (requirement: Requirement): boolean => requirement.isConstraint === true
  return {
    'requirements.txt': linesOf(requirements.filter((each) => !isConstraint(each))),
    'constraints.txt': `${constraints}${linesOf(requirements.filter(isConstraint))}`
  }
}

function linesOf(requirements: readonly Requirement[]): string {
  return requirements.map(({ text }) => `${text}\n`).join('')
}
