/**
 * Serves `/swarm/job/1.0.0`: logs, variables, timings and more of the jobs on this node. `Access` decides what a peer
 * may have.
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
import { forgetIn, leaseIn, type Local } from './local.ts'
import type { Uploader } from './upload/uploader.ts'
import type { DirectUploads } from './direct-upload/provider.ts'
import { lockAnswer } from './lock.ts'
import { Slots, type Slot } from '../../core/slots.ts'
import {
  checkRequest,
  sendBytes,
  sendJson,
  sendLine,
  type DoubleLeaseRequest,
  type StepSpan,
  type StorageRequest,
  StreamReader,
  type TransferRequest
} from './wire.ts'

/** Most streams that are served at the same time, for one peer and for all. */
const MAX_PER_PEER = 16
const MAX_STREAMS = 256
/** The same for TCP connections into leases. One page in a browser opens many. */
const MAX_CONNECTIONS_PER_PEER = 128
const MAX_CONNECTIONS = 1024
/** These stay open while a job runs. They count separately, so that a requester with many jobs here can still send requests. */
const FEEDS: ReadonlyArray<TransferRequest['kind']> = ['log', 'paths', 'usage', 'bucket']
/** How long a peer may take to send its request. */
const REQUEST_MS = 10_000

/** What other nodes may ask about the storages of runs on this node. */
export interface StorageAccess {
  /** This node's permission, as a job's requester, for a member to fetch the storage. */
  ticket(peer: PeerId, job: JobId, attempt: number): string
  /** Sends a storage to a node with such a ticket. */
  serve(stream: Stream, request: StorageRequest, from: PeerId, signal: AbortSignal): Promise<void>
}

/** What `TransferServer` serves. */
export interface ServerOptions {
  access: Access
  local: Local
  /** Whether requesters may connect to what runs in their leases here. */
  letsIn: () => boolean
  /** Takes a connection to this node's services. Rejects with `refused` if the key lets this peer in nowhere. */
  service: (key: string, from: PeerId) => Promise<(connection: Duplex) => void>
  /** Lets a peer measure this node's units. Rejects if it may not, or not now. */
  measure: (from: PeerId) => Promise<(connection: Duplex) => Promise<void>>
  /** Compares what a provider signed for this node and for others. */
  promises: (request: DoubleLeaseRequest, from: PeerId) => object
  /** What attempts left in a run's storage on this node. */
  storages: StorageAccess
  /** What was saved of the files that programs wrote elsewhere. */
  saved: Pick<StorageAccess, 'serve'>
  uploader: Pick<Uploader, 'serve'>
  directUploads: Pick<DirectUploads, 'serve'>
  /** How long each step of an attempt took on this node. */
  spans: (job: JobId, attempt: number) => Promise<StepSpan[]>
  /** How much of the attempt's data sets this node has. */
  data: (job: JobId, attempt: number) => Promise<SetProgress[]>
  emit: EmitTo
  metrics: Metrics
}

/** `serve` is the handler for `P2p.handleStream`. It never rejects, whatever a peer sends. */
export class TransferServer {
  #options: ServerOptions
  #requests = new Slots(MAX_PER_PEER, MAX_STREAMS)
  #connections = new Slots(MAX_CONNECTIONS_PER_PEER, MAX_CONNECTIONS)
  #feeds = new Slots(FEEDS.length * MAX_SLOTS_PER_REQUESTER, MAX_CONNECTIONS)
  #stopping = new AbortController()
  /** The streams of requesters that are in their jobs, or about to get in. */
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
      await this.#answer(stream, from, slot)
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

  /** Ends all answers. */
  stop(): void {
    this.#stopping.abort()
  }

