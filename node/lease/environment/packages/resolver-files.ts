/** The input files from which uv and pip resolve a job's requirements. */
import { type Base, constraintsOf } from './base.ts'
import type { PinnedRequirement } from './own-source.ts'
import { preferencesOf } from './pylock.ts'
import { type LockEntry, logicalLines, parseRequirements, type Requirement } from './requirements.ts'
import { excluding, type Wish } from './wish-format.ts'

/** @param pins further constraints */
export function uvFiles(
  requirements: readonly PinnedRequirement[],
  base: Base,
  wish: Wish | undefined,
  pins: string
): Record<string, string> & { 'overrides.txt': string } {
  // An override also replaces the index of a line, and then only its hashes hold it to its source.
  const unproved = requirements.flatMap(({ name, index, hashes }) =>
    index !== undefined && hashes.length === 0 ? name : []
  )
  const overrides = [
    ...(wish?.uploaded ?? []).map(excluding),
    ...(wish?.overrides ?? [])
      .flatMap((line) => parseRequirements(line))
      .flatMap(({ name, text }) => (unproved.includes(name) ? [] : text))
  ]
  return {
    ...filesFor(requirements, `${constraintsOf(base)}${pins}`),
    'own-constraints.txt': filesFor(requirements, pins)['constraints.txt'],
    'ray.txt': `ray[default]==${base.get('ray')}\n`,
    'base.toml': preferencesOf(base),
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
