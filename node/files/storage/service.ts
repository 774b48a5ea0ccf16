/**
 * The node's service for job storage: files such as checkpoints that a job's program writes to `/storage`, and that
 * survive the loss of a provider.
 *
 * The program writes to its member's job API (`storage-route.ts`). One member, the head, serves all members
 * (`primary.ts`) from its disk (`disk-store.ts`), and replicates to one other member (`replicas.ts`,
 * `replica-route.ts`). The job's next attempt restores the files of earlier ones (`restore.ts`). For a single-provider
 * job, the requester keeps the second copy (`requester-copy.ts`).
 */
import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import type { Config } from '../../core/config/index.ts'
import {
  sendTransferRequest,
  requestTransferJson,
  type Dialler,
  readTransferBody,
  type TransferResponse
} from '../transfer/ask.ts'
import { TransferError, TransferErrorCode } from '../transfer/errors.ts'
import type { StorageAccess } from '../transfer/server.ts'
import { type ChangeRequest, sendBytes, sendJson, sendLine, type StorageRequest } from '../transfer/wire.ts'
import { compareVersions, indexIn, type StorageVersion } from './entry.ts'
import type { StorageSource } from './restore.ts'
import type { StorageSpec } from './room.ts'
import { StoreRegistry } from './store-registry.ts'

/** The status of the requester's copy of a storage on this node. */
export interface RequesterCopyStatus {
  /** The sequence number of the last change that the requester has. */
  changes: number
  /** The time since the requester's last request. */
  silentMs: number
}

const SWEEP_EVERY_MS = 600_000
/** How long a long poll is held. The requester gives up on a silent stream after 20 s. */
const LONG_POLL_MS = 15_000
const CHECK_VERSION_EVERY_MS = 200
const MAX_TICKET_BYTES = 1024
const MAX_INDEX_BYTES = 8 * 1024 * 1024
const MIB = 1024 * 1024
/** A copy that yields comes in slices that take about this long. Pausing one stream would leave its buffers full. */
const SLICE_MS = 500
const MIN_SLICE_BYTES = 256 * 1024
const MAX_SLICE_BYTES = 64 * MIB
/** While the job needs the link, such a copy has it for a tenth of the time. */
const REST_FACTOR = 9
/** After 30 s, the saver would take the requester for absent. */
const MAX_REST_MS = 20_000

export interface StorageServiceOptions {
  self: PeerId
  /**
   * Which of a job's two storages this service handles: the program's own, or the automatic backup of its other files.
   */
  room: StorageSpec
  config: Pick<Config, 'dataDir' | 'network' | 'storageMib' | 'savedMib' | 'retentionMs'>
  clock: Clock
  network: Dialler
  sign: Sign
  verify: Verify
}

/**
 * Opens the stores on this node's disk, fetches storages from other nodes, and serves them to nodes with a ticket (a
 * permission signed by the job's requester).
 */
export class StorageService implements StorageAccess {
  readonly stores: StoreRegistry
  /** Limit for one storage on this node. */
  readonly maxBytes: number
  /** Bytes of objects that were sent to other nodes. */
  sentBytes = 0
  readonly #options: StorageServiceOptions
  readonly #timer: NodeJS.Timeout
  /**
   * The status of each requester's copy, keyed by job. `requests` counts its requests in progress, and `askedMono` is
   * when the last one ended.
   */
  readonly #copyStatusByJob = new Map<JobId, { changes: number; requests: number; askedMono: number }>()

  constructor(options: StorageServiceOptions) {
    this.#options = options
    const { room, config } = options
    const { dataDir, retentionMs } = config
    this.maxBytes = config[room.limit] * MIB
    this.stores = new StoreRegistry(join(dataDir, room.kind), options.clock, { maxBytes: this.maxBytes, retentionMs })
    const sweep = (): void => void this.stores.sweep().catch(() => {})
    this.#timer = setInterval(sweep, SWEEP_EVERY_MS).unref()
    sweep()
  }

