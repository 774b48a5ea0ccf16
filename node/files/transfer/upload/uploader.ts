/**
 * The requester's side of incremental uploads. A provider that has an earlier archive gets a delta, based on a listing
 * of chunk checksums (`difference.ts`). One that has an unpacked directory gets a patch, based on a list of the
 * archive's entry groups (`patch.ts`).
 */
import { hash } from 'node:crypto'
import { open, rm } from 'node:fs/promises'
import type { Sign } from '../../../../protocol/messages/envelope.ts'
import type { Blob, Digest, JobId, PeerId } from '../../../../protocol/messages/messages.ts'
import { openRanges } from '../../../core/disk/ranges.ts'
import type { Metrics } from '../../../core/events/metrics.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import { ArchiveError } from '../../archive/errors.ts'
import { PackCache } from '../../archive/pack-cache.ts'
import { assemble, openPatched, type PatchFiles } from '../../archive/patch/patch-file.ts'
import type { Access } from '../access.ts'
import { archiveOwner, type BlobStore } from '../blobs.ts'
import type { JobFiles } from '../job-files.ts'
import { TransferError, TransferErrorCode } from '../errors.ts'
import { sendLine, type StreamReader, type UploadRequest } from '../wire.ts'
import { withChannel } from './channel.ts'
import { type Channel, sendDifference, type Sender } from './difference.ts'
import { listingOf, sketchOf } from './listing.ts'
import { sendPatch } from './patch.ts'

/** A smaller archive is faster to send in full than the round trips that a delta needs. */
const MIN_BYTES = 32 * 1024
const MAX_LISTINGS = 8

export interface UploaderOptions {
  blobs: Pick<BlobStore, 'dir' | 'path' | 'sizeOf' | 'obtain' | 'release'>
  files: Pick<JobFiles, 'get'>
  clock: { wallMs: () => number }
  access: Pick<Access, 'mayFetchWork'>
  /** Whether a provider may keep this node's code between jobs. */
  mayKeep: (provider: PeerId) => boolean
  sign: Sign
  metrics: Metrics
}

export class Uploader {
  readonly packCache: PackCache
  readonly #options: UploaderOptions
  readonly #listings = new RecentMap<Digest, Buffer>(MAX_LISTINGS)
  /** Without its group list, as after a restart, an archive is sent as a delta or in full. */
  readonly #groupLists = new RecentMap<Digest, Buffer>(MAX_LISTINGS)

  constructor(options: UploaderOptions) {
    this.#options = options
    this.packCache = new PackCache(Date.now, options.blobs.dir)
  }

  /** Lets providers request a patch for this archive. Returns the value of `Award.groupList`. */
  offerPatch({ sha256 }: Blob, groupList: Buffer): Digest {
    this.#groupLists.set(sha256, groupList)
    return hash('sha256', groupList)
  }

  /** Assembles the job's full archive in the blob store, if only its base and patch are stored. */
  async assemble(job: JobId, sha256: Digest): Promise<void> {
    const { blobs, files, clock } = this.#options
    const archive = files.get(job)?.archive
    const parts = this.#partsOf(job)
    if (archive?.sha256 !== sha256 || parts === undefined) return
    await blobs.obtain(archive, archiveOwner(job), clock.wallMs(), async (file) => {
      try {
        await assemble(parts, archive, file)
      } catch (error) {
        // Clear the cache of packed archives, so that the next job does not use a damaged base.
        if (error instanceof ArchiveError) this.packCache.stop()
        await rm(file, { force: true })
        throw error
      }
    })
    // The job may have ended meanwhile.
    if (this.#partsOf(job) === undefined) await blobs.release(sha256, archiveOwner(job))
  }

  /**
   * The MinHash of an archive in the store, with which providers find a similar cached archive. It is the value of
   * `Requirements.archiveSketch`.
   */
  async sketch({ sha256, sizeBytes }: Blob): Promise<string | undefined> {
    const listing = sizeBytes < MIN_BYTES ? undefined : await this.#listing(sha256)
    // The signature serves as a secret key: Ed25519 signatures are deterministic, and this one is never sent.
    return listing && sketchOf(listing, this.#options.sign(Buffer.from('swarm/archive-sketch/1')))
  }

  async serve(reader: StreamReader, request: UploadRequest, from: PeerId, signal: AbortSignal): Promise<void> {
    const { access, mayKeep, metrics } = this.#options
    const { job, attempt, sha256 } = request
    if (!access.mayFetchWork(from, job, attempt, sha256))
      throw new TransferError(TransferErrorCode.refused, `the archive of ${job}/${attempt} is not for this peer`)
    const sender = mayKeep(from) ? await this.senderOf(request) : undefined
    await sendLine(reader.stream, { ok: true, sizeBytes: sender?.sizeBytes ?? 0 })
    await withChannel(
      reader,
      signal,
      (direction, bytes) => metrics.transferredBytes.inc({ kind: 'work', direction }, bytes),
      async (channel) => await sender?.send(channel)
    )
  }

  /** Returns undefined if the archive cannot be sent as the requested delta or patch. */
  async senderOf({ kind, job, sha256 }: UploadRequest): Promise<Sender | undefined> {
    if (kind === 'upload') await this.assemble(job, sha256)
    const list = kind === 'upload' ? await this.#listing(sha256) : this.#groupLists.get(sha256)
    if (list === undefined) return undefined
    const file = this.#options.blobs.path(sha256)
    const parts = this.#partsOf(job)
    const asDifference = async (channel: Channel): Promise<void> => {
      await using handle = await open(file)
      await sendDifference(channel, { handle, listing: list })
    }
    const asPatch = async (channel: Channel): Promise<void> => {
      await using archive = await (parts === undefined ? openRanges(file) : openPatched(parts))
      await sendPatch(channel, list, archive)
    }
    return { sizeBytes: list.length, send: kind === 'upload' ? asDifference : asPatch }
  }

  /** Returns undefined if the job's archive was stored in full, or is deleted. */
  #partsOf(job: JobId): PatchFiles | undefined {
    const { blobs, files } = this.#options
    const parts = files.get(job)?.archiveParts
    if (parts === undefined || blobs.sizeOf(parts.patch, archiveOwner(job)) === undefined) return undefined
    return { base: blobs.path(parts.base), patch: blobs.path(parts.patch) }
  }

  stop(): void {
    this.packCache.stop()
  }

  async #listing(sha256: Digest): Promise<Buffer | undefined> {
    const listing = this.#listings.get(sha256) ?? (await listingOf(this.#options.blobs.path(sha256)))
    if (listing !== undefined) this.#listings.set(sha256, listing)
    return listing
  }
}
