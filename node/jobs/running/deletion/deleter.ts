/** Deletes a job at its requester's request and signs a confirmation (protocol/README.md, section 10.4). */
import type { Digest, PeerId } from '../../../../protocol/messages/messages.ts'
import { unerasedLeases, whyNotErasable } from '../../../../protocol/provider/erase.ts'
import type { RequestedJob } from '../../../../protocol/provider/redact.ts'
import { Slots } from '../../../core/slots.ts'
import { Queue } from '../../../core/queues.ts'
import { within } from '../../../core/waiting.ts'
import {
  type ForgetScope,
  type Remaining,
  type SignedDeletion,
  signDeletion
} from '../../../files/transfer/deletion.ts'
import { isTransient, TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import type { JobClaim } from '../../hosted/claims.ts'
import { deleteData, deleteEnvironments } from './cached-content.ts'
import { ClaimRecorder } from './claim-recorder.ts'
import { confirmOnDisk, deleteFiles, deleteLogLines, purgeStore } from './job-content.ts'
import { type DeletionParts, notYet } from './parts.ts'

/**
 * How long a request waits for the deletion: less than the client's idle timeout. The deletion then continues, and a
 * retry finds it done.
 */
const ANSWER_WITHIN_MS = 10_000
const SWEEP_EVERY_MS = 60_000
const SWEPT_AT_ONCE = 16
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

  /** Call it once the protocol has had its `restarted` input, and before it gets messages. */
  start(): void {
    const { events, local } = this.#parts
    this.#unsubscribe = events.subscribe((event) => {
      if (event.job !== undefined) this.#recorder.onEvent(event).catch(this.#onError)
    })
    local.forget = async (scope, from) => await this.#answer(scope, from)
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

  async #answer({ job, digests }: ForgetScope, requester: PeerId): Promise<SignedDeletion> {
    const { self: provider, clock, sign } = this.#parts
    const slot = this.#waiting.take(requester)
    if (slot === undefined) throw notYet('too many deletions are waiting')
    const deleting = this.#delete({ job, requester }, digests).catch((error: Error) => {
      if (error instanceof TransferError) throw error
      // Paths in the message can have the digests of other people's data, so only the owner sees it.
      this.#parts.events.emit({ event: 'housekeeping:failed', reason: error.message })
      throw notYet('the provider had an error, which is in its event log')
    })
    const remaining = await within(
      ANSWER_WITHIN_MS,
      deleting.finally(() => slot.free())
    )
    if (remaining === undefined) throw notYet('the deletion is under way')
    const deletedAt = Math.floor(clock.wallMs())
    return signDeletion({ provider, requester, job, deletedAt, digests: [...digests], remaining }, sign)
  }

  /** Deletes `--forget` jobs whose retention has ended, and finishes earlier deletions. */
  async #sweep(): Promise<void> {
    const { claims, clock } = this.#parts
    const due = (await claims.due(clock.wallMs()).catch(this.#onError)) ?? []
    while (due.length > 0)
      await Promise.all(
        due.splice(0, SWEPT_AT_ONCE).map(async (asked) => await this.#delete(asked, []).catch(this.#onError))
      )
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#sweep(), SWEEP_EVERY_MS).unref()
  }

  /** Queues twice, so that deletions that are already waiting catch up and share one compaction. */
  async #delete(asked: RequestedJob, named: readonly Digest[]): Promise<Remaining[]> {
    const { claim, remaining } = await this.#queue.run(async () => await this.#deleteContent(asked, named))
    if (claim !== undefined) await this.#queue.run(async () => await this.#finish(asked, claim, remaining))
    return remaining
  }

  async #deleteContent(
    asked: RequestedJob,
    named: readonly Digest[]
  ): Promise<{ claim?: JobClaim; remaining: Remaining[] }> {
    const parts = this.#parts
    const { claims, interpreter, kept, directUploads } = parts
    if (this.#isStopped) throw notYet('the node is stopping')
    const isKnown = (await this.#recorder.find(asked)) !== undefined
    if (!isKnown && (await claims.requestersOf(asked.job)).length > 0)
      throw new TransferError(TransferErrorCode.refused, `${asked.job} is not a job of this peer`)
    const { data, others } = await this.#sort(named, asked, isKnown)
    // Its Award was refused or never arrived.
    if (!isKnown && data.length === 0) return { remaining: others }
    const reason = whyNotErasable(interpreter.state.provider.table, asked)
    if (reason !== undefined) throw notYet(reason)
    if (directUploads.has(asked.job)) throw notYet('its result is still being uploaded')
    if (kept.isKeeping(asked.job)) throw notYet('its result is still being unpacked')
    interpreter.input({ type: 'command', command: { type: 'eraseJob', ...asked } })
    const [claim] = await Promise.all([
      claims.add(asked, { data, ...(isKnown ? {} : { isErased: true }) }),
      claims.schedule(asked, () => 0),
      interpreter.written()
    ])
    if (claim.isErased !== true) this.#unpurged.set(`${asked.job}/${asked.requester}`, asked)
    await deleteFiles(parts, asked, claim)
    const remaining = [
      ...others,
      ...(await deleteData(parts, asked, claim)),
      ...(await deleteEnvironments(parts, asked, claim))
    ]
    return { claim, remaining }
  }

  async #finish(asked: RequestedJob, claim: JobClaim, remaining: readonly Remaining[]): Promise<void> {
    const parts = this.#parts
    const { claims, interpreter, events, config } = parts
    if (this.#isStopped) throw notYet('the node is stopping')
    if (this.#unpurged.has(`${asked.job}/${asked.requester}`)) {
      await purgeStore(parts, [...this.#unpurged.values()])
      this.#unpurged.clear()
    }
    if (claim.isErased !== true) await deleteLogLines(parts, asked)
    if (unerasedLeases(interpreter.state.provider.table, asked).length > 0) throw notYet('another attempt has begun')
    await claims.add(asked, { isErased: true })
    if (!(await parts.hosting.volumes.erase(asked))) throw notYet('a running job still has one of its volumes')
    await confirmOnDisk(config.dataDir)
    if (remaining.some((content) => content.reason === 'in-use')) return
    // A build that outlived its lease may have logged more.
    if (claim.isErased === true && claim.locks.length > 0) await deleteLogLines(parts, asked)
    await claims.schedule(asked, () => undefined)
    events.emit({ event: 'deletion:done', job: asked.job, peer: asked.requester, remaining: remaining.length })
  }

  /**
   * Sorts the named manifests into the requester's and those that stay for others. Content from before claims were recorded
   * has no claimant and may have outlived all records of its job, so knowing its digest is enough to have it deleted.
   */
  async #sort(
    named: readonly Digest[],
    { requester }: RequestedJob,
    isKnown: boolean
  ): Promise<{ data: Digest[]; others: Remaining[] }> {
    const { claims, bulk, hosting } = this.#parts
    const data: Digest[] = []
    const others: Remaining[] = []
    if (named.length === 0) return { data, others }
    await bulk.openCache()
    const images = (await hosting.storedImages())?.images ?? []
    for (const digest of named) {
      const isHere = bulk.cache.has(digest) || images.includes(digest)
      const claimants = await claims.claimantsOf(digest)
      if (claimants.includes(requester) || (isHere && (isKnown || claimants.length === 0))) data.push(digest)
      else if (isHere) others.push({ kind: 'data', digest, reason: 'other-requester' })
    }
    return { data, others }
  }
}
