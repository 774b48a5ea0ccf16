/** Explains a pip failure: which line or package caused it, what is wrong, and what to do. */
import { allowedIndex, indexesOf, type IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { WITHOUT_RAY_ADVICE } from './base.ts'
import { nameIn, parseCause, type PipProblem } from './pip-problem.ts'
import { normalName, formatRequirementLocation, type Requirement } from './requirements.ts'

const HOST_CONSTRAINT_PREFIX = 'this provider’s pip settings allow only'
/** How many versions of a package a message lists. */
const MAX_VERSIONS = 6

/** Its message reaches the requester, so it has no address from the owner's settings. */
class UnreachableIndexError extends LayerError {
  readonly #problem: PipProblem

  /** @param index the index as the job names it. Default: the provider's own */
  constructor(problem: PipProblem, index?: string) {
    const cause = problem.cause === '' ? '' : ` (${problem.cause})`
    super(
      LayerErrorCode.unreachable,
      index === undefined
        ? `this provider cannot reach its package index${cause}; its owner sets it with pip.conf or PIP_INDEX_URL`
        : `this provider cannot reach the package index ${index}${cause}`
    )
    this.#problem = problem
  }

  get problem(): PipProblem {
    return this.#problem
  }
}

/**
 * Names the index in the error, if the one that was unreachable is one of the job's.
 * @param allowed the indexes that the owner allows, with their mirrors
 */
export function withIndexName(error: unknown, needs: IndexNeeds, allowed: readonly string[]): unknown {
  if (!(error instanceof UnreachableIndexError)) return error
  const address = `${error.problem.address}/`
  const index = indexesOf(needs).find((url) => {
    const used = (allowedIndex(allowed, url) ?? url).replace(/\/?$/, '/')
    const path = URL.parse(used)?.pathname ?? '/'
    // pip prints only the path, and most indexes have one of these.
    return address.startsWith(used) || (!['/', '/simple/'].includes(path) && address.startsWith(path))
  })
  return index === undefined ? error : new UnreachableIndexError(error.problem, index)
}

/**
 * Builds the error for a pip failure.
 * @param options.all all versions of a missing package, including those that exist only as source packages
 * @param options.isForeign whether the lock came from another provider, whose index may have the package
 */
export function explainPip(
  problem: PipProblem,
  requirements: readonly Requirement[],
  { all = [], isForeign = false }: { all?: readonly string[]; isForeign?: boolean } = {}
): LayerError {
  const lastOutput = problem.lastLines.join('\n')
  switch (problem.kind) {
    case 'missing':
      return missingPackageError(problem, requirements, all, isForeign)
    case 'clash': {
      const text = describeConflict(problem, requirements)
      const advice = text.includes("Ray's own environment") ? `; ${WITHOUT_RAY_ADVICE}` : ''
      return new LayerError(LayerErrorCode.clash, `conflicting requirements: ${text}${advice}`, {
        isFinal: !text.includes(HOST_CONSTRAINT_PREFIX)
      })
    }
    case 'hash':
      return new LayerError(
        LayerErrorCode.hash,
        `${describeRequirement(problem.requirement, requirements)}: the file in this provider's index does not match the hash`,
        { isFinal: !isForeign }
      )
    case 'unreachable':
      return new UnreachableIndexError(problem)
    case 'full':
      return new LayerError(LayerErrorCode.full, 'no space is left on this provider for the environment')
    case 'other':
      return new LayerError(LayerErrorCode.failed, `pip failed. Its last lines:\n${lastOutput}`)
  }
}

function missingPackageError(
  { requirement, versions }: PipProblem,
  requirements: readonly Requirement[],
  allVersions: readonly string[],
  isForeign: boolean
): LayerError {
  const location = describeRequirement(requirement, requirements)
  const pinned = /==\s*([^\s,;]+)$/.exec(parseCause(requirement).requirement)?.[1]
  const isSource =
    pinned === undefined
      ? versions.length === 0 && allVersions.length > 0
      : allVersions.includes(pinned) && !versions.includes(pinned)
  if (isSource)
    return new LayerError(
      LayerErrorCode.sourceOnly,
      `${location}: only a source distribution exists, and not all providers of this job can build it: choose a version that has a wheel, or providers that allow builds and have one CPU architecture`
    )
  const newest = versions.slice(-MAX_VERSIONS).toReversed()
  const reason =
    newest.length === 0
      ? 'there is no such package in this provider’s index'
      : `no such version; newest available: ${newest.join(', ')}`
  return new LayerError(LayerErrorCode.missing, `${location}: ${reason}`, { isFinal: !isForeign })
}

function describeConflict({ causes, requirement }: PipProblem, requirements: readonly Requirement[]): string {
  if (causes.length === 0) return describeRequirement(requirement, requirements)
  const lines = causes.map((cause) => {
    const [, constraint] = /^The user requested \(constraint\) (.+)$/.exec(cause) ?? []
    if (constraint !== undefined) return describeConstraint(constraint, requirements)
    const [, requested] = /^The user requested (.+)$/.exec(cause) ?? []
    return requested === undefined ? cause : `${describeRequirement(requested, requirements)} is required`
  })
  return lines.join('; ')
}

/**
 * Describes a requirement and its line, as in `requirements, line 2: 'click<7'`. If it is not in the file, names the
 * package that needs it.
 */
function describeRequirement(text: string, requirements: readonly Requirement[]): string {
  const { requirement, neededBy } = parseCause(text)
  const jobRequirement = findRequirement(requirement, requirements)
  if (jobRequirement !== undefined) return `${formatRequirementLocation(jobRequirement)}: '${requirement}'`
  const parent = neededBy === '' ? undefined : findRequirement(neededBy, requirements)
  const line =
    parent === undefined ? '' : ` (${parent.file === undefined ? '' : `${parent.file}, `}line ${parent.line})`
  return `requirements: '${requirement}'${neededBy === '' ? '' : `, needed by ${neededBy}${line}`}`
}

function findRequirement(requirement: string, requirements: readonly Requirement[]): Requirement | undefined {
  const name = normalName(nameIn(requirement))
  const sameName = requirements.filter((each) => each.name === name)
  return sameName.find(({ text }) => isSameRequirement(text, requirement)) ?? sameName[0]
}

/**
 * Explains where a constraint comes from: the job, Ray's own environment, or both. In the last case, pip has merged
 * their version specifiers.
 */
function describeConstraint(constraint: string, requirements: readonly Requirement[]): string {
  const { name, versions } = canonical(constraint)
  const jobConstraint = requirements.find((each) => each.isConstraint === true && each.name === name)
  // Ray's environment has only exact pins. Any other constraint comes from this host's pip settings, which other
  // providers may not share.
  if (jobConstraint === undefined && !/^[^<>=!~,]+==[^,]+$/.test(constraint))
    return `${HOST_CONSTRAINT_PREFIX} ${constraint}`
  if (jobConstraint === undefined) return `Ray's own environment has ${constraint}`
  const rayVersions = versions.filter((version) => !canonical(jobConstraint.text).versions.includes(version))
  const rayNote = rayVersions.length === 0 ? '' : `; Ray's own environment has ${name}${rayVersions.join(',')}`
  return `${formatRequirementLocation(jobConstraint)} allows only '${jobConstraint.text}'${rayNote}`
}

function isSameRequirement(a: string, b: string): boolean {
  return JSON.stringify(canonical(a)) === JSON.stringify(canonical(b))
}

/** Normalizes a requirement as pip prints it: version specifiers sorted, without whitespace and markers. */
function canonical(text: string): { name: string; versions: string[] } {
  const [bare = ''] = text.replaceAll(/[\s()]/g, '').split(';', 1)
  const name = nameIn(bare)
  const versions = bare.slice(name.length).split(',')
  return { name: normalName(name), versions: versions.filter((version) => version !== '').toSorted() }
}
