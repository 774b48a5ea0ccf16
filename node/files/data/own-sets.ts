/**
 * The data sets of this node's own jobs: hashed when the job is submitted, and sent to its members until it is over.
 */
import type { Blob, Dataset, Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { type BlobSource, type Holding, ListedSet } from '../blob/source.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { fetchManifest } from '../blob/fetch-manifest.ts'
import type { Manifest } from '../blob/manifest.ts'
import { isHubAddress } from '../models/address.ts'
import type { Models } from '../models/models.ts'
import { jobAddress } from './address.ts'
import { DataError, DataErrorCode, ofDataset, ResultGoneError } from './errors.ts'
import type { InPlaceSet } from './in-place.ts'
import type { KeptResult } from './kept-result.ts'
import { checkName, type DataLibrary, keyOf } from './library.ts'
import { isUrl, shownUrl } from '../buckets/address.ts'
import type { Buckets } from '../buckets/buckets.ts'
import type { PinnedSets } from './pinned-sets.ts'
import { checkPaths } from './scan.ts'
import { given } from '../../core/given.ts'

/** A data set as a job's user names it. Without a path it is one that has this name on the node. */
export interface RequestedData {
  name: string
  /** A file or folder, a URL, or the address of a model on a hub. */
  path?: string | undefined
  /** The address of the hub that the user named for it. */
  hub?: string | undefined
  /** The file or hub address from which the client has made `path`. See `ConvertedSets`. */
  convertedFrom?: string | undefined
  /** The server of its bucket, see `Location`. */
  endpoint?: string | undefined
  /** The digest of its files at the submission, if they were pinned then. */
  listing?: Digest | undefined
  /** Whether providers have written the folder, so that no file of it is left out. */
  isResult?: boolean
  /** An earlier job has yet to write it, so it is left out for now. */
  isPending?: true
  /** The job whose result it is. `path` has it if it came here. */
  from?: JobId
  /** That result, if it has stayed with its provider. */
  kept?: KeptResult & { peer: PeerId }
}

/** What is stored with the job, so that the set is found again after a restart. */
export interface JobData extends Dataset {
  /** Its path on this disk, or its address on a hub, with the commit. */
  root: string
  /** The hub's address, if the user or this node's owner named one. */
  hub?: string
  /** The server of its bucket. */
  endpoint?: string
}

/** How long the provider of a result may take to answer. */
const ASK_MS = 20_000

interface FoundSet extends Pick<JobData, 'root' | 'keptBy'> {
  sealed: Manifest
  holding: Holding
  hub?: string | undefined
  endpoint?: string | undefined
}

export interface OwnSetsOptions {
  library: DataLibrary
  /** Lists the files of models. Absent only in tests. */
  models?: Pick<Models, 'list' | 'hubOf' | 'passedOn'>
  /** Absent only in tests. */
  buckets?: Pick<Buckets, 'list' | 'holding' | 'locate' | 'pinned'>
  /** Absent only in tests. */
  pinnedSets?: Pick<PinnedSets, 'open'>
  /** The results that a provider keeps. Absent only in tests. */
  keptSource?: (peer: PeerId) => BlobSource
  /** What was stored of a job's sets; undefined if the job is not known. */
  dataOf: (job: JobId) => readonly JobData[] | undefined
  /** Called for a file that has changed since its job was submitted. */
  onChanged?: (file: string) => void
}

/** Jobs that read the same files share one `InPlaceSet`. */
export class OwnSets {
  #options: OwnSetsOptions
  /** Open sets by root and digest. */
  #open = new Map<string, Promise<Holding>>()
  /** The running deletion of old file lists. New ones are stored after it. */
  #pruning: Promise<void> = Promise.resolve()

  constructor(options: OwnSetsOptions) {
    this.#options = options
  }

  /**
   * Hashes the sets of a new job, as far as needed, and returns what belongs into the job. @throws DataError that names
   * the set
   * @param command the program that reads them
   */
  async resolve(
    asked: readonly RequestedData[],
    command: readonly string[] = [],
    signal?: AbortSignal
  ): Promise<JobData[]> {
    const { library } = this.#options
    const twice = asked.find(({ name }, at) => asked.findIndex((each) => each.name === name) !== at)
    if (twice !== undefined)
      throw new DataError(
        DataErrorCode.name,
        `the dataset ${twice.name} is given twice: use a different name for each dataset`
      )
    const sets: JobData[] = []
    for (const each of asked) {
      const { name, path, from } = each
      checkName(name)
      if (each.isPending === true) continue
      const found =
        from === undefined
          ? ((await this.#findStored(each, signal)) ?? (await this.#find(each, path ?? library.path(name), command)))
          : await this.#findResult(each, from)
      const { root, sealed, holding, hub, keptBy, endpoint } = found
      const manifest: Blob = { sha256: sealed.digest, sizeBytes: sealed.bytes.length }
      this.#open.set(keyOf(root, manifest.sha256), Promise.resolve(holding))
      await this.#pruning
      await library.save({ root, sealed })
      sets.push({ name, root, manifest, sizeBytes: sealed.sizeBytes, ...given({ hub, keptBy, endpoint }) })
    }
    return sets
  }

  /** Lists a bucket or URL. Undefined for other sets. */
  async #findStored(
    { name, path: url = '', endpoint, listing }: RequestedData,
    signal?: AbortSignal
  ): Promise<FoundSet | undefined> {
    const { buckets } = this.#options
    if (!isUrl(url) || buckets === undefined) return undefined
    const location = buckets.locate({ url, endpoint })
    const pinned = listing === undefined ? undefined : await buckets.pinned.get(listing)
    const sealed = pinned ?? (await buckets.list(location, signal))
    const what = `dataset ${name} (${shownUrl(url)})`
    if ((listing ?? sealed.digest) !== sealed.digest)
      throw new DataError(DataErrorCode.changed, `${what} changed after this run began: run the command again`)
    try {
      checkPaths(sealed)
    } catch (cause) {
      throw new DataError(DataErrorCode.unreadable, `${what}: ${(cause as Error).message}; rename that object`, {
        cause
      })
    }
    return { root: url, sealed, holding: await buckets.holding(location, sealed), endpoint: location.endpoint }
  }

  /** Hashes the files at a path, or asks the hub for the list of a model's files. */
  async #find(asked: RequestedData, path: string, command: readonly string[] = []): Promise<FoundSet> {
    const { library, models, pinnedSets } = this.#options
    const { name, listing, isResult } = asked
    const asking = { command, hub: asked.hub }
    if (isHubAddress(path) && models !== undefined) {
      // The files of a commit never change. So another replica of a service starts even while the hub is away.
      const known = await library.listAt(path)
      const { address, manifest } =
        known === undefined ? await models.list(path, asking) : { address: path, manifest: known }
      const hub = models.hubOf(asking.hub)
      return { root: address, sealed: manifest, holding: this.#listed(manifest, hub), hub }
    }
    const pinned = listing === undefined ? undefined : pinnedSets?.open(path, listing, isResult)
    const set = await ofDataset(name, pinned ?? library.hash(path, isResult))
    return { root: path, sealed: set.sealed, holding: this.#watch(set) }
  }

  /** Asks the provider that keeps the result of a job for the list of its files. If that is gone, the copy on this disk counts. */
  async #findResult({ name, path, kept, listing }: RequestedData, job: JobId): Promise<FoundSet> {
    const { keptSource } = this.#options
    let gone: unknown
    if (kept !== undefined && keptSource !== undefined) {
      const { peer, addrs, manifest } = kept
      const source = keptSource(peer)
      try {
        const sealed = await fetchManifest(manifest.sha256, [source], AbortSignal.timeout(ASK_MS))
        return { root: jobAddress(job), sealed, holding: new ListedSet(sealed, source), keptBy: [{ peer, addrs }] }
      } catch (error) {
        source.close?.()
        gone = error
      }
    }
    if (path === undefined) throw new ResultGoneError(name, job, { cause: gone })
    return await this.#find({ name, listing, isResult: true }, path).catch((error: unknown) => {
      if (!(error instanceof DataError) || error.code !== DataErrorCode.empty) throw error
      const message = `dataset ${name}: the job ${job} produced no files: write files that later jobs need to $SWARM_OUTPUT`
      throw new DataError(error.code, message, { cause: error })
    })
  }

  /** A job's data set for its members; undefined if the job has none with this digest. @throws BlobError changed */
  async holding(job: JobId, digest: Digest): Promise<Holding | undefined> {
    const found = this.#options.dataOf(job)?.find(({ manifest }) => manifest.sha256 === digest)
    if (found === undefined) return undefined
    const key = keyOf(found.root, digest)
    const opened = this.#open.get(key) ?? this.#reopen(found)
    this.#open.set(key, opened)
    opened.catch(() => this.#open.delete(key))
    return await opened
  }

  /** Forgets the sets that none of these jobs needs. What cannot be deleted now is deleted at the next call. */
  retain(jobs: readonly JobId[]): void {
    const { dataOf, library } = this.#options
    const needed = new Set(
      jobs.flatMap((job) => (dataOf(job) ?? []).map((data) => keyOf(data.root, data.manifest.sha256)))
    )
    // An open set may belong to a job that is being submitted, so it stays until the next call.
    const open = [...this.#open.keys()]
    for (const key of open) if (!needed.has(key)) this.#open.delete(key)
    this.#pruning = library.prune(new Set([...needed, ...open])).catch(() => {})
  }

  /**
   * Opens a set after a restart. For jobs of older versions no list of files was stored: their folder must be
   * unchanged.
   */
  async #reopen({ name, root, manifest, hub, endpoint, keptBy = [] }: JobData): Promise<Holding> {
    const { library, keptSource, buckets } = this.#options
    try {
      const [holder] = keptBy
      const isElsewhere = holder !== undefined || isHubAddress(root) || isUrl(root)
      const listed = isElsewhere ? await library.list(root, manifest.sha256) : undefined
      if (listed?.store !== undefined && isUrl(root) && buckets !== undefined)
        return await buckets.holding({ url: root, endpoint }, listed)
      if (listed !== undefined)
        return holder === undefined ? this.#listed(listed, hub) : new ListedSet(listed, keptSource?.(holder.peer))
      const set = (await library.saved(root, manifest.sha256)) ?? (await library.hash(root))
      if (set.sealed.digest === manifest.sha256) return this.#watch(set)
    } catch (cause) {
      throw changed(name, root, (cause as Error).message, cause)
    }
    throw changed(name, root, 'its list of files is different')
  }

  #listed(manifest: Manifest, hub: string | undefined): ListedSet {
    return new ListedSet(manifest, this.#options.models?.passedOn(manifest, hub))
  }

  #watch(set: InPlaceSet): InPlaceSet {
    set.onChanged = (file) => this.#options.onChanged?.(file)
    return set
  }
}

function changed(name: string, root: string, how: string, cause?: unknown): BlobError {
  return new BlobError(
    BlobErrorCode.changed,
    `dataset ${name} (${root}) changed since its job was submitted: ${how}; run again`,
    { cause }
  )
}
