/**
 * The wire format of `/swarm/job/1.0.0` streams: the client sends one line of JSON, and the server responds with one
 * line and then the body. libp2p has authenticated both peers, so nothing here is signed.
 */
import type { Stream } from '@libp2p/interface'
import * as z from 'zod'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { chunks, sendAll } from '../../network/p2p/frames.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'

const DIGEST = z.string().regex(DIGEST_PATTERN)
const COUNT = z.int().min(0)
const SHORT_TEXT = z.string().max(128)
/** The attempt that a request is about. */
const JOB_FIELDS = { job: z.string().regex(/^j-[0-9a-f]{16}$/), attempt: z.int().min(1) }
const NO_JOB_FIELDS = { job: z.literal(''), attempt: z.literal(0) }

const REPOSITORY_FIELDS = { repository: z.string().max(256), revision: SHORT_TEXT }
/**
 * A request of a job's model hub proxy. `ask` is its type: pin a revision to a commit, list a repository, or read a
 * small file.
 */
const HUB_REQUEST = z.discriminatedUnion('ask', [
  z.object({
    ask: z.literal('pin'),
    ...REPOSITORY_FIELDS,
    commit: z.string().regex(/^[0-9a-f]{40}$/),
    isCached: z.boolean().optional()
  }),
  z.object({ ask: z.literal('list'), ...REPOSITORY_FIELDS }),
  z.object({ ask: z.literal('file'), ...REPOSITORY_FIELDS, path: z.string() })
])
export type RequesterHubRequest = z.infer<typeof HUB_REQUEST>

const STORAGE_VERSION = z.object({ attempt: z.int(), seq: z.int() })

/**
 * One request. Files (archives, outputs and complete logs) are fetched over `/swarm/blob/1.0.0`.
 */
