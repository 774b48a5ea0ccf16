/**
 * A remainder is a result's tar stream without the bytes that are in the job's backup, so that they cross the link only
 * once. The backup's holder makes it on request and keeps the whole archive, which the requester downloads if anything fails.
 * Compressed, it has the length of its plan, the plan as JSON, and the rest of the stream.
 */
import { createHash, type Hash, randomUUID } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { constants, createZstdCompress } from 'node:zlib'
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import type { Clock } from '../../core/clock.ts'
import { usableBytes } from '../../core/disk/disk-space.ts'
import { ByteReader, readTar, tarStreamOfFile } from '../archive/read-tar.ts'
import { type Dialler, requestTransferJson } from '../transfer/ask.ts'
import { attemptOwner, type BlobStore } from '../transfer/blobs.ts'
import type { RebuildOptions } from '../transfer/output-fetcher.ts'
import type { RemainderRequest } from '../transfer/wire.ts'
import { byResultPath, isStored, objectsOf, partsOf, readRange } from './backup-list.ts'
import { latestList } from './backup-result.ts'
import type { DiskStore } from './disk-store.ts'
import type { StorageService } from './service.ts'

const CHUNK_BYTES = 1 << 20
/** Fewer bytes than these, or than this share of the archive, do not pay for reading it twice. */
const MIN_SAVED_BYTES = 1 << 20
const MIN_SAVED_SHARE = 0.05
const MAX_PLAN_BYTES = 64 << 20

const Count = z.int().min(0)
const Sha256 = z.string().regex(DIGEST_PATTERN)
/** Each gap has its offset in the stream, its size, and the object and offset that fill it. */
const Gaps = z.array(z.tuple([Count, Count, Sha256, Count]))
type Gaps = z.infer<typeof Gaps>

/** The remainder, and the digest of the whole stream. Null if the backup saves nothing. */
const Offer = z.object({ sha256: Sha256, sizeBytes: Count, streamSha256: Sha256 }).nullable()

export interface RemaindersOptions {
  self: PeerId
  network: Dialler
  clock: Clock
  blobs: BlobStore
  saved: Pick<StorageService, 'stores'>
}

export class Remainders {
  readonly #options: RemaindersOptions

  constructor(options: RemaindersOptions) {
    this.#options = options
  }

  /** On the holder. The remainder is deleted with the result. */
  async offer(request: RemainderRequest, signal: AbortSignal): Promise<z.infer<typeof Offer>> {
    const { job, attempt, sha256 } = request
    const { blobs, saved, clock } = this.#options
    const owner = attemptOwner(job, attempt)
    const sizeBytes = blobs.sizeOf(sha256, owner)
    if (sizeBytes === undefined || sizeBytes > (await usableBytes(blobs.dir))) return null
    const archive = blobs.path(sha256)
    const gaps =
      (await saved.stores.withStore(job, async (store) => await findGaps(archive, store, request, signal))) ?? []
    if (gaps.reduce((sum, [, size]) => sum + size, 0) < Math.max(MIN_SAVED_BYTES, MIN_SAVED_SHARE * sizeBytes))
      return null
    await using file = this.#tempFile()
    const hash = createHash('sha256')
    await compress(withoutGaps(archive, gaps, hash, signal), file.path, signal)
    return { ...(await blobs.copyIn(file.path, owner, clock.wallMs())), streamSha256: hash.digest('hex') }
  }

  /** On the requester: calls `use` with the result's tar stream. Resolves with undefined if that saves nothing. */
  async rebuild<T>(options: RebuildOptions, use: (tar: AsyncIterable<Buffer>) => Promise<T>): Promise<T | undefined> {
    const { self, network, saved } = this.#options
    const { job, attempt, sha256, worker, holder, signal } = options
    if (holder === self || options.sizeBytes < MIN_SAVED_BYTES) return undefined
    return await saved.stores.withStore(job, async (store) => {
      if (store.bytes < MIN_SAVED_BYTES) return undefined
      const copiedAt = Math.max(...store.entries().map(({ at }) => at))
      const request = { kind: 'remainder', job, attempt, sha256, worker, copiedAt } as const
      const offer = Offer.parse(await requestTransferJson(network, holder, request, signal))
      if (offer === null || offer.sizeBytes > options.sizeBytes) return undefined
      const remainder = await options.download({ sha256: offer.sha256, sizeBytes: offer.sizeBytes })
      async function* verified(streamSha256: string): AsyncGenerator<Buffer> {
        const hash = createHash('sha256')
        yield* hashed(withGaps(remainder, store), hash, signal)
        if (hash.digest('hex') !== streamSha256) throw new Error('the backup does not complete the result')
      }
      return await use(verified(offer.streamSha256))
    })
  }