  /**
   * The source from which a member fetches the storage of earlier attempts from other nodes.
   * @param yields whether its downloads give way to the job's own traffic
   */
  source(requester: PeerId, job: JobId, attempt: number, yields = false): StorageSource {
    const { self, network, room } = this.#options
    const fetchTicket = async (signal: AbortSignal): Promise<string> =>
      requester === self
        ? this.ticket(self, job, attempt)
        : String(
            await requestTransferJson(network, requester, { kind: 'ticket', job, attempt }, signal, MAX_TICKET_BYTES)
          )
    // One ticket is valid at all nodes that have a copy.
    let ticket: Promise<string> | undefined
    const requestOf = async (sha256: string, signal: AbortSignal, have?: StorageVersion): Promise<StorageRequest> => {
      ticket ??= fetchTicket(signal)
      ticket.catch(() => {
        ticket = undefined
      })
      return { kind: room.kind, job, attempt, sha256, ticket: await ticket, ...(have && { have }) }
    }
    return {
      async index(holder, signal, have) {
        const request = await requestOf('', signal, have)
        const index = indexIn(await requestTransferJson(network, holder, request, signal, MAX_INDEX_BYTES))
        if (index !== undefined) return index
        throw new TransferError(TransferErrorCode.failed, 'the answer is not an index of a storage')
      },
      async object(holder, sha256, signal) {
        const request = await requestOf(sha256, signal)
        const send = async (slice?: StorageRequest['slice']): Promise<TransferResponse> =>
          await sendTransferRequest(network, holder, { ...request, slice }, signal)
        return Readable.from(yields ? readSlices(send, signal) : readTransferBody(await send(), signal))
      }
    }
  }

  /**
   * Issues a ticket: this node's permission, as the job's requester, for a member to fetch the storage. The caller must
   * check that `peer` is a member.
   */
  ticket(peer: PeerId, job: JobId, attempt: number): string {
    return Buffer.from(this.#options.sign(this.#ticketPayload(peer, job, attempt))).toString('base64url')
  }

  /**
   * The bytes that the requester signs for a ticket. A node with an earlier attempt's storage does not know the current
   * members, but can derive the requester's key from its peer ID. No message envelope starts with this prefix, so the
   * two kinds of signature cannot be confused.
   */
  #ticketPayload(peer: PeerId, job: JobId, attempt: number): Uint8Array {
    const { network } = this.#options.config
    return new Uint8Array(Buffer.from(`swarm/storage/1/${network}/${job}/${attempt}/${peer}`))
  }

  /** Sends a storage to another node, if its ticket was signed by the job's requester. */
  async serve(
    stream: Stream,
    request: StorageRequest,
    from: PeerId,
    signal: AbortSignal,
    isBusy = false
  ): Promise<void> {
    const { job, attempt } = request
    const metadata = await this.stores.note(job)
    const ticket = new Uint8Array(Buffer.from(request.ticket, 'base64url'))
    if (
      metadata === undefined ||
      !this.#options.verify(metadata.requester, this.#ticketPayload(from, job, attempt), ticket)
    )
      throw new TransferError(TransferErrorCode.refused, `no storage of ${job} is here for this peer`)
    const serving = serveStorage(stream, request, this.stores, signal, isBusy, (bytes) => {
      this.sentBytes += bytes
    })
    await (from === metadata.requester ? this.#trackRequesterCopy(request, serving) : serving)
  }

  async #trackRequesterCopy({ job, sha256, have }: StorageRequest, serving: Promise<void>): Promise<void> {
    const status = this.#copyStatusByJob.get(job) ?? { changes: 0, requests: 0, askedMono: 0 }
    this.#copyStatusByJob.set(job, status)
    if (sha256 === '') status.changes = have?.seq ?? 0
    status.requests += 1
    try {
      await serving
    } finally {
      status.requests -= 1
      status.askedMono = this.#options.clock.monoMs()
    }
  }

