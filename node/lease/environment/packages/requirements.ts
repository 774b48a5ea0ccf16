/**
 * Reads the requirements files of jobs. A file has one plain requirement on each line. Options, addresses and paths are
 * refused, because a provider must not fetch from places that a job names. A file that pins every package with hashes
 * is its own lock.
 */
import { LayerError, LayerErrorCode } from '../errors.ts'

/** One requirement. */
export interface Requirement {
  /** The line of its file on which it starts, from 1. */
  line: number
  /** The file that has it, if another one named that file. */
  file?: string
  /** Set if it only says which version a package has if anything needs it, as with pip's `-c`. */
  isConstraint?: true
  /** As written, without hashes and comments: `torch[x]>=2; python_version > "3.10"`. */
  text: string
  /** Normalised as in PEP 503: `ray-train`. */
  name: string
  /** The exact version if it is pinned with `==`, or else ''. */
  version: string
  /** SHA-256 digests as hex. */
  hashes: string[]
}

/** A package in a lock, with its exact version and the digests of the files that may be installed. */
export interface LockEntry {
  name: string
  version: string
  /** The environment marker as written, or ''. */
  marker: string
  hashes: string[]
}

const MAX_REQUIREMENTS = 2_000
/** The longest requirement without its hashes. `REQUIREMENT` takes time with the square of the length. */
const MAX_CHARS = 500

/** PEP 508: a name, extras, version clauses and a marker. Addresses (`name @ https://…`) do not match. */
const NAME = '[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?'
const CLAUSE = '(?:===|==|~=|!=|<=|>=|<|>)\\s*[A-Za-z0-9.*+!_-]+'
const REQUIREMENT = new RegExp(
  `^(${NAME})\\s*(?:\\[\\s*(?:${NAME}\\s*(?:,\\s*${NAME}\\s*)*)?\\])?\\s*(\\(?\\s*(?:${CLAUSE}\\s*(?:,\\s*${CLAUSE}\\s*)*)?\\)?)\\s*(?:;\\s*([A-Za-z0-9_.()"'<>=!~\\s,*+-]+))?$`
)
const PINNED = /^\(?\s*==\s*([A-Za-z0-9.+!_-]+)\s*\)?$/
const HASH = /^--hash=sha256:([0-9a-f]{64})$/

/** Normalises a package name. Its case, and which of `-_.` it contains, do not matter (PEP 503). */
export function normalName(name: string): string {
  return name.toLowerCase().replaceAll(/[-_.]+/g, '-')
}

/**
 * Parses a requirements file, which may be empty.
 * @throws LayerError requirements, with the line and what is accepted
 */
export function parseRequirements(text: string): Requirement[] {
  const lines = logicalLines(text)
  const tooMany = lines[MAX_REQUIREMENTS]
  if (tooMany !== undefined)
    throw invalid(tooMany, tooMany.text, `at most ${MAX_REQUIREMENTS} requirements are accepted`)
  return lines.map(parseLine)
}

/** A line without its comment, and joined with those that it continues on. */
export interface LogicalLine {
  /** Its first and last line in the file, from 1. */
  line: number
  lastLine: number
  text: string
  /** The file that has it, if another one named that file. */
  file?: string
}

const SECTION = '# swarm: lines of '

/** Stands before the lines of a file that another one named. To older versions of Swarm it is a comment. */
export function sectionHead(file: string): string {
  return `${SECTION}${file}`
}

