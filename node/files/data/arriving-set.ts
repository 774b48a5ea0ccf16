/**
 * Downloads one dataset for a lease. It is fetched into the node's cache, and its files are exposed in the sandbox's
 * folder. If the download fails, all waiters reject with the dataset's name and the reason.
 */
import { basename } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Dataset, Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { unlessAborted } from '../../core/shared-work.ts'
import type { BlobCache } from '../blob/cache.ts'
import type { CachedBlob } from '../blob/cached-blob.ts'
import { isTransient, isDigestMismatch } from '../blob/errors.ts'
import { type BlobFetch, fetchBlob } from '../blob/fetch.ts'
import { fetchManifest } from '../blob/fetch-manifest.ts'
import type { FetchEvent, SourceProgress } from '../blob/fetch-types.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource, ServedBlob } from '../blob/source.ts'
import { DataError, DataErrorCode, failureOf, withoutDigest } from './errors.ts'
import type { SetProgress } from './progress.ts'
import type { ServedSet } from './route.ts'
import { checkPaths } from './scan.ts'
import { SetFolder, type SetFolderOptions } from './set-folder.ts'
import { StallWatchdog } from './silence-watch.ts'

/** A download fails once no new chunk has arrived for this long. */
export const DATA_STALL_TIMEOUT_MS = 600_000
/**
 * A shorter stall timeout. It applies to files from a model hub, which another provider may be able to reach, and to
 * results of earlier jobs, which can be recomputed.
 */
export const ORIGIN_STALL_TIMEOUT_MS = 120_000
/** The delay before retrying a fetch that ran out of sources. It doubles up to `MAX_RETRY_MS`. */
const RETRY_MS = 500
const MAX_RETRY_MS = 15_000

/** The context that the lease provides to `ArrivingSet`. */
export interface ArrivingSetOptions {
  dataset: Dataset
  /** Host folder that the sandbox sees as `$SWARM_DATA/NAME`. */
  folder: string
  /** Host folder on the same disk, in which `folder` is prepared. */
  staging: string
  /**
   * Opens the gate, a helper process that blocks programs from opening a file until it is complete. See
   * `SetFolderOptions`.
   */
  gate: SetFolderOptions['gate']
  cache: BlobCache
  /** The name under which the dataset is pinned in the cache until the lease ends. */
  holder: string
  /** Nodes that may have the dataset. The `id` of each is its peer ID. */
  sources: readonly BlobSource[]
  /** The ID of the source that is the job's requester. */
  requester: string
  /**
   * For the result of an earlier job: the providers that store it. The requester is used only if they do not respond.
   */
  holderSources?: readonly BlobSource[]
  /** Creates the source for a dataset on a model hub. Undefined if this node does not download from hubs. */
  hub?: ((manifest: Manifest) => BlobSource | undefined) | undefined
  /**
   * Creates the source for a bucket or web server. Returns undefined if this node may not contact it, in which case the
   * requester proxies the files.
   */
  store?: (manifest: Manifest) => BlobSource | undefined
  /** Whether this manifest's files may come only from the hub, never from a node. Default: no. */
  isHubAlone?: (manifest: Manifest) => boolean
  /** Whether this node must not contact this manifest's hub, so that the requester proxies the files. Default: no. */
  isRelayed?: (manifest: Manifest) => boolean
  /** Whether other requesters may reuse the cached files. Default: no. */
  isShared?: (manifest: Manifest) => Promise<boolean>
  /** Whether a cached copy is hashed again. By default, that happens only after a reboot. */
  verifiesCache?: boolean
  signal: AbortSignal
  /** How long to wait for any data after a request to the hub has timed out. */
  silencePatienceMs?: number
  /** Called when a source has sent corrupt data. That source is not used again. */
  onBadSource?: (event: Extract<FetchEvent, { type: 'banned' }>) => void
}

