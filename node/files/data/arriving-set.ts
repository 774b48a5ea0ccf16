/**
 * One data set on its way into a lease. It is fetched into the node's cache, whose files the sandbox's folder shows. If
 * the set cannot be fetched, everything that waits for it rejects with the set's name and the reason.
 */
import { basename } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Dataset, Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import type { BlobCache } from '../blob/cache.ts'
import type { CachedBlob } from '../blob/cached-blob.ts'
import { isTransient, isWrongBytes } from '../blob/errors.ts'
import { type BlobFetch, fetchBlob } from '../blob/fetch.ts'
import { fetchManifest } from '../blob/fetch-manifest.ts'
import type { FetchEvent, SourceProgress } from '../blob/fetch-types.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource, Holding } from '../blob/source.ts'
import { DataError, DataErrorCode, failureOf, withoutDigest } from './errors.ts'
import type { SetProgress } from './progress.ts'
import type { ServedSet } from './route.ts'
import { checkPaths } from './scan.ts'
import { SetFolder, type SetFolderOptions } from './set-folder.ts'
import { SilenceWatch } from './silence-watch.ts'

export const PATIENCE_MS = 600_000
/** For files of a model hub, which another provider may reach, and for results of earlier jobs, which can be made again. */
export const OTHERS_PATIENCE_MS = 120_000
/** Pause before a fetch that ran out of sources is tried again; doubles up to `MAX_RETRY_MS`. */
const RETRY_MS = 500
const MAX_RETRY_MS = 15_000

/** What `ArrivingSet` needs of the lease around it. */
export interface ArrivingSetOptions {
  dataset: Dataset
  /** Host folder that the sandbox sees as `$SWARM_DATA/NAME`. */
  folder: string
  /** Host folder on the same disk, where the folder is made. */
  staging: string
  /** See `SetFolderOptions`. */
  gate: SetFolderOptions['gate']
  cache: BlobCache
  /** Under this name the cache keeps the set until the lease ends. */
  holder: string
  /** Nodes that may have the set, by peer id. */
  sources: readonly BlobSource[]
  /** The source that is the job's requester. */
  requester: string
  /** The set's holders, if it is the result of an earlier job. The requester is asked only if these do not answer. */
  holderSources?: readonly BlobSource[]
  /** The model hub as a source, for a set whose files are there. Undefined if this node asks none. */
  hub?: ((manifest: Manifest) => BlobSource | undefined) | undefined
  /** The bucket or web server as a source. Undefined if this node may not ask it: the requester then passes the files on. */
  store?: (manifest: Manifest) => BlobSource | undefined
  /** Whether files of this list may come from the hub alone, and from no node. Default: they may come from everywhere. */
  isHubAlone?: (manifest: Manifest) => boolean
  /** Whether this node must not contact the hub of this list, so that the requester passes the files on. Default: no. */
  isRelayed?: (manifest: Manifest) => boolean
  /** Whether other requesters may reuse the cached files. Default: no. */
  isShared?: (manifest: Manifest) => Promise<boolean>
  /** Whether a cached copy is hashed again. By default, that happens only after a reboot. */
  verifiesCache?: boolean
  signal: AbortSignal
  /** For how long nothing may arrive after a request to the hub has timed out. */
  silencePatienceMs?: number
  /** Called when a source has sent wrong bytes. It is not asked again. */
  onBadSource?: (event: Extract<FetchEvent, { type: 'banned' }>) => void
}

/** Call `run` once. */
export class ArrivingSet implements ServedSet {
  readonly name: string
  readonly sizeBytes: number
  /** The manifest's digest. */
  readonly address: Digest
  readonly #options: ArrivingSetOptions
  readonly #sources: Map<string, BlobSource>
  readonly #folder: SetFolder
  readonly #silence: SilenceWatch
  /** Resolves when the manifest is known and the first fetch has begun. */
  readonly #opened = Promise.withResolvers<CachedBlob>()
  readonly #shown = Promise.withResolvers<void>()
  readonly #completed = Promise.withResolvers<void>()
  /** Aborted with the reason of the failure. A rejected promise in its place would keep every waiter until the lease ends. */
  readonly #failed = new AbortController()
  /** All fetches that were begun. One that ends early is followed by another. */
  readonly #fetches: BlobFetch[] = []
  #nextFetch = Promise.withResolvers<void>()
  #blob: CachedBlob | undefined
  #cachedBytes = 0
  #isComplete = false
  #privateTo: PeerId | undefined
  /** Whether the files come from a model hub. Known once their list has arrived. */
  #isFromHub = false
  /** The model hub or the store as a source. */
  #hub: BlobSource | undefined
  /** Set from the start, or because a file was wrong, which a member may have sent. */
  #isHubAlone = false
  /** Whether the requester is asked for files that it does not have itself. It passes them on. */
  #asksRequester = false
  /** Whether the store has refused this provider for good. The requester's answers alone count then. */
  #isStoreRefused = false
  #failure: DataError | undefined

