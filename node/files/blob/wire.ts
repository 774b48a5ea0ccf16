/**
 * The wire format for blob transfers.
 *
 * A `/swarm/blob/1.0.0` stream over libp2p carries any number of requests, and their replies in the same order, as
 * length-prefixed protobuf. Chunks follow their reply. Over HTTP they are the response body. Each chunk is its index
 * and its length (4 bytes each, big-endian), then its bytes. All input from other nodes is validated field by field.
 */
import * as z from 'zod'
import { wire } from '../../../proto/wire.ts'
import { within } from '../../core/waiting.ts'
import type { ByteReader } from './byte-reader.ts'
import { BlobError, BlobErrorCode, blobReadError } from './errors.ts'
import type { ServedBlob, ReceivedChunk, RequestLimits, WantedChunk } from './source.ts'
import { MAX_CHUNK_BYTES, MAX_ENCODED_BYTES } from './manifest.ts'

/** Enough for an address, a job ID and 64 ranges. */
export const MAX_REQUEST_BYTES = 4096
/** Enough for a manifest, plus some headroom. */
export const MAX_REPLY_BYTES: number = MAX_ENCODED_BYTES + 65_536
/** Maximum chunks per request. */
export const MAX_REQUEST_CHUNKS = 64
/** Maximum file URLs per request. */
export const MAX_REQUEST_LINKS = 256

/**
 * A node answers requests one after another, so thousands of small files can be under way. The first window is that of
 * a new stream.
 */
export const PEER_LIMITS: RequestLimits = { requests: 32, chunks: MAX_REQUEST_CHUNKS, firstWindowBytes: 256 * 1024 }

/** Small chunks are sent together up to this size, which fits into one encrypted frame. */
const MESSAGE_BYTES = 60_000
/** How long chunks that are ready wait for the next one, which a slow disk or server may hold up. */
const MAX_GATHER_MS = 10

/** Index and length, before each chunk. */
const HEADER_BYTES = 8
/**
 * Sentinel values for the length field. `CHUNK_MISSING`: the source does not have the chunk. `CHUNK_READ_FAILED`: it
 * cannot read the chunk, and ends the response with a reply that gives the reason.
 */
const CHUNK_MISSING = 0xff_ff_ff_ff
const CHUNK_READ_FAILED = 0xff_ff_ff_fe

/** The error codes that a source may respond with. */
const REFUSAL_CODES: readonly BlobErrorCode[] = ['refused', 'gone', 'busy', 'changed', 'malformed']

/**
 * The kind of blob requested, which determines how the request is authorized: `work` for a job's archive, `blob` for an
 * output or log, `data` for a dataset, `wheel` for a package of its environment, `kept` for the result of an earlier
 * job.
 */
export const BlobKind = { work: 'work', blob: 'blob', data: 'data', wheel: 'wheel', kept: 'kept' } as const
export type BlobKind = (typeof BlobKind)[keyof typeof BlobKind]

const RANGES_SCHEMA = z.array(z.object({ first: z.int(), count: z.int() })).transform(fromRanges)
/** A request for any combination of the manifest, the bitfield (`have`), chunks and download URLs (`links`). */
const REQUEST_SCHEMA = z.object({
  /** `kind`, `job` and `attempt` determine whether the request is authorized. */
  kind: z.enum(BlobKind),
  job: z.string().regex(/^j-[0-9a-f]{16}$/),
  attempt: z.int().min(1),
  address: z.string().refine(isDigest),
  manifest: z.boolean(),
  have: z.boolean(),
  chunks: RANGES_SCHEMA,
  links: z.array(z.int()).max(MAX_REQUEST_LINKS).optional()
})
export type BlobRequest = z.infer<typeof REQUEST_SCHEMA>
export type BlobScope = Pick<BlobRequest, 'kind' | 'job' | 'attempt'>

/** The reply that precedes the chunks. A non-empty `code` means an error. */
export interface BlobReply {
  code: string
  message: string
  manifest: Uint8Array
  have: Uint8Array
  links?: string[]
}

export function encodeRequest(request: BlobRequest): Uint8Array {
  return wire.BlobRequest.encode({ ...request, chunks: toRanges(request.chunks) }).finish()
}

/** Decodes and checks a request. Throws `malformed`. */
export function decodeRequest(bytes: Uint8Array): BlobRequest {
  const { data, error } = REQUEST_SCHEMA.safeParse(decodeWith(wire.BlobRequest, bytes))
  if (data === undefined) throw malformed(String(error.issues[0]?.path[0]))
  const { links, ...request } = data
  return links?.length === 0 ? request : data
}

export function encodeReply(reply: Partial<BlobReply>): Uint8Array {
  return wire.BlobReply.encode(reply).finish()
}

/** Decodes a reply. Throws `malformed`, or the error that the peer reported, with `from` in its message. */
export function decodeReply(bytes: Uint8Array, from: string): BlobReply {
  const reply = decodeWith(wire.BlobReply, bytes) as BlobReply
  if (reply.code !== '') throw peerReplyError(reply.code, reply.message, from)
  return reply
}

/** Converts a peer's error reply into a `BlobError`. */
export function peerReplyError(code: string, message: string, from: string): BlobError {
  const errorCode = REFUSAL_CODES.find((each) => each === code) ?? BlobErrorCode.cut
  return new BlobError(errorCode, `${from} answers: ${message.slice(0, 500)}`)
}

/** Whether a text is a SHA-256 in hex digits. */
export function isDigest(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text)
}

