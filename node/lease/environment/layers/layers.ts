/**
 * Keeps the environments of jobs on this host. Each is named by its lock and built once for all nodes of this user. All of them
 * together stay below a limit: the least recently used ones are removed first, and never one that a lease uses.
 * Environments are built one after the other. If the lease of a build ends, the build goes on for a moment, so that the
 * next attempt finds it. If nobody waits for it then, it is ended.
 */
import { join } from 'node:path'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { type Base, isInBase, readBase } from '../packages/base.ts'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import { MAX_SKETCH_CHARS, type ReusableEnvironment } from '../../../../protocol/fit/package-sketch.ts'
import { given } from '../../../core/given.ts'
import type { IndexAccess } from '../package-index/route.ts'
import { BuildQueue } from './build-queue.ts'
import { Bytecode } from './bytecode.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { withIndexes } from '../packages/indexes.ts'
import { buildLayer, type LayerWant } from './layer.ts'
import { LayerIndex } from './layer-index.ts'
import { digestOfText, layersFolder, layerTag } from '../layer-names.ts'
import { estimate, toRemove, usedBytes } from './layer-policy.ts'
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

/** How many requirements files a bid lists as built. Bids are small, so they are the newest ones. */
const MAX_LISTED = 256
const BUILD_TIMEOUT_MS = 30 * 60_000
/** A requester whose attempt failed comes back with the next one well within this time. */
const LINGER_MS = 10_000
const EMPTY_LOCK = digestOfText('')

export { digestOfText, layersFolder, layerTag }

/** Options of `Layers`. */
export interface LayersOptions extends PipHost, Pick<PackageLocksOptions, 'indexes' | 'wallMs'> {
  /** The folder of all environments of this user. */
  dir: string
  /** The limit for all environments together. */
  maxBytes: number
  /** Called when an environment was built or removed, or waits to be built. */
  onChange: () => void
  /** How long a build goes on when nobody waits for it any more. @default 10000 */
  lingerMs?: number
}

/** An environment that a lease uses. */
export interface UsedLayer {
  /** Its folder. Undefined if the job needs nothing beyond Ray's own environment. */
  path: string | undefined
  /** What it replaces of the managed environment, see `replacedPaths`. */
  replaced?: string[]
  /** Whether it existed before. */
  wasBuilt: boolean
  /** Whether it has other versions of packages of Ray's own environment. */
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
  /** By lock. Finding them reads the file lists of all managed packages. */
  readonly #replaced = new RecentMap<Digest, string[]>(MAX_LISTED)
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

