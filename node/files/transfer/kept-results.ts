/**
 * Results that stay with their provider because a later job needs them. They are unpacked into the dataset cache, from
 * which that job's providers fetch them in chunks. The requester gets only the manifest.
 */
import { randomBytes } from 'node:crypto'
import { mkdtemp, realpath, rm } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import type { Digest, PeerId } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import { Queue } from '../../core/queues.ts'
import { within } from '../../core/waiting.ts'
import type { BlobCache } from '../blob/cache.ts'
import { buildManifest } from '../blob/chunker.ts'
import { parseKeptResult, type KeptResult } from '../data/kept-result.ts'
import { type FoundTree, scanTree } from '../data/scan.ts'
import { ReportedOutside, type WrittenOutside } from '../output-schema.ts'
import { pollUntilReady } from './ask.ts'
import { attemptOwner, type BlobStore } from './blobs.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import { refuseRestored, writtenOutsideOf } from './output-folder.ts'
import type { KeepRequest } from './wire.ts'

/** How long a request is held open while the result is unpacked. Shorter than the client's idle timeout. */
const LONG_POLL_MS = 10_000
/** How long the response is cached for requesters that retry. */
const RESPONSE_CACHE_MS = 60_000

export type KeepResponse = KeptResult & { writtenOutside?: WrittenOutside }

export interface KeptResultsOptions {
  cache: BlobCache
  blobs: Pick<BlobStore, 'path' | 'sizeOf'>
  clock: Clock
  addrs: () => string[]
  /** Called before a result enters the cache. Resolves with the requester for whom it is cached. */
  onKeep: (request: KeepRequest, manifest: Digest, untilAt: number) => Promise<PeerId>
}

export class KeptResults {
  readonly #options: KeptResultsOptions
  /** Cached responses, keyed by job and archive digest. Each job's result can be deleted separately. */
  readonly #responses = new Map<string, Promise<KeepResponse>>()
  readonly #pending = new Set<KeepRequest>()
  /** Unpacks one result at a time, since all of them compete for the same free space. */
  readonly #unpackQueue = new Queue()

  constructor(options: KeptResultsOptions) {
    this.#options = options
  }

  /**
   * Stores a result. Rejects with `busy` if it is still being unpacked, so that the requester retries, and with other
   * errors if it cannot be stored.
   */
  async keep(request: KeepRequest): Promise<KeepResponse> {
    const { job, attempt, sha256 } = request
    const key = `${job} ${sha256}`
    const { blobs } = this.#options
    if (blobs.sizeOf(sha256, attemptOwner(job, attempt)) === undefined)
      throw new TransferError(TransferErrorCode.refused, `${job}/${attempt} has no result ${sha256} here`)
    const keeping = this.#responses.get(key) ?? this.#unpackQueue.run(async () => await this.#keep(request))
    this.#responses.set(key, keeping)
    this.#pending.add(request)
    const onSettled = (): void => {
      this.#pending.delete(request)
      setTimeout(() => this.#responses.delete(key), RESPONSE_CACHE_MS).unref()
    }
    keeping.then(onSettled, onSettled)
    const kept = await within(LONG_POLL_MS, keeping)
    if (kept === undefined) throw new TransferError(TransferErrorCode.busy, 'the result is still being unpacked')
    return kept
  }

  isKeeping(job: string): boolean {
    return [...this.#pending].some((request) => request.job === job)
  }

  async #keep(request: KeepRequest): Promise<KeepResponse> {
    const { sha256, keepMs } = request
    const { cache, blobs, clock, addrs } = this.#options
    const tempDir = await mkdtemp(join(cache.dir, '.unpacking-'))
    try {
      const { unpackArchive } = await import('../archive/unpack.ts')
      const folder = join(tempDir, 'result')
      // A small archive can expand enough to fill the disk before its size is known.
      const maxUnpackedBytes = await cache.roomToKeep(blobs.sizeOf(sha256) ?? 0)
      const limits = { maxBytes: Infinity, maxUnpackedBytes, unsafe: 'leaveOut' as const }
      let writtenOutside: WrittenOutside | undefined
      await unpackArchive(blobs.path(sha256), folder, {
        ...limits,
        keepsModes: true,
        onTrailer: (trailer) => (writtenOutside = writtenOutsideOf(trailer))
      })
      await refuseRestored(folder)
      const { files, entries } = await treeIn(folder)
      // Anyone who knows the manifest's digest may fetch the files. A random salt prevents deriving the digest from
      // guessed content.
      const resultManifest = await buildManifest(files, randomBytes(16).toString('hex'), undefined, entries)
      const untilAt = clock.wallMs() + Math.min(keepMs, MAX_RETENTION_MS)
      const requester = await this.#options.onKeep(request, resultManifest.digest, untilAt)
      await cache.keep(resultManifest, folder, untilAt, requester)
      const manifest = { sha256: resultManifest.digest, sizeBytes: resultManifest.bytes.length }
      return {
        manifest,
        sizeBytes: resultManifest.sizeBytes,
        untilAt,
        addrs: addrs(),
        ...(writtenOutside && { writtenOutside })
      }
    } catch (cause) {
      // This error type passes the reason on to the requester.
      throw new TransferError(TransferErrorCode.failed, (cause as Error).message, { cause })
    } finally {
      await rm(tempDir, { recursive: true, force: true })
    }
  }
}

/** Lists the files. Rejects symlinks that point outside the folder, because other peers can fetch these files. */
async function treeIn(folder: string): Promise<FoundTree> {
  const tree = await scanTree(folder, true)
  const root = await realpath(folder)
  for (const { path, file } of tree.files)
    if (!(await realpath(file)).startsWith(`${root}${sep}`))
      throw new Error(`${path} is a symlink that points outside the result`)
  return tree
}

/**
 * Retries the request until the provider has unpacked the result. Rejects with the reason if it cannot be stored there.
 */
export async function requestKeepResult(
  sendRequest: () => Promise<unknown>,
  signal: AbortSignal
): Promise<KeepResponse> {
  const shouldRetry = (error: unknown): boolean =>
    error instanceof TransferError && error.code === TransferErrorCode.busy
  const response = await pollUntilReady(sendRequest, shouldRetry, signal)
  const kept = parseKeptResult(response)
  if (kept === undefined) throw new TransferError(TransferErrorCode.badRequest, 'the answer does not describe a result')
  const writtenOutside = ReportedOutside.parse((response as KeepResponse).writtenOutside)
  return { ...kept, ...(writtenOutside && { writtenOutside }) }
}
