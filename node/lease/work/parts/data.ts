/**
 * Downloads a job's datasets ("sets") to this member, in parallel with the other preparation, once the requester's
 * Commit message has confirmed the lease. The program starts once the directory tree exists, and blocks when it opens a
 * file that has not arrived. The directory ends with the lease; the data stays in the node's cache.
 */
import { chmod, mkdir } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { basename, join } from 'node:path'
import { type Dataset, type Digest, EndCause, type PeerId } from '../../../../protocol/messages/messages.ts'
import type { PrivateFields } from '../private-fields.ts'
import { placeFiles } from '../../../files/data/place.ts'
import type { BlobSource, ServedBlob } from '../../../files/blob/source.ts'
import { blobRoute } from '../../../files/blob/http-route.ts'
import { HttpSource } from '../../../files/blob/http-source.ts'
import type { Manifest } from '../../../files/blob/manifest.ts'
import { ArrivingSet, type ArrivingSetOptions } from '../../../files/data/arriving-set.ts'
import { DataError, DataErrorCode, withoutDigest } from '../../../files/data/errors.ts'
import { PartialSet, type PartialSetOptions } from '../../../files/data/partial-set.ts'
import { type SetProgress, SetState } from '../../../files/data/progress.ts'
import { dataRoute } from '../../../files/data/route.ts'
import { MESH_JOB_API_PORT } from '../../../files/job-api/mesh-agent.ts'
import type { JobApiRoute } from '../../../files/job-api/route.ts'
import { hasAbility } from '../../../machine/privileged/abilities.ts'
import type { FileGate } from '../../../machine/privileged/mounts/gate.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import type { DebianPackages } from '../../../files/debian/debian-packages.ts'
import type { Images } from '../../../files/images/images.ts'
import type { Models } from '../../../files/models/models.ts'
import type { NodeBlobs } from '../../../files/transfer/node-blobs.ts'
import type { LeaseContext, LeaseInfo } from './context.ts'
import { withProgress } from './reports.ts'
import { directSource } from '../../../files/buckets/direct-source.ts'
import type { HostPolicy } from '../../../files/web/host-policy.ts'
import { metered } from '../../../core/usage/web-meter.ts'
import { meterSource } from '../../../files/web/meter-source.ts'

/** How long a stopping program stays blocked on a file. The call then fails, so that it can still save its work. */
const MAX_WAIT_MS = 2000
/** The maximum number of concurrent requests served to other members. Each member sends 4 at a time. */
const MAX_BLOB_REQUESTS = 64
/** Heartbeats truncate longer lines, which would drop the reason why a download has stalled. */
const MAX_PROGRESS_LINE_CHARS = 120

export interface LeaseDataOptions
  extends Pick<
    LeaseContext,
    'lease' | 'job' | 'attempt' | 'requester' | 'folder' | 'name' | 'sandbox' | 'clock' | 'emit'
  > {
  privileged: Pick<Privileged, 'level' | 'connect'>
  /**
   * The node's blob cache, and download sources for a requester's datasets (`dataSource`) and for earlier results that
   * a peer holds (`keptSource`).
   */
  bulk: Pick<NodeBlobs, 'cache' | 'dataSource' | 'keptSource'>
  /** The model hub that this node's owner chose. Absent in tests without one. */
  models?: Pick<Models, 'source' | 'isPublic'>
  /** Without it, buckets and URLs are read through the requester. */
  hostPolicy?: HostPolicy
  /** The registries of images, and the mirror of packages. Absent on a node that runs no images. */
  images?:
    | {
        registries: Pick<Images, 'source' | 'takesAny' | 'isRelayed' | 'isPublic'>
        packages: Pick<DebianPackages, 'source'>
      }
    | undefined
  /** Called once if a dataset cannot be fetched. The message names the set, the file and the source. */
  onFailed: (error: Error) => void
}

