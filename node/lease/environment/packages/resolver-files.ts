/** The input files from which uv and pip resolve a job's requirements. */
import { type Base, constraintsOf } from './base.ts'
import type { PinnedRequirement } from './own-source.ts'
import { preferencesOf } from './pylock.ts'
import { type LockEntry, logicalLines, parseRequirements, type Requirement } from './requirements.ts'
import { excluding, type OptionalRequirements } from './optional-requirements.ts'

/** @param pins further constraints */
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
  // An override also replaces the index of a line, and then only its hashes hold it to its source.
  const unproved = requirements.flatMap(({ name, index, hashes }) =>
    index !== undefined && hashes.length === 0 ? name : []
  )
  const forced = requirements.filter(({ isOverride }) => isOverride)
  const ofProject = (optional?.overrides ?? [])
    .flatMap((line) => parseRequirements(line))
    .filter(({ name }) => !forced.some((each) => each.name === name))
  const overrides = [
    ...(optional?.uploaded ?? []).map(excluding),
    ...[...ofProject, ...forced].flatMap(({ name, text }) => (unproved.includes(name) ? [] : text))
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

/** The version limits in a constraints file of the owner. Its options and URLs can hold credentials. */
export function constraintsIn(text: string): string {
  return logicalLines(text)
    .flatMap((line) => (/^-|[@/]/.test(line.text) ? [] : `${line.text}\n`))
    .join('')
}

export function pinsOf(lock: readonly LockEntry[]): string {
  return lock.map(({ name, version }) => `${name}==${version}\n`).join('')
}

/**
 * The files for pip and uv. If one requirement has a hash, they want hashes for all. So they get none, and the result is
 * checked against them.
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