  /** Ends the connections of all requesters into their jobs. The jobs go on. */
  closeAttachments(): void {
    for (const stream of this.#attached)
      stream.abort(new Error('this provider no longer allows attaching to running jobs'))
  }

  #throwIfClosed(): void {
    if (this.#options.letsIn()) return
    throw new TransferError(TransferErrorCode.noAttach, 'this provider does not allow attaching to running jobs')
  }

  async #answer(stream: Stream, from: PeerId, slot: Slot): Promise<void> {
    const reader = new StreamReader(stream)
    const late = setTimeout(() => stream.abort(new Error('no request arrived')), REQUEST_MS)
    const request = await reader
      .json()
      .finally(() => clearTimeout(late))
      .then(checkRequest)
    const { job, attempt } = request
    if (!isAllowed(this.#options.access, request, from))
      throw new TransferError(TransferErrorCode.refused, `${request.kind} of ${job}/${attempt} is not for this peer`)
    using feed = FEEDS.includes(request.kind) ? this.#feeds.take(from) : undefined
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
        return await sendJson(stream, await lockAnswer(local.lease(job, attempt)?.environment.lock))
      case 'spans':
        return await sendJson(stream, await this.#options.spans(job, attempt))
      case 'keep':
        return await sendJson(stream, await local.keep(request))
      case 'volumes':
        return await sendJson(stream, (await local.volumes?.(from, request.remove)) ?? null)
      case 'forget':
        return await sendJson(stream, await forgetIn(local, request, from))
      case 'data':
        return await sendJson(stream, await this.#options.data(job, attempt))
      case 'ticket':
        return await sendJson(stream, this.#options.storages.ticket(from, job, attempt))
      case 'storage':
        return await this.#options.storages.serve(stream, request, from, this.#stopping.signal)
      case 'saved':
        return await this.#options.saved.serve(stream, request, from, this.#stopping.signal)
      case 'upload':
      case 'patch':
        return await this.#options.uploader.serve(reader, request, from, this.#stopping.signal)
      case 'bucket':
        return await this.#options.directUploads.serve(reader, request, from, this.#stopping.signal)
      case 'log':
        return await this.#log(stream, request)
      case 'paths':
        return await this.#feed(stream, request, local.lease(job, attempt)?.paths)
      case 'usage':
        return await this.#feed(stream, request, local.lease(job, attempt)?.usage.feed)
      case 'dashboard': {
        // Ray takes commands there, so it is a way into the job like a shell.
        this.#throwIfClosed()
        this.#attached.add(stream)
        try {
          const { socket, headers } = await leaseIn(local, job, attempt).ray.dashboard()
          return await serveSocket(reader, socket, { ok: true, sizeBytes: 0, headers })
        } finally {
          this.#attached.delete(stream)
        }
      }
      case 'service': {
        using connection = this.#connections.take(from)
        if (connection === undefined) throw new TransferError(TransferErrorCode.busy, 'too many concurrent connections')
        const take = await this.#options.service(request.key, from)
        slot.free()
        await sendLine(stream, { ok: true, sizeBytes: 0 })
        const incoming = duplexOf(reader)
        const closed = new Promise<void>((resolve) => incoming.once('close', resolve))
        take(incoming)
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
        this.#throwIfClosed()
        using connection = this.#connections.take(from)
        if (connection === undefined) throw new TransferError(TransferErrorCode.busy, 'too many concurrent connections')
        slot.free()
        this.#attached.add(stream)
        return await servePort(reader, async (signal) => {
          const { ports, attachments } = leaseIn(local, job, attempt)
          return request.kind === 'port'
            ? await ports.connect(request.port, signal)
            : await attachments.open(request.kind, signal)
        }).finally(() => this.#attached.delete(stream))
      }
    }
  }

  async #log(stream: Stream, { job, attempt, offset }: TransferRequest & { kind: 'log' }): Promise<void> {
    const log = this.#options.local.liveLog(job, attempt)
    if (log === undefined) throw new TransferError(TransferErrorCode.gone, `the log of ${job}/${attempt} is not here`)
    await this.#sendPieces(
      stream,
      (signal) => log.read(offset, signal),
      (piece) => this.#options.metrics.transferredBytes.inc({ kind: 'log', direction: 'out' }, piece.length)
    )
  }

  /** Sends what a feed tells as it changes, as JSON. */
  async #feed(
    stream: Stream,
    { job, attempt }: TransferRequest,
    feed: { read: (signal: AbortSignal) => AsyncIterable<unknown> } | undefined
  ): Promise<void> {
    if (feed === undefined) throw new TransferError(TransferErrorCode.gone, `${job}/${attempt} has no lease here`)
    await this.#sendPieces(stream, async function* (signal) {
      for await (const value of feed.read(signal)) yield Buffer.from(JSON.stringify(value))
    })
  }

  /** Sends pieces as they come, each after its length in 4 bytes. Length 0 means that nothing more will come. */
  async #sendPieces(
    stream: Stream,
    read: (signal: AbortSignal) => AsyncIterable<Buffer>,
    onSent: (piece: Buffer) => void = () => {}
  ): Promise<void> {
    const gone = new AbortController()
    const signal = AbortSignal.any([gone.signal, this.#stopping.signal])
    stream.addEventListener('close', () => gone.abort())
    await sendLine(stream, { ok: true, sizeBytes: 0 })
    for await (const piece of read(signal)) {
      await sendBytes(stream, frame(piece), signal)
      onSent(piece)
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

/** Tries to send a refusal. The stream may be closed already, or in the middle of an answer. */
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
