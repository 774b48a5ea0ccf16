/**
 * A remainder is a result's tar stream without the bytes that are in the job's backup, so that they cross the link only
 * once. The backup's holder makes it on request and keeps the whole archive, which the requester downloads if anything fails.
 * Compressed, it has the length of its plan, the plan as JSON, and the rest of the stream.
 */
import { createHash, type Hash, randomUUID } from 'node:crypto'
import { createReadStream, createWriteStream } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { constants, createZstdCompress } from 'node:zlib'
import * as z from 'zod'
import type { Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import type { Clock } from '../../core/clock.ts'
import { usableBytes } from '../../core/disk/disk-space.ts'
import { readTar } from '../archive/read-tar.ts'
import { decompressZstd } from '../archive/zstd.ts'
import { type Dialler, requestTransferJson } from '../transfer/ask.ts'
import { attemptOwner, type BlobStore } from '../transfer/blobs.ts'
import type { RebuildOptions } from '../transfer/output-fetcher.ts'
import type { RemainderRequest } from '../transfer/wire.ts'
import { byResultPath, isStored, objectsOf, partsOf } from './backup-list.ts'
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
  saved: Pick<StorageService, 'stores' | 'source' | 'maxBytes'>
}

export class Remainders {
  readonly #options: RemaindersOptions

  constructor(options: RemaindersOptions) {
    this.#options = options
  }

  /** On the holder. The remainder is deleted with the result. */
  async offer({ job, attempt, sha256, worker }: RemainderRequest, signal: AbortSignal): Promise<z.infer<typeof Offer>> {
    const { blobs, saved, clock } = this.#options
    const owner = attemptOwner(job, attempt)
    const sizeBytes = blobs.sizeOf(sha256, owner)
    if (sizeBytes === undefined || sizeBytes > (await usableBytes(blobs.dir))) return null
    const archive = blobs.path(sha256)
    const gaps =
      (await saved.stores.withStore(job, async (store) => await findGaps(archive, store, worker, signal))) ?? []
    if (gaps.reduce((sum, [, size]) => sum + size, 0) < Math.max(MIN_SAVED_BYTES, MIN_SAVED_SHARE * sizeBytes))
      return null
    await using file = this.#tempFile()
    const hash = createHash('sha256')
    await compress(withoutGaps(archive, gaps, hash), file.path, signal)
    return { ...(await blobs.copyIn(file.path, owner, clock.wallMs())), streamSha256: hash.digest('hex') }
  }

