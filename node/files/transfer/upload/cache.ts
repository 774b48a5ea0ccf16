/**
 * A provider's cache of archives, used as bases for incremental uploads. An archive is used only for the requester that
 * sent it. Each file is named `REQUESTER.SKETCH.SIZE`, where the sketch is the archive's MinHash. It contains the
 * archive followed by its listing (the checksums of its chunks). The content is not trusted, so it needs no fsync.
 * Trees (unpacked working directories) are cached too, in the space that the archives leave.
 */
import { appendFile, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import type { Blob, PeerId } from '../../../../protocol/messages/messages.ts'
import { closestArchive, type HeldArchive, isSketch } from '../../../../protocol/messages/held-archives.ts'
import { usableBytes } from '../../../core/disk/disk-space.ts'
import { unlessMissing } from '../../../core/disk/missing.ts'
import { Queue } from '../../../core/queues.ts'
import { removeFolder } from '../../../machine/privileged/host/remove-folder.ts'
import type { UploadRequest } from '../wire.ts'
import { type Channel, type ReceivedDelta, receiveDifference } from './difference.ts'
import { MAX_LISTING_BYTES } from './listing.ts'
import { type TreeRequest, type TreePatchRequest, type Tree, TreeCache, type TreeUnpackRequest } from './trees.ts'

const TTL_MS = 7 * 86_400_000
const MAX_PER_REQUESTER = 8
const MAX_ARCHIVES = 256

export interface UploadCacheOptions {
  dir: string
  /** The directory where large trees await deletion. */
  trash: string
  maxBytes: number
  client: {
    upload: <T>(
      requester: PeerId,
      request: UploadRequest,
      signal: AbortSignal,
      receive: (channel: Channel) => Promise<T>
    ) => Promise<T | undefined>
  }
  now: () => number
  onChange: (archives: HeldArchive[]) => void
}

export interface Upload extends Pick<UploadRequest, 'job' | 'attempt'> {
  requester: PeerId
  archive: Blob
  /** The archive's MinHash, used to find a similar cached archive. */
  sketch: string
}

export interface ReceivedUpload extends ReceivedDelta {
  /** Moves the file into the cache. Call it once the file is verified and unpacked. */
  keep: () => Promise<void>
}

export class UploadCache {
  readonly #options: UploadCacheOptions
  readonly #queue = new Queue()
  readonly #trees: TreeCache
  /** Newest first. */
  #archives: HeldArchive[] = []

  constructor(options: UploadCacheOptions) {
    this.#options = options
    this.#trees = new TreeCache(options.dir, options.trash)
  }

  /**
   * Rebuilds as much of an archive as possible from a cached base. Returns undefined if the archive should not be
   * cached here.
   */
  async receive(upload: Upload, file: string, signal: AbortSignal): Promise<ReceivedUpload | undefined> {
    const { client, dir } = this.#options
    const { requester, job, attempt, archive, sketch } = upload
    const { sha256, sizeBytes } = archive
    if (!isSketch(sketch) || !this.hasRoomFor(archive)) return undefined
    // Fall back to the newest archive: sketches may not match after a large file was removed.
    const newest = this.#archives.find((one) => one.requester === requester)
    const base = closestArchive(this.#archives, requester, sketch) ?? newest
    await using handle = base && (await open(this.#fileOf(base)).catch(() => undefined))
    const start = base?.sizeBytes ?? 0
    const listingStream = handle?.createReadStream({ start, end: start + MAX_LISTING_BYTES, autoClose: false })
    const listing = listingStream && (await buffer(listingStream))
    const received = await client.upload(
      requester,
      { kind: 'upload', job, attempt, sha256 },
      signal,
      async (channel) => await receiveDifference(channel, archive, handle && listing && { handle, listing }, file)
    )
    if (received === undefined) {
      await this.forget(requester)
      return undefined
    }
    const keep = async (): Promise<void> =>
      await this.#updateAndEvict(async () => {
        await appendFile(file, received.listing)
        await mkdir(dir, { recursive: true, mode: 0o700 })
        const isSuperseded = base !== undefined && received.reusedBytes > base.sizeBytes / 2
        if (isSuperseded) await rm(this.#fileOf(base), { force: true })
        await rename(file, this.#fileOf({ requester, sketch, sizeBytes }))
      })
    return { ...received, keep }
  }

  hasRoomFor({ sizeBytes }: Blob): boolean {
    return sizeBytes <= this.#options.maxBytes
  }

  /** Unpacks only what differs from an earlier job. Returns the function that caches the directory after the job. */
  async unpack(unpacking: TreeUnpackRequest): Promise<() => Promise<void>> {
    return this.#releaseCallback(unpacking, await this.#trees.unpack(unpacking))
  }

  /**
   * Like `unpack`, but fetches only the groups of archive entries that a cached tree lacks. Undefined if the whole
   * archive is needed.
   */
  async patch(
    params: Omit<TreePatchRequest, 'exchange'> & Pick<Upload, 'job' | 'attempt'>
  ): Promise<(() => Promise<void>) | undefined> {
    const { client, now } = this.#options
    const { requester, job, attempt, archive, signal } = params
    const request = { kind: 'patch', job, attempt, sha256: archive.sha256 } as const
    const patching: TreePatchRequest = {
      ...params,
      exchange: async (receive) => await client.upload(requester, request, signal, receive)
    }
    const tree = await this.#trees.patch(patching, now())
    return tree && this.#releaseCallback(patching, tree)
  }

  #releaseCallback(job: TreeRequest, tree: Tree): () => Promise<void> {
    return async () =>
      await this.#updateAndEvict(async () => await this.#trees.giveBack(job, tree, this.#options.now()))
  }

  /** Deletes all archives and trees of a requester, because one job's files are also in those of later jobs. */
  async forget(requester: PeerId): Promise<void> {
    await this.#updateAndEvict(async () => {
      await this.#trees.forget(requester)
      for (const name of await this.#names())
        if (name.startsWith(`${requester}.`)) await rm(join(this.#options.dir, name), { force: true })
    })
  }

  /** Rescans the cache, and evicts entries that are too old or exceed the limits. */
  async sweep(): Promise<void> {
    await this.#updateAndEvict(async () => {})
  }

  async #updateAndEvict(change: () => Promise<void>): Promise<void> {
    await this.#queue.run(async () => {
      await change()
      const previous = this.#archives
      this.#archives = await this.#evict()
      if (previous.length + this.#archives.length > 0) this.#options.onChange(this.#archives)
    })
  }

  async #evict(): Promise<HeldArchive[]> {
    const { dir, trash, maxBytes, now } = this.#options
    const names = await this.#names()
    if (names.length === 0 && this.#trees.diskBytes === 0) return []
    const files = await Promise.all(names.map(async (name) => ({ name, info: await stat(join(dir, name)) })))
    const usedBytes = files.reduce((sum, { info }) => sum + info.size, this.#trees.diskBytes)
    const freeBytes = await usableBytes(dir)
    // Running jobs have priority for disk space.
    let remainingBytes = freeBytes === 0 ? 0 : Math.min(maxBytes, (usedBytes + freeBytes) / 2)
    const retainedArchives: HeldArchive[] = []
    for (const { name, info } of files.sort((a, b) => b.info.mtimeMs - a.info.mtimeMs)) {
      const [requester = '', sketch = '', size = ''] = name.split('.')
      const sameRequester = retainedArchives.filter((one) => one.requester === requester)
      const fits =
        info.size <= remainingBytes &&
        sameRequester.length < MAX_PER_REQUESTER &&
        retainedArchives.length < MAX_ARCHIVES
      if (fits && isSketch(sketch) && Number(size) < info.size && info.mtimeMs > now() - TTL_MS) {
        retainedArchives.push({ requester, sketch, sizeBytes: Number(size) })
        remainingBytes -= info.size
      } else await removeFolder(join(dir, name), trash)
    }
    await this.#trees.evict(remainingBytes, now() - TTL_MS)
    return retainedArchives
  }

  async #names(): Promise<string[]> {
    const { dir } = this.#options
    const trees = this.#trees.folders
    return ((await readdir(dir).catch(unlessMissing)) ?? []).filter((name) => !trees.includes(join(dir, name)))
  }

  #fileOf({ requester, sketch, sizeBytes }: HeldArchive): string {
    return join(this.#options.dir, `${requester}.${sketch}.${sizeBytes}`)
  }
}
