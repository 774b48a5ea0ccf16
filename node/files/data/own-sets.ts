/**
 * The datasets of jobs that this node submits. They are hashed at submission, and served to the job's members until it
 * ends.
 */
import type { Blob, Dataset, Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Placement } from '../archive/include/included.ts'
import { type BlobSource, type ServedBlob, RemoteDataset } from '../blob/source.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { contentDigestOf, type Manifest } from '../blob/manifest.ts'
import { isHubAddress } from '../models/address.ts'
import type { Models } from '../models/models.ts'
import { jobAddress } from './address.ts'
import {
  ChangedDatasetError,
  DataError,
  DataErrorCode,
  holderBusyError,
  withDatasetName,
  ResultGoneError
} from './errors.ts'
import type { DatasetCopies } from './dataset-copies.ts'
import type { InPlaceSet } from './in-place.ts'
import { fetchKeptManifest, isHolderBusy, type KeptResult } from './kept-result.ts'
import { checkName, type DataLibrary, keyOf } from './library.ts'
import { isUrl, redactedUrl } from '../buckets/address.ts'
import type { Buckets } from '../buckets/buckets.ts'
import type { PinnedSets } from './pinned-sets.ts'
import { checkPaths } from './scan.ts'
import { omitUndefined } from '../../core/given.ts'

/** A dataset as the user specifies it for a job. Without a path, `name` refers to a named dataset on this node. */
export interface RequestedData extends Placement {
  name: string
  /** A file or folder, a URL, or the address of a model on a hub. */
  path?: string | undefined
  /** The URL of the hub, if the user specified one. */
  hub?: string | undefined
  /** The file or hub address that the client converted into `path`. See `ConvertedSets`. */
  convertedFrom?: string | undefined
  /** The bucket's endpoint, see `Location`. */
  endpoint?: string | undefined
  /** The digest of the files' names and contents, if they were pinned at submission. */
  listing?: Digest | undefined
  /** The copy of the pinned files, if they are small. See `DatasetCopies`. */
  copy?: string | undefined
  /** Where a result is pinned once it arrives. See `ResultPins`. */
  pinDir?: string | undefined
  /** Whether the folder is a job's result, in which case no files are excluded. */
  isResult?: boolean
  /** Set if the dataset is the result of another job that has not produced it yet. It is skipped for now. */
  isPending?: true
  /** The job that produced it. `path` is set if the result was downloaded. */
  from?: JobId
  /** Set if that result is still stored on its provider. */
  kept?: KeptResult & { peer: PeerId }
}

/** Stored with the job, so that the dataset can be reopened after a restart. */
export interface JobData extends Dataset, Pick<Placement, 'except'> {
  /** Its local path, or its hub address including the commit. */
  root: string
  /** The job's copy of the files, from which they are served. */
  copy?: string
  /** The hub's URL, if the user or this node's owner specified one. */
  hub?: string
  /** The bucket's endpoint. */
  endpoint?: string
}

/** A resolved dataset. For a job's result, `keptBy` lists the providers that store it. */
interface FoundSet extends Pick<JobData, 'root' | 'keptBy'> {
  /** The dataset's manifest. */
  sealed: Manifest
  /** Serves the dataset's chunks to members. */
  holding: ServedBlob
  copy?: string | undefined
  hub?: string | undefined
  endpoint?: string | undefined
}

export interface OwnSetsOptions {
  library: DataLibrary
  /**
   * Lists the files of models. `passedOn` returns a source through which this node proxies hub files for members.
   * Absent only in tests.
   */
  models?: Pick<Models, 'list' | 'hubOf' | 'passedOn'>
  /** Absent only in tests. */
  buckets?: Pick<Buckets, 'list' | 'holding' | 'locate' | 'pinned'>
  /** Absent only in tests. */
  pinnedSets?: Pick<PinnedSets, 'open'>
  /** Absent only in tests. */
  copies?: DatasetCopies
  /** Creates a source for the results stored on a provider. Absent only in tests. */
  keptSource?: (peer: PeerId) => BlobSource
  /** Returns a job's stored datasets, or undefined for an unknown job. */
  dataOf: (job: JobId) => readonly JobData[] | undefined
  /** Called for a file that has changed since its job was submitted. */
  onChanged?: (file: string) => void
}

/** Resolves and serves the datasets of this node's jobs. Jobs that read the same files share one `InPlaceSet`. */
export class OwnSets {
  #options: OwnSetsOptions
  /** Open sets by root and digest. */
  #openSets = new Map<string, Promise<ServedBlob>>()
  /** The running deletion of old manifests. New ones are saved only after it finishes. */
  #pruning: Promise<void> = Promise.resolve()

