/**
 * The format in which blobs are transferred.
 *
 * `/swarm/blob/1.0.0` over libp2p has any number of requests and replies on a stream, as protobuf with a length before
 * it, answered in order. Chunks follow their reply. In HTTP they are the body of the answer. Each chunk is its index
 * and its length (4 bytes each, big-endian), then its bytes. Everything from other nodes is checked field by field.
 */
import * as z from 'zod'
import { wire } from '../../../proto/wire.ts'
import type { ByteReader } from './byte-reader.ts'
import { BlobError, BlobErrorCode, unreadable } from './errors.ts'
import type { Holding, ReceivedChunk, WantedChunk } from './source.ts'
import { MAX_CHUNK_BYTES, MAX_MANIFEST_BYTES } from './manifest.ts'

/** Room for an address, a job and 64 ranges. */
export const MAX_REQUEST_BYTES = 4096
/** Room for a manifest and a little more. */
export const MAX_REPLY_BYTES: number = MAX_MANIFEST_BYTES + 65_536
/** Most chunks in one request. */
export const MAX_REQUEST_CHUNKS = 64
/** Most files whose URLs one request asks for. */
export const MAX_REQUEST_LINKS = 256

/** Index and length, before each chunk. */
const HEADER_BYTES = 8
/**
 * Values in the place of a length. `NOT_HERE`: the source does not have the chunk. `FAILED`: it cannot read it; a reply
 * with the reason follows, and then nothing more.
 */
const NOT_HERE = 0xff_ff_ff_ff
const FAILED = 0xff_ff_ff_fe

/** Codes that a holder may answer with. */
const REFUSAL_CODES: readonly BlobErrorCode[] = ['refused', 'gone', 'busy', 'changed', 'malformed']

/**
 * The right under which something is requested: `work` for a job's archive, `blob` for an output or log, `data` for a
 * data set, `wheel` for a package of its environment, `kept` for the result of an earlier job. Versions before 0.3.0 do not
 * know `kept`.
 */
export const BlobKind = { work: 'work', blob: 'blob', data: 'data', wheel: 'wheel', kept: 'kept' } as const
export type BlobKind = (typeof BlobKind)[keyof typeof BlobKind]

const RANGES = z.array(z.object({ first: z.int(), count: z.int() })).transform(fromRanges)
/** One request for any of manifest, bitfield and chunks. */
const REQUEST = z.object({
  /** The right that it claims, and the attempt of a job that it is for. */
  kind: z.enum(BlobKind),
  job: z.string().regex(/^j-[0-9a-f]{16}$/),
  attempt: z.int().min(1),
  address: z.string().refine(isDigest),
  manifest: z.boolean(),
  have: z.boolean(),
  chunks: RANGES,
  links: z.array(z.int()).max(MAX_REQUEST_LINKS).optional()
})
export type BlobRequest = z.infer<typeof REQUEST>
export type BlobScope = Pick<BlobRequest, 'kind' | 'job' | 'attempt'>

/** The reply, which the chunks follow. With a `code` it is a refusal. */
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
  const { data, error } = REQUEST.safeParse(decodeWith(wire.BlobRequest, bytes))
  if (data === undefined) throw malformed(String(error.issues[0]?.path[0]))
  const { links, ...request } = data
  return links?.length === 0 ? request : data
}

export function encodeReply(reply: Partial<BlobReply>): Uint8Array {
  return wire.BlobReply.encode(reply).finish()
}

/** Decodes a reply. Throws `malformed`, or the error that a refusal stands for, with `from` in its message. */
export function decodeReply(bytes: Uint8Array, from: string): BlobReply {
  const reply = decodeWith(wire.BlobReply, bytes) as BlobReply
  if (reply.code !== '') throw refusalOf(reply.code, reply.message, from)
  return reply
}

/** The error for a peer's refusal. */
export function refusalOf(code: string, message: string, from: string): BlobError {
  const known = REFUSAL_CODES.find((each) => each === code) ?? BlobErrorCode.cut
  return new BlobError(known, `${from} answers: ${message.slice(0, 500)}`)
}

/** Whether a text is a SHA-256 in hex digits. */
export function isDigest(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text)
}

/** Chunks as ranges in a URL: `0-3,8`. */
export function writeRanges(chunks: readonly number[]): string {
  return toRanges(chunks)
    .map(({ first, count }) => (count === 1 ? String(first) : `${first}-${first + count - 1}`))
    .join(',')
}

/** The chunks of such ranges. Throws `malformed`. */
export function readRanges(text: string): number[] {
  const ranges = text.split(',').map((part) => {
    const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(part) ?? []
    if (first === undefined || Number(last) < Number(first)) throw malformed('ranges')
    return { first: Number(first), count: Number(last) - Number(first) + 1 }
  })
  return fromRanges(ranges)
}

/** Bytes that a chunk takes when it is sent. */
export function sentLength(chunkBytes: number): number {
  return HEADER_BYTES + chunkBytes
}

/** Yields chunks in the format above. The next one is read while one is sent. */
export async function* sendChunks(holding: Holding, chunks: readonly number[]): AsyncGenerator<Uint8Array> {
  let next = begin(holding, chunks[0])
  for (const [place, index] of chunks.entries()) {
    const read = await next
    if (read instanceof BlobError) {
      const reply = encodeReply({ code: read.code, message: read.message })
      yield Buffer.concat([uint32(index, FAILED, reply.length), reply])
      return
    }
    next = begin(holding, chunks[place + 1])
    yield uint32(index, read?.length ?? NOT_HERE)
    if (read !== undefined) yield read
  }
}

/**
 * Reads what `sendChunks` wrote. Throws `malformed` for chunks that were not requested, or the error of a holder that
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
    if (gotLength === FAILED) {
      const size = await reader.uint32()
      if (size > MAX_REQUEST_BYTES) throw malformed('the reply')
      decodeReply(await reader.bytes(size), from)
      throw malformed('the reply')
    }
    if (gotIndex !== index)
      throw new BlobError(BlobErrorCode.malformed, `${from} sent chunk ${gotIndex} instead of ${index}`)
    if (gotLength === NOT_HERE) yield { index, bytes: undefined }
    else if (gotLength !== length || length > MAX_CHUNK_BYTES)
      throw new BlobError(BlobErrorCode.digest, `${from} has ${gotLength} bytes for chunk ${index}, expected ${length}`)
    else yield { index, bytes: await reader.bytes(length) }
  }
}

interface Range {
  first: number
  count: number
}

function begin(holding: Holding, index: number | undefined): Promise<Uint8Array | BlobError | undefined> {
  return index === undefined ? Promise.resolve(undefined) : holding.read(index).catch(unreadable)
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
