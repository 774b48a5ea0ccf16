/**
 * Finds the lock of a requirements file: the exact packages, with their hashes, that it leads to. What a file was
 * resolved to counts for a day, because newer versions come out.
 */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { allowedIndex, type IndexNeeds, indexesOf } from '../../../../protocol/fit/indexes.ts'
import { type Base, checkRay } from '../packages/base.ts'
import { BuildQueue } from './build-queue.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { declaredRay } from '../packages/ray/declared-ray.ts'
import { isExactLock, isLineOf, withoutWheels } from '../packages/exact-lock.ts'
import { withIndexes } from '../packages/indexes.ts'
import type { KnownLock, LayerIndex } from './layer-index.ts'
import { digestOfText, packagesId, readPackagesId } from '../layer-names.ts'
import { type PipHost, withFolder } from '../packages/pip.ts'
import { raylessImports } from '../packages/ray/ray-use.ts'
import { formatLock, type LockEntry, parseLock, parseRequirements, pinnedLock } from '../packages/requirements.ts'
import { NO_WHEEL, type RayOptions, resolve } from '../packages/resolve.ts'
import { unlessSilent } from '../packages/silent-index.ts'
import { joinLock, type Resolution, type SourceBuilder, splitLock } from '../packages/source-builder.ts'
import { SharedWork } from '../../../core/shared-work.ts'
import type { EmitStep, StepTimer } from '../step-timer.ts'
import { projectDigest, optionalRequirementsIn } from '../packages/optional-requirements.ts'

const FRESH_MS = 24 * 3_600_000
/** How many requirements files are remembered. */
const MAX_REMEMBERED = 1024
const RESOLVE_TIMEOUT_MS = 10 * 60_000

/** What `PackageLocks` needs. */
export interface PackageLocksOptions extends PipHost {
  /** Package indexes that jobs may choose. Default: none. */
  indexes?: readonly string[]
  wallMs: () => number
  index: LayerIndex
  timer: StepTimer
  base: () => Promise<Base>
  /** Called when another requirements file has its environment here. */
  onChange: () => void
  /** How long pip goes on when nobody waits for it any more, ms. */
  lingerMs: number
  /** Aborted when the node stops. */
  stopping: AbortSignal
}

/** The requirements file of a job. */
export interface RequirementsFile {
  /** Its digest, or what `packagesId` makes of it. So it is with all digests of files below. */
  digest: string
  text: string
  /** The package indexes that it chooses. */
  indexes?: IndexNeeds
  /** The architectures of the job's members, as Node calls them. Default: this host's own. */
  architectures?: readonly string[]
  /** Set if it is an exact lock whose packages without wheels the job builds. */
  isExact?: true
}

/** The locks that this host knows. */
export class PackageLocks {
  readonly #options: PackageLocksOptions
  readonly #queue: BuildQueue
  readonly #resolving: SharedWork<Resolution>

  constructor(options: PackageLocksOptions) {
    this.#options = options
    this.#queue = new BuildQueue(options.index.dir, 'resolve')
    this.#resolving = new SharedWork(options.lingerMs)
  }

  /** Waits for everything that is under way. */
  async settle(): Promise<void> {
    await this.#resolving.settle()
  }

