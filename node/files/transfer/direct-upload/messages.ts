/**
 * The messages of a direct upload, in which a provider sends its result straight to a bucket. They use the stream of a
 * `bucket` request. The provider sends a `Listing` of its result. The requester then sends a `PartRequest` for each
 * part, and gets a `Reply` with the same `id`. Each message is JSON with a 4-byte length prefix; an empty message is a
 * keepalive.
 */
import * as z from 'zod'
import { SLOWEST_FETCH_BYTES_PER_MS } from '../../../../protocol/limits.ts'
import { Queue } from '../../../core/queues.ts'
import { ARCHIVE_LIMITS, MAX_PATH_BYTES } from '../../archive/limits.ts'
import { timeHeader } from '../../buckets/upload-files.ts'
import { ReportedOutside } from '../../output-schema.ts'
import { guardStream } from '../ask.ts'
import { sendBytes, type StreamReader } from '../wire.ts'
import { AreaSchema } from '../unshared/listing.ts'

const KEEPALIVE_MS = 4000
const MAX_MESSAGE_BYTES = 32 * 2 ** 20
const COUNT = z.int().min(0)
const PATH = z.string().max(MAX_PATH_BYTES)
const TEXT = z.string().max(8192)

export const Listing = z.object({
  files: z
    .array(
      z.object({
        key: PATH,
        sizeBytes: COUNT,
        mtimeMs: z.number().optional(),
        area: AreaSchema.optional().catch(undefined)
      })
    )
    .max(ARCHIVE_LIMITS.maxEntries),
  skipped: z.array(PATH).max(ARCHIVE_LIMITS.maxEntries),
  leftBehind: TEXT.optional(),
  writtenOutside: ReportedOutside
})
export type Listing = z.infer<typeof Listing>

/**
 * Requests the MD5 of a part. With `put`, the provider uploads the part to that URL instead, and replies with its ETag.
 * `file` is an index into the listing, and `at` is a byte offset.
 */
export const PartRequest = z.object({
  id: COUNT,
  file: COUNT,
  at: COUNT,
  length: COUNT,
  put: z.object({ url: z.string(), md5: z.base64().length(24), mtimeMs: z.number().optional() }).optional()
})
export type PartRequest = z.infer<typeof PartRequest>

export const Reply = z.object({ id: COUNT, value: z.string().max(256) })

/** Can be sent instead of any message, and ends the upload. */
const Failure = z.object({ failure: TEXT })

/**
 * The upload timeout. It is half the time that the requester allows for one try at downloading a result, so that the
 * result can still be downloaded afterward.
 */
export function uploadTimeoutMs(archiveBytes: number): number {
  return Math.min(300_000 + Math.ceil(archiveBytes / SLOWEST_FETCH_BYTES_PER_MS / 2), 2 ** 30)
}

/** The headers covered by a presigned URL's signature, so that the URL cannot upload other content. */
export function partHeaders(length: number, md5: string, mtimeMs?: number): Record<string, string> {
  return {
    'Content-Type': 'application/octet-stream',
    'Content-Length': String(length),
    'Content-MD5': md5,
    ...timeHeader(mtimeMs)
  }
}

/** The message channel. Always keep a `receive` call pending, or the idle timeout expires. */
export class Messages implements Disposable {
  readonly #reader: StreamReader
  readonly #idleGuard: ReturnType<typeof guardStream>
  readonly #sendQueue = new Queue()
  readonly #keepalive = setInterval(() => this.send(), KEEPALIVE_MS)

  constructor(reader: StreamReader, signal: AbortSignal) {
    this.#reader = reader
    this.#idleGuard = guardStream(reader.stream, signal)
  }

  /** If sending fails, `receive` rejects. */
  send(message?: Listing | PartRequest | z.infer<typeof Reply | typeof Failure>): void {
    const { stream } = this.#reader
    const bytes = Buffer.from(`0000${message === undefined ? '' : JSON.stringify(message)}`)
    bytes.writeUInt32BE(bytes.length - 4)
    this.#sendQueue.run(async () => await sendBytes(stream, bytes)).catch((error: Error) => stream.abort(error))
  }

  async receive<T>(schema: z.ZodType<T>): Promise<T> {
    for (;;) {
      const length = (await this.#reader.exactly(4)).readUInt32BE(0)
      this.#idleGuard.refresh()
      if (length === 0) continue
      if (length > MAX_MESSAGE_BYTES) throw new Error(`a message of ${length} bytes is too large`)
      const message = JSON.parse((await this.#reader.exactly(length)).toString()) as object
      if ('failure' in message) throw new Error(Failure.parse(message).failure)
      return schema.parse(message)
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.#keepalive)
    this.#idleGuard[Symbol.dispose]()
    this.#reader.stream.abort(new Error('the upload has ended'))
  }
}
