/** The requester's side of incremental uploads. */
import { open } from 'node:fs/promises'
import type { Sign } from '../../../../protocol/messages/envelope.ts'
import type { Blob, Digest, PeerId } from '../../../../protocol/messages/messages.ts'
import type { Metrics } from '../../../core/events/metrics.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import { PackCache } from '../../archive/pack-cache.ts'
import type { Access } from '../access.ts'
import type { BlobStore } from '../blobs.ts'
import { TransferError, TransferErrorCode } from '../errors.ts'
import { sendLine, type StreamReader, type UploadRequest } from '../wire.ts'
import { withChannel } from './channel.ts'
import { sendDifference } from './difference.ts'
import { listingOf, sketchOf } from './listing.ts'

/** A smaller archive arrives sooner than the round trips for a difference take. */
const MIN_BYTES = 32 * 1024
const MAX_LISTINGS = 8

export interface UploaderOptions {
  blobs: Pick<BlobStore, 'path'>
  access: Pick<Access, 'mayFetchWork'>
  /** Whether a provider may keep this node's code between jobs. */
  mayKeep: (provider: PeerId) => boolean
  sign: Sign
  metrics: Metrics
}

export class Uploader {
  readonly packCache: PackCache = new PackCache()
  readonly #options: UploaderOptions
  readonly #listings = new RecentMap<Digest, Buffer>(MAX_LISTINGS)

  constructor(options: UploaderOptions) {
    this.#options = options
  }

  /** The value of `Requirements.archiveSketch` for an archive in the store. */
  async sketch({ sha256, sizeBytes }: Blob): Promise<string | undefined> {
    const listing = sizeBytes < MIN_BYTES ? undefined : await this.#listing(sha256)
    // Ed25519 signatures are deterministic, and this one is never sent.
    return listing && sketchOf(listing, this.#options.sign(Buffer.from('swarm/archive-sketch/1')))
  }

  async serve(reader: StreamReader, request: UploadRequest, from: PeerId, signal: AbortSignal): Promise<void> {
    const { blobs, access, mayKeep, metrics } = this.#options
    const { job, attempt, sha256 } = request
    if (!access.mayFetchWork(from, job, attempt, sha256))
      throw new TransferError(TransferErrorCode.refused, `the archive of ${job}/${attempt} is not for this peer`)
    const listing = mayKeep(from) ? await this.#listing(sha256) : undefined
    await using handle = await open(blobs.path(sha256))
    await sendLine(reader.stream, { ok: true, sizeBytes: listing?.length ?? 0 })
    await withChannel(
      reader,
      signal,
      (direction, bytes) => metrics.transferredBytes.inc({ kind: 'work', direction }, bytes),
      async (channel) => listing && (await sendDifference(channel, { handle, listing }))
    )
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
