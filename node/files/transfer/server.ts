/**
 * Serves `/swarm/job/1.0.0`: logs, environment variables, timings and other data of the jobs on this node. `Access`
 * authorizes each request.
 */
import type { Duplex } from 'node:stream'
import type { Stream } from '@libp2p/interface'
import { MAX_SLOTS_PER_REQUESTER } from '../../../protocol/limits.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { SetProgress } from '../data/progress.ts'
import type { Metrics } from '../../core/events/metrics.ts'
import type { EmitTo } from '../../network/interpreter/world.ts'
import { type Access, isAllowed } from './access.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import { duplexOf, servePort, serveSocket } from './bridge.ts'
import { forgetLocalJob, localInput, requireLocalLease, type LocalResources } from './local.ts'
import type { Uploader } from './upload/uploader.ts'
import type { DirectUploads } from './direct-upload/provider.ts'
import { lockResponse } from './lock.ts'
import { Slots, type Slot } from '../../core/slots.ts'
import {
  checkRequest,
  sendBytes,
  sendJson,
  sendLine,
  type DoubleLeaseRequest,
  type StepSpan,
  type ChangeRequest,
  type RemainderRequest,
  type StorageRequest,
  StreamReader,
  type TransferRequest
} from './wire.ts'
import { needsCurrentPeer } from './ask.ts'

/** Limits on concurrent streams, per peer and in total. */
const MAX_PER_PEER = 16
const MAX_STREAMS = 256
/** Limits on TCP connections into leases. A single browser page opens many. */
const MAX_CONNECTIONS_PER_PEER = 128
const MAX_CONNECTIONS = 1024
/**
 * Long-lived requests that stay open while a job runs. They have their own limit, so that a requester with many jobs
 * here can still send other requests.
 */
const FEED_KINDS: ReadonlyArray<TransferRequest['kind']> = ['log', 'stdin', 'paths', 'usage', 'bucket', 'change']
/** How long a peer may take to send its request. */
const REQUEST_TIMEOUT_MS = 10_000

/** Remote access to the checkpoint storages of jobs on this node. */
export interface StorageAccess {
  /** Issues a ticket with which this node, as the job's requester, authorizes a member to fetch the storage. */
  ticket(peer: PeerId, job: JobId, attempt: number): string
  /** Sends a storage to a node with such a ticket. */
  serve(stream: Stream, request: StorageRequest, from: PeerId, signal: AbortSignal, isBusy?: boolean): Promise<void>
}

/** Dependencies and request handlers of `TransferServer`. */
export interface ServerOptions {
  access: Access
  local: LocalResources
  /** The peers that need an update. */
  outdated?: ReadonlyMap<PeerId, string>
  /** Whether requesters may attach to their running jobs here. */
  letsIn: () => boolean
  /**
   * Returns the handler for a connection to this node's services. Rejects with `refused` if the key grants this peer no
   * access.
   */
  service: (key: string, from: PeerId) => Promise<(connection: Duplex) => void>
  /** Lets a peer benchmark this node's units. Rejects if that is not allowed, or not possible now. */
  measure: (from: PeerId) => Promise<(connection: Duplex) => Promise<void>>
  /**
   * Handles a `promise` request. It detects whether a provider has leased the same units twice, by comparing what the
   * provider signed for this node and for others.
   */
  promises: (request: DoubleLeaseRequest, from: PeerId) => object
  /** Serves the files that attempts left in a job's checkpoint storage on this node. */
  storages: StorageAccess
  /** Serves the automatic backup of files that programs wrote outside that storage. */
  saved: Pick<StorageAccess, 'serve'> & {
    serveChange(stream: Stream, request: ChangeRequest, signal: AbortSignal): Promise<void>
  }
  /** Absent only in tests. */
  remainders?: { offer(request: RemainderRequest, signal: AbortSignal): Promise<unknown> }
  uploader: Pick<Uploader, 'serve'>
  directUploads: Pick<DirectUploads, 'serve'>
  /** How long each phase of an attempt took on this node. */
  spans: (job: JobId, attempt: number) => Promise<StepSpan[]>
  /** Download progress of the attempt's datasets on this node. */
  data: (job: JobId, attempt: number) => Promise<SetProgress[]>
  emit: EmitTo
  metrics: Metrics
}

