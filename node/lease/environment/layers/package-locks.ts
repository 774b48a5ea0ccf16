/**
 * Resolves a requirements file to a lock: the exact packages with their hashes. A resolution is cached for only a day,
 * because new versions are released.
 */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { allowedIndex, type IndexNeeds, indexesOf } from '../../../../protocol/fit/indexes.ts'
import { type Base, checkRay } from '../packages/base.ts'
import { BuildQueue } from './build-queue.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { declaredRay } from '../packages/ray/declared-ray.ts'
import { isExactLock, isLineOf, packagesWithoutWheels } from '../packages/exact-lock.ts'
import { withIndexes } from '../packages/indexes.ts'
import type { KnownLock, LayerIndex } from './layer-index.ts'
import { digestOfText, packagesId, readPackagesId } from '../layer-names.ts'
import { type PipHost, withFolder } from '../packages/pip.ts'
import { raylessImports } from '../packages/ray/ray-use.ts'
import { formatLock, type LockEntry, parseLock, parseRequirements, pinnedLock } from '../packages/requirements.ts'
import { NO_WHEEL, type RayOptions, resolve } from '../packages/resolve.ts'
import { withIndexWatchdog } from '../packages/silent-index.ts'
import { joinLock, type Resolution, type SourceBuilder, splitLock } from '../packages/source-builder.ts'
import { SharedWork } from '../../../core/shared-work.ts'
import type { EmitStep, StepTimer } from '../step-timer.ts'
import { projectDigest, optionalRequirementsIn } from '../packages/optional-requirements.ts'

const CACHE_TTL_MS = 24 * 3_600_000
/** How many requirements files are remembered. */
const MAX_REMEMBERED = 1024
const RESOLVE_TIMEOUT_MS = 10 * 60_000

/** The dependencies of `PackageLocks`. */
export interface PackageLocksOptions extends PipHost {
  /** Package indexes that jobs may choose. Default: none. */
  indexes?: readonly string[]
  wallMs: () => number
  index: LayerIndex
  timer: StepTimer
  /** Returns the packages of the managed environment. */
  base: () => Promise<Base>
  /** Called when the set of requirements files with a built environment grows. */
  onChange: () => void
  /** How long pip keeps running after its last waiter has left. */
  lingerMs: number
  /** Aborted when the node stops. */
  stopping: AbortSignal
}

/** The requirements file of a job. */
export interface RequirementsFile {
  /** Its digest, or its `packagesId`. The same holds for every `digest` parameter below. */
  digest: string
  text: string
  /** The package indexes that the file specifies. */
  indexes?: IndexNeeds
  /** The architectures of the job's members, as in `process.arch`. Default: this host's. */
  architectures?: readonly string[]
  /**
   * Set if the file already lists all of its packages with exact versions. The job then builds the packages that have
   * no wheel.
   */
  isExact?: true
}

/** Resolves requirements files, and caches their locks on this host. */
export class PackageLocks {
  readonly #options: PackageLocksOptions
  readonly #queue: BuildQueue
  readonly #resolving: SharedWork<Resolution>

  constructor(options: PackageLocksOptions) {
    this.#options = options
    this.#queue = new BuildQueue(options.index.dir, 'resolve')
    this.#resolving = new SharedWork(options.lingerMs)
  }

  /** Waits for all resolutions in progress. */
  async settle(): Promise<void> {
    await this.#resolving.settle()
  }