const REQUEST = z.discriminatedUnion('kind', [
  z.object({
    kind: z.enum([
      /** The program's environment variables, for members only. */
      'env',
      /** The lock file that the lead resolved the requirements to, for members only. */
      'lock',
      /** The requester's permission for a member to fetch a `storage`. */
      'ticket',
      /** How long each phase of the attempt took on this node. */
      'spans',
      /** This node's download progress for the job's datasets. */
      'data',
      /** A live feed of this node's network paths to the other members. */
      'paths',
      /** A live feed of the lease's GPU, CPU and memory usage. */
      'usage',
      /** A TCP connection to Ray's dashboard. */
      'dashboard'
    ]),
    ...JOB_FIELDS
  }),
  /** Follows the program's log on a provider, or its standard input on the requester. */
  z.object({ kind: z.enum(['log', 'stdin']), ...JOB_FIELDS, offset: COUNT }),
  /**
   * An object from one of a job's two storages, or the storage's index if the digest is empty. `storage` holds the
   * program's checkpoints. `saved` holds Swarm's copies of files that the program wrote elsewhere.
   */
  z.object({
    kind: z.enum(['storage', 'saved']),
    ...JOB_FIELDS,
    sha256: z.union([z.literal(''), DIGEST]),
    ticket: z.string().regex(/^[\w-]{1,512}$/),
    /** The index version that the client has. If it is still the latest, the response omits the entries. */
    have: STORAGE_VERSION.optional(),
    /** Asks for a slice of the object. The response has the header `busy` if the job needs the link. */
    slice: z.object({ offset: COUNT, bytes: z.int().min(1) }).optional()
  }),
  /**
   * The packed result with this digest without what is in `saved`, see `storage/remainder.ts`. `worker` wrote it, and
   * `copiedAt` is the time of the newest entry in the client's copy.
   */
  z.object({
    kind: z.literal('remainder'),
    ...JOB_FIELDS,
    sha256: DIGEST,
    worker: SHORT_TEXT.optional(),
    copiedAt: z.number()
  }),
  /** A long poll, which is answered when `saved` has another version than `seen`, or after a while. */
  z.object({ kind: z.literal('change'), ...JOB_FIELDS, seen: STORAGE_VERSION }),
  /** A TCP connection to a port inside the lease's network. */
  z.object({ kind: z.literal('port'), ...JOB_FIELDS, port: z.int().min(1).max(65_535) }),
  /** A new program in the lease's sandbox (see `_swarm_attach/shell.py`), or a connection to its SSH server. */
  z.object({ kind: z.enum(['shell', 'ssh']), ...JOB_FIELDS }),
  /** A connection to this node's services, using the key from an invitation. */
  z.object({ kind: z.literal('service'), ...NO_JOB_FIELDS, key: SHORT_TEXT }),
  /**
   * A check whether a provider has leased the same units twice (`node/jobs/double-leases/`). Submits a lease time that
   * the provider signed, or a proof of a double lease, each as base64 or empty. The response contains any known proof.
   */
  z.object({ kind: z.literal('promise'), ...NO_JOB_FIELDS, provider: SHORT_TEXT, time: z.string(), proof: z.string() }),
  /** Tells the provider to store the packed result with this digest, see `kept-results.ts`. */
  z.object({ kind: z.literal('keep'), ...JOB_FIELDS, sha256: DIGEST, keepMs: COUNT }),
  /**
   * Uploads the packed result with this digest to the store at `origin`, see `direct-upload/messages.ts`. `totalBytes`
   * is the packed size of all members' results.
   */
  z.object({ kind: z.literal('bucket'), ...JOB_FIELDS, sha256: DIGEST, origin: z.string(), totalBytes: COUNT }),
  /** Deletes all attempts of a job, see `deletion.ts`. `attempt` is ignored. */
  z.object({ kind: z.literal('forget'), ...JOB_FIELDS, digests: z.array(DIGEST) }),
  /** A job's archive as a delta or a patch, see `upload/`. */
  z.object({ kind: z.enum(['upload', 'patch']), ...JOB_FIELDS, sha256: DIGEST }),
  /** A member's model hub request to the requester, see `job-hub/requester-hub.ts`. */
  z.object({ kind: z.literal('hub'), ...JOB_FIELDS, question: HUB_REQUEST }),
  /** Lists the client's volumes, or removes one and returns it. */
  z.object({ kind: z.literal('volumes'), ...NO_JOB_FIELDS, remove: SHORT_TEXT.optional() }),
  /** Benchmarks this node's units (`node/lease/gpus/meter.ts`). */
  z.object({ kind: z.literal('measure'), ...NO_JOB_FIELDS })
])
export type TransferRequest = z.infer<typeof REQUEST>
export type StorageRequest = Extract<TransferRequest, { kind: 'storage' | 'saved' }>
export type RemainderRequest = Extract<TransferRequest, { kind: 'remainder' }>
export type ChangeRequest = Extract<TransferRequest, { kind: 'change' }>
export type DoubleLeaseRequest = Extract<TransferRequest, { kind: 'promise' }>
export type UploadRequest = Extract<TransferRequest, { kind: 'upload' | 'patch' }>
export type BucketRequest = Extract<TransferRequest, { kind: 'bucket' }>
export type KeepRequest = Extract<TransferRequest, { kind: 'keep' }>

/**
 * The first line of a response. `sizeBytes` is the size of the complete body. An invalid line is parsed as a failure.
 */
const RESPONSE = z.union([
  z.object({ ok: z.literal(true), sizeBytes: COUNT, headers: z.record(z.string(), z.string()).optional() }),
  z.object({
    ok: z.literal(false).catch(false),
    code: z.enum(TransferErrorCode).catch(TransferErrorCode.failed),
    message: z
      .string()
      .transform((text) => text.slice(0, 500))
      .catch('no reason given')
  })
])
export type TransferResponse = z.infer<typeof RESPONSE>

/** How long one phase of an attempt (`step`) took on one node. `startAt` is wall clock in ms. */
export interface StepSpan {
  step: string
  startAt: number
  ms: number
}

/** Longest first line in either direction. */
export const MAX_LINE_BYTES = 4096
/** The maximum size of a JSON response, such as an environment or a list of spans. */
export const MAX_JSON_BYTES = 256 * 1024

/** Bytes in one part or in several. */
type Chunk = Uint8Array | (Iterable<Uint8Array> & { subarray: () => Uint8Array })

/** A buffered reader for a libp2p stream. Unconsumed bytes are kept for the next call. */
export class StreamReader {
  readonly stream: Stream
  #chunks: AsyncIterator<Chunk>
  #rest: Uint8Array = new Uint8Array(0)
  #hasEnded = false

