/**
 * Parses jobs' requirements files, which have one plain requirement per line. Options, URLs and paths are rejected,
 * because a provider must not fetch from locations that a job chooses. A file that pins every package with hashes is
 * its own lock.
 */
import { LayerError, LayerErrorCode } from '../errors.ts'

/** One requirement. */
export interface Requirement {
  /** The 1-based line on which it starts in its file. */
  line: number
  /** The file that contains it, if that is an included file. */
  file?: string
  /** Set for a constraint, which restricts a package's version without requiring it, as with pip's `-c`. */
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
/** The maximum length of a requirement without its hashes. Matching `REQUIREMENT` takes quadratic time. */
const MAX_CHARS = 500

/** PEP 508: a name, extras, version clauses and a marker. URLs (`name @ https://…`) do not match. */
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
    throw invalidLineError(tooMany, tooMany.text, `at most ${MAX_REQUIREMENTS} requirements are accepted`)
  return lines.map(parseLine)
}

/** A line without its comment, joined with its continuation lines. */
export interface LogicalLine {
  /** Its first and last line in the file, 1-based. */
  line: number
  lastLine: number
  text: string
  /** The file that contains it, if that is an included file. */
  file?: string
}

const SECTION_PREFIX = '# swarm: lines of '

/** The header before the lines of an included file. */
export function sectionHead(file: string): string {
  return `${SECTION_PREFIX}${file}`
}