/** A dataset that is being downloaded. Call `run` once. */
export class ArrivingSet implements ServedSet {
  readonly name: string
  readonly sizeBytes: number
  /** The manifest's digest. */
  readonly address: Digest
  readonly #options: ArrivingSetOptions
  readonly #sources: Map<string, BlobSource>
  readonly #folder: SetFolder
  readonly #stallWatch: StallWatchdog
  /** Resolves when the manifest is known and the first fetch has begun. */
  readonly #opened = Promise.withResolvers<CachedBlob>()
  readonly #filesVisible = Promise.withResolvers<void>()
  readonly #completed = Promise.withResolvers<void>()
  /**
   * Aborted with the failure reason. Racing against a promise instead would retain every waiter in memory until the
   * lease ends.
   */
  readonly #failed = new AbortController()
  /** All fetches started so far. A retry starts a new one. */
  readonly #fetches: BlobFetch[] = []
  #nextFetch = Promise.withResolvers<void>()
  /**
   * The dataset's entry in the cache. Its `sealed` field is the manifest, and `have` tracks the chunks that are
   * present.
   */
  #blob: CachedBlob | undefined
  #cachedBytes = 0
  #isComplete = false
  #privateTo: PeerId | undefined
  /** Whether the files come from a model hub. Set once the manifest has arrived. */
  #isFromHub = false
  /** The origin server: a model hub, bucket or web server. */
  #origin: BlobSource | undefined
  /** Whether to use only the origin server. Set by the options, or after a corrupt file that a member may have sent. */
  #isOriginOnly = false
  /** Whether to fall back to the requester, which proxies files that it does not have itself. */
  #usesRequester = false
  /** Whether the bucket or web server has permanently refused this provider. It is then no longer used as a source. */
  #isStoreRefused = false
  #failure: DataError | undefined

  constructor(options: ArrivingSetOptions) {
    this.#options = options
    this.#sources = new Map(options.sources.map((source) => [source.id, source]))
    this.#folder = new SetFolder({
      ...options,
      // Inference engines read all model files at startup, so the program waits for the whole download instead of using
      // the gate.
      gate: async () => (this.#isFromHub ? undefined : await options.gate())
    })
    this.#stallWatch = new StallWatchdog({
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
      const download = this.#fetchAll(blob)
      await Promise.all([download, this.#folder.show(blob, download).then(() => this.#filesVisible.resolve())])
      await this.#folder.finish()
      this.#isComplete = true
      this.#completed.resolve()
    } catch (error) {
      throw this.#fail(error)
    } finally {
      this.#stallWatch.close()
      this.#origin?.close?.()
    }
  }