  /** Ends all builds. */
  async close(): Promise<void> {
    this.#stopping.abort(new Error('this node is stopping'))
    await Promise.all([this.#building.settle(), this.locks.settle(), this.#bytecode.settle()])
  }

  /** What a job with these indexes may download through the job API. */
  indexAccess(needs: IndexNeeds = {}): IndexAccess {
    return withIndexes(this.#options, needs, this.#options.indexes ?? [])
  }

  /** For bids: the requirements files whose environment is here, and how long another build will take, with those before it. */
  async summary(): Promise<{ environments: Digest[]; buildMs: number | undefined }> {
    const all = [this.locks.fresh(), this.#index.stamps(), this.#queue.length()] as const
    const [locks, stamps, ahead] = await Promise.all(all)
    const complete = new Set(stamps.map(({ key }) => key))
    const built = locks.filter(
      ({ lock }) => lock === EMPTY_LOCK || this.#index.keysOf(lock).some((key) => complete.has(key))
    )
    const environments = [...new Set(built.map(({ requirements }) => requirements))].slice(0, MAX_LISTED)
    const buildMs = estimate(stamps.filter(({ key }) => !isSetupKey(key)))
    const { givenUpMs } = this.#timer
    if (ahead === 0 && givenUpMs === 0) return { environments, buildMs }
    // The next attempt gets twice as long. Otherwise a large environment would be given up each time.
    const one = Math.max(buildMs ?? ASSUMED_BUILD_MS, 2 * givenUpMs)
    return { environments, buildMs: one * (ahead + 1) }
  }

  /** For bids. None saves more than one usual build, so that the time in the queue still counts. */
  async reusable(): Promise<ReusableEnvironment[]> {
    const stamps = (await this.#index.stamps()).filter(({ key }) => !isSetupKey(key))
    const usualMs = estimate(stamps) ?? 0
    const python = this.#options.environment.pythonMinor
    return stamps
      .filter(({ key, lock, sketch }) => sketch !== undefined && this.#index.keysOf(lock).includes(key))
      .sort((a, b) => b.usedAt - a.usedAt)
      .slice(0, MAX_LISTED)
      .map(({ sketch = '', buildMs }) => ({ python, sketch, savedMs: Math.min(buildMs, usualMs) }))
  }

  /**
   * Returns the environment of a lock, and builds it first if it is not here. Bids will list the requirements file as built.
   * @throws LayerError, or the signal's reason, after which the build goes on for a moment
   */
  async use(want: LayerWant & { lease: string }, emit: EmitStep, signal: AbortSignal): Promise<UsedLayer> {
    parseLock(want.lock)
    if (want.isForeign) await this.locks.remember(want.requirements, want.lock, false)
    if (want.lock === '')
      return { path: undefined, wasBuilt: true, replacesRayPackages: false, release: async () => {} }
    const lock = digestOfText(want.lock)
    const name = `${want.lease}-${this.#useCount++}`
    const marks = await this.#mark(lock, name)
    const release = async (): Promise<void> => await this.#unmark(marks)
    try {
      const wasBuilt = (await this.#index.stampOf(lock)) !== undefined
      const build = (ended: AbortSignal): Promise<void> =>
        this.#timer.run('build', emit, ended, async () => await this.#queueBuild(lock, want, emit, ended))
      if (!wasBuilt) await this.#building.join(lock, build, signal)
      const { key = this.#index.keyOf(lock), replacesRayPackages = false } = (await this.#index.stampOf(lock)) ?? {}
      await this.#unmark(marks.filter((_, at) => this.#index.keysOf(lock)[at] !== key))
      await this.#index.touch(key)
      const path = this.#index.path(key)
      const replaced = this.#replaced.get(lock) ?? (await replacedPaths(this.#options.environment, path))
      this.#replaced.set(lock, replaced)
      return { path, replaced, wasBuilt, replacesRayPackages, release }
    } catch (error) {
      await release()
      throw error
    }
  }

  /**
   * Gives the environment of a lock its bytecode, for the jobs after this one. Call it once the program has started, and
   * again after `release`, so that the environment without bytecode can go. Nobody has to wait for it, and it never
   * rejects.
   */
  async compile(lock: string, emit: EmitStep): Promise<void> {
    await this.#bytecode.finish(digestOfText(lock), emit)
  }

  /** Keeps both environments of a lock, and these packages. */
  async #mark(lock: Digest, name: string, packages: readonly string[] = []): Promise<string[]> {
    const markUse = async (key: string): Promise<string> => await this.#index.markUse(key, name, packages)
    return await this.#index.exclusively(async () => await Promise.all(this.#index.keysOf(lock).map(markUse)))
  }

  async #unmark(marks: readonly string[]): Promise<void> {
    for (const mark of marks) await this.#index.unmark(mark)
  }

  /** Queues the build of an environment. If another process builds the same one, waits for that. */
  async #queueBuild(lock: Digest, want: LayerWant, emit: EmitStep, ended: AbortSignal): Promise<void> {
    const key = this.#index.keyOf(lock)
    const signal = AbortSignal.any([this.#stopping.signal, ended])
    const onWait = (reason: string): void => emit('environment:waiting', { reason })
    const build = async (): Promise<void> => {
      if ((await this.#index.stampOf(lock)) === undefined) await this.#build(lock, want, emit, signal)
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

  async #build(digest: Digest, want: LayerWant, emit: EmitStep, ended: AbortSignal): Promise<void> {
    const { wallMs, maxBytes } = this.#options
    const lock = parseLock(want.lock)
    const base = await this.#readBase()
    const startedAt = wallMs()
    emit('environment:building', { packages: lock.length, lock: digest })
    const host = withIndexes(this.#options, want.indexes ?? {}, this.#options.indexes ?? [])
    const signal = AbortSignal.any([ended, AbortSignal.timeout(BUILD_TIMEOUT_MS)])
    const store = new PackageStore(this.#index, host.environment.python, want.indexes ?? {}, signal)
    const keyOf = (packages: readonly StoredPackage[]): string =>
      packages.some(({ lacksBytecode }) => lacksBytecode)
        ? this.#index.uncompiledKeyOf(digest)
        : this.#index.keyOf(digest)
    const build = {
      lock,
      requirements: want.text === '' ? [] : parseRequirements(want.text),
      base,
      folder: join(this.#index.dir, `.building-${process.pid}-${this.#index.keyOf(digest)}`),
      target: (packages: readonly StoredPackage[]) => this.#index.path(keyOf(packages)),
      maxBytes,
      store: this.wheels,
      packages: store,
      members: want.members,
      isForeign: want.isForeign,
      signal,
      onProgress: (line: string) => emit('environment:progress', { line })
    }
    const keys = lock.map((entry) => store.keyOf(entry))
    const marks = await this.#mark(digest, 'build', keys)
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
      const sketch = built.packages.length > 0 ? want.packageSketch?.slice(0, MAX_SKETCH_CHARS) : undefined
      await this.#index.writeStamp({ ...stamp, ...given({ sketch }) })
      emit('environment:built', { sizeBytes, ms })
      await this.#evict(key, emit)
    } finally {
      await this.#unmark(marks)
      await this.#sweep()
      // A build that fails leaves its wheels for the next attempt. Without a limit, such builds would fill the disk.
      await this.wheels.prune(maxBytes)
    }
  }

  async #sweep(): Promise<void> {
    if ((await this.#index.orphans()).length > 0) await this.#index.exclusively(async () => await this.#index.sweep())
  }

  /** Removes the least recently used environments until all fit. Those in use stay, and so does the one that was just built. */
  async #evict(built: string, emit: EmitStep): Promise<void> {
    const { maxBytes } = this.#options
    await this.#index.exclusively(async () => {
      const [stamps, inUse] = await Promise.all([this.#index.stamps(), this.#index.inUse()])
      const evicted = toRemove(stamps, maxBytes, new Set([...inUse, built]))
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
