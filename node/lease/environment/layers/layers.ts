/**
 * Caches job environments (layers) on this host. Each is named after its lock, the exact package list, and built once
 * for all of the user's nodes. Their total size is limited: the least recently used are evicted first, but never one
 * that a lease uses. Builds run one at a time. When its lease ends, a build continues briefly so that the next attempt
 * can join it, and is aborted if none does.
 */
import { join } from 'node:path'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { type Base, isInBase, readBase } from '../packages/base.ts'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import { MAX_SKETCH_CHARS, type ReusableEnvironment } from '../../../../protocol/fit/package-sketch.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { IndexAccess } from '../package-index/route.ts'
import { BuildQueue } from './build-queue.ts'
import { Bytecode } from './bytecode.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { withIndexName } from '../packages/explain.ts'
import { hasIndexLogin, withIndexes } from '../packages/indexes.ts'
import { buildLayer, type LayerRequest } from './layer.ts'
import { LayerIndex } from './layer-index.ts'
import { digestOfText, layersFolder, layerTag } from '../layer-names.ts'
import { estimateBuildMs, layersToEvict, usedBytes } from './layer-policy.ts'
import { PackageLocks, type PackageLocksOptions } from './package-locks.ts'
import { PackageStore, type StoredPackage } from './package-store.ts'
import type { PipHost } from '../packages/pip.ts'
import { parseLock, parseRequirements } from '../packages/requirements.ts'
import { replacedPaths } from './replaced.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import { SharedWork } from '../../../core/shared-work.ts'
import { type EmitStep, StepTimer } from '../step-timer.ts'
import { isSetupKey, SetupResults } from './setup-results.ts'
import { WheelStore } from './wheel-store.ts'
import { ASSUMED_BUILD_MS } from '../../../../protocol/provider/demands.ts'

/**
 * The maximum number of requirements files that a bid lists as built. Bids must be small, so only the newest are
 * listed.
 */
const MAX_LISTED = 256
const BUILD_TIMEOUT_MS = 30 * 60_000
/** After a failed attempt, a requester starts the next one well within this time. */
const LINGER_MS = 10_000
const EMPTY_LOCK = digestOfText('')

export { digestOfText, layersFolder, layerTag }

/** Options of `Layers`. */
export interface LayersOptions extends PipHost, Pick<PackageLocksOptions, 'indexes' | 'wallMs'> {
  /** The folder of all environments of this user. */
  dir: string
  /** The limit for all environments together. */
  maxBytes: number
  /** Called when an environment is built, removed or queued. */
  onChange: () => void
  /**
   * How long a build continues after its last waiter has left.
   * @default 10000
   */
  lingerMs?: number
}

/** An environment that a lease uses. */
export interface UsedLayer {
  /** Its folder. Undefined if the job needs nothing beyond the managed environment. */
  path: string | undefined
  /** The paths that it replaces in the managed environment. See `replacedPaths`. */
  replaced?: string[]
  /** Whether it had already been built. */
  wasBuilt: boolean
  /** Whether it overrides the versions of packages in the managed environment. */
  replacesRayPackages: boolean
  release: () => Promise<void>
}

/** The environments of this host. Call `open` first. */
export class Layers {
  readonly locks: PackageLocks
  readonly wheels: WheelStore
  readonly setups: SetupResults
  readonly #options: LayersOptions
  readonly #index: LayerIndex
  readonly #stopping = new AbortController()
  readonly #building: SharedWork<void>
  readonly #queue: BuildQueue
  readonly #timer: StepTimer
  readonly #bytecode: Bytecode
  /** Caches `replacedPaths` by lock, since computing it reads the file lists of all managed packages. */
  readonly #replacedPaths = new RecentMap<Digest, string[]>(MAX_LISTED)
  /** The packages of the managed environment, on which every layer builds. */
  #base: Promise<Base> | undefined
  #useCount = 0

