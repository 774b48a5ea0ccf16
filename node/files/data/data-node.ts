/** The dataset part of the node's API: `swarm data add|list|remove`. */
import type * as z from 'zod'
import type { BlobCache } from '../blob/cache.ts'
import type { Digest, JobId } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import type { KnownModel } from '../models/known-model.ts'
import type { ModelRequestContext, Models } from '../models/models.ts'
import { isLocalDataPath } from './address.ts'
import type { DataLibrary, NamedData } from './library.ts'
import type { RequestedData } from './own-sets.ts'
import { withDatasetName } from './errors.ts'
import type { PinnedSets } from './pinned-sets.ts'
import type { DatasetCopies } from './dataset-copies.ts'
import type { ResultPins } from './result-pins.ts'
import { leftOutOfSet } from './scan.ts'
import type { Buckets } from '../buckets/buckets.ts'
import type { BucketLogin, Location } from '../buckets/logins.ts'
import { omitUndefined } from '../../core/given.ts'
import type { CacheSchema, DataSchema } from './schema.ts'

/** A named dataset of this node. */
export type DataView = z.infer<typeof DataSchema>

/** The size of the cache that holds datasets for other nodes' jobs. */
export type CacheView = z.infer<typeof CacheSchema>

/** What logins are stored under: `s3://` URLs, the URLs of hubs, and `HOST/REPOSITORY` for images. */
export type LoginNames = Record<'urls' | 'hubs' | 'repositories', readonly string[]>

/** Part of `SwarmNode`. All methods reject with `DataError`. */
export interface DataNode {
  list(): Promise<{ sets: DataView[]; cache: CacheView }>
  /** Gives a file or folder a name and hashes it. */
  add(name: string, path: string, only?: string): Promise<DataView>
  /**
   * Removes the name and its `--only` rule, which restricts the providers that may receive the dataset. The files are
   * not deleted.
   */
  remove(name: string): Promise<void>
  /**
   * Pins the files of a local dataset, and returns their manifest digest (`listing`). If the dataset already has one,
   * checks that those files are unchanged or were copied.
   */
  pinFiles(set: RequestedData): Promise<Digest>
  /** Copies a pinned dataset into `dir` if it is small, and returns its `copy`. */
  copyFiles(set: RequestedData & { listing: Digest }, dir: string): Promise<string | undefined>
  readonly resultPins: Pick<ResultPins, 'reserve' | 'reserved' | 'once'>
  /**
   * One message for each credential file that is excluded from these datasets.
   * @param areSubmitted whether a job has just got them, which saves listing them again
   */
  leftOut(sets: readonly RequestedData[], areSubmitted?: boolean): Promise<string[]>
  /** Resolves a model address to its current commit. Rejects with `ModelError`. */
  pin(address: string, requestContext: ModelRequestContext): Promise<string>
  /** The commit that a branch or tag names now. Undefined if the hub does not say. */
  commitOf(repository: string, revision: string): Promise<string | undefined>
  /** A model's config and file sizes. Undefined if the hub does not provide them. */
  describe(address: string, hub?: string): Promise<KnownModel | undefined>
  /** Sets the token with which this node's jobs read models from a hub. @throws ModelError */
  useToken(token: string, hub?: string): void
  /** Sets the login with which this node's jobs pull a container image. @throws ImageError */
  useLogin(image: string, login: string): void
  /** Sets the login with which this node's jobs access these `s3://` URLs. */
  useBucketLogin(urls: readonly string[], login: BucketLogin): void
  /** The logins that commands have passed to this node. */
  logins(): Omit<LoginNames, 'urls'> & { buckets: ReadonlyArray<BucketLogin & Location> }
  /** Deletes all other logins. */
  retainLogins(kept: readonly LoginNames[]): void
  /** Pins a URL's file listing, and by default its current endpoint. Rejects with `BucketError`. */
  pinUrl(url: string, endpoint?: string): Promise<Pick<RequestedData, 'endpoint' | 'listing'>>
}

interface ImageLogins extends Pick<DataNode, 'useLogin'> {
  logins: { loginRepositories: () => string[]; deleteLogin: (repository: string) => void }
}