  /**
   * Returns a file's lock. A file that pins every package with hashes is its own lock. For other files, returns this
   * host's resolution from the last day, or resolves them now.
   * @throws LayerError, or the signal's reason
   */
  async find(file: RequirementsFile, emit: EmitStep, signal: AbortSignal): Promise<string> {
    const pinned = this.pinned(file)
    if (pinned !== undefined) {
      if (readPackagesId(file.digest).ray === 'managed' && raylessImports(file.text) === undefined)
        await checkRay(parseLock(pinned), await this.#options.base(), this.#options.environment)
      await this.remember(file.digest, pinned, true)
      return pinned
    }
    const { digest, architectures = [] } = file
    const recent = await this.recent(digest, architectures)
    if (recent !== undefined) return recent
    return (await this.#resolveOnce(file, emit, signal)).lock
  }

  /** Like `find`, but falls back to source packages where there are no wheels. */
  async findOrBuild(
    file: RequirementsFile,
    builder: SourceBuilder,
    emit: EmitStep,
    signal: AbortSignal
  ): Promise<Resolution> {
    // uv builds only for this host's architecture, so jobs with mixed architectures use wheels where possible.
    const isMixed = otherArchitecturesOf(file.architectures ?? []).length > 0
    // Packages that come from the job itself rather than from an index.
    const supplied = optionalRequirementsIn(file.text)?.supplied
    if (supplied === undefined || (isMixed && !supplied.some(({ isNeeded }) => isNeeded))) {
      try {
        const exact = isMixed ? undefined : await this.#findExact(file, emit, signal)
        const found = exact ?? { lock: await this.find(file, emit, signal), changes: await this.changes(file.digest) }
        if (isMixed || !found.changes.some((change) => change.endsWith(NO_WHEEL))) return found
      } catch (error) {
        if (!(error instanceof LayerError) || error.code !== LayerErrorCode.sourceOnly) throw error
      }
    }
    return await this.findWithBuilds(file, builder, signal)
  }

  /**
   * Resolves a file with source packages. The job's code can influence the result, so it must not be shared with other
   * requesters.
   */
  async findWithBuilds(
    { digest, text, indexes = {} }: RequirementsFile,
    builder: SourceBuilder,
    signal: AbortSignal
  ): Promise<Resolution> {
    const declared = optionalRequirementsIn(text)
    const { supplied = [], absent = [], uploaded = [] } = declared ?? {}
    const isNotSupplied = (name: string): boolean => !supplied.some((each) => each.name === name)
    const optional = declared && {
      ...declared,
      absent: absent.filter(isNotSupplied),
      uploaded: uploaded.filter(isNotSupplied)
    }
    const requirements = parseRequirements(text).filter(
      (each) => isNotSupplied(each.name) || each.text !== `${each.name}<0`
    )
    const host = withIndexes(this.#options, indexes, this.#options.indexes ?? [])
    const folder = join(this.#options.index.dir, `.building-${process.pid}-${randomUUID()}`)
    let changes: string[] = []
    const resolveOptions = {
      folder,
      signal,
      optional,
      builder,
      mirrors: this.#mirrors(indexes),
      onProgress: () => {},
      ...rayOptions({ digest, text }),
      onChanged: (found: string[]) => void (changes = found)
    }
    await builder.supply(declared ?? {})
    const base = await this.#options.base()
    const lock = await withFolder(folder, async () => await resolve(host, requirements, base, resolveOptions)).catch(
      (cause: unknown) => {
        if (cause instanceof LayerError)
          cause.message = [[...builder.changes, cause.message].join('; '), ...builder.failures].join('\n')
        throw cause
      }
    )
    const extraChanges = builder.changes.filter(
      (change) => !changes.some((each) => each.startsWith(`no ${change.split(' ')[0]} `))
    )
    return { lock: builder.format(lock), changes: [...changes, ...extraChanges] }
  }

  /** The lock to which this host itself resolved a file in the last day, for members of these architectures. */
  async recent(digest: string, architectures: readonly string[] = []): Promise<string | undefined> {
    const { index } = this.#options
    const cached = await index.knownLock(digest)
    if (cached === undefined || !cached.resolved || !this.#isFresh(cached.at)) return undefined
    if (otherArchitecturesOf(architectures).some((each) => cached.architectures?.includes(each) !== true))
      return undefined
    return await index.lockText(cached.lock)
  }

  /** A file's lock, resolved here or by another member, if its environment is built on this host. */
  async built(digest: string): Promise<string | undefined> {
    const { index } = this.#options
    const cached = await index.knownLock(digest)
    return cached !== undefined && (await this.#isBuilt(cached.lock)) ? await index.lockText(cached.lock) : undefined
  }

  /** User-facing messages on how the resolved packages differ from what the file requests. */
  async changes(digest: string): Promise<string[]> {
    return [...((await this.#options.index.knownLock(digest))?.changes ?? [])]
  }

  /**
   * If the file pins every package with hashes, returns it as a lock, which every member can derive by itself.
   * @throws LayerError requirements
   */
  pinned({ digest, text }: Pick<RequirementsFile, 'digest' | 'text'>): string | undefined {
    // Optional requirements may be unavailable, and a file with its own Ray version seldom lists everything that a Ray
    // cluster needs.
    if (optionalRequirementsIn(text) !== undefined || readPackagesId(digest).ray === 'other') return undefined
    const lock = pinnedLock(parseRequirements(text))
    return lock === undefined ? undefined : formatLock(lock)
  }

  /** The requirements files whose lock was recorded in the last day, newest first. */
  async fresh(): Promise<Array<{ requirements: Digest } & KnownLock>> {
    const all = await this.#options.index.allKnownLocks()
    return all
      .filter(({ at }) => this.#isFresh(at))
      .sort((a, b) => b.at - a.at)
      .map(({ id, ...cached }) => ({ requirements: readPackagesId(id).requirements, ...cached }))
  }

  /**
   * Caches a file's lock. A lock from another member never replaces a recent one that this host resolved.
   * @param resolved whether this host resolved it
   */
  async remember(
    digest: string,
    text: string,
    resolved: boolean,
    architectures: readonly string[] = [],
    changes: readonly string[] = [],
    at: number = this.#options.wallMs()
  ): Promise<void> {
    const { index, onChange } = this.#options
    const lock = digestOfText(text)
    const cached = await index.knownLock(digest)
    const isCached = cached !== undefined && this.#isFresh(cached.at) && (cached.lock === lock || cached.resolved)
    if (isCached && (cached.resolved || !resolved) && architectures.length === 0) return
    await index.remember(digest, { lock, resolved, architectures, changes, at }, text)
    const all = await index.allKnownLocks()
    for (const old of all.sort((a, b) => b.at - a.at).slice(MAX_REMEMBERED)) await index.forget(old.id)
    if (await this.#isBuilt(lock)) onChange()
  }

  /**
   * Returns the lock of a file that lists all of its packages. No resolution is needed: the index is queried only for
   * the packages' files, once for all scripts of the project. No job code influences the result, so all requesters
   * share it.
   * @returns undefined for other files, and for a file that has a recent cached lock
   */
  async #findExact(file: RequirementsFile, emit: EmitStep, signal: AbortSignal): Promise<Resolution | undefined> {
    const { index, wallMs } = this.#options
    const { digest, text } = file
    const { ray } = readPackagesId(digest)
    if (!isExactLock(text, ray) || (await this.recent(digest)) !== undefined) return undefined
    const projectCacheKey = packagesId(projectDigest(text), ray)
    const cached = await index.knownLock(projectCacheKey)
    const lock = cached !== undefined && this.#isFresh(cached.at) ? await index.lockText(cached.lock) : undefined
    if (lock !== undefined) {
      const builds = cached?.builds ?? []
      // Reuse the timestamp of the project's entry, so that both expire together and the owner's constraints are
      // reapplied on schedule.
      await this.remember(digest, lock, builds.length === 0, [], [], cached?.at)
      return { lock: joinLock(lock, builds), changes: [], ...(builds.length > 0 && { isUntried: true }) }
    }
    const found = await this.#resolveOnce({ ...file, isExact: true }, emit, signal)
    const { lock: wheels, builds } = splitLock(found.lock)
    // Share the result with the project only if nothing was changed, since which packages may be omitted depends on the
    // script.
    if (found.changes.length === 0)
      await index.remember(
        projectCacheKey,
        { lock: digestOfText(wheels), resolved: true, builds, at: wallMs() },
        wheels
      )
    return { ...found, ...(builds.length > 0 && { isUntried: true }) }
  }

  async #resolveOnce(file: RequirementsFile, emit: EmitStep, signal: AbortSignal): Promise<Resolution> {
    const { digest, architectures = [], isExact } = file
    const start = async (abortSignal: AbortSignal): Promise<Resolution> => {
      const work = async (): Promise<Resolution> => await this.#resolve(file, emit, abortSignal)
      return await this.#options.timer.run('resolve', emit, abortSignal, work)
    }
    return await this.#resolving.join(
      [digest, isExact, ...otherArchitecturesOf(architectures)].join('-'),
      start,
      signal
    )
  }

  async #resolve(
    { digest, text: requirementsText, indexes = {}, architectures = [], isExact }: RequirementsFile,
    emit: EmitStep,
    abortSignal: AbortSignal
  ): Promise<Resolution> {
    const { index, base, wallMs, onChange, stopping } = this.#options
    const startedAt = wallMs()
    const requirements = parseRequirements(requirementsText)
    const host = withIndexes(this.#options, indexes, this.#options.indexes ?? [])
    const { requirements: file } = readPackagesId(digest)
    emit('environment:resolving', { requirements: file, lines: requirements.length })
    const basePackages = await base()
    const folder = join(index.dir, `.building-${process.pid}-${digest}`)
    const signal = AbortSignal.any([stopping, abortSignal, AbortSignal.timeout(RESOLVE_TIMEOUT_MS)])
    const onProgress = (line: string): void => emit('environment:progress', { line })
    const otherArchitectures = otherArchitecturesOf(architectures)
    let changes: string[] = []
    const onChanged = (found: string[]): void => void (changes = found)
    const resolveOptions = {
      folder,
      onProgress,
      architectures: otherArchitectures,
      optional: optionalRequirementsIn(requirementsText),
      mirrors: this.#mirrors(indexes),
      onChanged,
      ...rayOptions({ digest, text: requirementsText })
    }
    let sourcePackages: LockEntry[] = []
    const work = async (): Promise<LockEntry[]> =>
      await withFolder(folder, async () => {
        const { env } = await host.settings()
        const resolveLock = async (indexSignal: AbortSignal): Promise<LockEntry[]> => {
          if (isExact === true)
            sourcePackages = await packagesWithoutWheels(host, requirementsText, { folder, signal: indexSignal })
          const wheels = requirements.filter((line) => !sourcePackages.some((each) => isLineOf(each, line)))
          return await resolve(host, wheels, basePackages, { ...resolveOptions, signal: indexSignal })
        }
        return await withIndexWatchdog(env, signal, resolveLock)
      })
    const reason = "queued behind other jobs' requirements"
    const lock = await this.#queue.run(digest, work, signal, () => emit('environment:waiting', { reason }))
    const text = formatLock(lock)
    // A lock that omits source packages is incomplete, so it is not marked as resolved.
    await this.remember(digest, text, sourcePackages.length === 0, otherArchitectures, changes)
    emit('environment:resolved', { packages: lock.length, lock: digestOfText(text), ms: wallMs() - startedAt })
    if (text === '') onChange()
    return { lock: joinLock(text, formatLock(sourcePackages).match(/.+/g) ?? []), changes }
  }

  #mirrors(indexes: IndexNeeds): Map<string, string> {
    return new Map(indexesOf(indexes).map((url) => [url, allowedIndex(this.#options.indexes ?? [], url) ?? url]))
  }

  async #isBuilt(lock: Digest): Promise<boolean> {
    return (await this.#options.index.stampOf(lock)) !== undefined
  }

  #isFresh(at: number): boolean {
    return Math.abs(this.#options.wallMs() - at) < CACHE_TTL_MS
  }
}

function rayOptions({ digest, text }: RequirementsFile): RayOptions {
  const { ray } = readPackagesId(digest)
  return {
    withoutRay: ray === 'none',
    raylessImports: raylessImports(text),
    declaredRay: ray === 'managed' ? undefined : declaredRay(text, ray === 'other')
  }
}

/** The architectures besides this host's own, sorted. */
function otherArchitecturesOf(architectures: readonly string[]): string[] {
  return [...new Set(architectures)].filter((each) => each !== process.arch).sort()
}