  async #fetchAll(blob: CachedBlob): Promise<void> {
    await this.#retry(async () => await this.#fetch(blob).done).catch(async (error: unknown) => {
      if (this.#origin === undefined || !isDigestMismatch(error)) throw error
      // These files have no chunk digests, so the source of the corrupt chunk is unknown. Retry from the origin server
      // only.
      this.#isOriginOnly = true
      await this.#retry(async () => await this.#fetch(blob).done)
    })
  }

  /**
   * Leaves the folder in the cache for the next lease. Call it after `run` has ended, and only if no program could
   * change the folder. Never rejects.
   */
  async keepFolder(): Promise<void> {
    if (this.#isComplete && this.#blob !== undefined) await this.#folder.keepIn(this.#blob)
  }

  /** Adds a node that may have the set. */
  addSource(source: BlobSource): void {
    this.#sources.set(source.id, source)
    if (!this.#isOriginOnly && this.#trusts(source)) this.#fetches.at(-1)?.addSource(source)
  }

  /**
   * Whether a source may be used. Objects from a bucket or web server have no digests, so tampering would be
   * undetectable. Other members are therefore not trusted for a dataset that has such objects.
   */
  #trusts({ id }: BlobSource): boolean {
    return (
      id === this.#options.requester || this.#blob?.sealed.files.some(({ object }) => object !== undefined) !== true
    )
  }

  async manifest(): Promise<Manifest> {
    return (await this.#opened.promise).sealed
  }

  /** Resolves once a byte range of a file is cached. A file with a whole-file digest is fetched completely. */
  async ensure(file: number, from: number, to: number): Promise<void> {
    const { sealed } = await this.#opened.promise
    const { sha256: fileDigest, sizeBytes } = sealed.files[file]!
    const [start, end] = fileDigest === undefined || from >= to ? [from, to] : [0, sizeBytes]
    while (start < end) {
      const fetch = this.#fetches.at(-1)
      const nextFetchStarted = this.#nextFetch.promise
      try {
        return await unlessAborted(Promise.resolve(fetch?.ensure(file, start, end)), this.#failed.signal)
      } catch {
        // If the set has failed, this rejects with the reason.
        await unlessAborted(nextFetchStarted, this.#failed.signal)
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

  /** Prioritizes the file at this cache path, if it belongs to this dataset. */
  prioritizeFile(path: string): void {
    const file = Number(basename(path))
    if (this.#blob?.filePath(file) === path) this.whenComplete(file).catch(() => {})
  }

  /**
   * Resolves once a program can start: when all files are visible in the folder or, for a hub model, when all are
   * complete.
   */
  async whenReady(): Promise<void> {
    await unlessAborted(this.#filesVisible.promise, this.#failed.signal)
    if (this.#isFromHub) await this.whenComplete()
  }

  /** The requester to which the cached copy is private, or undefined if it is shared. Valid once a file is complete. */
  get privateTo(): PeerId | undefined {
    return this.#privateTo
  }

  /** The cached blob, for serving to other members. Undefined until cache space is reserved. */
  get holding(): ServedBlob | undefined {
    return this.#blob
  }

  /** The host path of a complete file. */
  path(file: number): string | undefined {
    return this.#blob?.filePath(file)
  }

  isComplete(file: number): boolean {
    return this.#folder.has(file)
  }

  haveBytes(): number {
    return this.#fetches.at(-1)?.progress().haveBytes ?? this.#cachedBytes
  }

  /** The reason why the download from the origin server is stalled, if known. */
  get waitsFor(): string | undefined {
    if (this.#isComplete || this.#origin === undefined) return undefined
    return this.#origin.waitsFor ?? (this.#stallWatch.isStalled ? `${this.#origin.id} does not answer` : undefined)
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
        (sum, { sources }) => sum + bytesFromMembers(sources, [this.#options.requester, this.#origin?.id]),
        0
      ),
      state: this.#failure === undefined ? (this.#isComplete ? 'complete' : 'coming') : 'failed'
    }
  }

  /** Fetches and validates the manifest, and reserves space for the dataset in the cache. */
  async #open(): Promise<CachedBlob> {
    const { dataset, cache, requester, signal } = this.#options
    const cached = await cache.find(dataset.manifest.sha256, requester)
    const manifest = cached?.sealed ?? (await this.#fetchManifest())
    if (manifest.sizeBytes !== dataset.sizeBytes)
      throw new Error(`it has ${manifest.sizeBytes} bytes, but ${dataset.sizeBytes} were agreed`)
    checkPaths(manifest)
    signal.throwIfAborted()
    this.#isFromHub = manifest.hub !== undefined
    this.#isOriginOnly = this.#options.isHubAlone?.(manifest) === true
    if (this.#isFromHub || this.#isOriginOnly) this.#origin = this.#openHub(manifest)
    else if (manifest.store !== undefined) this.#origin = this.#options.store?.(manifest)
    this.#blob = await this.#pinInCache(manifest, cached)
    if (this.#options.verifiesCache === true) await unlessAborted(this.#blob.verify(), signal)
    const { have } = this.#blob
    for (const { index, length } of manifest.chunks) if (have.has(index)) this.#cachedBytes += length
    return this.#blob
  }

  async #pinInCache(manifest: Manifest, cached: CachedBlob | undefined): Promise<CachedBlob> {
    const { cache, holder, requester, isShared, signal } = this.#options
    const shared = await cache.find(manifest.digest)
    // Anyone can create an empty shared blob with this manifest, so only a complete one is used without calling
    // `isShared`.
    if (shared?.have.isFull === true) {
      const pinnedBlob = await cache.hold(manifest, holder)
      // It may have been evicted meanwhile.
      if (pinnedBlob.have.isFull) return pinnedBlob
    }
    const hasPrivateCopy = cached !== undefined && cached !== shared
    const isPrivate = hasPrivateCopy || (await isShared?.(manifest)) !== true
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

  /** The sources to fetch chunks from. */
  #chunkSources(): BlobSource[] {
    const preferred = this.#preferredSources
    if (this.#isOriginOnly) return [...preferred]
    const usesAllNodes = preferred.length === 0 || this.#usesRequester
    const nodes = [...this.#sources.values()].filter((source) => this.#trusts(source))
    return [...preferred, ...nodes.filter(({ id }) => usesAllNodes || id !== this.#options.requester)]
  }

  /**
   * The origin server, or the providers that store an earlier job's result. They avoid proxying through the requester.
   */
  get #preferredSources(): readonly BlobSource[] {
    if (this.#isStoreRefused) return []
    return this.#origin === undefined ? (this.#options.holderSources ?? []) : [this.#origin]
  }

  async #fetchManifest(): Promise<Manifest> {
    const { signal, holderSources = [] } = this.#options
    const sources = [...this.#sources.values(), ...holderSources]
    return await this.#retry(async () => await fetchManifest(this.address, sources, signal))
  }

  /**
   * Retries `work` after transient errors, until no new chunk has arrived for too long. So a job survives a short
   * outage of its requester.
   */
  async #retry<T>(work: () => Promise<T>): Promise<T> {
    const { signal } = this.#options
    const isFromStore = this.#blob?.sealed.store !== undefined
    const stallTimeoutMs =
      this.#preferredSources.length > 0 && !isFromStore ? ORIGIN_STALL_TIMEOUT_MS : DATA_STALL_TIMEOUT_MS
    let progressMonoMs = performance.now()
    let lastChunkCount = this.#blob?.have.count ?? 0
    for (let tries = 0; ; tries++) {
      try {
        return await work()
      } catch (error) {
        signal.throwIfAborted()
        const chunkCount = this.#blob?.have.count ?? 0
        if (chunkCount > lastChunkCount) [lastChunkCount, progressMonoMs, tries] = [chunkCount, performance.now(), 0]
        if (this.#preferredSources.length > 0 && !this.#usesRequester && !isDigestMismatch(error)) {
          this.#usesRequester = true
          this.#isStoreRefused = isFromStore && !isTransient(error)
          continue
        }
        if (!isTransient(error) || performance.now() - progressMonoMs > stallTimeoutMs) throw error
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
    if (event.type === 'dropped' && event.source === this.#origin?.id && this.#origin.hasTimedOut === true)
      this.#onOriginTimeout()
  }

  /** Falls back to the requester, which may be able to reach the hub when this provider cannot. */
  #onOriginTimeout(): void {
    this.#stallWatch.recordTimeout()
    const requester = this.#sources.get(this.#options.requester)
    if (!this.#usesRequester && requester !== undefined) this.addSource(requester)
    this.#usesRequester = true
  }

  #giveUp(): void {
    const summary = `cannot download ${withoutDigest(this.name)}: ${this.#origin?.id} has stopped sending data`
    this.#failure ??= new DataError(DataErrorCode.hub, `${summary}; check that server, or try again later`)
    this.#fail(this.#failure)
  }

  /** Rejects all waiters. Returns the error that `run` rejects with. */
  #fail(error: unknown): unknown {
    const isStopped = this.#options.signal.aborted
    if (!isStopped) this.#failure ??= failureOf(this.name, error, this.#isFromHub)
    const reason = isStopped ? error : this.#failure
    this.#opened.reject(reason)
    this.#failed.abort(reason)
    return reason
  }
}

function bytesFromMembers(sources: readonly SourceProgress[], nonMemberIds: ReadonlyArray<string | undefined>): number {
  return sources.reduce((sum, { id, bytes }) => sum + (nonMemberIds.includes(id) ? 0 : bytes), 0)
}
