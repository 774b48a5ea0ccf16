/**
 * The format of `/swarm/job/1.0.0` streams: the client sends one line of JSON, the server answers with one line and
 * then bytes. libp2p has authenticated both peers, so nothing here is signed.
 */
import type { Stream } from '@libp2p/interface'
import * as z from 'zod'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { chunks, sendAll } from '../../network/p2p/frames.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import { fieldsIn } from '../../core/text/json.ts'

const DIGEST = z.string().regex(DIGEST_PATTERN)
const COUNT = z.int().min(0)
const SHORT_TEXT = z.string().max(128)
/** The attempt that a request is about. */
const OF_JOB = { job: z.string().regex(/^j-[0-9a-f]{16}$/), attempt: z.int().min(1) }
const OF_NO_JOB = { job: z.literal(''), attempt: z.literal(0) }

const OF_REPOSITORY = { repository: z.string().max(256), revision: SHORT_TEXT }
const HUB_QUESTION = z.discriminatedUnion('ask', [
  z.object({ ask: z.literal('pin'), ...OF_REPOSITORY, commit: z.string().regex(/^[0-9a-f]{40}$/) }),
  z.object({ ask: z.literal('list'), ...OF_REPOSITORY }),
  z.object({ ask: z.literal('file'), ...OF_REPOSITORY, path: z.string() })
])
export type HubQuestion = z.infer<typeof HUB_QUESTION>

/**
 * One request. Files (archives, outputs and complete logs) are fetched over `/swarm/blob/1.0.0`.
 */
const REQUEST = z.discriminatedUnion('kind', [
  z.object({
    kind: z.enum([
      /** The program's variables, for members only. */
      'env',
      /** The lock file that the lead resolved the requirements to, for members only. */
      'lock',
      /** The requester's permission for a member to fetch a `storage`. */
      'ticket',
      /** How long each step took on this node. */
      'spans',
      /** How much of its data sets this node has. */
      'data',
      /** How this node reaches the other members, as that changes. Versions before 0.2.0 do not know it. */
      'paths',
      /** How busy the lease's GPUs, cores and memory are, as that changes. Versions before 0.2.0 do not know it. */
      'usage',
      /** A TCP connection to Ray's dashboard. */
      'dashboard'
    ]),
    ...OF_JOB
  }),
  /** The program's log while it grows. */
  z.object({ kind: z.literal('log'), ...OF_JOB, offset: COUNT }),
  /**
   * An object of one of a run's two storages, or with an empty digest its index. Versions before 0.3.0 do not know `saved`,
   * where Swarm saved the files that the program wrote elsewhere.
   */
  z.object({
    kind: z.enum(['storage', 'saved']),
    ...OF_JOB,
    sha256: z.union([z.literal(''), DIGEST]),
    ticket: z.string().regex(/^[\w-]{1,512}$/),
    /** The version of the index that the asking node has. If it is still the latest, it comes without its entries. */
    have: z.object({ attempt: z.int(), seq: z.int() }).optional()
  }),
  /** A TCP connection to a port inside the lease's network. Versions before 0.2.0 do not know it. */
  z.object({ kind: z.literal('port'), ...OF_JOB, port: z.int().min(1).max(65_535) }),
  /**
   * A new program in the lease's sandbox (see `_swarm_attach/shell.py`), or a connection to its SSH server. Versions before 0.2.0
   * do not know them.
   */
  z.object({ kind: z.enum(['shell', 'ssh']), ...OF_JOB }),
  /** A connection to the services of this node, with the key of an invitation. Versions before 0.2.0 do not know it. */
  z.object({ kind: z.literal('service'), ...OF_NO_JOB, key: SHORT_TEXT }),
  /**
   * Shows a time that a provider signed, or a proof against it, both as base64 or empty (`node/jobs/double-leases/`). The answer has
   * the proof that is known. Versions before 0.3.0 do not know it.
   */
  z.object({ kind: z.literal('promise'), ...OF_NO_JOB, provider: SHORT_TEXT, time: z.string(), proof: z.string() }),
  /** The packed result with this digest is to stay with its provider, see `kept-results.ts`. Versions before 0.3.0 do not know it. */
  z.object({ kind: z.literal('keep'), ...OF_JOB, sha256: DIGEST, keepMs: COUNT }),
  /**
   * Uploads the packed result with this digest to the store at `origin`, see `direct-upload/messages.ts`. `totalBytes` is the
   * packed size of all members' results. Versions up to 0.3.0 do not know it.
   */
  z.object({ kind: z.literal('bucket'), ...OF_JOB, sha256: DIGEST, origin: z.string(), totalBytes: COUNT }),
  /** Deletes all attempts of a job, see `deletion.ts`. Versions up to 0.3.0 do not know it. `attempt` is ignored. */
  z.object({ kind: z.literal('forget'), ...OF_JOB, digests: z.array(DIGEST) }),
  /**
   * A job's archive as a difference or a patch, see `upload/`. Versions up to 0.3.0 do not know `upload`, and those up to
   * 0.5.0 do not know `patch`.
   */
  z.object({ kind: z.enum(['upload', 'patch']), ...OF_JOB, sha256: DIGEST }),
  /** A member asks the requester about a model, see `job-hub/requester-hub.ts`. Versions up to 0.3.0 do not know it. */
  z.object({ kind: z.literal('hub'), ...OF_JOB, question: HUB_QUESTION }),
  /** Lists the asking peer's volumes, or removes one and lists that. Versions up to 0.3.0 do not know it. */
  z.object({ kind: z.literal('volumes'), ...OF_NO_JOB, remove: SHORT_TEXT.optional() }),
  /** Measures how fast the units of this node are (`node/lease/gpus/meter.ts`). Versions before 0.3.0 do not know it. */
  z.object({ kind: z.literal('measure'), ...OF_NO_JOB })
])
export type TransferRequest = z.infer<typeof REQUEST>
export type StorageRequest = Extract<TransferRequest, { kind: 'storage' | 'saved' }>
export type DoubleLeaseRequest = Extract<TransferRequest, { kind: 'promise' }>
export type UploadRequest = Extract<TransferRequest, { kind: 'upload' | 'patch' }>
export type BucketRequest = Extract<TransferRequest, { kind: 'bucket' }>
export type KeepRequest = Extract<TransferRequest, { kind: 'keep' }>

