/**
 * Deletes a job's data from this provider at its requester's request, and signs a confirmation (protocol/README.md,
 * section 10.4). Cached content can be shared, so claims record which requesters use it.
 */
import type { Digest, PeerId } from '../../../../protocol/messages/messages.ts'
import { unerasedLeases, whyNotErasable } from '../../../../protocol/provider/erase.ts'
import type { RequestedJob } from '../../../../protocol/provider/redact.ts'
import { Slots } from '../../../core/slots.ts'
import { Queue } from '../../../core/queues.ts'
import { within } from '../../../core/waiting.ts'
import {
  type DeletionScope,
  type Remaining,
  type SignedDeletion,
  signDeletion
} from '../../../files/transfer/deletion.ts'
import { isTransient, TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import type { JobClaim } from '../../hosted/claims.ts'
import { deleteData, deleteEnvironments } from './cached-content.ts'
import { ClaimRecorder } from './claim-recorder.ts'
import { confirmOnDisk, deleteFiles, deleteLogLines, purgeStore } from './job-content.ts'
import { type DeletionParts, deletionPendingError } from './parts.ts'

/**
 * How long a request waits for the deletion: less than the client's idle timeout. The deletion then continues, and a
 * retry finds it done.
 */
const LONG_POLL_MS = 10_000
const SWEEP_EVERY_MS = 60_000
const SWEEP_BATCH_SIZE = 16
const MAX_WAITING_PER_PEER = 16
const MAX_WAITING = 256

/** Each step is idempotent, so a deletion that a crash interrupts is simply done again. */
export class Deleter {
  readonly #parts: DeletionParts
  readonly #recorder: ClaimRecorder
  readonly #queue = new Queue()
  readonly #waiting = new Slots(MAX_WAITING_PER_PEER, MAX_WAITING)
  /** Erased jobs whose text is still in the store's files, by `JOB/REQUESTER`. */
  readonly #unpurged = new Map<string, RequestedJob>()
  #timer: NodeJS.Timeout | undefined
  #unsubscribe: () => void = () => {}
  #isStopped = false

  constructor(parts: DeletionParts) {
    this.#parts = parts
    this.#recorder = new ClaimRecorder(parts)
  }

  /** Call it after the protocol has received its `restarted` input, and before it receives messages. */
  start(): void {
    const { events, local } = this.#parts
    this.#unsubscribe = events.subscribe((event) => {
      if (event.job !== undefined) this.#recorder.onEvent(event).catch(this.#onError)
    })
    local.forget = async (scope, from) => await this.#handleRequest(scope, from)
    this.#recorder.catchUp().catch(this.#onError)
    void this.#sweep()
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    clearTimeout(this.#timer)
    this.#unsubscribe()
    await this.#queue.idle()
  }

  readonly #onError = (error: Error): void => {
    if (!isTransient(error)) this.#parts.events.emit({ event: 'housekeeping:failed', reason: error.message })
  }

  async #handleRequest({ job, digests }: DeletionScope, requester: PeerId): Promise<SignedDeletion> {
    const { self: provider, clock, sign } = this.#parts
    const slot = this.#waiting.take(requester)
    if (slot === undefined) throw deletionPendingError('too many deletions are waiting')
    const deleting = this.#delete({ job, requester }, digests).catch((error: Error) => {
      if (error instanceof TransferError) throw error
      // Paths in the message can contain digests of other users' data, so only the owner sees it.
      this.#parts.events.emit({ event: 'housekeeping:failed', reason: error.message })
      throw deletionPendingError('the provider had an error, which is in its event log')
    })
    const remaining = await within(
      LONG_POLL_MS,
      deleting.finally(() => slot.free())
    )
    if (remaining === undefined) throw deletionPendingError('the deletion is under way')
    const deletedAt = Math.floor(clock.wallMs())
    return signDeletion({ provider, requester, job, deletedAt, digests: [...digests], remaining }, sign)
  }

  /** Deletes `--forget` jobs whose retention has ended, and finishes earlier deletions. */
  async #sweep(): Promise<void> {
    const { claims, clock } = this.#parts
    const due = (await claims.due(clock.wallMs()).catch(this.#onError)) ?? []
    while (due.length > 0)
      await Promise.all(
        due.splice(0, SWEEP_BATCH_SIZE).map(async (request) => await this.#delete(request, []).catch(this.#onError))
      )
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#sweep(), SWEEP_EVERY_MS).unref()
  }

  /** Runs as two queued phases, so that waiting deletions catch up and share one store compaction. */
  async #delete(request: RequestedJob, manifests: readonly Digest[]): Promise<Remaining[]> {
    const { claim, remaining } = await this.#queue.run(async () => await this.#deleteContent(request, manifests))
    if (claim !== undefined) await this.#queue.run(async () => await this.#finish(request, claim, remaining))
    return remaining
  }

  async #deleteContent(
    request: RequestedJob,
    manifests: readonly Digest[]
  ): Promise<{ claim?: JobClaim; remaining: Remaining[] }> {
    const parts = this.#parts
    const { claims, interpreter, kept, directUploads } = parts
    if (this.#isStopped) throw deletionPendingError('the node is stopping')
    const isKnown = (await this.#recorder.find(request)) !== undefined
    if (!isKnown && (await claims.requestersOf(request.job)).length > 0)
      throw new TransferError(TransferErrorCode.refused, `${request.job} is not a job of this peer`)
    const { data, others } = await this.#partitionManifests(manifests, request, isKnown)
    // The job is unknown here: this provider refused its Award message, or never received it.
    if (!isKnown && data.length === 0) return { remaining: others }
    const reason = whyNotErasable(interpreter.state.provider.table, request)
    if (reason !== undefined) throw deletionPendingError(reason)
    if (directUploads.has(request.job)) throw deletionPendingError('its result is still being uploaded')
    if (kept.isKeeping(request.job)) throw deletionPendingError('its result is still being unpacked')
    interpreter.input({ type: 'command', command: { type: 'eraseJob', ...request } })
    const [claim] = await Promise.all([
      claims.add(request, { data, ...(isKnown ? {} : { isErased: true }) }),
      claims.schedule(request, () => 0),
      interpreter.written()
    ])
    if (claim.isErased !== true) this.#unpurged.set(`${request.job}/${request.requester}`, request)
    await deleteFiles(parts, request, claim)
    const remaining = [
      ...others,
      ...(await deleteData(parts, request, claim)),
      ...(await deleteEnvironments(parts, request, claim))
    ]
    return { claim, remaining }
  }

  async #finish(request: RequestedJob, claim: JobClaim, remaining: readonly Remaining[]): Promise<void> {
    const parts = this.#parts
    const { claims, interpreter, events, config } = parts
    if (this.#isStopped) throw deletionPendingError('the node is stopping')
    if (this.#unpurged.has(`${request.job}/${request.requester}`)) {
      await purgeStore(parts, [...this.#unpurged.values()])
      this.#unpurged.clear()
    }
    if (claim.isErased !== true) await deleteLogLines(parts, request)
    if (unerasedLeases(interpreter.state.provider.table, request).length > 0)
      throw deletionPendingError('another attempt has begun')
    await claims.add(request, { isErased: true })
    if (!(await parts.hosting.volumes.erase(request)))
      throw deletionPendingError('a running job still has one of its volumes')
    await confirmOnDisk(config.dataDir)
    if (remaining.some((content) => content.reason === 'in-use')) return
    // An environment build that outlived its lease may have logged more lines since the last deletion.
    if (claim.isErased === true && claim.locks.length > 0) await deleteLogLines(parts, request)
    await claims.schedule(request, () => undefined)
    events.emit({ event: 'deletion:done', job: request.job, peer: request.requester, remaining: remaining.length })
  }

  /**
   * Splits the listed manifests into those to delete for this requester and those retained for others. Content cached
   * before claims were recorded has no claimant and may have outlived all records of its job, so knowing its digest is
   * enough to have it deleted.
   */
  async #partitionManifests(
    manifests: readonly Digest[],
    { requester }: RequestedJob,
    isKnown: boolean
  ): Promise<{ data: Digest[]; others: Remaining[] }> {
    const { claims, bulk, hosting } = this.#parts
    const data: Digest[] = []
    const others: Remaining[] = []
    if (manifests.length === 0) return { data, others }
    await bulk.openCache()
    const images = (await hosting.storedImages())?.images ?? []
    for (const digest of manifests) {
      const isCached = bulk.cache.has(digest) || images.includes(digest)
      const claimants = await claims.claimantsOf(digest)
      if (claimants.includes(requester) || (isCached && (isKnown || claimants.length === 0))) data.push(digest)
      else if (isCached) others.push({ kind: 'data', digest, reason: 'other-requester' })
    }
    return { data, others }
  }
}
