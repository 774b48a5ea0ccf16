/**
 * Results that stay with their provider, because a later job needs them. They are unpacked into the cache of data sets, from
 * which the providers of that job fetch them in chunks. Their requester only learns the list of the files.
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
import { buildManifest, type SourceFile } from '../blob/chunker.ts'
import { checkKept, type KeptResult, MAX_NOTE_LENGTH } from '../data/kept-result.ts'
import { leftOutOfResult } from '../data/result-notes.ts'
import { scan } from '../data/scan.ts'
import { askUntilReady } from './ask.ts'
import { attemptOwner, type BlobStore } from './blobs.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import type { KeepRequest } from './wire.ts'

/** How long a request is held open while the result is unpacked. It is shorter than the silence after which a client gives up. */
const ANSWER_WITHIN_MS = 10_000
/** How long the answer is known for requesters that ask again. */
const REMEMBERED_MS = 60_000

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
  /** By job and digest of the packed result, for requesters that ask again. Each job's result can be deleted separately. */
  readonly #kept = new Map<string, Promise<KeptResult>>()
  readonly #pending = new Set<KeepRequest>()
  /** One is unpacked after the other, since all of them need the same room. */
  readonly #unpacking = new Queue()

  constructor(options: KeptResultsOptions) {
    this.#options = options
  }

  /** Rejects with `busy` if it takes longer, and the requester asks again; with other errors if the result cannot be kept. */
  async keep(request: KeepRequest): Promise<KeptResult> {
    const { job, attempt, sha256 } = request
    const key = `${job} ${sha256}`
    const { blobs } = this.#options
    if (blobs.sizeOf(sha256, attemptOwner(job, attempt)) === undefined)
      throw new TransferError(TransferErrorCode.refused, `${job}/${attempt} has no result ${sha256} here`)
    const keeping = this.#kept.get(key) ?? this.#unpacking.run(async () => await this.#keep(request))
    this.#kept.set(key, keeping)
    this.#pending.add(request)
    const forget = (): void => {
      this.#pending.delete(request)
      setTimeout(() => this.#kept.delete(key), REMEMBERED_MS).unref()
    }
    keeping.then(forget, forget)
    const kept = await within(ANSWER_WITHIN_MS, keeping)
    if (kept === undefined) throw new TransferError(TransferErrorCode.busy, 'the result is still being unpacked')
    return kept
  }

  isKeeping(job: string): boolean {
    return [...this.#pending].some((request) => request.job === job)
  }

  async #keep(request: KeepRequest): Promise<KeptResult> {
    const { sha256, keepMs } = request
    const { cache, blobs, clock, addrs } = this.#options
    const into = await mkdtemp(join(cache.dir, '.unpacking-'))
    try {
      const { unpackArchive } = await import('../archive/unpack.ts')
      const folder = join(into, 'result')
      // A small archive can hold so much that the disk would be full before anybody knows the size.
      const maxUnpackedBytes = await cache.roomToKeep(blobs.sizeOf(sha256) ?? 0)
      const limits = { maxBytes: Infinity, maxUnpackedBytes, unsafe: 'leaveOut' as const }
      await unpackArchive(blobs.path(sha256), folder, limits)
      // Whoever knows the digest of the list may fetch the files. So it has a secret, or strangers could guess at the content.
      const sealed = await buildManifest(await filesIn(folder), randomBytes(16).toString('hex'))
      const leftOut = (await leftOutOfResult(folder)).map((note) => note.slice(0, MAX_NOTE_LENGTH))
      const untilAt = clock.wallMs() + Math.min(keepMs, MAX_RETENTION_MS)
      const requester = await this.#options.onKeep(request, sealed.digest, untilAt)
      await cache.keep(sealed, folder, untilAt, requester)
      const manifest = { sha256: sealed.digest, sizeBytes: sealed.bytes.length }
      return {
        manifest,
        sizeBytes: sealed.sizeBytes,
        untilAt,
        addrs: addrs(),
        ...(leftOut.length === 0 ? {} : { leftOut })
      }
    } catch (cause) {
      // The requester learns the reason.
      throw new TransferError(TransferErrorCode.failed, (cause as Error).message, { cause })
    } finally {
      await rm(into, { recursive: true, force: true })
    }
  }
}

/** Others get these files, so none of them may be a link to a file of this machine. */
async function filesIn(folder: string): Promise<SourceFile[]> {
  const files = await scan(folder, true)
  const top = await realpath(folder)
  for (const { path, file } of files)
    if (!(await realpath(file)).startsWith(`${top}${sep}`))
      throw new Error(`${path} is a symlink that points outside the result`)
  return files
}

/** Asks a provider until the result is unpacked. Rejects with the reason if it cannot be kept there. */
export async function askToKeep(ask: () => Promise<unknown>, signal: AbortSignal): Promise<KeptResult> {
  const isLater = (error: unknown): boolean => error instanceof TransferError && error.code === TransferErrorCode.busy
  const kept = checkKept(await askUntilReady(ask, isLater, signal))
  if (kept !== undefined) return kept
  throw new TransferError(TransferErrorCode.badRequest, 'the answer does not describe a result')
}