  constructor(options: LayersOptions) {
    this.#options = options
    const { dir, environment, lingerMs = LINGER_MS } = options
    const index = new LayerIndex(dir, layerTag(environment))
    const timer = new StepTimer(options)
    this.#index = index
    this.wheels = new WheelStore(dir)
    this.setups = new SetupResults(options)
    this.#timer = timer
    this.#building = new SharedWork(lingerMs)
    this.#queue = new BuildQueue(dir, 'build')
    const stopping = this.#stopping.signal
    this.locks = new PackageLocks({ ...options, index, timer, base: () => this.#readBase(), lingerMs, stopping })
    const evict = async (kept: string, emit: EmitStep): Promise<void> => await this.#evict(kept, emit)
    this.#bytecode = new Bytecode({ ...options, index, builds: this.#queue, evict, stopping })
  }

  async open(): Promise<void> {
    await this.#index.open()
    await this.#sweep()
  }

  /** Aborts all builds. */
  async close(): Promise<void> {
    this.#stopping.abort(new Error('this node is stopping'))
    await Promise.all([this.#building.settle(), this.locks.settle(), this.#bytecode.settle()])
  }

  /** The indexes to use for a requirements file: those that the job requires, or one that it prefers. */
  async indexesFor(needs: IndexNeeds, text: string, signal: AbortSignal): Promise<IndexNeeds> {
    const { withCpuIndex } = await import('../package-index/cpu-index.ts')
    return await withCpuIndex(this.#options, needs, text, signal)
  }

  /** Names the index in the error of a build, if one of the job's was unreachable. */
  withIndexName(error: unknown, needs: IndexNeeds): unknown {
    return withIndexName(error, needs, this.#options.indexes ?? [])
  }

  /** Whether the owner's login opens the index. Its packages are then also in the caches, so strangers get neither. */
  async hasPrivateIndex(): Promise<boolean> {
    return hasIndexLogin(await this.#options.settings())
  }

  /** What a job with these indexes may download through the job API. */
  indexAccess(needs: IndexNeeds = {}): IndexAccess {
    return withIndexes(this.#options, needs, this.#options.indexes ?? [])
  }

  /**
   * Returns data for bids: the requirements files whose environment is cached, and the estimated time for a new build,
   * including those queued before it.
   */
  async summary(): Promise<{ environments: Digest[]; buildMs: number | undefined }> {
    const all = [this.locks.fresh(), this.#index.stamps(), this.#queue.length()] as const
    const [locks, stamps, queuedCount] = await Promise.all(all)
    const complete = new Set(stamps.map(({ key }) => key))
    const built = locks.filter(
      ({ lock }) => lock === EMPTY_LOCK || this.#index.keysOf(lock).some((key) => complete.has(key))
    )
    const environments = [...new Set(built.map(({ requirements }) => requirements))].slice(0, MAX_LISTED)
    const buildMs = estimateBuildMs(stamps.filter(({ key }) => !isSetupKey(key)))
    const { givenUpMs } = this.#timer
    if (queuedCount === 0 && givenUpMs === 0) return { environments, buildMs }
    // After an abandoned build, estimate twice its duration. Otherwise a large environment would be abandoned on every
    // attempt.
    const perBuildMs = Math.max(buildMs ?? ASSUMED_BUILD_MS, 2 * givenUpMs)
    return { environments, buildMs: perBuildMs * (queuedCount + 1) }
  }

  /**
   * Returns the environments whose packages a new build could reuse, for bids. `sketch` is a fingerprint of an
   * environment's package list. The time saved is capped at one typical build, so that time in the queue still counts.
   */
  async reusable(): Promise<ReusableEnvironment[]> {
    const stamps = (await this.#index.stamps()).filter(({ key }) => !isSetupKey(key))
    const typicalMs = estimateBuildMs(stamps) ?? 0
    const python = this.#options.environment.pythonMinor
    return stamps
      .filter(({ key, lock, sketch }) => sketch !== undefined && this.#index.keysOf(lock).includes(key))
      .sort((a, b) => b.usedAt - a.usedAt)
      .slice(0, MAX_LISTED)
      .map(({ sketch = '', buildMs }) => ({ python, sketch, savedMs: Math.min(buildMs, typicalMs) }))
  }

  /**
   * Returns a lock's environment, building it first if needed. Bids then list the requirements file as built.
   * @throws LayerError, or the signal's reason, after which the build continues briefly
   */
  async use(request: LayerRequest & { lease: string }, emit: EmitStep, signal: AbortSignal): Promise<UsedLayer> {
    parseLock(request.lock)
    if (request.isForeign) await this.locks.remember(request.requirements, request.lock, false)
    if (request.lock === '')
      return { path: undefined, wasBuilt: true, replacesRayPackages: false, release: async () => {} }
    const lock = digestOfText(request.lock)
    const name = `${request.lease}-${this.#useCount++}`
    const marks = await this.#markInUse(lock, name)
    const release = async (): Promise<void> => await this.#unmark(marks)
    try {
      const wasBuilt = (await this.#index.stampOf(lock)) !== undefined
      const build = (abortSignal: AbortSignal): Promise<void> =>
        this.#timer.run(
          'build',
          emit,
          abortSignal,
          async () => await this.#queueBuild(lock, request, emit, abortSignal)
        )
      if (!wasBuilt) await this.#building.join(lock, build, signal)
      const { key = this.#index.keyOf(lock), replacesRayPackages = false } = (await this.#index.stampOf(lock)) ?? {}
      await this.#unmark(marks.filter((_, at) => this.#index.keysOf(lock)[at] !== key))
      await this.#index.touch(key)
      const path = this.#index.path(key)
      const replaced = this.#replacedPaths.get(lock) ?? (await replacedPaths(this.#options.environment, path))
      this.#replacedPaths.set(lock, replaced)
      return { path, replaced, wasBuilt, replacesRayPackages, release }
    } catch (error) {
      await release()
      throw error
    }
  }

  /**
   * Compiles a lock's environment to bytecode, for later jobs. Call it once the program has started, and again after
   * `release`, so that the uncompiled environment can be removed. Callers need not await it, and it never rejects.
   */
  async compile(lock: string, emit: EmitStep): Promise<void> {
    await this.#bytecode.finish(digestOfText(lock), emit)
  }

  /** Protects a lock's compiled and uncompiled environments, and these packages, from eviction. */
  async #markInUse(lock: Digest, name: string, packages: readonly string[] = []): Promise<string[]> {
    const markUse = async (key: string): Promise<string> => await this.#index.markUse(key, name, packages)
    return await this.#index.exclusively(async () => await Promise.all(this.#index.keysOf(lock).map(markUse)))
  }

  async #unmark(marks: readonly string[]): Promise<void> {
    for (const mark of marks) await this.#index.unmark(mark)
  }

  /** Queues the build of an environment. If another process builds the same one, waits for that. */
  async #queueBuild(lock: Digest, request: LayerRequest, emit: EmitStep, abortSignal: AbortSignal): Promise<void> {
    const key = this.#index.keyOf(lock)
    const signal = AbortSignal.any([this.#stopping.signal, abortSignal])
    const onWait = (reason: string): void => emit('environment:waiting', { reason })
    const build = async (): Promise<void> => {
      if ((await this.#index.stampOf(lock)) === undefined) await this.#build(lock, request, emit, signal)
    }
    const enqueue = async (): Promise<void> => {
      const running = this.#queue.run(key, build, signal, () => onWait('queued behind other builds'))
      this.#options.onChange()
      await running.finally(() => this.#options.onChange())
    }
    const file = join(this.#index.dir, `${key}.lock`)
    await withFileLock(file, enqueue, (pid) => onWait(`another process (${pid}) is building it`), signal)
    this.#timer.reset()
  }

  async #build(digest: Digest, request: LayerRequest, emit: EmitStep, abortSignal: AbortSignal): Promise<void> {
    const { wallMs, maxBytes } = this.#options
    const lock = parseLock(request.lock)
    const base = await this.#readBase()
    const startedAt = wallMs()
    emit('environment:building', { packages: lock.length, lock: digest })
    const host = withIndexes(this.#options, request.indexes ?? {}, this.#options.indexes ?? [])
    const signal = AbortSignal.any([abortSignal, AbortSignal.timeout(BUILD_TIMEOUT_MS)])
    const store = new PackageStore(this.#index, host.environment.python, request.indexes ?? {}, signal)
    const keyOf = (packages: readonly StoredPackage[]): string =>
      packages.some(({ lacksBytecode }) => lacksBytecode)
        ? this.#index.uncompiledKeyOf(digest)
        : this.#index.keyOf(digest)
    const build = {
      lock,
      requirements: request.text === '' ? [] : parseRequirements(request.text),
      base,
      folder: join(this.#index.dir, `.building-${process.pid}-${this.#index.keyOf(digest)}`),
      target: (packages: readonly StoredPackage[]) => this.#index.path(keyOf(packages)),
      maxBytes,
      store: this.wheels,
      packages: store,
      members: request.members,
      isForeign: request.isForeign,
      signal,
      onProgress: (line: string) => emit('environment:progress', { line })
    }
    const keys = lock.map((entry) => store.keyOf(entry))
    const marks = await this.#markInUse(digest, 'build', keys)
    try {
      const { sizeBytes, savedMs, ...built } = await buildLayer(host, build)
      const key = keyOf(built.packages)
      const ms = Math.max(0, wallMs() - startedAt)
      const packages = Object.fromEntries(built.packages.map((each) => [each.key, each.sizeBytes]))
      const replacesRayPackages = lock.some((entry) => base.has(entry.name) && !isInBase(entry, base))
      const stamp = {
        key,
        lock: digest,
        sizeBytes,
        packages,
        buildMs: ms + savedMs,
        replacesRayPackages
      }
      const sketch = built.packages.length > 0 ? request.packageSketch?.slice(0, MAX_SKETCH_CHARS) : undefined
      await this.#index.writeStamp({ ...stamp, ...omitUndefined({ sketch }) })
      emit('environment:built', { sizeBytes, ms })
      await this.#evict(key, emit)
    } finally {
      await this.#unmark(marks)
      await this.#sweep()
      // A failed build leaves its wheels for the next attempt. Without a limit, such builds would fill the disk.
      await this.wheels.prune(maxBytes)
    }
  }

  async #sweep(): Promise<void> {
    if ((await this.#index.orphans()).length > 0) await this.#index.exclusively(async () => await this.#index.sweep())
  }

  /**
   * Evicts the least recently used environments until the rest fit. Never evicts those in use, or the one that was just
   * built.
   */
  async #evict(builtKey: string, emit: EmitStep): Promise<void> {
    const { maxBytes } = this.#options
    await this.#index.exclusively(async () => {
      const [stamps, inUse] = await Promise.all([this.#index.stamps(), this.#index.inUse()])
      const evicted = layersToEvict(stamps, maxBytes, new Set([...inUse, builtKey]))
      for (const { key, sizeBytes } of evicted) {
        await this.#index.remove(key)
        emit('environment:removed', { environment: key, sizeBytes })
      }
      await this.wheels.prune(maxBytes - usedBytes(stamps.filter((stamp) => !evicted.includes(stamp))))
    })
  }

  #readBase(): Promise<Base> {
    this.#base ??= readBase(this.#options.environment).catch((error: unknown) => {
      this.#base = undefined
      throw new LayerError(LayerErrorCode.failed, `Ray's own environment cannot be read: ${(error as Error).message}`)
    })
    return this.#base
  }
}