/** Formats chunk indices as ranges for a URL: `0-3,8`. */
export function writeRanges(chunks: readonly number[]): string {
  return toRanges(chunks)
    .map(({ first, count }) => (count === 1 ? String(first) : `${first}-${first + count - 1}`))
    .join(',')
}

/** Parses the output of `writeRanges` into chunk indices. Throws `malformed`. */
export function readRanges(text: string): number[] {
  const ranges = text.split(',').map((part) => {
    const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(part) ?? []
    if (first === undefined || Number(last) < Number(first)) throw malformed('ranges')
    return { first: Number(first), count: Number(last) - Number(first) + 1 }
  })
  return fromRanges(ranges)
}

/** The size of a chunk on the wire. */
export function sentLength(chunkBytes: number): number {
  return HEADER_BYTES + chunkBytes
}

/**
 * Yields chunks in the format above. The next one is read while one is sent. Small ones are joined, since each message
 * costs a frame, a cipher and a system call.
 */
export async function* sendChunks(holding: ServedBlob, chunks: readonly number[]): AsyncGenerator<Uint8Array> {
  const message = new Message()
  let next = startRead(holding, chunks[0])
  for (const [position, index] of chunks.entries()) {
    if (message.length > 0 && (await within(MAX_GATHER_MS, next)) === undefined) yield message.take()
    const { bytes, error } = await next
    if (error !== undefined) {
      const reply = encodeReply({ code: error.code, message: error.message })
      message.add(uint32(index, CHUNK_READ_FAILED, reply.length), reply)
      break
    }
    next = startRead(holding, chunks[position + 1])
    message.add(uint32(index, bytes?.length ?? CHUNK_MISSING))
    if (bytes === undefined) continue
    if (message.length + bytes.length > MESSAGE_BYTES) yield message.take()
    if (bytes.length > MESSAGE_BYTES) yield bytes
    else message.add(bytes)
  }
  if (message.length > 0) yield message.take()
}

/** Pieces that will be sent as one. */
class Message {
  length = 0
  #pieces: Uint8Array[] = []

  add(...pieces: Uint8Array[]): void {
    this.#pieces.push(...pieces)
    for (const { length } of pieces) this.length += length
  }

  take(): Uint8Array {
    this.length = 0
    return Buffer.concat(this.#pieces.splice(0))
  }
}

/**
 * Parses the output of `sendChunks`. Throws `malformed` for chunks that were not requested, or the source's error if it
 * could not read one.
 */
export async function* receiveChunks(
  reader: ByteReader,
  chunks: readonly WantedChunk[],
  from: string
): AsyncGenerator<ReceivedChunk> {
  for (const { index, length } of chunks) {
    const gotIndex = await reader.uint32()
    const gotLength = await reader.uint32()
    if (gotLength === CHUNK_READ_FAILED) {
      const size = await reader.uint32()
      if (size > MAX_REQUEST_BYTES) throw malformed('the reply')
      decodeReply(await reader.bytes(size), from)
      throw malformed('the reply')
    }
    if (gotIndex !== index)
      throw new BlobError(BlobErrorCode.malformed, `${from} sent chunk ${gotIndex} instead of ${index}`)
    if (gotLength === CHUNK_MISSING) yield { index, bytes: undefined }
    else if (gotLength !== length || length > MAX_CHUNK_BYTES)
      throw new BlobError(BlobErrorCode.digest, `${from} has ${gotLength} bytes for chunk ${index}, expected ${length}`)
    else yield { index, bytes: await reader.bytes(length) }
  }
}

interface Range {
  first: number
  count: number
}

/** Never rejects. */
async function startRead(
  holding: ServedBlob,
  index: number | undefined
): Promise<{ bytes?: Uint8Array | undefined; error?: BlobError }> {
  try {
    return index === undefined ? {} : { bytes: await holding.read(index) }
  } catch (cause) {
    return { error: blobReadError(cause) }
  }
}

function uint32(...values: number[]): Uint8Array {
  const bytes = Buffer.allocUnsafe(4 * values.length)
  for (const [at, value] of values.entries()) bytes.writeUInt32BE(value, 4 * at)
  return bytes
}

function toRanges(chunks: readonly number[]): Range[] {
  const ranges: Range[] = []
  for (const index of chunks) {
    const last = ranges.at(-1)
    if (last !== undefined && last.first + last.count === index) last.count += 1
    else ranges.push({ first: index, count: 1 })
  }
  return ranges
}

function fromRanges(ranges: readonly Range[]): number[] {
  const total = ranges.reduce((sum, { count }) => sum + count, 0)
  if (total > MAX_REQUEST_CHUNKS)
    throw new BlobError(
      BlobErrorCode.malformed,
      `the request has ${total} chunks, and at most ${MAX_REQUEST_CHUNKS} are allowed`
    )
  return ranges.flatMap(({ first, count }) => Array.from({ length: count }, (_, offset) => first + offset))
}

function decodeWith(
  type: { decode: (bytes: Uint8Array) => object; toObject: (message: never, options: object) => object },
  bytes: Uint8Array
): object {
  try {
    return type.toObject(type.decode(bytes) as never, { defaults: true, longs: Number })
  } catch (cause) {
    throw new BlobError(BlobErrorCode.malformed, 'the message cannot be decoded', { cause })
  }
}

function malformed(field: string): BlobError {
  return new BlobError(BlobErrorCode.malformed, `${field} is missing or not valid`)
}