/** Splits a file into lines without comments. A line that ends in a backslash is joined with the next. */
export function logicalLines(text: string): LogicalLine[] {
  const lines: LogicalLine[] = []
  const rows = text.replace(/^\uFEFF/, '').split(/\r?\n/)
  let file: string | undefined = undefined
  let before: number = 0
  /** The parts of the line that is being joined. */
  let parts: string[] = []
  let first = 0
  for (const [at, raw] of rows.entries()) {
    if (parts.length === 0 && (raw === '' || (raw.startsWith('#') && !raw.startsWith(SECTION)))) continue
    if (parts.length === 0) {
      first = at
      if (raw.startsWith(SECTION)) [file, before] = [raw.slice(SECTION.length), at + 1]
    }
    const bare = raw.replace(/(^|\s)#.*$/, '').trimEnd()
    const isContinued = bare.endsWith('\\')
    parts.push((isContinued ? bare.slice(0, -1) : bare).trim())
    if (isContinued && at < rows.length - 1) continue
    const whole = parts.filter((part) => part !== '').join(' ')
    const place = { line: first + 1 - before, lastLine: at + 1 - before }
    if (whole !== '') lines.push({ ...place, text: whole, ...(file === undefined ? {} : { file }) })
    parts = []
    if (lines.length > MAX_REQUIREMENTS) break
  }
  return lines
}

function parseLine({ line, file, text: whole }: LogicalLine): Requirement {
  const place = { line, ...(file === undefined ? {} : { file }) }
  // `readRequirementsFile` puts this before the lines of a file that was named with pip's `-c`.
  const isConstraint = whole.startsWith('-c ')
  const text = isConstraint ? whole.slice(3).trimStart() : whole
  if (text.startsWith('-')) throw invalid(place, text, optionProblem(text))
  const at = text.search(/\s--/)
  const [bare, options] = at < 0 ? [text, ''] : [text.slice(0, at).trim(), text.slice(at).trim()]
  const hashes = options === '' ? [] : options.split(/\s+/).map((option) => parseHash(place, option))
  const match = bare.length > MAX_CHARS ? null : REQUIREMENT.exec(bare)
  if (match === null) throw invalid(place, bare, lineProblem(bare))
  const [, name = '', clauses = ''] = match
  if (isConstraint && bare.includes('['))
    throw invalid(place, bare, 'a constraint cannot have extras: write the name without [ ]')
  const version = PINNED.exec(clauses)?.[1] ?? ''
  const marks = isConstraint ? { isConstraint } : {}
  return { ...place, text: bare, name: normalName(name), version, hashes, ...marks }
}

function parseHash(place: Place, option: string): string {
  const digest = HASH.exec(option)?.[1]
  if (digest === undefined) throw invalid(place, option, 'not accepted; only --hash=sha256:… with 64 hex digits is')
  return digest
}

type Place = Pick<Requirement, 'line' | 'file'>

/** Names the line of a requirement, for messages. Line 0 is one that Swarm has added. */
export function placeOf({ file = 'requirements', line }: Place): string {
  return line === 0 ? file : `${file}, line ${line}`
}

function invalid(place: Place, text: string, reason: string): LayerError {
  const excerpt = text.length > 120 ? `${text.slice(0, 120)}…` : text
  return new LayerError(LayerErrorCode.requirements, `${placeOf(place)}: '${excerpt}': ${reason}`)
}

/**
 * The version of Ray to which a file pins its programs, such as `2.60.0`, or '' if it leaves that open. A provider that
 * cannot install another Ray has to have this one.
 */
export function pinnedRay(requirements: readonly Requirement[]): string {
  const lines = requirements.filter(({ name }) => name === 'ray')
  if (lines.every(({ isConstraint }) => isConstraint === true)) return ''
  // A line with a marker holds on some machines only.
  const versions = new Set(lines.filter(({ text }) => !text.includes(';')).map(({ version }) => version))
  versions.delete('')
  const [version = ''] = versions
  return versions.size === 1 ? (/^\d+\.\d+(\.\d+)?/.exec(version)?.[0] ?? '') : ''
}

/** The lock of a file in which every line is pinned and has hashes. Undefined for other files, and with constraints. */
export function pinnedLock(requirements: readonly Requirement[]): LockEntry[] | undefined {
  const isOpen = ({ version, hashes, isConstraint }: Requirement): boolean =>
    version === '' || hashes.length === 0 || isConstraint === true
  if (requirements.length === 0 || requirements.some(isOpen)) return undefined
  return requirements.map(({ name, version, text, hashes }) => ({
    name,
    version,
    marker: text.split(';')[1]?.trim() ?? '',
    hashes
  }))
}

/**
 * Writes a lock as text for pip. The order of the entries does not change it, since its SHA-256 names the environment.
 */
export function formatLock(entries: readonly LockEntry[]): string {
  const line = ({ name, version, marker, hashes }: LockEntry): string => {
    const requirement = marker === '' ? `${name}==${version}` : `${name}==${version} ; ${marker}`
    return `${requirement} ${[...new Set(hashes)]
      .sort()
      .map((hash) => `--hash=sha256:${hash}`)
      .join(' ')}\n`
  }
  return entries.map(line).sort().join('')
}

/**
 * Reads a lock that another member sent. Any text that `formatLock` would not write is refused.
 * @throws LayerError requirements
 */
export function parseLock(text: string): LockEntry[] {
  const requirements = parseRequirements(text)
  const lock = requirements.length === 0 ? [] : pinnedLock(requirements)
  if (lock === undefined || formatLock(lock) !== text)
    throw new LayerError(LayerErrorCode.requirements, 'the lead of the job sent an invalid lock')
  return lock
}

const INDEX = 'it names a package index, and each provider uses its own (pip.conf): delete the line'
const WHEELS = 'providers prefer wheels, and build other packages with default options: delete the line'

/** Options of pip, by all their names. */
const OPTIONS: ReadonlyArray<readonly [names: readonly string[], reason: string]> = [
  [
    ['-e', '--editable'],
    'it installs a local directory: delete the line. The working directory is uploaded anyway, including the packages in its src directory'
  ],
  [['-i', '--index-url', '--pypi-url', '--extra-index-url', '--no-index', '--trusted-host'], INDEX],
  [['-f', '--find-links'], 'it names a package location, and each provider has its own (pip.conf): delete the line'],
  [['--only-binary', '--prefer-binary', '--no-binary', '--no-build-isolation', '--config-settings'], WHEELS],
  [['--global-option', '--install-option', '--build-option', '--use-pep517', '--no-use-pep517'], WHEELS],
  [['--require-hashes'], 'hashes are checked wherever a line has one: delete the line'],
  [['--pre'], 'pin the version you want instead, like torch==2.14.0rc1'],
  [
    ['-r', '--requirement', '-c', '--constraint'],
    'the requester must inline that file, but runs an older version of Swarm'
  ]
]

/** Why an option is refused. */
export function optionProblem(text: string): string {
  if (/^(-r|--requirement|-c|--constraint)$/.test(text)) return 'it names no file: add one, or delete the line'
  const [word = ''] = text.split(/[\s=]/, 1)
  const isNamed = (name: string): boolean =>
    word === name || (/^-[a-z]$/.test(name) && !word.startsWith('--') && word.startsWith(name))
  const known = OPTIONS.find(([names]) => names.some(isNamed))
  return known?.[1] ?? 'pip options are not accepted: delete the line'
}

/** Why a line is refused that is no requirement. */
function lineProblem(text: string): string {
  if (/@\s*file:/.test(text))
    return 'a local path on the machine that generated the file; pin the version, like numpy==2.4.6. `pip list --format=freeze` does so'
  if (/[@/\\]/.test(text) || /\.(whl|tar\.gz|zip)$/.test(text) || /^\.(\[|$)/.test(text))
    return 'a URL or path: packages come from each provider’s own index; put wheels into the working directory'
  return 'not a requirement; use lines like numpy, pandas>=2 or torch==2.13.0'
}