  /** Resolves with true once the holder's storage has another version than `seen`, or with false after a while. */
  async awaitChange(holder: PeerId, request: Omit<ChangeRequest, 'kind'>, signal: AbortSignal): Promise<boolean> {
    return (await requestTransferJson(this.#options.network, holder, { kind: 'change', ...request }, signal)) !== false
  }

  /** Answers `awaitChange`. It does not open the store, which would keep it from being closed and deleted. */
  async serveChange(stream: Stream, { job, seen }: ChangeRequest, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options
    const untilMono = clock.monoMs() + LONG_POLL_MS
    const hasChanged = (): boolean => compareVersions(this.stores.openVersion(job) ?? seen, seen) !== 0
    while (clock.monoMs() < untilMono && !hasChanged()) {
      const status = this.#copyStatusByJob.get(job)
      if (status !== undefined) status.askedMono = clock.monoMs()
      await delay(CHECK_VERSION_EVERY_MS)
      if (stream.status !== 'open' || signal.aborted) return stream.abort(new Error('no longer wanted'))
    }
    await sendJson(stream, hasChanged(), signal)
  }

  /** The status of the requester's copy. Undefined if the requester has never sent a request. */
  copied(job: JobId): RequesterCopyStatus | undefined {
    const status = this.#copyStatusByJob.get(job)
    if (status === undefined) return undefined
    const { changes, requests, askedMono } = status
    return { changes, silentMs: requests > 0 ? 0 : this.#options.clock.monoMs() - askedMono }
  }

  /** Drops the status that `copied` reports. Called when the lease has ended. */
  forgetCopied(job: JobId): void {
    this.#copyStatusByJob.delete(job)
  }

  /** Deletes a default backup whose result has been delivered. This node's own jobs may still have to restore theirs. */
  async forgetDefault(job: JobId): Promise<void> {
    const note = await this.stores.note(job)
    if (note?.kind === 'default' && note.requester !== this.#options.self) await this.stores.forget(job)
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}

/** Reads an object slice by slice, and rests between them while the job needs the link. */
async function* readSlices(
  send: (slice: StorageRequest['slice']) => Promise<TransferResponse>,
  signal: AbortSignal
): AsyncGenerator<Uint8Array> {
  for (let offset = 0, bytes = MIN_SLICE_BYTES; ; ) {
    const beganMs = performance.now()
    const response = await send({ offset, bytes })
    yield* readTransferBody(response, signal)
    const tookMs = performance.now() - beganMs
    if ('busy' in response.headers) await delay(Math.min(REST_FACTOR * tookMs, MAX_REST_MS), undefined, { signal })
    if (response.sizeBytes < bytes) return
    offset += response.sizeBytes
    bytes = Math.min(Math.max(tookMs < SLICE_MS ? bytes * 2 : bytes / 2, MIN_SLICE_BYTES), MAX_SLICE_BYTES)
  }
}

/** Responds with a storage's index, or with one object. The caller must check the ticket. */
async function serveStorage(
  stream: Stream,
  { job, sha256, have, slice }: StorageRequest,
  stores: StoreRegistry,
  signal: AbortSignal,
  isBusy: boolean,
  onSent: (bytes: number) => void
): Promise<void> {
  const found = await stores.withStore(job, async (store) => {
    if (sha256 === '') {
      const { version } = store
      const isUnchanged = have !== undefined && compareVersions(version, have) === 0
      await sendJson(stream, { version, entries: isUnchanged ? [] : store.entries() }, signal)
      return true
    }
    const entry = store.entries().find((each) => each.sha256 === sha256)
    if (entry === undefined || !store.has(sha256)) return undefined
    const { offset: start = 0, bytes = Infinity } = slice ?? {}
    const sizeBytes = Math.max(0, Math.min(bytes, entry.sizeBytes - start))
    await sendLine(stream, { ok: true, sizeBytes, ...(isBusy && { headers: { busy: '' } }) })
    const range = { start, end: start + sizeBytes - 1, highWaterMark: 64 * 1024 }
    for await (const chunk of sizeBytes === 0 ? [] : createReadStream(store.path(sha256), range)) {
      await sendBytes(stream, chunk as Buffer, signal)
      onSent((chunk as Buffer).length)
    }
    await stream.close()
    return true
  })
  if (found === undefined) throw new TransferError(TransferErrorCode.gone, `${sha256} of ${job} is not here`)
}
