/**
 * This node's side of `/swarm/blob/1.0.0`: access control for the files it serves, sources for its downloads, and the
 * cache for its leases' datasets.
 */
import { join } from 'node:path'
import type { Stream } from '@libp2p/interface'
import type { Blob, Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { BlobCache } from '../blob/cache.ts'
import { HubCache } from '../hub-cache.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { type BlobSource, type ServedBlob, LocalSource } from '../blob/source.ts'
import { WholeFile } from '../blob/chunker.ts'
import { BlobServer } from '../blob/server.ts'
import { StreamSource } from '../blob/stream-source.ts'
import { BlobKind, type BlobRequest, type BlobScope } from '../blob/wire.ts'
import type { Metrics } from '../../core/events/metrics.ts'
import { RecentMap } from '../../core/recent-map.ts'
import type { EmitTo } from '../../network/interpreter/world.ts'
import type { BlobStore } from './blobs.ts'
import type { Access } from './access.ts'

const MIB = 1024 * 1024
/** Number of files whose chunk digests are cached, so that they are not hashed for each request. */
const MAX_HASHED_FILES = 64

export interface NodeBlobsOptions {
  self: PeerId
  network: { openBlobStream: (to: PeerId, signal?: AbortSignal) => Promise<Stream> }
  access: Access
  blobs: BlobStore
  /** A dataset of one of this node's jobs; undefined if the job has none with this digest. */
  dataOf: (job: JobId, digest: Digest) => Promise<ServedBlob | undefined>
  /** A wheel on this disk that a lease's environment needs. Undefined if there is none with this digest. */
  wheelOf?: (job: JobId, attempt: number, digest: Digest) => Promise<(Blob & { file: string }) | undefined>
  /** Assembles the archive of one of this node's jobs in `blobs`, if only its parts are stored. */
  assemble?: (job: JobId, sha256: Digest) => Promise<void>
  /** The node's data folder. */
  dataDir: string
  blobCacheMib: number
  emit: EmitTo
  metrics: Metrics
}

export class NodeBlobs {
  /** Datasets that leases fetched. Call `openCache` first. */
  readonly cache: BlobCache
  readonly hubCache: HubCache
  #options: NodeBlobsOptions
  #server: BlobServer
  #hashedFiles = new RecentMap<Digest, { file: WholeFile; sentBytes: number }>(MAX_HASHED_FILES)
  #sentBytes = 0
  #opening: Promise<void> | undefined

  constructor(options: NodeBlobsOptions) {
    const { dataDir, blobCacheMib, emit, metrics } = options
    this.#options = options
    this.cache = new BlobCache({ dir: join(dataDir, 'blob-cache'), maxBytes: blobCacheMib * MIB })
    this.hubCache = new HubCache(join(dataDir, 'hub-cache'), blobCacheMib * MIB)
    this.#server = new BlobServer({
      find: async (from, request) => await this.#find(from, request),
      onSent: ({ kind, address }, bytes) => {
        metrics.transferredBytes.inc({ kind, direction: 'out' }, bytes)
        this.#sentBytes += bytes
        const entry = this.#hashedFiles.get(address)
        if (entry !== undefined) entry.sentBytes += bytes
      },
      onRefused: (peer, { code, message }) => emit({ event: 'transfer:refused', peer, code, reason: message })
    })
  }

  /** Opens the cache. Only providers need it. */
  async openCache(): Promise<void> {
    this.#opening ??= this.cache.open().catch((error: unknown) => {
      this.#opening = undefined
      throw error
    })
    await this.#opening
  }

  /** Handler for `P2p.handleBlobStream`. Never rejects. */
  async serve(stream: Stream, from: PeerId): Promise<void> {
    await this.#server.serve(stream, from)
  }

  /** Bytes that this node has sent to others. */
  get sentBytes(): number {
    return this.#sentBytes
  }

  /** Whether a peer has fetched all of an archive, log or output. */
  wasFetched({ sha256, sizeBytes }: Blob): boolean {
    return (this.#hashedFiles.get(sha256)?.sentBytes ?? 0) >= sizeBytes && !this.#server.isSending(sha256)
  }

  /**
   * A source for the job's datasets on `peer`: over libp2p, or directly if that is this node. The caller closes the
   * source.
   * @param isComplete whether `peer` is known to have all chunks
   */
  dataSource(peer: PeerId, job: JobId, attempt: number, isComplete: boolean): BlobSource {
    const scope = { kind: BlobKind.data, job, attempt }
    return this.#source(peer, scope, isComplete, async (address) => await this.#datasetHolding(job, address))
  }

  /** A source for the results of earlier jobs that a provider stores. The caller closes the source. */
  keptSource(peer: PeerId): BlobSource {
    // Only the address (the manifest's digest) matters. The job ID is a placeholder.
    const scope = { kind: BlobKind.kept, job: 'j-0000000000000000', attempt: 1 }
    return this.#source(peer, scope, true, async (address) => await this.#find(peer, { ...scope, address }))
  }

  #source(
    peer: PeerId,
    scope: BlobScope,
    isComplete: boolean,
    findLocal: (address: Digest) => Promise<ServedBlob>
  ): BlobSource {
    const { self, network } = this.#options
    if (peer === self) return new LocalSource(self, findLocal, isComplete)
    return new StreamSource({ peer, isComplete, scope, open: (to, signal) => network.openBlobStream(to, signal) })
  }

  /** Ends transfers and persists the cache. */
  async stop(): Promise<void> {
    this.#server.stop()
    await this.cache.close()
  }

  async #find(
    from: PeerId,
    { kind, job, attempt, address }: Pick<BlobRequest, keyof BlobScope | 'address'>
  ): Promise<ServedBlob> {
    const { access } = this.#options
    switch (kind) {
      case BlobKind.work:
        if (!access.mayFetchWork(from, job, attempt, address)) break
        await this.#options.assemble?.(job, address)
        return this.#storedFile(address, job)
      case BlobKind.blob:
        if (access.mayFetchBlob(from, job, attempt)) return this.#storedFile(address, `${job}/${attempt}`)
        break
      case BlobKind.data:
        if (access.mayFetchEnv(from, job, attempt)) return await this.#datasetHolding(job, address)
        break
      case BlobKind.wheel:
        if (access.mayFetchLock(from, job, attempt)) return await this.#wheel(job, attempt, address)
        break
      case BlobKind.kept: {
        // No access check is needed: only the requester, and the members of its jobs, know the address (the manifest's
        // digest).
        const kept = await this.cache.findKept(address)
        if (kept !== undefined) return kept
        // Report `gone`, which is transient. The requester treats a refusal as data loss, and might then have the only
        // copy deleted.
        if (this.cache.isKept(address)) throw new BlobError(BlobErrorCode.gone, 'the stored result cannot be read')
        break
      }
    }
    throw new BlobError(BlobErrorCode.refused, `${kind} of ${job}/${attempt} is not for this peer`)
  }

  #storedFile(sha256: Digest, owner: string): ServedBlob {
    const { blobs } = this.#options
    const sizeBytes = blobs.sizeOf(sha256, owner)
    if (sizeBytes === undefined) throw new BlobError(BlobErrorCode.gone, `${sha256} of ${owner} is not here`)
    return this.#cachedFile({ sha256, sizeBytes }, blobs.path(sha256))
  }

  async #wheel(job: JobId, attempt: number, digest: Digest): Promise<ServedBlob> {
    const wheel = await this.#options.wheelOf?.(job, attempt, digest)
    if (wheel === undefined) throw new BlobError(BlobErrorCode.gone, `the wheel ${digest} is not here`)
    return this.#cachedFile(wheel, wheel.file)
  }

  /** Caches the chunk digests of the most recently requested files. */
  #cachedFile({ sha256, sizeBytes }: Blob, path: string): ServedBlob {
    const entry = this.#hashedFiles.get(sha256) ?? { file: new WholeFile(path, { sha256, sizeBytes }), sentBytes: 0 }
    this.#hashedFiles.set(sha256, entry)
    return entry.file
  }

  async #datasetHolding(job: JobId, digest: Digest): Promise<ServedBlob> {
    const holding = await this.#options.dataOf(job, digest)
    if (holding === undefined) throw new BlobError(BlobErrorCode.refused, `${digest} is not a dataset of ${job}`)
    return holding
  }
}