interface PinningParts {
  pinnedSets: PinnedSets
  datasetCopies: DatasetCopies
  resultPins: ResultPins
  /** Whether a later job's result has replaced this job's download. */
  isOverwritten: (job: JobId) => Promise<boolean>
}

export function createDataNode(
  library: DataLibrary,
  clock: Clock,
  cache: BlobCache,
  models: Pick<Models, 'commitOf' | 'list' | 'describe' | 'useToken' | 'tokens'>,
  images: ImageLogins,
  buckets: Buckets,
  { pinnedSets, datasetCopies, resultPins, isOverwritten }: PinningParts
): DataNode {
  return {
    list: async () => ({
      sets: await Promise.all(library.names().map(async (dataset) => await viewOf(library, dataset))),
      cache: { usedBytes: cache.usedBytes, maxBytes: cache.maxBytes }
    }),
    add: async (name, path, only) => await viewOf(library, await library.add(name, path, clock.wallMs(), only)),
    remove: async (name) => await library.remove(name),
    async pinFiles({ name, path = library.path(name), listing, copy, isResult, except }) {
      if (listing === undefined) return await withDatasetName(name, pinnedSets.pin(path, isResult, except))
      if ((await datasetCopies.open(copy)) === undefined)
        await withDatasetName(name, pinnedSets.open(path, listing, isResult, except))
      return listing
    },
    async copyFiles({ name, path = library.path(name), listing, from }, dir) {
      const set = await pinnedSets.openUnchecked(path, listing)
      if (set === undefined || (from !== undefined && (await isOverwritten(from)))) return undefined
      return await withDatasetName(name, datasetCopies.add(set, dir))
    },
    resultPins,
    leftOut: async (sets, areSubmitted = false) => await exclusionNotes(library, sets, areSubmitted),
    pin: async (address, requestContext) => (await models.list(address, requestContext)).address,
    commitOf: async (repository, revision) => await models.commitOf(repository, revision),
    describe: async (address, hub) => await models.describe(address, undefined, hub),
    useBucketLogin: (urls, login) => buckets.logins.set(urls, login),
    logins: () => ({
      buckets: buckets.logins.all,
      hubs: models.tokens.servers(),
      repositories: images.logins.loginRepositories()
    }),
    retainLogins(kept) {
      const others = (kind: keyof LoginNames, stored: string[]): string[] =>
        stored.filter((name) => !kept.some((names) => names[kind].includes(name)))
      buckets.logins.retain(kept.flatMap(({ urls }) => urls))
      for (const hub of others('hubs', models.tokens.servers())) models.tokens.delete(hub)
      for (const name of others('repositories', images.logins.loginRepositories())) images.logins.deleteLogin(name)
    },
    async pinUrl(url, endpoint) {
      const location = buckets.locate({ url, endpoint })
      const listing = await buckets.pinned.add(await buckets.list(location))
      return { ...omitUndefined({ endpoint: location.endpoint }), listing }
    },
    useToken: (token, hub) => models.useToken(token, hub),
    useLogin: (image, login) => images.useLogin(image, login)
  }
}

async function exclusionNotes(
  library: DataLibrary,
  data: readonly RequestedData[],
  areSubmitted: boolean
): Promise<string[]> {
  const notes: string[] = []
  for (const { name, except, path = library.names().find((dataset) => dataset.name === name)?.path } of data) {
    if (path === undefined || !isLocalDataPath(path)) continue
    const known = areSubmitted && except === undefined ? library.leftOutOf(path) : undefined
    for (const note of known ?? (await leftOutOfSet(path, except)))
      notes.push(`of the dataset ${name} (${path}): ${note}`)
  }
  return notes
}

async function viewOf(library: DataLibrary, dataset: NamedData): Promise<DataView> {
  try {
    const { sizeBytes, files, unread } = await library.inspect(dataset.path)
    const problem = unread === 0 ? '' : `${unread} of ${files} files changed; the next run reads them again`
    return { ...dataset, sizeBytes, files, state: unread === 0 ? 'ready' : 'changed', problem }
  } catch (error) {
    return { ...dataset, sizeBytes: 0, files: 0, state: 'missing', problem: (error as Error).message }
  }
}