/** First line of the answer. `sizeBytes` is the size of the whole answer. One that is not valid becomes a failure. */
const ANSWER = z.union([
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
export type TransferAnswer = z.infer<typeof ANSWER>

/** How long a step took on one node. `startAt` is wall clock in ms. */
export interface StepSpan {
  step: string
  startAt: number
  ms: number
}

/** Longest first line in either direction. */
export const MAX_LINE_BYTES = 4096
/** Largest answer in JSON, such as an environment or a list of spans. */
export const MAX_JSON_BYTES = 256 * 1024

/** Bytes in one part or in several. */
type Chunk = Uint8Array | (Iterable<Uint8Array> & { subarray: () => Uint8Array })

/** Reads a libp2p stream in pieces of any length. Bytes that were read too far stay for the next call. */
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

  /** After the last byte: whether the connection was lost, and not ended by the other side. */
  get wasCut(): boolean {
    return !this.#hasEnded
  }

  /** The next bytes as they arrive; undefined at the end. */
  async read(): Promise<Uint8Array | undefined> {
    const parts = await this.#next()
    return parts?.subarray()
  }

  /** The same in the parts in which they are in memory, without a copy. */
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

  /** Exactly `length` bytes. Throws `cut` if the stream ends before. */
  async exactly(length: number): Promise<Buffer> {
    const parts: Uint8Array[] = []
    let have = 0
    while (have < length) {
      const bytes = await this.read()
      if (bytes === undefined) throw new TransferError(TransferErrorCode.cut, 'the stream ended early')
      parts.push(bytes)
      have += bytes.length
    }
    // One part is not copied. Otherwise each of many short pieces would copy all that waits behind it.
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
        const fields = fieldsIn(line.subarray(0, end))
        if (fields !== undefined) return fields
        throw new TransferError(TransferErrorCode.badRequest, 'the first line is not a JSON object')
      }
    }
  }
}

/** Sends bytes and waits if the other side is slow: yamux would buffer without a limit. */
export async function sendBytes(stream: Stream, bytes: Uint8Array, signal?: AbortSignal): Promise<void> {
  await sendAll(stream, bytes, signal)
}

/** Sends an object as a line of JSON. */
export async function sendLine(stream: Stream, value: TransferRequest | TransferAnswer): Promise<void> {
  await sendBytes(stream, Buffer.from(`${JSON.stringify(value)}\n`))
}

/** Answers with a value as JSON, and ends the stream. */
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

export function checkAnswer(value: unknown): TransferAnswer {
  return ANSWER.safeParse(value).data ?? { ok: false, code: TransferErrorCode.failed, message: 'no reason given' }
}
