/** What the node's API offers for data sets: `swarm data add|list|remove`. */
import type * as z from 'zod'
import type { BlobCache } from '../blob/cache.ts'
import type { Digest } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import type { KnownModel } from '../models/known-model.ts'
import type { Asking, Models } from '../models/models.ts'
import { isPlace } from './address.ts'
import type { DataLibrary, NamedData } from './library.ts'
import type { RequestedData } from './own-sets.ts'
import { ofDataset } from './errors.ts'
import type { PinnedSets } from './pinned-sets.ts'
import { isMounted } from './mounted.ts'
import { leftOutOfSet } from './scan.ts'
import type { Buckets } from '../buckets/buckets.ts'
import type { BucketLogin } from '../buckets/logins.ts'
import { given } from '../../core/given.ts'
import type { CacheSchema, DataSchema } from './schema.ts'

/** A named dataset of this node. */
export type DataView = z.infer<typeof DataSchema>

/** Size of the cache with the data sets of other nodes' jobs. */
export type CacheView = z.infer<typeof CacheSchema>

/** Part of `SwarmNode`. All methods reject with `DataError`. */
export interface DataNode {
  list(): Promise<{ sets: DataView[]; cache: CacheView }>
  /** Gives a file or folder a name and hashes it. */
  add(name: string, path: string, only?: string): Promise<DataView>
  /** Forgets the name and its rule. The files stay. */
  remove(name: string): Promise<void>
  /**
   * Pins the files of a local dataset, and returns its `listing`. If it has one, checks that those files are unchanged.
   */
  pinFiles(set: RequestedData): Promise<Digest>
  /** One sentence for each credential file that is left out of these data sets. */
  leftOut(sets: readonly RequestedData[], command?: readonly string[]): Promise<string[]>
  /** The address of a model with the commit that it means now. Rejects with `ModelError`. */
  pin(address: string, asking: Asking): Promise<string>
  /** A model's config and file sizes. Undefined if the hub does not give them. */
  describe(address: string, hub?: string): Promise<KnownModel | undefined>
  /** From now on, jobs of this node read models of a hub with this token. @throws ModelError */
  useToken(token: string, hub?: string): void
  /** From now on, jobs of this node read a container image with this login. @throws ImageError */
  useLogin(image: string, login: string): void
  /** From now on, jobs of this node reach these `s3://` URLs with this login. */
  useBucketLogin(urls: readonly string[], login: BucketLogin): void
  forgetBucketLogins(): void
  /** The server and the listing that a URL means now. Rejects with `BucketError`. */
  pinUrl(url: string): Promise<Pick<RequestedData, 'endpoint' | 'listing'>>
}

export function createDataNode(
  library: DataLibrary,
  clock: Clock,
  cache: BlobCache,
  models: Pick<Models, 'list' | 'describe' | 'useToken'>,
  images: Pick<DataNode, 'useLogin'>,
  buckets: Buckets,
  pinnedSets: PinnedSets
): DataNode {
  return {
    list: async () => ({
      sets: await Promise.all(library.names().map(async (named) => await viewOf(library, named))),
      cache: { usedBytes: cache.usedBytes, maxBytes: cache.maxBytes }
    }),
    add: async (name, path, only) => await viewOf(library, await library.add(name, path, clock.wallMs(), only)),
    remove: async (name) => await library.remove(name),
    async pinFiles({ name, path = library.path(name), listing, isResult }) {
      if (listing === undefined) return await ofDataset(name, pinnedSets.pin(path, isResult))
      await ofDataset(name, pinnedSets.open(path, listing, isResult))
      return listing
    },
    leftOut: async (sets, command = []) => await leftOutOf(library, sets, command),
    pin: async (address, asking) => (await models.list(address, asking)).address,
    describe: async (address, hub) => await models.describe(address, undefined, hub),
    useBucketLogin: (urls, login) => buckets.logins.set(urls, login),
    forgetBucketLogins: () => buckets.logins.clear(),
    async pinUrl(url) {
      const location = buckets.locate({ url })
      const manifest = await buckets.list(location)
      await buckets.pinned.add(manifest)
      return { ...given({ endpoint: location.endpoint }), listing: manifest.digest }
    },
    useToken: (token, hub) => models.useToken(token, hub),
    useLogin: (image, login) => images.useLogin(image, login)
  }
}

async function leftOutOf(
  library: DataLibrary,
  data: readonly RequestedData[],
  command: readonly string[]
): Promise<string[]> {
  const notes: string[] = []
  for (const { name, path = library.names().find((named) => named.name === name)?.path } of data)
    if (path !== undefined && isPlace(path))
      for (const note of await leftOutOfSet(path, isMounted(name, command)))
        notes.push(`of the dataset ${name} (${path}): ${note}`)
  return notes
}

async function viewOf(library: DataLibrary, named: NamedData): Promise<DataView> {
  try {
    const { sizeBytes, files, unread } = await library.inspect(named.path)
    const problem = unread === 0 ? '' : `${unread} of ${files} files changed; the next run reads them again`
    return { ...named, sizeBytes, files, state: unread === 0 ? 'ready' : 'changed', problem }
  } catch (error) {
    return { ...named, sizeBytes: 0, files: 0, state: 'missing', problem: (error as Error).message }
  }
}