/** The datasets of one lease. Call `make` before the sandbox is made, and `begin` at most once. */
export class LeaseData {
  /** The folder that the sandbox sees as `/data`. */
  readonly folder: string
  /** Serves the datasets to the job's own processes, see `dataRoute`. */
  readonly route: JobApiRoute
  /** Serves locally stored chunks to the other members' nodes. */
  readonly meshRoute: JobApiRoute
  /** Model hub files that the job downloads at run time, which other members can fetch from this one too. */
  hubFiles: Pick<LeaseData, 'holding'> | undefined
  readonly #options: LeaseDataOptions
  #staging: string
  #sets: ArrivingSet[] = []
  /** The model of a job that splits it across members, unless this member needs all of it. */
  #partialSets: PartialSet[] = []
  /** The layers of the job's image, which its programs do not see as a dataset. */
  #image: ArrivingSet | undefined
  #running: Promise<void>[] = []
  #sources: BlobSource[] = []
  /** The peers that hold the results of earlier jobs. */
  #holderSources: BlobSource[] = []
  #stopping = new AbortController()
  /**
   * The file gate, which blocks programs that open an incomplete file. Resolves with undefined if the sandbox does not
   * support it.
   */
  #gate: Promise<FileGate | undefined> | undefined

  constructor(options: LeaseDataOptions) {
    this.#options = options
    this.folder = join(options.folder, 'data')
    this.#staging = join(options.folder, 'arriving')
    this.route = dataRoute(() => [...this.sets, ...this.#partialSets])
    this.meshRoute = {
      prefix: '/blob',
      maxRequests: MAX_BLOB_REQUESTS,
      handle: blobRoute(async (address) => await this.holding(address))
    }
  }

  /** The `--data` datasets that this member downloads in full. */
  get sets(): ArrivingSet[] {
    return this.#sets.filter((set) => set !== this.#image)
  }

  /** Makes the empty folder that is mounted in the sandbox. It is filled later. */
  async make(): Promise<void> {
    await mkdir(this.folder, { recursive: true })
    await chmod(this.folder, 0o755)
  }

  /** Starts to fetch the job's datasets from its requester. */
  begin(data: readonly Dataset[], { split, partialData }: Pick<LeaseInfo, 'split' | 'partialData'> = {}): void {
    const { models } = this.#options
    const hub = (manifest: Manifest): BlobSource | undefined => models?.source(manifest)
    const store = (manifest: Manifest): BlobSource | undefined => this.#directSourceFor(manifest)
    const gate = async (): Promise<FileGate | undefined> => await (this.#gate ??= this.#makeGate())
    const isShared = async (manifest: Manifest): Promise<boolean> =>
      (await models?.isPublic(manifest, this.#stopping.signal)) === true
    for (const dataset of data) {
      // The other members' tensors are checked against this copy.
      const verifiesCache = dataset.name === split?.data
      if (dataset.name === partialData) this.#startPartial(dataset, hub)
      else this.#start(dataset, join(this.folder, dataset.name), { hub, store, gate, isShared, verifiesCache })
    }
  }

  get #allowedHosts(): readonly string[] {
    return this.#options.hostPolicy?.hostsFor(this.#options.requester) ?? []
  }

  #directSourceFor(manifest: Manifest): BlobSource | undefined {
    const { requester, folder } = this.#options
    const source = this.#sources.find(({ id }) => id === requester)
    // This node's own jobs need no download links: as their requester, it has access to the bucket.
    return source?.links === undefined ? undefined : directSource(manifest, source, this.#allowedHosts, folder)
  }

  /** Starts to fetch the layers of the job's image, or its packages. */
  beginImage(dataset: Dataset): ArrivingSet | undefined {
    const { folder, images } = this.#options
    const hub = (manifest: Manifest): BlobSource | undefined =>
      images?.packages.source(manifest) ?? images?.registries.source(manifest)
    const isRelayed = (manifest: Manifest): boolean =>
      images?.registries.isRelayed(manifest, this.#allowedHosts) === true
    // A `hub` is the public origin of a set's files, here a registry or package mirror. If the owner restricts
    // registries (`takesAny` is false), layers must come only from there, since a requester could forge its own.
    const isHubAlone = (manifest: Manifest): boolean =>
      images?.registries.takesAny === false && images.packages.source(manifest) === undefined
    const isShared = async (manifest: Manifest): Promise<boolean> =>
      images?.packages.source(manifest) !== undefined ||
      (!isRelayed(manifest) && (await images?.registries.isPublic(manifest, this.#stopping.signal)) === true)
    this.#image = this.#start(dataset, join(folder, '.image'), {
      hub,
      gate: async () => undefined,
      isHubAlone,
      isRelayed,
      isShared
    })
    return this.#image
  }

  /** @param folder where the dataset's files are placed */
  #start(
    dataset: Dataset,
    folder: string,
    overrides: Pick<
      ArrivingSetOptions,
      'hub' | 'store' | 'gate' | 'isHubAlone' | 'isRelayed' | 'isShared' | 'verifiesCache'
    >
  ): ArrivingSet | undefined {
    if (this.#stopping.signal.aborted) return undefined
    const { bulk, requester, job, attempt } = this.#options
    const holderSources = (dataset.keptBy ?? []).flatMap(({ peer }) =>
      peer === requester ? [] : bulk.keptSource(peer)
    )
    this.#holderSources.push(...holderSources)
    const meter = this.#options.hostPolicy?.meterFor({ job, attempt, requester })
    const set = new ArrivingSet({
      ...overrides,
      ...this.#optionsFor(dataset, overrides.hub),
      store: (manifest) => meterSource(meter, overrides.store?.(manifest)),
      isShared: async (manifest) => await metered(meter, async () => (await overrides.isShared?.(manifest)) === true),
      folder,
      staging: join(this.#staging, basename(folder)),
      holderSources
    })
    this.#sets.push(set)
    this.#running.push(this.#fetch(set))
    return set
  }

  #startPartial(dataset: Dataset, hub: ArrivingSetOptions['hub']): void {
    if (this.#stopping.signal.aborted) return
    const set = new PartialSet(this.#optionsFor(dataset, hub))
    this.#partialSets.push(set)
    this.#running.push(this.#fetch(set))
  }

  #optionsFor(dataset: Dataset, hub: ArrivingSetOptions['hub']): PartialSetOptions {
    const { bulk, lease, requester, job, attempt, hostPolicy } = this.#options
    if (this.#sources.length === 0) this.addSource(bulk.dataSource(requester, job, attempt, true))
    return {
      hub: (manifest) => meterSource(hostPolicy?.meterFor({ job, attempt, requester }), hub?.(manifest)),
      dataset,
      cache: bulk.cache,
      holder: `data ${lease}`,
      requester,
      sources: this.#sources,
      signal: this.#stopping.signal,
      onBadSource: ({ source: peer, index: chunk, expected, got }) => {
        const { sha256 } = dataset.manifest
        this.#options.emit('transfer:liar', { peer, sha256, chunk, expected, got })
      }
    }
  }

  /**
   * Fetches from the other members too, once they can be reached.
   * @param headers the headers for each request to them
   */
  addMembers(others: ReadonlyArray<{ peer: PeerId; address: string }>, headers: () => Record<string, string>): void {
    if (this.#running.length === 0 || this.#stopping.signal.aborted) return
    const { privileged, name } = this.#options
    for (const { peer, address } of others) {
      const connect = async (): Promise<Socket> => await privileged.connect(name, MESH_JOB_API_PORT, address)
      // The requester is a source already, even if it is a member too.
      if (peer !== this.#options.requester) this.addSource(new HttpSource({ id: peer, connect, headers }))
    }
  }

  addSource(source: BlobSource): void {
    this.#sources.push(source)
    for (const set of this.#sets) set.addSource(source)
  }

  /**
   * Returns the locally available chunks of a dataset, to serve to other members. Undefined for datasets of other jobs.
   */
  async holding(address: Digest): Promise<ServedBlob | undefined> {
    return this.#sets.find((set) => set.address === address)?.holding ?? (await this.hubFiles?.holding(address))
  }

  /**
   * Resolves when the program can start: the directory tree exists, and any files that the file gate cannot protect are
   * complete.
   * @param onProgress receives progress every few seconds, which extends the attempt's deadline
   */
  async ready(onProgress: (line: string) => void): Promise<void> {
    const sets = this.#sets.filter((set) => set !== this.#image)
    const reportProgress = (): void => onProgress(sets.map(downloadProgressText).join(', '))
    await withProgress(reportProgress, async () => {
      await Promise.all(sets.map(async (set) => await set.whenReady()))
      await Promise.all(this.#partialSets.map(async (set) => await set.manifest()))
      await this.#refresh()
    })
  }

  /** Waits for the datasets of `--include`, and adds their files to the working directory. Call it after `begin`. */
  async place(placed: PrivateFields['placed'], workDir: string, onProgress: (line: string) => void): Promise<void> {
    for (const set of this.sets) {
      const { name } = set.progress()
      const placeIn = placed.find((each) => each.name === name)?.placeIn
      if (placeIn === undefined) continue
      await withProgress(
        () => onProgress(downloadProgressText(set)),
        async () => {
          await set.whenComplete()
          const placing = placeFiles(join(this.folder, name), workDir, placeIn, this.#stopping.signal)
          this.#running.push(placing.catch(() => {}))
          await placing
        }
      )
    }
  }

  /** Refreshes `/data` in a sandbox without mounts, which may have only a copy of the directory. */
  async #refresh(): Promise<void> {
    const { privileged, name, sandbox } = this.#options
    if (!hasAbility(privileged, 'copies') || this.sets.length === 0) return
    await Promise.all([sandbox(), ...this.sets.map(async (set) => await set.whenComplete())])
    await privileged.refreshBind(name, '/data')
  }

  progress(): SetProgress[] {
    return [...this.#sets, ...this.#partialSets].map((set) => set.progress())
  }

  /** The sets that may explain idle GPUs. A split model never becomes complete, so it counts only while it downloads. */
  blockingDownloads(): SetProgress[] {
    return [...this.#sets, ...this.#partialSets.filter((set) => set.isDownloading)].map((set) => set.progress())
  }

  /** Makes calls that are blocked on a file fail soon. Signals cannot interrupt them, so the program could not exit. */
  endWaits(graceMs: number): void {
    const refuse = async (): Promise<void> => (await this.#gate)?.refuse()
    if (this.#gate !== undefined) setTimeout(() => void refuse(), Math.min(MAX_WAIT_MS, graceMs / 3)).unref()
  }

  /** Aborts all downloads. Pending waits for files reject. */
  abort(): void {
    this.#stopping.abort()
  }

  /** Ends all downloads, and allows the cache to remove the datasets. Call it once the sandbox is gone. Never rejects. */
  async stop(): Promise<void> {
    this.abort()
    await Promise.all(this.#running)
    for (const source of [...this.#sources, ...this.#holderSources]) source.close?.()
    // Only a mount is certain to be read-only.
    if (hasAbility(this.#options.privileged, 'mounts')) for (const set of this.sets) await set.keepFolder()
    if (this.#running.length > 0) await this.#options.bulk.cache.release(`data ${this.#options.lease}`)
  }

  async #fetch(set: ArrivingSet | PartialSet): Promise<void> {
    const { clock, onFailed } = this.#options
    const startMono = clock.monoMs()
    try {
      await set.run()
      this.#emit('data:complete', set, { ms: clock.monoMs() - startMono })
      if (this.#sets.every((each) => each.progress().state === SetState.complete)) (await this.#gate)?.open()
    } catch (error) {
      const isStopped = this.#stopping.signal.aborted
      this.#emit(isStopped ? 'data:stopped' : 'data:failed', set, { reason: (error as Error).message })
      if (!isStopped) onFailed(error as Error)
    }
  }

  async #makeGate(): Promise<FileGate | undefined> {
    const { sandbox, privileged, name, emit, onFailed } = this.#options
    if (!hasAbility(privileged, 'gate')) return undefined
    const onBroken = (): void => {
      const reason = 'the process that blocks reads until dataset files arrive was killed'
      if (!this.#stopping.signal.aborted) onFailed(new DataError(DataErrorCode.gate, reason))
    }
    const onWanted = (path: string): void => {
      for (const set of this.#sets) set.prioritizeFile(path)
    }
    try {
      return await privileged.makeGate(name, sandbox(), { onWanted, onBroken })
    } catch (error) {
      emit('data:no-gate', { reason: (error as Error).message })
      return undefined
    }
  }

  #emit(event: string, set: ArrivingSet | PartialSet, extraFields: Record<string, unknown>): void {
    this.#options.emit(event, { ...set.progress(), ...extraFields })
  }
}

export function downloadProgressText(set: ArrivingSet): string {
  const { name, haveBytes, sizeBytes } = set.progress()
  const { waitsFor } = set
  const percent = sizeBytes === 0 ? 100 : Math.floor((100 * haveBytes) / sizeBytes)
  const why = waitsFor === undefined ? '' : ` (${waitsFor})`
  const state = `: ${percent} % of ${(sizeBytes / 1e9).toFixed(1)} GB${why}`
  return `${`fetching ${withoutDigest(name)}`.slice(0, Math.max(0, MAX_PROGRESS_LINE_CHARS - state.length))}${state}`
}

/**
 * Maps a download error to the lease's end cause. A full cache or disk, or a model hub that cannot be reached, is a
 * problem of this provider. Any other failure would happen elsewhere too.
 */
export function endCauseOfDataError(error: Error): EndCause {
  const providerErrorCodes: DataErrorCode[] = [DataErrorCode.full, DataErrorCode.hub, DataErrorCode.gate]
  return error instanceof DataError && providerErrorCodes.includes(error.code)
    ? EndCause.preparing
    : EndCause.dataFailed
}
