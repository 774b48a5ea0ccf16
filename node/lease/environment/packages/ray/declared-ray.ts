/**
 * The Ray version that a job requests. It is stored in comments of the requirements file, because the provider decides
 * whether it becomes a requirement.
 */
import { OLDEST_RAY, RAY_VERSION } from '../../versions.ts'
import { parseRequirements, type Requirement } from '../requirements.ts'
import { rangeIn, satisfies } from '../version-ranges.ts'

const SUPPORTED_RANGE = `>=${OLDEST_RAY}`

/** The prefix of a requirement from the project, which is dropped if it cannot be met. */
const DECLARED_PREFIX = '# swarm: the project declares '
/** The prefix of a requirement that the user has specified explicitly. */
const REQUIRED_PREFIX = '# swarm: the job needs '
/** A marker line for when the Ray version will come from the project's build, or from the preferred versions. */
const UNLISTED_MARKER = '# swarm: the job may need another Ray'

/** Matches a Ray requirement with a version range, anywhere in a text. */
const RAY_REQUIREMENT = /(?<![\w.-])ray\s*(?:\[[^\]]*\])?((?:\s*,?\s*[=<>~!]=?\s*\d[\d.*]*)+)/gi

/** The Ray requirements that a provider adds to a job's. */
export interface DeclaredRay {
  required: Requirement[]
  /** The job continues without these if they cannot be met. */
  optional: Requirement[]
  /** Whether the job's cluster runs on this Ray. Otherwise only the program uses it. */
  runsCluster: boolean
}

/** A project's Ray requirements. */
interface ProjectRay {
  /** Its requirements and constraints. */
  lines: readonly string[]
  /** Whether the user specified these lines explicitly, as with `--with`. */
  isRequired?: boolean
  /** The version in the user's local environment. */
  preferred?: string | undefined
  /**
   * The contents of the build files that define the project's dependencies. They are only searched here; only a
   * provider executes them.
   */
  buildFiles?: string
}

/** Returns the comment lines to add to a project's requirements file. */
export function declaredRayLines({ lines, isRequired, preferred, buildFiles = '' }: ProjectRay): string[] {
  const ranges = lines.map((line) => rangeIn(line.replace(/^-c /, '')))
  const prefix = isRequired === true ? REQUIRED_PREFIX : DECLARED_PREFIX
  const declared = ranges.some((range) => range !== '') ? lines.map((line) => `${prefix}${line}`) : []
  const localVersions =
    preferred !== undefined && ranges.every((range) => satisfies(preferred, range)) ? [preferred] : []
  const indirectRequirements = [
    ...localVersions.map((version) => `ray==${version}`),
    ...[...buildFiles.matchAll(RAY_REQUIREMENT)].map(([, range]) => `ray${range}`)
  ]
  return isOtherRay(indirectRequirements) ? [...declared, UNLISTED_MARKER] : declared
}

/** Adds the version from `--ray`, which replaces the project's. A value that is not a version changes nothing. */
export function withRayVersion(text: string, version: string): string {
  const line = lineOfVersion(version)
  // The blank line terminates a last line that ends in a backslash.
  return line !== undefined && isOtherRay([line]) ? `${text}\n\n${REQUIRED_PREFIX}${line}\n` : text
}

/**
 * Whether the job's cluster may need a Ray version other than the managed one.
 * @param version the value of `--ray`
 */
export function wantsOtherRay(text: string, version: string): boolean {
  if (version !== '') return isOtherRay([lineOfVersion(version) ?? 'ray'])
  if (text.includes(UNLISTED_MARKER)) return true
  const all = [
    ...parseRequirements(text),
    ...requirementsWithPrefix(text, DECLARED_PREFIX),
    ...requirementsWithPrefix(text, REQUIRED_PREFIX)
  ]
  const lines = all.filter(({ name }) => name === 'ray')
  return lines.some(({ isConstraint }) => isConstraint !== true) && isOtherRay(lines.map((line) => line.text))
}

/** Undefined if there is nothing to add. @throws LayerError requirements */
export function declaredRay(text: string, runsCluster: boolean): DeclaredRay | undefined {
  const required = requirementsWithPrefix(text, REQUIRED_PREFIX)
  const optional = required.length > 0 ? [] : requirementsWithPrefix(text, DECLARED_PREFIX)
  // Ray's own processes need its `default` extra, in versions that are compatible with the job's packages.
  if (runsCluster) required.push(...parseAdded(`ray[default]${SUPPORTED_RANGE}`))
  else if (optional.length > 0) required.push(...parseAdded('ray'))
  return required.length === 0 ? undefined : { required, optional, runsCluster }
}

export function isSupportedRay(version: string): boolean {
  return satisfies(version, SUPPORTED_RANGE)
}

function requirementsWithPrefix(text: string, prefix: string): Requirement[] {
  return text.split('\n').flatMap((row) => (row.startsWith(prefix) ? parseAdded(row.slice(prefix.length)) : []))
}

/**
 * Parses a requirement that Swarm adds. The resolver may relax only the lines that were detected from the project. Line
 * number 0 puts this one before them, so it is never relaxed.
 */
function parseAdded(line: string): Requirement[] {
  return parseRequirements(line).map((each) => ({ ...each, line: 0 }))
}

function lineOfVersion(version: string): string | undefined {
  if (/^\d+\.\d+$/.test(version)) return `ray==${version}.*`
  return /^\d+\.\d+\.\d+$/.test(version) ? `ray==${version}` : undefined
}

/**
 * Whether a line excludes the managed Ray but allows another supported version. Lines are checked separately, since
 * they may be for different Pythons.
 */
function isOtherRay(lines: readonly string[]): boolean {
  return lines.map(rangeIn).some((range) => !satisfies(RAY_VERSION, range) && allowsSupported(range))
}

/**
 * Whether a range allows any supported Ray version. Only a provider knows the actual releases, so this tests the
 * versions at and just above each bound: a non-empty range contains one of them.
 */
function allowsSupported(range: string): boolean {
  const bounds = [...`${SUPPORTED_RANGE},${range}`.matchAll(/(\d+)(?:\.(\d+))?(?:\.(\d+))?/g)]
  return bounds
    .flatMap(([, major, minor = 0, patch = 0]) => [
      `${major}.${minor}.${patch}`,
      `${major}.${minor}.${Number(patch) + 1}`,
      `${major}.${Number(minor) + 1}.0`
    ])
    .some((version) => isSupportedRay(version) && satisfies(version, range))
}