  constructor(stream: Stream) {
    this.stream = stream
    this.#chunks = chunks(stream)
    stream.addEventListener('remoteCloseWrite', () => (this.#hasEnded = true))
  }

  /** After the last byte: whether the connection was lost rather than closed by the peer. */
  get wasCut(): boolean {
    return !this.#hasEnded
  }

  /** The next bytes as they arrive; undefined at the end. */
  async read(): Promise<Uint8Array | undefined> {
    const parts = await this.#next()
    return parts?.subarray()
  }

  /** Like `read`, but returns the underlying buffers without copying them. */
  async parts(): Promise<Iterable<Uint8Array> | undefined> {
    const parts = await this.#next()
    return parts instanceof Uint8Array ? [parts] : parts
  }

  async #next(): Promise<Chunk | undefined> {
    if (this.#rest.length > 0) {
      const rest = this.#rest
      this.#rest = new Uint8Array(0)
      return rest
    }
    const next = await this.#chunks.next()
    return next.done === true ? undefined : next.value
  }

  /** Reads exactly `length` bytes. Throws a `TransferError` with the code `cut` if the stream ends before. */
  async exactly(length: number): Promise<Buffer> {
    const parts: Uint8Array[] = []
    let receivedBytes = 0
    while (receivedBytes < length) {
      const bytes = await this.read()
      if (bytes === undefined) throw new TransferError(TransferErrorCode.cut, 'the stream ended early')
      parts.push(bytes)
      receivedBytes += bytes.length
    }
    // Do not copy a single part. Otherwise every short read would copy all the buffered bytes after it.
    const [first = new Uint8Array(0)] = parts
    const all = parts.length > 1 ? Buffer.concat(parts) : Buffer.from(first.buffer, first.byteOffset, first.length)
    this.#rest = all.subarray(length)
    return all.subarray(0, length)
  }

  /** One line of JSON. Throws `bad-request` if it is too long or not an object. */
  async json(): Promise<Record<string, unknown>> {
    let line: Buffer = Buffer.alloc(0)
    for (;;) {
      const bytes = await this.read()
      if (bytes === undefined) throw new TransferError(TransferErrorCode.cut, 'the stream ended in its first line')
      line = Buffer.concat([line, bytes])
      const end = line.indexOf(10)
      if (end > MAX_LINE_BYTES || (end < 0 && line.length > MAX_LINE_BYTES))
        throw new TransferError(TransferErrorCode.badRequest, 'the first line is too long')
      if (end >= 0) {
        this.#rest = line.subarray(end + 1)
        const fields = tryParseJsonObject(line.subarray(0, end))
        if (fields !== undefined) return fields
        throw new TransferError(TransferErrorCode.badRequest, 'the first line is not a JSON object')
      }
    }
  }
}

/** Sends bytes with backpressure, since yamux would buffer without a limit. */
export async function sendBytes(stream: Stream, bytes: Uint8Array, signal?: AbortSignal): Promise<void> {
  await sendAll(stream, bytes, signal)
}

/** Sends an object as a line of JSON. */
export async function sendLine(stream: Stream, value: TransferRequest | TransferResponse): Promise<void> {
  await sendBytes(stream, Buffer.from(`${JSON.stringify(value)}\n`))
}

/** Responds with a JSON value, and closes the stream. */
export async function sendJson(stream: Stream, value: unknown, signal?: AbortSignal): Promise<void> {
  const text = Buffer.from(JSON.stringify(value))
  await sendLine(stream, { ok: true, sizeBytes: text.length })
  await sendBytes(stream, text, signal)
  await stream.close()
}

/** Checks a request field by field. Throws `bad-request`. */
export function checkRequest(value: unknown): TransferRequest {
  const { data, error } = REQUEST.safeParse(value)
  if (data !== undefined) return data
  throw new TransferError(TransferErrorCode.badRequest, `${String(error.issues[0]?.path[0])} is missing or not valid`)
}

export function parseTransferResponse(value: unknown): TransferResponse {
  return RESPONSE.safeParse(value).data ?? { ok: false, code: TransferErrorCode.failed, message: 'no reason given' }
}
