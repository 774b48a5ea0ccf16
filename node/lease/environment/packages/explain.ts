/** Explains failures of pip: which line of the file or which package, what is wrong with it, and what to do. */
import { LayerError, LayerErrorCode } from '../errors.ts'
import { WITHOUT_RAY_ADVICE } from './base.ts'
import { nameIn, parseCause, type PipProblem } from './pip-problem.ts'
import { normalName, placeOf, type Requirement } from './requirements.ts'

const OF_HOST = 'this provider’s pip settings allow only'
/** How many versions of a package a message lists. */
const MAX_VERSIONS = 6

/**
 * The error for a failure of pip.
 * @param options.all all versions of a missing package, including those that exist only as source packages
 * @param options.isForeign whether the lock came from another provider, whose index may have the package
 */
export function explainPip(
  problem: PipProblem,
  requirements: readonly Requirement[],
  { all = [], isForeign = false }: { all?: readonly string[]; isForeign?: boolean } = {}
): LayerError {
  const last = problem.lastLines.join('\n')
  switch (problem.kind) {
    case 'missing':
      return missing(problem, requirements, all, isForeign)
    case 'clash': {
      const text = causes(problem, requirements)
      const advice = text.includes("Ray's own environment") ? `; ${WITHOUT_RAY_ADVICE}` : ''
      return new LayerError(LayerErrorCode.clash, `conflicting requirements: ${text}${advice}`, {
        isFinal: !text.includes(OF_HOST)
      })
    }
    case 'hash':
      return new LayerError(
        LayerErrorCode.hash,
        `${place(problem.requirement, requirements)}: the file in this provider's index does not match the hash`,
        { isFinal: !isForeign }
      )
    case 'unreachable':
      return new LayerError(
        LayerErrorCode.unreachable,
        `this provider cannot reach its package index${problem.cause === '' ? '' : ` (${problem.cause})`}; its owner sets it with pip.conf or PIP_INDEX_URL`
      )
    case 'full':
      return new LayerError(LayerErrorCode.full, 'no space is left on this provider for the environment')
    case 'other':
      return new LayerError(LayerErrorCode.failed, `pip failed. Its last lines:\n${last}`)
  }
}

function missing(
  { requirement, versions }: PipProblem,
  requirements: readonly Requirement[],
  all: readonly string[],
  isForeign: boolean
): LayerError {
  const at = place(requirement, requirements)
  const pinned = /==\s*([^\s,;]+)$/.exec(parseCause(requirement).requirement)?.[1]
  const isSource =
    pinned === undefined ? versions.length === 0 && all.length > 0 : all.includes(pinned) && !versions.includes(pinned)
  if (isSource)
    return new LayerError(
      LayerErrorCode.sourceOnly,
      `${at}: only a source distribution exists, and not all providers of this job can build it: choose a version that has a wheel, or providers with a newer Swarm and one CPU architecture`
    )
  const newest = versions.slice(-MAX_VERSIONS).toReversed()
  const reason =
    newest.length === 0
      ? 'there is no such package in this provider’s index'
      : `no such version; newest available: ${newest.join(', ')}`
  return new LayerError(LayerErrorCode.missing, `${at}: ${reason}`, { isFinal: !isForeign })
}

function causes({ causes, requirement }: PipProblem, requirements: readonly Requirement[]): string {
  if (causes.length === 0) return place(requirement, requirements)
  const lines = causes.map((cause) => {
    const [, constraint] = /^The user requested \(constraint\) (.+)$/.exec(cause) ?? []
    if (constraint !== undefined) return constrained(constraint, requirements)
    const [, own] = /^The user requested (.+)$/.exec(cause) ?? []
    return own === undefined ? cause : `${place(own, requirements)} is required`
  })
  return lines.join('; ')
}

/**
 * Names a requirement and its line, as in `requirements, line 2: 'click<7'`. If it is not in the file, names the
 * package that needs it.
 */
function place(text: string, requirements: readonly Requirement[]): string {
  const { requirement, neededBy } = parseCause(text)
  const own = lineOf(requirement, requirements)
  if (own !== undefined) return `${placeOf(own)}: '${requirement}'`
  const parent = neededBy === '' ? undefined : lineOf(neededBy, requirements)
  const line =
    parent === undefined ? '' : ` (${parent.file === undefined ? '' : `${parent.file}, `}line ${parent.line})`
  return `requirements: '${requirement}'${neededBy === '' ? '' : `, needed by ${neededBy}${line}`}`
}

function lineOf(requirement: string, requirements: readonly Requirement[]): Requirement | undefined {
  const name = normalName(nameIn(requirement))
  const named = requirements.filter((each) => each.name === name)
  return named.find(({ text }) => isSameRequirement(text, requirement)) ?? named[0]
}

/** Says who constrains a package: the job, Ray's own environment, or both. pip then joins their versions. */
function constrained(constraint: string, requirements: readonly Requirement[]): string {
  const { name, versions } = canonical(constraint)
  const own = requirements.find((each) => each.isConstraint === true && each.name === name)
  // The base is pinned. Anything else is a constraint of this host's pip, which other providers need not have.
  if (own === undefined && !/^[^<>=!~,]+==[^,]+$/.test(constraint)) return `${OF_HOST} ${constraint}`
  if (own === undefined) return `Ray's own environment has ${constraint}`
  const ofRay = versions.filter((version) => !canonical(own.text).versions.includes(version))
  const rays = ofRay.length === 0 ? '' : `; Ray's own environment has ${name}${ofRay.join(',')}`
  return `${placeOf(own)} allows only '${own.text}'${rays}`
}

function isSameRequirement(a: string, b: string): boolean {
  return JSON.stringify(canonical(a)) === JSON.stringify(canonical(b))
}

/** Name and versions as pip writes them: sorted, and without blanks and markers. */
function canonical(text: string): { name: string; versions: string[] } {
  const [bare = ''] = text.replaceAll(/[\s()]/g, '').split(';', 1)
  const name = nameIn(bare)
  const versions = bare.slice(name.length).split(',')
  return { name: normalName(name), versions: versions.filter((version) => version !== '').toSorted() }
}
