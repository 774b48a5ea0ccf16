/**
 * Installs a job's requirements in its sandbox. The requirements file comes from the requester. Its lock is either the
 * file itself, or the lead resolves the file and sends the lock to the other members. Each member then finds or builds
 * the environment of the lock (a "layer") and attaches it to its sandbox. This starts when the requester's Commit
 * message confirms the lease, while the mesh and Ray are being started.
 */
import { once } from 'node:events'
import { readFile, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { isStrict, needsOtherRay } from '../../../../protocol/fit/features.ts'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import { type Blob, type Digest, EndCause, type PeerId } from '../../../../protocol/messages/messages.ts'
import type { RequirementsFile } from '../../environment/layers/package-locks.ts'
import type { WheelMembers } from '../../environment/layers/wheel-gathering.ts'
import { checkGpus } from '../../environment/packages/cuda.ts'
import { LayerError, LayerErrorCode, PACKAGE_PROBLEMS } from '../../environment/errors.ts'
import { digestOfText, packagesId } from '../../environment/layer-names.ts'
import type { Layers, UsedLayer } from '../../environment/layers/layers.ts'
import { parseLock } from '../../environment/packages/requirements.ts'
import { type Resolution, type ResolutionCache, splitLock } from '../../environment/packages/source-builder.ts'
import { projectDigest, optionalRequirementsIn } from '../../environment/packages/optional-requirements.ts'
import { requireWheels } from '../../environment/check/old-python.ts'
import type { LeaseSourceBuilds } from '../../runtime/source-builds.ts'
import type { StoredWheel } from '../../environment/layers/wheel-store.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { PRIVATE_INDEX_REFUSAL } from '../../environment/packages/indexes.ts'
import type { TransferClient } from '../../../files/transfer/client.ts'
import type { LeaseContext } from './context.ts'
import type { OtherPython } from './python.ts'
import { withProgress } from './reports.ts'

export interface LeaseEnvironmentOptions
  extends Pick<LeaseContext, 'self' | 'name' | 'folder' | 'info' | 'sandbox' | 'signal' | 'emit' | 'timeStep'> {
  effect: Pick<LeaseContext['effect'], 'lease' | 'job' | 'attempt' | 'requester' | 'withoutRay' | 'python'>
  /** Builds and caches the Python environments of jobs. Undefined if this host builds none. */
  layers: Layers | undefined
  /** The job's Python, whose environments replace `layers`. Undefined if it is the provider's own. */
  python?: () => Promise<OtherPython | undefined>
  client: Pick<TransferClient, 'fetchBlob' | 'fetchLock' | 'wheelHolders'>
  privileged: Pick<Privileged, 'attachVenv'>
  sources?: Pick<LeaseSourceBuilds, 'builder' | 'lines' | 'doing'>
  buildCache?: ResolutionCache
  onPreparing?: LeaseContext['onPreparing']
  /** Receives notices about the packages for the user, before the program starts. */
  onNote?: (line: string) => void
  /** For the compiler's events. It outlasts the job, whose events may have been deleted by then. */
  emitWithoutJob?: LeaseContext['emit']
}

interface FoundLock extends Partial<Resolution> {
  lock: string
  /** Set if the build of its environment has already started. */
  using?: Promise<UsedLayer>
}

export class LeaseEnvironment {
  readonly #options: LeaseEnvironmentOptions
  #ready: Promise<void> | undefined
  #lock = Promise.withResolvers<string>()
  /** The resolved lock. Other members may download only the wheels that it lists. */
  #resolvedLock = ''
  #indexes: IndexNeeds | undefined
  #layer: UsedLayer | undefined
  #compile: (() => void) | undefined
  #mayReplaceRayPackages = true
  #progressLine = 'resolving the requirements'

  constructor(options: LeaseEnvironmentOptions) {
    this.#options = options
    this.#lock.promise.catch(() => {})
  }

  /** Builds the environment. Call it once the Commit is known. `preparingCause` classifies its errors. */
  begin(): Promise<void> {
    this.#ready ??= this.#makeWithProgress().catch((rawError: unknown) => {
      const { architectures } = this.#options.info() ?? {}
      const error = new Set(architectures).size > 1 ? asProviderSpecific(rawError) : rawError
      this.#lock.reject(error)
      throw error
    })
    return this.#ready
  }

  /** Resolves once the environment is attached. */
  get ready(): Promise<void> {
    return this.#ready ?? Promise.resolve()
  }

  /**
   * Gives the job a writable venv. Call it after `ready`. If the kernel cannot attach one, the job still runs in the
   * read-only managed environment.
   */
  async makeWritable(): Promise<void> {
    const { privileged, name, info, emit } = this.#options
    if (info()?.wantsImage === true) return
    await privileged.attachVenv(name).catch((error: Error) => emit('environment:read-only', { reason: error.message }))
  }

  /** Whether the job's requirements contain a program of this name. Waits until the environment is attached. */
  async hasProgram(program: string): Promise<boolean> {
    await this.ready
    if (this.#layer?.path === undefined || basename(program) !== program) return false
    return await stat(join(this.#layer.path, 'bin', program)).then(
      (stats) => stats.isFile(),
      () => false
    )
  }

  /**
   * Whether the job has other versions of packages that Ray itself imports. Also true until its packages are
   * attached, because a Python that starts earlier misses their `.pth` files.
   */
  get mayReplaceRayPackages(): boolean {
    return this.#options.info()?.requirements !== undefined && this.#mayReplaceRayPackages
  }

  /** Whether the job's packages include a Ray besides that of the managed environment. Call it after `ready`. */
  get hasRay(): boolean {
    return parseLock(this.#resolvedLock).some(({ name }) => name === 'ray')
  }

  /** The package indexes that the job uses besides this host's. */
  get indexes(): IndexNeeds {
    return this.#indexes ?? this.#options.info()?.indexes ?? {}
  }

  /** The lock, once it is known. The other members ask the lead for it. */
  get lock(): Promise<string> {
    return this.#lock.promise
  }

  /** Returns a locally stored wheel, if the lock lists it. */
  async wheel(digest: Digest): Promise<StoredWheel | undefined> {
    return this.#resolvedLock.includes(`--hash=sha256:${digest}`)
      ? await this.#options.layers?.wheels.find(digest)
      : undefined
  }

  /** Compiles the packages in the background, for later jobs. Call it when the program starts. */
  compileBytecode(): void {
    if (this.#options.info()?.forgets !== true) this.#compile?.()
  }

  /** Allows the environment to be removed. Call it once the sandbox is gone. */
  async release(): Promise<void> {
    this.#lock.reject(new Error('the lease is over'))
    await this.#ready?.catch(() => {})
    await this.#layer?.release()
    this.#layer = undefined
    this.compileBytecode()
  }

  /** Reports progress for as long as the build runs. That is safe because a stalled build times out by itself. */
  async #makeWithProgress(): Promise<void> {
    const { onPreparing = () => {}, info, python } = this.#options
    const { layers } = (python && (await python())) ?? this.#options
    const reportProgress = (): void => onPreparing(this.#options.sources?.doing ?? this.#progressLine)
    if (info()?.requirements !== undefined) reportProgress()
    await withProgress(reportProgress, async () => await this.#make(layers)).catch((error: unknown) => {
      throw layers?.withIndexName(error, this.indexes) ?? error
    })
  }

  /** Emits an event, and updates the progress line from it. */
  readonly #emit: LeaseEnvironmentOptions['emit'] = (event, fields) => {
    const { line, reason } = fields ?? {}
    if (event === 'environment:progress') this.#progressLine = String(line)
    if (event === 'environment:waiting') this.#progressLine = `waiting: ${String(reason)}`
    this.#options.emit(event, fields)
  }

  async #make(layers: Layers | undefined): Promise<void> {
    const { info, name, emit, emitWithoutJob = () => {}, signal } = this.#options
    const { requirements, driver, gpus, gpuVersions, packageSketch } = info() ?? {}
    if (requirements === undefined) {
      this.#lock.resolve('')
      return await this.#attach({})
    }
    if (layers === undefined) throw new LayerError(LayerErrorCode.failed, 'this host does not build environments')
    if (info()?.isStranger === true && (await layers.hasPrivateIndex()))
      throw new LayerError(LayerErrorCode.failed, PRIVATE_INDEX_REFUSAL)
    const { text, isForeign, ...initial } = await this.#findLock(layers, requirements, driver)
    const { indexes } = this
    const packagesDigest = this.#packagesId(requirements)
    const file = { digest: packagesDigest, text, indexes }
    const members = this.#otherMembers()
    const layerRequest = {
      requirements: packagesDigest,
      text,
      lease: name,
      isForeign,
      indexes,
      packageSketch,
      ...members
    }
    const checkGpuSupport = (lock: string): string | undefined =>
      gpus && gpuVersions && checkGpus(parseLock(lock), gpus, gpuVersions)
    const acquireLayer = async (lock: string, stop = signal): Promise<UsedLayer> => {
      this.#layer = await layers.use({ ...layerRequest, lock }, this.#emit, stop)
      this.#compile = () => void layers.compile(lock, emitWithoutJob)
      return this.#layer
    }
    let gpuWarning = checkGpuSupport(splitLock(initial.lock).lock)
    const { using, ...resolved } = initial.isUntried
      ? await this.#buildSourcesInParallel(layers, file, initial, acquireLayer)
      : initial
    let lock = this.#extractSourceBuilds(resolved.lock)
    if (resolved.lock !== initial.lock) gpuWarning = checkGpuSupport(lock)
    if (gpuWarning !== undefined) this.#options.onNote?.(`swarm: ${gpuWarning}`)
    this.#resolvedLock = lock
    this.#lock.resolve(resolved.lock)
    const attachedLayer = await this.#options.timeStep('environment', async () => {
      const layer = await (using ?? acquireLayer(lock)).catch(async (error: unknown) => {
        // A fully pinned file was never resolved, so a missing wheel shows only now.
        const builder = this.#builder
        const isMissing =
          error instanceof LayerError && (error.code === LayerErrorCode.missing || error.code === LayerErrorCode.hash)
        if (builder === undefined || !isMissing || layers.locks.pinned(file) === undefined) throw error
        const built = await layers.locks.findWithBuilds(file, builder, signal).catch((buildError: unknown) => {
          throw builder.failures.length > 0 ? buildError : error
        })
        await this.#cacheResolution(built, text)
        lock = this.#extractSourceBuilds(built.lock)
        return await acquireLayer(lock)
      })
      await this.#attach(layer)
      this.#mayReplaceRayPackages = layer.replacesRayPackages || Boolean(this.#options.sources?.lines.length)
      return layer
    })
    const changes =
      driver === this.#options.self ? (resolved.changes ?? (await layers.locks.changes(packagesDigest))) : []
    for (const failure of this.#builder?.failures ?? []) this.#options.onNote?.(`swarm: ${failure}`)
    emit('environment:ready', {
      lock: digestOfText(lock),
      wasBuilt: attachedLayer.wasBuilt,
      ...(changes.length === 0 ? {} : { changes })
    })
  }

  /**
   * Builds the source packages of an exact lock while its wheels are installed. It is used for a lock whose builds have
   * not been tried yet (`isUntried`). If a build fails, a resolution decides whether the job can do without the
   * package.
   */
  async #buildSourcesInParallel(
    { locks }: Layers,
    file: RequirementsFile,
    exact: FoundLock,
    acquireLayer: (lock: string, signal: AbortSignal) => Promise<UsedLayer>
  ): Promise<FoundLock> {
    const { signal } = this.#options
    const builder = this.#builder!
    const { lock, builds } = splitLock(exact.lock)
    const abandon = new AbortController()
    const using = acquireLayer(lock, AbortSignal.any([signal, abandon.signal]))
    using.catch(() => {})
    let isUsed = false
    try {
      if (await builder.canBuild(builds)) {
        const resolved = { lock: exact.lock, changes: exact.changes ?? [] }
        await this.#cacheResolution(resolved, file.text)
        isUsed = true
        return { ...resolved, using }
      }
    } finally {
      if (!isUsed) {
        abandon.abort(new Error('the job needs another environment'))
        await (await using.catch(() => undefined))?.release()
      }
    }
    const resolved = await locks.findWithBuilds(file, builder, signal)
    await this.#cacheResolution(resolved, file.text)
    return resolved
  }

  /** Undefined unless all members can build source packages. */
  get #builder(): LeaseSourceBuilds['builder'] | undefined {
    return this.#options.info()?.buildsSources === true ? this.#options.sources?.builder : undefined
  }

  /** Hands the lock's source builds to `sources`, and returns the rest of the lock, which lists the shared wheels. */
  #extractSourceBuilds(text: string): string {
    const { sources } = this.#options
    if (sources === undefined) return text
    const { lock, builds } = splitLock(text)
    sources.lines = builds
    return lock
  }

  #packagesId({ sha256 }: Blob): string {
    const { effect, info } = this.#options
    if (effect.withoutRay === true) return packagesId(sha256, 'none')
    return packagesId(sha256, needsOtherRay(info() ?? {}) ? 'other' : 'managed')
  }

  /** The other members, as sources to download wheels from. */
  #otherMembers(): { members?: WheelMembers } {
    const { self, client, effect, info } = this.#options
    const { job, attempt } = effect
    const others = info()?.members?.filter((peer) => peer !== self) ?? []
    if (others.length === 0) return {}
    let holders: ReadonlyMap<Digest, PeerId[]> = new Map()
    return {
      members: {
        async offered(wheels, signal) {
          holders = await client.wheelHolders({ job, attempt }, wheels, others, signal)
          return new Set(holders.keys())
        },
        async fetch(blob, file, signal) {
          await client.fetchBlob({ kind: 'wheel', job, attempt, blob }, holders.get(blob.sha256) ?? [], file, signal)
        }
      }
    }
  }

  /**
   * Finds the lock. `text` is the requirements file if it had to be fetched, otherwise ''. It is not needed if the lead
   * sends the lock of an environment that is already built here. `isForeign` means that the lock came from the lead.
   */
  async #findLock(
    layers: Layers,
    requirements: Blob,
    lead: PeerId | undefined
  ): Promise<FoundLock & { text: string; isForeign: boolean }> {
    const { locks } = layers
    const { self, effect, info, signal, timeStep } = this.#options
    const digest = this.#packagesId(requirements)
    const { architectures = [] } = this.#options.info() ?? {}
    const recent = lead === self ? await locks.recent(digest, architectures) : undefined
    const builder = this.#builder
    // A lock that was never built may come from a fully pinned file, and name a package that has no wheel.
    const mayImprove =
      builder !== undefined &&
      ((await locks.changes(digest)).length > 0 || (recent !== '' && (await locks.built(digest)) === undefined))
    // Only the file tells whether a CPU build comes from an index that the job prefers.
    const needsFile = recent?.includes('+cpu ') === true && (await locks.built(digest)) === undefined
    if (recent !== undefined && !mayImprove && !needsFile) return { lock: recent, text: '', isForeign: false }
    const fromLead =
      lead === undefined || lead === self
        ? undefined
        : timeStep('environment lock', async () => await this.#fetchLock(lead))
    fromLead?.catch(() => {})
    const built = fromLead === undefined ? undefined : await locks.built(digest)
    if (built !== undefined && built === (await fromLead)) return { lock: built, text: '', isForeign: true }
    const text = await this.#fetchFile(requirements)
    this.#options.buildCache?.shareWheels(projectDigest(text))
    const pinned = locks.pinned({ digest, text })
    if (pinned === undefined && fromLead !== undefined) return { lock: await fromLead, text, isForeign: true }
    if (/^torch==/m.test(text) && this.#otherMembers().members === undefined)
      this.#indexes = await layers.indexesFor(this.indexes, text, signal)
    const file = { digest, text, indexes: this.indexes, architectures }
    const found = await timeStep('environment lock', async () => {
      if (builder === undefined) return { lock: await locks.find(file, this.#emit, signal) }
      const cached = await this.#options.buildCache?.resolution()
      if (cached !== undefined) return cached
      const oldPython = isStrict(info() ?? {}) ? optionalRequirementsIn(text)?.oldPython : undefined
      builder.keepToWheels(oldPython?.compiled ?? [])
      const resolving = locks.findOrBuild(file, builder, this.#emit, signal)
      const python = effect.python ?? info()?.versions?.python ?? ''
      const resolved = await (oldPython === undefined ? resolving : requireWheels(resolving, oldPython, python))
      if (resolved.isUntried) return resolved
      // Lets bids list the environment. Like another member's lock, it is never reused as this host's own resolution.
      if (await this.#cacheResolution(resolved, text))
        await locks.remember(digest, splitLock(resolved.lock).lock, false)
      return resolved
    })
    return { ...found, text, isForeign: false }
  }

  /**
   * Caches only repeatable resolutions: uploaded packages can change their dependencies, and a failed build may succeed
   * next time.
   */
  async #cacheResolution(resolution: Resolution, text: string): Promise<boolean> {
    const isRepeatable = !optionalRequirementsIn(text)?.supplied?.length && this.#builder?.failures.length === 0
    if (!isRepeatable || splitLock(resolution.lock).builds.length === 0) return false
    await this.#options.buildCache?.keepResolution(resolution)
    return true
  }

  /**
   * Requests the lock from the lead. If the lead cannot resolve it, the lead reports that to the requester. This member
   * has not failed, so it just waits until the requester ends the attempt.
   */
  async #fetchLock(lead: PeerId): Promise<string> {
    const { client, effect, signal } = this.#options
    const { job, attempt } = effect
    return await client.fetchLock(lead, job, attempt, signal).catch(async (error: unknown) => {
      if (!signal.aborted) await once(signal, 'abort')
      throw error
    })
  }

  async #fetchFile(blob: Blob): Promise<string> {
    const { effect, client, folder, signal } = this.#options
    const { requester, job, attempt } = effect
    const file = join(folder, 'requirements.txt')
    await client.fetchBlob({ kind: 'work', job, attempt, blob }, [requester], file, signal)
    return await readFile(file, 'utf8')
  }

  async #attach({ path, replaced = [] }: Partial<UsedLayer>): Promise<void> {
    const { privileged, name, sandbox, signal, info } = this.#options
    if (path === undefined && info()?.wantsImage === true) return
    await sandbox()
    signal.throwIfAborted()
    // Without overlays, only jobs that install something wait for a venv: see `makeWritable`.
    if (path === undefined) return await privileged.attachVenv(name, undefined, true).catch(() => {})
    await privileged.attachVenv(name, { path, replaced })
  }
}

/**
 * Marks a package error as specific to this provider. In a job with several architectures, a package may be missing
 * only for this one, so another provider can still succeed.
 */
function asProviderSpecific(error: unknown): unknown {
  if (!(error instanceof LayerError) || !PACKAGE_PROBLEMS.includes(error.code)) return error
  return new LayerError(error.code, `${error.message} (on ${process.arch})`, { isFinal: false, cause: error })
}

/** Maps an error to an end cause that blames either the job's requirements or this host. */
export function preparingCause(error: Error & { isFinal?: boolean }): EndCause {
  return error.isFinal === true ? EndCause.environmentFailed : EndCause.preparing
}