  constructor(options: OwnSetsOptions) {
    this.#options = options
  }

  /**
   * Resolves the datasets of a new job, hashing them if needed, and returns the records to store with the job.
   * @param command the program that reads them
   * @param owner the job that gets copies of the small ones. A dry run needs none
   * @throws DataError with the dataset's name
   */
  async resolve(
    requested: readonly RequestedData[],
    command: readonly string[] = [],
    signal?: AbortSignal,
    owner?: JobId
  ): Promise<JobData[]> {
    const { library } = this.#options
    const duplicate = requested.find(({ name }, at) => requested.findIndex((dataset) => dataset.name === name) !== at)
    if (duplicate !== undefined)
      throw new DataError(
        DataErrorCode.name,
        `the dataset ${duplicate.name} is given twice: use a different name for each dataset`
      )
    const sets: JobData[] = []
    for (const dataset of requested) {
      const { name, path, from } = dataset
      checkName(name)
      if (dataset.isPending === true) continue
      const found =
        from === undefined
          ? ((await this.#findAtUrl(dataset, signal)) ??
            (await this.#find(dataset, path ?? library.path(name), owner, command)))
          : await this.#findResult(dataset, from, owner, signal)
      const { root, sealed, holding, hub, keptBy, endpoint, copy } = found
      const manifest: Blob = { sha256: sealed.digest, sizeBytes: sealed.bytes.length }
      this.#openSets.set(keyOf(copy ?? root, manifest.sha256), Promise.resolve(holding))
      await this.#pruning
      await library.save({ root, sealed })
      sets.push({
        name,
        root,
        manifest,
        sizeBytes: sealed.sizeBytes,
        ...omitUndefined({ hub, keptBy, endpoint, copy, except: dataset.except })
      })
    }
    return sets
  }

  /** Lists a bucket or URL. Undefined for other sets. */
  async #findAtUrl(
    { name, path: url = '', endpoint, listing }: RequestedData,
    signal?: AbortSignal
  ): Promise<FoundSet | undefined> {
    const { buckets } = this.#options
    if (!isUrl(url) || buckets === undefined) return undefined
    const location = buckets.locate({ url, endpoint })
    const pinned = listing === undefined ? undefined : await buckets.pinned.get(listing)
    const sealed = pinned ?? (await buckets.list(location, signal))
    const label = `dataset ${name} (${redactedUrl(url)})`
    if (pinned === undefined && listing !== undefined && listing !== contentDigestOf(sealed))
      throw new ChangedDatasetError(name, `${redactedUrl(url)} changed after this run began: run the command again`)
    try {
      checkPaths(sealed)
    } catch (cause) {
      throw new DataError(DataErrorCode.unreadable, `${label}: ${(cause as Error).message}; rename that object`, {
        cause
      })
    }
    return { root: url, sealed, holding: await buckets.holding(location, sealed), endpoint: location.endpoint }
  }

  /** Hashes the files at a path, or requests a model's file list from the hub. */
  async #find(
    requested: RequestedData,
    path: string,
    owner: JobId | undefined,
    command: readonly string[] = []
  ): Promise<FoundSet> {
    const { library, models, pinnedSets, copies } = this.#options
    const { name, listing, isResult, except } = requested
    const requestContext = { command, hub: requested.hub }
    if (isHubAddress(path) && models !== undefined) {
      // A commit is immutable, so reuse its saved manifest. This lets another replica of a service start while the hub
      // is down.
      const savedManifest = await library.savedManifestAt(path)
      const { address, manifest } =
        savedManifest === undefined
          ? await models.list(path, requestContext)
          : { address: path, manifest: savedManifest }
      const hub = models.hubOf(requestContext.hub)
      return { root: address, sealed: manifest, holding: this.#hubSet(manifest, hub), hub }
    }
    const link = requested.copy && owner && (await copies?.link(requested.copy, owner))
    const copied = (await copies?.open(link))?.set
    if (copied !== undefined) return { root: path, sealed: copied.sealed, holding: copied, copy: link }
    const pinned = listing === undefined ? undefined : pinnedSets?.open(path, listing, isResult, except)
    const set = await withDatasetName(name, pinned ?? library.hash(path, isResult, except))
    const copy = owner && (await copies?.add(set, copies.dirOf(owner)))
    return { root: path, sealed: set.sealed, holding: (await copies?.open(copy))?.set ?? this.#watch(set), copy }
  }

  /** Fetches the manifest of a job's result from the provider that stores it. Falls back to the local copy. */
  async #findResult(
    { name, path, kept, listing, copy }: RequestedData,
    job: JobId,
    owner?: JobId,
    signal?: AbortSignal
  ): Promise<FoundSet> {
    const { keptSource } = this.#options
    let fetchError: unknown
    if (kept !== undefined && keptSource !== undefined) {
      const { peer, addrs, manifest } = kept
      const source = keptSource(peer)
      try {
        const sealed = await fetchKeptManifest(manifest.sha256, source, path === undefined, signal)
        return { root: jobAddress(job), sealed, holding: new RemoteDataset(sealed, source), keptBy: [{ peer, addrs }] }
      } catch (error) {
        signal?.throwIfAborted()
        fetchError = error
      } finally {
        // Most members download from the provider itself. If one asks this node, the source opens another stream.
        source.close?.()
      }
    }
    if (path === undefined && isHolderBusy(fetchError)) throw holderBusyError(name, job, fetchError)
    if (path === undefined) throw new ResultGoneError(name, job, { cause: fetchError })
    return await this.#find({ name, listing, copy, isResult: true }, path, owner).catch((error: unknown) => {
      if (!(error instanceof DataError) || error.code !== DataErrorCode.empty) throw error
      const message = `dataset ${name}: the job ${job} produced no files: write files that later jobs need to $SWARM_OUTPUT`
      throw new DataError(error.code, message, { cause: error })
    })
  }

