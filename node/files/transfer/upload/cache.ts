/**
 * The archives that a provider keeps as bases for later uploads. Each serves only the requester that sent it. A file is
 * named `REQUESTER.SKETCH.SIZE`, and has the archive and then its listing. Nothing in it is trusted, so nothing is synced.
 * Unpacked trees get the space that the archives leave.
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
import { type Channel, type Received, receiveDifference } from './difference.ts'
import { MAX_LISTING_BYTES } from './listing.ts'
import { type Filling, type Patching, type Tree, TreeCache, type Unpacking } from './trees.ts'

const KEEP_MS = 7 * 86_400_000
const MAX_PER_REQUESTER = 8
const MAX_ARCHIVES = 256

export interface UploadCacheOptions {
  dir: string
  /** Where large trees wait for their deletion. */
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
  sketch: string
}

export interface ReceivedUpload extends Received {
  /** Moves the file into the cache. Call it once the file is verified and unpacked. */
  keep: () => Promise<void>
}

export class UploadCache {
  readonly #options: UploadCacheOptions
  readonly #queue = new Queue()
  readonly #trees: TreeCache
  /** The newest first. */
  #archives: HeldArchive[] = []

  constructor(options: UploadCacheOptions) {
    this.#options = options
    this.#trees = new TreeCache(options.dir, options.trash)
  }

  /** Rebuilds as much of an archive as it can. Undefined if the archive is not to be kept here. */
  async receive(upload: Upload, file: string, signal: AbortSignal): Promise<ReceivedUpload | undefined> {
    const { client, dir } = this.#options
    const { requester, job, attempt, archive, sketch } = upload
    const { sha256, sizeBytes } = archive
    if (!isSketch(sketch) || !this.hasRoomFor(archive)) return undefined
    // Sketches miss what is left after a large file was removed.
    const newest = this.#archives.find((one) => one.requester === requester)
    const base = closestArchive(this.#archives, requester, sketch) ?? newest
    await using handle = base && (await open(this.#fileOf(base)).catch(() => undefined))
    const start = base?.sizeBytes ?? 0
    const known = handle?.createReadStream({ start, end: start + MAX_LISTING_BYTES, autoClose: false })
    const listing = known && (await buffer(known))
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
      await this.#change(async () => {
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
  async unpack(unpacking: Unpacking): Promise<() => Promise<void>> {
    return this.#giveBackOf(unpacking, await this.#trees.unpack(unpacking))
  }

  /** Like `unpack`, but fetches only the groups that a cached tree lacks. Undefined if the whole archive is needed. */
  async patch(
    asked: Omit<Patching, 'exchange'> & Pick<Upload, 'job' | 'attempt'>
  ): Promise<(() => Promise<void>) | undefined> {
    const { client, now } = this.#options
    const { requester, job, attempt, archive, signal } = asked
    const request = { kind: 'patch', job, attempt, sha256: archive.sha256 } as const
    const patching: Patching = {
      ...asked,
      exchange: async (receive) => await client.upload(requester, request, signal, receive)
    }
    const tree = await this.#trees.patch(patching, now())
    return tree && this.#giveBackOf(patching, tree)
  }

  #giveBackOf(job: Filling, tree: Tree): () => Promise<void> {
    return async () => await this.#change(async () => await this.#trees.giveBack(job, tree, this.#options.now()))
  }

  /** Deletes all archives and trees of a requester: the files of one job are also in those of her later jobs. */
  async forget(requester: PeerId): Promise<void> {
    await this.#change(async () => {
      await this.#trees.forget(requester)
      for (const name of await this.#names())
        if (name.startsWith(`${requester}.`)) await rm(join(this.#options.dir, name), { force: true })
    })
  }

  /** Reads what is there, and deletes what is too old or too much. */
  async sweep(): Promise<void> {
    await this.#change(async () => {})
  }

  async #change(change: () => Promise<void>): Promise<void> {
    await this.#queue.run(async () => {
      await change()
      const before = this.#archives
      this.#archives = await this.#evict()
      if (before.length + this.#archives.length > 0) this.#options.onChange(this.#archives)
    })
  }

  async #evict(): Promise<HeldArchive[]> {
    const { dir, trash, maxBytes, now } = this.#options
    const names = await this.#names()
    if (names.length === 0 && this.#trees.diskBytes === 0) return []
    const files = await Promise.all(names.map(async (name) => ({ name, info: await stat(join(dir, name)) })))
    const usedBytes = files.reduce((sum, { info }) => sum + info.size, this.#trees.diskBytes)
    const freeBytes = await usableBytes(dir)
    // Jobs need the disk more.
    let room = freeBytes === 0 ? 0 : Math.min(maxBytes, (usedBytes + freeBytes) / 2)
    const kept: HeldArchive[] = []
    for (const { name, info } of files.sort((a, b) => b.info.mtimeMs - a.info.mtimeMs)) {
      const [requester = '', sketch = '', size = ''] = name.split('.')
      const own = kept.filter((one) => one.requester === requester)
      const fits = info.size <= room && own.length < MAX_PER_REQUESTER && kept.length < MAX_ARCHIVES
      if (fits && isSketch(sketch) && Number(size) < info.size && info.mtimeMs > now() - KEEP_MS) {
        kept.push({ requester, sketch, sizeBytes: Number(size) })
        room -= info.size
      } else await removeFolder(join(dir, name), trash)
    }
    await this.#trees.evict(room, now() - KEEP_MS)
    return kept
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
