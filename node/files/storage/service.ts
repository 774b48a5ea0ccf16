/**
 * The storage of a run: files that a job's program puts at `/storage`, such as checkpoints, and that outlive a lost
 * provider. This file is the node's one service for them.
 *
 * The program writes to its member's job API (`storage-route.ts`). The head's member serves all members (`primary.ts`)
 * from its disk (`disk-store.ts`) and has one other member keep a second copy (`replicas.ts`, `replica-route.ts`). The
 * next attempt of the job fetches what the earlier ones left (`restore.ts`). For a job
 * on a single provider, the requester keeps the second copy (`requester-copy.ts`).
 */
import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { Stream } from '@libp2p/interface'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import type { Config } from '../../core/config/index.ts'
import { ask, askJson, type Dialler, readAnswer } from '../transfer/ask.ts'
import { TransferError, TransferErrorCode } from '../transfer/errors.ts'
import type { StorageAccess } from '../transfer/server.ts'
import { sendBytes, sendJson, sendLine, type StorageRequest } from '../transfer/wire.ts'
import { compareVersions, indexIn, type StorageVersion } from './entry.ts'
import type { StorageSource } from './restore.ts'
import type { StorageRoom } from './room.ts'
import { StoreRegistry } from './store-registry.ts'

/** What the requester of a job has of its storage here. */
export interface RequesterHas {
  /** It has all changes up to this one. */
  changes: number
  /** How long it has asked for nothing. */
  silentMs: number
}

const SWEEP_EVERY_MS = 600_000
const MAX_TICKET_BYTES = 1024
const MAX_INDEX_BYTES = 8 * 1024 * 1024
const MIB = 1024 * 1024

/** What `StorageService` needs. */
export interface StorageServiceOptions {
  self: PeerId
  room: StorageRoom
  config: Pick<Config, 'dataDir' | 'network' | 'storageMib' | 'savedMib' | 'retentionMs'>
  clock: Clock
  network: Dialler
  sign: Sign
  verify: Verify
}

/** Opens the stores on this node's disk, fetches storages from other nodes, and serves them to nodes with a ticket. */
export class StorageService implements StorageAccess {
  readonly stores: StoreRegistry
  /** Limit for one storage on this node. */
  readonly maxBytes: number
  /** Bytes of objects that were sent to other nodes. */
  sentBytes = 0
  readonly #options: StorageServiceOptions
  readonly #timer: NodeJS.Timeout
  /** What requesters have of the storages that they copy, by job. */
  readonly #copied = new Map<JobId, { changes: number; requests: number; askedMono: number }>()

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

  /** Where a member of a later attempt gets what earlier attempts left on other nodes. */
  source(requester: PeerId, job: JobId, attempt: number): StorageSource {
    const { self, network, room } = this.#options
    const fetchTicket = async (signal: AbortSignal): Promise<string> =>
      requester === self
        ? this.ticket(self, job, attempt)
        : String(await askJson(network, requester, { kind: 'ticket', job, attempt }, signal, MAX_TICKET_BYTES))
    // One ticket opens all holders.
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
        const asked = await requestOf('', signal, have)
        const index = indexIn(await askJson(network, holder, asked, signal, MAX_INDEX_BYTES))
        if (index !== undefined) return index
        throw new TransferError(TransferErrorCode.failed, 'the answer is not an index of a storage')
      },
      async object(holder, sha256, signal) {
        return Readable.from(readAnswer(await ask(network, holder, await requestOf(sha256, signal), signal), signal))
      }
    }
  }

  /**
   * This node's permission, as the job's requester, for a member to fetch the storage. The caller has checked that
   * `peer` is a member.
   */
  ticket(peer: PeerId, job: JobId, attempt: number): string {
    return Buffer.from(this.#options.sign(this.#textOf(peer, job, attempt))).toString('base64url')
  }

  /**
   * What the requester signs: that this member of a later attempt may fetch what an earlier one left. Its holder cannot know
   * who is a member, but knows the requester's key from its peer id. No envelope of a message begins like this text, so neither
   * signature can pass for the other.
   */
  #textOf(peer: PeerId, job: JobId, attempt: number): Uint8Array {
    const { network } = this.#options.config
    return new Uint8Array(Buffer.from(`swarm/storage/1/${network}/${job}/${attempt}/${peer}`))
  }

  /** Sends a storage to another node, if its ticket was signed by the job's requester. */
  async serve(stream: Stream, request: StorageRequest, from: PeerId, signal: AbortSignal): Promise<void> {
    const { job, attempt } = request
    const note = await this.stores.note(job)
    const ticket = new Uint8Array(Buffer.from(request.ticket, 'base64url'))
    if (note === undefined || !this.#options.verify(note.requester, this.#textOf(from, job, attempt), ticket))
      throw new TransferError(TransferErrorCode.refused, `no storage of ${job} is here for this peer`)
    const serving = serveStorage(stream, request, this.stores, signal, (bytes) => {
      this.sentBytes += bytes
    })
    await (from === note.requester ? this.#noteCopy(request, serving) : serving)
  }

  async #noteCopy({ job, sha256, have }: StorageRequest, serving: Promise<void>): Promise<void> {
    const known = this.#copied.get(job) ?? { changes: 0, requests: 0, askedMono: 0 }
    this.#copied.set(job, known)
    if (sha256 === '') known.changes = have?.seq ?? 0
    known.requests += 1
    try {
      await serving
    } finally {
      known.requests -= 1
      known.askedMono = this.#options.clock.monoMs()
    }
  }

  /** Undefined if the requester has never asked. */
  copied(job: JobId): RequesterHas | undefined {
    const known = this.#copied.get(job)
    if (known === undefined) return undefined
    const { changes, requests, askedMono } = known
    return { changes, silentMs: requests > 0 ? 0 : this.#options.clock.monoMs() - askedMono }
  }

  /** Forgets what `copied` told, when the lease has ended. */
  forgetCopied(job: JobId): void {
    this.#copied.delete(job)
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}

/** Answers as a holder. The caller has checked the ticket. */
async function serveStorage(
  stream: Stream,
  { job, sha256, have }: StorageRequest,
  stores: StoreRegistry,
  signal: AbortSignal,
  onSent: (bytes: number) => void
): Promise<void> {
  const found = await stores.withStore(job, async (store) => {
    if (sha256 === '') {
      const { version } = store
      const isKnown = have !== undefined && compareVersions(version, have) === 0
      await sendJson(stream, { version, entries: isKnown ? [] : store.entries() }, signal)
      return true
    }
    const entry = store.entries().find((each) => each.sha256 === sha256)
    if (entry === undefined || !store.has(sha256)) return undefined
    await sendLine(stream, { ok: true, sizeBytes: entry.sizeBytes })
    for await (const chunk of createReadStream(store.path(sha256), { highWaterMark: 64 * 1024 })) {
      await sendBytes(stream, chunk as Buffer, signal)
      onSent((chunk as Buffer).length)
    }
    await stream.close()
    return true
  })
  if (found === undefined) throw new TransferError(TransferErrorCode.gone, `${sha256} of ${job} is not here`)
}