  /**
   * Opens a job's dataset for serving to its members. Returns undefined if the job has none with this digest.
   * @throws BlobError changed
   */
  async holding(job: JobId, digest: Digest): Promise<ServedBlob | undefined> {
    const found = this.#options.dataOf(job)?.find(({ manifest }) => manifest.sha256 === digest)
    if (found === undefined) return undefined
    const key = keyOf(found.copy ?? found.root, digest)
    const opened = this.#openSets.get(key) ?? this.#reopen(found)
    this.#openSets.set(key, opened)
    opened.catch(() => this.#openSets.delete(key))
    return await opened
  }

  /** Drops the datasets that none of these jobs needs. Failed deletions are retried on the next call. */
  retain(jobs: readonly JobId[]): void {
    const { dataOf, library } = this.#options
    const needed = new Set(
      jobs
        .flatMap((job) => dataOf(job) ?? [])
        .flatMap(({ root, copy = root, manifest }) => [root, copy].map((path) => keyOf(path, manifest.sha256)))
    )
    // An open set may belong to a job that is being submitted, so it stays until the next call.
    const openKeys = [...this.#openSets.keys()]
    for (const key of openKeys) if (!needed.has(key)) this.#openSets.delete(key)
    this.#pruning = library.prune(new Set([...needed, ...openKeys])).catch(() => {})
  }

  /** Reopens a dataset after a restart. Without a saved manifest, its folder must be unchanged. */
  async #reopen({ name, root, copy, manifest, hub, endpoint, keptBy = [] }: JobData): Promise<ServedBlob> {
    const { library, keptSource, buckets, copies } = this.#options
    const copied = await copies?.open(copy)
    if (copied !== undefined) return copied.set
    try {
      const [holder] = keptBy
      const isRemote = holder !== undefined || isHubAddress(root) || isUrl(root)
      const savedManifest = isRemote ? await library.list(root, manifest.sha256) : undefined
      if (savedManifest?.store !== undefined && isUrl(root) && buckets !== undefined)
        return await buckets.holding({ url: root, endpoint }, savedManifest)
      if (savedManifest !== undefined)
        return holder === undefined
          ? this.#hubSet(savedManifest, hub)
          : new RemoteDataset(savedManifest, keptSource?.(holder.peer))
      const set = (await library.openSaved(root, manifest.sha256)) ?? (await library.hash(root))
      if (set.sealed.digest === manifest.sha256) return this.#watch(set)
    } catch (cause) {
      throw changedError(name, root, (cause as Error).message, cause)
    }
    throw changedError(name, root, 'its list of files is different')
  }

  #hubSet(manifest: Manifest, hub: string | undefined): RemoteDataset {
    return new RemoteDataset(manifest, this.#options.models?.passedOn(manifest, hub))
  }

  #watch(set: InPlaceSet): InPlaceSet {
    set.onChanged = (file) => this.#options.onChanged?.(file)
    return set
  }
}

function changedError(name: string, root: string, reason: string, cause?: unknown): BlobError {
  return new BlobError(
    BlobErrorCode.changed,
    `dataset ${name} (${root}) changed since its job was submitted: ${reason}; run again`,
    { cause }
  )
}