  /** After a crash, the blob store deletes it. */
  #tempFile(): { path: string } & AsyncDisposable {
    const path = join(this.#options.blobs.dir, randomUUID())
    return { path, [Symbol.asyncDispose]: async () => await rm(path, { force: true }) }
  }
}

/** Compares each file with its backup byte by byte. One that has grown still begins with its saved parts. */
async function findGaps(
  archive: string,
  store: DiskStore,
  { worker, copiedAt }: RemainderRequest,
  signal: AbortSignal
): Promise<Gaps> {
  const objects = objectsOf(store)
  const { files = {} } = (await latestList(store, worker))?.list ?? {}
  const saved = new Map([...Object.entries(files), ...byResultPath(files)])
  const gaps: Gaps = []
  await readTar(archive, { maxUnpackedBytes: Infinity, signal }, async (entry) => {
    const file = saved.get(entry.path)
    if (file === undefined || !isStored(objects, file)) return
    const content = new ByteReader(entry.content())
    let done = 0
    for (const [key, start, size] of partsOf(objects, file)) {
      const { sha256 = '', at = 0 } = store.get(key) ?? {}
      // The requester's copy is whole, but may be older. It lacks what was stored after it.
      if (at > copiedAt || size === 0 || done + size > entry.sizeBytes) return
      for await (const chunk of readRange(store.path(sha256), start, size))
        if (!chunk.equals(await content.read(chunk.length))) return
      gaps.push([entry.contentOffset + done, size, sha256, start])
      done += size
    }
  })
  return gaps
}

async function* withoutGaps(archive: string, gaps: Gaps, hash: Hash, signal: AbortSignal): AsyncGenerator<Buffer> {
  const plan = Buffer.from(JSON.stringify(gaps))
  const length = Buffer.alloc(4)
  length.writeUInt32BE(plan.length)
  yield* [length, plan]
  await using stream = new ByteReader(hashed(tarStreamOfFile(archive), hash, signal))
  let at = 0
  for (const [offset, size] of gaps) {
    yield* stream.take(offset - at)
    for (let left = size; left > 0; left -= CHUNK_BYTES) await stream.read(Math.min(left, CHUNK_BYTES))
    at = offset + size
  }
  yield* stream.take(Infinity)
}

async function* withGaps(remainder: string, store: DiskStore): AsyncGenerator<Buffer> {
  await using stream = new ByteReader(tarStreamOfFile(remainder))
  const planBytes = (await stream.read(4)).readUInt32BE()
  if (planBytes > MAX_PLAN_BYTES) throw new Error('its plan is too long')
  let at = 0
  for (const [offset, size, sha256, start] of Gaps.parse(JSON.parse(String(await stream.read(planBytes))))) {
    yield* stream.take(offset - at)
    yield* readRange(store.path(sha256), start, size)
    at = offset + size
  }
  yield* stream.take(Infinity)
}

async function* hashed(source: AsyncIterable<Buffer>, hash: Hash, signal: AbortSignal): AsyncGenerator<Buffer> {
  for await (const chunk of source) {
    signal.throwIfAborted()
    hash.update(chunk)
    yield chunk
  }
}

async function compress(source: AsyncIterable<Buffer>, file: string, signal: AbortSignal): Promise<void> {
  const zstd = createZstdCompress({ params: { [constants.ZSTD_c_compressionLevel]: 1 }, chunkSize: CHUNK_BYTES })
  await pipeline(source, zstd, createWriteStream(file, { mode: 0o600 }), { signal })
}
