/**
 * Resolves a requirements file to a lock with uv or pip, without installing anything. The resolution takes into account
 * the base: the packages of the managed environment.
 */
import { mkdtemp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import { type Base, constraintsOf, isInBase } from './base.ts'
import { LayerError, LayerErrorCode, PACKAGE_PROBLEMS } from '../errors.ts'
import { type DeclaredRay, isSupportedRay } from './ray/declared-ray.ts'
import { explainPip } from './explain.ts'
import { listLocalWheels } from './local-wheels.ts'
import { type Architecture, architectureOf, mergeLocks } from './merged-lock.ts'
import { type PinnedRequirement, pinningProject, sourceFinder, withoutExplicit } from './own-source.ts'
import { PIP, type PipHost, type PipRun, runPip } from './pip.ts'
import { indexVersions, nameIn, parseCause, type PipProblem, pipProblem } from './pip-problem.ts'
import { parseReport } from './pip-report.ts'
import { parsePylock } from './pylock.ts'
import {
  type LockEntry,
  normalName,
  formatRequirementLocation,
  parseRequirements,
  pinnedLock,
  type Requirement
} from './requirements.ts'
import { throwIfIndexUnreachable, reasonOf, type UvOutcome, uvFlags, whyNoUv, withUv } from './uv.ts'
import { readConstraints } from '../pip-web.ts'
import { constraintsIn, filesFor, pinsOf, uvFiles } from './resolver-files.ts'
import type { SourceBuilder } from './source-builder.ts'
import { ONLY_WHEELS, REPORT_FILE, rayConflict, resolveWheels, NO_WHEEL_LIST_FILE } from './uv-resolve.ts'
import type { OptionalRequirements } from './optional-requirements.ts'
import { type OptionalResolution, resolveOptional } from './resolve-optional.ts'

/** The suffix of a change message for a change that building source packages would avoid. */
export const NO_WHEEL = 'without a wheel'
const INPUT_FILE_ARGS = '$BUILD/requirements.txt -c $BUILD/constraints.txt'

/**
 * If the index does not respond, pip tries three times instead of six. With its 15 s timeout, the failure is then
 * reported within the members' setup time limit. The owner's own retry setting takes precedence.
 */
const PIP_RESOLVE = `export PIP_RETRIES="\${PIP_RETRIES:-2}"; exec ${PIP} install --dry-run --report $BUILD/${REPORT_FILE} ${ONLY_WHEELS} --progress-bar off -r ${INPUT_FILE_ARGS}`

/** How Ray affects the resolution of a job's packages. */
export interface RayOptions {
  /** Whether the job does not use the base's Ray, and so may replace any of the base's packages. */
  withoutRay?: boolean
  /** Set if the program does not need Ray. Lists the base packages that it may import. */
  raylessImports?: readonly string[] | undefined
  /** Set if the job installs its own Ray version. */
  declaredRay?: DeclaredRay | undefined
}

interface ResolveOptions extends Pick<PipRun, 'folder' | 'signal'>, RayOptions {
  onProgress: (line: string) => void
  /** The architectures, besides this host's, for which the lock must have wheels. */
  architectures?: readonly string[]
  /** The section of the requirements that was detected from a project. By default, all requirements are mandatory. */
  optional?: OptionalRequirements | undefined
  /** Maps each of the job's indexes to the URL that this host uses for it. */
  mirrors?: ReadonlyMap<string, string>
  /** Called with the differences between the resolved and the requested packages. */
  onChanged?: (changes: string[]) => void
  /** Resolves in the job's sandbox, with source packages. By default, only wheels are considered. */
  builder?: SourceBuilder
}

/** The options of one uv run. */
interface Query {
  flags: string
  /** Constraint lines that uv must obey. */
  pins: string
  withoutRay: boolean
  /** If true, dependencies are not resolved. */
  isExact?: boolean | undefined
}

/**
 * Resolves requirements to a lock, which excludes the packages that the base already has.
 * @throws LayerError that names the line or package
 */
export async function resolve(
  host: PipHost,
  inputRequirements: readonly Requirement[],
  base: Base,
  options: ResolveOptions
): Promise<LockEntry[]> {
  const { declaredRay: ray } = options
  if (ray === undefined) return await new Resolver(host, base, options).lock(inputRequirements)
  const optional = options.optional && ray.runsCluster ? forCluster(options.optional, base) : options.optional
  return await new Resolver(host, base, { ...options, optional, withoutRay: true }).lock([
    ...inputRequirements,
    ...ray.required
  ])
}

/**
 * Adjusts the requirements of a job whose own Ray runs the cluster. Even an exact lock may lack packages that a cluster
 * needs. The base's versions are preferred, since its Ray starts faster.
 */
function forCluster(optional: OptionalRequirements, base: Base): OptionalRequirements {
  const userVersions = Object.entries(optional.preferred ?? {}).filter(
    ([name, each]) => name !== 'ray' || isSupportedRay(each)
  )
  return { ...optional, isExact: false, preferred: Object.fromEntries([...base, ...userVersions]) }
}

class Resolver {
  readonly #host: PipHost
  readonly #base: Base
  readonly #options: ResolveOptions
  /** The newest release of each package that uv skipped because it has no wheel. */
  readonly #wheellessReleases = new Map<string, string>()
  /** The project's Ray requirements. Cleared if they turn out to be unsatisfiable. */
  #rayLines: readonly Requirement[]

  constructor(host: PipHost, base: Base, options: ResolveOptions) {
    this.#host = host
    this.#base = base
    this.#options = options
    this.#rayLines = options.declaredRay?.optional ?? []
  }

  async lock(inputRequirements: readonly Requirement[]): Promise<LockEntry[]> {
    return await this.#lock(inputRequirements).catch((cause: unknown) => {
      if (
        this.#wheellessReleases.size === 0 ||
        !(cause instanceof LayerError) ||
        !PACKAGE_PROBLEMS.includes(cause.code)
      )
        throw cause
      throw new LayerError(LayerErrorCode.sourceOnly, cause.message, { cause, isFinal: cause.isFinal })
    })
  }

  async #lock(inputRequirements: readonly Requirement[]): Promise<LockEntry[]> {
    const resolved = await this.#resolveOptional(inputRequirements)
    const requirements = [...(resolved?.requirements ?? inputRequirements), ...this.#rayLines]
    const hostLock = resolved?.lock ?? (await this.#resolveMandatory(requirements))
    const problem = hashProblem(requirements, hostLock)
    if (problem !== undefined) throw problem
    const noWheelChanges = [...this.#wheellessReleases].map(
      ([name, version]) => `${name} ${version} is not used, as a release ${NO_WHEEL}`
    )
    this.#options.onChanged?.([...(resolved?.changes ?? []), ...noWheelChanges])
    if (requirements.every(({ isConstraint }) => isConstraint === true)) return hostLock
    const mergedLock = this.#options.architectures?.length
      ? await this.#resolveForAllArchitectures(requirements, hostLock)
      : hostLock
    return mergedLock.map((entry) => withAllowedHashes(entry, requirements))
  }

  async #resolveMandatory(requirements: readonly Requirement[]): Promise<LockEntry[]> {
    if (requirements.every(({ isConstraint }) => isConstraint === true)) return []
    const tryUv = async (flags: string): Promise<UvOutcome<LockEntry[]>> =>
      await this.#resolveWithUv(requirements, flags)
    if (this.#options.builder === undefined)
      return await withUv(
        this.#host,
        this.#options.onProgress,
        tryUv,
        async () => await this.#resolveWithPip(requirements)
      )
    const outcome = await tryUv('')
    if ('output' in outcome)
      throw new LayerError(
        LayerErrorCode.clash,
        `requirements: ${rayConflict(outcome.output, this.#base) ?? reasonOf(outcome.output)}`
      )
    return outcome.result
  }

  /**
   * Returns undefined if all requirements are mandatory, and on hosts without uv, where pip accepts or rejects them as
   * a whole.
   */
  async #resolveOptional(requirements: readonly Requirement[]): Promise<OptionalResolution | undefined> {
    const { optional, mirrors, builder } = this.#options
    if (optional === undefined || whyNoUv(this.#host.environment) !== undefined) return undefined
    const { env } = await this.#host.settings()
    const ask = async (subset: readonly PinnedRequirement[]): Promise<UvOutcome<LockEntry[]>> => {
      const outcome = await this.#compileWithRayLines(subset, uvFlags(env))
      // If the index is unreachable, every package would appear to be missing.
      if ('output' in outcome) throwIfIndexUnreachable(outcome.output)
      return outcome
    }
    const askAlone = async (subset: readonly PinnedRequirement[]): Promise<UvOutcome<LockEntry[]>> =>
      await this.#compileOnce(subset, { flags: uvFlags(env), pins: '', withoutRay: true })
    const findSource = sourceFinder(env, mirrors)
    const host = { ask, askAlone, findSource, installed: this.#base, builds: builder !== undefined, builder }
    const found = await resolveOptional(host, requirements, optional)
    return { ...found, lock: this.#withoutBasePackages(found.lock, [...found.requirements, ...this.#rayLines]) }
  }

  /**
   * Drops the project's Ray requirements only if everything else can then be installed. The caller handles other
   * failures.
   */
  async #compileWithRayLines(
    requirements: readonly PinnedRequirement[],
    flags: string
  ): Promise<UvOutcome<LockEntry[]>> {
    const outcome = await this.#compile([...requirements, ...this.#rayLines], flags)
    if ('result' in outcome || this.#rayLines.length === 0 || !/\bray\b/.test(outcome.output)) return outcome
    throwIfIndexUnreachable(outcome.output)
    const withoutRayLines = await this.#compile(requirements, flags)
    if ('result' in withoutRayLines) this.#rayLines = []
    return withoutRayLines
  }

  /**
   * Builds uv's input files. If the base's Ray runs the cluster, packages without a preferred version keep the base's
   * version.
   */
  #filesFor(requirements: readonly PinnedRequirement[], pins: string, withoutRay: boolean): ReturnType<typeof uvFiles> {
    const { optional } = this.#options
    const files = uvFiles(requirements, this.#base, optional, pins)
    if (withoutRay || optional === undefined || !('preferred.toml' in files)) return files
    const preferred = { ...Object.fromEntries(this.#base), ...optional.preferred }
    return uvFiles(requirements, this.#base, { ...optional, preferred }, pins)
  }

  /** @param pins constraint lines that uv must obey */
  async #resolveWithUv(
    requirements: readonly Requirement[],
    flags: string,
    pins = ''
  ): Promise<UvOutcome<LockEntry[]>> {
    const outcome = await this.#compile(requirements, flags, pins)
    return 'result' in outcome ? { result: this.#withoutBasePackages(outcome.result, requirements) } : outcome
  }

  /**
   * Removes the entries that the base already has. Any build of the same version counts, unless a requirement specifies
   * its source or hashes.
   */
  #withoutBasePackages(lock: readonly LockEntry[], requirements: readonly PinnedRequirement[]): LockEntry[] {
    const sourceBoundNames = new Set(
      requirements.flatMap(({ name, hashes, isBound }) => (isBound || hashes.length > 0 ? name : []))
    )
    return lock.filter((entry) =>
      sourceBoundNames.has(entry.name)
        ? !isInBase(withAllowedHashes(entry, requirements), this.#base)
        : this.#base.get(entry.name) !== entry.version
    )
  }

  /** Resolves together with Ray only if the program or one of its packages needs Ray. */
  async #compile(
    requirements: readonly PinnedRequirement[],
    flags: string,
    pins = ''
  ): Promise<UvOutcome<LockEntry[]>> {
    const { withoutRay = false, raylessImports, optional } = this.#options
    const withRay = { flags, pins, withoutRay: false }
    if (!withoutRay && raylessImports === undefined) return await this.#compileOnce(requirements, withRay)
    const rayless = await this.#compileOnce(requirements, { flags, pins, withoutRay: true, isExact: optional?.isExact })
    if (withoutRay || 'output' in rayless) return rayless
    if (rayless.result.some(({ name }) => name === 'ray')) return await this.#compileOnce(requirements, withRay)
    const undeclared = this.#undeclaredImports(rayless.result)
    if (undeclared.length === 0) return rayless
    const pinnedQuery = { flags, pins: pinsOf(rayless.result), withoutRay: true }
    const withImports = await this.#compileOnce([...requirements, ...undeclared], pinnedQuery)
    return 'output' in withImports ? rayless : withImports
  }

  /**
   * The base packages that the program imports but the lock lacks. If the lock replaces their dependencies, they may
   * need other versions.
   */
  #undeclaredImports(lock: readonly LockEntry[]): Requirement[] {
    if (lock.every(({ name, version }) => (this.#base.get(name) ?? version) === version)) return []
    return (this.#options.raylessImports ?? [])
      .filter((name) => this.#base.has(name) && !lock.some((entry) => entry.name === name))
      .flatMap((name) => parseRequirements(name === 'ray' ? `ray[default]==${this.#base.get(name)}` : name))
  }

  async #compileOnce(requirements: readonly PinnedRequirement[], query: Query): Promise<UvOutcome<LockEntry[]>> {
    const { builder, optional } = this.#options
    if (builder === undefined) return await this.#compileWheels(requirements, query)
    const indexPinnedOutcome = await this.#resolveIndexPinned(requirements, query)
    if ('output' in indexPinnedOutcome) return indexPinnedOutcome
    const { constraints = [], env } = await this.#host.settings()
    const ownerConstraints = await Promise.all(
      constraints.map(async (file) => constraintsIn(await readConstraints(file, env, this.#options.signal)))
    )
    const pins = `${ownerConstraints.join('')}${query.pins}${pinsOf(indexPinnedOutcome.result)}`
    const files = this.#filesFor(requirements, pins, query.withoutRay)
    const isOwnLock = optional === undefined && pinnedLock(requirements) !== undefined
    const outcome = await builder.compile(files, query.withoutRay, isOwnLock || query.isExact ? ' --no-deps' : '')
    if ('output' in outcome) return outcome
    return {
      result: outcome.result.map((entry) => indexPinnedOutcome.result.find(({ name }) => name === entry.name) ?? entry)
    }
  }

  /** The sandbox sees one merged index, so packages that are pinned to a specific index are resolved outside it. */
  async #resolveIndexPinned(requirements: readonly PinnedRequirement[], query: Query): Promise<UvOutcome<LockEntry[]>> {
    const names = new Set(requirements.flatMap(({ name, index }) => (index === undefined ? [] : name)))
    if (names.size === 0) return { result: [] }
    const lines = requirements.filter(({ name }) => names.has(name))
    // Resolve them together, since they must be compatible, as torchvision must match torch. But if a dependency has no
    // wheel, it would force older versions, so then ignore dependencies.
    const jointOutcome = await this.#compileWheels(lines, query)
    const toBuild = [...this.#wheellessReleases.keys()].filter((name) => !names.has(name))
    for (const name of toBuild) this.#wheellessReleases.delete(name)
    if ('output' in jointOutcome || toBuild.length > 0)
      return await this.#compileWheels(lines, { ...query, isExact: true })
    return { result: jointOutcome.result.filter(({ name }) => names.has(name)) }
  }

  async #compileWheels(
    requirements: readonly PinnedRequirement[],
    { flags, pins, withoutRay, isExact }: Query
  ): Promise<UvOutcome<LockEntry[]>> {
    const { folder: parent, signal, optional, mirrors } = this.#options
    const { env, ...settings } = await this.#host.settings()
    const { constraints = [] } = settings
    const localWheels = await listLocalWheels(withoutExplicit(env, optional?.explicit, mirrors))
    const localSettings = { ...settings, env: localWheels.env }
    // Use a new folder, since a run cannot write to an earlier run's files.
    const folder = await mkdtemp(join(parent, 'uv-'))
    const pinning = pinningProject(requirements)
    const files = {
      ...localWheels.files,
      ...this.#filesFor(requirements, pins, withoutRay),
      ...(pinning === undefined ? {} : { 'pyproject.toml': pinning })
    }
    const inputs = [
      pinning === undefined ? '' : ' $BUILD/pyproject.toml',
      isExact === true ? ' --no-deps' : '',
      files['overrides.txt'] === '' ? '' : ' --overrides $BUILD/overrides.txt'
    ]
    const script = resolveWheels(
      [...inputs, flags, ...constraints.map((file) => ` -c ${singleQuoted(file)}`)].join(''),
      uvFlags(env),
      withoutRay
    )
    const { code, output } = await runPip(
      { ...this.#host, settings: async () => localSettings },
      { folder, signal, files, script }
    )
    const noWheelList = await readFile(join(folder, NO_WHEEL_LIST_FILE), 'utf8').catch(() => '')
    for (const { name, version } of parseRequirements(noWheelList).toReversed())
      this.#wheellessReleases.set(name, version)
    if (code !== 0) return { output }
    return { result: await localWheels.withHashes(parsePylock(await readFile(join(folder, REPORT_FILE), 'utf8'))) }
  }

  /**
   * Also resolves for the other architectures, with the same versions if those have wheels for all. An architecture
   * without a resolution is omitted.
   * @param hostLock the lock for this host
   * @throws LayerError unreachable
   */
  async #resolveForAllArchitectures(requirements: readonly Requirement[], hostLock: LockEntry[]): Promise<LockEntry[]> {
    const { architectures = [], onProgress } = this.#options
    const flags = uvFlags((await this.#host.settings()).env)
    const resolveFor = async ({ platform }: Architecture, pins: string): Promise<UvOutcome<LockEntry[]>> => {
      const outcome = await this.#resolveWithUv(requirements, `${flags} --python-platform ${platform}`, pins)
      // Each architecture has its own files, so hashes are checked for each.
      const problem = 'result' in outcome ? hashProblem(requirements, outcome.result) : undefined
      return problem === undefined ? outcome : { output: `error: ${problem.message}` }
    }
    const hostArchitecture = architectureOf(process.arch)
    if (hostArchitecture === undefined) return hostLock
    const locks = new Map([[hostArchitecture.name, hostLock]])
    for (const architecture of architectures.flatMap((arch) => architectureOf(arch) ?? [])) {
      onProgress(`resolving the requirements for ${architecture.name}`)
      const withSameVersions = await resolveFor(architecture, pinsOf(locks.get(hostArchitecture.name) ?? hostLock))
      const found = 'result' in withSameVersions ? withSameVersions : await resolveFor(architecture, '')
      if (!('result' in found)) {
        throwIfIndexUnreachable(found.output)
        // Members with this architecture then fail on their own, and the job looks for other providers.
        onProgress(`the packages cannot be resolved for ${architecture.name}: ${reasonOf(found.output)}`)
        continue
      }
      locks.set(architecture.name, found.result)
      if (found === withSameVersions) continue
      const hostOutcome = await resolveFor(hostArchitecture, pinsOf(found.result))
      if ('result' in hostOutcome) locks.set(hostArchitecture.name, hostOutcome.result)
    }
    return mergeLocks(locks)
  }

  async #resolveWithPip(requirements: readonly Requirement[]): Promise<LockEntry[]> {
    const { folder, signal, withoutRay = false, raylessImports } = this.#options
    const { constraints = [] } = await this.#host.settings()
    const script = [PIP_RESOLVE, ...constraints.map((file) => `-c ${singleQuoted(file)}`)].join(' ')
    const basePins = raylessImports === undefined ? constraintsOf(this.#base) : `ray==${this.#base.get('ray')}\n`
    const files = filesFor(requirements, withoutRay ? '' : basePins)
    const { code, output } = await runPip(this.#host, { folder, signal, files, script })
    if (code !== 0) throw await this.#explain(pipProblem(output), requirements)
    return parseReport(await readFile(join(folder, REPORT_FILE), 'utf8'))
  }

  /**
   * Explains a pip failure. pip reports a package without wheels as missing, so this queries all of its versions to
   * tell the two cases apart.
   */
  async #explain(problem: PipProblem, requirements: readonly Requirement[]): Promise<LayerError> {
    const { folder, signal } = this.#options
    const name = normalName(nameIn(parseCause(problem.requirement).requirement))
    if (problem.kind !== 'missing' || !/^[a-z0-9-]+$/.test(name)) return explainPip(problem, requirements)
    const { output } = await runPip(this.#host, { folder, signal, script: `exec ${PIP} index versions -- ${name}` })
    return explainPip(problem, requirements, { all: indexVersions(output) })
  }
}

/** Returns an error if a requirement has hashes and none of them matches its package in the lock. */
function hashProblem(requirements: readonly Requirement[], lock: readonly LockEntry[]): LayerError | undefined {
  for (const requirement of requirements) {
    const { text, name, hashes } = requirement
    const found = lock.find((entry) => entry.name === name)
    if (found === undefined || hashes.length === 0) continue
    // A package can have several lines with different markers and versions.
    const listed = new Set(requirements.filter((each) => each.name === name).flatMap((each) => each.hashes))
    if (found.hashes.some((hash) => listed.has(hash))) continue
    return new LayerError(
      LayerErrorCode.hash,
      `${formatRequirementLocation(requirement)}: '${text}': the file in the index has a different hash (sha256:${found.hashes[0]})`
    )
  }
  return undefined
}

/** Keeps only the hashes that the requirements allow, since an index may have more files for a version. */
function withAllowedHashes(entry: LockEntry, requirements: readonly Requirement[]): LockEntry {
  const listed = requirements.flatMap(({ name, hashes }) => (name === entry.name ? hashes : []))
  return listed.length === 0 ? entry : { ...entry, hashes: entry.hashes.filter((hash) => listed.includes(hash)) }
}
