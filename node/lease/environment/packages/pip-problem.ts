/** Parses pip's output to find why it failed, and for which requirement. Written for pip 22.3 to 26. */

/** A failure of pip. */
export interface PipProblem {
  /** `other` is everything that is not recognised. */
  kind: 'missing' | 'clash' | 'hash' | 'unreachable' | 'full' | 'other'
  /** The requirement as pip names it, or ''. */
  requirement: string
  /** For a missing package: the available versions. If only wheels were allowed, only versions that have a wheel. */
  versions: string[]
  /** For a conflict: the lines that explain it, such as `torch 2.13.0 depends on setuptools>=77`. */
  causes: string[]
  /** For an unreachable index: the network error, such as `Connection refused`, or ''. */
  cause: string
  /** For an unreachable index: the URL that failed, or only its path. It may be private. */
  address?: string | undefined
  /** pip's last lines, for problems that are not recognised. */
  lastLines: string[]
}

const LAST_LINES = 8
/** Longer text is truncated, because matching URLs and versions takes quadratic time. */
const MAX_CHARS = 500
const VERSIONS_PREFIX = ' (from versions: '
/** An unrecognized failure, with all fields empty. */
export const UNKNOWN_PIP_PROBLEM: PipProblem = {
  kind: 'other',
  requirement: '',
  versions: [],
  causes: [],
  cause: '',
  lastLines: []
}

/** Parses the output of a failed pip run. */
export function pipProblem(output: string): PipProblem {
  const lines = output.split('\n').map((line) => line.trimEnd())
  // These lines are sent to the requester, so redact the URLs of this host's package index.
  const lastLines = lines
    .filter((line) => line !== '')
    .slice(-LAST_LINES)
    .map((line) => line.slice(0, MAX_CHARS).replaceAll(/[a-z+]+:\/\/[^\s'",)]+/g, '(an address)'))
  const found = detectConflict(lines) ?? detectHashMismatch(lines) ?? detectDiskFull(lines) ?? detectMissing(lines)
  const isCausedByIndex = (found?.kind === 'clash' || found?.kind === 'missing') && hasExhaustedRetries(lines)
  const problem = { ...UNKNOWN_PIP_PROBLEM, ...found, ...(isCausedByIndex ? unreachableProblem(lines) : {}), lastLines }
  return {
    ...problem,
    requirement: problem.requirement.slice(0, MAX_CHARS),
    causes: problem.causes.map((cause) => cause.slice(0, MAX_CHARS))
  }
}

/** Reads `The conflict is caused by:` and the indented lines after it. */
function detectConflict(lines: string[]): Partial<PipProblem> | undefined {
  const at = lines.findIndex((line) => line.startsWith('The conflict is caused by'))
  if (at < 0) return undefined
  const end = lines.findIndex((line, index) => index > at && !/^\s+\S/.test(line))
  const causes = lines.slice(at + 1, end < 0 ? undefined : end).map((line) => line.trim())
  const head = /^ERROR: Cannot install (.+?) because these package versions have conflicting/m.exec(lines.join('\n'))
  return { kind: 'clash', requirement: head?.[1] ?? '', causes }
}

function detectHashMismatch(lines: string[]): Partial<PipProblem> | undefined {
  const at = lines.findIndex((line) => line.includes('DO NOT MATCH THE HASHES'))
  if (at < 0) return undefined
  const packageLine = lines.slice(at).find((line) => /^\s+\S+==\S+|^\s+\S+ from /.test(line))
  return { kind: 'hash', requirement: packageLine?.trim().split(/\s/)[0] ?? '' }
}

function detectDiskFull(lines: string[]): Partial<PipProblem> | undefined {
  return lines.some((line) => /Errno 28|No space left on device|Errno 122/.test(line)) ? { kind: 'full' } : undefined
}

/** Recognizes a missing package. If the index was unreachable, reports that instead. */
function detectMissing(lines: string[]): Partial<PipProblem> | undefined {
  const isUnreachable = hasNetworkError(lines)
  const found = lines.map(versionsIn).find((line) => line !== undefined)
  const noMatchLine = lines
    .map((line) => /No matching distribution found for (.+)$/.exec(line))
    .find((match) => match !== null)
  if (found === undefined && noMatchLine === undefined) return isUnreachable ? unreachableProblem(lines) : undefined
  const requirement = found?.requirement ?? noMatchLine?.[1] ?? ''
  const listed = found?.listed ?? ''
  const versions = listed === 'none' || listed === '' ? [] : listed.split(', ')
  if (isUnreachable && versions.length === 0) return { ...unreachableProblem(lines), requirement }
  return { kind: 'missing', requirement, versions }
}

/** Reads `… satisfies the requirement x>=2 (from versions: 1.0, 1.1)`. */
function versionsIn(line: string): { requirement: string; listed: string } | undefined {
  const [, rest = ''] = line.split('satisfies the requirement ', 2)
  const at = rest.indexOf(VERSIONS_PREFIX)
  if (at < 1 || !rest.endsWith(')')) return undefined
  return { requirement: rest.slice(0, at), listed: rest.slice(at + VERSIONS_PREFIX.length, -1) }
}

function unreachableProblem(lines: string[]): Partial<PipProblem> {
  const [cause = ''] =
    /Name or service not known|Temporary failure in name resolution|Connection refused|Network is unreachable|No route to host|certificate verify failed|timed out/.exec(
      lines.join('\n')
    ) ?? []
  const address = lines
    .findLast((line) => line.includes('WARNING: Retrying (Retry'))
    ?.split(' ')
    .at(-1)
  return { kind: 'unreachable', cause, ...(address !== undefined && { address }) }
}

/**
 * Whether pip has exhausted its retries for an index. Packages that only that index has then appear to be missing or in
 * conflict.
 */
function hasExhaustedRetries(lines: string[]): boolean {
  return lines.some((line) => line.includes('WARNING: Retrying (Retry(total=0,'))
}

function hasNetworkError(lines: string[]): boolean {
  return lines.some((line) =>
    /WARNING: Retrying \(Retry|Could not fetch URL|NewConnectionError|Max retries exceeded|Name or service not known|Temporary failure in name resolution/.test(
      line
    )
  )
}

/**
 * Splits pip's description of a requirement: `pandas<2 (from seaborn)` is `pandas<2`, needed by `seaborn`. If it comes
 * from the requirements file itself, `neededBy` is ''.
 */
export function parseCause(text: string): { requirement: string; neededBy: string } {
  const at = text.endsWith(')') ? text.indexOf('(from ') : -1
  const [requirement, from] = at === -1 ? [text, ''] : [text.slice(0, at).trimEnd(), text.slice(at + 6, -1)]
  const neededBy = from.startsWith('-r ') || from.startsWith('-c ') ? '' : (from.split('->')[0] ?? '')
  return { requirement, neededBy }
}

/** The name in a requirement. For `torch[x]>=2` it is `torch`. */
export function nameIn(requirement: string): string {
  return /^[A-Za-z0-9][A-Za-z0-9._-]*/.exec(requirement)?.[0] ?? requirement
}

/** Parses the versions from the output of `pip index versions NAME`, newest first. */
export function indexVersions(output: string): string[] {
  const line = output.split('\n').find((text) => text.startsWith('Available versions:'))
  return line === undefined
    ? []
    : line
        .slice('Available versions:'.length)
        .split(',')
        .map((text) => text.trim())
}
