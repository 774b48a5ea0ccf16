/** The input files from which uv and pip resolve a job's requirements. */
import { type Base, constraintsOf } from './base.ts'
import type { PinnedRequirement } from './own-source.ts'
import { preferencesOf } from './pylock.ts'
import { type LockEntry, logicalLines, parseRequirements, type Requirement } from './requirements.ts'
import { excluding, type OptionalRequirements } from './optional-requirements.ts'

/** @param pins additional constraint lines */
export function uvFiles(
  all: readonly PinnedRequirement[],
  base: Base,
  optional: OptionalRequirements | undefined,
  pins: string
): Record<string, string> & { 'overrides.txt': string } {
  const requirements = all.filter(({ isPreference }) => isPreference !== true)
  const locked = all.flatMap(({ name, version, isPreference }) => (isPreference ? [[name, version] as const] : []))
  const local = Object.entries(optional?.preferred ?? {}).filter(([name]) => !locked.some(([other]) => other === name))
  const preferred = [...locked, ...local]
  // An override also discards a line's pinned index, leaving only hashes to tie it to its source. So pinned lines
  // without hashes are not overridden.
  const pinnedWithoutHashes = requirements.flatMap(({ name, index, hashes }) =>
    index !== undefined && hashes.length === 0 ? name : []
  )
  const forced = requirements.filter(({ isOverride }) => isOverride)
  const projectOverrides = (optional?.overrides ?? [])
    .flatMap((line) => parseRequirements(line))
    .filter(({ name }) => !forced.some((each) => each.name === name))
  const overrides = [
    ...(optional?.uploaded ?? []).map(excluding),
    ...[...projectOverrides, ...forced].flatMap(({ name, text }) => (pinnedWithoutHashes.includes(name) ? [] : text))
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