/** `serve` is the handler for `P2p.handleStream`. It never rejects, whatever a peer sends. */
export class TransferServer {
  #options: ServerOptions
  #requests = new Slots(MAX_PER_PEER, MAX_STREAMS)
  #connections = new Slots(MAX_CONNECTIONS_PER_PEER, MAX_CONNECTIONS)
  #feeds = new Slots(FEED_KINDS.length * MAX_SLOTS_PER_REQUESTER, MAX_CONNECTIONS)
  #stopping = new AbortController()
  /** The streams of requesters that are attached, or attaching, to their jobs. */
  #attached = new Set<Stream>()

  constructor(options: ServerOptions) {
    this.#options = options
  }

  async serve(stream: Stream, from: PeerId): Promise<void> {
    using slot = this.#stopping.signal.aborted ? undefined : this.#requests.take(from)
    if (slot === undefined) {
      await refuse(stream, TransferErrorCode.busy, 'too many concurrent streams')
      return
    }
    try {
      await this.#handleRequest(stream, from, slot)
    } catch (error) {
      const { code, message } =
        error instanceof TransferError
          ? error
          : { code: TransferErrorCode.failed, message: 'the node failed to handle the request; see its event log' }
      this.#options.emit({
        event: 'transfer:refused',
        peer: from,
        code,
        reason: error instanceof Error ? error.message : String(error)
      })
      await refuse(stream, code, message)
    }
  }

  /** Aborts all responses. */
  stop(): void {
    this.#stopping.abort()
  }

  /** Detaches all requesters from their jobs. The jobs keep running. */
  closeAttachments(): void {
    for (const stream of this.#attached)
      stream.abort(new Error('this provider no longer allows attaching to running jobs'))
  }

  #assertAttachAllowed(): void {
    if (this.#options.letsIn()) return
    throw new TransferError(TransferErrorCode.noAttach, 'this provider does not allow attaching to running jobs')
  }

  async #handleRequest(stream: Stream, from: PeerId, slot: Slot): Promise<void> {
    const reader = new StreamReader(stream)
    const requestTimeout = setTimeout(() => stream.abort(new Error('no request arrived')), REQUEST_TIMEOUT_MS)
    const request = await reader
      .json()
      .finally(() => clearTimeout(requestTimeout))
      .then(checkRequest)
    // The peer would take a refusal as final, but retries a broken stream.
    if (needsCurrentPeer(request) && this.#options.outdated?.has(from) === true)
      return stream.abort(new Error('outdated peer'))
    const { job, attempt } = request
    if (!isAllowed(this.#options.access, request, from))
      throw new TransferError(TransferErrorCode.refused, `${request.kind} of ${job}/${attempt} is not for this peer`)
    using feed = FEED_KINDS.includes(request.kind) ? this.#feeds.take(from) : undefined
    if (feed !== undefined) slot.free()
    const { local } = this.#options
    switch (request.kind) {
      case 'promise':
        return await sendJson(stream, this.#options.promises(request, from))
      case 'env':
        return await sendJson(stream, await local.env(job, from))
      case 'hub':
        return await sendJson(stream, await local.hub?.answer(job, request.question))
      case 'lock':
        return await sendJson(stream, await lockResponse(local.lease(job, attempt)?.environment.lock))
      case 'spans':
        return await sendJson(stream, await this.#options.spans(job, attempt))
      case 'keep':
        return await sendJson(stream, await local.keep(request))
      case 'volumes':
        return await sendJson(stream, (await local.volumes?.(from, request.remove)) ?? null)
      case 'forget':
        return await sendJson(stream, await forgetLocalJob(local, request, from))
      case 'data':
        return await sendJson(stream, await this.#options.data(job, attempt))
      case 'ticket':
        return await sendJson(stream, this.#options.storages.ticket(from, job, attempt))
      case 'storage':
        return await this.#options.storages.serve(stream, request, from, this.#stopping.signal)
      case 'saved': {
        const isBusy = local.lease(job, attempt)?.usage.isTransferring?.()
        return await this.#options.saved.serve(stream, request, from, this.#stopping.signal, isBusy)
      }
      case 'remainder':
        return await sendJson(stream, (await this.#options.remainders?.offer(request, this.#stopping.signal)) ?? null)
      case 'change':
        return await this.#options.saved.serveChange(stream, request, this.#stopping.signal)
      case 'upload':
      case 'patch':
        return await this.#options.uploader.serve(reader, request, from, this.#stopping.signal)
      case 'bucket':
        return await this.#options.directUploads.serve(reader, request, from, this.#stopping.signal)
      case 'log':
        return await this.#serveLog(stream, request)
      case 'stdin':
        return await this.#sendChunks(stream, (signal) => localInput(local, job).read(request.offset, signal))
      case 'paths':
        return await this.#serveFeed(stream, request, local.lease(job, attempt)?.paths)
      case 'usage':
        return await this.#serveFeed(stream, request, local.lease(job, attempt)?.usage.feed)
      case 'dashboard': {
        // Ray's dashboard accepts commands, so it gives the same access to the job as a shell.
        this.#assertAttachAllowed()
        this.#attached.add(stream)
        try {
          const { socket, headers } = await requireLocalLease(local, job, attempt).ray.dashboard()
          return await serveSocket(reader, socket, { ok: true, sizeBytes: 0, headers })
        } finally {
          this.#attached.delete(stream)
        }
      }
      case 'service': {
        using connection = this.#connections.take(from)
        if (connection === undefined) throw new TransferError(TransferErrorCode.busy, 'too many concurrent connections')
        slot.free()
        const accept = await this.#options.service(request.key, from)
        // The handler also gets a stream that has broken meanwhile, so that it releases what it has reserved.
        await sendLine(stream, { ok: true, sizeBytes: 0 }).catch((error: Error) => stream.abort(error))
        const incoming = duplexOf(reader)
        const closed = new Promise<void>((resolve) => incoming.once('close', resolve))
        accept(incoming)
        return await closed
      }
      case 'measure': {
        const serve = await this.#options.measure(from)
        await sendLine(stream, { ok: true, sizeBytes: 0 })
        return await serve(duplexOf(reader))
      }
      case 'shell':
      case 'ssh':
      case 'port': {
        this.#assertAttachAllowed()
        using connection = this.#connections.take(from)
        if (connection === undefined) throw new TransferError(TransferErrorCode.busy, 'too many concurrent connections')
        slot.free()
        this.#attached.add(stream)
        return await servePort(reader, async (signal) => {
          const { ports, attachments } = requireLocalLease(local, job, attempt)
          return request.kind === 'port'
            ? await ports.connect(request.port, signal)
            : await attachments.open(request.kind, signal)
        }).finally(() => this.#attached.delete(stream))
      }
    }
  }

  async #serveLog(stream: Stream, { job, attempt, offset }: TransferRequest & { offset: number }): Promise<void> {
    const log = this.#options.local.liveLog(job, attempt)
    if (log === undefined) throw new TransferError(TransferErrorCode.gone, `the log of ${job}/${attempt} is not here`)
    await this.#sendChunks(
      stream,
      (signal) => log.read(offset, signal),
      (chunk) => this.#options.metrics.transferredBytes.inc({ kind: 'log', direction: 'out' }, chunk.length)
    )
  }

  /** Streams a feed's updates as JSON. */
  async #serveFeed(
    stream: Stream,
    { job, attempt }: TransferRequest,
    feed: { read: (signal: AbortSignal) => AsyncIterable<unknown> } | undefined
  ): Promise<void> {
    if (feed === undefined) throw new TransferError(TransferErrorCode.gone, `${job}/${attempt} has no lease here`)
    await this.#sendChunks(stream, async function* (signal) {
      for await (const value of feed.read(signal)) yield Buffer.from(JSON.stringify(value))
    })
  }

  /** Streams chunks, each with a 4-byte length prefix. Length 0 marks the end. */
  async #sendChunks(
    stream: Stream,
    read: (signal: AbortSignal) => AsyncIterable<Buffer>,
    onSent: (chunk: Buffer) => void = () => {}
  ): Promise<void> {
    const streamClosed = new AbortController()
    const signal = AbortSignal.any([streamClosed.signal, this.#stopping.signal])
    stream.addEventListener('close', () => streamClosed.abort())
    await sendLine(stream, { ok: true, sizeBytes: 0 })
    for await (const chunk of read(signal)) {
      await sendBytes(stream, frame(chunk), signal)
      onSent(chunk)
    }
    if (!signal.aborted) await sendBytes(stream, frame(new Uint8Array(0)))
    await stream.close()
  }
}

function frame(bytes: Uint8Array): Buffer {
  const framed = Buffer.allocUnsafe(4 + bytes.length)
  framed.writeUInt32BE(bytes.length, 0)
  framed.set(bytes, 4)
  return framed
}

/** Tries to send an error response. The stream may be closed already, or in the middle of a response. */
async function refuse(stream: Stream, code: TransferErrorCode, message: string): Promise<void> {
  try {
    if (stream.status === 'open') {
      await sendLine(stream, { ok: false, code, message })
      await stream.close()
    }
  } catch {
    stream.abort(new Error(message))
  }
}
