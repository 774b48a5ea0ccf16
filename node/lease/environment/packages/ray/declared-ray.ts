/**
 * The Ray that a job asks for. It stands in comments of the requirements file, because providers up to 0.5.0 run only
 * their own Ray, and would fail on such a line.
 */
import { OLDEST_RAY, RAY_VERSION } from '../../versions.ts'
import { parseRequirements, type Requirement } from '../requirements.ts'
import { rangeIn, satisfies } from '../version-ranges.ts'

const SUPPORTED = `>=${OLDEST_RAY}`

/** Begins a line of the project, which yields if it cannot be met. */
const DECLARED = '# swarm: the project declares '
/** Begins a line that the user has typed or named. */
const REQUIRED = '# swarm: the job needs '
/** Stands alone if the Ray will come from the project's build, or from the preferred versions. */
const UNLISTED = '# swarm: the job may need another Ray'

/** A requirement on Ray with a range, anywhere in a text. */
const WRITTEN = /(?<![\w.-])ray\s*(?:\[[^\]]*\])?((?:\s*,?\s*[=<>~!]=?\s*\d[\d.*]*)+)/gi

/** What a provider adds to a job's requirements. */
export interface DeclaredRay {
  required: Requirement[]
  /** The job goes on without these if they cannot be met. */
  optional: Requirement[]
  /** Whether the job's cluster runs on it. Otherwise only the program uses it. */
  runsCluster: boolean
}

/** What a project says about Ray. */
interface ProjectRay {
  /** Its requirements and constraints. */
  lines: readonly string[]
  /** Whether the user has asked for these lines, as with `--with`. */
  isRequired?: boolean
  /** The version in the user's own environment. */
  preferred?: string | undefined
  /** The text of the files from which the project's build takes its dependencies. Only a provider runs them. */
  buildFiles?: string
}

/** The comments for a project's requirements file. */
export function declaredRayLines({ lines, isRequired, preferred, buildFiles = '' }: ProjectRay): string[] {
  const ranges = lines.map((line) => rangeIn(line.replace(/^-c /, '')))
  const mark = isRequired === true ? REQUIRED : DECLARED
  const declared = ranges.some((range) => range !== '') ? lines.map((line) => `${mark}${line}`) : []
  const local = preferred !== undefined && ranges.every((range) => satisfies(preferred, range)) ? [preferred] : []
  const unlisted = [
    ...local.map((version) => `ray==${version}`),
    ...[...buildFiles.matchAll(WRITTEN)].map(([, range]) => `ray${range}`)
  ]
  return isOtherRay(unlisted) ? [...declared, UNLISTED] : declared
}

/** Adds the version of `--ray`, which replaces the project's. Any other value of the flag changes nothing. */
export function withRayVersion(text: string, version: string): string {
  const line = lineOfVersion(version)
  // The empty line ends a last line that a backslash continues.
  return line !== undefined && isOtherRay([line]) ? `${text}\n\n${REQUIRED}${line}\n` : text
}

/**
 * Whether the job's cluster may need another Ray than the managed one.
 * @param version the value of `--ray`
 */
export function wantsOtherRay(text: string, version: string): boolean {
  if (version !== '') return isOtherRay([lineOfVersion(version) ?? 'ray'])
  if (text.includes(UNLISTED)) return true
  const all = [...parseRequirements(text), ...marked(text, DECLARED), ...marked(text, REQUIRED)]
  const lines = all.filter(({ name }) => name === 'ray')
  return lines.some(({ isConstraint }) => isConstraint !== true) && isOtherRay(lines.map((line) => line.text))
}

/** Undefined if there is nothing to add. @throws LayerError requirements */
export function declaredRay(text: string, runsCluster: boolean): DeclaredRay | undefined {
  const required = marked(text, REQUIRED)
  const optional = required.length > 0 ? [] : marked(text, DECLARED)
  // Ray's own processes need the packages of `default`, in versions that fit the job's.
  if (runsCluster) required.push(...added(`ray[default]${SUPPORTED}`))
  else if (optional.length > 0) required.push(...added('ray'))
  return required.length === 0 ? undefined : { required, optional, runsCluster }
}

export function isSupportedRay(version: string): boolean {
  return satisfies(version, SUPPORTED)
}

function marked(text: string, mark: string): Requirement[] {
  return text.split('\n').flatMap((row) => (row.startsWith(mark) ? added(row.slice(mark.length)) : []))
}

/** It counts as a line before the project's, which is never loosened. */
function added(line: string): Requirement[] {
  return parseRequirements(line).map((each) => ({ ...each, line: 0 }))
}

function lineOfVersion(version: string): string | undefined {
  if (/^\d+\.\d+$/.test(version)) return `ray==${version}.*`
  return /^\d+\.\d+\.\d+$/.test(version) ? `ray==${version}` : undefined
}

/** Lines are judged one by one, since they may be for different Pythons. */
function isOtherRay(lines: readonly string[]): boolean {
  return lines.map(rangeIn).some((range) => !satisfies(RAY_VERSION, range) && allowsSupported(range))
}

/** Only a provider knows the releases. A range that allows any also allows one at or next to a bound. */
function allowsSupported(range: string): boolean {
  const bounds = [...`${SUPPORTED},${range}`.matchAll(/(\d+)(?:\.(\d+))?(?:\.(\d+))?/g)]
  return bounds
    .flatMap(([, major, minor = 0, patch = 0]) => [
      `${major}.${minor}.${patch}`,
      `${major}.${minor}.${Number(patch) + 1}`,
      `${major}.${Number(minor) + 1}.0`
    ])
    .some((version) => isSupportedRay(version) && satisfies(version, range))
}
