/**
 * The client for node-to-node transfers. It fetches files in chunks from all nodes that have them, and queries nodes
 * about their part of a job: environment, log, timings, datasets, dashboard and ports.
 */
import { addAbortListener } from 'node:events'
import { copyFile, stat } from 'node:fs/promises'
import type { Duplex } from 'node:stream'
import type { Stream } from '@libp2p/interface'
import type { Blob, Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { BlobError } from '../blob/errors.ts'
import type { FetchEvent } from '../blob/fetch-types.ts'
import { StreamSource } from '../blob/stream-source.ts'
import { fetchFile, type FetchFileOptions } from '../blob/single-file/fetch-file.ts'
import { parseSetProgress, type SetProgress } from '../data/progress.ts'
import type { Metrics } from '../../core/events/metrics.ts'
import type { EmitTo } from '../../network/interpreter/world.ts'
import type { PairView } from '../../network/paths/view.ts'
import { StoredVolume } from '../stored-volume.ts'
import { sanitizeUsageUpdate, type UsageUpdate } from '../../core/usage/view.ts'
import { sendTransferRequest, requestTransferJson, type Dialler } from './ask.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import { requestDeletion, type DeletionResponse, type DeletionScope } from './deletion.ts'
import { duplexOf } from './bridge.ts'
import { forgetLocalJob, localInput, requireLocalLease, type LocalResources } from './local.ts'
import { type KeepResponse, requestKeepResult } from './kept-results.ts'
import { requestLockFile } from './lock.ts'
import { checkPairs } from './pair-feed.ts'
import { type KeepRequest, MAX_JSON_BYTES, type StepSpan, type TransferRequest, type UploadRequest } from './wire.ts'
import { withChannel, withPipe } from './upload/channel.ts'
import type { Channel } from './upload/difference.ts'
import { findWheels } from './wheel-holders.ts'
import { digestOfFile } from '../../core/disk/file-bytes.ts'

/** Maximum timing spans accepted from one member. */
const MAX_SPANS = 500
const MAX_HUB_RESPONSE_BYTES = 16 * 2 ** 20

/** The part of the network layer that the client needs. */
export interface StreamOpener extends Dialler {
  readonly self: PeerId
  openBlobStream(to: PeerId, signal?: AbortSignal): Promise<Stream>
}

/** A file to fetch: an attempt's working directory archive (`work`), an output or log (`blob`), or a Python wheel. */
export interface BlobRequest {
  kind: 'work' | 'blob' | 'wheel'
  job: JobId
  attempt: number
  blob: Blob
}

export interface DownloadListeners extends Pick<FetchFileOptions, 'read'> {
  /** Called with the length of each chunk that has arrived. */
  onBytes?: (bytes: number) => void
}

/** All methods take a signal. They reject with `TransferError` or the signal's reason. */
export class TransferClient {
  #network: StreamOpener
  /** Handles the requests that are addressed to this node itself, without the network. */
  #local: LocalResources
  #metrics: Metrics
  #emit: EmitTo
  #openBlobStream = (to: PeerId, signal: AbortSignal): Promise<Stream> => this.#network.openBlobStream(to, signal)

  constructor(network: StreamOpener, local: LocalResources, metrics: Metrics, emit: EmitTo = () => {}) {
    this.#network = network
    this.#local = local
    this.#metrics = metrics
    this.#emit = emit
  }

  /**
   * Fetches a blob into `file` from all holders in parallel, keeping any valid chunks already in it. Resolves once size
   * and digest are verified. A holder that sends corrupt data is reported and not used again. Rejects with
   * `TransferError`. The caller must enforce any size limit.
   */
  async fetchBlob(
    request: BlobRequest,
    holders: PeerId[],
    file: string,
    signal: AbortSignal,
    { onBytes, read }: DownloadListeners = {}
  ): Promise<void> {
    const { kind, job, attempt, blob } = request
    const isHolder = holders.includes(this.#network.self)
    if (isHolder && kind === 'work') await this.#local.uploader?.assemble(job, blob.sha256)
    const localPath = isHolder ? this.#local.blob(blob.sha256) : undefined
    if (localPath !== undefined) return await copyLocal(localPath, blob, file)
    const sources = holders
      .filter((peer) => peer !== this.#network.self)
      .map(
        (peer) =>
          new StreamSource({ peer, isComplete: true, scope: { kind, job, attempt }, open: this.#openBlobStream })
      )
    try {
      const onEvent = (event: FetchEvent): void => {
        this.#onEvent(request, event)
        if (event.type === 'chunk') onBytes?.(event.sizeBytes)
      }
      await fetchFile({ blob, sources, file, signal, onEvent, read })
    } catch (error) {
      signal.throwIfAborted()
      throw asTransferError(error)
    } finally {
      for (const source of sources) source.close()
    }
  }

  /**
   * Runs the provider's side of an incremental upload. Undefined if the requester does not want its archive cached
   * here.
   */
  async upload<T>(
    requester: PeerId,
    request: UploadRequest,
    signal: AbortSignal,
    receive: (channel: Channel) => Promise<T>
  ): Promise<T | undefined> {
    if (requester === this.#network.self) {
      const sender = await this.#local.uploader?.senderOf(request)
      return sender && (await withPipe(sender.send, receive))
    }
    const { reader, sizeBytes } = await sendTransferRequest(this.#network, requester, request, signal)
    return await withChannel(
      reader,
      signal,
      (direction, bytes) => this.#metrics.transferredBytes.inc({ kind: 'work', direction }, bytes),
      async (channel) => (sizeBytes === 0 ? undefined : await receive(channel))
    )
  }

  /** Finds the members of a job that have each of these wheels, see `findWheels`. */
  async wheelHolders(
    scope: Pick<BlobRequest, 'job' | 'attempt'>,
    wheels: readonly Digest[],
    members: readonly PeerId[],
    signal: AbortSignal
  ): Promise<Map<Digest, PeerId[]>> {
    const sources = members.map(
      (peer) => new StreamSource({ peer, scope: { ...scope, kind: 'wheel' }, open: this.#openBlobStream })
    )
    return await findWheels(sources, wheels, signal)
  }

  #onEvent({ kind, job, attempt, blob }: BlobRequest, event: FetchEvent): void {
    if (event.type === 'chunk') this.#metrics.transferredBytes.inc({ kind, direction: 'in' }, event.sizeBytes)
    if (event.type !== 'banned') return
    const { source: peer, index, expected, got } = event
    this.#emit({ event: 'transfer:liar', job, attempt, peer, sha256: blob.sha256, chunk: index, expected, got })
  }

  /** Sends a request of the job's model hub proxy to the requester. */
  async askHub(requester: PeerId, request: TransferRequest & { kind: 'hub' }, signal: AbortSignal): Promise<unknown> {
    if (requester === this.#network.self) return await this.#local.hub?.answer(request.job, request.question)
    return await requestTransferJson(this.#network, requester, request, signal, MAX_HUB_RESPONSE_BYTES)
  }

  /** Fetches the environment variables of a job's program. The caller keeps them in memory. */
  async fetchEnv(requester: PeerId, job: JobId, attempt: number, signal: AbortSignal): Promise<Record<string, string>> {
    if (requester === this.#network.self) return await this.#local.env(job, requester)
    const value = await requestTransferJson(this.#network, requester, { kind: 'env', job, attempt }, signal)
    const entries = typeof value === 'object' && value !== null ? Object.entries(value) : []
    if (entries.some(([, text]) => typeof text !== 'string'))
      throw new TransferError(TransferErrorCode.badRequest, 'the environment has values that are not text')
    return Object.fromEntries(entries) as Record<string, string>
  }

  /**
   * Fetches the lock file of an attempt's environment, waiting until the lead (the member that runs the program) has
   * created it.
   */
  async fetchLock(lead: PeerId, job: JobId, attempt: number, signal: AbortSignal): Promise<string> {
    return await requestLockFile(
      async () => await requestTransferJson(this.#network, lead, { kind: 'lock', job, attempt }, signal),
      signal
    )
  }

  /** Asks a provider to keep an attempt's result for a later job. Rejects if it cannot. */
  async keepResult(provider: PeerId, request: Omit<KeepRequest, 'kind'>, signal: AbortSignal): Promise<KeepResponse> {
    const keep = { kind: 'keep', ...request } as const
    const send = async (): Promise<unknown> =>
      provider === this.#network.self
        ? await this.#local.keep(keep)
        : await requestTransferJson(this.#network, provider, keep, signal)
    return await requestKeepResult(send, signal)
  }

  /**
   * Sends one request to a provider to delete a job of this node. Idempotent. Rejects if the provider is unreachable,
   * refuses or fails.
   */
  async forget(provider: PeerId, { job, digests }: DeletionScope, signal: AbortSignal): Promise<DeletionResponse> {
    const { self } = this.#network
    const request = { kind: 'forget' as const, job, attempt: 1, digests: [...digests] }
    const send = async (): Promise<unknown> =>
      await (provider === self
        ? forgetLocalJob(this.#local, request, self)
        : requestTransferJson(this.#network, provider, request, signal))
    return await requestDeletion(send, { provider, requester: self, job, digests })
  }

  /** Lists this node's volumes on a provider. With `remove`, returns the ones that the provider deleted. */
  async volumes(provider: PeerId, remove: string | undefined, signal: AbortSignal): Promise<StoredVolume[]> {
    const found = await (provider === this.#network.self
      ? this.#local.volumes?.(provider, remove)
      : requestTransferJson(this.#network, provider, { kind: 'volumes', job: '', attempt: 0, remove }, signal))
    return StoredVolume.array().parse(found)
  }

  /** A member's self-reported timings of its work on an attempt, for display only. */
  async fetchSpans(member: PeerId, job: JobId, attempt: number, signal: AbortSignal): Promise<StepSpan[]> {
    const value = await requestTransferJson(this.#network, member, { kind: 'spans', job, attempt }, signal)
    return Array.isArray(value) ? value.filter(isSpan).slice(0, MAX_SPANS) : []
  }

  /** A member's self-reported dataset download progress, for display only. */
  async fetchData(member: PeerId, job: JobId, attempt: number, signal: AbortSignal): Promise<SetProgress[]> {
    return parseSetProgress(await requestTransferJson(this.#network, member, { kind: 'data', job, attempt }, signal))
  }

  /**
   * Streams the program's log from `offset`. Returns when the log is complete. Throws a `TransferError` with the code
   * `cut` if the stream ends before that.
   */
  async *followLog(
    lead: PeerId,
    job: JobId,
    attempt: number,
    offset: number,
    signal: AbortSignal
  ): AsyncGenerator<Buffer> {
    if (lead === this.#network.self) {
      const log = this.#local.liveLog(job, attempt)
      if (log === undefined) throw new TransferError(TransferErrorCode.gone, `the log of ${job}/${attempt} is not here`)
      return yield* log.read(offset, signal)
    }
    for await (const bytes of this.#readFrames(lead, { kind: 'log', job, attempt, offset }, 1 << 20, signal)) {
      this.#metrics.transferredBytes.inc({ kind: 'log', direction: 'in' }, bytes.length)
      yield bytes
    }
  }

  /** Streams the job's standard input from `offset`. See `JobInput.read`. */
  readInput(
    requester: PeerId,
    job: JobId,
    attempt: number,
    offset: number,
    signal: AbortSignal
  ): AsyncIterable<Buffer> {
    if (requester === this.#network.self) return localInput(this.#local, job).read(offset, signal)
    return this.#readFrames(requester, { kind: 'stdin', job, attempt, offset }, 1 << 20, signal)
  }

  /**
   * Streams a member's self-reported network paths to the other members, initially and after each change. Returns when
   * its part in the attempt is over.
   */
  async *followPaths(member: PeerId, job: JobId, attempt: number, signal: AbortSignal): AsyncGenerator<PairView[]> {
    if (member === this.#network.self) {
      for await (const pairs of this.#local.lease(job, attempt)?.paths.read(signal) ?? []) yield [...pairs]
      return
    }
    const frames = this.#readFrames(member, { kind: 'paths', job, attempt }, MAX_JSON_BYTES, signal)
    for await (const bytes of frames) yield checkPairs(JSON.parse(bytes.toString('utf8')))
  }

  /** Streams a member's usage in an attempt: first all known values, then updates. Returns when its part is over. */
  async *followUsage(member: PeerId, job: JobId, attempt: number, signal: AbortSignal): AsyncGenerator<UsageUpdate> {
    if (member === this.#network.self) return yield* this.#local.lease(job, attempt)?.usage.feed.read(signal) ?? []
    const frames = this.#readFrames(member, { kind: 'usage', job, attempt }, MAX_JSON_BYTES, signal)
    for await (const bytes of frames) yield sanitizeUsageUpdate(JSON.parse(bytes.toString('utf8')))
  }

  /**
   * Streams a response of length-prefixed frames, up to the empty frame that ends it. Throws a `TransferError` with the
   * code `cut` if the stream ends before that.
   */
  async *#readFrames(
    from: PeerId,
    request: TransferRequest,
    maxBytes: number,
    signal: AbortSignal
  ): AsyncGenerator<Buffer> {
    const { reader } = await sendTransferRequest(this.#network, from, request, signal)
    const { stream } = reader
    const stop = (): void => stream.abort(new Error('no longer wanted'))
    using _ = addAbortListener(signal, stop)
    let isComplete = false
    try {
      for (;;) {
        const length = (await reader.exactly(4)).readUInt32BE(0)
        isComplete = length === 0
        if (isComplete) return
        if (length > maxBytes)
          throw new TransferError(TransferErrorCode.tooLarge, `the ${request.kind} comes in a piece of ${length} bytes`)
        yield await reader.exactly(length)
      }
    } finally {
      // Abort an unfinished stream, because `close` ends only this side: the peer would keep sending, and count it
      // against this node's stream limit.
      if (isComplete) stream.close().catch(() => {})
      else stop()
    }
  }

  /** Opens a connection to the job's Ray dashboard. */
  async dashboard(
    head: PeerId,
    job: JobId,
    attempt: number,
    signal: AbortSignal
  ): Promise<{ socket: Duplex; headers: Record<string, string> }> {
    if (head === this.#network.self) return await requireLocalLease(this.#local, job, attempt).ray.dashboard()
    const { reader, headers } = await sendTransferRequest(
      this.#network,
      head,
      { kind: 'dashboard', job, attempt },
      signal
    )
    return { socket: duplexOf(reader), headers }
  }

  /** Opens a TCP connection to a port inside a member's lease. Waits briefly if the program is not listening yet. */
  async port(member: PeerId, job: JobId, attempt: number, port: number, signal: AbortSignal): Promise<Duplex> {
    if (member === this.#network.self)
      return await requireLocalLease(this.#local, job, attempt).ports.connect(port, signal)
    return await this.#connect(member, { kind: 'port', job, attempt, port }, signal)
  }

  /** Opens a connection to a node's services, using a key that it issued. */
  async service(node: PeerId, key: string, signal: AbortSignal): Promise<Duplex> {
    return await this.#connect(node, { kind: 'service', job: '', attempt: 0, key }, signal)
  }

  /** Opens a connection for benchmarking a provider's units. */
  async measure(provider: PeerId, signal: AbortSignal): Promise<Duplex> {
    return await this.#connect(provider, { kind: 'measure', job: '', attempt: 0 }, signal)
  }

  /** Opens a connection to a new shell in a member's sandbox, or to its SSH server. */
  async attach(
    member: PeerId,
    job: JobId,
    attempt: number,
    program: 'shell' | 'ssh',
    signal: AbortSignal
  ): Promise<Duplex> {
    if (member === this.#network.self)
      return await requireLocalLease(this.#local, job, attempt).attachments.open(program, signal)
    return await this.#connect(member, { kind: program, job, attempt }, signal)
  }

  async #connect(to: PeerId, request: TransferRequest, signal: AbortSignal): Promise<Duplex> {
    return duplexOf((await sendTransferRequest(this.#network, to, request, signal)).reader)
  }
}

/** Converts an error of `node/files/blob`. */
function asTransferError(error: unknown): TransferError {
  if (error instanceof TransferError) return error
  const { message, code } = error as Error & { code?: string }
  const matchingCode = Object.values(TransferErrorCode).find((each) => each === code)
  const fallback = error instanceof BlobError ? TransferErrorCode.unreachable : TransferErrorCode.failed
  return new TransferError(matchingCode ?? fallback, message, { cause: error })
}

/** Copies a blob from this node's own store, unless `file` is that blob already. */
async function copyLocal(path: string, blob: Blob, file: string): Promise<void> {
  const { size } = await stat(file).catch(() => ({ size: -1 }))
  if (size === blob.sizeBytes && (await digestOfFile(file)) === blob.sha256) return
  await copyFile(path, file)
}

function isSpan(value: unknown): value is StepSpan {
  const { step, startAt, ms } = value as Partial<StepSpan>
  return typeof step === 'string' && step.length <= 64 && Number.isFinite(startAt) && Number.isFinite(ms)
}
