/**
 * Turns a requirements file into a lock. uv or pip resolves it against the packages of the managed environment, and
 * installs nothing.
 */
import { mkdtemp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { searchableText } from '../../../core/disk/text-file.ts'
import { type Base, constraintsOf, isInBase } from './base.ts'
import { LayerError, LayerErrorCode, PACKAGE_PROBLEMS } from '../errors.ts'
import { type DeclaredRay, isSupportedRay } from './ray/declared-ray.ts'
import { explainPip } from './explain.ts'
import { listLocalWheels } from './local-wheels.ts'
import { type Architecture, architectureOf, mergeLocks } from './merged-lock.ts'
import { type PinnedRequirement, pinningProject, sourceFinder, withoutExplicit } from './own-source.ts'
import { PIP, type PipHost, type PipRun, quoted, runPip } from './pip.ts'
import { indexVersions, nameIn, parseCause, type PipProblem, pipProblem } from './pip-problem.ts'
import { parseReport } from './pip-report.ts'
import { parsePylock } from './pylock.ts'
import { type LockEntry, normalName, placeOf, parseRequirements, pinnedLock, type Requirement } from './requirements.ts'
import { checkReached, reasonOf, type UvEnd, uvFlags, whyNoUv, withUv } from './uv.ts'
import { constraintsIn, filesFor, pinsOf, uvFiles } from './resolver-files.ts'
import type { SourceBuilder } from './source-builder.ts'
import { ONLY_WHEELS, REPORT, rayConflict, resolveWheels, UNBUILT } from './uv-resolve.ts'
import type { OptionalRequirements } from './optional-requirements.ts'
import { type OptionalResolution, resolveOptional } from './resolve-optional.ts'

/** Ends a change that building source packages would avoid. */
export const NO_WHEEL = 'without a wheel'
const FILES = '$BUILD/requirements.txt -c $BUILD/constraints.txt'

/**
 * If the index does not answer, pip tries three times and not six. With its timeout of 15 s, the failure is then
 * reported within the time that members have to get ready. The owner's own setting is kept.
 */
const PIP_RESOLVE = `export PIP_RETRIES="\${PIP_RETRIES:-2}"; exec ${PIP} install --dry-run --report $BUILD/${REPORT} ${ONLY_WHEELS} --progress-bar off -r ${FILES}`

/** How Ray bears on a job's packages. */
export interface RayOptions {
  /** Whether the job does without the Ray of the base, and so may have any versions of its packages. */
  withoutRay?: boolean
  /** Set if the program does not need Ray: the packages of the base that it may import. */
  raylessImports?: readonly string[] | undefined
  /** Set if the job gets the Ray that it asks for. */
  declaredRay?: DeclaredRay | undefined
}

interface Run extends Pick<PipRun, 'folder' | 'signal'>, RayOptions {
  onProgress: (line: string) => void
  /** Architectures besides this host's own for which the lock has to have wheels. */
  architectures?: readonly string[]
  /** The part of the requirements that was found in a project. Default: all are firm. */
  optional?: OptionalRequirements | undefined
  /** The addresses that this host uses for the indexes that the job chooses. */
  mirrors?: ReadonlyMap<string, string>
  /** Told how the packages differ from those that were asked for. */
  onChanged?: (changes: string[]) => void
  /** Resolves in the job's sandbox, with source packages. Default: only wheels count. */
  builder?: SourceBuilder
}

/** One question to uv. */
interface Query {
  flags: string
  /** Versions to which uv has to keep. */
  pins: string
  withoutRay: boolean
  /** No dependencies are added. */
  isExact?: boolean | undefined
}

/**
 * Resolves requirements to a lock. Packages of the base are not in it.
 * @throws LayerError that names the line or package
 */
export async function resolve(
  host: PipHost,
  given: readonly Requirement[],
  base: Base,
  run: Run
): Promise<LockEntry[]> {
  const { declaredRay: ray } = run
  if (ray === undefined) return await new Resolver(host, base, run).lock(given)
  const optional = run.optional && ray.runsCluster ? forCluster(run.optional, base) : run.optional
  return await new Resolver(host, base, { ...run, optional, withoutRay: true }).lock([...given, ...ray.required])
}

/** Even an exact lock may lack packages that a cluster needs. Where the base's Ray will do, it starts faster. */
function forCluster(optional: OptionalRequirements, base: Base): OptionalRequirements {
  const local = Object.entries(optional.preferred ?? {}).filter(
    ([name, each]) => name !== 'ray' || isSupportedRay(each)
  )
  return { ...optional, isExact: false, preferred: Object.fromEntries([...base, ...local]) }
}

class Resolver {
  readonly #host: PipHost
  readonly #base: Base
  readonly #run: Run
  /** The newest release of each package that uv passed over for lack of a wheel. */
  readonly #unbuilt = new Map<string, string>()
  /** The project's lines for Ray, unless they have turned out to be what cannot be met. */
  #rayLines: readonly Requirement[]

  constructor(host: PipHost, base: Base, run: Run) {
    this.#host = host
    this.#base = base
    this.#run = run
    this.#rayLines = run.declaredRay?.optional ?? []
  }

  async lock(given: readonly Requirement[]): Promise<LockEntry[]> {
    return await this.#lock(given).catch((cause: unknown) => {
      if (this.#unbuilt.size === 0 || !(cause instanceof LayerError) || !PACKAGE_PROBLEMS.includes(cause.code))
        throw cause
      throw new LayerError(LayerErrorCode.sourceOnly, cause.message, { cause, isFinal: cause.isFinal })
    })
  }

  async #lock(given: readonly Requirement[]): Promise<LockEntry[]> {
    const resolved = await this.#findOptional(given)
    const requirements = [...(resolved?.requirements ?? given), ...this.#rayLines]
    const own = resolved?.lock ?? (await this.#findFirm(requirements))
    const problem = hashProblem(requirements, own)
    if (problem !== undefined) throw problem
    const unbuilt = [...this.#unbuilt].map(
      ([name, version]) => `${name} ${version} is not used, as a release ${NO_WHEEL}`
    )
    this.#run.onChanged?.([...(resolved?.changes ?? []), ...unbuilt])
    if (requirements.every(({ isConstraint }) => isConstraint === true)) return own
    const all = this.#run.architectures?.length ? await this.#forAll(requirements, own) : own
    return all.map((entry) => withListedFiles(entry, requirements))
  }

  async #findFirm(requirements: readonly Requirement[]): Promise<LockEntry[]> {
    if (requirements.every(({ isConstraint }) => isConstraint === true)) return []
    const askUv = async (flags: string): Promise<UvEnd<LockEntry[]>> => await this.#askUv(requirements, flags)
    if (this.#run.builder === undefined)
      return await withUv(this.#host, this.#run.onProgress, askUv, async () => await this.#askPip(requirements))
    const end = await askUv('')
    if ('output' in end)
      throw new LayerError(
        LayerErrorCode.clash,
        `requirements: ${rayConflict(end.output, this.#base) ?? reasonOf(end.output)}`
      )
    return end.result
  }

  /** Undefined for firm requirements, and for hosts without uv, where pip takes or refuses them all. */
  async #findOptional(requirements: readonly Requirement[]): Promise<OptionalResolution | undefined> {
    const { optional, mirrors, builder } = this.#run
    if (optional === undefined || whyNoUv(this.#host.environment) !== undefined) return undefined
    const { env } = await this.#host.settings()
    const ask = async (some: readonly PinnedRequirement[]): Promise<UvEnd<LockEntry[]>> => {
      const end = await this.#compileWithRayLines(some, uvFlags(env))
      // Without an answer of the index, every package would seem to be missing.
      if ('output' in end) checkReached(end.output)
      return end
    }
    const askAlone = async (some: readonly PinnedRequirement[]): Promise<UvEnd<LockEntry[]>> =>
      await this.#compileOnce(some, { flags: uvFlags(env), pins: '', withoutRay: true })
    const findSource = sourceFinder(env, mirrors)
    const host = { ask, askAlone, findSource, installed: this.#base, builds: builder !== undefined, builder }
    const found = await resolveOptional(host, requirements, optional)
    return { ...found, lock: this.#beyondBase(found.lock, [...found.requirements, ...this.#rayLines]) }
  }

  /** The project's Ray yields only if all else can then be installed. Other failures are left to the caller. */
  async #compileWithRayLines(requirements: readonly PinnedRequirement[], flags: string): Promise<UvEnd<LockEntry[]>> {
    const end = await this.#compile([...requirements, ...this.#rayLines], flags)
    if ('result' in end || this.#rayLines.length === 0 || !/\bray\b/.test(end.output)) return end
    checkReached(end.output)
    const without = await this.#compile(requirements, flags)
    if ('result' in without) this.#rayLines = []
    return without
  }

  /** If the base's Ray runs the cluster, packages without a preferred version keep that of the base. */
  #filesFor(requirements: readonly PinnedRequirement[], pins: string, withoutRay: boolean): ReturnType<typeof uvFiles> {
    const { optional } = this.#run
    const files = uvFiles(requirements, this.#base, optional, pins)
    if (withoutRay || optional === undefined || !('preferred.toml' in files)) return files
    const preferred = { ...Object.fromEntries(this.#base), ...optional.preferred }
    return uvFiles(requirements, this.#base, { ...optional, preferred }, pins)
  }

  /** @param pins versions to which uv has to keep */
  async #askUv(requirements: readonly Requirement[], flags: string, pins = ''): Promise<UvEnd<LockEntry[]>> {
    const end = await this.#compile(requirements, flags, pins)
    return 'result' in end ? { result: this.#beyondBase(end.result, requirements) } : end
  }

  /** Any build of the base's version will do, unless a line names its source or its files. */
  #beyondBase(lock: readonly LockEntry[], requirements: readonly PinnedRequirement[]): LockEntry[] {
    const bound = new Set(
      requirements.flatMap(({ name, hashes, isBound }) => (isBound || hashes.length > 0 ? name : []))
    )
    return lock.filter((entry) =>
      bound.has(entry.name)
        ? !isInBase(withListedFiles(entry, requirements), this.#base)
        : this.#base.get(entry.name) !== entry.version
    )
  }

  /** Ray has a say only if the program or one of its packages needs it. */
  async #compile(requirements: readonly PinnedRequirement[], flags: string, pins = ''): Promise<UvEnd<LockEntry[]>> {
    const { withoutRay = false, raylessImports, optional } = this.#run
    const withRay = { flags, pins, withoutRay: false }
    if (!withoutRay && raylessImports === undefined) return await this.#compileOnce(requirements, withRay)
    const alone = await this.#compileOnce(requirements, { flags, pins, withoutRay: true, isExact: optional?.isExact })
    if (withoutRay || 'output' in alone) return alone
    if (alone.result.some(({ name }) => name === 'ray')) return await this.#compileOnce(requirements, withRay)
    const undeclared = this.#undeclaredImports(alone.result)
    if (undeclared.length === 0) return alone
    const beside = { flags, pins: pinsOf(alone.result), withoutRay: true }
    const all = await this.#compileOnce([...requirements, ...undeclared], beside)
    return 'output' in all ? alone : all
  }

  /** Imported packages of the base that a lock lacks. If it replaces their dependencies, they may need other versions. */
  #undeclaredImports(lock: readonly LockEntry[]): Requirement[] {
    if (lock.every(({ name, version }) => (this.#base.get(name) ?? version) === version)) return []
    return (this.#run.raylessImports ?? [])
      .filter((name) => this.#base.has(name) && !lock.some((entry) => entry.name === name))
      .flatMap((name) => parseRequirements(name === 'ray' ? `ray[default]==${this.#base.get(name)}` : name))
  }

  async #compileOnce(requirements: readonly PinnedRequirement[], query: Query): Promise<UvEnd<LockEntry[]>> {
    const { builder, optional } = this.#run
    if (builder === undefined) return await this.#compileWheels(requirements, query)
    const chosen = await this.#choosePinned(requirements, query)
    if ('output' in chosen) return chosen
    const { constraints = [] } = await this.#host.settings()
    const limits = await Promise.all(
      constraints.map(async (file) => constraintsIn(searchableText(await readFile(file))))
    )
    const pins = `${limits.join('')}${query.pins}${pinsOf(chosen.result)}`
    const files = this.#filesFor(requirements, pins, query.withoutRay)
    const isOwnLock = optional === undefined && pinnedLock(requirements) !== undefined
    const end = await builder.compile(files, query.withoutRay, isOwnLock || query.isExact ? ' --no-deps' : '')
    if ('output' in end) return end
    return { result: end.result.map((entry) => chosen.result.find(({ name }) => name === entry.name) ?? entry) }
  }

  /** The sandbox sees all indexes as one, so packages that are pinned to one of them are chosen outside it. */
  async #choosePinned(requirements: readonly PinnedRequirement[], query: Query): Promise<UvEnd<LockEntry[]>> {
    const names = new Set(requirements.flatMap(({ name, index }) => (index === undefined ? [] : name)))
    if (names.size === 0) return { result: [] }
    const lines = requirements.filter(({ name }) => names.has(name))
    // They must fit each other, as torchvision fits one torch. A dependency without a wheel would hold them back.
    const together = await this.#compileWheels(lines, query)
    const toBuild = [...this.#unbuilt.keys()].filter((name) => !names.has(name))
    for (const name of toBuild) this.#unbuilt.delete(name)
    if ('output' in together || toBuild.length > 0) return await this.#compileWheels(lines, { ...query, isExact: true })
    return { result: together.result.filter(({ name }) => names.has(name)) }
  }

  async #compileWheels(
    requirements: readonly PinnedRequirement[],
    { flags, pins, withoutRay, isExact }: Query
  ): Promise<UvEnd<LockEntry[]>> {
    const { folder: parent, signal, optional, mirrors } = this.#run
    const { env, ...settings } = await this.#host.settings()
    const { constraints = [] } = settings
    const local = await listLocalWheels(withoutExplicit(env, optional?.explicit, mirrors))
    const own = { ...settings, env: local.env }
    // A later run cannot write to the files of this one.
    const folder = await mkdtemp(join(parent, 'uv-'))
    const pinning = pinningProject(requirements)
    const files = {
      ...local.files,
      ...this.#filesFor(requirements, pins, withoutRay),
      ...(pinning === undefined ? {} : { 'pyproject.toml': pinning })
    }
    const inputs = [
      pinning === undefined ? '' : ' $BUILD/pyproject.toml',
      isExact === true ? ' --no-deps' : '',
      files['overrides.txt'] === '' ? '' : ' --overrides $BUILD/overrides.txt'
    ]
    const script = resolveWheels(
      [...inputs, flags, ...constraints.map((file) => ` -c ${quoted(file)}`)].join(''),
      uvFlags(env),
      withoutRay
    )
    const { code, output } = await runPip(
      { ...this.#host, settings: async () => own },
      { folder, signal, files, script }
    )
    const unbuilt = await readFile(join(folder, UNBUILT), 'utf8').catch(() => '')
    for (const { name, version } of parseRequirements(unbuilt).toReversed()) this.#unbuilt.set(name, version)
    if (code !== 0) return { output }
    return { result: await local.withHashes(parsePylock(await readFile(join(folder, REPORT), 'utf8'))) }
  }

  /**
   * Resolves for the other architectures too, with the same versions if there are any with wheels for all. An architecture
   * for which there is nothing is left out.
   * @param own the lock for this host
   * @throws LayerError unreachable
   */
  async #forAll(requirements: readonly Requirement[], own: LockEntry[]): Promise<LockEntry[]> {
    const { architectures = [], onProgress } = this.#run
    const flags = uvFlags((await this.#host.settings()).env)
    const ask = async ({ platform }: Architecture, pins: string): Promise<UvEnd<LockEntry[]>> => {
      const end = await this.#askUv(requirements, `${flags} --python-platform ${platform}`, pins)
      // Each architecture has files of its own, so the right hash of one does not speak for the others.
      const problem = 'result' in end ? hashProblem(requirements, end.result) : undefined
      return problem === undefined ? end : { output: `error: ${problem.message}` }
    }
    const self = architectureOf(process.arch)
    if (self === undefined) return own
    const locks = new Map([[self.name, own]])
    for (const architecture of architectures.flatMap((arch) => architectureOf(arch) ?? [])) {
      onProgress(`resolving the requirements for ${architecture.name}`)
      const same = await ask(architecture, pinsOf(locks.get(self.name) ?? own))
      const found = 'result' in same ? same : await ask(architecture, '')
      if (!('result' in found)) {
        checkReached(found.output)
        // Members with this architecture then fail by themselves, and the job looks for others.
        onProgress(`the packages cannot be resolved for ${architecture.name}: ${reasonOf(found.output)}`)
        continue
      }
      locks.set(architecture.name, found.result)
      if (found === same) continue
      const again = await ask(self, pinsOf(found.result))
      if ('result' in again) locks.set(self.name, again.result)
    }
    return mergeLocks(locks)
  }

  async #askPip(requirements: readonly Requirement[]): Promise<LockEntry[]> {
    const { folder, signal, withoutRay = false, raylessImports } = this.#run
    const { constraints = [] } = await this.#host.settings()
    const script = [PIP_RESOLVE, ...constraints.map((file) => `-c ${quoted(file)}`)].join(' ')
    const held = raylessImports === undefined ? constraintsOf(this.#base) : `ray==${this.#base.get('ray')}\n`
    const files = filesFor(requirements, withoutRay ? '' : held)
    const { code, output } = await runPip(this.#host, { folder, signal, files, script })
    if (code !== 0) throw await this.#explain(pipProblem(output), requirements)
    return parseReport(await readFile(join(folder, REPORT), 'utf8'))
  }

  /**
   * Explains a failure of pip. pip reports a package without wheels as missing, so it is asked for all versions to tell
   * the two apart.
   */
  async #explain(problem: PipProblem, requirements: readonly Requirement[]): Promise<LayerError> {
    const { folder, signal } = this.#run
    const name = normalName(nameIn(parseCause(problem.requirement).requirement))
    if (problem.kind !== 'missing' || !/^[a-z0-9-]+$/.test(name)) return explainPip(problem, requirements)
    const { output } = await runPip(this.#host, { folder, signal, script: `exec ${PIP} index versions -- ${name}` })
    return explainPip(problem, requirements, { all: indexVersions(output) })
  }
}

/** The error if a line has hashes and none of them is that of its package in the lock. */
function hashProblem(requirements: readonly Requirement[], lock: readonly LockEntry[]): LayerError | undefined {
  for (const requirement of requirements) {
    const { text, name, hashes } = requirement
    const found = lock.find((entry) => entry.name === name)
    if (found === undefined || hashes.length === 0) continue
    // Several lines with markers may have a version each.
    const listed = new Set(requirements.filter((each) => each.name === name).flatMap((each) => each.hashes))
    if (found.hashes.some((hash) => listed.has(hash))) continue
    return new LayerError(
      LayerErrorCode.hash,
      `${placeOf(requirement)}: '${text}': the file in the index has a different hash (sha256:${found.hashes[0]})`
    )
  }
  return undefined
}

/** An index may have more files of a version than a line's hashes allow. */
function withListedFiles(entry: LockEntry, requirements: readonly Requirement[]): LockEntry {
  const listed = requirements.flatMap(({ name, hashes }) => (name === entry.name ? hashes : []))
  return listed.length === 0 ? entry : { ...entry, hashes: entry.hashes.filter((hash) => listed.includes(hash)) }
}