  /** On the requester: calls `use` with an archive of the same stream. Resolves with undefined if that saves nothing. */
  async rebuild<T>(options: RebuildOptions, use: (archive: string) => Promise<T>): Promise<T | undefined> {
    const { self, network, saved } = this.#options
    const { job, attempt, sha256, worker, holder, signal } = options
    if (holder === self || options.sizeBytes < MIN_SAVED_BYTES) return undefined
    return await saved.stores.withStore(job, async (store) => {
      if (store.bytes < MIN_SAVED_BYTES) return undefined
      const request = { kind: 'remainder', job, attempt, sha256, worker } as const
      const offer = Offer.parse(await requestTransferJson(network, holder, request, signal))
      if (offer === null || offer.sizeBytes > options.sizeBytes) return undefined
      const remainder = await options.download({ sha256: offer.sha256, sizeBytes: offer.sizeBytes })
      // The holder's backup may be newer than this node's copy.
      const objectPath = async (digest: Digest): Promise<string> => {
        if (!store.has(digest)) {
          const body = await saved.source(self, job, attempt).object(holder, digest, signal)
          await store.receive(body, 2 * saved.maxBytes, { sha256: digest })
        }
        return store.path(digest)
      }
      await using file = this.#tempFile()
      const hash = createHash('sha256')
      await compress(hashed(withGaps(remainder, objectPath), hash, options.maxStreamBytes), file.path, signal)
      if (hash.digest('hex') !== offer.streamSha256) throw new Error('the backup does not complete the result')
      return await use(file.path)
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
  worker: PeerId | undefined,
  signal: AbortSignal
): Promise<Gaps> {
  const objects = objectsOf(store)
  const { files = {} } = (await latestList(store, worker))?.list ?? {}
  const saved = new Map([...Object.entries(files), ...byResultPath(files)])
  const gaps: Gaps = []
  await readTar(archive, { maxUnpackedBytes: Infinity, signal }, async (entry) => {
    const file = saved.get(entry.path)
    if (file === undefined || !isStored(objects, file)) return
    const content = new Cutter(entry.content())
    let done = 0
    for (const [key, start, size] of partsOf(objects, file)) {
      const { sha256 = '' } = store.get(key) ?? {}
      if (size === 0 || done + size > entry.sizeBytes) return
      for await (const chunk of readRange(store.path(sha256), start, size))
        if (!chunk.equals(await content.read(chunk.length))) return
      gaps.push([entry.contentOffset + done, size, sha256, start])
      done += size
    }
  })
  return gaps
}

async function* withoutGaps(archive: string, gaps: Gaps, hash: Hash): AsyncGenerator<Buffer> {
  const plan = Buffer.from(JSON.stringify(gaps))
  const length = Buffer.alloc(4)
  length.writeUInt32BE(plan.length)
  yield* [length, plan]
  await using stream = new Cutter(hashed(decompress(archive), hash))
  let at = 0
  for (const [offset, size] of gaps) {
    yield* stream.take(offset - at)
    for (let left = size; left > 0; left -= CHUNK_BYTES) await stream.read(Math.min(left, CHUNK_BYTES))
    at = offset + size
  }
  yield* stream.take(Infinity)
}

async function* withGaps(remainder: string, objectPath: (sha256: Digest) => Promise<string>): AsyncGenerator<Buffer> {
  await using stream = new Cutter(decompress(remainder))
  const planBytes = (await stream.read(4)).readUInt32BE()
  if (planBytes > MAX_PLAN_BYTES) throw new Error('its plan is too long')
  let at = 0
  for (const [offset, size, sha256, start] of Gaps.parse(JSON.parse(String(await stream.read(planBytes))))) {
    yield* stream.take(offset - at)
    yield* readRange(await objectPath(sha256), start, size)
    at = offset + size
  }
  yield* stream.take(Infinity)
}

/** Cuts a stream into stretches. */
class Cutter {
  readonly #source: AsyncGenerator<Buffer>
  #rest: Buffer = Buffer.alloc(0)

  constructor(source: AsyncGenerator<Buffer>) {
    this.#source = source
  }

  /** The next bytes, fewer only at the end. */
  async *take(size: number): AsyncGenerator<Buffer> {
    for (let left = size; left > 0; ) {
      if (this.#rest.length === 0) {
        const { done, value } = await this.#source.next()
        if (done === true) return
        this.#rest = value
      }
      const part = this.#rest.subarray(0, left)
      this.#rest = this.#rest.subarray(part.length)
      left -= part.length
      yield part
    }
  }

  async read(size: number): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.take(size)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#source.return(undefined)
  }
}

async function* hashed(source: AsyncIterable<Buffer>, hash: Hash, maxBytes = Infinity): AsyncGenerator<Buffer> {
  let bytes = 0
  for await (const chunk of source) {
    bytes += chunk.length
    if (bytes > maxBytes) throw new Error('it exceeds --max-result')
    hash.update(chunk)
    yield chunk
  }
}

function readRange(file: string, start: number, size: number): AsyncIterable<Buffer> {
  return createReadStream(file, { start, end: start + size - 1, highWaterMark: CHUNK_BYTES })
}

function decompress(file: string): AsyncGenerator<Buffer> {
  return decompressZstd({ chunkSize: CHUNK_BYTES })(createReadStream(file, { highWaterMark: CHUNK_BYTES }))
}

async function compress(source: AsyncIterable<Buffer>, file: string, signal: AbortSignal): Promise<void> {
  const zstd = createZstdCompress({ params: { [constants.ZSTD_c_compressionLevel]: 1 }, chunkSize: CHUNK_BYTES })
  await pipeline(source, zstd, createWriteStream(file, { mode: 0o600 }), { signal })
}