  constructor(options: ArrivingSetOptions) {
    this.#options = options
    this.#sources = new Map(options.sources.map((source) => [source.id, source]))
    this.#folder = new SetFolder({
      ...options,
      // Engines read every file of a model when they start, so their program starts when all are complete.
      gate: async () => (this.#isFromHub ? undefined : await options.gate())
    })
    this.#silence = new SilenceWatch({
      chunks: () => this.#blob?.have.count ?? 0,
      onGivenUp: () => this.#giveUp(),
      patienceMs: options.silencePatienceMs
    })
    this.name = options.dataset.name
    this.sizeBytes = options.dataset.sizeBytes
    this.address = options.dataset.manifest.sha256
    this.#opened.promise.catch(() => {})
  }

  /** Fetches the set. Rejects with `DataError` if that fails, or with the signal's reason. */
  async run(): Promise<void> {
    try {
      const blob = await this.#open()
      const arrived = this.#fetchAll(blob)
      await Promise.all([arrived, this.#folder.show(blob, arrived).then(() => this.#shown.resolve())])
      await this.#folder.finish()
      this.#isComplete = true
      this.#completed.resolve()
    } catch (error) {
      throw this.#fail(error)
    } finally {
      this.#silence.close()
      this.#hub?.close?.()
    }
  }

  async #fetchAll(blob: CachedBlob): Promise<void> {
    await this.#retry(async () => await this.#fetch(blob).done).catch(async (error: unknown) => {
      if (this.#hub === undefined || !isWrongBytes(error)) throw error
      // Chunks of such files are not verified one by one, so nobody knows who sent the wrong one.
      this.#isHubAlone = true
      await this.#retry(async () => await this.#fetch(blob).done)
    })
  }

  /** Adds a node that may have the set. */
  addSource(source: BlobSource): void {
    this.#sources.set(source.id, source)
    if (!this.#isHubAlone && this.#trusts(source)) this.#fetches.at(-1)?.addSource(source)
  }

  /** Nothing would show that another member has altered an object without digests. */
  #trusts({ id }: BlobSource): boolean {
    return (
      id === this.#options.requester || this.#blob?.sealed.files.some(({ object }) => object !== undefined) !== true
    )
  }

  async manifest(): Promise<Manifest> {
    return (await this.#opened.promise).sealed
  }

  async ensure(file: number, from: number, to: number): Promise<void> {
    const { sealed } = await this.#opened.promise
    const { sha256: whole, sizeBytes } = sealed.files[file]!
    const [start, end] = whole === undefined || from >= to ? [from, to] : [0, sizeBytes]
    while (start < end) {
      const fetch = this.#fetches.at(-1)
      const next = this.#nextFetch.promise
      try {
        return await unlessAborted(Promise.resolve(fetch?.ensure(file, start, end)), this.#failed.signal)
      } catch {
        // If the set has failed, this rejects with the reason.
        await unlessAborted(next, this.#failed.signal)
      }
    }
  }

  async read(index: number, start?: number, end?: number): Promise<Uint8Array> {
    const bytes = await (await this.#opened.promise).read(index)
    if (bytes !== undefined) return bytes.subarray(start, end)
    throw new DataError(DataErrorCode.source, `dataset ${this.name}: chunk ${index} is not here`)
  }

  async whenComplete(file?: number): Promise<void> {
    if (file === undefined) return await unlessAborted(this.#completed.promise, this.#failed.signal)
    const { sealed } = await this.#opened.promise
    if (this.#folder.has(file)) return
    this.ensure(file, 0, sealed.files[file]?.sizeBytes ?? 0).catch(() => {})
    await unlessAborted(this.#folder.whenComplete(file), this.#failed.signal)
  }

  /** Fetches a file of the cache first, if it belongs to this set. */
  want(path: string): void {
    const file = Number(basename(path))
    if (this.#blob?.filePath(file) === path) this.whenComplete(file).catch(() => {})
  }

  /**
   * Resolves once a program can start: when the folder shows all files, and with files of a model hub once all of them
   * are complete.
   */
  async whenReady(): Promise<void> {
    await unlessAborted(this.#shown.promise, this.#failed.signal)
    if (this.#isFromHub) await this.whenComplete()
  }

  /** The requester for whom alone it is cached, or undefined if it is shared. Known once a file is complete. */
  get privateTo(): PeerId | undefined {
    return this.#privateTo
  }

  /** The chunks that are here. Undefined until the cache has made room. */
  get holding(): Holding | undefined {
    return this.#blob
  }

  /** Host file with the content of a complete file. */
  path(file: number): string | undefined {
    return this.#blob?.filePath(file)
  }

  isComplete(file: number): boolean {
    return this.#folder.has(file)
  }

  haveBytes(): number {
    return this.#fetches.at(-1)?.progress().haveBytes ?? this.#cachedBytes
  }

  /** Why nothing comes from the model hub at the moment, if that is known. */
  get waitsFor(): string | undefined {
    if (this.#isComplete || this.#hub === undefined) return undefined
    return this.#hub.waitsFor ?? (this.#silence.isSilent ? `${this.#hub.id} does not answer` : undefined)
  }

  progress(): SetProgress {
    const fetched = this.#fetches.map((fetch) => fetch.progress())
    return {
      name: this.name,
      sizeBytes: this.sizeBytes,
      haveBytes: this.haveBytes(),
      cachedBytes: this.#cachedBytes,
      fetchedBytes: fetched.reduce((sum, { receivedBytes }) => sum + receivedBytes, 0),
      fromMembersBytes: fetched.reduce(
        (sum, { sources }) => sum + fromMembers(sources, [this.#options.requester, this.#hub?.id]),
        0
      ),
      state: this.#failure === undefined ? (this.#isComplete ? 'complete' : 'coming') : 'failed'
    }
  }

  /** Fetches and checks the manifest, and reserves room for the set in the cache. */
  async #open(): Promise<CachedBlob> {
    const { dataset, cache, requester, signal } = this.#options
    const cached = await cache.find(dataset.manifest.sha256, requester)
    const manifest = cached?.sealed ?? (await this.#fetchManifest())
    if (manifest.sizeBytes !== dataset.sizeBytes)
      throw new Error(`it has ${manifest.sizeBytes} bytes, but ${dataset.sizeBytes} were agreed`)
    checkPaths(manifest)
    signal.throwIfAborted()
    this.#isFromHub = manifest.hub !== undefined
    this.#isHubAlone = this.#options.isHubAlone?.(manifest) === true
    if (this.#isFromHub || this.#isHubAlone) this.#hub = this.#openHub(manifest)
    else if (manifest.store !== undefined) this.#hub = this.#options.store?.(manifest)
    this.#blob = await this.#hold(manifest, cached)
    if (this.#options.verifiesCache === true) await unlessAborted(this.#blob.verify(), signal)
    const { have } = this.#blob
    for (const { index, length } of manifest.chunks) if (have.has(index)) this.#cachedBytes += length
    return this.#blob
  }

  async #hold(manifest: Manifest, cached: CachedBlob | undefined): Promise<CachedBlob> {
    const { cache, holder, requester, isShared, signal } = this.#options
    const shared = await cache.find(manifest.digest)
    // Anyone can create an empty shared blob with this manifest, so only a complete one is used without a check.
    if (shared?.have.isFull === true) {
      const held = await cache.hold(manifest, holder)
      // It may have been evicted meanwhile.
      if (held.have.isFull) return held
    }
    const hasOwn = cached !== undefined && cached !== shared
    const isPrivate = hasOwn || (await isShared?.(manifest)) !== true
    signal.throwIfAborted()
    if (isPrivate) this.#privateTo = requester
    return await cache.hold(manifest, holder, this.#privateTo)
  }

  #openHub(manifest: Manifest): BlobSource | undefined {
    if (this.#options.isRelayed?.(manifest) === true) return undefined
    const hub = this.#options.hub?.(manifest)
    if (hub === undefined) throw new Error('the owner of this provider does not allow downloads from that source')
    return hub
  }

  /** Whom chunks are fetched from. */
  #chunkSources(): BlobSource[] {
    const first = this.#firstSources
    if (this.#isHubAlone) return [...first]
    const asksAll = first.length === 0 || this.#asksRequester
    const nodes = [...this.#sources.values()].filter((source) => this.#trusts(source))
    return [...first, ...nodes.filter(({ id }) => asksAll || id !== this.#options.requester)]
  }

  /** The hub, or the holders of an earlier job's result. With these, the files need not pass through the requester. */
  get #firstSources(): readonly BlobSource[] {
    if (this.#isStoreRefused) return []
    return this.#hub === undefined ? (this.#options.holderSources ?? []) : [this.#hub]
  }

  async #fetchManifest(): Promise<Manifest> {
    const { signal, holderSources = [] } = this.#options
    const sources = [...this.#sources.values(), ...holderSources]
    return await this.#retry(async () => await fetchManifest(this.address, sources, signal))
  }

  /**
   * Repeats `work` while its sources are away and new chunks arrive often enough. A requester that comes back within
   * that time finds its job still running.
   */
  async #retry<T>(work: () => Promise<T>): Promise<T> {
    const { signal } = this.#options
    const isStored = this.#blob?.sealed.store !== undefined
    const patienceMs = this.#firstSources.length > 0 && !isStored ? OTHERS_PATIENCE_MS : PATIENCE_MS
    let progressMonoMs = performance.now()
    let chunks = this.#blob?.have.count ?? 0
    for (let tries = 0; ; tries++) {
      try {
        return await work()
      } catch (error) {
        signal.throwIfAborted()
        const now = this.#blob?.have.count ?? 0
        if (now > chunks) [chunks, progressMonoMs, tries] = [now, performance.now(), 0]
        if (this.#firstSources.length > 0 && !this.#asksRequester && !isWrongBytes(error)) {
          this.#asksRequester = true
          this.#isStoreRefused = isStored && !isTransient(error)
          continue
        }
        if (!isTransient(error) || performance.now() - progressMonoMs > patienceMs) throw error
      }
      await delay(Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** Math.min(tries, 10)), undefined, { signal })
    }
  }

  #fetch(blob: CachedBlob): BlobFetch {
    const fetch = fetchBlob({
      manifest: blob.sealed,
      sources: this.#chunkSources(),
      into: blob,
      onEvent: (event) => this.#onEvent(event),
      signal: AbortSignal.any([this.#options.signal, this.#failed.signal])
    })
    this.#fetches.push(fetch)
    this.#opened.resolve(blob)
    this.#nextFetch.resolve()
    this.#nextFetch = Promise.withResolvers<void>()
    return fetch
  }

  #onEvent(event: FetchEvent): void {
    if (event.type === 'banned') {
      this.#sources.delete(event.source)
      this.#options.onBadSource?.(event)
    }
    if (event.type === 'file') this.#folder.complete(event.file)
    if (event.type === 'dropped' && event.source === this.#hub?.id && this.#hub.hasTimedOut === true) this.#onSilence()
  }

  /** The requester may reach the hub where this provider does not. */
  #onSilence(): void {
    this.#silence.note()
    const requester = this.#sources.get(this.#options.requester)
    if (!this.#asksRequester && requester !== undefined) this.addSource(requester)
    this.#asksRequester = true
  }

  #giveUp(): void {
    const what = `cannot download ${withoutDigest(this.name)}: ${this.#hub?.id} has stopped sending data`
    this.#failure ??= new DataError(DataErrorCode.hub, `${what}; check that server, or try again later`)
    this.#fail(this.#failure)
  }

  /** Rejects everything that waits. Returns the error that `run` rejects with. */
  #fail(error: unknown): unknown {
    const isStopped = this.#options.signal.aborted
    if (!isStopped) this.#failure ??= failureOf(this.name, error, this.#isFromHub)
    const reason = isStopped ? error : this.#failure
    this.#opened.reject(reason)
    this.#failed.abort(reason)
    return reason
  }
}

function fromMembers(sources: readonly SourceProgress[], others: ReadonlyArray<string | undefined>): number {
  return sources.reduce((sum, { id, bytes }) => sum + (others.includes(id) ? 0 : bytes), 0)
}
