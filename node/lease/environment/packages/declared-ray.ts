/**
 * The Ray that a job asks for. It stands in comments of the requirements file, because providers up to 0.5.0 run only
 * their own Ray, and would fail on such a line.
 */
import { RAY_VERSION } from '../versions.ts'
import { parseRequirements, type Requirement } from './requirements.ts'
import { rangeIn, satisfies } from './version-ranges.ts'

/** The first release with token authentication, without which no cluster is started. */
const OLDEST_MINOR = 52
const SUPPORTED = `>=2.${OLDEST_MINOR}`

const OF_PROJECT = '# swarm: the project declares '
const OF_BUILD = '# swarm: the build of the project may declare Ray'
const OF_FLAG = '# swarm: the job needs '

/** What a provider adds to a job's requirements. */
export interface DeclaredRay {
  requirements: Requirement[]
  /** Whether the job's cluster runs on it. Otherwise only the program uses it. */
  runsCluster: boolean
  /** Whether the job goes on without these requirements if they cannot be met. */
  isOptional: boolean
}

/** What a project says about Ray. */
interface ProjectRay {
  /** Its requirements and constraints. */
  lines: readonly string[]
  /** The version in the user's own environment. */
  preferred?: string | undefined
  /** Whether further lines may come from `setup.py`, which only a provider runs. */
  isDynamic: boolean
}

/** The comments for a project's requirements file. */
export function declaredRayLines({ lines, preferred, isDynamic }: ProjectRay): string[] {
  const ranges = lines.map((line) => rangeIn(line.replace(/^-c /, '')))
  const isPreferred = (version: string): boolean =>
    lines.length > 0 && [SUPPORTED, ...ranges].every((range) => satisfies(version, range))
  const pin = preferred !== undefined && isPreferred(preferred) ? [`ray==${preferred}`] : []
  const declared = [...(ranges.some((range) => range !== '') ? lines : []), ...pin]
  return [...declared.map((line) => `${OF_PROJECT}${line}`), ...(isDynamic ? [OF_BUILD] : [])]
}

/** Adds the version of `--ray`, which replaces the project's. Any other value of the flag changes nothing. */
export function withRayVersion(text: string, version: string): string {
  const line = lineOfVersion(version)
  // The empty line ends a last line that a backslash continues.
  return line !== undefined && isOtherRay([line]) ? `${text}\n\n${OF_FLAG}${line}\n` : text
}

/**
 * Whether the job's cluster may need another Ray than the managed one.
 * @param version the value of `--ray`
 */
export function wantsOtherRay(text: string, version: string): boolean {
  if (version !== '') return isOtherRay([lineOfVersion(version) ?? 'ray'])
  if (text.includes(OF_BUILD)) return true
  const lines = [...parseRequirements(text), ...marked(text, OF_PROJECT)].filter(({ name }) => name === 'ray')
  return lines.some(({ isConstraint }) => isConstraint !== true) && isOtherRay(lines.map((line) => line.text))
}

/** Undefined if there is nothing to add. @throws LayerError requirements */
export function declaredRay(text: string, runsCluster: boolean): DeclaredRay | undefined {
  const [ofFlag, ofProject] = [marked(text, OF_FLAG), marked(text, OF_PROJECT)]
  // Ray's own processes need the packages of `default`, in versions that fit the job's.
  const ofCluster = runsCluster ? marked(`${OF_FLAG}ray[default]${SUPPORTED}`, OF_FLAG) : []
  const requirements = [...(ofFlag.length > 0 ? ofFlag : ofProject), ...ofCluster]
  if (requirements.length === 0) return undefined
  const isOptional = ofFlag.length === 0 && (ofProject.length > 0 || text.includes(OF_BUILD))
  return { requirements, runsCluster, isOptional }
}

/** They count as lines before the project's, which are never loosened. */
function marked(text: string, mark: string): Requirement[] {
  const rows = text.split('\n').filter((row) => row.startsWith(mark))
  return rows.flatMap((row) => parseRequirements(row.slice(mark.length))).map((each) => ({ ...each, line: 0 }))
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
    .some((version) => satisfies(version, SUPPORTED) && satisfies(version, range))
}