  /**
   * The lock of a file. A file that pins every package with hashes is its own lock. For others it is what this host
   * resolved them to in the last day, or what pip resolves them to now.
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

  /** Like `find`, but turns to source packages where wheels are not enough. */
  async findOrBuild(
    file: RequirementsFile,
    builder: SourceBuilder,
    emit: EmitStep,
    signal: AbortSignal
  ): Promise<Resolution> {
    // uv builds for this host alone, so mixed architectures keep to wheels where they can.
    const isMixed = othersOf(file.architectures ?? []).length > 0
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
   * Resolves a file with source packages. The job's code has a say in the result, so other requesters must not get it.
   */
  async findWithBuilds(
    { digest, text, indexes = {} }: RequirementsFile,
    builder: SourceBuilder,
    signal: AbortSignal
  ): Promise<Resolution> {
    const asked = optionalRequirementsIn(text)
    const { supplied = [], absent = [], uploaded = [] } = asked ?? {}
    const isOther = (name: string): boolean => !supplied.some((each) => each.name === name)
    const optional = asked && { ...asked, absent: absent.filter(isOther), uploaded: uploaded.filter(isOther) }
    const requirements = parseRequirements(text).filter((each) => isOther(each.name) || each.text !== `${each.name}<0`)
    const host = withIndexes(this.#options, indexes, this.#options.indexes ?? [])
    const folder = join(this.#options.index.dir, `.building-${process.pid}-${randomUUID()}`)
    let changes: string[] = []
    const run = {
      folder,
      signal,
      optional,
      builder,
      mirrors: this.#mirrors(indexes),
      onProgress: () => {},
      ...rayOptions({ digest, text }),
      onChanged: (found: string[]) => void (changes = found)
    }
    await builder.supply(asked ?? {})
    const base = await this.#options.base()
    const lock = await withFolder(folder, async () => await resolve(host, requirements, base, run)).catch(
      (cause: unknown) => {
        if (cause instanceof LayerError)
          cause.message = [[...builder.changes, cause.message].join('; '), ...builder.failures].join('\n')
        throw cause
      }
    )
    const further = builder.changes.filter(
      (change) => !changes.some((each) => each.startsWith(`no ${change.split(' ')[0]} `))
    )
    return { lock: builder.format(lock), changes: [...changes, ...further] }
  }

  /** The lock to which this host itself resolved a file in the last day, for members of these architectures. */
  async recent(digest: string, architectures: readonly string[] = []): Promise<string | undefined> {
    const { index } = this.#options
    const known = await index.known(digest)
    if (known === undefined || !known.resolved || !this.#isFresh(known.at)) return undefined
    if (othersOf(architectures).some((each) => known.architectures?.includes(each) !== true)) return undefined
    return await index.lockText(known.lock)
  }

  /** The lock of a file, found here or by another member, if its environment is here now. */
  async built(digest: string): Promise<string | undefined> {
    const { index } = this.#options
    const known = await index.known(digest)
    return known !== undefined && (await this.#isBuilt(known.lock)) ? await index.lockText(known.lock) : undefined
  }

  /** How the packages that this host found for a file differ from what it says, for people. */
  async changes(digest: string): Promise<string[]> {
    return [...((await this.#options.index.known(digest))?.changes ?? [])]
  }

  /** The lock that a file is by itself, which every member can read from it. @throws LayerError requirements */
  pinned({ digest, text }: Pick<RequirementsFile, 'digest' | 'text'>): string | undefined {
    // Optional requirements may be unavailable, and a file seldom lists all that a cluster of its Ray needs.
    if (optionalRequirementsIn(text) !== undefined || readPackagesId(digest).ray === 'other') return undefined
    const lock = pinnedLock(parseRequirements(text))
    return lock === undefined ? undefined : formatLock(lock)
  }

  /** The requirements files whose lock was found in the last day, newest first. */
  async fresh(): Promise<Array<{ requirements: Digest } & KnownLock>> {
    const all = await this.#options.index.allKnown()
    return all
      .filter(({ at }) => this.#isFresh(at))
      .sort((a, b) => b.at - a.at)
      .map(({ id, ...known }) => ({ requirements: readPackagesId(id).requirements, ...known }))
  }

  /**
   * Remembers the lock of a file. @param resolved whether this host found it. The lock of another member never replaces
   * a recent one that this host found itself.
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
    const known = await index.known(digest)
    const isKnown = known !== undefined && this.#isFresh(known.at) && (known.lock === lock || known.resolved)
    if (isKnown && (known.resolved || !resolved) && architectures.length === 0) return
    await index.remember(digest, { lock, resolved, architectures, changes, at }, text)
    const all = await index.allKnown()
    for (const old of all.sort((a, b) => b.at - a.at).slice(MAX_REMEMBERED)) await index.forget(old.id)
    if (await this.#isBuilt(lock)) onChange()
  }

  /**
   * The lock of a file that lists all of its packages. Nothing is resolved: the index is only asked for their files,
   * once for all scripts of the project. No code of the job has a say, so all requesters share the answer.
   * @returns undefined for other files, and for one that `find` knows
   */
  async #findExact(file: RequirementsFile, emit: EmitStep, signal: AbortSignal): Promise<Resolution | undefined> {
    const { index, wallMs } = this.#options
    const { digest, text } = file
    const { ray } = readPackagesId(digest)
    if (!isExactLock(text, ray) || (await this.recent(digest)) !== undefined) return undefined
    const project = packagesId(projectDigest(text), ray)
    const known = await index.known(project)
    const lock = known !== undefined && this.#isFresh(known.at) ? await index.lockText(known.lock) : undefined
    if (lock !== undefined) {
      const builds = known?.builds ?? []
      // It expires with the project's answer, so that the owner's constraints are applied again as usual.
      await this.remember(digest, lock, builds.length === 0, [], [], known?.at)
      return { lock: joinLock(lock, builds), changes: [], ...(builds.length > 0 && { isUntried: true }) }
    }
    const found = await this.#resolveOnce({ ...file, isExact: true }, emit, signal)
    const { lock: wheels, builds } = splitLock(found.lock)
    // What may be left out depends on the script.
    if (found.changes.length === 0)
      await index.remember(project, { lock: digestOfText(wheels), resolved: true, builds, at: wallMs() }, wheels)
    return { ...found, ...(builds.length > 0 && { isUntried: true }) }
  }

  async #resolveOnce(file: RequirementsFile, emit: EmitStep, signal: AbortSignal): Promise<Resolution> {
    const { digest, architectures = [], isExact } = file
    const start = async (ended: AbortSignal): Promise<Resolution> => {
      const work = async (): Promise<Resolution> => await this.#resolve(file, emit, ended)
      return await this.#options.timer.run('resolve', emit, ended, work)
    }
    return await this.#resolving.join([digest, isExact, ...othersOf(architectures)].join('-'), start, signal)
  }

  async #resolve(
    { digest, text: asked, indexes = {}, architectures = [], isExact }: RequirementsFile,
    emit: EmitStep,
    ended: AbortSignal
  ): Promise<Resolution> {
    const { index, base, wallMs, onChange, stopping } = this.#options
    const startedAt = wallMs()
    const requirements = parseRequirements(asked)
    const host = withIndexes(this.#options, indexes, this.#options.indexes ?? [])
    const { requirements: file } = readPackagesId(digest)
    emit('environment:resolving', { requirements: file, lines: requirements.length })
    const installed = await base()
    const folder = join(index.dir, `.building-${process.pid}-${digest}`)
    const signal = AbortSignal.any([stopping, ended, AbortSignal.timeout(RESOLVE_TIMEOUT_MS)])
    const onProgress = (line: string): void => emit('environment:progress', { line })
    const others = othersOf(architectures)
    let changes: string[] = []
    const onChanged = (found: string[]): void => void (changes = found)
    const run = {
      folder,
      onProgress,
      architectures: others,
      optional: optionalRequirementsIn(asked),
      mirrors: this.#mirrors(indexes),
      onChanged,
      ...rayOptions({ digest, text: asked })
    }
    let sources: LockEntry[] = []
    const work = async (): Promise<LockEntry[]> =>
      await withFolder(folder, async () => {
        const { env } = await host.settings()
        const ask = async (heard: AbortSignal): Promise<LockEntry[]> => {
          if (isExact === true) sources = await withoutWheels(host, asked, { folder, signal: heard })
          const wheels = requirements.filter((line) => !sources.some((each) => isLineOf(each, line)))
          return await resolve(host, wheels, installed, { ...run, signal: heard })
        }
        return await unlessSilent(env, signal, ask)
      })
    const reason = "queued behind other jobs' requirements"
    const lock = await this.#queue.run(digest, work, signal, () => emit('environment:waiting', { reason }))
    const text = formatLock(lock)
    // Without its source packages, the lock is no resolution of the file.
    await this.remember(digest, text, sources.length === 0, others, changes)
    emit('environment:resolved', { packages: lock.length, lock: digestOfText(text), ms: wallMs() - startedAt })
    if (text === '') onChange()
    return { lock: joinLock(text, formatLock(sources).match(/.+/g) ?? []), changes }
  }

  #mirrors(indexes: IndexNeeds): Map<string, string> {
    return new Map(indexesOf(indexes).map((url) => [url, allowedIndex(this.#options.indexes ?? [], url) ?? url]))
  }

  async #isBuilt(lock: Digest): Promise<boolean> {
    return (await this.#options.index.stampOf(lock)) !== undefined
  }

  #isFresh(at: number): boolean {
    return Math.abs(this.#options.wallMs() - at) < FRESH_MS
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
function othersOf(architectures: readonly string[]): string[] {
  return [...new Set(architectures)].filter((each) => each !== process.arch).sort()
}