/** Splits a file into lines without comments. A line that ends in a backslash is joined with the next. */
export function logicalLines(text: string): LogicalLine[] {
  const lines: LogicalLine[] = []
  const rows = text.split(/\r?\n/)
  let file: string | undefined = undefined
  let sectionOffset: number = 0
  /** The parts of the line that is being joined. */
  let parts: string[] = []
  let first = 0
  for (const [at, raw] of rows.entries()) {
    if (parts.length === 0 && (raw === '' || (raw.startsWith('#') && !raw.startsWith(SECTION_PREFIX)))) continue
    if (parts.length === 0) {
      first = at
      if (raw.startsWith(SECTION_PREFIX)) [file, sectionOffset] = [raw.slice(SECTION_PREFIX.length), at + 1]
    }
    const bare = raw.replace(/(^|\s)#.*$/, '').trimEnd()
    const isContinued = bare.endsWith('\\')
    parts.push((isContinued ? bare.slice(0, -1) : bare).trim())
    if (isContinued && at < rows.length - 1) continue
    const joined = parts.filter((part) => part !== '').join(' ')
    const location = { line: first + 1 - sectionOffset, lastLine: at + 1 - sectionOffset }
    if (joined !== '') lines.push({ ...location, text: joined, ...(file === undefined ? {} : { file }) })
    parts = []
    if (lines.length > MAX_REQUIREMENTS) break
  }
  return lines
}

function parseLine({ line, file, text: joined }: LogicalLine): Requirement {
  const location = { line, ...(file === undefined ? {} : { file }) }
  // `readRequirementsFile` adds this prefix to the lines of a file that was included with `-c`.
  const isConstraint = joined.startsWith('-c ')
  const text = isConstraint ? joined.slice(3).trimStart() : joined
  if (text.startsWith('-')) throw invalidLineError(location, text, optionProblem(text))
  const at = text.search(/\s--/)
  const [bare, options] = at < 0 ? [text, ''] : [text.slice(0, at).trim(), text.slice(at).trim()]
  const hashes = options === '' ? [] : options.split(/\s+/).map((option) => parseHash(location, option))
  const match = bare.length > MAX_CHARS ? null : REQUIREMENT.exec(bare)
  if (match === null) throw invalidLineError(location, bare, lineProblem(bare))
  const [, name = '', clauses = ''] = match
  if (isConstraint && bare.includes('['))
    throw invalidLineError(location, bare, 'a constraint cannot have extras: write the name without [ ]')
  const version = PINNED.exec(clauses)?.[1] ?? ''
  const marks = isConstraint ? { isConstraint } : {}
  return { ...location, text: bare, name: normalName(name), version, hashes, ...marks }
}

function parseHash(location: LineLocation, option: string): string {
  const digest = HASH.exec(option)?.[1]
  if (digest === undefined)
    throw invalidLineError(location, option, 'not accepted; only --hash=sha256:… with 64 hex digits is')
  return digest
}

type LineLocation = Pick<Requirement, 'line' | 'file'>

/** Formats a requirement's location for messages. Line 0 means that Swarm added it. */
export function formatRequirementLocation({ file = 'requirements', line }: LineLocation): string {
  return line === 0 ? file : `${file}, line ${line}`
}

function invalidLineError(location: LineLocation, text: string, reason: string): LayerError {
  const excerpt = text.length > 120 ? `${text.slice(0, 120)}…` : text
  return new LayerError(LayerErrorCode.requirements, `${formatRequirementLocation(location)}: '${excerpt}': ${reason}`)
}

/**
 * The Ray version that a file pins, such as `2.60.0`, or '' if it pins none. A provider that cannot install another Ray
 * must already have this one.
 */
export function pinnedRay(requirements: readonly Requirement[]): string {
  const lines = requirements.filter(({ name }) => name === 'ray')
  if (lines.every(({ isConstraint }) => isConstraint === true)) return ''
  // Ignore lines with a marker, which apply only on some machines.
  const versions = new Set(lines.filter(({ text }) => !text.includes(';')).map(({ version }) => version))
  versions.delete('')
  const [version = ''] = versions
  return versions.size === 1 ? (/^\d+\.\d+(\.\d+)?/.exec(version)?.[0] ?? '') : ''
}

/**
 * The lock of a file in which every line is pinned and has hashes. Undefined for other files, including those with
 * constraints.
 */
export function pinnedLock(requirements: readonly Requirement[]): LockEntry[] | undefined {
  const isUnpinned = ({ version, hashes, isConstraint }: Requirement): boolean =>
    version === '' || hashes.length === 0 || isConstraint === true
  if (requirements.length === 0 || requirements.some(isUnpinned)) return undefined
  return requirements.map(({ name, version, text, hashes }) => ({
    name,
    version,
    marker: text.split(';')[1]?.trim() ?? '',
    hashes
  }))
}

/** Formats a lock as text for pip. The lines are sorted, since the text's SHA-256 identifies the environment. */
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
 * Parses a lock that another member sent. Rejects any text that `formatLock` would not produce.
 * @throws LayerError requirements
 */
export function parseLock(text: string): LockEntry[] {
  const requirements = parseRequirements(text)
  const lock = requirements.length === 0 ? [] : pinnedLock(requirements)
  if (lock === undefined || formatLock(lock) !== text)
    throw new LayerError(LayerErrorCode.requirements, 'the lead of the job sent an invalid lock')
  return lock
}

const INDEX_OPTION_REASON = 'it names a package index, and each provider uses its own (pip.conf): delete the line'
const BUILD_OPTION_REASON = 'providers prefer wheels, and build other packages with default options: delete the line'

/** The rejected pip options, with all their aliases, and the reason for each. */
const REJECTED_OPTIONS: ReadonlyArray<readonly [names: readonly string[], reason: string]> = [
  [
    ['-e', '--editable'],
    'it installs a local directory: delete the line. The working directory is uploaded anyway, including the packages in its src directory'
  ],
  [['-i', '--index-url', '--pypi-url', '--extra-index-url', '--no-index', '--trusted-host'], INDEX_OPTION_REASON],
  [['-f', '--find-links'], 'it names a package location, and each provider has its own (pip.conf): delete the line'],
  [
    ['--only-binary', '--prefer-binary', '--no-binary', '--no-build-isolation', '--config-settings'],
    BUILD_OPTION_REASON
  ],
  [['--global-option', '--install-option', '--build-option', '--use-pep517', '--no-use-pep517'], BUILD_OPTION_REASON],
  [['--require-hashes'], 'hashes are checked wherever a line has one: delete the line'],
  [['--pre'], 'pin the version you want instead, like torch==2.14.0rc1'],
  [['-r', '--requirement', '-c', '--constraint'], 'providers cannot read that file: copy its lines here']
]

/** Explains why an option is rejected. */
export function optionProblem(text: string): string {
  if (/^(-r|--requirement|-c|--constraint)$/.test(text)) return 'it names no file: add one, or delete the line'
  const [flag = ''] = text.split(/[\s=]/, 1)
  const matchesFlag = (name: string): boolean =>
    flag === name || (/^-[a-z]$/.test(name) && !flag.startsWith('--') && flag.startsWith(name))
  const option = REJECTED_OPTIONS.find(([names]) => names.some(matchesFlag))
  return option?.[1] ?? 'pip options are not accepted: delete the line'
}

/** Explains why a line that is not a requirement is rejected. */
function lineProblem(text: string): string {
  if (/@\s*file:/.test(text))
    return 'a local path on the machine that generated the file; pin the version, like numpy==2.4.6. `pip list --format=freeze` does so'
  if (/[@/\\]/.test(text) || /\.(whl|tar\.gz|zip)$/.test(text) || /^\.(\[|$)/.test(text))
    return 'a URL or path: packages come from each provider’s own index; put wheels into the working directory'
  return 'not a requirement; use lines like numpy, pandas>=2 or torch==2.13.0'
}
